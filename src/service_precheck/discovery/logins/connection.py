"""Return the whole connection to which a setting belongs, with its login and its TLS settings.

There are three steps. First, the setting's own value gives a connection:

| the value | example | its connection |
|---|---|---|
| a driver's string | `postgres://app@db/shop` | as the driver reads it |
| a URL with a general scheme | `http://app@logs:9200` | as the clients of its service read it |
| hosts | `db:5432` | one for each service that may be there |
| a string for two drivers | `Host=db;Database=shop` | the same, as each driver reads it |

In the last three rows, only a name or a port shows the protocol, so the connection `is_inferred`.

Second, `credentials.py` supplies the login and the database. Third, `tls.py` supplies the separate
demands. Both only add to the value's own fields, and never weaken its demands. `Connection.sources`
names every setting that took part.
"""

import re
from collections.abc import Iterable, Iterator, Mapping
from typing import NamedTuple
from urllib.parse import urlencode

from service_precheck.catalogue.lookup import default_port, scheme_over_tls, service_named
from service_precheck.catalogue.rows import Category
from service_precheck.connections import reader
from service_precheck.connections.connection import (
    Connection,
    Parts,
    Remedy,
    Sources,
    Unsupported,
    doubt,
)
from service_precheck.connections.demands import Demands, Tls
from service_precheck.connections.hosts import Host, read_host
from service_precheck.connections.kinds import Format, Kind, kind_of
from service_precheck.connections.text import Text
from service_precheck.core.secrets import NO_PASSWORD, Password
from service_precheck.discovery.servers.addresses import GENERAL_SCHEMES, Address, Skip, strings_in
from service_precheck.discovery.servers.index import USUAL_DATABASES, ServerIndex, assuming
from service_precheck.discovery.servers.search import connection_to
from service_precheck.discovery.settings import tls
from service_precheck.discovery.settings.names import Key
from service_precheck.discovery.settings.placeholders import is_placeholder, is_quoted
from service_precheck.discovery.settings.values import Settings, shown
from service_precheck.net.addresses import host_port, one_spelling

from .credentials import LOGIN_RULES, supplement

# The health checks and the queries of Elasticsearch and ClickHouse
_ENDPOINT = r"/_|/ping\b|/replicas_status\b|[?&]query="
_LONGER_VALUE = "the value contains more than this string"


class Server(NamedTuple):
    """The addresses in a setting, and the connections to them, of which one must work.

    own_mode: the mode of TLS that a string itself chooses, as `?sslmode=disable` does.
    has_separate_mode: True if another setting names a mode, even one that demands nothing.
    tls_doubt: the reason from `tls_doubts/` why the server must get no password, or "".
    """

    setting: str
    addresses: list[Address]
    connections: list[Connection]
    own_mode: Tls = Tls.UNSPECIFIED
    has_separate_mode: bool = False
    tls_doubt: str = ""

    def with_doubts(self, *doubts: Unsupported) -> Server:
        """Return the server with further reasons to send no password over any connection."""
        found = [own._replace(unsupported=own.unsupported + doubts) for own in self.connections]
        return self._replace(connections=found)


def has_login(connection: Connection) -> bool:
    """Return True if the settings show how to log in, or which primary the sentinels watch."""
    return bool(connection.sources.password or connection.primary_name)


def server_in(index: ServerIndex, key: Key, environment: Mapping[str, str]) -> Server:
    """Return the server in a setting that has addresses. Raises UsageError and Skip.

    `environment` may contain the variables of libpq.
    """
    addresses, value = index.addresses(key), index.settings.values[key.name]
    if len({address.service for address in addresses if not address.is_assumed}) > 1:
        raise Skip("one login cannot be for several kinds of servers")
    if kind_of(value).format is Format.BARE and "://" not in value:
        found = _for_hosts(key, addresses, environment)
        connections = [_with_path(connection, value) for connection in found]
        own_mode = Tls.UNSPECIFIED
    elif connections := _for_readings(reader.readings_of(Text(value), environment), addresses):
        own_mode = min(map(_own_mode, connections))
    else:
        texts = [text.outline for text in reader.brokers_in(Text(value))] or strings_in(value)
        connections = [_for_string(text, addresses, environment) for text in texts]
        own_mode = min(map(_own_mode, connections))
    connections = [_with_partners(index, key, connection) for connection in connections]
    connections = [with_tls(index.settings, key, connection) for connection in connections]
    separate = tls.settings_of(index.settings, key, is_string=not connections[0].is_inferred)
    follows_libpq = kind_of(value).format not in (Format.JDBC, Format.R2DBC, Format.DOTNET)
    has_libpq_mode = follows_libpq and bool(environment.get("PGSSLMODE"))
    has_mode = has_libpq_mode or any(map(tls.names_mode, separate))
    return Server(key.name, addresses, connections, own_mode, has_mode)


