"""Read the security settings with which a container reaches one server.

The gate must be as careful as the application, but a stricter gate might never open. So a setting
becomes a demand only if its server and its meaning are clear. Any other one prevents the login.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import dataclass, field

from service_precheck.catalogue.lookup import (
    login_rules,
)
from service_precheck.catalogue.rows import Category
from service_precheck.kubernetes.objects import Json, parts, text
from service_precheck.stack.model.containers import command, environment, mounted, sources
from service_precheck.stack.model.objects import Stack, Workload, once_per_stack
from service_precheck.stack.model.secrets import SecretValue
from service_precheck.stack.model.servers import Server, names_scheme
from service_precheck.targets.drivers import libpq
from service_precheck.targets.drivers.demands import TLS_SCHEMES, Demands, Tls, may_demand

from .neighbors import Neighbors, letters, stem_of
from .variables import keys_of, mount_for, revealed, settings_of

# A word that marks the name of a security setting. `ACCESSLOG` does not count.
# It includes a negation, so that `DISABLE_SSL=false` does not look like `SSL=false`.
_SIGN = re.compile(
    r"(?i)(?:use|enable|require|force|disable|ignore|skip|without|(?<![a-z])no)?[_-]?"
    r"(?:(?<!acce)ssl|tls)|cert|(?:in)?secur(?:e|ity)"
    r"|encrypt(?!ion_?key)|verif|trust(?!ed)|key_?store|public_?key(?!_?retr)|unauthorized"
    r"|(?<![a-z])(?:root_?)?ca(?:file|path|bundle)?(?![a-z])|gss|krb|kerberos|sasl"
    r"|channel.?binding|require.?(?:auth|peer)$|auth(?:entication)?.?(?:mech|method|plugin)"
)
# libpq's parameter for the letters of each name that we understand, without the name's stem.
_PARAMETERS = {
    "sslmode": "(use|enable|require|force)?(ssl|tls)(mode|enabled?|required?)?|secure",
    "sslrootcert": "(ssl|tls)?(rootcert|(root)?ca(certs?)?)(file|path)?",
    "sslcert": "(ssl|tls)(client)?cert(file|path)?",
    "sslkey": "(ssl|tls)(client)?key(file|path)?",
    "channel_binding": "channelbinding",
    "require_auth": "requireauth",
}
# MongoDB's `authSource` is only the name of a database, and the other one asks for a login.
_NO_DEMANDS = ("authsource", "authenabled")
_FILES = ("sslrootcert", "sslcert", "sslkey")
_LIBPQ = {variable: parameter for parameter, variable in libpq.VARIABLES.items()}
# libpq's mode for the letters of each value. Most drivers verify the certificate if TLS is just on.
_MODES = {
    **dict.fromkeys(("0", "disable", "disabled", "false", "no", "off"), "disable"),
    **dict.fromkeys(("allow", "prefer", "preferred"), "prefer"),
    **dict.fromkeys(("noverify", "require", "required", "skipverify"), "require"),
    **dict.fromkeys(("1", "on", "true", "verifyfull", "verifyidentity", "yes"), "verify-full"),
}
_TLS_PROTOCOL = re.compile(rf"(?i)\b(?:{'|'.join(TLS_SCHEMES)})$")
# A word in a text, with its value if it has one. The login of a URL matches without a word.
_WORD = re.compile(
    r"""://[^\s/?;]*+|([\w.-]++(?: [Mm]ode)?)(?:["']? *+(?:=>?|:(?!//)) *+["']?([\w./%-]*+))?"""
)
_CATEGORY_WORDS = {
    Category.DATABASE: "db|database|datasource|sql|^pg",
    Category.CACHE: "cache|broker|queue|session",
    Category.QUEUE: "broker|queue|mq",
}
# Variables with these names may contain several settings.
_BUNDLE = re.compile(r"(?i)opt(?:ion)?s|param|args|extra|propert|query|json|conn|ur[li]|dsn")
# By default, Java's drivers for MySQL do not encrypt a password with a key that the server sends.
_NO_KEY_RETRIEVAL = re.compile(r"(?i)jdbc:(?:mysql|mariadb):(?!.*allowPublicKeyRetrieval=true)")
_DRIVER_FILES = re.compile(r"/\.postgresql|pg_service\.conf|my\.cnf")


@dataclass(frozen=True)
class Security:
    """The conditions for a gate's login. The reasons never contain a value.

    is_in_address: True if the client's address contains all of the `demands` itself.
    obstacle: the reason why the gate cannot connect as the client does, or "".
    doubt: the reason why the client may have further demands, or "".
    """

    demands: Demands = field(default_factory=Demands)
    is_in_address: bool = False
    obstacle: str = ""
    doubt: str = ""


