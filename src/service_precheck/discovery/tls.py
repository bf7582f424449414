"""Read the TLS settings that are separate from a connection's address, such as `DB_SSLMODE`.

A setting counts if its name starts with a prefix of the address, and has a word about TLS after
that. So do the parameters in a value, as in `DB_OPTIONS=sslmode=require`. The rest of the name says
what the setting is:

| kind | examples of the ending | effect |
|---|---|---|
| a mode | `SSLMODE=verify-ca`, `SSL=require` | that mode |
| a switch | `SSL`, `USE_TLS`, `TLS_DISABLED`, `SCHEME=https` | TLS with a verified certificate |
| a file | `SSL_CA`, `TLS_CA_FILE`; `SSL_CERT` with `SSL_KEY` | the same, with that file |
| a check | `SSL_VERIFY`, `TLS_INSECURE` | a switch or a file may accept any certificate |
| unknown | `SSL_TRUSTSTORE`, `SSL=maybe` | the gate sends no password |

The strictest mode or switch wins. If all of them turn TLS off, the other settings do not count,
because many charts always set them.
"""

import re
from collections.abc import Iterator, Sequence
from typing import NamedTuple

from service_precheck.connections.demands import OFF, ON, TLS_SCHEMES, Demands, Tls, may_demand
from service_precheck.connections.services import libpq

from .keys import Key, key_named, names_service
from .settings import Settings

# A name with one of these words is about TLS.
_WORD = (
    r"(use|enable|require|force|disable|no|open|m)?(ssl|tls|https|amqps).*|(root|ca)?cert.*"
    "|ca(file|path)?|(in)?secure|(skip)?verify|unauthorized|(trust|key)store|encrypt"
)
# These count only if they are on: in `DB_ENCRYPTED=true`, but not in `DB_ENCRYPTION_KEY`.
_VAGUE_WORD = "encrypted|encryption|binding"
# These match all letters after the prefix.
_SCHEME = "schem[ea]|proto(col)?|transport"
_SWITCH = (
    "(use|enable|require|force)?(ssl|tls|https|amqps)(enabled?|required?|mode)?|secure|encrypt"
)
_OFF_SWITCH = "(disable|no)(ssl|tls)|(ssl|tls)disabled?"
_CHECK = (
    "(ssl|tls|openssl)?"
    "(verify(ssl|tls|mode|(server)?(certs?|certificate)?)|rejectunauthorized|certreqs)"
)
_NO_CHECK = "(ssl|tls)?(insecure|(insecure)?skipverify)|skip(ssl|tls)verify"
# Beside `SHOP_DSN`, only these count. `SHOP_TLS_CERT` is more likely for the shop's own port.
_ABOUT_CLIENT = "(use|enable|require)?(ssl|tls)(?!cert|key).*|ca.*"
# The field of `Demands` for each ending.
_FILES = {
    "ca": "(ssl|tls)?((root)?ca(certs?|certificate|bundle)?|rootcert)(file|path)?",
    "cert": "(ssl|tls)(client)?cert(file|path)?",
    "key": "(ssl|tls)(client)?key(file|path)?",
}
_PARAMETER = (
    r"(?i)(?<![\w-])([a-z_-]{0,20}(?:ssl|tls|verify)[a-z_-]{0,20})"
    r"""["']? *[=:] *["']?([^\s"'&;,}]*)"""
)
_MODES = {
    **dict.fromkeys(OFF, Tls.OFF),
    **dict.fromkeys(("allow", "prefer", "preferred"), Tls.PREFERRED),
    **dict.fromkeys(("require", "required", "no-verify", "skip-verify"), Tls.ENCRYPTED),
    "verify-ca": Tls.VERIFIED_CA,
    **dict.fromkeys(("verify-full", "verify-identity"), Tls.VERIFIED),
}


class TlsSettings(NamedTuple):
    """What the separate settings demand.

    names: the settings that demand it.
    unknown: the settings that may demand more.
    """

    demands: Demands
    names: tuple[str, ...]
    unknown: tuple[str, ...]


class _Setting(NamedTuple):
    """A setting about TLS. `ending` has the letters of its name after the prefix."""

    name: str
    ending: str
    value: str


def tls_settings(
    settings: Settings, address: Key, own: Tls = Tls.UNSPECIFIED, *, has_string: bool = False
) -> TlsSettings:
    """Return the demands for an address whose value demands `own`, and may be a driver's string."""
    modes: dict[str, Tls] = {}
    switches: list[str] = []
    others: list[_Setting] = []
    unknown: list[str] = []
    is_vague = has_string and not names_service(address.prefixes.shared)
    for setting in _about_tls(settings, address, has_string=has_string):
        name, word = setting.name, setting.value.lower().replace("_", "-")
        if is_vague and not re.fullmatch(_ABOUT_CLIENT, setting.ending):
            continue
        if not re.fullmatch(f"{_SWITCH}|{_OFF_SWITCH}", setting.ending):
            others.append(setting)
        elif word in (OFF if re.fullmatch(_OFF_SWITCH, setting.ending) else ON):
            switches.append(name)
        elif word in ON or word in _MODES:
            modes[name] = max(_MODES.get(word, Tls.OFF), modes.get(name, Tls.OFF))
        else:
            unknown.append(name)
    mode = max([own, *modes.values()])
    if mode is Tls.OFF and not switches:
        return TlsSettings(Demands(), (), tuple(unknown))
    found = _with_others(mode, others, is_on=bool(switches))
    names = (*modes, *switches, *found.names) if found.demands.tls else ()
    return TlsSettings(found.demands, names, (*unknown, *found.unknown))


