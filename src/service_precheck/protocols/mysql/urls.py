"""Read the URLs and connection strings of the drivers for MySQL and MariaDB.

See "Connection URL Syntax" in Connector/J's documentation, "About MariaDB Connector/J" in
MariaDB's, and "DSN (Data Source Name)" in the README of go-sql-driver/mysql. The other drivers use
plain URLs.
"""

from service_precheck.core.text import percent_decoded
from service_precheck.targets.drivers import Address, literal, pairs, split, with_port
from service_precheck.targets.target import quoted
from service_precheck.targets.values import Wrong

# The gate's option for each value of `sslMode`, `ssl-mode` and Go's `tls`, without its hyphens.
_TLS = {
    **dict.fromkeys(("0", "false", "disable", "disabled"), "tls=off"),
    "preferred": "tls=prefer",
    **dict.fromkeys(("require", "required", "skipverify", "trust"), "insecure"),
    **dict.fromkeys(("1", "true", "verifyca", "verifyfull", "verifyidentity"), "tls=require"),
}
_MODES = "DISABLED, PREFERRED, REQUIRED, VERIFY_CA, VERIFY_IDENTITY"
# These parameters do not change whether a server is ready, so the gate ignores them.
HARMLESS = frozenset(
    (
        # PyMySQL and SQLAlchemy
        *("autocommit", "binary_prefix", "charset", "client_flag", "collation", "connect_timeout"),
        *("local_infile", "read_timeout", "sql_mode", "use_unicode", "write_timeout"),
        # Connector/J and MariaDB Connector/J
        *("allowLoadLocalInfile", "allowMultiQueries", "allowPublicKeyRetrieval", "autoReconnect"),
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
        *("x-migrations-table", "x-no-lock", "x-statement-timeout"),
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


def read(_scheme: str, driver: str, url: str) -> Address:
    """Return what a URL or connection string requires. Raises Wrong."""
    if "ssl" in driver or "tls" in driver:
        raise Wrong("the scheme cannot turn TLS on; write mysql://HOST#tls=require")
    if driver == "pdo":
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
            raise Wrong(f"the URL contains ?{name}= twice; keep one of them")
        written.setdefault(_plain(name), name)
    address.path_needs_user = True
    address.user = given.pop("user", address.user)
    address.password = given.pop("password", address.password)
    address.path = given.pop("dbname", address.path)
    if given.pop("createdatabaseifnotexist", "") == "true":
        # The driver creates the database, so the gate must not wait for it.
        address.path = ""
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
    address.options += _read_tls(driver, given, address)
    address.unknown += [
        written[name] for name, value in given.items() if value and name not in _HARMLESS
    ]
    return address


def _read_go(text: str) -> tuple[Address, str]:
    """Read `USER:PASSWORD@tcp(HOST:PORT)/DATABASE?NAME=VALUE`, with any character in the password.

    Return the address, and the part after the host.
    """
    start = max(text.rfind("tcp("), text.rfind("unix("))
    user, _, password = text[:start].removesuffix("@").partition(":")
    network, _, rest = text[start:].partition("(")
    place, _, end = rest.partition(")")
    address = Address([place or "localhost"], percent_decoded(user), percent_decoded(password))
    if network == "unix":
        address.hosts = ["localhost"]
        address.options.append(f"unix-socket={quoted(percent_decoded(place))}")
    address.path = percent_decoded(end.partition("?")[0].removeprefix("/"))
    return address, end


def _hosts(text: str) -> list[str]:
    """Return the hosts in `a:3306,b`, or in Java's `address=(host=a)(port=3306),...`.

    Replicas come last. Raises Wrong if a host has settings of its own.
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
            raise Wrong(
                "the gate reads only host, port and type in the parentheses of a host; "
                "write other settings after the database, as in /shop?user=app&sslMode=REQUIRED"
            )
        host = with_port(fields.get("host", "localhost"), fields.get("port", ""))
        hosts[host] = fields.get("type", "").lower() in ("replica", "slave")
    return sorted(hosts, key=lambda host: hosts[host])


def _need_source(driver: str, given: dict[str, str], address: Address) -> None:
    """Require the servers that Java's drivers need for a `replication:` URL."""
    without_replicas = given.pop("allowreplicadownconnections", "") == "true"
    if given.pop("allowsourcedownconnections", "") == "true":
        return
    if driver == "jdbc:mariadb" or without_replicas:
        del address.hosts[1:]
    address.group = "first"


def _read_tls(driver: str, given: dict[str, str], address: Address) -> list[str]:
    """Remove the parameters for TLS, and return the options that replace them."""
    files = {
        "ca": given.pop("sslca", given.pop("serversslcert", given.pop("xtlsca", ""))),
        "cert": given.pop("sslcert", given.pop("xtlscert", "")),
        "key": given.pop("sslkey", given.pop("xtlskey", "")),
    }
    stores = {
        "ca": given.pop("trustcertificatekeystoreurl", given.pop("truststore", "")),
        "cert": given.pop("clientcertificatekeystoreurl", given.pop("keystore", "")),
    }
    name_of_settings = given.pop("tls", "")
    mode = given.pop("sslmode", name_of_settings) or _older_mode(driver, given)
    if "sslaccept" in given:
        # In Prisma's URLs, `sslcert` is the file of the server's authority.
        mode = "verify_identity" if given.pop("sslaccept") == "strict" else "required"
        files = {"ca": files["cert"]}
    elif not mode and files["ca"] and driver != "mysqlconnector":
        mode = "verify_ca"
    option = _TLS.get(_plain(mode), "")
    if mode and not option:
        if mode != name_of_settings:
            raise Wrong(f"the TLS mode is unknown; use one of {_MODES}")
        # In Go, this is the name of settings that the program contains.
        option = "tls=require" if files["ca"] else "insecure"
        if not files["ca"]:
            address.notes.append(
                "?tls= names settings that only the application knows; unless an option such as "
                "#ca=PATH replaces them, the gate requires TLS but does not verify the certificate"
            )
    if option == "tls=off":
        return [option]
    if option != "tls=require":
        files["ca"] = stores["ca"] = ""
    for name, store in stores.items():
        if store:
            problem = "the URL names a key store of Java, which the gate cannot read"
            address.needs[name] = f"{problem}; add #{name}=PATH with a PEM file"
    options = [f"{name}={quoted(path)}" for name, path in files.items() if path]
    if options and option != "tls=require":
        option = "insecure"
    return [option, *options] if option else []


def _older_mode(driver: str, given: dict[str, str]) -> str:
    """Remove the older alternatives to `sslMode`, and return the equivalent mode, or ""."""
    on = {
        name
        for name in (
            *("requiressl", "ssldisabled", "sslverify", "sslverifycert", "sslverifyidentity"),
            *("trustservercertificate", "verifyservercertificate"),
        )
        if given.pop(name, "").lower() in ("true", "1", "yes", "on", "y", "t")
    }
    use = given.pop("usessl", "").lower()
    # In Node, the value can be an object in JSON.
    ssl = given.pop("ssl", "").lower().replace(" ", "")
    if "ssldisabled" in on or use == "false" or ssl in ("false", "0"):
        return "disabled"
    if "trustservercertificate" in on or '"rejectunauthorized":false' in ssl:
        return "required"
    by_driver = driver.startswith("r2dbcs:") or (use and driver == "jdbc:mariadb")
    if ssl or on - {"requiressl"} or by_driver:
        return "verify_identity"
    return "required" if "requiressl" in on else ""
