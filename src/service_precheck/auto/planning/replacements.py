"""Decide what replaces a guess: a target that the user has written, or a list with its host."""

from collections.abc import Iterable, Iterator

from service_precheck.connections.demands import Demands, Tls
from service_precheck.discovery.for_auto import MAX_SETTINGS, parts_of
from service_precheck.discovery.logins.connection import Server
from service_precheck.discovery.servers.addresses import Place
from service_precheck.discovery.servers.search import Guess
from service_precheck.discovery.settings.values import shown
from service_precheck.discovery.tls_doubts.same_server import ConnectionIndex
from service_precheck.net.addresses import one_spelling
from service_precheck.targets.auto import LOGIN
from service_precheck.targets.common_options import OPTIONAL
from service_precheck.targets.groups import Node, leaves, skippable_leaves
from service_precheck.targets.options.security import INSECURE, VERIFY_CA, wants_tls
from service_precheck.targets.target import Target

from .writers import marks_replica

LISTED = "another setting lists this host among its alternatives"


def replaced_by(node: Node, auto: Target, index: ConnectionIndex) -> Iterator[Place | str]:
    """Yield the servers or the settings that a written target takes away, even with a login.

    A target without credentials never replaces a login, unless it says that the application may
    start without the server.
    """
    dispensable = list(leaves(node) if node[OPTIONAL] else skippable_leaves(node))
    for target in leaves(node):
        if auto[LOGIN] and target.settings:
            # Other settings may name further users or databases on the same server.
            names, has_password = target.settings, target.has_password()
            parts = parts_of(index, names[0], target.login_user, has_password=has_password)
            yield from (*names, *map(shown, parts))
        elif target.has_credentials() or target in dispensable:
            yield from places_of(target)


def places_of(target: Target) -> list[Place]:
    """Return each host with its port, as discovery spells them."""
    return [(one_spelling(host), port) for host, port in target.hosts]


def with_doubt_from(written: Iterable[Target], server: Server) -> Server:
    """Return a server that gets no password if a written target for it demands more."""
    for target in written:
        demands = _demands_of(target)
        if not all(_meets(connection.demands, demands) for connection in server.connections):
            doubt = f"the target {target.name} demands more security than its settings"
            return server._replace(tls_doubt=server.tls_doubt or doubt)
    return server


def _demands_of(target: Target) -> Demands:
    """Return the conditions that a server must meet for a target, of any scheme."""
    tls = Tls.UNSPECIFIED
    if target.is_set(INSECURE):
        tls = Tls.ENCRYPTED
    elif wants_tls(target) or target.scheme.name == "tls":
        tls = Tls.VERIFIED_CA if target.is_set(VERIFY_CA) else Tls.VERIFIED
    options = dict(target.given)
    return Demands(
        tls,
        ca=str(options.get("ca", "")),
        server_name=str(options.get("server-name", "")),
        tls_1_3=options.get("min-tls") == "1.3",
        channel_binding=bool(options.get("channel-binding")),
        login_methods=tuple(str(value) for name, value in target.given if name == "require-auth"),
        key_retrieval=not options.get("no-key-retrieval"),
    )


def _meets(own: Demands, written: Demands) -> bool:
    return own.meets(written) and written.server_name in ("", own.server_name)


def is_listed(guess: Guess, guesses: list[Guess], index: ConnectionIndex) -> bool:
    """Return True for `DB_HOST=a` beside `DB_URL=postgres://a,b`, which outlasts a failover."""
    values = index.settings.values
    lists = (other for other in guesses if _is_member(guess, other))
    has_url = any("://" in values[name] for name in guess.settings)
    return not has_url and any(_has_same_use(guess, other, index) for other in lists)


def _is_member(guess: Guess, other: Guess) -> bool:
    if guess.addresses[0].is_assumed:
        return guess.hosts < other.hosts and not guess.places.isdisjoint(other.places)
    return guess.places < other.places


def _has_same_use(member: Guess, other: Guess, index: ConnectionIndex) -> bool:
    """Return False if the list is for another user, or if only its name marks a replica."""
    own_users, other_users = users_of(member, index), users_of(other, index)
    if own_users and other_users and own_users.isdisjoint(other_users):
        return False
    return all(map(marks_replica, member.settings)) or not all(map(marks_replica, other.settings))


def users_of(guess: Guess, index: ConnectionIndex) -> set[str]:
    """Return the users that the settings have for a server."""
    names = guess.settings[:MAX_SETTINGS]
    return {found.connection.user for name in names for found in index.in_setting(name)} - {""}
