"""Write a connection string of .NET as a target.

A string for a database becomes a driver's URL first, so the readers of URLs judge its security.
"""

import re
from collections.abc import Callable, Mapping
from urllib.parse import quote, urlencode

from service_precheck.catalogue.lookup import default_port
from service_precheck.core.errors import ErrorKind, UsageError, invalid
from service_precheck.targets.drivers import driver_urls
from service_precheck.targets.drivers.demands import OFF, Demands, Tls, cannot_honour
from service_precheck.targets.drivers.driver_urls import DriverAddress, with_port
from service_precheck.targets.target import quoted

from . import strings
from .strings import plain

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
    **dict.fromkeys(("primary", "read-write"), "primary"),
    **dict.fromkeys(("standby", "read-only"), "standby"),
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
_REDIS_TLS_PORT = "6380"


def translate(text: str, environment: Mapping[str, str]) -> tuple[str, list[str]]:
    """Return the target or group for a string with options, and notes. Raises UsageError."""
    string, *options = text.split("#")
    try:
        found = strings.read(string)
        strings.reject_settings_in(options, found.protocol)
        address = _WRITERS[found.protocol](found.parameters)
    except UsageError as error:
        raise UsageError(error.errors[0]._replace(kind=ErrorKind.OWN_WORDS)) from None
    if isinstance(address, str):
        target, notes = driver_urls.translate("#".join((address, *options)), environment)
    else:
        target, notes = driver_urls.as_target(address, options, url="")
    return target, [*notes, *found.notes]


def _postgresql(given: dict[str, str]) -> str:
    given["host"] = ",".join(_hosts(given["host"]))
    if "user" in given and "dbname" not in given:
        if re.search("[:=]", given["user"]):
            # The output shows the name of the database.
            raise invalid(
                "the user name seems to contain a password", "separate them, or add Database="
            )
        given["dbname"] = given["user"]
    if mode := given.get("sslmode"):
        given["sslmode"] = _choose("SSL Mode", mode, _POSTGRESQL_MODES)
    is_direct = given.pop("sslnegotiation", "").lower() == "direct"
    if is_direct and given.get("sslmode", "prefer") in ("disable", "allow", "prefer"):
        raise invalid("SSL Negotiation=Direct needs TLS", "write SSL Mode=Require or VerifyFull")
    trust = given.pop("trustservercertificate", "").lower()
    if trust in OFF and given.get("sslmode") == "require":
        # Npgsql 8 ignores this keyword, but older versions do not.
        given["sslmode"] = "verify-full"
    if role := given.get("target_session_attrs"):
        given["target_session_attrs"] = _choose("Target Session Attributes", role, _ROLES)
    if methods := given.get("require_auth"):
        given["require_auth"] = plain(methods).replace("scramsha256", "scram-sha-256")
    return f"postgresql+dotnet:///?{_query(given)}"


def _mysql(given: dict[str, str]) -> str:
    if given.pop("protocol", "tcp").lower() not in _MYSQL_TRANSPORTS:
        raise invalid("the gate connects only over TCP or a Unix socket", "remove Protocol=")
    server = given.pop("host")
    if server.startswith("/"):
        given["socket"], server = server, "localhost"
    if mode := given.get("sslmode"):
        given["sslmode"] = _choose("SSL Mode", mode, _MYSQL_MODES)
    if versions := given.get("tlsversion"):
        given["tlsversion"] = versions.replace("12", "1.2").replace("13", "1.3")
    hosts = quote(",".join(_hosts(server)), safe=",:[]", errors="surrogateescape")
    return f"mysql+dotnet://{hosts}/?{_query(given)}"


def _sql_server(given: dict[str, str]) -> str:
    source = _DATA_SOURCE.fullmatch(given.pop("host"))
    if not source:
        raise invalid("the server is not a TCP address", "write Server=HOST or Server=HOST,PORT")
    host, given["instancename"], given["port"] = source.groups("")
    given["servername"] = "localhost" if host.lower() in (".", "(local)") else host
    # Microsoft.Data.SqlClient has this default since version 4.
    given.setdefault("encrypt", "true")
    if method := given.get("authentication"):
        given["authentication"] = plain(method)
    # Messages name no parameter that follows the password, so move it to the end.
    given["password"] = given.pop("password", "")
    return f"sqlserver://?{_query(given)}"


def _redis(given: dict[str, str]) -> DriverAddress:
    address = DriverAddress([], given.get("user", ""), given.get("password", ""))
    address.path = given.get("db", "")
    default = "true" if _AZURE_TLS.search(given["host"]) else "false"
    address.scheme = _choose("ssl", given.get("ssl", default), {"true": "rediss", "false": "redis"})
    port = ""
    if address.scheme == "rediss":
        if not re.search("tls12|none", given.get("sslprotocols", "none").lower()):
            raise UsageError(cannot_honour("sslProtocols="))
        address.demands = Demands(Tls.VERIFIED, server_name=given.get("sslhost", ""))
        port = _REDIS_TLS_PORT
    if "sentinel" in given:
        port = str(default_port("sentinel"))
    for option in ("sentinel", "sentinel-user", "sentinel-password"):
        if option in given:
            address.options.append(f"{option}={quoted(given[option], b' $')}")
    address.hosts = [with_port(host, port) for host in _hosts(given["host"])]
    return address


_WRITERS: dict[str, Callable[[dict[str, str]], str | DriverAddress]] = {
    "postgresql": _postgresql,
    "mysql": _mysql,
    "sqlserver": _sql_server,
    "redis": _redis,
}


def _hosts(text: str) -> list[str]:
    hosts = [host.strip() for host in text.split(",")]
    if any(not host or host.isdecimal() for host in hosts):
        raise invalid("a host is empty or only a number", "write commas only between hosts")
    return hosts


def _choose(keyword: str, value: str, meanings: Mapping[str, str]) -> str:
    """Return the meaning of a keyword's value. Raises UsageError."""
    for known, meaning in meanings.items():
        if plain(known) == plain(value):
            return meaning
    raise invalid(f"the value of {keyword} is unknown", f"use one of {', '.join(meanings)}")


def _query(parameters: Mapping[str, str]) -> str:
    return urlencode(parameters, quote_via=quote, errors="surrogateescape")
