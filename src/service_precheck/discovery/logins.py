"""Return the whole connection to which a setting belongs, with its login and its TLS settings.

There are three steps. `connections` reads the setting's own value, `partners` adds the credentials
and the database, and `tls` adds the separate demands. `Connection.sources` names every setting that
took part.
"""

import re
from collections.abc import Iterator, Mapping
from typing import NamedTuple

from service_precheck.catalogue.lookup import default_port, service_named
from service_precheck.catalogue.rows import Category, KnownService
from service_precheck.connections import reader
from service_precheck.connections.connection import Connection, Remedy, Sources, Unsupported
from service_precheck.connections.demands import Demands, Tls
from service_precheck.connections.formats import url
from service_precheck.connections.formats.parts import Parts
from service_precheck.connections.hosts import Host
from service_precheck.connections.kinds import Format, Kind, kind_of
from service_precheck.connections.text import Text
from service_precheck.net.addresses import host_port, one_spelling

from . import tls
from .guesses import connection_to
from .keys import Key
from .partners import SERVICES, Partners, doubt
from .servers import USUAL_DATABASES, assuming
from .settings import Settings, shown
from .values import GENERAL_SCHEMES, Address, Skip, strings_in

# Quotes, placeholders such as `${DB_PASSWORD}`, and secrets that something else must decrypt.
_UNFINISHED = (
    r"""".*"|'.*'|.*\$\{\w.*\}.*|\$\(.*\)|\$[A-Z][A-Z_]+|<%.*%>|\{\{.*\}\}|%env\(.*\)%"""
    r"|ENC\(.*\)|\{cipher\}.*|vault:.*#.*"
)
# The health checks and the queries of Elasticsearch and ClickHouse.
_ENDPOINT = r"/_|/ping\b|/replicas_status\b|[?&]query="


class Server(NamedTuple):
    """The addresses in a setting, and the connections to them, of which one must work."""

    setting: str
    addresses: list[Address]
    connections: list[Connection]


def has_login(connection: Connection) -> bool:
    """Return True if the settings show how to log in, or which primary the sentinels watch."""
    return bool(connection.sources.password or connection.primary_name)


def server_in(
    settings: Settings, key: Key, addresses: list[Address], environment: Mapping[str, str]
) -> Server:
    """Return the connections for a setting that has these addresses. Raises UsageError and Skip."""
    if len({address.service for address in addresses if not address.is_assumed}) > 1:
        raise Skip("one login cannot be for several kinds of servers")
    name, value = key.name, settings.values[key.name]
    if kind_of(value).format is Format.BARE and "://" not in value:
        found = _for_hosts(key, addresses, environment)
    else:
        texts = [text.outline for text in reader.brokers_in(Text(value))] or strings_in(value)
        found = [_for_string(text, addresses, environment) for text in texts]
    sources = Sources((name, *addresses[0].partners))
    completed = [_complete(settings, key, one._replace(sources=sources)) for one in found]
    return Server(name, addresses, completed)


def _for_hosts(
    key: Key, addresses: list[Address], environment: Mapping[str, str]
) -> list[Connection]:
    """Return a connection for each service that may be at some hosts."""
    if key.category is Category.DATABASE and not any(one.service for one in addresses):
        addresses = [one for address in addresses for one in assuming(address, *USUAL_DATABASES)]
    services = dict.fromkeys(address.service for address in addresses)
    first, *others = (
        _inferred([one for one in addresses if one.service is service], "", environment)
        for service in services
    )
    # If MySQL may be there instead of PostgreSQL, it must not evade PGSSLMODE.
    return [first, *(other._replace(demands=first.demands) for other in others)]


def _for_string(text: str, addresses: list[Address], environment: Mapping[str, str]) -> Connection:
    """Return the connection for one URL or connection string. Raises UsageError and Skip."""
    connection = reader.read(Text(text), environment)
    hosts = {(one_spelling(host.name), host.port) for host in connection.hosts}
    own = [one for one in addresses if hosts & {(one.host, one.port), (one.host, None)}]
    # In JSON or a list of options, all text before the first URL passes for its scheme.
    if not own or not re.fullmatch(r"[\w+-]+", connection.scheme):
        raise Skip("the value contains more than this string")
    if re.search(_ENDPOINT, f"{connection.path}?{connection.query}"):
        raise Skip("it is a request, and not the address of a server")
    service = own[0].service
    if connection.scheme in GENERAL_SCHEMES or (service and not _has_login_at(own[0])):
        return _inferred(own, text, environment)
    return connection


def _has_login_at(address: Address) -> bool:
    """Return False for ClickHouse's native port, and for a scheme that only other tools have."""
    assert address.service
    return not address.is_native_port and not address.service.substitutes


