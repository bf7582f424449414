"""Read the addresses in a value: URLs, drivers' connection strings, and lists of hosts.

Only hosts and ports leave this module. If a part of a password could pass for a host, the value
counts as unreadable.
"""

import re
from contextlib import suppress
from itertools import pairwise, takewhile
from typing import NamedTuple

from service_precheck.catalogue.lookup import default_port, service_named, tls_schemes
from service_precheck.catalogue.rows import KnownService
from service_precheck.core.errors import UsageError
from service_precheck.net.addresses import is_address, is_name, one_spelling, read_port
from service_precheck.targets.drivers import driver_urls
from service_precheck.targets.groups import leaves
from service_precheck.targets.options.readiness import IS_SENTINEL, SENTINEL, SRV
from service_precheck.targets.options.security import UNIX_SOCKET, wants_tls
from service_precheck.targets.parsing.grammar import parse_all
from service_precheck.targets.target import password_start

from .keys import products_in

# A longer list of hosts is cut.
MAX_ALTERNATIVES = 10
UNREADABLE = "it is not an address that the gate can read"
_SOCKET = "it names a Unix socket"
# These schemes do not show the protocol.
_TLS_TRANSPORTS = ("tls", "ssl", "sasl_ssl")
_TRANSPORTS = ("tcp", "plaintext", "sasl_plaintext", *_TLS_TRANSPORTS)
# JDBC has its credentials in parameters, as in `jdbc:mysql://db/shop?user=a@b`, or elsewhere.
_JDBC_WITHOUT_USERINFO = r"jdbc:\w+://[^@?/]+/[\w-]*(?:\?|$)"
# The position before `SCHEME://`, at the start of a value or after a separator.
_URL_START = r"""(?<![^\s,;="'\[])(?=[A-Za-z][\w+:-]{0,60}://)"""
# Settings that are turned off often contain one of these.
_NO_HOSTS = ("true", "false", "yes", "no", "on", "off", "none", "null", "nil", "auto", "default")
# `DATABASE_URL=shop.db` names a file.
DATABASE_FILES = (".conf", ".db", ".db3", ".duckdb", ".json", ".sock", ".sqlite", ".sqlite3")


class Skip(Exception):
    """Raised if a setting yields no target. The message is the reason, and quotes no value."""


class Address(NamedTuple):
    """One host in a value. `port` and `service` are None if the value does not show them.

    is_database: True if the form of the value is that of a database's connection string.
    has_path: True if an HTTP URL has a path.
    is_assumed: True if the service is only one of several that the host may run.
    is_srv: True if the host is the name of MongoDB's SRV record.
    option: the position of the option that names the host, in a value such as that of JAVA_OPTS.
    """

    host: str
    port: int | None = None
    service: KnownService | None = None
    is_database: bool = False
    is_http: bool = False
    has_path: bool = False
    uses_tls: bool = False
    is_srv: bool = False
    is_assumed: bool = False
    option: int = 0


def addresses_in(value: str) -> list[Address]:
    """Return the addresses in a value, which may be for any kind of server. Raises Skip."""
    if "://" not in value and driver_urls.has_reader(value):
        return _as_driver_reads(value)
    if driver_urls.is_dotnet(value) and not driver_urls.is_dotnet_redis(value):
        return _in_keywords(value)
    if "://" not in value:
        return _in_list(value)
    options = re.split(r"\s-", value) if value.startswith("-") else [value]
    return [
        address._replace(option=position)
        for position, option in enumerate(options)
        for address in _in_urls(option)
    ]


def _in_urls(text: str) -> list[Address]:
    """Return the addresses in a list of URLs."""
    _, *urls = re.split(_URL_START, text)
    if any("@" in second and "@" not in first for first, second in pairwise(urls)):
        # In `redis://app:12,x://y@cache`, the second URL is a part of the first one's password.
        raise Skip(UNREADABLE)
    return [address for url in urls[:MAX_ALTERNATIVES] for address in _in_url(url)]


def _leading_url(text: str) -> str:
    """Return the URL at the start of a text, without the punctuation of a list around it."""
    url, *rest = re.split(r'[\s"]', text, maxsplit=1)
    if re.match(_JDBC_WITHOUT_USERINFO, url):
        url = url.partition("?")[0]
    elif rest and "@" in rest[0]:
        # In `redis://app:12 34@cache`, the first word ends in the middle of the password.
        raise Skip(UNREADABLE)
    return url.rstrip("',;}").removesuffix("']")


