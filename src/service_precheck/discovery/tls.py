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
from collections.abc import Iterator
from typing import NamedTuple

from service_precheck.connections.demands import OFF, ON, TLS_SCHEMES, Demands, Tls, may_demand
from service_precheck.connections.services import libpq

from .keys import Key, Meaning, key_named
from .settings import Settings

# These patterns match one word, or the letters after the prefix.
_WORD = (
    r"(use|enable|require|force|disable|no|open|m)?(ssl|tls).*|(root|ca)?cert.*|ca(file|path)?"
    "|(in)?secure|(skip)?verify|unauthorized|(trust|key)store|encrypt|scheme|protocol"
)
_SWITCH = "(use|enable|require|force)?(ssl|tls)(enabled?|required?|mode)?|secure|encrypt"
_OFF_SWITCH = "(disable|no)(ssl|tls)|(ssl|tls)disabled?"
_CHECK = "(ssl|tls|openssl)?(verify(ssl|tls|certs?|server|mode)?|rejectunauthorized|certreqs)"
_NO_CHECK = "(ssl|tls)?(insecure|(insecure)?skipverify)|skip(ssl|tls)verify"
# The field of `Demands` for each ending.
_FILES = {
    "ca": "(ssl|tls)?((root)?ca(certs?|certificate|bundle)?|rootcert)(file|path)?",
    "cert": "(ssl|tls)(client)?cert(file|path)?",
    "key": "(ssl|tls)(client)?key(file|path)?",
}
_PARAMETER = r"""(?i)(?<![\w-])([a-z_-]{0,20}(?:ssl|tls)[a-z_-]{0,20})"? *[=:] *"?([^\s"&;,}]*)"""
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


def tls_settings(settings: Settings, address: Key, own: Demands | None = None) -> TlsSettings:
    """Return the demands for an address. If it is a driver's string, `own` has its demands."""
    modes: dict[str, Tls] = {}
    switches: list[str] = []
    others: list[_Setting] = []
    unknown: list[str] = []
    for setting in _about_tls(settings, address, has_string=own is not None):
        name, word = setting.name, setting.value.lower().replace("_", "-")
        if setting.ending in ("scheme", "protocol"):
            switches += [name] if word in TLS_SCHEMES else []
        elif not re.fullmatch(f"{_SWITCH}|{_OFF_SWITCH}", setting.ending):
            others.append(setting)
        elif word in (OFF if re.fullmatch(_OFF_SWITCH, setting.ending) else ON):
            switches.append(name)
        elif word in ON or word in _MODES:
            modes[name] = max(_MODES.get(word, Tls.OFF), modes.get(name, Tls.OFF))
        else:
            unknown.append(name)
    mode = max([own.tls if own else Tls.UNSPECIFIED, *modes.values()])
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
    elif mode >= Tls.ENCRYPTED or is_on or files:
        tls = max(mode, Tls.ENCRYPTED if lax and not strict else Tls.VERIFIED)
    else:
        # For some drivers, a check turns TLS on. Others ignore it.
        return TlsSettings(Demands(), (), (*unknown, *strict))
    paths = {field: setting.value for field, setting in files.items()}
    demands = Demands(
        tls, paths.get("ca", ""), cert=paths.get("cert", ""), key=paths.get("key", "")
    )
    names = (*(setting.name for setting in files.values()), *lax, *strict)
    return TlsSettings(demands, names, tuple(unknown))


def _about_tls(settings: Settings, address: Key, *, has_string: bool) -> Iterator[_Setting]:
    """Yield the settings about the TLS of an address, and the parameters in the other ones."""
    for key, words in _with_prefix(settings, address):
        value = settings.values[key.name]
        if value.lower() in ("", "null") or key.name in libpq.VARIABLES.values():
            continue
        if any(re.fullmatch(_WORD, word) for word in words):
            yield _Setting(key.name, "".join(words), value)
            continue
        # A driver's string is complete, so only a host learns from the URL beside it.
        is_read = has_string and (key == address or "://" in value)
        if not is_read and key.meaning is not Meaning.CREDENTIAL:
            for name, text in re.findall(_PARAMETER, value):
                yield _Setting(key.name, re.sub("[_-]", "", name.lower()), text)
            if value.startswith(("rediss://", "amqps://")):
                yield _Setting(key.name, "tls", "true")


def _with_prefix(settings: Settings, address: Key) -> Iterator[tuple[Key, list[str]]]:
    """Yield each setting that has a prefix of an address, with its words after the longest one."""
    seen: set[str] = set()
    for prefix in filter(None, map("".join, address.prefixes)):
        keys = [key_named(name) for name in settings.starting_with(prefix) if name not in seen]
        seen.update(key.name for key in keys)
        # `DB_ANALYTICS_SSL` belongs to `DB_ANALYTICS_HOST`.
        prefixes = ("".join(key.prefixes.shared) for key in keys if key.is_address)
        foreign = tuple(other for other in prefixes if len(other) > len(prefix))
        for key in keys:
            words, rest = list(key.words), len(prefix)
            while words and len(words[0]) <= rest:
                rest -= len(words.pop(0))
            # The prefix may end inside a word: in `DBSSL`, but also in the unrelated `DBT_SSL`.
            words[:1] = [word[rest:] for word in words[:1]]
            is_unrelated = rest and words and not re.fullmatch(_WORD, words[0])
            if not is_unrelated and not "".join(key.words).startswith(foreign):
                yield key, words
