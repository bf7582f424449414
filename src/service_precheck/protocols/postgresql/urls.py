"""Read the URLs and connection strings of PostgreSQL's drivers.

See "Connection Strings" in libpq's documentation, and "Initializing the Driver" in pgJDBC's. The
other drivers follow one of the two, except where this module says so.
"""

import re

from service_precheck.core.text import percent_decoded
from service_precheck.targets.drivers import Address, literal, pairs, split, with_port
from service_precheck.targets.security import LOGIN
from service_precheck.targets.target import password_start, quoted
from service_precheck.targets.values import Wrong

# The role for each value of `target_session_attrs` (libpq) and `targetServerType` (pgJDBC).
_ROLES = {
    "any": "",
    **dict.fromkeys(("read-write", "primary", "master"), "primary"),
    **dict.fromkeys(("read-only", "standby", "secondary", "slave"), "replica"),
    **dict.fromkeys(("prefer-standby", "preferprimary", "prefersecondary", "preferslave"), ""),
}
# A value in a connection string, with or without quotes. A backslash escapes the next character.
_VALUE = re.compile(r"'(?P<quoted>(?:\\.|[^\\'])*)'|(?!')(?P<bare>(?:\\.?|[^\\ ])*)", re.DOTALL)
_MODES = ("disable", "allow", "prefer", "require", "no-verify", "verify-ca", "verify-full")
# These parameters do not change whether a server is ready, so the gate ignores them. If an entry
# contains a value, this applies only to that value. The case of the names does not matter.
HARMLESS = frozenset(
    (
        # libpq and psycopg
        *("application_name", "client_encoding", "connect_timeout", "fallback_application_name"),
        *("keepalives", "keepalives_count", "keepalives_idle", "keepalives_interval"),
        *("tcp_user_timeout", "load_balance_hosts", "gssencmode=disable", "gssencmode=prefer"),
        *("channel_binding=disable", "channel_binding=prefer", "ssl_min_protocol_version"),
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
        *("pool_timeout", "prepared_statements", "serverVersion"),
        *("socket_timeout", "statement_timeout", "timezone", "uselibpqcompat"),
    )
)
_HARMLESS = frozenset(name.lower() for name in HARMLESS)


def read(_scheme: str, driver: str, url: str) -> Address:
    """Return what a URL or connection string requires. Raises Wrong."""
    if "ssl" in driver or "tls" in driver:
        raise Wrong("the scheme cannot turn TLS on; write postgresql://HOST#tls=require")
    java = driver.startswith("jdbc:")
    if driver in ("libpq", "pdo"):
        address, given = Address([]), _words(url.replace(";", " ") if driver == "pdo" else url)
    else:
        if not url.startswith("//"):
            # Examples: `jdbc:postgresql:shop`, `r2dbc:postgresql:failover://a,b/shop`.
            url = f"//{url.partition('://')[2]}" if "://" in url else f"///{url.lstrip('/')}"
        if java:
            url = url.replace("+", " ")
        address, given = split(url), pairs(url)
    if java and address.user:
        raise Wrong("pgJDBC does not read a login before the host; write ?user=NAME&password=...")
    written = {name.lower(): name for name, _ in given}
    hosts = [value for name, value in given if name == "host" and value]
    settings = {name.lower(): value for name, value in given}
    settings.pop("host", "")
    address.path_needs_user = True
    address.user = settings.pop("user", settings.pop("username", address.user))
    address.password = settings.pop("password", address.password)
    address.path = settings.pop("dbname", settings.pop("database", address.path))
    server_name = _read_hosts(address, ",".join(hosts), settings)
    if java and not address.hosts:
        address.hosts = ["localhost"]
    tls = _read_tls(driver, settings, address)
    if not _has_socket(address):
        # PostgreSQL does not offer TLS on Unix sockets, and its drivers ignore these parameters
        # there.
        address.options += tls
        if server_name and "tls=require" in tls:
            address.options.append(f"server-name={quoted(server_name)}")
    _read_session(address, settings)
    for name in ("target_session_attrs", "targetservertype"):
        value = settings.pop(name, "any")
        if value.lower() not in _ROLES:
            roles = ", ".join(_ROLES)
            raise Wrong(f"the value of ?{written[name]}= is unknown; use one of {roles}")
        if role := _ROLES[value.lower()]:
            address.options.append(f"role={role}")
            address.needs["user"] = f"?{written[name]}= needs a login; add {LOGIN}"
    address.unknown += [
        written[name]
        for name, value in settings.items()
        if value and _HARMLESS.isdisjoint((name, f"{name}={value}"))
    ]
    return address


def _words(text: str) -> list[tuple[str, str]]:
    """Return the names and values in a connection string such as `host=db password='a b'`.

    Raises Wrong. The messages repeat no word, because any word may be a part of a password.
    """
    found = {}
    rest = literal(text).lstrip()
    while rest:
        name, equals, after = rest.partition("=")
        if not equals or not _is_name(name.rstrip()):
            raise Wrong(
                "a word in the connection string is not a setting; "
                "write NAME=VALUE, or NAME='VALUE' if the value contains a space"
            )
        rest = after.lstrip()
        if rest != after and "=" in rest and _is_name(rest.partition("=")[0].rstrip()):
            raise Wrong(
                "a setting has no value, so the driver would take the next setting as its value; "
                "remove the empty setting, or write NAME=''"
            )
        match = _VALUE.match(rest)
        if not match:
            raise Wrong("a quote in the connection string is not closed; add ' after the value")
        value = re.sub(r"(?s)\\(.?)", r"\1", match["quoted"] or match["bare"] or "")
        if password_start(value) and not password_start(f"{name}="):
            raise Wrong(
                "the password is inside the value of another setting; "
                "end that value, and write a space before the next setting"
            )
        found[name.rstrip()] = percent_decoded(value)
        rest = rest[match.end() :].lstrip()
    return list(found.items())


