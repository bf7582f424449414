"""Read the TLS settings that are separate from a connection's address, such as `DB_SSLMODE`.

There are two steps. `settings_of` collects the settings that start with a prefix of the address,
and have a word about TLS after that. It also collects the parameters in the other values with that
prefix, as in `DB_OPTIONS=sslmode=require`. Then `interpret` sorts them by their endings:

| kind | examples | effect |
|---|---|---|
| a mode | `SSLMODE=verify-ca`, `SSL=require` | that mode |
| a switch | `SSL=true`, `TLS_DISABLED=false`, `SCHEME=https` | TLS with a verified certificate |
| a file | `SSL_CA`, `TLS_CA_FILE`; `SSL_CERT` with `SSL_KEY` | the same, with that file |
| a check | `SSL_VERIFY=false`, `TLS_INSECURE=true` | a switch or a file accepts any certificate |
| a permission | `SSL_ALLOW_SELF_SIGNED=false` | unknown, if TLS does not verify the name |
| unknown | `SSL_TRUSTSTORE`, `SSL=maybe` | the gate sends no password |

The strictest mode or switch wins. But if one turns TLS off and another turns it on, the gate sends
no password. If all of them turn it off, the other settings do not count, because many charts always
set them. But the content of a certificate or a key is unknown even then: it outranks the switch in
some applications. Drivers disagree on whether a switch verifies the certificate, so it does unless
a check turns that off.

Alone, a permission that is on, or a lax check such as `TLS_SKIP_VERIFY=true`, is a *hint*. It
demands nothing, but some applications turn TLS on for it.

The patterns are texts, so that `re` compiles them only for an application with such settings.
"""

import re
from collections.abc import Collection, Iterable, Iterator, Sequence
from enum import Enum, auto
from typing import NamedTuple

from service_precheck.connections.demands import OFF, ON, TLS_SCHEMES, Demands, Tls, may_demand
from service_precheck.connections.services import libpq

from .names import Key, key_named
from .prefixes import names_service, prefixes_of
from .values import Settings


class _Ending(Enum):
    """What the letters of a name after its prefix mean."""

    SWITCH = auto()
    OFF_SWITCH = auto()
    CHECK = auto()
    NO_CHECK = auto()
    PERMISSION = auto()
    CA = auto()
    CERT = auto()
    KEY = auto()
    UNKNOWN = auto()


_AUTHORITY = "(ssl|tls)?((root)?ca(certs?|certificate|bundle)?|rootcert)(file|path)?"
_ENDINGS = (
    # SSL, USE_TLS, TLS_ENABLED, SSLMODE
    (_Ending.SWITCH, "(use|enable|require|force)?(ssl|tls|https|amqps)(enabled?|required?|mode)?"),
    (_Ending.SWITCH, "secure|encrypt"),
    # NO_SSL, TLS_DISABLED
    (_Ending.OFF_SWITCH, "(disable|no)(ssl|tls)|(ssl|tls)disabled?"),
    # SSL_VERIFY, VERIFY_SSL, VERIFY_SERVER_CERTIFICATE
    (_Ending.CHECK, "(ssl|tls|openssl)?verify(ssl|tls|mode|(server)?(certs?|certificate)?)"),
    # SSL_REJECT_UNAUTHORIZED, SSL_CERT_REQS
    (_Ending.CHECK, "(ssl|tls|openssl)?(rejectunauthorized|certreqs)"),
    # INSECURE, TLS_INSECURE_SKIP_VERIFY, SKIP_SSL_VERIFY
    (_Ending.NO_CHECK, "(ssl|tls)?(insecure|(insecure)?skipverify)|skip(ssl|tls)verify"),
    # SSL_ALLOW_SELF_SIGNED, SSL_DISABLE_HOST_VERIFICATION, TRUST_SERVER_CERTIFICATE
    (
        _Ending.PERMISSION,
        "(ssl|tls)?(allow|accept|disable|trust)(all|any|host|invalid|self|server).*",
    ),
    # SSL_CA, CA_BUNDLE_PATH, SSLROOTCERT
    (_Ending.CA, _AUTHORITY),
    # SSL_CERT, TLS_CLIENT_CERT_FILE
    (_Ending.CERT, "(ssl|tls)(client)?cert(file|path)?"),
    # SSL_KEY, TLS_CLIENT_KEY_FILE
    (_Ending.KEY, "(ssl|tls)(client)?key(file|path)?"),
)
# SSL_CA, SSL_KEY_BASE64, CA_CERT_PEM
_CONTENT_ENDING = (
    "((ssl|tls)?(root)?ca(certs?|certificate|bundle)?|(ssl|tls)(root|client)?(cert|certificate|key))"
    "(base64|b64|content|data|pem|string|value)?"
)
# How a certificate starts, as text and in base64
_CERTIFICATE = ("-----BEGIN CERTIFICATE", "LS0tLS1CRUdJTiBDRVJUSUZJQ0FU")
_FILES = (_Ending.CA, _Ending.CERT, _Ending.KEY)
_MODES = {
    **dict.fromkeys(OFF, Tls.OFF),
    **dict.fromkeys(("allow", "prefer", "preferred"), Tls.PREFERRED),
    **dict.fromkeys(("require", "required", "no-verify", "skip-verify"), Tls.ENCRYPTED),
    "verify-ca": Tls.VERIFIED_CA,
    **dict.fromkeys(("verify-full", "verify-identity"), Tls.VERIFIED),
}

