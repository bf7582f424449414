"""Find the addresses in a value: a connection string, URLs in a longer text, or a list of hosts.

`connections` reads each string. An address has only a host and a port. If a part of a password
could pass for a host, the value counts as unreadable.
"""

import re
from itertools import pairwise, takewhile
from typing import NamedTuple

from service_precheck.catalogue.lookup import default_port, service_named, tls_schemes
from service_precheck.catalogue.rows import KnownService
from service_precheck.connections import connectors, reader
from service_precheck.connections.connection import Connection
from service_precheck.connections.demands import Tls
from service_precheck.connections.formats.credentials import FOR_EACH_HOST, is_cut_password
from service_precheck.connections.hosts import read_host
from service_precheck.connections.kinds import Format, kind_of
from service_precheck.connections.text import Text
from service_precheck.core.errors import UsageError
from service_precheck.core.secret_names import password_start
from service_precheck.discovery.settings.placeholders import has_reference
from service_precheck.discovery.settings.words import products_in
from service_precheck.net.addresses import is_address, is_name, one_spelling

# A longer list of hosts is cut.
MAX_ALTERNATIVES = 10
UNREADABLE = "it is not an address that the gate can read"
UNEXPANDED = "it has a placeholder that the gate cannot replace"
# These parameters of a database's URL replace its host or its port.
_OTHER_PLACE = "|".join(("host", "port", r"\w*socket(path)?", *connectors.PARAMETERS))
# In `db:3306/shop?a=b`, these parameters would replace the server or the login.
_OTHER_LOGIN = (
    rf"(?i)[?&;]({_OTHER_PLACE}|host(addr|name)|server(name)?|addr(ess)?|service|portnumber"
    r"|user(name)?|uid|pass\w*|pwd)="
)
_SOCKET = "it names a Unix socket"
# These schemes do not show the protocol.
_TLS_TRANSPORTS = ("tls", "ssl", "sasl_ssl")
_TRANSPORTS = ("tcp", "plaintext", "sasl_plaintext", *_TLS_TRANSPORTS)
_WEB = ("http", "https")
GENERAL_SCHEMES = (*_WEB, *_TRANSPORTS)
# JDBC has its credentials in parameters, as in `jdbc:mysql://db/shop?user=a@b`, or elsewhere.
_JDBC_WITHOUT_USERINFO = r"jdbc:\w+://[^@?/]+/[\w-]*(?:\?|$)"
# The position before `SCHEME://`, at the start of a value or after a separator.
_URL_START = r"""(?<![^\s,;="'\[])(?=[A-Za-z][\w+:-]{0,60}://)"""
# Settings that are turned off often contain one of these.
_NO_HOSTS = ("true", "false", "yes", "no", "on", "off", "none", "null", "nil", "auto", "default")
# `DATABASE_URL=shop.db` names a file.
DATABASE_FILES = (".conf", ".db", ".db3", ".duckdb", ".json", ".sock", ".sqlite", ".sqlite3")


# A host with its port
Place = tuple[str, int | None]


class Skip(Exception):
    """Raised if a setting yields no target. The message is the reason, and quotes no value."""

    # False if the user or the settings rule out the server, so that nobody has to act.
    needs_attention = True
    # True if the setting explains why the gate has nothing to check, so that this is not an error.
    explains_absence = False


class Broken(Skip):
    """Raised if the gate must not go on without a setting. `advice` says what to correct."""

    def __init__(self, reason: str, advice: str) -> None:
        super().__init__(reason)
        self.advice = advice


class OutOfReach(Skip):
    """Raised if a setting names a server that the application can use, but the gate cannot."""

    explains_absence = True


class Unneeded(Skip):
    """Raised if the application does not need a server."""

    needs_attention = False
    explains_absence = True


class Local(OutOfReach):
    """Raised for a server behind a Unix socket."""


class Embedded(Local):
    """Raised for a database without a server, such as SQLite."""

    needs_attention = False


class NoDestination(Skip):
    """Raised if a setting has an address for another purpose than connecting to it."""

    needs_attention = False


class Replaced(Skip):
    """Raised if a written target checks the server."""

    needs_attention = False


