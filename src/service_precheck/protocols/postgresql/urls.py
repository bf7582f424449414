"""Read the URLs and connection strings of PostgreSQL's drivers.

See "Connection Strings" in libpq's documentation, and "Initializing the Driver" in pgJDBC's. The
other drivers follow one of the two, except where this module says so.
"""

import os
import re
from collections.abc import Mapping
from dataclasses import replace

from service_precheck.core.errors import InvalidInput, invalid
from service_precheck.core.text import percent_decoded
from service_precheck.targets.drivers import libpq
from service_precheck.targets.drivers.demands import OFF, Demands, Tls, reject_contradictions
from service_precheck.targets.drivers.driver_urls import (
    DriverAddress,
    literal,
    pairs,
    split,
    with_port,
)
from service_precheck.targets.options.security import LOGIN
from service_precheck.targets.target import password_start, quoted

# The role for each value of `target_session_attrs` (libpq) and `targetServerType` (pgJDBC).
_ROLES = {
    "any": "",
    **dict.fromkeys(("read-write", "primary", "master"), "primary"),
    **dict.fromkeys(("read-only", "standby", "secondary", "slave"), "replica"),
    **dict.fromkeys(("prefer-standby", "preferprimary", "prefersecondary", "preferslave"), ""),
}
# A value in a connection string, with or without quotes. A backslash escapes the next character.
_VALUE = re.compile(r"'(?P<quoted>(?:\\.|[^\\'])*)'|(?!')(?P<bare>(?:\\.?|[^\\ ])*)", re.DOTALL)
# These parameters do not change whether a server is ready, so the gate ignores them. The case of
# the names does not matter.
HARMLESS = frozenset(
    (
        # libpq and psycopg
        *("application_name", "client_encoding", "connect_timeout", "fallback_application_name"),
        *("keepalives", "keepalives_count", "keepalives_idle", "keepalives_interval"),
        *("tcp_user_timeout", "load_balance_hosts"),
        # pgJDBC and R2DBC
        *("ApplicationName", "connectTimeout", "loginTimeout", "socketTimeout"),
        *("adaptiveFetch", "assumeMinServerVersion", "autosave", "binaryTransfer"),
        *("cancelSignalTimeout", "cleanupSavepoints", "defaultRowFetchSize"),
        *("escapeSyntaxCallMode", "hostRecheckSeconds", "loadBalanceHosts"),
        *("logUnclosedConnections", "loggerFile", "loggerLevel", "logServerErrorDetail"),
        *("preferQueryMode", "preparedStatementCacheQueries", "preparedStatementCacheSizeMiB"),
        *("prepareThreshold", "quoteReturningIdentifiers", "readOnly", "readOnlyMode"),
        *("reWriteBatchedInserts", "sslResponseTimeout", "stringtype", "tcpKeepAlive"),
        "tcpNoDelay",
        # SQLAlchemy with asyncpg
        *("async_fallback", "command_timeout", "max_cached_statement_lifetime"),
        *("prepared_statement_cache_size", "prepared_statement_name_func", "statement_cache_size"),
        # Prisma, node-postgres, pgx, Rails, Django and Doctrine
        *("charset", "connection_limit", "conn_max_age", "default_query_exec_mode", "encoding"),
        *("max_conns", "pgbouncer", "pool", "pool_max_conns", "pool_min_conns", "pool_mode"),
        *("pool_timeout", "prepared_statements", "serverVersion", "server_side_binding"),
        *("socket_timeout", "statement_timeout", "timezone", "uselibpqcompat"),
        # golang-migrate
        *("x-migrations-table-quoted", "x-multi-statement", "x-statement-timeout"),
    )
)
_HARMLESS = frozenset(name.lower() for name in HARMLESS)