# A name with one of these words is about TLS, even if its ending is unknown.
_TLS_WORD = (
    "(use|enable|require|force|disable|no|open|m)?(ssl|tls|https|amqps).*"  # SSLCRL, USETLS, MTLS
    "|(root|ca)?cert.*|ca(file|path)?|(trust|key)store"  # CERTIFICATE, CAFILE, KEYSTORE
    "|(in)?secure|(skip)?verify|unauthorized|encrypt"
)
# These count only if they are on: in `DB_ENCRYPTED=true`, but not in `DB_ENCRYPTION_KEY`.
_VAGUE_WORDS = ("encrypted", "encryption", "binding")
# With a value like `https`, these endings are a switch.
_SCHEME_ENDINGS = ("scheme", "schema", "proto", "protocol", "transport")
# Beside `SHOP_DSN`, only endings like SSL, SSL_TRUSTSTORE and CA_FILE count. `SHOP_TLS_CERT` is
# more likely for the shop's own port.
_ENDING_FOR_CLIENT = "(use|enable|require)?(ssl|tls)(?!cert|key).*|ca.*"
# `sslmode=require`, `--ssl-ca=/ca.pem` or `"verify": true`. The groups are the name and the value.
# The scheme of a URL is not a parameter.
_PARAMETER = (
    r"(?<![\w.-])([\w.-]{1,100})"
    r"""["'\]]* *(?:=|:(?!//))(?:\s*+(?=\{)| *)["']?(?=([^\s"'&;,}=]{0,500}))"""
)


class TlsSetting(NamedTuple):
    """A setting about TLS, or a parameter in one. `ending` has the letters after the prefix."""

    name: str
    ending: str
    value: str


class SeparateTls(NamedTuple):
    """What some settings demand.

    names: the settings that demand it.
    unknown: the settings that may demand more.
    hints: if nothing is demanded, the settings that may still turn TLS on.
    contradiction: a setting that turns TLS on, and one that turns it off.
    is_off: True if the settings turn TLS off, and none turns it on.
    """

    demands: Demands = Demands()
    names: tuple[str, ...] = ()
    unknown: tuple[str, ...] = ()
    hints: tuple[str, ...] = ()
    contradiction: tuple[str, str] | None = None
    is_off: bool = False


class _Effect(Enum):
    """What one setting says, with its value."""

    # A switch that is off counts as the mode OFF.
    MODE = auto()
    SWITCHES_ON = auto()
    UNKNOWN_MODE = auto()
    LAX_CHECK = auto()
    STRICT_CHECK = auto()
    PERMITS = auto()
    FORBIDS = auto()
    FILE = auto()
    UNKNOWN = auto()
    NONE = auto()


