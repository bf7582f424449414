"""A client's security demands: the conditions that a server must meet to get the password.

The gate honours each demand, or rejects the target. The patterns in this module are texts, so that
`re` compiles them only for a string with parameters.
"""

import re
from enum import IntEnum
from typing import NamedTuple

from service_precheck.catalogue.lookup import tls_schemes
from service_precheck.core.errors import InvalidInput, port_only

# No list of all drivers' parameters is complete, so these patterns judge the unknown ones. They
# match names in lower case, without punctuation.
_ABOUT_SECURITY = (
    "ssl|tls|cert|crl|ocsp|revocation|verif|crypt|secur[ei]|trust|cipher|fips|fingerprint|keystore"
    "|wallet|pub(lic)?key|binding|auth|sasl|scram|gss|kerberos|loginmethod|passwords$|checksum"
    "|^(root)?ca(file|path|data|bundle)?$|peername|servername|hostname"
    # A file of options or a class of the application may contain any demand.
    "|readdefault|optionfiles|socketfactory(class)?$"
)
# These only describe other settings, or limit a feature that the gate does not use.
_NO_DEMAND = (
    ".*(timeout|password|passphrase|storetype)|ssl(sni|compression|negotiation|maxprotocolversion)"
    "|gsslib|gssdelegation|kerberosservername|allow(old|cleartext)passwords"
    "|columnencryptionsetting|servernameasace|gssapiservicename|authenticationdatabase"
    "|talwaysshowauthdb"  # Studio 3T exports `3t.alwaysShowAuthDB`.
)
# With these values, a parameter demands no more than the gate does anyway.
_MET_ANYWAY = (
    # MySQL's drivers start with this method, and then switch to the one that the server asks for.
    "(auth|defaultauthentication)plugin=(mysql_native|caching_sha2)_password"
    "|loginmethod=(amq)?plain|authenticationscheme=nativeauthentication"
    r"|sslprotocol=tls(v1(\.[12])?)?"
)
# These make a demand if they are off, and none if they are on.
_PERMISSION = "allow|accept|skip|disable|insecure|noverify|trustserver"
_TLS_SWITCH = "(use|require|enable)?(ssl|tls)(enabled|required)?|secure|encrypt"
_VERIFY_SWITCH = (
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


class Demands(NamedTuple):
    """The security settings of a client. `Demands()` demands nothing.

    ca: the path of the certificates to trust instead of the system's, if TLS is verified.
    server_name: the name in the certificate, if it is not the host.
    cert, key: the paths of the client's certificate and key. They need at least `Tls.ENCRYPTED`.
    sslcert, sslkey: the same, if `sslcert` may also be missing, or be the server's authority.
        Only the probe can tell. Only for PostgreSQL and MySQL.
    tls_1_3: True if the client refuses TLS 1.2. Only for PostgreSQL and MySQL.
    tls_first: True if the client starts TLS without asking the server. Only for PostgreSQL.
    channel_binding: True if the login must be bound to the TLS connection. Only for PostgreSQL.
    login_methods: the allowed values of `#require-auth=`, or none for all. Only for PostgreSQL.
    key_retrieval: False if the client refuses an RSA key that the server sends. Only for MySQL.
    password_proof: True if the client accepts an untrusted certificate that the server proves
        with the password. Only for MariaDB.
    is_inherited: True if an environment variable has chosen `tls`, and not the string itself.
    inherits_sslcert: the same for `sslcert`.
    named_check: the verification that a setting spells out, as `sslmode=verify-full` does. After a
        mere `rediss://` or `ssl=true`, the application's code may verify less.
    """

    tls: Tls = Tls.UNSPECIFIED
    ca: str = ""
    server_name: str = ""
    cert: str = ""
    key: str = ""
    sslcert: str = ""
    sslkey: str = ""
    tls_1_3: bool = False
    tls_first: bool = False
    channel_binding: bool = False
    login_methods: tuple[str, ...] = ()
    key_retrieval: bool = True
    password_proof: bool = False
    is_inherited: bool = False
    inherits_sslcert: bool = False
    named_check: Tls = Tls.UNSPECIFIED

    def meets(self, other: Demands) -> bool:
        """Return True if these demands protect a password at least as well as the other ones."""
        # Without a CA file, the check of the chain includes the name.
        own_tls, other_tls = (
            Tls.VERIFIED if demands.tls is Tls.VERIFIED_CA and not demands.ca else demands.tls
            for demands in (self, other)
        )
        own_methods = set(self.login_methods or ("any",))
        return (
            (other_tls < Tls.ENCRYPTED or own_tls >= other_tls)
            and (other_tls < Tls.VERIFIED_CA or other.ca in ("", self.ca))
            and (other.sslcert in ("", self.sslcert) or own_tls >= Tls.VERIFIED_CA)
            and (self.tls_1_3 or not other.tls_1_3)
            and (self.channel_binding or not other.channel_binding)
            and (other.key_retrieval or not self.key_retrieval)
            and (not other.login_methods or own_methods.issubset(other.login_methods))
        )

    def with_more(self, more: Demands) -> Demands:
        """Return these demands with the stricter mode of TLS, and with the files that they lack."""
        return self._replace(
            tls=max(self.tls, more.tls),
            named_check=max(self.named_check, more.named_check),
            ca=self.ca or more.ca,
            cert=self.cert or more.cert,
            key=self.key if self.cert else more.key,
        )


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
    if not value or not is_about_security(name) or re.fullmatch(_NO_DEMAND, name):
        return Tls.UNSPECIFIED
    if name == "sslcertreqs" and value in OFF:
        # In PyMongo and kombu, every value of this parameter turns TLS on.
        return Tls.ENCRYPTED
    strict, lax = (OFF, ON) if re.search(_PERMISSION, name) else (ON, OFF)
    if value in lax or re.fullmatch(_MET_ANYWAY, f"{name}={value}"):
        return Tls.UNSPECIFIED
    if value in strict and re.fullmatch(_TLS_SWITCH, name):
        return Tls.ENCRYPTED
    if value in strict and re.fullmatch(_VERIFY_SWITCH, name):
        return Tls.VERIFIED
    return None


def may_demand(name: str, value: object) -> bool:
    """Return True if a driver's setting that the gate does not know may demand security."""
    return needed_tls(name, str(value)) is not Tls.UNSPECIFIED


def is_about_security(name: str) -> bool:
    """Return True if the name of a parameter has a word such as `ssl` or `auth` in it."""
    return bool(re.search(_ABOUT_SECURITY, _letters(name)))


def _letters(name: str) -> str:
    return re.sub("[^a-z]", "", name.lower())
