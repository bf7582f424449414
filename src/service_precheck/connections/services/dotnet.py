"""Interpret the parameters of .NET's drivers.

For PostgreSQL, MySQL and SQL Server, this only rewords the values. The service's own reader then
judges their security, as it does for every other driver.
"""

import re
from collections.abc import Mapping

from service_precheck.catalogue.lookup import default_port
from service_precheck.connections.connection import Connection, Failover, Parts, Unsupported
from service_precheck.connections.demands import OFF, Demands, Tls, cannot_honour
from service_precheck.connections.formats.dotnet_keywords import plain
from service_precheck.connections.hosts import read_host
from service_precheck.connections.parameters import Parameters
from service_precheck.core.errors import invalid
from service_precheck.core.secrets import Password

from . import mssql, mysql, postgresql

# The value of `sslmode` in a URL, for each mode of the drivers.
_POSTGRESQL_MODES = {
    "Disable": "disable",
    "Allow": "allow",
    "Prefer": "prefer",
    "Require": "require",
    "VerifyCA": "verify-ca",
    "VerifyFull": "verify-full",
}
_MYSQL_MODES = {
    "None": "disabled",
    "Disabled": "disabled",
    "Preferred": "preferred",
    "Required": "required",
    "VerifyCA": "verify-ca",
    "VerifyFull": "verify-full",
}
_ROLES = {
    **dict.fromkeys(("any", "prefer-primary", "prefer-standby"), "any"),
    **{role: role for role in ("primary", "read-write", "standby", "read-only")},
}
_MYSQL_TRANSPORTS = ("socket", "sockets", "tcp", "unix", "unixsocket")
# `tcp:HOST\INSTANCE,PORT`. Only the host is required.
_DATA_SOURCE = re.compile(
    r"(?i)(?:tcp: *)?(\(local\)|[\w.-]+|\[[\da-f:]+\]|(?:[\da-f]*:){2}[\da-f:]*)"
    r"(?:\\(\w+))?(?: *, *(\d+))?"
)
# For these servers of Azure, StackExchange.Redis uses TLS by default.
_AZURE_TLS = re.compile(
    r"(?i)\.redis(enterprise\.cache)?\.(azure|chinacloudapi|usgovcloudapi|sovcloud-api)\."
    r"|\.redis\.cache\.(windows|chinacloudapi|usgovcloudapi|sovcloud-api)\.\w+:6380"
)
_REDIS_TLS_PORT = 6380


def read(parts: Parts, environment: Mapping[str, str]) -> Connection:
    """Return what a connection string requires. Raises UsageError."""
    given = Parameters(parts.parameters)
    server = given.pop("host", "")
    match parts.kind.scheme:
        case "postgresql":
            given["host"] = ",".join(_hosts(server))
            _reword_for_postgresql(given)
            found = postgresql.read(parts._replace(parameters=(*given.items(),)), environment)
        case "mysql":
            hosts = () if server.startswith("/") else _hosts(server)
            given["socket"] = "" if hosts else server
            _reword_for_mysql(given)
            found = mysql.read(parts._replace(hosts=hosts, parameters=(*given.items(),)), {})
        case "mssql":
            _reword_for_sql_server(server, given)
            found = mssql.read(parts._replace(parameters=(*given.items(),)), {})
        case "redis":
            found = _redis(server, given)
        case _:
            found = _of_any_protocol(server, given)
    return found._replace(unsupported=given.unsupported + found.unsupported)