class _Reading(NamedTuple):
    """A setting with its effect. Only `MODE` has a `mode`."""

    setting: TlsSetting
    ending: _Ending
    effect: _Effect
    mode: Tls = Tls.UNSPECIFIED


def settings_of(settings: Settings, address: Key, *, is_string: bool = False) -> list[TlsSetting]:
    """Return the TLS settings of an address. `is_string` means that its value is a driver's."""
    found = list(_collect(settings, address, is_string=is_string))
    if is_string and not names_service(prefixes_of(address).shared):
        return [setting for setting in found if re.fullmatch(_ENDING_FOR_CLIENT, setting.ending)]
    return found


def interpret(settings: Iterable[TlsSetting], own: Tls = Tls.UNSPECIFIED) -> SeparateTls:
    """Return what the TLS settings of one connection demand, if its address demands `own`."""
    readings = list(map(_read, settings))
    mode = max([own, *(reading.mode for reading in readings)])
    if mode is Tls.OFF and not _names(readings, _Effect.SWITCHES_ON):
        contents = (reading.setting.name for reading in readings if _has_content(reading.setting))
        return SeparateTls(
            unknown=(*_names(readings, _Effect.UNKNOWN_MODE), *contents), is_off=True
        )
    files, odd_files = _files(readings)
    file_names = tuple(setting.name for setting in files.values())
    unknown = (*_names(readings, _Effect.UNKNOWN_MODE, _Effect.UNKNOWN), *odd_files)
    tls = _demanded(mode, readings, files)
    if tls is Tls.UNSPECIFIED:
        # For some drivers, a strict check or a file turns TLS on. Others ignore them.
        unknown += (*_names(readings, _Effect.STRICT_CHECK), *file_names)
        hints = tuple(reading.setting.name for reading in readings if _is_hint(reading))
        return SeparateTls(unknown=unknown, hints=hints)
    if tls < Tls.VERIFIED:
        unknown += _names(readings, _Effect.FORBIDS)
    ca, cert, key = (files[ending].value if ending in files else "" for ending in _FILES)
    switches = _names(readings, _Effect.MODE, _Effect.SWITCHES_ON)
    checks = _names(readings, _Effect.LAX_CHECK, _Effect.STRICT_CHECK)
    return SeparateTls(
        Demands(tls, ca, cert=cert, key=key, named_check=_named_check(readings)),
        names=(*switches, *file_names, *checks),
        unknown=unknown,
        # If the address itself demands TLS, no switch can turn that off.
        contradiction=_contradiction(readings) if own < Tls.ENCRYPTED else None,
    )


def names_mode(setting: TlsSetting) -> bool:
    """Return True for a mode, and for a switch that is off."""
    return _read(setting).effect is _Effect.MODE


def asks_to_verify(setting: TlsSetting) -> bool:
    """Return True for a strict check or mode, and for an authority, even in `ATTR_SSL_CA`."""
    is_mode = setting.value.lower().startswith("verify")
    names_authority = re.search(f"(?<!repli){_AUTHORITY}$|truststore", setting.ending)
    return is_mode or bool(names_authority) or _read(setting).effect is _Effect.STRICT_CHECK


