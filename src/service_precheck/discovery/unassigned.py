"""Find the settings that may demand TLS, but that no prefix assigns to a connection.

We cannot know every application's words. `MYSQL_ATTR_SSL_CA` belongs to `DB_HOST`, and `DB_SSLMODE`
to `DATABASE_URL`. So this module asks only for which *kind* of server a setting may be:

| the name has | example | it may be for |
|---|---|---|
| a product | `MYSQL_ATTR_SSL_CA`, `PGSSL` | that product |
| only a category | `DB_SSLMODE`, `BROKER_USE_SSL` | each product of that category |
| neither | `FORCE_SSL`, `SMTP_TLS` | no backing service |

A parameter counts like a setting whose name continues with the parameter's, as `-Dredis.ssl=true`
in `JAVA_OPTS` does. `tls.py` then interprets the settings that have the same prefix together, so
`DB_SSL=false` switches `DB_SSL_CA` off.
"""

import re
from collections import defaultdict
from collections.abc import Iterator
from typing import NamedTuple

from service_precheck.catalogue.rows import Category, KnownService
from service_precheck.connections.demands import TLS_SCHEMES, Tls

from . import tls
from .keys import Key, key_named
from .prefixes import Prefix
from .servers import ServerIndex
from .words import CATEGORIES, product_named, words_in

# A word here only keeps passwords back. `dbc` is the end of R2DBC.
_CATEGORIES = {
    **CATEGORIES,
    **dict.fromkeys(("dbc", "odbc"), Category.DATABASE),
    **dict.fromkeys(("celery", "queue"), Category.QUEUE),
}


class UnassignedTls(NamedTuple):
    """A setting that may demand TLS. `subject` has the words that show for which kind of server."""

    name: str
    subject: Prefix

    def may_be_for(self, service: KnownService, address: Key) -> bool:
        """Return True if it may be for the server of this kind that the setting `address` names."""
        if products := {product.name for product in map(_product, self.subject) if product}:
            return service.name in products or (service.name == "redis" and "sentinel" in products)
        categories = {_CATEGORIES.get(word) for word in self.subject} - {None}
        if address.category in categories:
            return True
        if service.name == "redis" and Category.QUEUE in categories:
            return True
        # Few people call a search server or an object store a database.
        return service.category in categories and not service.serves_http


def unassigned_tls(index: ServerIndex) -> list[UnassignedTls]:
    """Return the settings that may demand TLS, except for those that contain an address."""
    by_subject: dict[Prefix, list[tls.TlsSetting]] = defaultdict(list)
    for name, value in sorted(index.settings.values.items()):
        if index.readable(name):
            continue
        for words, own_words, text in _with_parameters(key_named(name), value):
            subject, ending = _split(words, own_words, text)
            if subject and (setting := tls.setting_for(name, ending, text)):
                by_subject[subject].append(setting)
    found = []
    for subject, settings in by_subject.items():
        separate = tls.interpret(settings)
        if separate.demands.tls >= Tls.ENCRYPTED or separate.unclear:
            found.append(UnassignedTls((*separate.unclear, *separate.names)[0], subject))
    return found


def _with_parameters(key: Key, value: str) -> Iterator[tuple[Prefix, Prefix, str]]:
    """Yield a setting, and then its parameters: the words around each, its own, and its value."""
    yield (), key.words, value
    # The value may be a URL that the gate cannot read, such as `rediss://${HOST}`.
    url = re.match(r"([\w+:-]{1,60})://", value)
    scheme = url[1].lower() if url else ""
    around = (*key.words, *words_in(scheme))
    serves_http = key.backing_service and key.backing_service.serves_http
    if scheme in TLS_SCHEMES and (scheme != "https" or serves_http):
        yield around, ("tls",), "true"
    for name, text in tls.parameters_in(value, "ssl|tls"):
        yield around, words_in(name.removeprefix("-D")), text


def _split(around: Prefix, own: Prefix, value: str) -> tuple[Prefix, Prefix]:
    """Return the subject and the ending of a name. The subject is empty if it shows no kind."""
    own = tuple(part for word in own for part in _parts_of(word))
    last_kind = max((end for end, word in enumerate(own, 1) if _names_kind(word)), default=0)
    subject, ending = (*around, *own[:last_kind]), own[last_kind:]
    if not tls.is_about_tls(ending, value) and tls.is_about_tls(own, value):
        # The kind comes last, as in `USE_SSL_FOR_DB`.
        subject, ending = (*around, *own), tuple(word for word in own if not _names_kind(word))
    if any(map(_names_kind, subject)):
        return subject, ending
    # Only the drivers of databases have this parameter with these values.
    is_of_driver = "sslmode" in (*own, "".join(own)) and re.match("(?i)require|verify", value)
    return ((*subject, "db"), ending) if is_of_driver else ((), ending)


def _parts_of(word: str) -> Prefix:
    """Return `pg` and `ssl` for `pgssl`, and any other word alone."""
    found = re.fullmatch("(.+?)((?:ssl|tls).*)", word)
    return found.groups() if found and _names_kind(found[1]) else (word,)


def _names_kind(word: str) -> bool:
    return word in _CATEGORIES or _product(word) is not None


def _product(word: str) -> KnownService | None:
    known = product_named(word)
    return known if known and known.category.is_backing_service else None
