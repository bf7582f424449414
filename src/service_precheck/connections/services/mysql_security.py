"""The security demands in the parameters of the drivers for MySQL and MariaDB.

A URL rarely shows its driver, and drivers have four ways to choose a mode of TLS. One function
reads each way, and no two of them share a parameter. The strictest of their results counts.

| way | example | function |
|---|---|---|
| a named mode | `sslMode=REQUIRED` | `_take_named_mode` |
| older switches | `useSSL=true&requireSSL=true` | `_take_switches` |
| Go's | `tls=skip-verify` | `_take_go_mode` |
| Prisma's | `sslaccept=strict` | `_take_prisma_mode` |

A CA file or a client certificate can then raise the mode. Only `ssl_check_hostname` can lower it.
"""

import re

from service_precheck.connections.connection import Remedy
from service_precheck.connections.demands import OFF, ON, Demands, Tls
from service_precheck.connections.kinds import Format, Kind
from service_precheck.connections.parameters import Parameters

# The meaning of each value of `sslMode`, `ssl-mode` and Go's `tls`, without its hyphens.
_TLS = {
    **dict.fromkeys(("0", "false", "disable", "disabled"), Tls.OFF),
    "preferred": Tls.PREFERRED,
    **dict.fromkeys(("require", "required", "skipverify", "trust"), Tls.ENCRYPTED),
    "verifyca": Tls.VERIFIED_CA,
    **dict.fromkeys(("1", "true", "verifyfull", "verifyidentity"), Tls.VERIFIED),
}
_MODES = "DISABLED, PREFERRED, REQUIRED, VERIFY_CA, VERIFY_IDENTITY"
_KNOWN_SSL_OBJECT = re.compile(r'{(("rejectunauthorized":\w+|"minversion":"tlsv1\.2"),?)*}')
# What each switch demands if it is on.
_DEMANDING_SWITCHES = {
    "requiressl": Tls.ENCRYPTED,
    "sslverifycert": Tls.VERIFIED_CA,
    "verifyservercertificate": Tls.VERIFIED_CA,
    "sslverify": Tls.VERIFIED,
    "sslverifyidentity": Tls.VERIFIED,
}
# SQLAlchemy also accepts single letters.
_ON, _OFF = (*ON, "y", "t"), (*OFF, "n", "f", "")


def plain(name: str) -> str:
    """Return a name as drivers compare it: `ssl_mode`, `ssl-mode` and `sslMode` are the same."""
    return name.lower().replace("-", "").replace("_", "")


def is_mariadb_jdbc(kind: Kind) -> bool:
    """Return True for a URL of MariaDB Connector/J, whose defaults differ from MySQL's."""
    return kind.format is Format.JDBC and kind.driver == "mariadb"


def take_demands(kind: Kind, given: Parameters) -> Demands:
    """Remove the parameters for security, which have `plain` names, and return their demands."""
    named_check = _named_check(kind, given)
    ca = given.take("sslca", "serversslcert", "xtlsca", "sslcapath")
    if "sslaccept" in given:
        # In Prisma's URLs, `sslcert` is the file of the server's authority.
        ca = ca or given.take("sslcert")
    cert, key = given.take("sslcert", "xtlscert"), given.take("sslkey", "xtlskey")
    tls = _take_mode(kind, given, has_ca=bool(ca))
    if tls is not Tls.OFF and (cert or key):
        tls = max(tls, Tls.ENCRYPTED)
    sslcert = ""
    if kind.format is Format.URL and not (kind.driver or key):
        # Prisma's URLs need no `sslaccept`, and then look like those with a client certificate.
        sslcert, cert = cert, ""
    _reject_key_stores(given, tls)
    versions = given.take(
        "tlsversions", "tlsversion", "enabledtlsprotocols", "enabledsslprotocolsuites"
    )
    # Only the drivers of Java and .NET refuse the server's key by default.
    default = "false" if kind.format in (Format.JDBC, Format.DOTNET) and tls is Tls.OFF else "true"
    return Demands(
        tls,
        ca,
        cert=cert,
        key=key,
        sslcert=sslcert,
        tls_1_3="1.3" in versions and "1.2" not in versions,
        key_retrieval=given.pop("allowpublickeyretrieval", default).lower() in ON,
        password_proof=_knows_password_proof(kind),
        named_check=named_check,
    )


def _named_check(kind: Kind, given: Parameters) -> Tls:
    checks = [
        tls for name, tls in _DEMANDING_SWITCHES.items() if given.get(name, "").lower() in _ON
    ]
    if (mode := plain(given.get("sslmode", ""))).startswith("verify"):
        checks.append(_TLS.get(mode, Tls.UNSPECIFIED))
    # Only Go's driver knows `tls`. Programs such as golang-migrate write its string as a URL.
    may_be_go = kind.format is Format.GO or kind.prefix == "mysql://"
    if given.get("sslaccept") == "strict" or (may_be_go and given.get("tls") == "true"):
        checks.append(Tls.VERIFIED)
    return max(checks, default=Tls.UNSPECIFIED)