def _read(setting: TlsSetting) -> _Reading:
    matches = (ending for ending, pattern in _ENDINGS if re.fullmatch(pattern, setting.ending))
    ending, word = next(matches, _Ending.UNKNOWN), setting.value.lower().replace("_", "-")
    match ending:
        case _Ending.SWITCH | _Ending.OFF_SWITCH:
            if word in (ON if ending is _Ending.SWITCH else OFF):
                return _Reading(setting, ending, _Effect.SWITCHES_ON)
            if word in _MODES or word in ON:
                return _Reading(setting, ending, _Effect.MODE, _MODES.get(word, Tls.OFF))
            effect = _Effect.UNKNOWN_MODE
        case _Ending.CHECK:
            effect = _Effect.LAX_CHECK if word in OFF else _Effect.STRICT_CHECK
        case _Ending.NO_CHECK:
            effect = _Effect.LAX_CHECK if word in ON else _Effect.STRICT_CHECK
        case _Ending.PERMISSION if word in (*ON, *OFF):
            effect = _Effect.PERMITS if word in ON else _Effect.FORBIDS
        case _ if ending in _FILES and setting.value.startswith("/"):
            effect = _Effect.FILE
        case _:
            is_demand = may_demand(setting.ending, setting.value) or _has_content(setting)
            effect = _Effect.UNKNOWN if is_demand else _Effect.NONE
    return _Reading(setting, ending, effect)


def _has_content(setting: TlsSetting) -> bool:
    """Return True for a certificate or a key itself, in any encoding, instead of its path."""
    if setting.value.startswith(_CERTIFICATE):
        return True
    is_for_file = re.fullmatch(_CONTENT_ENDING, setting.ending)
    is_path = re.fullmatch(r"[/.~$].*|.*\.\w{1,8}", setting.value)
    return bool(is_for_file and not is_path) and setting.value.lower() not in (*ON, *OFF)


def _is_hint(reading: _Reading) -> bool:
    """Return True for a setting that only accepts more certificates, but may turn TLS on."""
    if reading.effect is _Effect.LAX_CHECK:
        # Applications ship with `OPENSSL_VERIFY_MODE=none`, and `INSECURE=true` means no TLS.
        return not re.fullmatch("openssl.*|insecure", reading.setting.ending)
    return reading.effect is _Effect.PERMITS


def _names(readings: list[_Reading], *effects: _Effect) -> tuple[str, ...]:
    """Return the names of the settings with each of these effects, one effect after the other."""
    return tuple(
        reading.setting.name
        for effect in effects
        for reading in readings
        if reading.effect is effect
    )


def _files(readings: list[_Reading]) -> tuple[dict[_Ending, TlsSetting], list[str]]:
    """Return the file for each purpose, and the names of the settings whose purpose is unclear."""
    files: dict[_Ending, TlsSetting] = {}
    unclear = []
    for setting, ending, effect, _ in readings:
        if effect is _Effect.FILE and ending in files:
            unclear.append(setting.name)
        elif effect is _Effect.FILE:
            files[ending] = setting
    if (_Ending.CERT in files) != (_Ending.KEY in files):
        # Alone, `SSL_CERT` often means the server's authority.
        alone = files.pop(_Ending.CERT, None) or files.pop(_Ending.KEY)
        unclear.append(alone.name)
    return files, unclear


def _demanded(mode: Tls, readings: list[_Reading], files: Collection[_Ending]) -> Tls:
    """Return the TLS for the strictest mode, together with the switches, files and checks."""
    is_switched_on = _names(readings, _Effect.SWITCHES_ON)
    is_strict = _names(readings, _Effect.STRICT_CHECK)
    if mode >= Tls.ENCRYPTED and not (is_switched_on or is_strict):
        # With a CA file, libpq checks the chain even in the mode `require`.
        return max(mode, Tls.VERIFIED_CA) if _Ending.CA in files else mode
    if not (mode >= Tls.ENCRYPTED or is_switched_on or (files and mode is not Tls.PREFERRED)):
        return Tls.UNSPECIFIED
    accepts_any_certificate = _names(readings, _Effect.LAX_CHECK) and not is_strict
    return max(mode, Tls.ENCRYPTED if accepts_any_certificate else Tls.VERIFIED)


def _named_check(readings: list[_Reading]) -> Tls:
    if _names(readings, _Effect.LAX_CHECK):
        return Tls.UNSPECIFIED
    # Some drivers have a second switch for the name.
    of_switch = Tls.VERIFIED_CA if _names(readings, _Effect.STRICT_CHECK) else Tls.UNSPECIFIED
    return max([of_switch, *(reading.mode for reading in readings)])


