"""Return the whole connection to which a setting belongs, with its login and its TLS settings.

There are three steps. `connections` reads the setting's own value, `partners` adds the credentials
and the database, and `tls` adds the separate demands. `Connection.sources` names every setting that
took part.
"""

import re
from collections.abc import Iterator, Mapping
from contextlib import suppress
from typing import NamedTuple

from service_precheck.catalogue.lookup import service_named, substitute_for
from service_precheck.catalogue.rows import Category, KnownService
from service_precheck.connections import reader
from service_precheck.connections.connection import Connection, Remedy, Sources, Unsupported
from service_precheck.connections.demands import Demands, Tls, may_demand
from service_precheck.connections.formats import url
from service_precheck.connections.formats.parts import Parts
from service_precheck.connections.hosts import Host
from service_precheck.connections.kinds import Format, Kind, kind_of
from service_precheck.connections.text import Text
from service_precheck.core.errors import UsageError
from service_precheck.net.addresses import host_port, one_spelling

from .guesses import Guess, connection_to
from .keys import Key, key_named, names_scheme
from .partners import SERVICES, Partners, doubt
from .servers import USUAL_DATABASES, assuming, servers_in
from .settings import Settings, shown
from .tls import tls_settings
from .values import GENERAL_SCHEMES, Address, Skip, strings_in

# If more settings name one server, the others do not count for its login.
MAX_SETTINGS = 20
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


def for_variable(
    values: Mapping[str, str], name: str, environment: Mapping[str, str]
) -> Server | None:
    """Return the server that a variable names, or None. `environment` has libpq's variables."""
    settings = Settings(values, named=name)
    if settings.values.get(name) != values[name]:
        # The application may not accept the quotes around the value.
        return None
    key = key_named(name)
    if _is_further_database(settings, key):
        key = key._replace(is_database=True)
    with suppress(Skip, UsageError):
        addresses = servers_in(settings, key)
        if not addresses:
            return _vault(settings, name)
        is_one = len({one.service for one in addresses if not one.is_assumed}) < 2
        if is_one and not any(map(_is_endpoint, addresses)):
            return _server(settings, key, addresses, environment)
    return None


def _is_further_database(settings: Settings, key: Key) -> bool:
    """Return True for `DB_ANALYTICS_HOST` beside `DB_HOST`, or beside its own password."""
    for end, word in enumerate(key.subject if key.says_host else (), 1):
        if word in ("db", "database"):
            partners = ("".join(key.subject[:end]) + "host", key.connection + "password")
            return bool(settings.named(partners))
    return False


def _is_endpoint(address: Address) -> bool:
    """Return True for an HTTP URL that a plain request checks better than we could."""
    service = address.service
    if not address.is_http or service is None or service.name in SERVICES:
        return False
    return address.has_path or not service.probe


def _vault(settings: Settings, name: str) -> Server | None:
    """Return the catalogue's check for `VAULT_ADDR`. Raises UsageError."""
    key, substitute = key_named(name), substitute_for("vault")
    assert substitute
    if not names_scheme(name, "vault") or kind_of(settings.values[name]).scheme[:4] != "http":
        return None
    written = reader.read(Text(settings.values[name]), {})
    # Other products have a vault, too.
    is_vault = key.ending.startswith("addr") or written.hosts[0].port == substitute.port
    if not is_vault or written.path.strip("/") or written.query:
        return None
    check = reader.read(Text(substitute.form.format("vault")), {})
    connection = written._replace(path=check.path, query=check.query, sources=Sources((name,)))
    if written.scheme == "https":
        connection = _with_tls(settings, key, connection._replace(demands=Demands(Tls.VERIFIED)))
    return Server(name, [], [connection._replace(unsupported=written.unsupported)])


def for_guess(settings: Settings, guess: Guess) -> list[tuple[Guess, Server]]:
    """Return the logins to a server that `auto` has found: none, or one for each database.

    Each comes with its share of the guess's settings.
    """
    servers = _logins(settings, guess)
    if not servers:
        return []
    doubts = tuple(_conflicts([server.connections[0] for server in servers]))
    best, *others = sorted(_without_parts(servers), key=_care, reverse=True)
    if _borrows_password(best.connections[0]) and _has_others(settings, guess):
        doubts += (doubt("PGPASSWORD could belong to another server", Remedy.SETTING),)
    if doubts:
        doubtful = [one._replace(unsupported=one.unsupported + doubts) for one in best.connections]
        return [(guess, best._replace(connections=doubtful))]
    # Redis always has its numbered databases.
    by_database = {best.connections[0].database: best}
    for server in () if guess.is_cache else others:
        if server.connections[0].database and _is_complete(server):
            by_database.setdefault(server.connections[0].database, server)
    further = [server for server in by_database.values() if server is not best]
    rest = tuple(name for name in guess.settings if name not in {one.setting for one in further})
    shares = [(guess._replace(settings=(server.setting,)), server) for server in further]
    return [(guess._replace(settings=rest), best), *shares]