def _own_mode(connection: Connection) -> Tls:
    return Tls.UNSPECIFIED if connection.demands.is_inherited else connection.demands.tls


def _for_hosts(
    key: Key, addresses: list[Address], environment: Mapping[str, str]
) -> list[Connection]:
    """Return a connection for each service that may be at some hosts."""
    if key.category is Category.DATABASE:
        addresses = _or_usual_databases(addresses)
    connections = []
    for service in dict.fromkeys(address.service for address in addresses):
        own = [address for address in addresses if address.service is service]
        if kind := _reader_for(own[0]):
            connections.append(_with_reader(Parts(kind), own, environment))
        else:
            connections.append(_without_reader(own))
    # If MySQL may be there instead of PostgreSQL, it must not evade PGSSLMODE.
    first, *others = connections
    return [first, *(other._replace(demands=first.demands) for other in others)]


def _with_path(connection: Connection, value: str) -> Connection:
    """Return a connection to PostgreSQL or MySQL with the database in `db:3306/shop`.

    A parameter such as `createDatabaseIfNotExist` may choose another database, or create this one.
    """
    path = re.fullmatch(r"[^/?]+:\d+/([\w-]+)(\?.*)?", value)
    has_doubt = re.search(r"(?i)\?.*(database|dbname)", value)
    if path and not has_doubt and service_named(connection.scheme) in USUAL_DATABASES:
        return connection._replace(database=path[1])
    return connection


def _for_readings(readings: list[Connection], addresses: list[Address]) -> list[Connection]:
    """Return those readings of a string whose service may be at its addresses."""
    connections = []
    for reading in readings:
        service = service_named(reading.scheme)
        if own := [found for found in _or_usual_databases(addresses) if found.service is service]:
            connections.append(_inferred(reading, own))
    return connections


def _or_usual_databases(addresses: list[Address]) -> list[Address]:
    """Return PostgreSQL and MySQL at each address, unless something shows the service."""
    if any(address.service for address in addresses):
        return addresses
    return [usual for address in addresses for usual in assuming(address, *USUAL_DATABASES)]


def _for_string(text: str, addresses: list[Address], environment: Mapping[str, str]) -> Connection:
    """Return the connection for one URL or connection string. Raises UsageError and Skip."""
    kind = kind_of(text)
    after_login = text.removeprefix(kind.prefix).rpartition("@")[2]
    if kind.format is Format.URL and not kind.service and re.search(_ENDPOINT, after_login):
        raise Skip("it is a request, and not the address of a server")
    is_general = kind.scheme in GENERAL_SCHEMES
    if is_general and (of_service := _reader_for(addresses[0])):
        parts = reader.split_general_url(Text(text), of_service)
        return _with_reader(parts, _at(map(read_host, parts.hosts), addresses), environment)
    connection = reader.read(Text(text), environment)
    # In JSON or a list of options, all text before the first URL passes for its scheme.
    if not re.fullmatch(r"[\w+-]+", connection.scheme):
        raise Skip(_LONGER_VALUE)
    own = _at(connection.hosts, addresses)
    if is_general or not _can_log_in_at(own[0]):
        return _without_reader(own, connection.user, connection.password)
    service = own[0].service
    if service and service.probe and kind.scheme in (*service.nicknames, *service.products):
        # Some library reads `rabbit://`, but the gate does not know by which rules.
        unknown = doubt(f"the gate does not know the URLs that start with {kind.scheme}://")
        return _without_reader(own, connection.user, connection.password)._replace(
            unsupported=(unknown,)
        )
    return connection


def _at(hosts: Iterable[Host], addresses: list[Address]) -> list[Address]:
    """Return the addresses of a setting that belong to one of its strings. Raises Skip."""
    places = {(one_spelling(name), port) for name, port in hosts}
    own = [address for address in addresses if places & {address.place, (address.host, None)}]
    if not own:
        raise Skip(_LONGER_VALUE)
    return own


def _can_log_in_at(address: Address) -> bool:
    """Return False for ClickHouse's native port, and for a scheme that only other tools have."""
    return not (address.is_native_port or (address.service and address.service.substitutes))


def _reader_for(address: Address) -> Kind | None:
    """Return the kind of URL for an address, if the gate finds logins for its service."""
    name = address.service.name if address.service else ""
    has_login_rules = name in (*LOGIN_RULES, "sentinel")
    return Kind(Format.URL, name) if has_login_rules and _can_log_in_at(address) else None


def _with_reader(
    parts: Parts, addresses: list[Address], environment: Mapping[str, str]
) -> Connection:
    """Return the connection as the service's reader, which knows its parameters, understands it."""
    hosts = tuple(host_port(address.host, address.port or 0) for address in addresses)
    return _inferred(reader.interpret(parts._replace(hosts=hosts), environment), addresses)