def _contradiction(readings: list[_Reading]) -> tuple[str, str] | None:
    on = [reading.setting.name for reading in readings if reading.mode >= Tls.ENCRYPTED]
    on += _names(readings, _Effect.SWITCHES_ON)
    off = [reading.setting.name for reading in readings if reading.mode is Tls.OFF]
    return (on[0], off[0]) if on and off else None


def _collect(settings: Settings, address: Key, *, is_string: bool) -> Iterator[TlsSetting]:
    for key, words in with_prefix(settings, address):
        value = settings.values[key.name]
        # The reader has seen a driver's own string. `tls_doubts/` compares it with the others.
        if key.name == address.name:
            may_have_parameters = not is_string
        else:
            may_have_parameters = not (key.is_address or key.is_skipped or "://" in value)
        is_url = key.is_address and "://" in value
        if not is_url and (setting := setting_for(key.name, words, value)):
            yield setting
        elif may_have_parameters:
            for name, text in parameters_in(value):
                letters = re.sub("[_-]", "", name.rpartition(".")[2].lower())
                if re.search("ssl|tls|verify", letters):
                    yield TlsSetting(key.name, letters, text)


def setting_for(name: str, ending: Sequence[str], value: str) -> TlsSetting | None:
    """Return a setting whose name has these words after its prefix, if it is about TLS."""
    # The reader of PostgreSQL's strings follows libpq's variables.
    if value.lower() in ("", "null") or name in libpq.VARIABLES.values():
        return None
    letters = "".join(ending)
    if letters in _SCHEME_ENDINGS:
        is_on = value.lower().removesuffix("://") in TLS_SCHEMES
        return TlsSetting(name, "tls", "true") if is_on else None
    is_tls = is_about_tls(ending, value) or value.startswith(_CERTIFICATE)
    return TlsSetting(name, letters, value) if is_tls else None


def parameters_in(value: str) -> list[tuple[str, str]]:
    """Return the names and values of the parameters in a text, each pair once."""
    if "=" not in value and ":" not in value:
        return []
    # .NET writes this name with a space.
    value = re.sub("(?i)ssl mode", "sslmode", value)
    return list(dict.fromkeys(re.findall(_PARAMETER, value)))


def is_about_tls(words: Sequence[str], value: str = "") -> bool:
    """Return True if one of the words of a name concerns TLS."""
    is_on = value.lower() in (*ON, "require", "required")
    return any(re.fullmatch(_TLS_WORD, word) or (is_on and word in _VAGUE_WORDS) for word in words)


def with_prefix(settings: Settings, address: Key) -> Iterator[tuple[Key, tuple[str, ...]]]:
    """Yield each setting that has a prefix of an address, with its words after the longest one."""
    seen: set[str] = set()
    for prefix in map("".join, prefixes_of(address).distinct):
        keys = (key_named(name) for name in settings.starting_with(prefix) if name not in seen)
        rests = {key: rest for key in keys if (rest := _after(prefix, key.words)) is not None}
        seen.update(key.name for key in rests)
        # `DB_ANALYTICS_SSL` belongs to `DB_ANALYTICS_HOST`, but `DB_SSL_HOST` is not a server.
        addresses = (key for key in rests if key.is_address and not is_about_tls(rests[key]))
        of_other_servers = {_after(prefix, prefixes_of(key).shared) for key in addresses}
        for key, rest in rests.items():
            if not any(rest[:end] in of_other_servers for end in range(1, len(rest) + 1)):
                yield key, rest


def _after(prefix: str, words: tuple[str, ...]) -> tuple[str, ...] | None:
    """Return the words after some letters, or None if the words do not start with these.

    The letters may end inside a word only before TLS: `db` fits `DBSSL`, but not `DBT`.
    """
    for position, word in enumerate(words):
        if not prefix:
            return words[position:]
        if not prefix.startswith(word):
            rest = word.removeprefix(prefix)
            return (rest, *words[position + 1 :]) if re.fullmatch(_TLS_WORD, rest) else None
        prefix = prefix.removeprefix(word)
    return ()
