"""Interpret the name of a variable, an option or a setting. No other module guesses from these.

A name has an ending, which says what the value is, and words before it, which say what the value
is for: `SHOP_DB_HOST` is the host of the connection `shopdb`, which leads to a database.
"""

import re
from collections.abc import Callable, Iterator
from enum import Enum, auto
from functools import lru_cache
from itertools import pairwise
from typing import NamedTuple

from service_precheck.catalogue.rows import Category, KnownService
from service_precheck.catalogue.services import SERVICES
from service_precheck.core import secret_names


class Meaning(Enum):
    """What the value of a setting is."""

    URL = auto()
    HOST = auto()
    # A host, `HOST:PORT`, a URL or a list of these
    ADDRESS = auto()
    PORT = auto()
    CREDENTIAL = auto()
    # `DB_TYPE` names the product at `DB_HOST`.
    DRIVER = auto()
    # Databases, clusters and other things often have the name of a Service.
    DATABASE_NAME = auto()
    NAME = auto()
    OTHER = auto()


def _endings(meaning: Meaning, words: str, *suffixes: str) -> dict[str, Meaning]:
    return {word + suffix: meaning for word in words.split() for suffix in ("", *suffixes)}


MAX_NAME_LENGTH = 200
ADDRESSES = (Meaning.URL, Meaning.HOST, Meaning.ADDRESS)
DRIVER_ENDINGS = _endings(
    Meaning.DRIVER, "adapter backend client connection dialect driver engine type vendor"
)
_PLURALS = ("s", "list", "slist")
_ENDINGS = {
    **_endings(Meaning.URL, "url uri dsn datasource", *_PLURALS),
    **_endings(Meaning.ADDRESS, "host hostname server fqdn addr address addresses", *_PLURALS),
    **_endings(Meaning.ADDRESS, "endpoint broker seeds nodes contactpoint quorum", *_PLURALS),
    **_endings(Meaning.ADDRESS, "upstream", *_PLURALS),
    # In the singular, these are only a host.
    **_endings(Meaning.HOST, "host hostname server fqdn"),
    **_endings(Meaning.PORT, "port", "number", "value"),
    **_endings(Meaning.CREDENTIAL, " ".join(secret_names.WORDS), "s", "file"),
    **_endings(Meaning.CREDENTIAL, "auth user username login", "s", "file"),
    **DRIVER_ENDINGS,
    **_endings(Meaning.DATABASE_NAME, "db database", "name"),
    "id": Meaning.NAME,
}
# These count only after a backing service: in `REDIS_IP`, but not in `POD_IP`.
_BACKING_ENDINGS = _endings(Meaning.URL, "conn str string connectionstring") | {"ip": Meaning.HOST}
_WHOLE_NAMES = {"h": Meaning.HOST, "u": Meaning.CREDENTIAL, "chown": Meaning.CREDENTIAL}
# Unlike `PROXY_PASS`, these are not passwords.
_PROXY_DIRECTIVES = ("ProxyPass", "fastcgi_pass", "grpc_pass", "proxy_pass", "uwsgi_pass")

_PRODUCTS = {word: known for known in SERVICES for word in (*known.words, *known.nicknames)}
CATEGORIES = {
    **dict.fromkeys(
        ("db", "database", "databases", "datasource", "datasources"), Category.DATABASE
    ),
    **dict.fromkeys(("jdbc", "rds", "sql"), Category.DATABASE),
    **dict.fromkeys(("broker", "mq"), Category.QUEUE),
    "cache": Category.CACHE,
}
# A host with one of these words is another member of the same database.
_ROLES = {
    *("read", "reader", "readonly", "only", "ro", "replica", "replicas", "secondary", "slave"),
    *("standby", "write", "writer", "rw", "primary", "master", "sentinel"),
}
# After these words, a name still means the server itself, unlike `mongo-express` or `KAFKA_UI`.
_QUALIFIERS = {
    *("conn", "connect", "connection", "bootstrap", "cluster", "server", "service", "svc", "url"),
    *("config", "default", "main", "ha", "direct", "headless", "internal", "pool", "pooler"),
    *("private", "sync", "async", "prisma", "alchemy", "session", "sessions", "queue"),
    *(_ROLES - {"sentinel"}),
}
# After a backing service, these words belong to the ending, as in `DB_CONNECTION_URL`.
_ENDING_STARTS = ("cluster", "conn", "connection", "jdbc", "server", "url")
# `APP_HOST` is the application's own name.
_OWN_CONNECTIONS = ("", "app", "base", "http", "server", "web")

