"""Read the URLs and connection strings of PostgreSQL's drivers.

See "Connection Strings" in libpq's documentation, and "Initializing the Driver" in pgJDBC's. The
other drivers follow one of the two, except where this module says so.
"""

import os
from collections.abc import Mapping

from service_precheck.connections.connection import Connection, Failover, Remedy, Unsupported
from service_precheck.connections.demands import OFF, Demands, Tls, cannot_honour
from service_precheck.connections.formats.parts import Parts
from service_precheck.connections.hosts import Host, read_host
from service_precheck.connections.kinds import Format, Kind
from service_precheck.connections.parameters import Parameters
from service_precheck.core.errors import ErrorKind, invalid
from service_precheck.core.text import percent_decoded

from . import libpq

_JAVA = (Format.JDBC, Format.R2DBC)
# The role for each value of `target_session_attrs` (libpq) and `targetServerType` (pgJDBC).
_ROLES = {
    "any": "",
    **dict.fromkeys(("read-write", "primary", "master"), "primary"),
    **dict.fromkeys(("read-only", "standby", "secondary", "slave"), "replica"),
    **dict.fromkeys(("prefer-standby", "preferprimary", "prefersecondary", "preferslave"), ""),
}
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
    notes: list[str] = []
    demands = _take_demands(kind, given, environment, notes, is_socket=bool(socket))
    # Java's drivers never read these two variables. In libpq, even an empty value replaces them.
    variables = {} if kind.format in _JAVA else environment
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
    return tuple(map(read_host, hosts, numbers))


def _take_role(given: Parameters, *, has_user: bool) -> str:
    roles = []
    for name in ("target_session_attrs", "targetServerType"):
        role = _ROLES.get(given.pop(name.lower(), "any").lower())
        if role is None:
            given.reject(f"the value of ?{name}= is unknown", f"use one of {', '.join(_ROLES)}")
        elif role:
            roles.append(role)
            if not has_user:
                advice = "add #user=NAME#password-env=VARIABLE"
                given.reject(f"?{name}= needs credentials", advice, unless=Remedy.USER)
    if len(set(roles)) > 1:
        given.reject("the URL asks for two different roles", "keep one of them")
    return roles[0] if roles else ""


def _take_search_path(given: Parameters) -> str:
    path = given.pop("currentschema", given.pop("search_path", ""))
    # Prisma's `schema` is one name, and its case matters.
    schema = given.pop("schema", "")
    return f'"{schema}"' if schema else path


def _take_demands(
    kind: Kind,
    given: Parameters,
    environment: Mapping[str, str],
    notes: list[str],
    *,
    is_socket: bool,
) -> Demands:
    """Return what the parameters and libpq's variables demand. Add a note about the latter."""
    own = _as_libpq(kind, given)
    of_url, demands = libpq.demands({}, own), libpq.demands(environment, own)
    is_changed = demands != of_url
    if is_changed:
        names = ", ".join(filter(environment.get, libpq.VARIABLES.values()))
        notes.append(f"for settings that the target omits, the gate follows {names}")
    if is_socket:
        # PostgreSQL does not offer TLS on Unix sockets, and its drivers ignore the mode there.
        demands = demands._replace(tls=Tls.UNSPECIFIED, key="")
    elif demands.tls >= Tls.ENCRYPTED:
        demands = libpq.demands({**_default_files(environment), **environment}, own)
    if demands.key.endswith((".pk8", ".der", ".p12", ".pfx")):
        problem = "the gate cannot read the key in ?sslkey=, because it is not a PEM file"
        given.reject(problem, "add #cert=PATH#key=PATH with PEM files", unless=Remedy.KEY)
    for setting in libpq.unsupported(environment, own):
        error = cannot_honour(setting)
        is_variable = setting in libpq.VARIABLES.values()
        given.unsupported += (
            Unsupported(error._replace(kind=ErrorKind.VARIABLE) if is_variable else error),
        )
    return demands._replace(is_inherited=is_changed and of_url.tls is Tls.UNSPECIFIED)


def _default_files(environment: Mapping[str, str]) -> dict[str, str]:
    """Return the variable for the CA file that libpq uses by default, if this file exists."""
    home = environment.get("HOME")
    path = f"{home}/.postgresql/root.crt"
    return {"PGSSLROOTCERT": path} if home and os.path.isfile(path) else {}


def _as_libpq(kind: Kind, given: Parameters) -> dict[str, str]:
    """Remove any driver's parameters for security, and return those of libpq that mean the same."""
    own = {
        name: given.pop(spelling)
        for name in libpq.VARIABLES
        for spelling in (name, name.replace("_", ""))
        if spelling in given
    }
    mode = own.pop("sslmode", "").lower().replace("_", "-")
    # Only pgJDBC lets `sslfactory` weaken an explicit mode.
    must_verify = mode.startswith("verify") and kind.format is not Format.JDBC
    ssl = given.pop("ssl", None)
    if kind.prefix.startswith("r2dbcs:") and not mode:
        mode = "verify-full"
    if ssl is not None and not mode:
        mode = _mode_for_ssl(kind, ssl.lower(), given)
    if mode and mode not in libpq.MODES:
        given.reject("the TLS mode is unknown", f"use one of {', '.join(libpq.MODES)}")
    if "sslaccept" in given:
        # In Prisma's URLs, `sslcert` is the file of the server's authority.
        if "sslcert" in own:
            own.setdefault("sslrootcert", own.pop("sslcert"))
        is_lax = given.pop("sslaccept") == "accept_invalid_certs" and not mode.startswith("verify")
        mode = "no-verify" if is_lax else "verify-full"
    if mode:
        own["sslmode"] = mode
    if kind.format is Format.JDBC and mode and not mode.startswith("verify"):
        # Unlike libpq, pgJDBC ignores the file in these modes.
        own["sslrootcert"] = ""
    of_factory = _take_factory(given)
    if must_verify:
        of_factory.pop("sslmode", "")
    if mode == "disable":
        return own
    return own | of_factory


def _take_factory(given: Parameters) -> dict[str, str]:
    """Remove pgJDBC's `sslfactory` if we know its class, and return libpq's equivalent."""
    factory = given.get("sslfactory", "").removeprefix("org.postgresql.ssl.")
    argument = given.get("sslfactoryarg", "")
    if factory == "NonValidatingFactory":
        same = {"sslmode": "no-verify"}
    elif factory == "DefaultJavaSSLFactory":
        same = {"sslrootcert": "system"}
    elif factory == "SingleCertValidatingFactory" and argument.startswith("file:"):
        same = {"sslrootcert": given.pop("sslfactoryarg").removeprefix("file:")}
    elif factory in ("LibPQFactory", "jdbc4.LibPQFactory"):
        same = {}
    else:
        return {}
    del given["sslfactory"]
    return same


def _mode_for_ssl(kind: Kind, ssl: str, given: Parameters) -> str:
    """Return the `sslmode` that a value of `ssl` means for a driver."""
    if ssl in libpq.MODES:
        return ssl
    if kind.format in _JAVA:
        return "" if ssl in OFF else "verify-full"
    if ssl not in ("true", "1", "false", "0", ""):
        given.reject("the value of ?ssl= is unknown", "use true or false")
    # libpq would accept any certificate, but node-postgres and Ecto do not.
    return "disable" if ssl in OFF else "verify-full"
