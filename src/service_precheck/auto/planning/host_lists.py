"""Decide whether a list of hosts replaces a variable that names only one of them."""

from service_precheck.discovery.for_auto import MAX_SETTINGS
from service_precheck.discovery.servers.search import Guess
from service_precheck.discovery.tls_doubts.same_server import ConnectionIndex

from .writers import marks_replica

LISTED = "another setting lists this host among its alternatives"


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