def _logins(settings: Settings, guess: Guess) -> list[Server]:
    """Return a server for each setting of a guess that has a login."""
    servers = []
    for name in guess.settings[:MAX_SETTINGS]:
        with suppress(Skip, UsageError):
            key = key_named(name)
            server = _server(settings, key, servers_in(settings, key), settings.exact)
            at_guess = (_at(guess, connection) for connection in server.connections)
            if connections := [one for one in at_guess if one.hosts and has_login(one)]:
                servers.append(Server(name, guess.addresses, connections))
    return servers


def _borrows_password(connection: Connection) -> bool:
    """Return True for a URL that gets PGPASSWORD, which libpq would send to any server."""
    return connection.sources.password == connection.password_variable != ""


def _has_others(settings: Settings, guess: Guess) -> bool:
    """Return True if the settings name another server of the same kind."""
    for name in settings.values:
        with suppress(Skip):
            for address in servers_in(settings, key_named(name)):
                is_other = (address.host, address.port) not in guess.places
                if is_other and address.service is guess.addresses[0].service:
                    return True
    return False


def has_login(connection: Connection) -> bool:
    """Return True if the settings show how to log in, or which primary the sentinels watch."""
    return bool(connection.sources.password or connection.primary_name)


def _at(guess: Guess, connection: Connection) -> Connection:
    """Return a connection without the hosts that `#ignore=` or another setting rules out."""

    def is_guessed(host: Host) -> bool:
        places = (place for place in guess.places if place[0] == one_spelling(host.name))
        return any(host.port in (None, port) for _, port in places)

    return connection._replace(hosts=tuple(filter(is_guessed, connection.hosts)))


def _without_parts(servers: list[Server]) -> list[Server]:
    """Leave out `DB_HOST` beside `DB_URL`, which says the same more exactly."""
    strings = [server for server in servers if not server.connections[0].is_inferred]
    prefixes = {key_named(server.setting).prefixes.shared for server in strings}
    return strings + [
        one for one in servers if key_named(one.setting).prefixes.shared not in prefixes
    ]


def _is_complete(server: Server) -> bool:
    """Return False if the user or the password is in doubt."""
    remedies = {setting.unless for setting in server.connections[0].unsupported}
    return remedies.isdisjoint((Remedy.USER, Remedy.PASSWORD))


def _care(server: Server) -> tuple[bool, bool, Tls, bool]:
    """Return a rank for the logins to one server. The strictest complete one has the highest."""
    first = server.connections[0]
    may_demand_more = bool(first.unsupported) or any(may_demand(*one[:2]) for one in first.unknown)
    return _is_complete(server), may_demand_more, first.demands.tls, bool(first.database)


def _conflicts(connections: list[Connection]) -> Iterator[Unsupported]:
    """Yield a doubt if some connections to one server have different logins."""
    names = " and ".join(shown(connection.sources.address[0]) for connection in connections)
    if len({connection.user for connection in connections if connection.user}) > 1:
        yield doubt(f"{names} have different users for this server", Remedy.SETTING)
    elif len({connection.password for connection in connections if connection.password}) > 1:
        yield doubt(f"{names} have different passwords for this server", Remedy.SETTING)


def _server(
    settings: Settings, key: Key, addresses: list[Address], environment: Mapping[str, str]
) -> Server:
    """Return the connections for a setting that has these addresses. Raises UsageError."""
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
    if not own or not connection.scheme:
        raise Skip("the value contains more than this string")
    if re.search(_ENDPOINT, f"{connection.path}?{connection.query}"):
        raise Skip("it is a request, and not the address of a server")
    service = own[0].service
    if connection.scheme in GENERAL_SCHEMES or (service and not _has_login_at(own[0])):
        return _inferred(own, text, environment)
    return connection


def _has_login_at(address: Address) -> bool:
    """Return False for ClickHouse's native port, and for a scheme that only other tools have."""
    service = address.service
    assert service
    is_native = service.native and address.port in service.native.ports
    return not is_native and not service.substitutes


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
    tls_port = service and (443 if service.serves_http else service.tls and service.tls.port)
    if first.uses_tls or (first.port == tls_port and not first.is_http):
        return _demanding(found, Demands(Tls.VERIFIED))
    return found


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
    return _with_tls(settings, key, connection._replace(unsupported=unsupported))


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


def _with_tls(settings: Settings, key: Key, connection: Connection) -> Connection:
    """Return a connection with the separate TLS settings. They never weaken its own."""
    found = tls_settings(settings, key, None if connection.is_inferred else connection.demands)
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
