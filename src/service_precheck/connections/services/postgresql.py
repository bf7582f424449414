"""Read the URLs and connection strings of PostgreSQL's drivers.

See "Connection Strings" in libpq's documentation, and "Initializing the Driver" in pgJDBC's. The
other drivers follow one of the two, except where this module says so.
"""

from collections.abc import Mapping

from service_precheck.connections.connection import Connection, Failover, Parts, Remedy
from service_precheck.connections.hosts import Host, read_host
from service_precheck.connections.kinds import Format
from service_precheck.connections.parameters import Parameters
from service_precheck.core.errors import invalid
from service_precheck.core.text import percent_decoded

from .postgresql_security import take_demands

# The role for each value of two parameters. For `primary`, libpq asks only whether the server is a
# standby, and pgJDBC only whether the session is read-only.
_LIBPQ_ROLES = {
    "any": "",
    "read-write": "primary",
    "read-only": "read-only",
    "primary": "not-standby",
    "standby": "replica",
    "prefer-standby": "",
}
_PGJDBC_ROLES = {
    **dict.fromkeys(("any", "preferprimary", "prefersecondary", "preferslave"), ""),
    **dict.fromkeys(("primary", "master"), "primary"),
    **dict.fromkeys(("secondary", "slave"), "read-only"),
}
_ROLES = {"target_session_attrs": _LIBPQ_ROLES, "targetServerType": _PGJDBC_ROLES}
# These parameters do not change whether a server is ready, so the gate ignores them. The case of
# the names does not matter.
# fmt: off
HARMLESS = (
    # libpq and psycopg
    "application_name", "client_encoding", "connect_timeout", "fallback_application_name",
    "keepalives", "keepalives_count", "keepalives_idle", "keepalives_interval", "tcp_user_timeout",
    "load_balance_hosts",
    # pgJDBC and R2DBC
    "ApplicationName", "connectTimeout", "loginTimeout", "socketTimeout", "adaptiveFetch",
    "assumeMinServerVersion", "autosave", "binaryTransfer", "cancelSignalTimeout",
    "cleanupSavepoints", "defaultRowFetchSize", "escapeSyntaxCallMode", "hostRecheckSeconds",
    "loadBalanceHosts", "logUnclosedConnections", "loggerFile", "loggerLevel",
    "logServerErrorDetail", "preferQueryMode", "preparedStatementCacheQueries",
    "preparedStatementCacheSizeMiB", "prepareThreshold", "quoteReturningIdentifiers", "readOnly",
    "readOnlyMode", "reWriteBatchedInserts", "sslResponseTimeout", "stringtype", "tcpKeepAlive",
    "tcpNoDelay",
    # SQLAlchemy with asyncpg
    "async_fallback", "command_timeout", "max_cached_statement_lifetime",
    "prepared_statement_cache_size", "prepared_statement_name_func", "statement_cache_size",
    # Prisma, node-postgres, pgx, Rails, Django and Doctrine
    "charset", "connection_limit", "conn_max_age", "default_query_exec_mode", "encoding",
    "max_conns", "pgbouncer", "pool", "pool_max_conns", "pool_min_conns", "pool_mode",
    "pool_timeout", "prepared_statements", "serverVersion", "server_side_binding", "socket_timeout",
    "statement_timeout", "timezone", "uselibpqcompat",
    # golang-migrate
    "x-migrations-table-quoted", "x-multi-statement", "x-statement-timeout",
)
# fmt: on


