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
| unknown | `SSL_TRUSTSTORE`, `SSL=maybe` | the gate sends no password |

The strictest mode or switch wins. But if one turns TLS off and another turns it on, the gate sends
no password. If all of them turn it off, the other settings do not count, because many charts always
set them. Drivers disagree on whether a switch verifies the certificate, so it does unless a check
turns that off.

The patterns are texts, so that `re` compiles them only for an application with such settings.
"""

import re
from collections.abc import Iterable, Iterator, Sequence
from enum import Enum, auto
from typing import NamedTuple

from service_precheck.connections.demands import OFF, ON, TLS_SCHEMES, Demands, Tls, may_demand
from service_precheck.connections.services import libpq

from .keys import Key, key_named
from .prefixes import names_service, prefixes_of
from .settings import Settings


class _Ending(Enum):
    """What the letters of a name after its prefix mean."""

    SWITCH = auto()
    OFF_SWITCH = auto()
    CHECK = auto()
    # With any value, this check turns TLS on in Node, PyMongo and kombu.
    CHECK_OF_TLS = auto()
    NO_CHECK = auto()
    CA = auto()
    CERT = auto()
    KEY = auto()
    UNKNOWN = auto()


_ENDINGS = (
    # SSL, USE_TLS, TLS_ENABLED, SSLMODE
    (_Ending.SWITCH, "(use|enable|require|force)?(ssl|tls|https|amqps)(enabled?|required?|mode)?"),
    (_Ending.SWITCH, "secure|encrypt"),
    # NO_SSL, TLS_DISABLED
    (_Ending.OFF_SWITCH, "(disable|no)(ssl|tls)|(ssl|tls)disabled?"),
    # SSL_VERIFY, VERIFY_SSL, VERIFY_SERVER_CERTIFICATE
    (_Ending.CHECK, "(ssl|tls|openssl)?verify(ssl|tls|mode|(server)?(certs?|certificate)?)"),
    # SSL_REJECT_UNAUTHORIZED, SSL_CERT_REQS
    (_Ending.CHECK_OF_TLS, "(ssl|tls|openssl)?(rejectunauthorized|certreqs)"),
    # INSECURE, TLS_INSECURE_SKIP_VERIFY, SKIP_SSL_VERIFY
    (_Ending.NO_CHECK, "(ssl|tls)?(insecure|(insecure)?skipverify)|skip(ssl|tls)verify"),
    # SSL_CA, CA_BUNDLE_PATH, SSLROOTCERT
    (_Ending.CA, "(ssl|tls)?((root)?ca(certs?|certificate|bundle)?|rootcert)(file|path)?"),
    # SSL_CERT, TLS_CLIENT_CERT_FILE
    (_Ending.CERT, "(ssl|tls)(client)?cert(file|path)?"),
    # SSL_KEY, TLS_CLIENT_KEY_FILE
    (_Ending.KEY, "(ssl|tls)(client)?key(file|path)?"),
)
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
_PARAMETER = r"""(?<![\w.-])([\w.-]{1,100})["'\]]* *[=:] *["']?(?=([^\s"'&;,}]{0,500}))"""


class TlsSetting(NamedTuple):
    """A setting about TLS, or a parameter in one. `ending` has the letters after the prefix."""

    name: str
    ending: str
    value: str


class SeparateTls(NamedTuple):
    """What some settings demand.

    names: the settings that demand it.
    unclear: the settings that may demand more.
    is_contradiction: True if the first two of these turn TLS on and off. Otherwise, we do not
        understand them.
    has_mode: True if a setting chooses a mode, even if that demands nothing.
    """

    demands: Demands = Demands()
    names: tuple[str, ...] = ()
    unclear: tuple[str, ...] = ()
    is_contradiction: bool = False
    has_mode: bool = False


def settings_of(settings: Settings, address: Key, *, is_string: bool = False) -> list[TlsSetting]:
    """Return the TLS settings of an address. `is_string` means that its value is a driver's."""
    found = list(_collect(settings, address, is_string=is_string))
    if is_string and not names_service(prefixes_of(address).shared):
        return [setting for setting in found if re.fullmatch(_ENDING_FOR_CLIENT, setting.ending)]
    return found


def interpret(settings: Iterable[TlsSetting], own: Tls = Tls.UNSPECIFIED) -> SeparateTls:
    """Return what the TLS settings of one connection demand, if its address demands `own`."""
    found = _Sorted(settings)
    mode, has_mode = max([own, *found.modes.values()]), bool(found.modes)
    if mode is Tls.OFF and not found.switches:
        return SeparateTls(unclear=(*found.unknown_modes,), has_mode=has_mode)
    unknown = (*found.unknown_modes, *found.unknown_others)
    files = [setting.name for setting in found.files.values()]
    tls = _demanded(mode, found)
    if tls is Tls.UNSPECIFIED:
        # For some drivers, a check or a file turns TLS on. Others ignore them.
        unclear = (*unknown, *found.strict_checks, *found.checks_that_imply_tls, *files)
        return SeparateTls(unclear=unclear, has_mode=has_mode)
    ca, cert, key = map(found.path, _FILES)
    demands = Demands(tls, ca, cert=cert, key=key)
    names = (*found.modes, *found.switches, *files, *found.lax_checks, *found.strict_checks)
    # If the address itself demands TLS, no switch can turn that off.
    if found.turning_off and found.turning_on and own < Tls.ENCRYPTED:
        pair = (found.turning_on[0], found.turning_off[0])
        return SeparateTls(demands, names, pair, is_contradiction=True, has_mode=True)
    return SeparateTls(demands, names, unknown, has_mode=has_mode)