def _knows_password_proof(kind: Kind) -> bool:
    """Return True for MariaDB's own connectors, and for MySqlConnector in .NET."""
    names_mariadb = "mariadb" in kind.prefix.lower()
    return kind.format is Format.DOTNET or (names_mariadb and "mysql" not in kind.driver)


def _take_mode(kind: Kind, given: Parameters, *, has_ca: bool) -> Tls:
    # Connector/Python checks the certificate only on request.
    checks_ca = has_ca and kind.driver != "mysqlconnector"
    has_name = "sslmode" in given
    named, switched = _take_named_mode(given, checks_ca=checks_ca), _take_switches(kind, given)
    is_connector_j = kind.format is Format.JDBC and kind.driver.startswith("mysql")
    if named is not Tls.UNSPECIFIED and (is_connector_j or kind.format is Format.R2DBC):
        # In these drivers, `sslMode` replaces the older switches.
        switched = Tls.UNSPECIFIED
    tls = max(named, switched, _take_go_mode(given, has_ca=has_ca), _take_prisma_mode(given))
    if checks_ca and tls in (Tls.UNSPECIFIED, Tls.PREFERRED):
        tls = Tls.VERIFIED
    if not has_name and given.get("sslcheckhostname", "").lower() in OFF:
        del given["sslcheckhostname"]
        return min(tls, Tls.VERIFIED_CA)
    return tls


def _take_named_mode(given: Parameters, *, checks_ca: bool) -> Tls:
    name = plain(given.pop("sslmode", ""))
    if name and name not in _TLS:
        given.reject_demand("the TLS mode is unknown", f"use one of {_MODES}")
    if name == "required" and checks_ca:
        # With a CA file, some clients check the chain even in this mode.
        return Tls.VERIFIED_CA
    return _TLS.get(name, Tls.UNSPECIFIED)


def _take_switches(kind: Kind, given: Parameters) -> Tls:
    """As in the drivers, a switch that turns TLS or its check off outranks the other switches."""
    demanded = []
    for name, tls in _DEMANDING_SWITCHES.items():
        value = given.pop(name, "").lower()
        if value not in _OFF:
            # Any other word, such as PyMySQL's `required`, gets the strictest mode.
            demanded.append(tls if value in _ON else Tls.VERIFIED)
    is_disabled = given.pop("ssldisabled", "").lower() in _ON
    trusts_any = given.pop("trustservercertificate", "").lower() in _ON
    use_ssl = given.pop("usessl", "").lower()
    ssl = given.get("ssl", "").lower().replace(" ", "")
    # In Node, the value can be an object in JSON. With other fields, it stays an unknown parameter.
    if not ssl.startswith("{") or _KNOWN_SSL_OBJECT.fullmatch(ssl):
        given.pop("ssl", "")

    if is_disabled or use_ssl == "false" or ssl in ("false", "0"):
        return Tls.OFF
    if trusts_any or '"rejectunauthorized":false' in ssl:
        return Tls.ENCRYPTED
    if ssl or kind.prefix.startswith("r2dbcs:") or (use_ssl and is_mariadb_jdbc(kind)):
        return Tls.VERIFIED
    return max(demanded, default=Tls.UNSPECIFIED)


def _take_go_mode(given: Parameters, *, has_ca: bool) -> Tls:
    name = plain(given.pop("tls", ""))
    if not name:
        return Tls.UNSPECIFIED
    if name not in _TLS and not has_ca:
        given.reject_demand(
            "?tls= names a TLS configuration that only the application knows",
            "add #ca=PATH, or #insecure if it accepts any certificate",
            unless=Remedy.CA,
        )
    return _TLS.get(name, Tls.VERIFIED)


def _take_prisma_mode(given: Parameters) -> Tls:
    modes = {"": Tls.UNSPECIFIED, "accept_invalid_certs": Tls.ENCRYPTED}
    return modes.get(given.pop("sslaccept", ""), Tls.VERIFIED)


def _reject_key_stores(given: Parameters, tls: Tls) -> None:
    problem = "the URL names a Java key store, which the gate cannot read"
    if given.take("trustcertificatekeystoreurl", "truststore") and tls >= Tls.VERIFIED_CA:
        given.reject_demand(problem, "add #ca=PATH with a PEM file", unless=Remedy.CA)
    if given.take("clientcertificatekeystoreurl", "keystore") and tls is not Tls.OFF:
        given.reject_demand(problem, "add #cert=PATH with a PEM file", unless=Remedy.CERT)