class Address(NamedTuple):
    """One host in a value. `port` and `service` are None if the value does not show them.

    is_database: True if the form of the value is that of a database's connection string.
    may_be_sql_server: False for a string of .NET that fits just PostgreSQL and MySQL.
    has_path: True if an HTTP URL has a path.
    is_assumed: True if the service is only one of several that the host may run.
    tls_first: True if a client of PostgreSQL starts TLS without asking the server.
    is_srv: True if the host is the name of MongoDB's SRV record.
    srv_service: the service of that record, if it is not the default.
    partners: the names of the other settings that have shown its port or its service.
    option: the position of the option that names the host, in a value such as that of JAVA_OPTS.
    """

    host: str
    port: int | None = None
    service: KnownService | None = None
    is_database: bool = False
    may_be_sql_server: bool = True
    is_http: bool = False
    has_path: bool = False
    uses_tls: bool = False
    tls_first: bool = False
    is_srv: bool = False
    srv_service: str = ""
    is_assumed: bool = False
    partners: tuple[str, ...] = ()
    option: int = 0

    @property
    def place(self) -> Place:
        """The host with its port."""
        return self.host, self.port

    @property
    def is_native_port(self) -> bool:
        """True at a port of the service's own protocol, which its probe does not speak."""
        return bool(self.service and self.service.native and self.port in self.service.native.ports)


def addresses_in(value: str) -> list[Address]:
    """Return the addresses in a value, which may be for any kind of server. Raises Skip."""
    form = kind_of(value).format
    if "://" not in value or form is Format.DOTNET:
        return _in_list(value) if form is Format.BARE else _in_string(value)
    if _is_prose(value):
        raise Skip(UNREADABLE)
    options = re.split(r"\s-", value) if value.startswith("-") else [value]
    return [
        address._replace(option=position)
        for position, option in enumerate(options)
        for address in _in_urls(option)
    ]


def with_direct_tls(addresses: list[Address], value: str) -> list[Address]:
    """Return the addresses in a value as libpq reaches them with `PGSSLNEGOTIATION=direct`."""
    if kind_of(value).format is Format.JDBC:
        return addresses
    postgresql = service_named("postgresql")
    return [found._replace(tls_first=found.service is postgresql) for found in addresses]


def _is_prose(value: str) -> bool:
    """Return True if a plain word is beside each URL, as in `Stop using redis://old:6379`."""
    for line in value.splitlines():
        words = ["", *line.split(), ""]
        for before, word, after in zip(words, words[1:], words[2:], strict=False):
            is_argument = before.startswith("-") or word.startswith("-")
            has_plain_word = before.rstrip(",.").isalpha() or after.rstrip(",.").isalpha()
            if "://" in word and (is_argument or not has_plain_word):
                return False
    return True


def strings_in(value: str) -> list[str]:
    """Return the URLs in a list of them, which may be in JSON, or else only the value itself."""
    if value.startswith(('["', "['")):
        return [item.strip("\"' ") for item in re.split("(?<=[\"']) *,", value[1:-1])]
    urls = re.split(r", *(?=\w+://)", value)
    return urls if re.match(r"\w+://", value) else [value]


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
    authority = re.split("[/?;]", url.partition("://")[2])[0]
    if re.match(_JDBC_WITHOUT_USERINFO, url):
        address, _, query = url.partition("?")
        way_to_server = f"(?i)({_OTHER_PLACE}|sslnegotiation)="
        kept = [pair for pair in query.split("&") if re.match(way_to_server, pair)]
        url = f"{address}?{'&'.join(kept)}".removesuffix("?")
    elif text.count("@") == 1 and "@" not in url and is_cut_password(authority):
        # The password contains a space or a quote, as in `redis://app:ab cd@cache`.
        start, at, end = text.partition("@")
        url = start + at + re.split(r'[\s"]', end, maxsplit=1)[0]
    elif rest and "@" in rest[0]:
        # In `redis://app:12 34@cache`, the first word ends in the middle of the password.
        raise Skip(UNREADABLE)
    return url.rstrip("',;}").removesuffix("']")


