"""Decide which settings belong to the same connection as an address.

These settings are the address's *partners*, such as `DB_PASSWORD` and `DB_SSL` for `DB_HOST`. A
partner's name starts with one of the address's prefixes. An address has up to three:

| address | `own` | `shared` | `without_role` |
|---|---|---|---|
| `DB_HOST` | `DB` | `DB` | `DB` |
| `DB_JDBC_URL` | `DB_JDBC` | `DB` | `DB` |
| `DB_READ_JDBC_URL` | `DB_READ_JDBC` | `DB_READ` | `DB` |
| `DB_ANALYTICS_HOST` | `DB_ANALYTICS` | `DB_ANALYTICS` | `DB_ANALYTICS` |

**A new word in this module sends passwords to further servers.** The words in `words.py` only
decide whether a prefix names a backing service, so that `_ADDRESS_WORDS` can be left out.
"""

from collections.abc import Iterator
from itertools import pairwise
from typing import NamedTuple

from .names import Key
from .words import backing_service_in, category_in

# The words of a name before its ending, in lower case.
Prefix = tuple[str, ...]

# A host with one of these words is another member of the same database.
_ROLES = {
    *("read", "reader", "readonly", "only", "ro", "replica", "replicas", "secondary", "slave"),
    *("standby", "write", "writer", "rw", "primary", "master", "sentinel"),
}
# After a backing service, these words only describe the address, as in `DB_CONNECTION_URL`.
_ADDRESS_WORDS = ("cluster", "conn", "connection", "jdbc", "server", "url")


class Prefixes(NamedTuple):
    """The prefixes of an address, from the longest to the shortest. Each may be empty."""

    own: Prefix
    shared: Prefix
    without_role: Prefix

    @property
    def distinct(self) -> list[Prefix]:
        """Each prefix once, without an empty one."""
        return [prefix for prefix in dict.fromkeys(self) if prefix]


def prefixes_of(address: Key) -> Prefixes:
    """Return the words with which the partners of an address start."""
    words = address.subject if address.ending else address.words
    own = tuple("sentinel" if word == "sentinels" else word for word in words)
    shared = _without_address_words(own)
    return Prefixes(own, shared, _without_role(shared))


def names_service(prefix: Prefix) -> bool:
    """Return True for a prefix that ends with a backing service, such as `SHOP_DB` or `REDIS`."""
    return bool(backing_service_in(" ".join(prefix)) or category_in(prefix))


def partner_names(prefix: Prefix, ending: str) -> Iterator[str]:
    """Yield the letters of a partner's possible names: `dbreaduser`, and then `dbuserread`."""
    for end in range(len(prefix), 0, -1):
        yield "".join((*prefix[:end], ending, *prefix[end:]))
        # Only a role and a number can follow the ending.
        if prefix[end - 1] not in _ROLES and not prefix[end - 1].isdecimal():
            return


def _without_address_words(prefix: Prefix) -> Prefix:
    """Return `DB` for `DB_CONNECTION`, but keep `MAIL_SERVER`, which names no backing service."""
    shorter = prefix
    while shorter and shorter[-1] in _ADDRESS_WORDS:
        shorter = shorter[:-1]
    return shorter if names_service(shorter) else prefix


def _without_role(prefix: Prefix) -> Prefix:
    """Return a prefix without a role and its number: `DB` for `DB_REPLICA_2` or `READ_DB`."""
    return tuple(
        word
        for before, word in pairwise(("", *prefix))
        if word not in _ROLES and not (word.isdecimal() and before in _ROLES)
    )
