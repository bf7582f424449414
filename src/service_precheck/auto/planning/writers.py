"""Judge from the settings whether the application writes to a server that `auto` has found."""

import re
from collections.abc import Mapping
from enum import Enum, auto

from service_precheck.discovery.servers.search import Guess
from service_precheck.discovery.settings.names import key_named
from service_precheck.discovery.settings.prefixes import prefixes_of
from service_precheck.discovery.settings.words import (
    CATEGORIES,
    is_qualifier,
    product_named,
    words_in,
)
from service_precheck.targets.requirements import Must
from service_precheck.targets.target import Target

_READING = {
    *("read", "reader", "readers", "readonly", "readreplica", "ro", "replica", "replicas"),
    *("secondary", "slave", "slaves", "standby", "follower"),
}
_WRITING = {"write", "writer", "rw", "primary", "master"}
# As in Aurora's `shop.cluster-ro-x.rds.amazonaws.com`, or `shop.reader.postgres.database.azure.com`
_REPLICA_DOMAINS = ("cluster-ro-", "reader.")
# The parameters with which libpq, pgJDBC, MongoDB's drivers and others accept a replica
_ACCEPTS_REPLICA = (
    r"(?i)(target_session_attrs|targetServerType|readPreference)="
    r"(?!(any|read-write|master|primary)\b)"
    r"|read_?only(=|%3D)(on|true|1)"
)


class Writes(Enum):
    """Whether the application writes to a server, according to its settings."""

    NO = auto()
    # The setting has a special purpose, as in `REPORTS_DB_URL`, so it may name a replica.
    PERHAPS = auto()
    YES = auto()


def taking_writes(target: Target, users: set[str]) -> Target:
    """Return a target that must take writes. The settings have these `users` for its server."""
    must = {Must.TAKE_WRITES}
    # A user that only the gate has may be read-only.
    if target.scheme.name == "postgresql" and (not users or target.login_user in users):
        must.add(Must.LET_USER_WRITE)
        # The application may migrate as its other user.
        if len(users) <= 1:
            must.add(Must.HAVE_USABLE_DATABASE)
    return target.replace(must=target.must | must)


def writes_to(guess: Guess, values: Mapping[str, str]) -> Writes:
    """Return NO if the hosts or all settings mark a replica, and YES for the main setting."""
    if all(_is_replica_host(address.host) for address in guess.addresses):
        return Writes.NO
    writing = [name for name in guess.settings if not _is_for_reading(name, values[name])]
    if not writing:
        return Writes.NO
    return Writes.YES if any(map(_is_main_setting, writing)) else Writes.PERHAPS


def _is_replica_host(host: str) -> bool:
    """Return True for `db-ro`, and for a cloud's endpoint of replicas."""
    label, _, domain = host.partition(".")
    # CloudNativePG's Service `-r` leads to any member.
    return marks_replica(label) or label.endswith("-r") or domain.startswith(_REPLICA_DOMAINS)


def _is_for_reading(name: str, value: str) -> bool:
    return marks_replica(name) or bool("=" in value and re.search(_ACCEPTS_REPLICA, value))


def marks_replica(name: str) -> bool:
    """Return True for `DB_READ_HOST`, but not for `MONGO_REPLICA_SET_URL`, which has a primary."""
    words = words_in(name)
    return not _READING.isdisjoint(words) and _WRITING.isdisjoint(words) and "set" not in words


def _is_main_setting(name: str) -> bool:
    """Return True for `DATABASE_URL` and `SHOP_PRIMARY_HOST`, but not for `REPORTS_DB_URL`."""
    words = prefixes_of(key_named(name)).own
    return not _WRITING.isdisjoint(words) or all(
        word in CATEGORIES or product_named(word) or (is_qualifier(word) and word.isalpha())
        for word in words
    )