def read(_scheme: str, driver: str, url: str, environment: Mapping[str, str]) -> DriverAddress:
    """Return what a URL or connection string requires. Raises UsageError."""
    if "ssl" in driver or "tls" in driver:
        raise invalid("the scheme cannot turn TLS on", "write postgresql://HOST#tls=require")
    java = driver.startswith("jdbc:")
    if driver in ("libpq", "pdo"):
        address, given = (
            DriverAddress([]),
            _words(url.replace(";", " ") if driver == "pdo" else url),
        )
    else:
        if not url.startswith("//"):
            # Examples: `jdbc:postgresql:shop`, `r2dbc:postgresql:failover://a,b/shop`.
            url = f"//{url.partition('://')[2]}" if "://" in url else f"///{url.lstrip('/')}"
        if java:
            url = url.replace("+", " ")
        address, given = split(url), pairs(url)
    if java and address.user:
        raise invalid(
            "pgJDBC does not read credentials before the host", "write ?user=NAME&password=..."
        )
    reject_contradictions(given)
    written = {name.lower(): name for name, _ in given}
    hosts = [value for name, value in given if name == "host" and value]
    settings = {name.lower(): value for name, value in given}
    settings.pop("host", "")
    address.user = settings.pop("user", settings.pop("username", address.user))
    # As in libpq, even an empty `password=` replaces the variable. Java's drivers never read it.
    reads_variables = not driver.startswith(("jdbc:", "r2dbc:"))
    if reads_variables and environment.get("PGPASSWORD") and "password" not in settings:
        address.password_variable = "PGPASSWORD"  # noqa: S105 it is a name
    address.password = settings.pop("password", address.password)
    address.path = settings.pop("dbname", settings.pop("database", address.path))
    address.migration_table = settings.pop("x-migrations-table", "")
    server_name = _read_hosts(address, ",".join(hosts), settings)
    if java and not address.hosts:
        address.hosts = ["localhost"]
    address.demands = replace(
        _read_demands(driver, settings, environment, address), server_name=server_name
    )
    if reads_variables and environment.get("PGOPTIONS") and "options" not in settings:
        settings["options"] = environment["PGOPTIONS"]
        address.notes.append("the gate follows PGOPTIONS")
    _read_session(address, settings)
    for name in ("target_session_attrs", "targetservertype"):
        value = settings.pop(name, "any")
        if value.lower() not in _ROLES:
            roles = ", ".join(_ROLES)
            raise invalid(f"the value of ?{written[name]}= is unknown", f"use one of {roles}")
        if role := _ROLES[value.lower()]:
            address.options.append(f"role={role}")
            address.needs["user"] = InvalidInput(
                f"?{written[name]}= needs credentials", f"add {LOGIN}"
            )
    address.unknown = {
        written[name]: value for name, value in settings.items() if value and name not in _HARMLESS
    }
    return address


def _words(text: str) -> list[tuple[str, str]]:
    """Return the names and values in a connection string such as `host=db password='a b'`.

    Raises UsageError. The messages repeat no word, because any word may be a part of a password.
    """
    found = {}
    rest = literal(text).lstrip()
    while rest:
        name, equals, after = rest.partition("=")
        if not equals or not _is_name(name.rstrip()):
            raise invalid(
                "a word in the connection string is not a setting",
                "write NAME=VALUE, or NAME='VALUE' if the value contains a space",
            )
        rest = after.lstrip()
        if rest != after and "=" in rest and _is_name(rest.partition("=")[0].rstrip()):
            raise invalid(
                "a setting has no value, so the driver would take the next setting as its value",
                "remove the empty setting, or write NAME=''",
            )
        match = _VALUE.match(rest)
        if not match:
            raise invalid("a quote in the connection string is not closed", "add ' after the value")
        value = re.sub(r"(?s)\\(.?)", r"\1", match["quoted"] or match["bare"] or "")
        if password_start(value) and not password_start(f"{name}="):
            raise invalid(
                "the password is inside the value of another setting",
                "end that value, and write a space before the next setting",
            )
        found[name.rstrip()] = percent_decoded(value)
        rest = rest[match.end() :].lstrip()
    return list(found.items())


def _is_name(text: str) -> bool:
    """Return True if a text can name a setting. Go's drivers also accept `app.tenant`."""
    return text.replace(".", "_").replace("-", "_").isidentifier() and text[0] != "-"


def _read_hosts(address: DriverAddress, hosts: str, given: dict[str, str]) -> str:
    """Add the hosts and ports in the parameters to `address`. They replace those before the path.

    As in libpq, `?host=` replaces only the host, and `?port=` only the port.

    Return the name that the certificate must contain, or "" if it is the host.
    """
    numeric, ports = given.pop("hostaddr", ""), given.pop("port", "")
    before_path = [_host_and_port(host) for host in address.hosts]
    # A socket's folder is encoded there: `postgresql://%2Frun%2Fpostgresql:5433/shop`.
    hosts = hosts or ",".join(percent_decoded(host) for host, _ in before_path)
    ports = ports or ",".join(port for _, port in before_path)
    server_name = hosts if numeric and "," not in numeric else ""
    hosts = numeric or hosts
    if hosts.startswith("/"):
        if "," in hosts:
            raise invalid(
                "the URL has several Unix sockets", "write any(...) with a target for each"
            )
        address.options.append(f"unix-socket={quoted(hosts)}")
        hosts = "localhost"
    names = hosts.split(",") if hosts else []
    numbers = ports.split(",")
    if len(numbers) == 1:
        numbers *= len(names)
    if len(numbers) != len(names):
        raise invalid(
            "the numbers of hosts and ports differ", "write one port, or one for each host"
        )
    address.hosts = [with_port(name, port) for name, port in zip(names, numbers, strict=True)]
    return server_name


