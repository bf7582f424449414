"""Read the URLs and connection strings of the drivers for MySQL and MariaDB.

See "Connection URL Syntax" in Connector/J's documentation, "About MariaDB Connector/J" in
MariaDB's, and "DSN (Data Source Name)" in the README of go-sql-driver/mysql. The other drivers use
plain URLs.
"""

import re
from collections.abc import Mapping

from service_precheck.core.errors import InvalidInput, invalid
from service_precheck.core.text import percent_decoded
from service_precheck.targets.drivers.demands import OFF, ON, Demands, Tls, may_demand, take
from service_precheck.targets.drivers.driver_urls import (
    DriverAddress,
    literal,
    pairs,
    split,
    with_port,
)
from service_precheck.targets.target import quoted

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
# These parameters do not change whether a server is ready, so the gate ignores them.
HARMLESS = frozenset(
    (
        # PyMySQL and SQLAlchemy
        *("autocommit", "binary_prefix", "charset", "client_flag", "collation", "connect_timeout"),
        *("local_infile", "read_timeout", "sql_mode", "use_unicode", "write_timeout"),
        # Connector/J and MariaDB Connector/J
        *("allowLoadLocalInfile", "allowMultiQueries", "autoReconnect"),
        *("cachePrepStmts", "cacheServerConfiguration", "characterEncoding", "characterSetResults"),
        *("connectTimeout", "connectionCollation", "connectionTimeZone", "elideSetAutoCommits"),
        *("failOverReadOnly", "forceConnectionTimeZoneToSession", "jdbcCompliantTruncation"),
        *("loadBalanceStrategy", "maintainTimeStats", "maxReconnects", "noAccessToProcedureBodies"),
        *("nullCatalogMeansCurrent", "prepStmtCacheSize", "prepStmtCacheSqlLimit"),
        *("retriesAllDown", "rewriteBatchedStatements", "serverTimezone", "socketTimeout"),
        *("tcpKeepAlive", "timezone", "tinyInt1isBit", "transformedBitIsBoolean", "useBulkStmts"),
        *("useCompression", "useCursorFetch", "useInformationSchema"),
        *("useJDBCCompliantTimezoneShift", "useLegacyDatetimeCode", "useLocalSessionState"),
        *("useServerPrepStmts", "useUnicode", "yearIsDateType", "zeroDateTimeBehavior"),
        # Go
        *("allowNativePasswords", "checkConnLiveness", "clientFoundRows", "columnsWithAlias"),
        *("interpolateParams", "loc", "maxAllowedPacket", "multiStatements", "parseTime"),
        *("readTimeout", "rejectReadOnly", "time_zone", "timeout", "writeTimeout"),
        *("x-no-lock", "x-statement-timeout"),
        # mysql2 for Node and Ruby, Prisma and Doctrine
        *("connectionLimit", "connection_limit", "dateStrings", "encoding", "pool", "pool_timeout"),
        *("reconnect", "serverVersion", "socket_timeout", "supportBigNumbers"),
        "waitForConnections",
    )
)


def _plain(name: str) -> str:
    """Return a name as drivers compare it: `ssl_mode`, `ssl-mode` and `sslMode` are the same."""
    return name.lower().replace("-", "").replace("_", "")


_HARMLESS = frozenset(map(_plain, HARMLESS))