def _without_reader(
    addresses: list[Address], user: str = "", password: Password = NO_PASSWORD
) -> Connection:
    """Return the anonymous connection, with the credentials unless it only checks a port."""
    connection = connection_to(addresses[0]._replace(uses_tls=False))
    if connection.scheme:
        connection = connection._replace(user=user, password=password)
    return _inferred(connection, addresses)


def _inferred(connection: Connection, addresses: list[Address]) -> Connection:
    """Return a connection at the addresses of one service, with the TLS that these imply."""
    scheme, demands = connection.scheme, connection.demands
    if addresses[0].uses_tls or _has_tls_port(addresses[0]):
        scheme, demands = scheme_over_tls(scheme), demands.with_more(Demands(Tls.VERIFIED))
    elif addresses[0].is_http and demands.tls is Tls.UNSPECIFIED:
        demands = Demands(Tls.OFF)
    return connection._replace(
        scheme=scheme,
        hosts=tuple(Host(*address.place) for address in addresses),
        # libpq's password belongs to `PGHOST`.
        password_variable="",
        demands=demands,
        is_inferred=True,
    )


def _has_tls_port(address: Address) -> bool:
    """Return True if only the port shows TLS, as 5671 does for RabbitMQ."""
    service = address.service
    if service is None or address.is_http:
        return False
    if service.serves_http:
        return address.port == default_port("https")
    return service.tls is not None and address.port == service.tls.port


def _with_partners(index: ServerIndex, key: Key, own: Connection) -> Connection:
    """Return the connection from a setting's value, with the fields that its partners supply."""
    found = supplement(index, key, own)
    login, sentinels, sources = found.login, found.sentinels, found.sources
    user, password = own.user or login.user.value, own.password or login.password
    database_name = own.database or found.database.value
    primary_name = own.primary_name or sentinels.primary.value
    parameters = {"authSource": found.auth_source.value} if found.auth_source.source else {}
    # A demand such as `?targetServerType=` needed only a user.
    supplied = (Remedy.USER,) if sources.user and sources.password else ()
    unsupported = [setting for setting in own.unsupported if setting.unless not in supplied]
    unsupported += (*sentinels.doubts, *login.doubts)
    if sources.password or primary_name:
        unsupported += _placeholders(index.settings, sources, user, password, database_name)
    return own._replace(
        user=user,
        password=password,
        password_file=login.password_file,
        database=database_name,
        query="&".join(filter(None, (own.query, urlencode(parameters, errors="replace")))),
        primary_name=primary_name,
        sentinel_user=own.sentinel_user or sentinels.user.value,
        sentinel_password=own.sentinel_password or Password(sentinels.password.value),
        sources=sources,
        unsupported=tuple(unsupported),
    )


def _placeholders(
    settings: Settings, sources: Sources, user: str, password: Password, database: str
) -> Iterator[Unsupported]:
    """Yield a doubt for each field that the application may change before it logs in."""
    fields = (
        ("user", user, sources.user, Remedy.USER),
        ("password", password.reveal(), sources.password, Remedy.PASSWORD),
        ("database", database, sources.database, Remedy.DATABASE),
    )
    for field, text, source, remedy in fields:
        # The reader of a file has removed all quotes that are not a part of the value.
        is_variable = (source or sources.address[0]) in settings.variables
        if is_placeholder(text, is_variable=is_variable) or (is_quoted(text) and is_variable):
            yield doubt(f"the {field} is in quotes, or is only a placeholder", remedy)


def with_tls(settings: Settings, key: Key, own: Connection) -> Connection:
    """Return a connection with the demands of its separate TLS settings."""
    own_settings = tls.settings_of(settings, key, is_string=not own.is_inferred)
    found = tls.interpret(own_settings, own.demands.tls)
    if not (found.names or found.unknown):
        return own
    connection = own._replace(
        scheme=scheme_over_tls(own.scheme),
        demands=own.demands.with_more(found.demands),
        sources=own.sources._replace(tls=found.names),
    )
    if found.contradiction:
        on, off = map(shown, found.contradiction)
        problem = f"{on} turns TLS on, but {off} turns it off"
        return with_tls_doubt(
            connection, f"{on} turns TLS both on and off" if on == off else problem
        )
    if found.unknown:
        problem = f"the gate does not understand the TLS setting {shown(found.unknown[0])}"
        return with_tls_doubt(connection, problem)
    return connection


def with_tls_doubt(connection: Connection, problem: str) -> Connection:
    """Return a connection that needs a TLS option. Only that option can make it verify less."""
    return connection._replace(
        scheme=scheme_over_tls(connection.scheme),
        demands=connection.demands.with_more(Demands(Tls.VERIFIED)),
        unsupported=(*connection.unsupported, doubt(problem, Remedy.TLS_MODE)),
    )