def _with_others(mode: Tls, others: list[_Setting], *, is_on: bool) -> TlsSettings:
    """Return the demands of a mode or a switch, together with the files and the checks."""
    files: dict[str, _Setting] = {}
    lax: list[str] = []
    strict: list[str] = []
    unknown: list[str] = []
    for setting in others:
        name, ending, value = setting
        field = next((field for field in _FILES if re.fullmatch(_FILES[field], ending)), "")
        if field and value.startswith("/") and field not in files:
            files[field] = setting
        elif re.fullmatch(f"{_CHECK}|{_NO_CHECK}", ending):
            is_lax = value.lower() in (OFF if re.fullmatch(_CHECK, ending) else ON)
            (lax if is_lax else strict).append(name)
        elif may_demand(ending, value):
            unknown.append(name)
    if ("cert" in files) != ("key" in files):
        # Alone, `SSL_CERT` often means the server's authority.
        unknown.append((files.pop("cert", None) or files.pop("key")).name)
    if mode >= Tls.ENCRYPTED and not (is_on or strict):
        # With a CA file, libpq checks the chain even in the mode `require`.
        tls = max(mode, Tls.VERIFIED_CA) if "ca" in files else mode
    elif mode >= Tls.ENCRYPTED or is_on or (files and mode is not Tls.PREFERRED):
        tls = max(mode, Tls.ENCRYPTED if lax and not strict else Tls.VERIFIED)
    else:
        # For some drivers, these turn TLS on. Others ignore them.
        return TlsSettings(
            Demands(), (), (*unknown, *strict, *(one.name for one in files.values()))
        )
    paths = {field: setting.value for field, setting in files.items()}
    demands = Demands(
        tls, paths.get("ca", ""), cert=paths.get("cert", ""), key=paths.get("key", "")
    )
    names = (*(setting.name for setting in files.values()), *lax, *strict)
    return TlsSettings(demands, names, tuple(unknown))


def _about_tls(settings: Settings, address: Key, *, has_string: bool) -> Iterator[_Setting]:
    """Yield the settings about the TLS of an address, and the parameters in the other ones."""
    service = address.backing_service
    schemes = ("rediss://", "amqps://", *(["https://"] if service and service.serves_http else []))
    for key, words in _with_prefix(settings, address):
        value, ending = settings.values[key.name], "".join(words)
        if value.lower() in ("", "null") or key.name in libpq.VARIABLES.values():
            continue
        if re.fullmatch(_SCHEME, ending):
            if value.lower().removesuffix("://") in TLS_SCHEMES:
                yield _Setting(key.name, "tls", "true")
        elif _is_about_tls(words, value) and not (key.is_address and "://" in value):
            yield _Setting(key.name, ending, value)
        # A driver's string is complete, so only a host learns from the URL beside it.
        elif not (has_string and (key.name == address.name or "://" in value)):
            for name, text in re.findall(_PARAMETER, "" if key.is_skipped else value):
                yield _Setting(key.name, re.sub("[_-]", "", name.lower()), text)
            if value.startswith(schemes) and key.prefixes.shared == address.prefixes.shared:
                yield _Setting(key.name, "tls", "true")


def _is_about_tls(words: Sequence[str], value: str = "") -> bool:
    is_on = value.lower() in (*ON, "require", "required")
    return any(re.fullmatch(f"{_WORD}|{_VAGUE_WORD}" if is_on else _WORD, word) for word in words)


def _with_prefix(settings: Settings, address: Key) -> Iterator[tuple[Key, tuple[str, ...]]]:
    """Yield each setting that has a prefix of an address, with its words after the longest one."""
    seen: set[str] = set()
    for prefix in filter(None, map("".join, address.prefixes)):
        keys = (key_named(name) for name in settings.starting_with(prefix) if name not in seen)
        rests = {key: rest for key in keys if (rest := _after(prefix, key.words)) is not None}
        seen.update(key.name for key in rests)
        # `DB_ANALYTICS_SSL` belongs to `DB_ANALYTICS_HOST`, but `DB_SSL_HOST` is not a server.
        addresses = (key for key in rests if key.is_address and not _is_about_tls(rests[key]))
        foreign = {_after(prefix, key.prefixes.shared) for key in addresses}
        for key, rest in rests.items():
            if not any(rest[:end] in foreign for end in range(1, len(rest) + 1)):
                yield key, rest


def _after(prefix: str, words: tuple[str, ...]) -> tuple[str, ...] | None:
    """Return the words after some letters. These may end inside `DBSSL`, but not inside `DBT`."""
    for position, word in enumerate(words):
        if not prefix:
            return words[position:]
        if not prefix.startswith(word):
            rest = word.removeprefix(prefix)
            return (rest, *words[position + 1 :]) if re.fullmatch(_WORD, rest) else None
        prefix = prefix.removeprefix(word)
    return ()