# These may be anywhere in the name of a setting whose value is another name.
_NAME = re.compile("name|label|config|cluster|account|class")
# A program does not connect to an address with one of these in its name, as one word or as two.
_NO_DESTINATION = {
    *("listen", "listener", "listeners", "bind", "advertise", "advertised", "announce", "public"),
    *("noproxy", "nonproxy", "allow", "allowed", "trusted", "whitelist", "cors", "redirect"),
    *("origin", "origins", "callback", "runbook", "documentation", "xmlns"),
    *("audience", "audiences"),
    *(
        start + end + plural
        for start in ("ext", "external", "root", "site", "virtual", "v")
        for end in ("url", "host", "hostname", "endpoint")
        for plural in ("", "s")
    ),
}
# These count only at the end of the name.
_NO_DESTINATION_ENDINGS = ("image", "description", "summary", "help", "header", "san", "sans")


class Prefixes(NamedTuple):
    """The prefixes of an address's partners, each as its words. The first one has precedence.

    For `DB_READ_JDBC_URL`, they are `DB_READ_JDBC`, `DB_READ` and `DB`.
    """

    own: tuple[str, ...]
    shared: tuple[str, ...]
    without_role: tuple[str, ...]


def _without_role(words: tuple[str, ...]) -> tuple[str, ...]:
    """Return words without a role and its number: `DB` for `DB_REPLICA_2` or `READ_DB`."""
    return tuple(
        word
        for before, word in pairwise(("", *words))
        if word not in _ROLES and not (word.isdecimal() and before in _ROLES)
    )


def names_service(words: tuple[str, ...]) -> bool:
    """Return True for a prefix that ends with a backing service, such as `SHOP_DB` or `REDIS`."""
    subject = Key("", (), subject=words)
    return bool(subject.backing_service or subject.category)


def partner_names(prefix: tuple[str, ...], ending: str) -> Iterator[str]:
    """Yield the letters of a partner's names. They are `DB_READ_USER` and `DB_USER_READ`."""
    for end in range(len(prefix), 0, -1):
        yield "".join((*prefix[:end], ending, *prefix[end:]))
        if prefix[end - 1] not in _ROLES and not prefix[end - 1].isdecimal():
            return


