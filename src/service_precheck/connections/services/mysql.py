"""Read the URLs and connection strings of the drivers for MySQL and MariaDB.

See "Connection URL Syntax" in Connector/J's documentation, "About MariaDB Connector/J" in
MariaDB's, and "Parameters" in the README of go-sql-driver/mysql.
"""

import re
from collections.abc import Mapping

from service_precheck.connections.connection import Connection, Failover, Remedy
from service_precheck.connections.demands import OFF, ON, Demands, Tls, may_demand
from service_precheck.connections.formats.parts import Parts
from service_precheck.connections.hosts import Host, read_host
from service_precheck.connections.kinds import Format, Kind
from service_precheck.connections.parameters import Parameters
from service_precheck.core.errors import invalid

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
# fmt: off
HARMLESS = (
    # PyMySQL and SQLAlchemy
    "autocommit", "binary_prefix", "charset", "client_flag", "collation", "connect_timeout",
    "local_infile", "read_timeout", "sql_mode", "use_unicode", "write_timeout",
    # Connector/J and MariaDB Connector/J
    "allowLoadLocalInfile", "allowMultiQueries", "autoReconnect", "cachePrepStmts",
    "cacheServerConfiguration", "characterEncoding", "characterSetResults", "connectTimeout",
    "connectionCollation", "connectionTimeZone", "elideSetAutoCommits", "failOverReadOnly",
    "forceConnectionTimeZoneToSession", "jdbcCompliantTruncation", "loadBalanceStrategy",
    "maintainTimeStats", "maxReconnects", "noAccessToProcedureBodies", "nullCatalogMeansCurrent",
    "prepStmtCacheSize", "prepStmtCacheSqlLimit", "retriesAllDown", "rewriteBatchedStatements",
    "serverTimezone", "socketTimeout", "tcpKeepAlive", "timezone", "tinyInt1isBit",
    "transformedBitIsBoolean", "useBulkStmts", "useCompression", "useCursorFetch",
    "useInformationSchema", "useJDBCCompliantTimezoneShift", "useLegacyDatetimeCode",
    "useLocalSessionState", "useServerPrepStmts", "useUnicode", "yearIsDateType",
    "zeroDateTimeBehavior",
    # Go
    "allowNativePasswords", "checkConnLiveness", "clientFoundRows", "columnsWithAlias",
    "interpolateParams", "loc", "maxAllowedPacket", "multiStatements", "parseTime", "readTimeout",
    "rejectReadOnly", "time_zone", "timeout", "writeTimeout", "x-no-lock", "x-statement-timeout",
    # mysql2 for Node and Ruby, Prisma and Doctrine
    "connectionLimit", "connection_limit", "dateStrings", "encoding", "pool", "pool_timeout",
    "reconnect", "serverVersion", "socket_timeout", "supportBigNumbers", "waitForConnections",
)
_OLDER_SWITCHES = (
    "requiressl", "ssldisabled", "sslverify", "sslverifycert", "sslverifyidentity",
    "trustservercertificate", "verifyservercertificate",
)
# fmt: on


def _plain(name: str) -> str:
    """Return a name as drivers compare it: `ssl_mode`, `ssl-mode` and `sslMode` are the same."""
    return name.lower().replace("-", "").replace("_", "")


def read(parts: Parts, _environment: Mapping[str, str]) -> Connection:
    """Return what a URL or connection string requires. Raises UsageError."""
    kind, given = parts.kind, Parameters(parts.parameters, _plain)
    if "ssl" in kind.driver or "tls" in kind.driver:
        given.reject("the scheme cannot turn TLS on", "write mysql://HOST#tls=require")
    if any(given[_plain(name)] != value for name, value in parts.parameters):
        given.reject("a parameter appears twice, with different values", "keep one of them")
    socket = given.take("unixsocket", "socket", "localsocket")
    hosts = _take_hosts(parts, given, is_socket=bool(socket))
    failover = Failover.ANY
    if parts.mode == "replication":
        hosts, failover = _needed_for_replication(kind, hosts, given)
    harmless = [name for name in HARMLESS if not may_demand(name, given.get(_plain(name), ""))]
    connection = Connection(
        "mysql",
        hosts,
        failover,
        socket=socket,
        user=given.pop("user", parts.user),
        password=given.take_password(parts.password),
        demands=_take_demands(kind, given),
        database=given.pop("dbname", parts.database),
        migration_table=given.pop("xmigrationstable", ""),
        creates_database=given.pop("createdatabaseifnotexist", "") == "true",
    )
    return given.finish(connection, harmless)


def _take_hosts(parts: Parts, given: Parameters, *, is_socket: bool) -> tuple[Host, ...]:
    names, port = parts.hosts, given.pop("port", "")
    if "host" in given:
        names = (given.pop("host") or "localhost",)
    # Only a plain URL must name its host.
    has_default = parts.kind.format is not Format.URL or parts.kind.driver
    if is_socket or (has_default and not names):
        names = ("localhost",)
    text = ",".join(names)
    if "(" in text and "=" in text:
        return _described_hosts(text, port)
    return tuple(read_host(name, port) for name in names)


