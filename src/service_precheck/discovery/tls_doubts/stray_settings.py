"""Find the settings that may demand TLS, without knowing to which connection they belong.

We cannot know every application's words. `MYSQL_ATTR_SSL_CA` belongs to `DB_HOST`, and `DB_SSLMODE`
to `DATABASE_URL`. So this module asks only for which *kind* of server a setting may be:

| the name has | example | it may be for |
|---|---|---|
| a product | `MYSQL_ATTR_SSL_CA`, `PGSSL` | that product |
| only a category | `DB_SSLMODE`, `BROKER_USE_SSL` | each product of that category |
| a driver beside it | `production.ssl` with `production.adapter=mysql2` | that product |
| only a database driver's parameter | `SSLMODE=require`, `client.sslca` | each database |
| none of these | `FORCE_SSL`, `SMTP_TLS` | no backing service |

The words up to that kind are the setting's *subject*, and the rest is its ending. A parameter
counts like a setting whose name continues with the parameter's, as `-Dredis.ssl=true` in
`JAVA_OPTS` does. `tls.py` interprets the endings with the same subject together, so `DB_SSL=false`
switches `DB_SSL_CA` off.
"""

import re
from collections import defaultdict
from collections.abc import Iterator
from typing import NamedTuple

from service_precheck.catalogue.rows import Category, KnownService
from service_precheck.connections.demands import Tls
from service_precheck.discovery.servers.index import ServerIndex
from service_precheck.discovery.settings import tls
from service_precheck.discovery.settings.names import DRIVER_ENDINGS, Key, key_named
from service_precheck.discovery.settings.prefixes import Prefix
from service_precheck.discovery.settings.values import Settings
from service_precheck.discovery.settings.words import CATEGORIES, product_named, words_in

from .own_options import is_tls_url

# A word here only keeps passwords back. `dbc` is the end of R2DBC.
_CATEGORIES = {
    **CATEGORIES,
    **dict.fromkeys(("dbc", "odbc", "sqlalchemy", "typeorm"), Category.DATABASE),
    "caches": Category.CACHE,
    **dict.fromkeys(("celery", "queue"), Category.QUEUE),
}
# These belong to the ending even before the kind, as in `ENABLE_DATABASE_SSL`.
_VERBS = ("disable", "enable", "force", "no", "require", "skip", "use", "verify")
# After the prefix of a driver: SSL, USE_TLS or DIALECT_OPTIONS_SSL, but not COOKIE_SECURE.
_FOR_DRIVER = f"({'|'.join(_VERBS)}|connection|dialect|driver|extra|options)*((ssl|tls).*)?"
_OTHER_SERVERS = ("imap", "ldap", "smtp")


class TlsDemand(NamedTuple):
    """A setting that may demand `ENCRYPTED` or `VERIFIED_CA` from the servers of its subject."""

    name: str
    subject: Prefix
    tls: Tls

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


class _Assignment(NamedTuple):
    """A setting or a parameter. For a parameter, `context` has the words of its setting."""

    context: Prefix
    words: Prefix
    value: str


def tls_demands_in(index: ServerIndex) -> list[TlsDemand]:
    """Return the settings that may demand TLS. This leaves out the servers' own strings."""
    by_subject: dict[Prefix, list[tls.TlsSetting]] = defaultdict(list)
    for name in sorted(index.settings.values):
        for assignment in _assignments_in(index, key_named(name)):
            subject, ending = _split(assignment)
            if subject and (setting := tls.setting_for(name, ending, assignment.value)):
                by_subject[subject].append(setting)
    demands = (_demand(subject, settings) for subject, settings in by_subject.items())
    return [demand for demand in demands if demand]


def _demand(subject: Prefix, settings: list[tls.TlsSetting]) -> TlsDemand | None:
    separate = tls.interpret(settings)
    names = (*separate.unknown, *separate.names, *separate.hints)
    if not names:
        return None
    for setting in settings:
        if setting.name in names and tls.asks_to_verify(setting):
            return TlsDemand(setting.name, subject, Tls.VERIFIED_CA)
    # Many drivers accept any certificate after `SSL=true`.
    return TlsDemand(names[0], subject, Tls.ENCRYPTED)


