"""Read the URLs and connection strings of the drivers for MySQL and MariaDB.

See "Connection URL Syntax" in Connector/J's documentation, "About MariaDB Connector/J" in
MariaDB's, and "Parameters" in the README of go-sql-driver/mysql.
"""

from collections.abc import Mapping

from service_precheck.connections.connection import Connection, Failover, Parts
from service_precheck.connections.demands import may_demand
from service_precheck.connections.hosts import Host, read_host
from service_precheck.connections.kinds import Format, Kind
from service_precheck.connections.parameters import Parameters
from service_precheck.core.errors import invalid

from .mysql_security import is_mariadb_jdbc, plain, take_demands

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
# fmt: on


def read(parts: Parts, _environment: Mapping[str, str]) -> Connection:
    """Return what a URL or connection string requires. Raises UsageError."""
    kind, given = parts.kind, Parameters(parts.parameters, plain)
    if "ssl" in kind.driver or "tls" in kind.driver:
        given.reject("the scheme cannot turn TLS on", "write mysql://HOST#tls=require")
    if any(given[plain(name)] != value for name, value in parts.parameters):
        given.reject("a parameter appears twice, with different values", "keep one of them")
    # Prisma allows parentheses around the path.
    socket = given.take("unixsocket", "socket", "localsocket", "socketpath").strip("()")
    hosts = _take_hosts(parts, given, is_socket=bool(socket))
    failover = Failover.ANY
    if parts.mode == "replication":
        hosts, failover = _needed_for_replication(kind, hosts, given)
    harmless = [name for name in HARMLESS if not may_demand(name, given.get(plain(name), ""))]
    connection = Connection(
        "mysql",
        hosts,
        failover,
        socket=socket,
        user=given.pop("user", parts.user),
        password=given.take_password(parts.password),
        demands=take_demands(kind, given),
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
    if is_mariadb_jdbc(kind) or without_replicas:
        return hosts[:1], Failover.ANY
    return hosts, Failover.FIRST_AND_ANY
