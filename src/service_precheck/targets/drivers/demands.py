"""A client's security demands: the conditions that a server must meet to get the password.

The readers of drivers' URLs describe them with `Demands`. The gate honours each
demand, or rejects the target.
"""

import re
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, replace
from enum import IntEnum

from service_precheck.catalogue.lookup import tls_schemes
from service_precheck.core.errors import InvalidInput, invalid, port_only
from service_precheck.targets.options.security import TLS
from service_precheck.targets.target import Scheme, listed_parameters, quoted

# No list of all drivers' parameters is complete, so these patterns judge the unknown ones. They
# match names in lower case, without punctuation.
_ABOUT_SECURITY = re.compile(
    "ssl|tls|cert|crl|ocsp|revocation|verif|crypt|secur[ei]|trust|cipher|fips|fingerprint|keystore"
    "|wallet|pub(lic)?key|binding|auth|sasl|scram|gss|kerberos|loginmethod|passwords$|checksum"
    "|^(root)?ca(file|path|data|bundle)?$|peername|servername|hostname"
    # A file of options or a class of the application may contain any demand.
    "|readdefault|optionfiles|socketfactory(class)?$"
)
# These only describe other settings, or limit a feature that the gate does not use.
_NO_DEMAND = re.compile(
    ".*(timeout|password|passphrase|storetype)|ssl(sni|compression|negotiation|maxprotocolversion)"
    "|gsslib|gssdelegation|kerberosservername|allow(old|cleartext)passwords"
    "|columnencryptionsetting|servernameasace|gssapiservicename|authenticationdatabase"
    "|talwaysshowauthdb"  # Studio 3T exports `3t.alwaysShowAuthDB`.
)
# With these values, a parameter demands no more than the gate does anyway.
_MET_ANYWAY = re.compile(
    # MySQL's drivers start with this method, and then switch to the one that the server asks for.
    "(auth|defaultauthentication)plugin=(mysql_native|caching_sha2)_password"
    "|loginmethod=(amq)?plain|authenticationscheme=nativeauthentication"
    r"|sslprotocol=tls(v1(\.[12])?)?"
)
# These make a demand if they are off, and none if they are on.
_PERMISSION = re.compile("allow|accept|skip|disable|insecure|noverify|trustserver")
_TLS_SWITCH = re.compile("(use|require|enable)?(ssl|tls)(enabled|required)?|secure|encrypt")
_VERIFY_SWITCH = re.compile(
    "(ssl|tls)?((insecure)?(skip)?verify(peer|peername)?|insecure|checkhostname"
    "|trustservercertificate|rejectunauthorized|validate|verifycertificate|certreqs)"
)
# Python's drivers and Lettuce write these instead of true and false.
_LEVELS = {"cert_none": "false", "cert_required": "true", "required": "true", "full": "true"}
ON = ("1", "true", "yes", "on")
OFF = ("0", "false", "no", "off", "none", "disable", "disabled")
TLS_SCHEMES = ("tls", "ssl", *tls_schemes())


class Tls(IntEnum):
    """How much TLS a client demands, from the least to the most."""

    UNSPECIFIED = 0
    OFF = 1
    PREFERRED = 2
    ENCRYPTED = 3  # with any certificate
    VERIFIED_CA = 4  # with a certificate for any name; without a CA file, the same as VERIFIED
    VERIFIED = 5  # with a trusted certificate for the server's name


