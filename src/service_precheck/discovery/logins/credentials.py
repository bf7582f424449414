"""Find the user, the password and the database of a connection in its separate settings.

`prefixes.py` says with which words these partners start. A password must reach only its own server,
so these are all the rules:

- A login comes from one prefix: the longest one that has a user or a password. So `DB_READ_HOST`
  uses `DB_PASSWORD`, unless there is a `DB_READ_USER` or a `DB_READ_PASSWORD`.
- A name may also extend the whole name of a host, as Nextcloud's `REDIS_HOST_PASSWORD` does.
- A URL's own credentials outrank separate ones. The password of another user never completes it.
- Sentinels and their primary have separate logins. Only the sentinels' has `SENTINEL` in its names.
- If nothing else supplies Redis' password, the word in `redis://WORD@cache` counts as one.
- As in libpq, a PostgreSQL URL that still has no password gets PGPASSWORD.
- If a password could belong to another server or another user, the login gets a doubt. The gate
  then sends no password.

The methods of `_Partners` only read, so their order does not matter.
"""

import re
from collections.abc import Iterator, Sequence
from functools import cached_property
from typing import NamedTuple

from service_precheck.catalogue.lookup import service_named
from service_precheck.connections.connection import Connection, Remedy, Sources, Unsupported, doubt
from service_precheck.core.secrets import NO_PASSWORD, Password
from service_precheck.core.text import listed
from service_precheck.discovery.servers.addresses import Place
from service_precheck.discovery.servers.index import ServerIndex
from service_precheck.discovery.settings.names import Key, Meaning, key_named
from service_precheck.discovery.settings.prefixes import Prefix, partner_names, prefixes_of
from service_precheck.discovery.settings.values import Settings, letters_of, shown
from service_precheck.net.addresses import one_spelling

# The endings of the partners' names
USERS = ("user", "username")
PASSWORDS = ("password", "pass", "passwd", "pwd", "pw", "userpassword")
_PASSWORD_FILES = tuple(f"{ending}file" for ending in PASSWORDS)
_OF_LOGIN = USERS + PASSWORDS + _PASSWORD_FILES
_DATABASES = ("database", "databasename", "dbname", "db", "name")
_AUTH_SOURCES = ("authsource", "authdb", "authenticationdatabase")
_PRIMARIES = ("master", "mastername", "masterset")
# Some applications insert the value into a URL.
_DEFAULT_VHOSTS = ("/", "%2F", "%2f")
# A template has left the place for the password empty, as in `redis://:@cache`.
_EMPTY_IN_URL = r"[\w+:-]+://[^/@:]*:@"
# This file of libpq lists the passwords of several servers.
_PGPASSFILE = "PGPASSFILE"


class LoginRules(NamedTuple):
    """How the clients of a service log in. `databases` has the endings for its database."""

    databases: tuple[str, ...]
    needs_user: bool = True
    allows_empty_password: bool = False


# Other services get a login only from their URL.
LOGIN_RULES = {
    "postgresql": LoginRules(_DATABASES, allows_empty_password=True),
    "mysql": LoginRules(_DATABASES, allows_empty_password=True),
    "clickhouse": LoginRules(_DATABASES, needs_user=False, allows_empty_password=True),
    "mongodb": LoginRules(_DATABASES),
    "redis": LoginRules(("database", "db"), needs_user=False),
    "amqp": LoginRules(("vhost", "virtualhost")),
    "elasticsearch": LoginRules(()),
}


class Field(NamedTuple):
    """A value and the name of the partner that has it. Both are "" without such a partner."""

    value: str = ""
    source: str = ""

    def __repr__(self) -> str:
        return f"Field(***, {self.source!r})"


class Login(NamedTuple):
    """The credentials that partners add to a connection.

    password_source: the setting with the password or its file. The password may still be empty.
    doubts: the reasons why the password may be for another server or another user.
    """

    user: Field = Field()
    password: Password = NO_PASSWORD
    password_file: str = ""
    password_source: str = ""
    doubts: tuple[Unsupported, ...] = ()


class Sentinels(NamedTuple):
    """The name of the primary that Redis' sentinels watch, and the sentinels' own login."""

    primary: Field = Field()
    user: Field = Field()
    password: Field = Field()
    doubts: tuple[Unsupported, ...] = ()


class Supplement(NamedTuple):
    """All that partners add to a connection. `sources` also names the address's own setting."""

    login: Login = Login()
    database: Field = Field()
    auth_source: Field = Field()
    sentinels: Sentinels = Sentinels()
    sources: Sources = Sources()