def _is_name(text: str) -> bool:
    """Return True if a text can name a setting. Go's drivers also accept `app.tenant`."""
    return text.replace(".", "_").replace("-", "_").isidentifier() and text[0] != "-"


def _read_hosts(address: Address, hosts: str, given: dict[str, str]) -> str:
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
            raise Wrong("the URL has several Unix sockets; write any(...) with a target for each")
        address.options.append(f"unix-socket={quoted(hosts)}")
        hosts = "localhost"
    names = hosts.split(",") if hosts else []
    numbers = ports.split(",")
    if len(numbers) == 1:
        numbers *= len(names)
    if len(numbers) != len(names):
        raise Wrong("the numbers of hosts and ports differ; write one port, or one for each host")
    address.hosts = [with_port(name, port) for name, port in zip(names, numbers, strict=True)]
    return server_name


def _read_session(address: Address, given: dict[str, str]) -> None:
    """Replace the parameters for the session with options."""
    settings = given.pop("options", "")
    if settings:
        address.options.append(f"options={quoted(settings)}")
    path = given.pop("currentschema", given.pop("search_path", ""))
    # Prisma's `schema` is one name, and its case matters.
    if schema := given.pop("schema", ""):
        path = f'"{schema}"'
    if path:
        # Poolers may reject `options`, so send the search path only if it makes a difference.
        settings += " -c search_path=" + path.replace(" ", "\\ ")
        address.for_queries.append(f"options={quoted(settings.lstrip())}")


def _has_socket(address: Address) -> bool:
    return any(option.startswith("unix-socket=") for option in address.options)


def _host_and_port(text: str) -> tuple[str, str]:
    host, colon, port = text.rpartition(":")
    return (host, port) if colon and "]" not in port else (text, "")


def _read_tls(driver: str, given: dict[str, str], address: Address) -> list[str]:
    """Remove the parameters for TLS, and return the options that replace them."""
    java = driver.startswith("jdbc:")
    mode = given.pop("sslmode", "").lower()
    ssl = given.pop("ssl", "false" if java else None)
    if driver.startswith("r2dbcs:") and not mode:
        mode = "verify-full"
    if ssl is not None and not mode:
        mode = _mode_for_ssl(driver, ssl.lower())
    files = {ours: given.pop(name, "") for ours, name in _FILES}
    if "sslaccept" in given:
        # In Prisma's URLs, `sslcert` is the file of the server's authority.
        mode = "verify-full" if given.pop("sslaccept") == "strict" else "no-verify"
        files = {"ca": files["cert"]}
    factory = given.pop("sslfactory", "").rpartition(".")[2]
    if factory == "NonValidatingFactory":
        mode = "no-verify"
    elif factory == "SingleCertValidatingFactory":
        files["ca"] = given.pop("sslfactoryarg", "").removeprefix("file:")
    elif factory == "DefaultJavaSSLFactory":
        files["ca"] = ""
    elif factory not in ("", "LibPQFactory"):
        address.unknown.append("sslfactory")
    if mode and mode not in _MODES:
        raise Wrong(f"the TLS mode is unknown; use one of {', '.join(_MODES)}")
    if "require" in (given.get("channel_binding"), given.get("channelbinding")):
        given.pop("channel_binding", "")
        given.pop("channelbinding", "")
        if mode == "disable" or _has_socket(address):
            raise Wrong(
                "channel binding needs TLS; use TLS over TCP, or do not require channel binding"
            )
        mode = "require" if mode in ("", "allow", "prefer") else mode
    if mode == "disable":
        return ["tls=off"]
    if files["ca"] == "system":
        mode, files["ca"] = "verify-full", ""
    if not mode.startswith("verify") and (java or mode == "no-verify"):
        files["ca"] = ""
    if files.get("key", "").endswith((".pk8", ".der", ".p12", ".pfx")):
        problem = "the gate cannot read the key in ?sslkey=, because it is not a PEM file"
        address.needs["key"] = f"{problem}; add #cert=PATH#key=PATH with PEM files"
    options = [f"{name}={quoted(path)}" for name, path in files.items() if path]
    if mode.startswith("verify") or files["ca"]:
        return ["tls=require", *options]
    if options or mode in ("require", "no-verify"):
        return ["insecure", *options]
    return ["tls=prefer"] if mode else []


_FILES = (("ca", "sslrootcert"), ("cert", "sslcert"), ("key", "sslkey"))


def _mode_for_ssl(driver: str, ssl: str) -> str:
    """Return the `sslmode` that a value of `ssl` means for a driver."""
    if ssl in _MODES:
        return ssl
    if driver.startswith(("jdbc:", "r2dbc:")):
        return "verify-full" if ssl in ("true", "") else ""
    if ssl not in ("true", "1", "false", "0", ""):
        raise Wrong("the value of ?ssl= is unknown; use true or false")
    return "require" if ssl in ("true", "1") else "disable"