def _assignments_in(index: ServerIndex, key: Key) -> Iterator[_Assignment]:
    value = index.settings.values[key.name]
    parameters = tls.parameters_in(value)
    if index.readable(key.name):
        # Only the other options in a value like that of JAVA_OPTS remain.
        for name, text in parameters:
            if name.startswith("-"):
                yield _Assignment((), key_named(name).words, text)
        return
    words = _with_driver(index.settings, key, parameters)
    yield _Assignment((), words, value)
    # The value may be a URL that the gate cannot read.
    scheme = re.match(r"[\w+:-]{1,60}(?=://)", value)
    context = (*words, *words_in(scheme[0] if scheme else ""))
    if is_tls_url(value, key) or value.lower() in ("ssl", "tls"):
        yield _Assignment(context, ("tls",), "true")
    for name, text in parameters:
        yield _Assignment(context, key_named(name).words, text)
        if name.lower() == "socketfactory" and not text.startswith("com.google."):
            # Unlike Google's connectors, the application's own class may use TLS with the host.
            yield _Assignment(context, ("tls",), "true")


def _with_driver(settings: Settings, key: Key, parameters: list[tuple[str, str]]) -> Prefix:
    """Return the words of a name. If it has no kind, add the product from a key like `adapter`."""
    words = (*key.words, *(word for name, _ in parameters for word in words_in(name)))
    if not tls.is_about_tls(words) or any(map(_names_kind, key.words)):
        return key.words
    # At the top of a file, all keys belong together. Variables such as `SMTP_TLS` do not.
    shortest = 1 if key.name.isupper() else 0
    for end in range(len(key.words) - 1, shortest - 1, -1):
        start, rest = key.words[:end], key.words[end:]
        drivers = settings.named("".join(start) + ending for ending in DRIVER_ENDINGS)
        named = (word for name in drivers for word in words_in(settings.values[name]))
        product = next(filter(_product, named), "")
        if product and re.fullmatch(_FOR_DRIVER, "".join(rest)):
            return (*start, product, *rest)
    return key.words


def kinds_in(text: str) -> Prefix:
    """Return the words in a text that name a product or a category of servers, each once."""
    return tuple(dict.fromkeys(filter(_names_kind, words_in(text))))


def _split(assignment: _Assignment) -> tuple[Prefix, Prefix]:
    """Return the subject and the ending. The subject is empty if no word shows a kind of server."""
    context, value = assignment.context, assignment.value
    words = tuple(part for word in assignment.words for part in _parts_of(word))
    cut = max((end for end, word in enumerate(words, 1) if _names_kind(word)), default=0)
    subject = (*context, *(word for word in words[:cut] if word not in _VERBS))
    ending = (*(word for word in words[:cut] if word in _VERBS), *words[cut:])
    if cut and not tls.is_about_tls(words[cut:], value) and tls.is_about_tls(words, value):
        # The kind comes last, as in `USE_SSL_FOR_DB`.
        return (*context, *words), tuple(word for word in words if not _names_kind(word))
    if any(map(_names_kind, subject)):
        return subject, ending
    return ((*subject, "db") if _is_mode_of_database(words, value) else ()), ending


def _is_mode_of_database(words: Prefix, value: str) -> bool:
    """Return True for `sslmode=require`, but not for `SMTP_SSL_MODE` or `SSL_MODE=letsencrypt`."""
    is_sslmode = "sslmode" in words or words == ("ssl", "mode")
    is_strict_mode = re.fullmatch("(?i)verify[-_](ca|full|identity)", value)
    has_authority = not {"sslca", "sslrootcert"}.isdisjoint(words)
    is_required = is_sslmode and value.lower().startswith(("require", "verify"))
    is_for_other = not set(words).isdisjoint(_OTHER_SERVERS)
    return bool(is_required or is_strict_mode or has_authority) and not is_for_other


def _parts_of(word: str) -> Prefix:
    """Return `pg` and `ssl` for `pgssl`, and any other word alone."""
    found = re.fullmatch("(.+?)((?:ssl|tls).*)", word)
    return found.groups() if found and _names_kind(found[1]) else (word,)


def _names_kind(word: str) -> bool:
    return word in _CATEGORIES or _product(word) is not None


def _product(word: str) -> KnownService | None:
    known = product_named(word)
    return known if known and known.category.is_backing_service else None