class _Sorted:
    """The names of some TLS settings, sorted into the kinds in the module's docstring."""

    def __init__(self, settings: Iterable[TlsSetting]) -> None:
        # A switch that is off counts as the mode OFF.
        self.modes: dict[str, Tls] = {}
        self.switches: list[str] = []
        self.turning_on: list[str] = []
        self.turning_off: list[str] = []
        self.files: dict[_Ending, TlsSetting] = {}
        self.lax_checks: list[str] = []
        self.strict_checks: list[str] = []
        self.checks_that_imply_tls: list[str] = []
        self.unknown_modes: list[str] = []
        self.unknown_others: list[str] = []
        for setting in settings:
            self._add(setting)
        if (_Ending.CERT in self.files) != (_Ending.KEY in self.files):
            # Alone, `SSL_CERT` often means the server's authority.
            alone = self.files.pop(_Ending.CERT, None) or self.files.pop(_Ending.KEY)
            self.unknown_others.append(alone.name)

    def path(self, ending: _Ending) -> str:
        """Return the path of a file, or "" if no setting names it."""
        return self.files[ending].value if ending in self.files else ""

    def _add(self, setting: TlsSetting) -> None:
        ending = _ending_of(setting)
        if ending in (_Ending.SWITCH, _Ending.OFF_SWITCH):
            self._add_switch(setting, on_words=ON if ending is _Ending.SWITCH else OFF)
        elif ending in (_Ending.CHECK, _Ending.CHECK_OF_TLS, _Ending.NO_CHECK):
            is_lax = setting.value.lower() in (ON if ending is _Ending.NO_CHECK else OFF)
            checks = self.lax_checks if is_lax else self.strict_checks
            checks.append(setting.name)
            if ending is _Ending.CHECK_OF_TLS:
                self.checks_that_imply_tls.append(setting.name)
        elif ending in _FILES and setting.value.startswith("/") and ending not in self.files:
            self.files[ending] = setting
        elif may_demand(setting.ending, setting.value):
            self.unknown_others.append(setting.name)

    def _add_switch(self, setting: TlsSetting, on_words: Sequence[str]) -> None:
        name, word = setting.name, setting.value.lower().replace("_", "-")
        if word in on_words:
            self.switches.append(name)
            self.turning_on.append(name)
        elif word in _MODES or word in ON:
            mode = _MODES.get(word, Tls.OFF)
            # One setting may have several parameters.
            self.modes[name] = max(mode, self.modes.get(name, Tls.OFF))
            if mode is Tls.OFF:
                self.turning_off.append(name)
            elif mode >= Tls.ENCRYPTED:
                self.turning_on.append(name)
        else:
            self.unknown_modes.append(name)


def _ending_of(setting: TlsSetting) -> _Ending:
    matches = (ending for ending, pattern in _ENDINGS if re.fullmatch(pattern, setting.ending))
    return next(matches, _Ending.UNKNOWN)


def _demanded(mode: Tls, found: _Sorted) -> Tls:
    """Return the TLS for the strictest mode, together with the switches, files and checks."""
    if mode >= Tls.ENCRYPTED and not (found.switches or found.strict_checks):
        # With a CA file, libpq checks the chain even in the mode `require`.
        return max(mode, Tls.VERIFIED_CA) if _Ending.CA in found.files else mode
    is_on = mode >= Tls.ENCRYPTED or found.switches or (found.files and mode is not Tls.PREFERRED)
    if not is_on:
        return Tls.UNSPECIFIED
    accepts_any_certificate = found.lax_checks and not found.strict_checks
    return max(mode, Tls.ENCRYPTED if accepts_any_certificate else Tls.VERIFIED)


def _collect(settings: Settings, address: Key, *, is_string: bool) -> Iterator[TlsSetting]:
    for key, words in with_prefix(settings, address):
        value = settings.values[key.name]
        # The reader has seen a driver's own string. `tls_doubts.py` compares it with the others.
        if key.name == address.name:
            may_have_parameters = not is_string
        else:
            may_have_parameters = not (key.is_address or key.is_skipped or "://" in value)
        is_url = key.is_address and "://" in value
        if not is_url and (setting := setting_for(key.name, words, value)):
            yield setting
        elif may_have_parameters:
            for name, text in parameters_in(value, "ssl|tls|verify"):
                letters = re.sub("[_-]", "", name.rpartition(".")[2].lower())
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
    return TlsSetting(name, letters, value) if is_about_tls(ending, value) else None


def parameters_in(value: str, pattern: str = "") -> list[tuple[str, str]]:
    """Return the names and values of the parameters in a text, if the name contains a pattern."""
    if "=" not in value and ":" not in value:
        return []
    found = re.findall(_PARAMETER, value)
    return [(name, text) for name, text in found if re.search(pattern, name.lower())]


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
