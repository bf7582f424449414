"""Split a name into words, and find the products and the categories of servers among them.

The name may be that of a setting, a host, an image or a scheme. The words for products are in
`catalogue/services.py`.
"""

import re
from collections.abc import Sequence
from functools import lru_cache

from service_precheck.catalogue.rows import Category, KnownService
from service_precheck.catalogue.services import SERVICES

PRODUCTS = {word: known for known in SERVICES for word in (*known.words, *known.nicknames)}
# These words name a backing service without its product, as in `DB_HOST`.
CATEGORIES = {
    **dict.fromkeys(("db", "database", "databases"), Category.DATABASE),
    **dict.fromkeys(("datasource", "datasources", "jdbc", "rds", "sql"), Category.DATABASE),
    **dict.fromkeys(("broker", "mq"), Category.QUEUE),
    "cache": Category.CACHE,
}
# After these words, a name still means the server itself: `REDIS_CLUSTER` does, but `KAFKA_UI` does
# not. A new word finds more servers, but it does not give one host the login of another.
_QUALIFIERS = {
    *("conn", "connect", "connection", "bootstrap", "cluster", "server", "service", "svc", "url"),
    *("config", "default", "main", "ha", "direct", "headless", "internal", "pool", "pooler"),
    *("private", "sync", "async", "prisma", "alchemy", "session", "sessions", "queue"),
    *("read", "reader", "readonly", "only", "ro", "replica", "replicas", "secondary", "slave"),
    *("standby", "write", "writer", "rw", "primary", "master"),
}


def words_in(name: str) -> tuple[str, ...]:
    """Return the words and numbers of a name in lower case: `shop`, `db` and `2` for `shopDb2`.

    A product is one word, even if it has capitals or digits inside, as `MySQL` and `neo4j` do.
    """
    words: list[str] = []
    for part in re.findall(r"[A-Za-z\d]+", name):
        is_one_word = part.isalpha() and (part.isupper() or part.islower())
        if is_one_word or part.lower() in PRODUCTS:
            words.append(part)
            continue
        for word in re.findall(r"[A-Z]?[a-z\d]+|[A-Z\d]+(?![a-z])", part):
            words += [word] if word.lower() in PRODUCTS else re.findall(r"\d+|\D+", word)
    return tuple(map(str.lower, words))


def is_qualifier(word: str) -> bool:
    """Return True for a number, or for a word such as `cluster` that only describes a server."""
    return word in _QUALIFIERS or word.isdecimal()


def product_named(word: str) -> KnownService | None:
    """Return the product for one word, such as `postgres` or `postgresdb`, or None."""
    return PRODUCTS.get(word) or PRODUCTS.get(word.removesuffix("db"))


def products_in(name: str) -> list[KnownService]:
    """Return the products anywhere in a name, in the order of the catalogue."""
    names = {known.name for known in map(product_named, words_in(name)) if known}
    return [known for known in SERVICES if known.name in names]


def names_scheme(name: str, scheme: str) -> bool:
    """Return True if a name has a word for a scheme, as `MARIADB_USER` has for `mysql`."""
    return any(known.name == scheme for known in products_in(name))


@lru_cache(maxsize=8192)
def backing_service_in(name: str) -> KnownService | None:
    """Return the backing service at the end of a name such as `shop-postgres16-rw`, or None."""
    words = words_in(name)
    for word in reversed(words):
        if word not in CATEGORIES and not is_qualifier(word):
            known = product_named(word)
            is_queue = known is not None and known.category is Category.QUEUE
            if is_queue and category_in(words) is Category.DATABASE:
                # `temporal-db` is the database in which Temporal keeps its data.
                return None
            return known if known and known.category.is_backing_service else None
    return None


def category_in(words: Sequence[str]) -> Category | None:
    """Return the category at the end of some words, as in `SHOP_DB` or `DB_READ`, or None."""
    essential = [word for word in words if not is_qualifier(word)]
    return CATEGORIES.get(essential[-1]) if essential else None