def _in_url(text: str) -> list[Address]:
    """Return the addresses of the URL at the start of a text, if it may be a backing service's."""
    url = _leading_url(text)
    kind = kind_of(url)
    if "@" not in url and kind.format is not Format.SQL_SERVER:
        # Some drivers for Java write their properties after a semicolon.
        url = url.partition(";")[0]
    may_be_server = kind.service or kind.scheme in GENERAL_SCHEMES or _service(kind.scheme)
    return _in_string(url) if may_be_server or kind.scheme == "prisma" else []


def has_backing_scheme(value: str) -> bool:
    """Return True if a value starts like the URL of a backing service."""
    return _service(kind_of(value).scheme) is not None


def _service(scheme: str) -> KnownService | None:
    return next((known for known in products_in(scheme) if known.category.is_backing_service), None)


def _in_string(text: str) -> list[Address]:
    """Return the addresses in one URL or connection string, even if it has unsupported settings."""
    try:
        connection = reader.read(Text(text), {})
        readings = reader.readings_of(Text(text), {})
    except connectors.IgnoredHost as error:
        raise OutOfReach(error.errors[0].problem) from None
    except UsageError:
        raise _unreadable(text) from None
    if connection.socket:
        raise Local(_SOCKET)
    if any(setting.error == FOR_EACH_HOST for setting in connection.unsupported):
        raise OutOfReach("it seems to have credentials for each host; name the hosts as targets")
    if not connection.hosts or _may_have_later_hosts(connection):
        raise Skip(UNREADABLE)
    scheme = connection.scheme
    service = service_named("sentinel") if connection.is_sentinel else _service(scheme)
    # SQL Server starts TLS inside its own protocol.
    demands_tls = connection.demands.tls >= Tls.ENCRYPTED and not scheme.startswith("mssql")
    return [
        Address(
            _checked(host),
            port or (None if scheme in _TRANSPORTS else default_port(scheme)),
            service,
            is_database=bool(connection.database),
            may_be_sql_server=not readings,
            is_http=scheme in _WEB,
            has_path=connection.path.strip("/") != "" or bool(connection.query),
            uses_tls=demands_tls or scheme in (*_TLS_TRANSPORTS, *tls_schemes()),
            tls_first=connection.demands.tls_first,
            is_srv=connection.is_srv,
            srv_service=connection.srv_service,
        )
        for host, port in connection.hosts
    ]


def _may_have_later_hosts(connection: Connection) -> bool:
    """Return True if the hosts may be parts of a password, although the string is valid.

    Examples are `redis://app:12?a=b@cache` and `redis://cache,password=a@b`. A user who writes such
    a target sees how the gate reads it, but nobody has asked for a guess.
    """
    unknown = (text for name, value, _ in connection.unknown for text in (name, value))
    rest = (connection.database, connection.path, connection.query, *unknown)
    userinfo = f"{connection.user}:{connection.password.reveal()}"
    return any("@" in text for text in rest) or password_start(userinfo) > 0


def _in_list(value: str) -> list[Address]:
    """Return the addresses in `a:1,b:2`, in a JSON list, or in `a:1/path?query`."""
    if value.startswith("//") and not value.endswith(".sock"):
        raise OutOfReach("it has no scheme before //")
    if value.startswith("/"):
        raise Local(_SOCKET)
    if value.startswith(('["', "['")):
        value = re.sub("[\"']", "", value[1:-1])
    hosts, _, query = value.partition("?")
    if query and "@" not in value and "=" not in hosts:
        if re.search(_OTHER_LOGIN, f"?{query}"):
            raise Skip(UNREADABLE)
        value = hosts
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
    try:
        host, port = read_host(text)
    except UsageError:
        raise _unreadable(text) from None
    return _checked(host), port


def _unreadable(text: str) -> Skip:
    return OutOfReach(UNEXPANDED) if has_reference(text) else Skip(UNREADABLE)


def _checked(host: str) -> str:
    """Return a host in its usual spelling. Raises Skip for any other text."""
    is_number = host.replace(".", "").isdecimal()
    is_word = is_name(host) and host[0].isalnum() and not is_number
    is_ip = is_address(host) and "%" not in host
    if not (is_ip or is_word) or host.lower() in _NO_HOSTS:
        raise Skip(UNREADABLE)
    return one_spelling(host)
