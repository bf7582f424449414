"""Rewrite the URLs of SQL Server and Oracle as SQLAlchemy's. The functions raise UsageError.

Sources: "Building the connection URL" for Microsoft's JDBC driver, and "Data Sources and URLs" in
Oracle's JDBC Developer's Guide.
"""

import re
from urllib.parse import parse_qsl, quote, unquote, urlencode

from service_precheck.core.errors import UsageError, invalid
from service_precheck.targets.drivers.demands import (
    OFF,
    ON,
    Demands,
    Tls,
    cannot_honour,
    may_demand,
    take,
)
from service_precheck.targets.drivers.driver_urls import literal, with_port
from service_precheck.targets.target import listed_parameters, quoted, unknown_notes

# `;NAME=VALUE`, or `;NAME={VALUE}` with `}}` for a brace.
_PROPERTY = re.compile(r";([\w. ]++)= *+(?:\{((?>(?:[^}]|\}\})*))\} *|(?!\{)([^;]*))(?=;|$)")
_LOGIN_PROPERTY = re.compile("user|uid|password|pwd|secret", re.IGNORECASE)
_SYNONYMS = {"databasename": "database", "username": "user", "portnumber": "port"}
_SYNONYMS |= {"initial catalog": "database", "uid": "user", "user id": "user", "pwd": "password"}
_SYNONYMS |= {"tns_admin": "config_dir", "my_wallet_directory": "wallet_location"}
_ABOUT_CERTIFICATE = (
    *("certificate", "hostnameincertificate", "truststore"),
    *("trustservercertificate", "trustservercertificateca"),
)
# `USER/PASSWORD@ADDRESS`. The login is optional, and the password may be in quotes.
_ORACLE = re.compile(r'jdbc:oracle:(?:thin|oci8?):(?:([^/@]*)(?:/(?:"(.*)"|(.*)))?)@([^@]+)')
_ORACLE_PARAMETERS = ("config_dir", "ssl_server_cert_dn", "wallet_location", "wallet_password")
# `HOST:PORT:SID` or `HOST:PORT/SERVICE`. The port is optional.
_EASY_CONNECT = re.compile(r"([\w.-]+|\[[\w:]+\])(?>(?::(\d+))?)(?::([\w.$-]+)|/([\w.$-]+))")
# `tcps://HOST:PORT/`, or a descriptor with a single `(HOST=...)(PORT=...)`.
_ONLY_HOST = re.compile(
    r"(?i)(?:tcps://|(?>.*?\(HOST=))([\w.-]+)(?::|\)\(PORT=)(\d+)[/)](?!.*HOST=)"
)


def read(url: str, options: list[str]) -> tuple[str, tuple[str, ...]]:
    """Return the target for a URL that these options follow, and notes for the log."""
    if url.startswith("jdbc:oracle:"):
        return _oracle(url)
    return _sql_server(url, has_ca=any(option.startswith("ca=") for option in options))


def _sql_server(url: str, *, has_ca: bool) -> tuple[str, tuple[str, ...]]:
    given = _properties(url.partition("://")[2])
    host, _, instance = given.pop("servername", "").partition("\\")
    instance, port = given.pop("instancename", instance), given.pop("port", "")
    if not host:
        raise invalid("the host is missing", "write jdbc:sqlserver://HOST:PORT;NAME=VALUE")
    where = f"{host}\\{instance}" if instance and not port else with_port(host, port or "1433")
    target = _url("mssql+pymssql", given, where, given.pop("database", ""))
    is_plain_url = url.startswith("sqlserver://") and ";" not in url
    if is_plain_url and not has_ca and given.keys().isdisjoint(_ABOUT_CERTIFICATE):
        # Unlike those for Java and Prisma, the drivers for Go and Rails demand no TLS by default.
        given.setdefault("encrypt", "false")
    demands = _sql_server_demands(given, host, has_ca=has_ca)
    if demands.tls >= Tls.ENCRYPTED:
        target += "?encryption=require"
    if demands.tls is Tls.VERIFIED and not has_ca:
        target += f"#ca={quoted(demands.ca or 'system')}"
    for harmless in ("applicationname", "logintimeout"):
        given.pop(harmless, "")
    return target, _check_unknown(given, url)


def _sql_server_demands(given: dict[str, str], host: str, *, has_ca: bool) -> Demands:
    """Remove the properties for security that pymssql can honour, and return their demands."""
    # Microsoft's driver for Java has this default since version 10.2.
    encrypt = given.pop("encrypt", "true").lower()
    trusts_any = given.pop("trustservercertificate", "").lower() in ON
    if encrypt in (*OFF, "optional"):
        tls = Tls.UNSPECIFIED
    elif encrypt in (*ON, "mandatory"):
        tls = Tls.ENCRYPTED if trusts_any else Tls.VERIFIED
    else:
        raise invalid(
            "pymssql does not support this encryption mode", "write encrypt=true", part="encrypt"
        )
    if take(given, "truststore") and tls is Tls.VERIFIED and not has_ca:
        problem = "the URL names a Java key store, which the gate cannot read"
        raise invalid(problem, "add #ca=PATH with a PEM file")
    # pymssql checks the host's name. Azure's URLs contain the wildcard for that name.
    name = given.get("hostnameincertificate")
    if tls is not Tls.VERIFIED or name in (host, f"*.{host.partition('.')[2]}"):
        given.pop("hostnameincertificate", "")
    if tls >= Tls.ENCRYPTED and given.get("authentication", "").lower() == "sqlpassword":
        del given["authentication"]
    return Demands(tls, ca=take(given, "certificate", "trustservercertificateca"))


