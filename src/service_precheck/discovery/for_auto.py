"""Choose the logins of `auto`. Several settings may name the same server."""

from collections.abc import Callable, Iterator
from contextlib import suppress
from functools import partial
from itertools import product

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
from .settings.placeholders import is_placeholder
from .settings.prefixes import prefixes_of
from .settings.values import Settings, shown
from .tls_doubts.rules import MAX_COMPARED_SETTINGS, server_with_doubt
from .tls_doubts.same_server import ConnectionIndex, Mention

# If more settings name one server, the others do not count for its login.
MAX_SETTINGS = 20


def logins_for(
    index: ConnectionIndex, guess: Guess, guesses: list[Guess]
) -> list[tuple[Guess, Server]]:
    """Return the logins to one of the guesses of `auto`: one for each user and database.

    Each comes with its share of the guess's settings.
    """
    may_be_trusted = partial(_may_be_trusted, settings=index.settings)
    servers = _logins(index, guess, has_login) or _logins(index, guess, may_be_trusted)[:1]
    if not servers:
        return []
    neighbours = [other for other in guesses if other != guess and other.places & guess.places]
    doubts = tuple(_conflicts([server.connections[0] for server in servers]))
    doubts = doubts or tuple(_conflicts_with(neighbours, servers, index))[:1]
    best, *others = sorted(_preferring_strings(servers), key=_rank, reverse=True)
    if _borrows_password(best.connections[0]) and (neighbours or _has_others(index.servers, guess)):
        doubts += (doubt("PGPASSWORD could belong to another server", Remedy.SETTING),)
    if doubts:
        return [(guess, best.with_doubts(*doubts))]
    chosen = [best]
    for server in filter(_is_complete, others):
        if not any(_adds_nothing(server, other, guess) for other in chosen):
            chosen.append(server)
    taken = {server.setting for server in chosen[1:]}
    rest = tuple(name for name in guess.settings if name not in taken)
    shares = [(guess._replace(settings=(server.setting,)), server) for server in chosen[1:]]
    return [(guess._replace(settings=rest), best), *shares]


def _adds_nothing(server: Server, other: Server, guess: Guess) -> bool:
    """Return True if a login has neither another account nor another database."""
    own, chosen = server.connections[0], other.connections[0]
    if _has_own_account(own) and _has_own_account(chosen) and _user(own) != _user(chosen):
        return False
    # Redis always has its numbered databases.
    return guess.is_cache or own.database in ("", chosen.database)


def _user(connection: Connection) -> str:
    """Return the name of the account. Redis calls the one without a name `default`."""
    return connection.user or ("default" if connection.scheme.startswith("redis") else "")


def _has_own_account(connection: Connection) -> bool:
    """Return True for a driver's string that contains its password, and any user that it has."""
    sources = connection.sources
    has_own_password = bool(connection.password) and sources.password in sources.address
    return has_own_password and not (connection.is_inferred or sources.user)


def _may_be_trusted(connection: Connection, settings: Settings) -> bool:
    """Return True for `postgres://app@db/shop`. Trying it without a password locks no account."""
    names = (connection.user, connection.database)
    is_variable = all(name in settings.variables for name in connection.sources.names)
    has_placeholder = any(is_placeholder(name, is_variable=is_variable) for name in names)
    is_plain = not (connection.is_inferred or has_placeholder)
    is_usable = is_plain and bool(connection.user) and not connection.unsupported
    return is_usable and connection.scheme == "postgresql"


def parts_of(index: ConnectionIndex, url: str, user: str, *, has_password: bool) -> Iterator[str]:
    """Yield the host variables that add nothing to a login with the string in the setting `url`.

    Many charts set `DB_HOST` only to build `DATABASE_URL` from it.
    """
    strings = [mention for mention in index.in_setting(url) if not mention.is_host_variable]
    for name in index.near(strings)[:MAX_COMPARED_SETTINGS]:
        for host in index.in_setting(name):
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


def _logins(
    index: ConnectionIndex, guess: Guess, can_log_in: Callable[[Connection], bool]
) -> list[Server]:
    """Return a server for each setting of a guess that has such a connection."""
    servers = []
    for name in guess.settings[:MAX_SETTINGS]:
        with suppress(Skip, UsageError):
            server = server_with_doubt(index, key_named(name))
            at_guess = (_at(guess, connection) for connection in server.connections)
            if connections := [found for found in at_guess if found.hosts and can_log_in(found)]:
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
    """Yield a doubt if the application may use only one of several logins to a server."""
    names = " and ".join(shown(connection.sources.address[0]) for connection in connections)
    accounts = {(_user(connection), connection.password) for connection in connections}
    has_one_password_per_user = len(accounts) == len({user for user, _ in accounts})
    if has_one_password_per_user and all(map(_has_own_account, connections)):
        return
    if len({connection.user for connection in connections if connection.user}) > 1:
        yield doubt(f"{names} have different users for this server", Remedy.SETTING)
    elif len({connection.password for connection in connections if connection.password}) > 1:
        yield doubt(f"{names} have different passwords for this server", Remedy.SETTING)


def _conflicts_with(
    neighbours: list[Guess], servers: list[Server], index: ConnectionIndex
) -> Iterator[Unsupported]:
    """Yield a doubt if a guess that shares a host has another password for the same user."""
    others = [login for guess in neighbours for login in _logins(index, guess, has_login)]
    for pair in product(servers, others):
        own, other = (server.connections[0] for server in pair)
        if _user(own) == _user(other):
            yield from _conflicts([own, other])
