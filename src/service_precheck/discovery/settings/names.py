"""Tell from the name of a variable, an option or a setting what its value is.

A name has an *ending*, which gives the value's meaning. The words around the ending are its
*subject*, which says what the value is for:

| name | meaning | subject | ending |
|---|---|---|---|
| `SHOP_DB_HOST`, `--shop-db-host`, `shopDbHost` | HOST | `shop db` | `host` |
| `PGPORT` | PORT | `pg` | `port` |
| `REDIS_HOST_READ` | HOST | `redis read` | `host` |
| `DB_TYPE` | DRIVER | `db` | `type` |
| `DB_PASSWORD` | CREDENTIAL | | |

`key_named` tries these steps, and the first that fits decides:

1. A few names are exceptions, such as nginx's `proxy_pass`.
2. The name ends with a word in `_ENDINGS`. Only a number may follow it. Unless that makes it an
   address or a port, a name with `passw` or `secretvalue` anywhere in it is a CREDENTIAL.
3. The name is a backing service's address in a rarer form, such as `DB_CONN` or `DB_HOST_READ`.
4. The name has a word like `label` anywhere, so its value is only another name.

`auto` and the commands in `stack/` use the result to find hosts and ports. A CREDENTIAL is only a
value in which they must not look for one. `prefixes.py` and `credentials.py` decide on passwords.
"""

import re
from collections.abc import Callable, Mapping
from enum import Enum, auto
from functools import lru_cache
from itertools import pairwise
from typing import NamedTuple

from service_precheck.catalogue.rows import Category, KnownService
from service_precheck.core import secret_names

from .words import (
    CATEGORIES,
    PRODUCTS,
    backing_service_in,
    category_in,
    is_qualifier,
    product_named,
    words_in,
)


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
    """Return the meaning for each word, alone and with each suffix."""
    return {word + suffix: meaning for word in words.split() for suffix in ("", *suffixes)}


MAX_NAME_LENGTH = 200
_ADDRESSES = (Meaning.URL, Meaning.HOST, Meaning.ADDRESS)

# Step 1. Unlike `PROXY_PASS`, nginx's and Apache's directives are not passwords.
_PROXY_DIRECTIVES = ("ProxyPass", "fastcgi_pass", "grpc_pass", "proxy_pass", "uwsgi_pass")
_COMMAND_OPTIONS = {"h": Meaning.HOST, "u": Meaning.CREDENTIAL, "chown": Meaning.CREDENTIAL}
# Step 2
_HOSTS = "host hostname server fqdn"
_PLURALS = ("s", "list", "slist")
DRIVER_ENDINGS = _endings(
    Meaning.DRIVER, "adapter backend client connection dialect driver engine type vendor"
)
_ENDINGS = {
    **_endings(Meaning.URL, "url uri dsn datasource", *_PLURALS),
    **_endings(Meaning.ADDRESS, "addr address addresses upstream", *_PLURALS),
    **_endings(Meaning.ADDRESS, "endpoint broker seeds nodes contactpoint quorum", *_PLURALS),
    **{host + plural: Meaning.ADDRESS for host in _HOSTS.split() for plural in _PLURALS},
    **_endings(Meaning.HOST, _HOSTS),
    **_endings(Meaning.PORT, "port", "number", "value"),
    **_endings(Meaning.CREDENTIAL, " ".join(secret_names.WORDS), "s", "file"),
    **_endings(Meaning.CREDENTIAL, "auth user username login", "s", "file"),
    **DRIVER_ENDINGS,
    **_endings(Meaning.DATABASE_NAME, "db database", "name"),
    "id": Meaning.NAME,
}
# Step 3. The further endings count in `REDIS_IP`, but not in `POD_IP`.
_BACKING_ENDINGS = {
    **_ENDINGS,
    **_endings(Meaning.URL, "conn str string connectionstring"),
    "ip": Meaning.HOST,
}
# Step 4
_NAMES_SOMETHING = re.compile("name|label|config|cluster|account|class")