@dataclass(frozen=True)
class _Setting:
    """A setting in a `variable`, as libpq would spell it. An unknown part is ""."""

    variable: str
    parameter: str
    value: str = field(repr=False)

    @classmethod
    def of(cls, variable: str, name: str, value: str | None) -> _Setting:
        """Translate a name without its stem, and a value that is None if it is hidden."""
        known = (key for key, names in _PARAMETERS.items() if re.fullmatch(names, letters(name)))
        parameter = _LIBPQ.get(name) or next(known, "")
        if value is None or "$" in value:
            value = ""
        elif parameter == "sslmode":
            value = _MODES.get(letters(value), "")
            if value == "require" and name.lower().endswith(("ssl", "tls")):
                # Only as a mode does this word clearly accept any certificate.
                value = ""
        return cls(variable, parameter, value)

    @property
    def is_off(self) -> bool:
        """True if the setting clearly demands nothing."""
        return bool(self.parameter) and self.value in ("disable", "prefer")


class SecurityReader:
    """Finds the settings of a container that may concern one server."""

    def __init__(
        self,
        server: Server,
        neighbors: Neighbors,
        container: Json,
        workload: Workload,
        stack: Stack,
    ) -> None:
        self._server, self._neighbors = server, neighbors
        self._container, self._workload, self._stack = container, workload, stack
        self._values = settings_of(container, workload, stack)
        self._stems = set(map(stem_of, neighbors.same)) - {""}

    def read(self, address: str) -> Security:
        """Return the conditions for a login at the address in a variable, an option or a file."""
        settings = list(self._own_settings())
        doubt = next(self._doubts({setting.variable for setting in settings}), "")
        if all(setting.is_off for setting in settings):
            has_no_tls = any(setting.value == "disable" for setting in settings)
            urls = (self._values.get(name) or "" for name in self._neighbors.same)
            if has_no_tls and any(map(_NO_KEY_RETRIEVAL.match, urls)):
                return Security(Demands(Tls.OFF, key_retrieval=False), doubt=doubt)
            return Security(doubt=doubt)
        parameters = {setting.parameter: setting.value for setting in settings}
        demands = libpq.demands({}, parameters)
        variables = sorted({setting.variable for setting in settings})
        if reason := next(self._obstacles(settings, parameters, demands), ""):
            return Security(obstacle=f"{reason} ({', '.join(variables)})")
        return Security(demands, is_in_address=variables == [address], doubt=doubt)

    def _own_settings(self) -> Iterator[_Setting]:
        """Yield the settings in the server's addresses, and in variables with their stems."""
        for name, scheme in self._neighbors.same.items():
            yield from _in_address(name or "the command", scheme, self._values.get(name, ""))
        for name, value in self._values.items():
            if value == "" or name in self._neighbors.same or self._is_foreign(name):
                continue
            if name in _LIBPQ:
                yield _Setting.of(name, name, value)
            elif stem := self._own_stem(name):
                rest = letters(name).removeprefix(stem)
                if _has_sign_after(stem, name):
                    yield _Setting.of(name, rest, value)
                elif rest in ("protocol", "scheme") and value is None:
                    yield _Setting.of(name, "tls", None)
                elif value and _TLS_PROTOCOL.fullmatch(value):
                    yield _Setting.of(name, "tls", "on")
                elif rest not in _NO_DEMANDS and may_demand(rest, value or "unknown"):
                    yield _Setting.of(name, rest, value)

    def _obstacles(
        self, settings: list[_Setting], parameters: dict[str, str], demands: Demands
    ) -> Iterator[str]:
        """Yield the reasons why a gate with these demands would differ from the client."""
        given = environment(self._container, self._workload, self._stack)
        for setting in settings:
            is_hidden = self._values.get(setting.variable, "") is None
            is_secret = isinstance(given.get(setting.variable), SecretValue)
            if is_hidden or (is_secret and setting.parameter in _FILES):
                yield "a security setting is in a Secret, or not in the input"
            if not setting.parameter or not setting.value:
                yield "the gate has no exact equivalent of a security setting"
            if setting.value != parameters[setting.parameter]:
                yield "the security settings contradict each other"
            is_address = setting.variable in self._neighbors.same
            stem = self._own_stem(setting.variable)
            if stem and not is_address and self._neighbors.share(stem):
                yield "a security setting may belong to another server"
        rules = login_rules(self._server.scheme)
        if demands.unsupported or not rules.tls_on_same_port:
            yield "the gate has no exact equivalent of a security setting"
        if demands.tls is Tls.ENCRYPTED and not rules.require_is_unverified:
            yield "the application may verify the server's certificate"
        if "sslrootcert" in parameters and parameters.get("sslmode") != "verify-full":
            yield "the application may not verify the server's name, but the gate would"
        if "sslcert" in parameters and "sslmode" not in parameters:
            yield "the settings have a certificate, but no mode for TLS"
        if demands.tls is Tls.VERIFIED and "sslrootcert" not in parameters:
            yield "the application uses TLS, but its settings name no CA file"
        if not all(mount_for(path, self._container, self._workload) for path in demands.files):
            yield "the gate cannot mount or read a file for TLS"

    def _doubts(self, understood: set[str]) -> Iterator[str]:
        """Yield the places, besides these variables, that may contain a demand for the server."""
        for name, value in self._values.items():
            if name in understood or name in self._neighbors.same or self._is_foreign(name):
                continue
            if self._may_demand(name, value):
                yield f"{name} may contain a security setting for this server"
        for entry in parts(self._container, "envFrom"):
            if not self._may_concern(text(entry, "prefix")):
                continue
            for source in sources(entry):
                if keys_of(source, self._workload, self._stack) is None:
                    yield f"envFrom may add security settings from the {source.kind} {source.name}"
        for place, name in _in_command_and_files(self._container, self._workload, self._stack):
            if self._may_concern(name):
                yield f"{place} may contain a security setting for this server"

    def _may_demand(self, name: str, value: str | None) -> bool:
        """Return True if a variable that is not clearly the server's may contain a demand."""
        if value == "" or self._neighbors.others.get(name):
            return False
        if (sign := _SIGN.search(name)) and self._may_concern(name) and not self._own_stem(name):
            return not _Setting.of(name, name[sign.start() :], value).is_off
        if not _BUNDLE.search(name):
            return False
        if value is None:
            return self._may_concern(name)
        return any(map(self._may_concern, _demanding_words(value)))

    def _may_concern(self, name: str) -> bool:
        """Return False if the name of a setting shows another subject, as `SMTP_TLS` does."""
        subject = letters(_SIGN.split(name, maxsplit=1)[0])
        if not subject or any(stem.startswith(subject) for stem in self._stems):
            return True
        if self._own_stem(name) or names_scheme(name, self._server.scheme):
            return True
        words = _CATEGORY_WORDS.get(self._server.category, self._server.scheme)
        return bool(re.search(f"{words}|{self._server.scheme}|^javaxnet", letters(name)))

    def _own_stem(self, name: str) -> str:
        """Return the longest stem of the server's addresses that starts a name, or ""."""
        return max(filter(letters(name).startswith, self._stems), key=len, default="")

    def _is_foreign(self, name: str) -> bool:
        """Return True if a variable clearly belongs to another server."""
        if name in _LIBPQ:
            return self._server.scheme != "postgresql"
        own = self._own_stem(name)
        for address, scheme in self._neighbors.others.items():
            stem = stem_of(address)
            is_closer = len(stem) > len(own) and letters(name).startswith(stem)
            # A replica may inherit the settings of its primary, but not the other way round.
            if scheme and is_closer and (own or scheme != self._server.scheme):
                return True
        return False