@dataclass(frozen=True)
class Demands:
    """The security settings of a client. `Demands()` demands nothing.

    ca: the path of the certificates to trust instead of the system's, if TLS is verified.
    server_name: the name in the certificate, if it is not the host.
    cert, key: the paths of the client's certificate and key. They need at least `Tls.ENCRYPTED`.
    tls_1_3: True if the client refuses TLS 1.2. Only for PostgreSQL and MySQL.
    channel_binding: True if the login must be bound to the TLS connection. Only for PostgreSQL.
    login_methods: the allowed values of `#require-auth=`, or none for all. Only for PostgreSQL.
    key_retrieval: False if the client refuses an RSA key that the server sends. Only for MySQL.
    unsupported: the names of the settings that the gate cannot honour. If there is one, the gate
        must not log in.
    """

    tls: Tls = Tls.UNSPECIFIED
    ca: str = ""
    server_name: str = ""
    cert: str = ""
    key: str = ""
    tls_1_3: bool = False
    channel_binding: bool = False
    login_methods: tuple[str, ...] = ()
    key_retrieval: bool = True
    unsupported: tuple[str, ...] = ()

    def options(self, scheme: Scheme) -> list[str]:
        """Return the options for a target, encoded and without `#`: `["tls=require", "ca=/ca"]`.

        Raises ValueError if a demand needs TLS and `scheme` has none.
        """
        values = {}
        if self.tls >= Tls.VERIFIED_CA:
            values["ca"] = self.ca
            values["server-name"] = self.server_name
        if self.tls >= Tls.ENCRYPTED:
            values["cert"] = self.cert
            values["cert-key" if scheme.option("cert-key") else "key"] = self.key
        options = self._tls_mode(scheme)
        options += [f"{name}={quoted(value)}" for name, value in values.items() if value]
        if self.tls is Tls.VERIFIED_CA and self.ca:
            options.append("verify-ca")
        if self.tls_1_3:
            options.append("min-tls=1.3")
        if self.channel_binding:
            options.append("channel-binding")
        if self.tls < Tls.ENCRYPTED and not self.key_retrieval:
            options.append("no-key-retrieval")
        return options + [f"require-auth={method}" for method in self.login_methods]

    def overridden_by(self, options: list[str]) -> "Demands":
        """Return the demands with the mode of TLS that the user's own options choose."""
        given = {option.removesuffix("=true") for option in options}
        if self.tls <= Tls.OFF:
            # These make TLS stricter, but do not turn it on.
            given -= {"insecure=false", "verify-ca=false"}
        names = {option.partition("=")[0] for option in given}
        if given & {"tls=off", "tls=false", "tls=prefer"} or "unix-socket" in names:
            return replace(self, tls=Tls.UNSPECIFIED)
        if "insecure" in given:
            return replace(self, tls=Tls.ENCRYPTED)
        if names & {"tls", "insecure", "server-name"}:
            return replace(self, tls=Tls.VERIFIED)
        if "aws-iam" in given and self.tls > Tls.OFF:
            # A token needs verified TLS, even if the URL asks for less.
            return replace(self, tls=Tls.VERIFIED)
        if self.tls is Tls.VERIFIED_CA:
            own = (option.removeprefix("ca=") for option in options if option.startswith("ca="))
            ca = next(own, self.ca)
            return replace(self, ca=ca) if ca else replace(self, tls=Tls.VERIFIED)
        if names & {"ca", "min-days", "verify-ca"}:
            return replace(self, tls=Tls.VERIFIED)
        return self

    def errors(
        self, scheme: Scheme, unknown: Mapping[str, str], url: str
    ) -> Iterator[InvalidInput]:
        """Yield an error for each demand that a target of this scheme would not honour.

        `unknown` contains the parameters in `url` that the gate does not know, with their values.
        """
        for setting in self.unsupported:
            yield cannot_honour(setting)
        for name, value in unknown.items():
            needed, shown = needed_tls(name, value), listed_parameters([name], url)
            if needed is None:
                yield cannot_honour(shown)
            elif needed > self.tls:
                yield (
                    InvalidInput(
                        f"the gate does not know {shown}, which seems to require TLS",
                        f"{_how_to_verify(scheme)}, or remove the parameter",
                    )
                )

    def _tls_mode(self, scheme: Scheme) -> list[str]:
        switch = scheme.option("tls")
        if self.tls >= Tls.ENCRYPTED and not (switch or scheme.plain):
            raise ValueError(f"{scheme.name}:// has no TLS")
        if self.tls is Tls.ENCRYPTED:
            return ["insecure"]
        if self.tls is Tls.UNSPECIFIED or switch is None:
            return []
        if self.tls >= Tls.VERIFIED_CA:
            return ["tls" if switch is TLS else "tls=require"]
        if switch is TLS:
            return []
        return ["tls=off" if self.tls is Tls.OFF else "tls=prefer"]


def cannot_honour(setting: str) -> InvalidInput:
    """Return the error for a setting such as `?sslcrl=`."""
    return InvalidInput(
        f"the gate does not support the security setting in {setting}",
        "remove it from the target to connect without this protection, "
        f"or {port_only('TLS or the credentials')}",
    )


def needed_tls(name: str, value: str) -> Tls | None:
    """Return the TLS that satisfies an unknown parameter, or None if it may demand more."""
    name, value = _letters(name), _LEVELS.get(value.lower(), value.lower())
    if value in TLS_SCHEMES:
        return Tls.VERIFIED
    if not value or not _ABOUT_SECURITY.search(name) or _NO_DEMAND.fullmatch(name):
        return Tls.UNSPECIFIED
    if name == "sslcertreqs" and value in OFF:
        # In PyMongo and kombu, every value of this parameter turns TLS on.
        return Tls.ENCRYPTED
    strict, lax = (OFF, ON) if _PERMISSION.search(name) else (ON, OFF)
    if value in lax or _MET_ANYWAY.fullmatch(f"{name}={value}"):
        return Tls.UNSPECIFIED
    if value in strict and _TLS_SWITCH.fullmatch(name):
        return Tls.ENCRYPTED
    if value in strict and _VERIFY_SWITCH.fullmatch(name):
        return Tls.VERIFIED
    return None


def may_demand(name: str, value: object) -> bool:
    """Return True if a driver's setting that the gate does not know may demand security."""
    return needed_tls(name, str(value)) is not Tls.UNSPECIFIED


def reject_contradictions(parameters: Iterable[tuple[str, str]]) -> None:
    """Raise UsageError if a security setting has two values. Drivers disagree on which wins."""
    first: dict[str, str] = {}
    for written, value in parameters:
        name = _letters(written)
        if _ABOUT_SECURITY.search(name) and first.setdefault(name, value) != value:
            raise invalid(
                "a security setting appears twice, with different values", "keep one of them"
            )


def take(parameters: dict[str, str], *synonyms: str) -> str:
    """Remove the first of these parameters that has a value, and return this value, or ""."""
    return next((parameters.pop(name) for name in synonyms if parameters.get(name)), "")


def _letters(name: str) -> str:
    return re.sub("[^a-z]", "", name.lower())


def _how_to_verify(scheme: Scheme) -> str:
    if scheme.option("tls"):
        return "add #tls" if scheme.option("tls") is TLS else "add #tls=require"
    return "add #ca=PATH" if scheme.option("ca") else f"use {scheme.name}s://"