def read(_scheme: str, driver: str, url: str, _environment: Mapping[str, str]) -> DriverAddress:
    """Return what a URL or connection string requires. Raises UsageError."""
    if "ssl" in driver or "tls" in driver:
        raise invalid("the scheme cannot turn TLS on", "write mysql://HOST#tls=require")
    if driver == "pdo":
        if re.search("(?i)(^|;) *(server|data ?source|database) *=", url):
            raise invalid(
                "PHP's driver needs host= and dbname=", "for .NET, start with dotnet:mysql:"
            )
        # `mysql:host=db;port=3306;dbname=shop`
        url = f"//?{literal(url).replace('&', '%26').replace(';', '&')}"
    elif driver in ("go", "jdbc:mariadb"):
        url = literal(url)
    elif driver.startswith("jdbc:"):
        url = url.replace("+", " ")
    kind, _, rest = url.partition("//")
    if driver in ("go", "migrate"):
        address, url = _read_go(url.removeprefix("//"))
    else:
        address = split(f"//{rest}")
        address.hosts = _hosts(",".join(address.hosts))
    given: dict[str, str] = {}
    written: dict[str, str] = {}
    for name, value in pairs(url):
        if given.setdefault(_plain(name), value) != value:
            raise invalid(f"the URL contains ?{name}= twice", "keep one of them")
        written.setdefault(_plain(name), name)
    address.user = given.pop("user", address.user)
    address.password = given.pop("password", address.password)
    address.path = given.pop("dbname", address.path)
    address.creates_database = given.pop("createdatabaseifnotexist", "") == "true"
    address.migration_table = given.pop("xmigrationstable", "")
    address.hosts = [given.pop("host")] if "host" in given else address.hosts
    if driver and not address.hosts:
        address.hosts = ["localhost"]
    port = given.pop("port", "")
    address.hosts = [with_port(host, port) for host in address.hosts]
    for name in ("unixsocket", "socket", "localsocket"):
        if path := given.pop(name, ""):
            address.options.append(f"unix-socket={quoted(path)}")
            address.hosts = ["localhost"]
    if kind == "replication:":
        _need_source(driver, given, address)
    address.demands = _read_demands(driver, given, address)
    address.unknown = {
        written[name]: value
        for name, value in given.items()
        if value and (name not in _HARMLESS or may_demand(name, value))
    }
    return address


def _read_go(text: str) -> tuple[DriverAddress, str]:
    """Read `USER:PASSWORD@tcp(HOST:PORT)/DATABASE?NAME=VALUE`, with any character in the password.

    Return the address, and the part after the host.
    """
    start = max(text.rfind("tcp("), text.rfind("unix("))
    user, _, password = text[:start].removesuffix("@").partition(":")
    network, _, rest = text[start:].partition("(")
    place, _, end = rest.partition(")")
    address = DriverAddress(
        [place or "localhost"], percent_decoded(user), percent_decoded(password)
    )
    if network == "unix":
        address.hosts = ["localhost"]
        address.options.append(f"unix-socket={quoted(percent_decoded(place))}")
    address.path = percent_decoded(end.partition("?")[0].removeprefix("/"))
    return address, end


def _hosts(text: str) -> list[str]:
    """Return the hosts in `a:3306,b`, or in Java's `address=(host=a)(port=3306),...`.

    Replicas come last. Raises UsageError if a host has settings of its own.
    """
    if "(" not in text or "=" not in text:
        return [host for host in text.split(",") if host]
    hosts: dict[str, bool] = {}
    for description in text.replace("address=", "").replace(")(", ",").strip("()").split("),("):
        given = (
            field.partition("=") for field in description.split(",") if field != "protocol=tcp"
        )
        fields = {name.strip().lower(): value.strip() for name, _, value in given}
        if fields.keys() - {"host", "port", "type"}:
            # Do not name the setting. It may be the end of a password.
            raise invalid(
                "the gate reads only host, port and type in the parentheses of a host",
                "write other settings after the database, as in /shop?user=app&sslMode=REQUIRED",
            )
        host = with_port(fields.get("host", "localhost"), fields.get("port", ""))
        hosts[host] = fields.get("type", "").lower() in ("replica", "slave")
    return sorted(hosts, key=lambda host: hosts[host])


def _need_source(driver: str, given: dict[str, str], address: DriverAddress) -> None:
    """Require the servers that Java's drivers need for a `replication:` URL."""
    without_replicas = given.pop("allowreplicadownconnections", "") == "true"
    if given.pop("allowsourcedownconnections", "") == "true":
        return
    if driver == "jdbc:mariadb" or without_replicas:
        del address.hosts[1:]
    address.group = "first"