class Key(NamedTuple):
    """What the name of a setting says.

    subject: the words that say what an address, a port or a driver is for.
    ending: the word that gives the meaning.
    is_doubtful: True if it may only end like an address, as `support` and `ghost` do.
    is_database: True if something besides the name shows that the subject is a database.
    """

    name: str
    words: tuple[str, ...]
    meaning: Meaning = Meaning.OTHER
    subject: tuple[str, ...] = ()
    ending: str = ""
    is_doubtful: bool = False
    is_database: bool = False

    @property
    def connection(self) -> str:
        """What a host shares with its port and its driver, such as `db`; or ""."""
        return "".join(self.subject)

    @property
    def connections(self) -> tuple[str, ...]:
        """The connection, and then a more general one: `DB_READ_HOST` may use `DB_PORT`."""
        general = "".join(word for word in self.subject if not _is_qualifier(word))
        return tuple(filter(None, (self.connection, general)))

    @property
    def prefixes(self) -> "Prefixes":
        """The words with which the other settings of the same connection start."""
        words = self.subject if self.ending else self.words
        own = shared = tuple("sentinel" if word == "sentinels" else word for word in words)
        while shared and shared[-1] in _ENDING_STARTS:
            shared = shared[:-1]
        if not names_service(shared):
            shared = own
        return Prefixes(own, shared, _without_role(shared))

    @property
    def backing_service(self) -> KnownService | None:
        """The product that the subject names: in `REDIS_URL`, but not in `REDIS_BACKUP_URL`."""
        return backing_service_in(" ".join(self.subject))

    @property
    def category(self) -> Category | None:
        """The category that the subject names with a general word, as in `DB_HOST`."""
        # Error trackers and mailers have a DSN, too, but they say so.
        if self.is_database or self.name == "DSN" or self.words[-1:] == ("datasource",):
            return Category.DATABASE
        words = [word for word in self.subject if not _is_qualifier(word)]
        return CATEGORIES.get(words[-1]) if words else None

    @property
    def names_backing_service(self) -> bool:
        """True if the subject is a database, or a backing service whose name implies its port."""
        product = self.backing_service
        return self.category is Category.DATABASE or bool(product and not product.serves_http)

    @property
    def is_no_destination(self) -> bool:
        """True for an address to which a program does not connect, such as `LISTEN_ADDR`."""
        # In `PUBLIC_API_DATABASE_URL`, the end outranks the word `public`.
        if self.names_backing_service and self.meaning in (Meaning.URL, Meaning.HOST):
            return False
        if self.words[-2:] == ("server", "name"):
            return True
        if self.words and self.words[-1] in _NO_DESTINATION_ENDINGS:
            return True
        return not _NO_DESTINATION.isdisjoint((*self.words, *map("".join, pairwise(self.words))))

    @property
    def is_skipped(self) -> bool:
        """True if the name speaks against looking for a server in the value."""
        return self.meaning is Meaning.CREDENTIAL or self.is_no_destination

    @property
    def suggests_secret(self) -> bool:
        """True for `REDIS_TOKEN_HOST`, but not for `TOKEN_REDIS_HOST`, the cache for tokens."""
        if not self.says_host:
            return secret_names.is_probably_secret(self.name)
        for position, word in enumerate(self.words):
            if word in CATEGORIES or _product(word):
                # The words before the service only say what the application uses it for.
                return secret_names.is_probably_secret("_".join(self.words[position:]))
        return False

    @property
    def is_address(self) -> bool:
        """True if the value should be the address of a server."""
        return self.meaning in ADDRESSES and not self.is_no_destination

    @property
    def is_name(self) -> bool:
        """True if the value should be the name of something other than a server."""
        return self.meaning in (Meaning.NAME, Meaning.DATABASE_NAME)

    @property
    def says_host(self) -> bool:
        """True for `DB_HOST`. A vaguer name, such as `WALLET_ADDRESS`, may contain a secret."""
        return self.ending.startswith("host")

    def is_other_server(self, *, has_port: bool) -> bool:
        """Return True if an unknown host in this setting is not the application's own name."""
        is_named = self.ending in ("host", "hosts", "endpoint")
        return self.connection not in _OWN_CONNECTIONS and (has_port or is_named)

    def is_named_after(self, host: str) -> bool:
        """Return True for the host `cart` in `CART` or in `CART_SERVICE`."""
        return "".join(self.words).endswith((host, "service"))