def _inferred(addresses: list[Address], text: str, environment: Mapping[str, str]) -> Connection:
    """Return the connection for the hosts of one service. `text` may be their general URL."""
    first, service = addresses[0], addresses[0].service
    hosts = tuple(Host(address.host, address.port) for address in addresses)
    if service and service.name in (*SERVICES, "sentinel") and _has_login_at(first):
        # The reader knows the service's parameters, and libpq's variables.
        kind = Kind(Format.URL, service.name)
        parts = url.split(Text(text.partition("://")[2]), kind) if text else Parts(kind)
        found = reader.interpret(
            parts._replace(hosts=tuple(host_port(one.host, one.port or 0) for one in addresses)),
            environment,
        )
        # libpq's password belongs to `PGHOST`.
        found = found._replace(password_variable="")
    else:
        found = connection_to(first._replace(uses_tls=False))
        if text and found.scheme:
            written = reader.read(Text(text), {})
            found = found._replace(user=written.user, password=written.password)
    found = found._replace(hosts=hosts, is_inferred=True)
    if first.uses_tls or _has_tls_port(first):
        return _demanding(found, Demands(Tls.VERIFIED))
    if first.is_http and not found.demands.tls:
        return found._replace(demands=Demands(Tls.OFF))
    return found


def _has_tls_port(address: Address) -> bool:
    """Return True if only the port shows TLS, as 5671 does for RabbitMQ."""
    service = address.service
    if service is None or address.is_http:
        return False
    if service.serves_http:
        return address.port == default_port("https")
    return service.tls is not None and address.port == service.tls.port


def _complete(settings: Settings, key: Key, connection: Connection) -> Connection:
    """Return a connection with the fields from its partners."""
    service = _service_of(connection)
    known = service and SERVICES.get(service.name)
    # For other services, a user alone may be a token.
    if connection.password or connection.default_password or (connection.user and not known):
        connection = connection._replace(sources=connection.sources._replace(password=key.name))
    if known:
        connection = Partners(settings, key).complete(connection, known)
    if connection.password_variable and connection.user:
        connection = _with_libpq_password(settings, connection)
    unsupported = (*connection.unsupported, *_unfinished_fields(connection))
    return with_tls(settings, key, connection._replace(unsupported=unsupported))


def _unfinished_fields(connection: Connection) -> Iterator[Unsupported]:
    """Yield a doubt for each field that the application may change before it logs in."""
    fields = (
        ("user", connection.user, Remedy.USER),
        ("password", connection.password.reveal(), Remedy.PASSWORD),
        ("database", connection.database, Remedy.DATABASE),
    )
    for field, text, remedy in fields:
        if has_login(connection) and re.fullmatch(_UNFINISHED, text):
            yield doubt(f"the {field} is in quotes, or is only a placeholder", remedy)


def _with_libpq_password(settings: Settings, connection: Connection) -> Connection:
    """Let a URL without a password use PGPASSWORD, unless that is for another server."""
    if connection.password or connection.password_file:
        return connection
    sources = connection.sources._replace(password=connection.password_variable)
    host, user = settings.values.get("PGHOST"), settings.values.get("PGUSER")
    hosts = {one_spelling(one.name) for one in connection.hosts}
    if (not host or one_spelling(host) in hosts) and user in (None, "", connection.user):
        return connection._replace(sources=sources)
    unclear = doubt("PGPASSWORD belongs to another server or user", Remedy.PASSWORD)
    return connection._replace(sources=sources, unsupported=(*connection.unsupported, unclear))


def with_tls(settings: Settings, key: Key, connection: Connection) -> Connection:
    """Return a connection with the separate TLS settings. They never weaken its own."""
    found = tls.interpret(
        tls.settings_of(settings, key, is_string=not connection.is_inferred), connection.demands.tls
    )
    demands = found.demands
    if found.unknown:
        problem = f"the gate does not understand the TLS setting {shown(found.unknown[0])}"
        unsupported = (*connection.unsupported, doubt(problem, Remedy.TLS_MODE))
        connection = connection._replace(unsupported=unsupported)
        demands = demands._replace(tls=Tls.VERIFIED)
    elif not found.names:
        return connection
    sources = connection.sources._replace(others=connection.sources.others + found.names)
    return _demanding(connection._replace(sources=sources), demands)


def _demanding(connection: Connection, more: Demands) -> Connection:
    """Return a connection that has further demands, and the scheme for TLS if there is one."""
    own, service = connection.demands, _service_of(connection)
    demands = own._replace(
        tls=max(own.tls, more.tls),
        ca=own.ca or more.ca,
        cert=own.cert or more.cert,
        key=own.key if own.cert else more.key,
    )
    scheme = service.tls.name if service and service.tls else connection.scheme
    return connection._replace(scheme=scheme, demands=demands)


def _service_of(connection: Connection) -> KnownService | None:
    return service_named(connection.scheme)