def supplement(index: ServerIndex, address: Key, own: Connection) -> Supplement:
    """Return the fields for the connection `own`, which the setting `address` contains."""
    of_address = (address.name, *index.addresses(address)[0].partners)
    has_password = bool(own.password or own.default_password)
    service = service_named(own.scheme)
    if service is None or service.name not in LOGIN_RULES:
        # A user alone may be a token.
        password_source = address.name if has_password or own.user else ""
        return Supplement(sources=Sources(of_address, password=password_source))
    partners = _Partners(index, address, own, LOGIN_RULES[service.name])
    login = _or_libpq_password(partners.login(), own, index.settings)
    if service.name == "redis" and own.user and not has_password:
        has_password = not login.password_source
    password_source = login.password_source or (address.name if has_password else "")
    database = partners.database(has_own_password=password_source == address.name)
    auth_source, sentinels = partners.auth_source(), partners.sentinels()
    others = (sentinels.primary, sentinels.user, sentinels.password, auth_source)
    has_secret = has_password or login.password or login.password_file or own.password_variable
    # Without a user, a driver may use a default account, or none.
    has_account = own.user or login.user.value or not LOGIN_RULES[service.name].needs_user
    lacks_password = has_account and not has_secret
    empty_password = partners.empty_password() if lacks_password else ""
    if lacks_password and re.match(_EMPTY_IN_URL, index.settings.values[address.name]):
        empty_password = address.name
        if LOGIN_RULES[service.name].allows_empty_password and own.user:
            password_source = password_source or address.name
    sources = Sources(
        of_address,
        user=login.user.source,
        password=password_source,
        database=database.source,
        others=tuple(field.source for field in others if field.source),
        empty_password=empty_password,
    )
    return Supplement(login, database, auth_source, sentinels, sources)


def _or_libpq_password(login: Login, own: Connection, settings: Settings) -> Login:
    """Return a login with PGPASSWORD as its source, if a URL has a user but no other password."""
    user = own.user or login.user.value
    has_password = own.password or login.password or login.password_file
    if has_password or not user or not own.password_variable:
        return login
    host = settings.values.get("PGHOST")
    is_for_host = not host or one_spelling(host) in {one_spelling(name) for name, _ in own.hosts}
    is_for_user = settings.values.get("PGUSER") in (None, "", user)
    doubts = []
    if not (is_for_host and is_for_user):
        doubts.append(doubt("PGPASSWORD belongs to another server or user", Remedy.PASSWORD))
    return Login(login.user, password_source=own.password_variable, doubts=tuple(doubts))