def _has_sign_after(stem: str, name: str) -> bool:
    """Return True for `CERTS_DB_SSL`, but not for `CERTS_DB_USER`, if the stem is `certsdb`."""
    return any(len(letters(name[: sign.end()])) > len(stem) for sign in _SIGN.finditer(name))


def _in_address(variable: str, scheme: str, address: str | None) -> Iterator[_Setting]:
    """Yield the settings in a URL or a connection string, which is None if it is hidden."""
    schemes = (scheme, *re.findall(r"\b(\w++)://", address or ""))
    if any(map(_TLS_PROTOCOL.search, schemes)):
        yield _Setting.of(variable, "tls", "on")
    if address is None or re.search(r"[?&;]\$[({]|[?& ]service=", address):
        # A Secret, a variable or a file may add parameters.
        yield _Setting(variable, "", "")
    for word in _WORD.finditer(address or ""):
        name, value = word.groups("")
        if "=" not in word[0] or name.lower() in _NO_DEMANDS:
            continue
        if _SIGN.search(name) or may_demand(name, value or "unknown"):
            yield _Setting.of(variable, name, value)


def _demanding_words(content: str) -> Iterator[str]:
    """Yield the names of the security settings in a text of any format, unless they are off."""
    for word in _WORD.finditer(re.sub(r"(?m)^[ \t]*#.*", "", content)):
        name, value = word.groups("")
        sign = _SIGN.search(name)
        if sign and not _Setting.of("", name[sign.start() :], value).is_off:
            yield name


@once_per_stack
def _in_command_and_files(
    container: Json, workload: Workload, stack: Stack
) -> list[tuple[str, str]]:
    """Return the place and the name of each security setting outside a container's variables."""
    found = [("the command", name) for name in _demanding_words(" ".join(command(container)))]
    for path, content in mounted(container, workload, stack).items():
        if not revealed(content).startswith("-----BEGIN"):
            found += ((path, name) for name in _demanding_words(revealed(content)))
    paths = (text(mount, "mountPath") for mount in parts(container, "volumeMounts"))
    return found + [(path, "database") for path in paths if _DRIVER_FILES.search(path)]