def read(parts: Parts, environment: Mapping[str, str]) -> Connection:
    """Return what a URL or connection string requires. Raises UsageError."""
    kind, given = parts.kind, Parameters(parts.parameters)
    if "ssl" in kind.driver or "tls" in kind.driver:
        given.reject("the scheme cannot turn TLS on", "write postgresql://HOST#tls=require")
    if kind.format is Format.JDBC and parts.user:
        problem = "pgJDBC does not read credentials before the host"
        given.reject(problem, "write ?user=NAME&password=...")
    given.reject_contradictions()
    hosts, socket, server_name = _take_hosts(parts, given)
    user = given.pop("user", given.pop("username", parts.user))
    demands, notes = take_demands(kind, given, environment, is_socket=bool(socket))
    # Java's drivers never read these two variables. In libpq, even an empty value replaces them.
    variables = {} if kind.format in (Format.JDBC, Format.R2DBC) else environment
    uses_pgpassword = variables.get("PGPASSWORD") and "password" not in given
    if variables.get("PGOPTIONS") and "options" not in given:
        given["options"] = variables["PGOPTIONS"]
        notes.append("the gate follows PGOPTIONS")
    connection = Connection(
        "postgresql",
        hosts,
        Failover.ANY,
        socket=socket,
        user=user,
        password=given.take_password(parts.password),
        password_variable="PGPASSWORD" if uses_pgpassword else "",
        demands=demands._replace(server_name=server_name),
        database=given.pop("dbname", given.pop("database", parts.database)),
        role=_take_role(given, has_user=bool(user)),
        session_options=given.pop("options", ""),
        search_path=_take_search_path(given),
        migration_table=given.pop("x-migrations-table", ""),
        notes=tuple(notes),
    )
    return given.finish(connection, HARMLESS)


def _take_hosts(parts: Parts, given: Parameters) -> tuple[tuple[Host, ...], str, str]:
    """Return the hosts, the folder of a Unix socket, and the name for the certificate.

    As in libpq, `?host=` replaces only the hosts before the path, and `?port=` only their ports.
    With `?hostaddr=`, the host is merely the name that the certificate must contain.
    """
    before_path = [_host_and_port(host) for host in parts.hosts]
    # SQLAlchemy repeats this parameter for several hosts.
    given.pop("host", "")
    names = ",".join(value for name, value in parts.parameters if name == "host" and value)
    # A socket's folder is encoded there: `postgresql://%2Frun%2Fpostgresql:5433/shop`.
    names = names or ",".join(percent_decoded(host) for host, _ in before_path)
    # pg8000, Ecto and R2DBC have parameters of their own for a socket.
    if (path := given.take("unix_sock", "socket", "socket_dir")).startswith("/"):
        names = path
    ports = given.pop("port", "") or ",".join(port for _, port in before_path)
    addresses = given.pop("hostaddr", "")
    server_name = names if addresses and "," not in addresses else ""
    names, socket = addresses or names, ""
    if names.startswith("/"):
        if "," in names:
            advice = "write any(...) with a target for each"
            raise invalid("the URL has several Unix sockets", advice)
        names, socket = "localhost", names
    elif not names and parts.kind.format is Format.JDBC:
        names = "localhost"
    return _paired(names, ports), socket, server_name


def _host_and_port(text: str) -> tuple[str, str]:
    host, colon, port = text.rpartition(":")
    return (host, port) if colon and "]" not in port else (text, "")


def _paired(names: str, ports: str) -> tuple[Host, ...]:
    """Return the hosts for two lists with commas. A single port applies to all."""
    hosts, numbers = names.split(",") if names else [], ports.split(",")
    if len(numbers) == 1:
        numbers *= len(hosts)
    if len(numbers) != len(hosts):
        advice = "write one port, or one for each host"
        raise invalid("the numbers of hosts and ports differ", advice)
    return tuple(map(read_host, hosts, numbers, strict=True))


def _take_role(given: Parameters, *, has_user: bool) -> str:
    roles = []
    for name, known in _ROLES.items():
        role = known.get(given.pop(name.lower(), "any").lower())
        if role is None:
            given.reject(f"the value of ?{name}= is unknown", f"use one of {', '.join(known)}")
        elif role:
            roles.append(role)
            if not has_user:
                advice = "add #user=NAME#password-env=VARIABLE"
                given.reject(f"?{name}= needs credentials", advice, unless=Remedy.USER)
    if len(set(roles)) > 1:
        given.reject("the URL asks for two different roles", "keep one of them")
    return roles[0] if roles else ""


def _take_search_path(given: Parameters) -> str:
    of_rails = given.pop("schema_search_path", "")
    path = given.pop("currentschema", given.pop("search_path", of_rails))
    # Prisma's `schema` is one name, and its case matters.
    schema = given.pop("schema", "")
    return f'"{schema}"' if schema else path