def _check_unknown(given: dict[str, str], url: str) -> tuple[str, ...]:
    """Return a note about unknown properties. Raises UsageError if one may demand security."""
    if names := [name for name, value in given.items() if may_demand(name, value)]:
        raise UsageError(cannot_honour(listed_parameters(names, url)))
    return unknown_notes(given, url)


def _properties(text: str) -> dict[str, str]:
    """Read `HOST:PORT;NAME=VALUE`, or Go's `USER:PASSWORD@HOST/INSTANCE?NAME=VALUE`."""
    address = text.partition(";")[0]
    properties = literal(text.removeprefix(address))
    found = re.fullmatch(
        r"(?:(?P<user>[^:/?]*)(?::(?P<password>[^/?]*))?@)?(?P<servername>\[[\w:]+\]|[\w.\\%-]*)"
        r"(?::(?P<port>\d+))?(?:/(?P<instancename>\w*))?(?:\?(?P<query>[^@=]*=.*))?",
        address,
    )
    if not found or _PROPERTY.sub("", properties).strip("; "):
        advice = "write jdbc:sqlserver://HOST:PORT;NAME=VALUE, with { } around a value with a ;"
        raise invalid("this is not a valid SQL Server URL", advice)
    parts = found.groupdict("")
    if parts["port"] and parts["instancename"]:
        # The port makes an instance needless. Rails and Doctrine write the database here.
        parts["database"] = parts.pop("instancename")
    query = parse_qsl(parts.pop("query"))
    pairs = [(name, unquote(value)) for name, value in parts.items() if value] + query
    for name, braced, plain in _PROPERTY.findall(properties):
        if "@" in plain and not _LOGIN_PROPERTY.search(name):
            # In `sa:12;a=b@db`, the port and the property are really a password.
            raise invalid("a property contains an @", "put its value in { }, or write ; as %3B")
        pairs.append((name.strip(), unquote(braced.replace("}}", "}") or plain.strip())))
    return _by_name(pairs)


def _by_name(pairs: list[tuple[str, str]]) -> dict[str, str]:
    return {_SYNONYMS.get(name.lower(), name.lower()): value for name, value in pairs}


def _oracle(url: str) -> tuple[str, tuple[str, ...]]:
    if not (found := _ORACLE.fullmatch(literal(url))):
        advice = "write jdbc:oracle:thin:USER/PASSWORD@//HOST:PORT/SERVICE"
        raise invalid("this is not a valid Oracle URL", advice)
    user, in_quotes, password, rest = map(unquote, found.groups(""))
    address, _, tail = rest.removeprefix("tcp:").removeprefix("//").partition("?")
    given = {"user": user, "password": in_quotes or password}
    given |= _by_name(parse_qsl(tail.replace("+", "%2B")))
    query = {name: given.pop(name).strip('"') for name in _ORACLE_PARAMETERS if name in given}
    if given.get("ssl_server_dn_match", "").lower() in ON:
        # python-oracledb does this by default.
        del given["ssl_server_dn_match"]
    where = sid = ""
    if easy := _EASY_CONNECT.fullmatch(address):
        host, port, sid, service = easy.groups("")
        where = with_port(host, port or "1521")
        query |= {"service_name": service} if service else {}
    else:
        # The driver reads descriptors, aliases, lists of hosts and tcps://.
        query["dsn"] = address
        if place := _ONLY_HOST.match(address.replace(" ", "")):
            where = with_port(place[1], place[2])
    target = _url("oracle+oracledb", given, where, sid)
    return f"{target}?{urlencode(query)}", _check_unknown(given, url)


def _url(scheme: str, given: dict[str, str], where: str, database: str) -> str:
    """Return a URL without a query. This removes the login from `given`."""
    user, password = (quote(given.pop(name, ""), safe="") for name in ("user", "password"))
    where = quote(where, safe=":[]\\")
    return f"{scheme}://{user}:{password}@{where}/{quote(database)}"


def normalized(scheme: str, where: str, tail: str) -> tuple[str, str]:
    """Return the host of a SQLAlchemy URL, and the text after it, in the spelling of a target."""
    if scheme.startswith("oracle") and where.startswith("("):
        return "", f"?dsn={quote(where + tail, safe='%?&=').replace('?', '&')}"
    if scheme.startswith("mssql"):
        # People rarely encode the spaces in `driver=ODBC Driver 18 for SQL Server`.
        tail = re.sub(r"(?i)(?<=driver=)[\w {}.]+(?=[&;]|$)", lambda name: quote(name[0]), tail)
        # Microsoft's tools write a comma before the port.
        where = re.sub(r",(?=\d+$)", ":", where)
    return where, tail