def _reword_for_postgresql(given: Parameters) -> None:
    if "user" in given and "dbname" not in given:
        if re.search("[:=]", given["user"]):
            # The output shows the name of the database.
            problem = "the user name seems to contain a password"
            given.reject(problem, "separate them, or add Database=")
        else:
            given["dbname"] = given["user"]
    _choose(given, "sslmode", "SSL Mode", _POSTGRESQL_MODES)
    is_direct = given.get("sslnegotiation", "").lower() == "direct"
    if is_direct and given.get("sslmode", "prefer") in ("disable", "allow", "prefer"):
        given.reject("SSL Negotiation=Direct needs TLS", "write SSL Mode=Require or VerifyFull")
    trust = given.pop("trustservercertificate", "").lower()
    if trust in OFF and given.get("sslmode") == "require":
        # Npgsql 8 ignores this keyword, but older versions do not.
        given["sslmode"] = "verify-full"
    _choose(given, "target_session_attrs", "Target Session Attributes", _ROLES)
    if methods := given.get("require_auth"):
        given["require_auth"] = plain(methods).replace("scramsha256", "scram-sha-256")


def _reword_for_mysql(given: Parameters) -> None:
    if given.pop("protocol", "tcp").lower() not in _MYSQL_TRANSPORTS:
        given.reject("the gate connects only over TCP or a Unix socket", "remove Protocol=")
    _choose(given, "sslmode", "SSL Mode", _MYSQL_MODES)
    if versions := given.get("tlsversion"):
        given["tlsversion"] = versions.replace("12", "1.2").replace("13", "1.3")


def _reword_for_sql_server(server: str, given: Parameters) -> None:
    source = _DATA_SOURCE.fullmatch(server)
    if not source:
        raise invalid("the server is not a TCP address", "write Server=HOST or Server=HOST,PORT")
    host, given["instancename"], given["port"] = source.groups("")
    given["servername"] = "localhost" if host.lower() in (".", "(local)") else host
    if method := given.get("authentication"):
        given["authentication"] = plain(method)
    # Messages name no parameter that follows the password, so move it to the end.
    given["password"] = given.pop("password", "")


def _redis(server: str, given: Parameters) -> Connection:
    given.setdefault("ssl", "true" if _AZURE_TLS.search(server) else "false")
    _choose(given, "ssl", "ssl", {"true": "true", "false": "false"})
    uses_tls = given.get("ssl") == "true"
    port = _REDIS_TLS_PORT if uses_tls else None
    if uses_tls and not re.search("tls12|none", given.get("sslprotocols", "none").lower()):
        given.unsupported += (Unsupported(cannot_honour("sslProtocols="), is_doubt=True),)
    if "sentinel" in given:
        port = default_port("sentinel")
    return Connection(
        "rediss" if uses_tls else "redis",
        tuple(read_host(host).or_port(port) for host in _hosts(server)),
        Failover.ANY,
        user=given.get("user", ""),
        password=Password(given.get("password", "")),
        database=given.get("db", ""),
        demands=Demands(Tls.VERIFIED, server_name=given.get("sslhost", ""))
        if uses_tls
        else Demands(),
        is_sentinel="sentinel" in given,
        primary_name=given.get("sentinel", ""),
        sentinel_user=given.get("sentinel-user", ""),
        sentinel_password=Password(given.get("sentinel-password", "")),
    )


def _of_any_protocol(server: str, given: Parameters) -> Connection:
    """Return only what `auto` needs. The string is an error anyway."""
    hosts = tuple(read_host(host, given.get("port", "")) for host in _hosts(server))
    return Connection("", hosts, database=given.get("database", ""))


def _hosts(text: str) -> tuple[str, ...]:
    hosts = tuple(host.strip() for host in text.split(","))
    if any(not host or host.isdecimal() for host in hosts):
        raise invalid("a host is empty or only a number", "write commas only between hosts")
    return hosts


def _choose(given: Parameters, name: str, keyword: str, meanings: Mapping[str, str]) -> None:
    """Replace the value of a parameter with its meaning, or reject it."""
    value = given.pop(name, "")
    for known, meaning in meanings.items():
        if plain(known) == plain(value):
            given[name] = meaning
    if value and name not in given:
        given.reject(f"the value of {keyword} is unknown", f"use one of {', '.join(meanings)}")