@lru_cache(maxsize=8192)
def key_named(name: str) -> Key:
    """Return the key for a name in any style: `DB_HOST`, `--db-host`, `-Ddb.host` or `dbHost`."""
    key = Key(name, _words_in(name[-MAX_NAME_LENGTH:].removeprefix("-D")))
    letters = "".join(key.words)
    if name in _PROXY_DIRECTIVES:
        return key._replace(meaning=Meaning.ADDRESS, subject=key.words)
    if letters in _WHOLE_NAMES:
        return key._replace(meaning=_WHOLE_NAMES[letters])
    if key.words[-3:-1] == ("connection", "strings"):
        # .NET puts the subject last, as in `ConnectionStrings__Redis`.
        return key._replace(meaning=Meaning.URL, subject=key.words[-1:])
    if key.words[-1:] == ("sqlserver",) and _ends_with_credential(key.words[:-1]):
        # `DB_USER_SQLSERVER` only ends like the name of a host.
        return key._replace(meaning=Meaning.CREDENTIAL)
    found = _by_ending(key, _ENDINGS, after=str.isdecimal)
    if found.meaning in (*ADDRESSES, Meaning.PORT):
        return found
    if found.meaning is Meaning.CREDENTIAL or "passw" in letters or "secretvalue" in letters:
        return key._replace(meaning=Meaning.CREDENTIAL)
    if found.meaning is Meaning.DRIVER:
        return found
    if found.is_name:
        return key._replace(meaning=found.meaning)
    # A backing service's address has more forms, such as `DB_CONN` and `DB_HOST_READ`.
    found = _by_ending(key, _ENDINGS | _BACKING_ENDINGS, after=_is_qualifier)
    is_backing_service = found.meaning in ADDRESSES and (found.backing_service or found.category)
    if is_backing_service and not _NAME.search(key.words[-1]):
        return found._replace(is_doubtful=True)
    return key._replace(meaning=Meaning.NAME) if _NAME.search(letters) else key


def _ends_with_credential(words: tuple[str, ...]) -> bool:
    return _by_ending(Key("", words), _ENDINGS, after=str.isdecimal).meaning is Meaning.CREDENTIAL


def _by_ending(key: Key, endings: dict[str, Meaning], after: Callable[[str], bool]) -> Key:
    """Give a key the meaning of its longest ending. Words that pass `after` may follow this."""
    end = len(key.words)
    while end and key.words[end - 1] not in endings and after(key.words[end - 1]):
        end -= 1
    words = list(key.words[:end])
    # An ending may be two words, as in `HOST_NAME`, or a part of one, as in `PGHOST`.
    tail = "".join(words[-2:])
    ending = next((tail[start:] for start in range(len(tail)) if tail[start:] in endings), "")
    if not ending:
        return key
    last = words.pop()
    if len(last) < len(ending):
        last = words.pop() + last
    joined = last.removesuffix(ending)
    is_doubtful = joined not in ("", "mail", *CATEGORIES, *_PRODUCTS)
    subject = (*words, *_words_in(joined), *key.words[end:])
    return Key(key.name, key.words, endings[ending], subject, ending, is_doubtful)


def _words_in(name: str) -> tuple[str, ...]:
    """Return the words and numbers of a name in lower case. `MySQL` and `neo4j` are one word."""
    words: list[str] = []
    for part in re.findall(r"[A-Za-z\d]+", name):
        is_plain = part.isalpha() and (part.isupper() or part.islower())
        if is_plain or part.lower() in _PRODUCTS:
            words.append(part)
            continue
        for word in re.findall(r"[A-Z]?[a-z\d]+|[A-Z\d]+(?![a-z])", part):
            words += [word] if word.lower() in _PRODUCTS else re.findall(r"\d+|\D+", word)
    return tuple(map(str.lower, words))


def products_in(name: str) -> list[KnownService]:
    """Return the products in the name of a setting, an image or a scheme, in catalogue order."""
    names = {known.name for known in map(_product, _words_in(name)) if known}
    return [known for known in SERVICES if known.name in names]


def names_scheme(name: str, scheme: str) -> bool:
    """Return True if a name has a word for a scheme, as `MARIADB_USER` has for `mysql`."""
    return any(known.name == scheme for known in products_in(name))


@lru_cache(maxsize=8192)
def backing_service_in(name: str) -> KnownService | None:
    """Return the backing service at the end of a name such as `shop-postgres16-rw`, or None."""
    for word in reversed(_words_in(name)):
        if word not in CATEGORIES and not _is_qualifier(word):
            known = _product(word)
            return known if known and known.category.is_backing_service else None
    return None


def _is_qualifier(word: str) -> bool:
    return word in _QUALIFIERS or word.isdecimal()


def _product(word: str) -> KnownService | None:
    return _PRODUCTS.get(word) or _PRODUCTS.get(word.removesuffix("db"))