def _described_hosts(text: str, port: str) -> tuple[Host, ...]:
    """Return the hosts in Java's `address=(host=a)(port=3306),...`. Replicas come last."""
    is_replica: dict[Host, bool] = {}
    for description in text.replace("address=", "").replace(")(", ",").strip("()").split("),("):
        pairs = (
            field.partition("=") for field in description.split(",") if field != "protocol=tcp"
        )
        fields = {name.strip().lower(): value.strip() for name, _, value in pairs}
        if fields.keys() - {"host", "port", "type"}:
            # Do not name the setting. It may be the end of a password.
            raise invalid(
                "the gate reads only host, port and type in the parentheses of a host",
                "write other settings after the database, as in /shop?user=app&sslMode=REQUIRED",
            )
        host = read_host(fields.get("host", "localhost"), fields.get("port") or port)
        is_replica[host] = fields.get("type", "").lower() in ("replica", "slave")
    return tuple(sorted(is_replica, key=lambda host: is_replica[host]))


def _needed_for_replication(
    kind: Kind, hosts: tuple[Host, ...], given: Parameters
) -> tuple[tuple[Host, ...], Failover]:
    """Return the servers that Java's drivers need for a `replication:` URL."""
    without_replicas = given.pop("allowreplicadownconnections", "") == "true"
    if given.pop("allowsourcedownconnections", "") == "true":
        return hosts, Failover.ANY
    if _is_mariadb_jdbc(kind) or without_replicas:
        return hosts[:1], Failover.ANY
    return hosts, Failover.FIRST_AND_ANY


def _is_mariadb_jdbc(kind: Kind) -> bool:
    return kind.format is Format.JDBC and kind.driver == "mariadb"


def _take_demands(kind: Kind, given: Parameters) -> Demands:
    ca = given.take("sslca", "serversslcert", "xtlsca", "sslcapath")
    if "sslaccept" in given:
        # In Prisma's URLs, `sslcert` is the file of the server's authority.
        ca = ca or given.take("sslcert")
    cert, key = given.take("sslcert", "xtlscert"), given.take("sslkey", "xtlskey")
    has_mode = "sslmode" in given
    tls = _take_mode(kind, given, has_ca=bool(ca))
    if not has_mode and given.get("sslcheckhostname", "").lower() in OFF:
        del given["sslcheckhostname"]
        tls = min(tls, Tls.VERIFIED_CA)
    if tls is not Tls.OFF and (cert or key):
        tls = max(tls, Tls.ENCRYPTED)
    problem = "the URL names a Java key store, which the gate cannot read"
    if given.take("trustcertificatekeystoreurl", "truststore") and tls >= Tls.VERIFIED_CA:
        given.reject(problem, "add #ca=PATH with a PEM file", unless=Remedy.CA)
    if given.take("clientcertificatekeystoreurl", "keystore") and tls is not Tls.OFF:
        given.reject(problem, "add #cert=PATH with a PEM file", unless=Remedy.CERT)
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
        tls_1_3="1.3" in versions and "1.2" not in versions,
        key_retrieval=given.pop("allowpublickeyretrieval", default).lower() in ON,
    )


def _take_mode(kind: Kind, given: Parameters, *, has_ca: bool) -> Tls:
    """Remove the parameters that choose a mode of TLS, and return the strictest of these modes."""
    mode, older = _plain(given.pop("sslmode", "")), _take_older_mode(kind, given)
    if mode and mode not in _TLS:
        given.reject("the TLS mode is unknown", f"use one of {_MODES}")
    modes = [_TLS.get(mode, Tls.UNSPECIFIED)]
    # In Connector/J and R2DBC, `sslMode` replaces the older parameters.
    is_connector_j = kind.format is Format.JDBC and kind.driver.startswith("mysql")
    if not (mode and (is_connector_j or kind.format is Format.R2DBC)):
        modes.append(older)
    if of_go := _plain(given.pop("tls", "")):
        modes.append(_TLS.get(of_go, Tls.VERIFIED))
        if of_go not in _TLS and not has_ca:
            given.reject(
                "?tls= names a TLS configuration that only the application knows",
                "add #ca=PATH, or #insecure if it accepts any certificate",
                unless=Remedy.CA,
            )
    if of_prisma := given.pop("sslaccept", ""):
        modes.append(Tls.ENCRYPTED if of_prisma == "accept_invalid_certs" else Tls.VERIFIED)
    if has_ca and kind.driver != "mysqlconnector":
        if mode == "required":
            # With a CA file, some clients check the chain even in this mode.
            modes.append(Tls.VERIFIED_CA)
        elif max(modes) in (Tls.UNSPECIFIED, Tls.PREFERRED):
            modes.append(Tls.VERIFIED)
    return max(modes)


def _take_older_mode(kind: Kind, given: Parameters) -> Tls:
    """Remove the older alternatives to `sslMode`, and return the equivalent mode."""
    on = {name for name in _OLDER_SWITCHES if given.pop(name, "").lower() in (*ON, "y", "t")}
    use = given.pop("usessl", "").lower()
    ssl = given.get("ssl", "").lower().replace(" ", "")
    # In Node, the value can be an object in JSON. With other fields, it stays an unknown parameter.
    if not ssl.startswith("{") or _KNOWN_SSL_OBJECT.fullmatch(ssl):
        given.pop("ssl", "")
    if "ssldisabled" in on or use == "false" or ssl in ("false", "0"):
        return Tls.OFF
    if "trustservercertificate" in on or '"rejectunauthorized":false' in ssl:
        return Tls.ENCRYPTED
    by_driver = kind.prefix.startswith("r2dbcs:") or (use and _is_mariadb_jdbc(kind))
    if ssl or on & {"sslverify", "sslverifyidentity"} or by_driver:
        return Tls.VERIFIED
    if on & {"sslverifycert", "verifyservercertificate"}:
        return Tls.VERIFIED_CA
    return Tls.ENCRYPTED if "requiressl" in on else Tls.UNSPECIFIED