def _in_url(text: str) -> list[Address]:
    """Return the addresses of the URL at the start of a text."""
    url = _leading_url(text)
    scheme, _, after = url.partition("://")
    scheme = scheme.lower()
    authority = re.split("[/?]", after)[0]
    if password_start(authority) and not url.startswith(driver_urls.SQL_SERVER):
        # In `redis://cache,password=a,b`, the password would pass for further hosts.
        raise Skip(UNREADABLE)
    if scheme in ("http", "https"):
        has_path = after.removeprefix(authority).strip("/") != ""
        web = Address("", is_http=True, has_path=has_path, uses_tls=scheme == "https")
        return [
            web._replace(host=host, port=port or default_port(scheme))
            for host, port in _in_authority(after)
        ]
    if scheme in _TRANSPORTS:
        uses_tls = scheme in _TLS_TRANSPORTS
        return [Address(host, port, uses_tls=uses_tls) for host, port in _in_authority(after)]
    if driver_urls.has_reader(url):
        with suppress(UsageError):
            return _parse(url)
    # The readers also reject the security settings that a login could not honour.
    services = [known for known in products_in(scheme) if known.category.is_backing_service]
    if not services:
        return []
    uses_tls = scheme in tls_schemes()
    is_srv = scheme == "mongodb+srv"
    return [
        Address(host, port or default_port(scheme), services[0], uses_tls=uses_tls, is_srv=is_srv)
        for host, port in _in_authority(after)
    ]


def _in_authority(text: str) -> list[tuple[str, int | None]]:
    """Return the hosts and ports at the start of the text after a URL's `://`."""
    authority = re.split("[/?;]", text)[0]
    if "@" in text.removeprefix(authority):
        # In `redis://app:12/34@cache`, the user and the password would pass for a host and a port.
        raise Skip(UNREADABLE)
    return [_host_and_port(part) for part in authority.rpartition("@")[2].split(",")]


def _as_driver_reads(value: str) -> list[Address]:
    try:
        return _parse(value)
    except UsageError:
        raise Skip(UNREADABLE) from None


def _parse(value: str) -> list[Address]:
    """Read a value as `env(NAME)` does, which accepts no options in it. Raises UsageError."""
    found = []
    for target in leaves(parse_all([("env(VALUE)", "")], {"VALUE": value}, probed=False)):
        if target.is_set(UNIX_SOCKET):
            raise Skip(_SOCKET)
        if not target.hosts:
            raise Skip(UNREADABLE)
        is_sentinel = target.is_set(SENTINEL) or target.is_set(IS_SENTINEL)
        service = service_named("sentinel" if is_sentinel else target.scheme.name.split("+")[0])
        uses_tls = not target.scheme.has_driver and wants_tls(target)
        for host, port in target.hosts:
            found.append(
                Address(_checked(host), port, service, uses_tls=uses_tls, is_srv=target.is_set(SRV))
            )
    return found


def _in_keywords(value: str) -> list[Address]:
    """Return the addresses in a connection string of .NET or ODBC: `Server=db;Port=5432`."""
    from service_precheck.targets.drivers.dotnet import strings  # noqa: PLC0415 rarely used

    try:
        settings = strings.split_at_semicolons(value)
    except UsageError:
        raise Skip(UNREADABLE) from None
    given = {setting.keyword: setting.value for setting in settings}
    server = given.get("host") or given.get("server") or given.get("datasource", "")
    if server.endswith(DATABASE_FILES) and "datasource" in given:
        return []
    service = service_named(strings.protocol_of(settings))
    # SQL Server writes `tcp:HOST,PORT`.
    hosts = re.sub(r", *(?=\d+$)", ":", server.removeprefix("tcp:"))
    port = read_port(given.get("port", ""))
    is_database = "database" in given or "initialcatalog" in given
    return [
        Address(address.host, address.port or port, service, is_database)
        for address in _in_list(hosts)
    ]


def _in_list(value: str) -> list[Address]:
    """Return the addresses in `a:1,b:2`, in a JSON list, or in `a:1/path`."""
    if value.startswith("/"):
        raise Skip(_SOCKET)
    if value.startswith(('["', "['")):
        value = re.sub("[\"']", "", value[1:-1])
    # The options of StackExchange.Redis follow its hosts.
    parts = list(takewhile(lambda part: "=" not in part, map(str.strip, re.split("[,;]", value))))
    if any("@" in part for part in parts):
        # In `app:12,34@cache`, the first part is not a host.
        raise Skip(UNREADABLE)
    found = []
    for part in filter(None, parts):
        for word in part.split() if ":" in part else [part]:
            place = word.partition("/")[0] if ":" in word else word
            found.append(Address(*_host_and_port(place)))
    if any(first.port and not second.port for first, second in pairwise(found)):
        # The last word of `cache:6379,WORD` may be a password.
        raise Skip(UNREADABLE)
    return found


def _host_and_port(text: str) -> tuple[str, int | None]:
    if is_address(text.strip("[]")):
        return _checked(text.strip("[]")), None
    host, colon, digits = text.rpartition(":")
    if not colon:
        return _checked(text), None
    port = read_port(digits)
    if port is None:
        raise Skip(UNREADABLE)
    return _checked(host.strip("[]")), port


def _checked(host: str) -> str:
    """Return a host in its usual spelling. Raises Skip for any other text."""
    is_number = host.replace(".", "").isdecimal()
    is_word = is_name(host) and host[0].isalnum() and not is_number
    is_ip = is_address(host) and "%" not in host
    if not (is_ip or is_word) or host.lower() in _NO_HOSTS:
        raise Skip(UNREADABLE)
    return one_spelling(host)