class _Partners:
    """The settings that belong to a connection, whose own string is in the setting `address`."""

    def __init__(
        self, index: ServerIndex, address: Key, connection: Connection, rules: LoginRules
    ) -> None:
        self._index = index
        self._settings = index.settings
        self._address = address
        self._connection = connection
        self._rules = rules
        self._prefixes = prefixes_of(address)
        # The prefixes for the server that has the data, from the longest to the shortest
        self._of_server = [
            prefix
            for prefix in self._prefixes.distinct
            if not (connection.is_sentinel and "sentinel" in prefix)
        ]

    def login(self) -> Login:
        """Return the credentials that the connection's own string lacks."""
        own, prefix = self._connection, self._prefix_of_login()
        if own.password or prefix is None:
            return Login()
        user = self._first([prefix], USERS)
        if not own.user:
            return self._with_password(user, prefix)
        is_of_other_user = user.source and user.value != own.user
        return Login() if is_of_other_user else self._with_password(Field(), prefix)

    def _with_password(self, user: Field, prefix: Prefix) -> Login:
        value, source = self._first([prefix], PASSWORDS + _PASSWORD_FILES)
        if not source:
            # `MYSQL_PASSWORD=` says that the account has none, so the gate can still log in.
            empty = self._names(prefix, PASSWORDS) if self._rules.allows_empty_password else []
            return Login(user, password_source=empty[0] if empty else "")
        doubts = tuple(self._doubts(prefix, source))
        if source in self._names(prefix, _PASSWORD_FILES):
            return Login(user, password_file=value, password_source=source, doubts=doubts)
        return Login(user, password=Password(value), password_source=source, doubts=doubts)

    def empty_password(self) -> str:
        """Return the name of the first partner for a password, if it is empty, or else ""."""
        names = (name for prefix in self._of_server for name in self._names(prefix, PASSWORDS))
        name = next(names, "")
        return name if name and not self._settings.values[name] else ""

    def database(self, *, has_own_password: bool) -> Field:
        """Return the database that the connection's own string lacks."""
        own = self._connection
        # In MongoDB's URL, a database would also change where the server looks for the user.
        if own.database or (own.scheme == "mongodb" and not own.is_inferred):
            return Field()
        # The database may be that of the other server. With a separate password, that is a doubt.
        if has_own_password and self._two_servers(self._prefixes.shared):
            return Field()
        for name in self._with_values(self._of_server, self._rules.databases):
            value = self._settings.exact[name]
            # The output shows the database, but `MONGO_DB` may contain a URL.
            is_name = not re.search("://|[@=]", value)
            if is_name and (value.isdecimal() or not own.scheme.startswith("redis")):
                return Field("" if value in _DEFAULT_VHOSTS else value, name)
        return Field()

    def auth_source(self) -> Field:
        """Return the database in which MongoDB looks for the user, unless the URL names it."""
        own = self._connection
        if own.scheme != "mongodb" or "authSource=" in own.query:
            return Field()
        return self._first(self._of_server, _AUTH_SOURCES)

    def sentinels(self) -> Sentinels:
        """Return settings such as `REDIS_SENTINEL_MASTER`, if the hosts are sentinels."""
        if not self._connection.is_sentinel:
            return Sentinels()
        of_primary = self._prefixes.without_role
        of_sentinels = (*of_primary, "sentinel")
        primary = self._first([of_sentinels, of_primary], _PRIMARIES)
        if not primary.source:
            primary = self._first([of_sentinels], ("name", "service"))
        user = self._first([of_sentinels], USERS)
        password = self._first([of_sentinels], PASSWORDS)
        doubts = []
        if self._connection.is_inferred and not primary.source:
            doubts.append(doubt("no setting names the sentinels' primary", Remedy.PRIMARY))
        return Sentinels(primary, user, password, tuple(doubts))

    def _prefix_of_login(self) -> Prefix | None:
        """Return the longest prefix that has any part of a login."""
        for prefix in self._of_server:
            if self._with_values([prefix], _OF_LOGIN):
                return prefix
        return None

    def _doubts(self, prefix: Prefix, source: str) -> Iterator[Unsupported]:
        """Yield the reasons why the password in `source` may be for another server or user."""
        if names := self._two_servers(self._prefixes.shared) or self._two_servers(prefix):
            problem = f"{listed(map(shown, names))} name different servers"
            yield doubt(f"{problem}, so {shown(source)} could belong to either", Remedy.PASSWORD)
        users = self._with_values([prefix], USERS)
        passwords = self._with_values([prefix], PASSWORDS + _PASSWORD_FILES)
        for names, remedy in ((users, Remedy.USER), (passwords, Remedy.PASSWORD)):
            if len({self._settings.exact[name] for name in names}) > 1:
                yield doubt(f"{listed(map(shown, names))} differ", remedy)
        has_user = users or self._connection.user or self._connection.default_user
        if self._rules.needs_user and not has_user:
            yield doubt(f"no setting names the user for {shown(source)}", Remedy.USER)

    def _two_servers(self, prefix: Prefix) -> list[str]:
        """Return two settings with this prefix that name different servers, or else none."""
        letters = "".join(prefix)
        keys = map(key_named, self._settings.starting_with(letters) if letters else ())
        names = [key.name for key in keys if "".join(prefixes_of(key).shared) == letters]
        first = next(filter(self._index.places, names), None)
        if first is None:
            return []
        places = self._index.places(first)
        other = next((name for name in names if self._is_elsewhere(name, places)), None)
        return [] if other is None else [first, other]

    def _is_elsewhere(self, name: str, places: set[Place]) -> bool:
        """Return True if a setting may name a server that is at none of these places."""
        if own := self._index.places(name):
            return own.isdisjoint(places)
        # This may be a URL that the gate cannot read.
        words = re.split(r"[^\w.-]+", self._settings.values[name].lower())
        is_address = key_named(name).is_address and len(words) > 1
        return is_address and not any(host in words for host, _ in places)

    def _first(self, prefixes: Sequence[Prefix], endings: Sequence[str]) -> Field:
        names = self._with_values(prefixes, endings)
        return Field(self._settings.exact[names[0]], names[0]) if names else Field()

    def _with_values(self, prefixes: Sequence[Prefix], endings: Sequence[str]) -> list[str]:
        """Return the partners that have a value. Laravel writes `null` for none."""
        names = (name for prefix in prefixes for name in self._names(prefix, endings))
        return [name for name in names if self._settings.values[name] not in ("", "null")]

    @cached_property
    def _has_login_after_host(self) -> bool:
        """True for `REDIS_HOST_PASSWORD`, unless `REDIS_HOST_URL` or the like casts a doubt."""
        host = letters_of(self._address.name)
        endings = {letters_of(name)[len(host) :] for name in self._settings.starting_with(host)}
        has_password = not endings.isdisjoint(PASSWORDS + _PASSWORD_FILES)
        is_host = self._address.meaning is Meaning.HOST
        return is_host and has_password and endings <= {"", "port", *_OF_LOGIN}

    def _names(self, prefix: Prefix, endings: Sequence[str]) -> list[str]:
        """Return the partners that exist, even if they are empty."""
        if prefix == self._prefixes.own and self._has_login_after_host:
            of_login = (ending for ending in endings if ending in _OF_LOGIN)
            endings = (*endings, *(self._address.ending + ending for ending in of_login))
        letters = (name for ending in endings for name in partner_names(prefix, ending))
        others = (self._address.name, _PGPASSFILE)
        return [name for name in self._settings.named(letters) if name not in others]
