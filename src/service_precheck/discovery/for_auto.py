"""Choose the logins of `auto#login`. Several settings may name the same server."""

from collections.abc import Iterator
from contextlib import suppress

from service_precheck.connections.connection import Connection, Remedy, Unsupported, doubt
from service_precheck.connections.demands import Tls
from service_precheck.connections.hosts import Host
from service_precheck.core.errors import UsageError
from service_precheck.net.addresses import one_spelling

from .logins.connection import Server, has_login
from .servers.addresses import Skip
from .servers.index import ServerIndex
from .servers.search import Guess
from .settings.names import key_named
from .settings.prefixes import prefixes_of
from .settings.values import shown
from .tls_doubts.rules import MAX_COMPARED_SETTINGS, server_with_doubt
from .tls_doubts.same_server import Mention, Mentions

# If more settings name one server, the others do not count for its login.
MAX_SETTINGS = 20


def logins_for(mentions: Mentions, guess: Guess) -> list[tuple[Guess, Server]]:
    """Return the logins to a server that `auto` has found: none, or one for each database.

    Each comes with its share of the guess's settings.
    """
    servers = _logins(mentions, guess)
    if not servers:
        return []
    doubts = tuple(_conflicts([server.connections[0] for server in servers]))
    best, *others = sorted(_preferring_strings(servers), key=_rank, reverse=True)
    if _borrows_password(best.connections[0]) and _has_others(mentions.index, guess):
        doubts += (doubt("PGPASSWORD could belong to another server", Remedy.SETTING),)
    if doubts:
        doubtful = [
            connection._replace(unsupported=connection.unsupported + doubts)
            for connection in best.connections
        ]
        return [(guess, best._replace(connections=doubtful))]
    # Redis always has its numbered databases.
    by_database = {best.connections[0].database: best}
    for server in () if guess.is_cache else others:
        if server.connections[0].database and _is_complete(server):
            by_database.setdefault(server.connections[0].database, server)
    further = [server for server in by_database.values() if server is not best]
    taken = {server.setting for server in further}
    rest = tuple(name for name in guess.settings if name not in taken)
    shares = [(guess._replace(settings=(server.setting,)), server) for server in further]
    return [(guess._replace(settings=rest), best), *shares]


def parts_of(mentions: Mentions, url: str, user: str, *, has_password: bool) -> Iterator[str]:
    """Yield the host variables that add nothing to a login with the string in the setting `url`.

    Many charts set `DB_HOST` only to build `DATABASE_URL` from it.
    """
    strings = [mention for mention in mentions.in_setting(url) if not mention.is_host_variable]
    for name in mentions.near(strings)[:MAX_COMPARED_SETTINGS]:
        for host in mentions.in_setting(name):
            is_same_user = host.connection.user in ("", user)
            has_further_login = has_login(host.connection) and not has_password
            is_part = host.is_host_variable and any(_is_at(host, string) for string in strings)
            if is_part and is_same_user and not has_further_login:
                yield name


def _is_at(host: Mention, string: Mention) -> bool:
    """Return True for `db` and `db.shop.svc`, but not for two domains or two ports."""
    return any(
        port == other_port and (f"{other}.".startswith(f"{name}.") or name.startswith(f"{other}."))
        for name, port in host.places
        for other, other_port in string.places
    )


def _logins(mentions: Mentions, guess: Guess) -> list[Server]:
    """Return a server for each setting of a guess that has a login."""
    servers = []
    for name in guess.settings[:MAX_SETTINGS]:
        with suppress(Skip, UsageError):
            server = server_with_doubt(mentions, key_named(name))
            at_guess = (_at(guess, connection) for connection in server.connections)
            if connections := [found for found in at_guess if found.hosts and has_login(found)]:
                servers.append(server._replace(addresses=guess.addresses, connections=connections))
    return servers


def _borrows_password(connection: Connection) -> bool:
    """Return True for a URL that gets PGPASSWORD, which libpq would send to any server."""
    variable = connection.password_variable
    return bool(variable) and connection.sources.password == variable


def _has_others(index: ServerIndex, guess: Guess) -> bool:
    """Return True if the settings name another server of the same kind."""
    addresses = (address for name in index.settings.values for address in index.readable(name))
    return any(
        address.service is guess.addresses[0].service and address.place not in guess.places
        for address in addresses
    )


def _at(guess: Guess, connection: Connection) -> Connection:
    """Return a connection without the hosts that `#ignore=` or another setting rules out."""

    def is_guessed(host: Host) -> bool:
        places = (place for place in guess.places if place[0] == one_spelling(host.name))
        return any(host.port in (None, port) for _, port in places)

    return connection._replace(hosts=tuple(filter(is_guessed, connection.hosts)))


def _preferring_strings(servers: list[Server]) -> list[Server]:
    """Leave out `DB_HOST` beside `DB_URL`, which says the same more exactly."""
    strings = [server for server in servers if not server.connections[0].is_inferred]
    prefixes = {prefixes_of(key_named(server.setting)).shared for server in strings}
    others = [
        server
        for server in servers
        if prefixes_of(key_named(server.setting)).shared not in prefixes
    ]
    return strings + others


def _is_complete(server: Server) -> bool:
    """Return False if the user or the password is in doubt."""
    remedies = {setting.unless for setting in server.connections[0].unsupported}
    return remedies.isdisjoint((Remedy.USER, Remedy.PASSWORD))


def _rank(server: Server) -> tuple[bool, bool, bool, Tls, bool]:
    """Return a rank for the logins to one server. One without a doubt meets the demands of all."""
    first = server.connections[0]
    is_complete, has_database = _is_complete(server), bool(first.database)
    return is_complete, not server.tls_doubt, not first.unsupported, first.demands.tls, has_database


def _conflicts(connections: list[Connection]) -> Iterator[Unsupported]:
    """Yield a doubt if some connections to one server have different logins."""
    names = " and ".join(shown(connection.sources.address[0]) for connection in connections)
    if len({connection.user for connection in connections if connection.user}) > 1:
        yield doubt(f"{names} have different users for this server", Remedy.SETTING)
    elif len({connection.password for connection in connections if connection.password}) > 1:
        yield doubt(f"{names} have different passwords for this server", Remedy.SETTING)