# For `Key.is_no_destination`. These count anywhere in a name, as one word or as two.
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
# These count only at its end.
_NO_DESTINATION_ENDINGS = ("image", "description", "summary", "help", "header", "san", "sans")


class Key(NamedTuple):
    """What the name of a setting says. The module's docstring explains `subject` and `ending`.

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
        """The letters that a host shares with its port and its driver, such as `db`; or ""."""
        return "".join(self.subject)

    @property
    def connections(self) -> tuple[str, ...]:
        """The connection, and then a more general one: `DB_READ_HOST` may use `DB_PORT`."""
        general = "".join(word for word in self.subject if not is_qualifier(word))
        return tuple(filter(None, (self.connection, general)))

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
        return category_in(self.subject)

    @property
    def names_backing_service(self) -> bool:
        """True if the subject is a database, or a backing service whose name implies its port."""
        product = self.backing_service
        return self.category is Category.DATABASE or bool(product and not product.serves_http)

    @property
    def says_host(self) -> bool:
        """True for `DB_HOST`. A vaguer name, such as `WALLET_ADDRESS`, may contain a secret."""
        return self.ending.startswith("host")

    @property
    def is_address(self) -> bool:
        """True if the value should be the address of a server."""
        return self.meaning in _ADDRESSES and not self.is_no_destination

    @property
    def is_name(self) -> bool:
        """True if the value should be the name of something other than a server."""
        return self.meaning in (Meaning.NAME, Meaning.DATABASE_NAME)

    @property
    def is_skipped(self) -> bool:
        """True if the name speaks against looking for a server in the value."""
        return self.meaning is Meaning.CREDENTIAL or self.is_no_destination

    @property
    def is_no_destination(self) -> bool:
        """True for an address to which a program does not connect, such as `LISTEN_ADDR`."""
        # In `PUBLIC_API_DATABASE_URL`, the end outranks the word `public`.
        if self.meaning in (Meaning.URL, Meaning.HOST) and self.names_backing_service:
            return False
        return _names_no_destination(self.words)

    @property
    def suggests_secret(self) -> bool:
        """True for `REDIS_TOKEN_HOST`, but not for `TOKEN_REDIS_HOST`, the cache for tokens."""
        if not self.says_host:
            return secret_names.is_probably_secret(self.name)
        for position, word in enumerate(self.words):
            if word in CATEGORIES or product_named(word):
                # The words before the service only say what the application uses it for.
                return secret_names.is_probably_secret("_".join(self.words[position:]))
        return False


@lru_cache(maxsize=8192)
def _names_no_destination(words: tuple[str, ...]) -> bool:
    if words[-2:] == ("server", "name"):
        return True
    if words and words[-1] in _NO_DESTINATION_ENDINGS:
        return True
    pairs = map("".join, pairwise(words))
    return not _NO_DESTINATION.isdisjoint((*words, *pairs))


class _Ending(NamedTuple):
    """The ending of a name, and the fields of `Key` that follow from it."""

    meaning: Meaning = Meaning.OTHER
    subject: tuple[str, ...] = ()
    letters: str = ""
    is_doubtful: bool = False


@lru_cache(maxsize=8192)
def key_named(name: str) -> Key:
    """Return the key for a name in any style: `DB_HOST`, `--db-host`, `-Ddb.host` or `dbHost`."""
    words = words_in(name[-MAX_NAME_LENGTH:].removeprefix("-D"))
    ending = (
        _of_exception(name, words)
        or _of_usual_name(words)
        or _of_backing_service(name, words)
        or _of_other_name(words)
    )
    return Key(name, words, ending.meaning, ending.subject, ending.letters, ending.is_doubtful)


def around_host(name: str) -> tuple[tuple[str, ...], tuple[str, ...]]:
    """Return the words before and after the last word for a host: `pg` and `w` for `PG_HOST_W`.

    Without such a word, all words come before it.
    """
    words = key_named(name).words
    for end in range(len(words), 0, -1):
        ending = _longest_ending(words[:end], _BACKING_ENDINGS, may_follow=lambda _: False)
        if ending.meaning in _ADDRESSES and not ending.is_doubtful:
            return ending.subject, words[end:]
    return words, ()


def _of_exception(name: str, words: tuple[str, ...]) -> _Ending | None:
    if name in _PROXY_DIRECTIVES:
        return _Ending(Meaning.ADDRESS, subject=words)
    if meaning := _COMMAND_OPTIONS.get("".join(words)):
        return _Ending(meaning)
    if words[-3:-1] == ("connection", "strings"):
        # .NET puts the subject last, as in `ConnectionStrings__Redis`.
        return _Ending(Meaning.URL, subject=words[-1:])
    if words[-1:] == ("sqlserver",) and _usual_ending(words[:-1]).meaning is Meaning.CREDENTIAL:
        # `DB_USER_SQLSERVER` only ends like the name of a host.
        return _Ending(Meaning.CREDENTIAL)
    return None


def _of_usual_name(words: tuple[str, ...]) -> _Ending | None:
    """Only an address, a port and a driver have a subject, because only these pair by it."""
    ending, letters = _usual_ending(words), "".join(words)
    if ending.meaning in (*_ADDRESSES, Meaning.PORT):
        return ending
    if ending.meaning is Meaning.CREDENTIAL or "passw" in letters or "secretvalue" in letters:
        return _Ending(Meaning.CREDENTIAL)
    if ending.meaning is Meaning.DRIVER:
        return ending
    return None if ending.meaning is Meaning.OTHER else _Ending(ending.meaning)


def _of_backing_service(name: str, words: tuple[str, ...]) -> _Ending | None:
    meaning, subject, letters, _ = _longest_ending(words, _BACKING_ENDINGS, may_follow=is_qualifier)
    if meaning not in _ADDRESSES or _NAMES_SOMETHING.search(words[-1]):
        return None
    key = Key(name, words, meaning, subject)
    is_backing_service = key.backing_service or key.category
    return _Ending(meaning, subject, letters, is_doubtful=True) if is_backing_service else None


def _of_other_name(words: tuple[str, ...]) -> _Ending:
    return _Ending(Meaning.NAME if _NAMES_SOMETHING.search("".join(words)) else Meaning.OTHER)


def _usual_ending(words: tuple[str, ...]) -> _Ending:
    return _longest_ending(words, _ENDINGS, may_follow=str.isdecimal)


def _longest_ending(
    words: tuple[str, ...], endings: Mapping[str, Meaning], may_follow: Callable[[str], bool]
) -> _Ending:
    """Return the ending of some words. Words that `may_follow` it belong to the subject."""
    end = len(words)
    while end and words[end - 1] not in endings and may_follow(words[end - 1]):
        end -= 1
    letters = _longest_suffix("".join(words[:end][-2:]), endings)
    if not letters:
        return _Ending()
    before, attached = _without_suffix(words[:end], letters)
    is_doubtful = attached not in ("", "mail", *CATEGORIES, *PRODUCTS)
    subject = (*before, *words_in(attached), *words[end:])
    return _Ending(endings[letters], subject, letters, is_doubtful)


def _longest_suffix(letters: str, endings: Mapping[str, Meaning]) -> str:
    """Return an ending or "". It may be two words, as in `HOST_NAME`, or a part, as in `PGHOST`."""
    suffixes = (letters[start:] for start in range(len(letters)))
    return next((suffix for suffix in suffixes if suffix in endings), "")


def _without_suffix(words: tuple[str, ...], suffix: str) -> tuple[tuple[str, ...], str]:
    """Return the whole words before a suffix, and the letters attached to it: `pg` in `PGHOST`."""
    count = 1 if len(suffix) <= len(words[-1]) else 2
    return words[:-count], "".join(words[-count:]).removesuffix(suffix)