def _read_demands(driver: str, given: dict[str, str], address: DriverAddress) -> Demands:
    """Remove the parameters for security, and return their demands."""
    ca = take(given, "sslca", "serversslcert", "xtlsca", "sslcapath")
    if "sslaccept" in given:
        # In Prisma's URLs, `sslcert` is the file of the server's authority.
        ca = ca or take(given, "sslcert")
    cert, key = take(given, "sslcert", "xtlscert"), take(given, "sslkey", "xtlskey")
    has_mode = "sslmode" in given
    tls = _read_mode(driver, given, address, has_ca=bool(ca))
    if not has_mode and given.get("sslcheckhostname", "").lower() in OFF:
        del given["sslcheckhostname"]
        tls = min(tls, Tls.VERIFIED_CA)
    if tls is not Tls.OFF and (cert or key):
        tls = max(tls, Tls.ENCRYPTED)
    problem = "the URL names a Java key store, which the gate cannot read"
    if take(given, "trustcertificatekeystoreurl", "truststore") and tls >= Tls.VERIFIED_CA:
        address.needs["ca"] = InvalidInput(problem, "add #ca=PATH with a PEM file")
    if take(given, "clientcertificatekeystoreurl", "keystore") and tls is not Tls.OFF:
        address.needs["cert"] = InvalidInput(problem, "add #cert=PATH with a PEM file")
    versions = take(
        given, "tlsversions", "tlsversion", "enabledtlsprotocols", "enabledsslprotocolsuites"
    )
    # Only the drivers of Java and .NET refuse the server's key by default.
    default = "false" if driver.startswith(("jdbc:", "dotnet")) and tls is Tls.OFF else "true"
    return Demands(
        tls,
        ca,
        cert=cert,
        key=key,
        tls_1_3="1.3" in versions and "1.2" not in versions,
        key_retrieval=given.pop("allowpublickeyretrieval", default).lower() in ON,
    )


def _read_mode(driver: str, given: dict[str, str], address: DriverAddress, *, has_ca: bool) -> Tls:
    """Remove the parameters that choose a mode of TLS, and return the strictest of these modes."""
    mode, older = _plain(given.pop("sslmode", "")), _older_mode(driver, given)
    if mode and mode not in _TLS:
        raise invalid("the TLS mode is unknown", f"use one of {_MODES}")
    modes = [_TLS.get(mode, Tls.UNSPECIFIED)]
    # In Connector/J and R2DBC, `sslMode` replaces the older parameters.
    if not (mode and driver.startswith(("jdbc:mysql", "r2dbc"))):
        modes.append(older)
    if of_go := _plain(given.pop("tls", "")):
        modes.append(_TLS.get(of_go, Tls.VERIFIED))
        if of_go not in _TLS and not has_ca:
            address.needs["ca"] = InvalidInput(
                "?tls= names a TLS configuration that only the application knows",
                "add #ca=PATH, or #insecure if it accepts any certificate",
            )
    if of_prisma := given.pop("sslaccept", ""):
        modes.append(Tls.ENCRYPTED if of_prisma == "accept_invalid_certs" else Tls.VERIFIED)
    if has_ca and driver != "mysqlconnector":
        if mode == "required":
            # With a CA file, some clients check the chain even in this mode.
            modes.append(Tls.VERIFIED_CA)
        elif max(modes) in (Tls.UNSPECIFIED, Tls.PREFERRED):
            modes.append(Tls.VERIFIED)
    return max(modes)


def _older_mode(driver: str, given: dict[str, str]) -> Tls:
    """Remove the older alternatives to `sslMode`, and return the equivalent mode."""
    on = {
        name
        for name in (
            *("requiressl", "ssldisabled", "sslverify", "sslverifycert", "sslverifyidentity"),
            *("trustservercertificate", "verifyservercertificate"),
        )
        if given.pop(name, "").lower() in ("true", "1", "yes", "on", "y", "t")
    }
    use = given.pop("usessl", "").lower()
    ssl = given.get("ssl", "").lower().replace(" ", "")
    # In Node, the value can be an object in JSON. With other fields, it stays an unknown parameter.
    if not ssl.startswith("{") or _KNOWN_SSL_OBJECT.fullmatch(ssl):
        given.pop("ssl", "")
    if "ssldisabled" in on or use == "false" or ssl in ("false", "0"):
        return Tls.OFF
    if "trustservercertificate" in on or '"rejectunauthorized":false' in ssl:
        return Tls.ENCRYPTED
    by_driver = driver.startswith("r2dbcs:") or (use and driver == "jdbc:mariadb")
    if ssl or on & {"sslverify", "sslverifyidentity"} or by_driver:
        return Tls.VERIFIED
    if on & {"sslverifycert", "verifyservercertificate"}:
        return Tls.VERIFIED_CA
    return Tls.ENCRYPTED if "requiressl" in on else Tls.UNSPECIFIED
