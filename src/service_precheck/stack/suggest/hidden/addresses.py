"""Recognize the variables that hide the address of a store. Mostly, only names show this."""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import dataclass
from enum import Enum, auto

from service_precheck.catalogue.lookup import STORES
from service_precheck.catalogue.rows import Category, KnownService
from service_precheck.stack.model.api.sources import EnvVar
from service_precheck.stack.model.containers.resolved import ResolvedContainer
from service_precheck.stack.model.containers.settings import Meaning, key_named, port_in
from service_precheck.stack.model.needs.store_names import drivers_of
from service_precheck.stack.suggest.targets.connection import port_variable, words_in
from service_precheck.stack.suggest.targets.sharing import application_containers


class Shape(Enum):
    """What a variable contains. An ADDRESS may be a host, `HOST:PORT` or a URL."""

    URL = auto()
    HOST = auto()
    ADDRESS = auto()


_SHAPES = {
    **dict.fromkeys(("url", "uri", "dsn", "datasource", "conn", "str", "string"), Shape.URL),
    **dict.fromkeys(("host", "hostname", "server", "fqdn", "ip"), Shape.HOST),
    **dict.fromkeys(("addr", "address", "endpoint", "hosts", "servers"), Shape.ADDRESS),
    **dict.fromkeys(("broker", "brokers"), Shape.ADDRESS),
    "connectionstring": Shape.URL,
}
# These words may come before or after the shape, as in `DB_READ_HOST`.
_QUALIFIERS = re.compile(
    r"conn(ect(ion)?)?|bootstrap|cluster|server|service|config|default|main|master|primary|direct"
    r"|replica|read(er|only)?|writer?|r[ow]|pool(er)?|internal|private|a?sync|jdbc|prisma|alchemy"
    r"|sessions?|queue|url|\d+"
)
_CATEGORIES = {
    **dict.fromkeys(("db", "database", "databases", "datasource", "rds", "sql"), Category.DATABASE),
    **dict.fromkeys(("broker", "mq"), Category.QUEUE),
    "cache": Category.CACHE,
}
_STORE_WORDS = "|".join(re.escape(word) for known in STORES for word in known.words)
# Some names join two words, as `PGHOST` does.
_JOINED = re.compile(rf"\b(db|database|{_STORE_WORDS})({'|'.join(_SHAPES)})$")
_URL_START = re.compile(r"([a-z][\w+:]*)://")


@dataclass(frozen=True)
class HiddenAddress:
    """A variable with the address of a store. `store` is None if only its category is known."""

    variable: EnvVar
    container: ResolvedContainer
    shape: Shape
    category: Category
    store: KnownService | None

    @property
    def name(self) -> str:
        """The name of the variable."""
        return self.variable.name

    @property
    def scheme(self) -> str:
        """The scheme of the store. Without a `store`, this is a guess from the pod, or ""."""
        store = self.store or _only_store(_names_in_pod(self.container), self.category)
        return store.name if store else ""


def store_address(variable: EnvVar, container: ResolvedContainer) -> HiddenAddress | None:
    """Return what a variable's name, source or scheme shows, or None if this is not a store."""
    if key_named(variable.name).meaning in (Meaning.LOGIN, Meaning.UNUSED):
        return None
    url = _URL_START.match(container.reveal(variable.name) or "")
    if url and (store := _only_store(url[1])):
        return HiddenAddress(variable, container, Shape.URL, store.category, store)
    if url and not url[1].startswith(("http", "tcp")):
        return None
    for name in (*_names(variable), _without_own_name(variable.name, container)):
        subject, shape = _subject_and_shape(name)
        store = _only_store(subject)
        category = store.category if store else _CATEGORIES.get(subject)
        if shape is None or category is None:
            continue
        if store is None:
            store = _store_in_settings(variable, container)
        return HiddenAddress(variable, container, Shape.URL if url else shape, category, store)
    return None


def _names(variable: EnvVar) -> Iterator[str]:
    """Yield the names that describe a variable's value, the most reliable one first."""
    yield variable.name
    if source := variable.source:
        yield source.key
        if source.key != variable.name:
            yield f"{source.name} {source.key}"
    elif variable.value and variable.value.startswith("$"):
        yield variable.value


def _without_own_name(name: str, container: ResolvedContainer) -> str:
    """Return `DSN` for `SHOP_DSN` in the image `shop`."""
    return name.removeprefix(f"{container.spec.image_name.upper()}_")


def _subject_and_shape(name: str) -> tuple[str, Shape | None]:
    """Return `redis` and URL for `SHOP_REDIS_URL`. In `REDIS_BACKUP_URL`, the subject differs."""
    words = _JOINED.sub(r"\1 \2", " ".join(words_in(name))).split()
    while words and words[-1] not in _SHAPES and _QUALIFIERS.fullmatch(words[-1]):
        words.pop()
    if not words:
        return "", None
    *start, last = words
    subjects = [word for word in start if not _QUALIFIERS.fullmatch(word)]
    subject = subjects[-1] if subjects else ""
    if subject in _CATEGORIES or _only_store(subject):
        return subject, _SHAPES.get(last)
    # Error trackers and mailers have a DSN, too.
    if name == "DSN" or last == "datasource" or "jdbc" in start:
        return "database", _SHAPES.get(last)
    return "", None


def _store_in_settings(variable: EnvVar, container: ResolvedContainer) -> KnownService | None:
    """Return the store that a variable's names, its port or a setting such as `DB_TYPE` shows."""
    port = port_in(container.reveal(port_variable(variable.name, container)) or "")
    for known in STORES:
        if port in known.ports:
            return known
    names = [*_names(variable), variable.value or "", *drivers_of(variable.name, container)]
    return _only_store(" ".join(names))


def _names_in_pod(container: ResolvedContainer) -> str:
    names: list[str] = []
    for other in application_containers(container):
        names += (other.spec.image_name, *other.declarations)
        names += (source.name for source in other.spec.variable_sources)
    return " ".join(names)


def _only_store(text: str, category: Category | None = None) -> KnownService | None:
    """Return the store that a text names, or None if it names none or several."""
    words = set(words_in(text)) | set(re.findall(r"[a-z\d]+", text.lower()))
    words |= {re.sub(r"(?:db|\d+)$", "", word) for word in words}
    stores = []
    for known in STORES:
        is_wanted = category in (None, known.category)
        is_named = words.intersection((*known.words, *known.nicknames))
        if is_wanted and is_named and known.urls_name_servers:
            stores.append(known)
    return stores[0] if len(stores) == 1 else None


def shared_reference(name: str, container: ResolvedContainer) -> EnvVar | None:
    """Return a variable from a Secret or ConfigMap, unless its source differs within the pod."""
    variable = container.declarations.get(name)
    if variable is None or variable.source is None:
        return None
    for other in application_containers(container):
        if other.declarations.get(name, variable).source not in (None, variable.source):
            return None
    return variable