def _read_session(address: DriverAddress, given: dict[str, str]) -> None:
    """Replace the parameters for the session with options."""
    settings = given.pop("options", "")
    if settings:
        address.options.append(f"options={quoted(settings)}")
    path = given.pop("currentschema", given.pop("search_path", ""))
    # Prisma's `schema` is one name, and its case matters.
    if schema := given.pop("schema", ""):
        path = f'"{schema}"'
    if path:
        address.options.append(f"search-path={quoted(path)}")


def _has_socket(address: DriverAddress) -> bool:
    return any(option.startswith("unix-socket=") for option in address.options)


def _host_and_port(text: str) -> tuple[str, str]:
    host, colon, port = text.rpartition(":")
    return (host, port) if colon and "]" not in port else (text, "")


def _read_demands(
    driver: str, given: dict[str, str], environment: Mapping[str, str], address: DriverAddress
) -> Demands:
    """Remove the parameters for security, and return what they and libpq's variables demand."""
    own = _as_libpq(driver, given)
    demands = libpq.demands(environment, own)
    of_url = libpq.demands({}, own)
    if demands != of_url:
        address.inherits_tls = of_url.tls is Tls.UNSPECIFIED
        names = ", ".join(filter(environment.get, libpq.VARIABLES.values()))
        address.notes.append(f"for settings that the target omits, the gate follows {names}")
    if _has_socket(address):
        # PostgreSQL does not offer TLS on Unix sockets, and its drivers ignore the mode there.
        return replace(demands, tls=Tls.UNSPECIFIED)
    if demands.tls >= Tls.ENCRYPTED:
        demands = libpq.demands({**_default_files(environment), **environment}, own)
    if demands.key.endswith((".pk8", ".der", ".p12", ".pfx")):
        problem = "the gate cannot read the key in ?sslkey=, because it is not a PEM file"
        address.needs["key"] = InvalidInput(problem, "add #cert=PATH#key=PATH with PEM files")
    return demands


def _default_files(environment: Mapping[str, str]) -> dict[str, str]:
    """Return the variable for the CA file that libpq uses by default, if this file exists."""
    home = environment.get("HOME")
    path = f"{home}/.postgresql/root.crt"
    return {"PGSSLROOTCERT": path} if home and os.path.isfile(path) else {}


def _as_libpq(driver: str, given: dict[str, str]) -> dict[str, str]:
    """Remove any driver's parameters for security, and return those of libpq that mean the same."""
    own = {
        name: given.pop(spelling)
        for name in libpq.VARIABLES
        for spelling in (name, name.replace("_", ""))
        if spelling in given
    }
    mode = own.pop("sslmode", "").lower().replace("_", "-")
    # Only pgJDBC lets `sslfactory` weaken an explicit mode.
    must_verify = mode.startswith("verify") and not driver.startswith("jdbc:")
    ssl = given.pop("ssl", None)
    if driver.startswith("r2dbcs:") and not mode:
        mode = "verify-full"
    if ssl is not None and not mode:
        mode = _mode_for_ssl(driver, ssl.lower())
    if mode and mode not in libpq.MODES:
        raise invalid("the TLS mode is unknown", f"use one of {', '.join(libpq.MODES)}")
    if "sslaccept" in given:
        # In Prisma's URLs, `sslcert` is the file of the server's authority.
        if "sslcert" in own:
            own.setdefault("sslrootcert", own.pop("sslcert"))
        is_lax = given.pop("sslaccept") == "accept_invalid_certs" and not mode.startswith("verify")
        mode = "no-verify" if is_lax else "verify-full"
    if mode:
        own["sslmode"] = mode
    if driver.startswith("jdbc:") and mode and not mode.startswith("verify"):
        # Unlike libpq, pgJDBC ignores the file in these modes.
        own["sslrootcert"] = ""
    of_factory = _read_factory(given)
    if must_verify:
        of_factory.pop("sslmode", "")
    if mode == "disable":
        return own
    return own | of_factory


def _read_factory(given: dict[str, str]) -> dict[str, str]:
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


def _mode_for_ssl(driver: str, ssl: str) -> str:
    """Return the `sslmode` that a value of `ssl` means for a driver."""
    if ssl in libpq.MODES:
        return ssl
    if driver.startswith(("jdbc:", "r2dbc:")):
        return "" if ssl in OFF else "verify-full"
    if ssl not in ("true", "1", "false", "0", ""):
        raise invalid("the value of ?ssl= is unknown", "use true or false")
    # libpq would accept any certificate, but node-postgres and Ecto do not.
    return "disable" if ssl in OFF else "verify-full"
