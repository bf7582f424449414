"""Add the user, the password and the database from separate settings to a connection.

A password must reach only its own server. These are all the rules:

- Settings pair if their names are equal apart from the ending. A host that only adds a role, such
  as `DB_READ_HOST`, uses the login of the shorter prefix unless it has its own.
- A URL's own credentials outrank separate ones.
- If a password could belong to another server or another user, the connection gets a doubt in
  `unsupported`. The gate then sends no password.
"""

import re
from typing import NamedTuple
from urllib.parse import urlencode

from service_precheck.connections.connection import Connection, Remedy, Unsupported
from service_precheck.core.errors import ErrorKind, InvalidInput
from service_precheck.core.secrets import NO_PASSWORD, Password

from .keys import Key, key_named
from .prefixes import partner_names, prefixes_of
from .servers import servers_in
from .settings import Settings, shown
from .values import Skip

_USERS = ("user", "username")
_PASSWORDS = ("password", "pass", "passwd", "pwd", "pw", "userpassword")
_PASSWORD_FILES = tuple(f"{ending}file" for ending in _PASSWORDS)
_DATABASES = ("database", "databasename", "dbname", "db", "name")
_AUTH_SOURCES = ("authsource", "authdb", "authenticationdatabase")
# Some applications insert the value into a URL.
_DEFAULT_VHOSTS = ("/", "%2F", "%2f")
_MASTERS = ("master", "mastername", "masterset")
# This file of libpq lists the passwords of several servers.
_PGPASSFILE = "PGPASSFILE"


class Service(NamedTuple):
    """How the clients of a service log in. `databases` has the endings for its database."""

    databases: tuple[str, ...]
    needs_user: bool = True
    allows_empty_password: bool = False


SERVICES = {
    "postgresql": Service(_DATABASES, allows_empty_password=True),
    "mysql": Service(_DATABASES, allows_empty_password=True),
    "clickhouse": Service(_DATABASES, needs_user=False, allows_empty_password=True),
    "mongodb": Service(_DATABASES),
    "redis": Service(("database", "db"), needs_user=False),
    "amqp": Service(("vhost", "virtualhost")),
    "elasticsearch": Service(()),
}


class Partners:
    """The settings that belong to the same connection as an address."""

    def __init__(self, settings: Settings, address: Key) -> None:
        self._settings = settings
        self._address = address
        self._prefixes = [prefix for prefix in dict.fromkeys(prefixes_of(address)) if prefix]

    def complete(self, connection: Connection, service: Service) -> Connection:
        """Return a connection with the fields that its own string lacks."""
        if connection.is_sentinel:
            connection = self._with_sentinel(connection)
        if not connection.password:
            connection = self._with_login(connection, service)
        if connection.scheme == "mongodb" and "authSource=" not in connection.query:
            connection = self._with_auth_source(connection)
        # In MongoDB's URL, a database would also change where the server looks for the user.
        is_whole = connection.scheme == "mongodb" and not connection.is_inferred
        is_unclear = connection.sources.password == self._address.name and self._rivals()
        if connection.database or is_whole or is_unclear:
            return connection
        return self._with_database(connection, service)

    def _with_sentinel(self, connection: Connection) -> Connection:
        """Add the primary's name, and the sentinels' own login, as in `REDIS_SENTINEL_PASSWORD`."""
        shorter = prefixes_of(self._address).without_role
        own = [(*shorter, "sentinel")]
        masters = self._find([*own, shorter], _MASTERS) + self._find(own, ("name", "service"))
        users, passwords = self._find(own, _USERS), self._find(own, _PASSWORDS)
        self._prefixes = [prefix for prefix in self._prefixes if "sentinel" not in prefix]
        if connection.is_inferred and not masters:
            unnamed = doubt("no setting names the sentinels' primary", Remedy.PRIMARY)
            connection = connection._replace(unsupported=(*connection.unsupported, unnamed))
        return connection._replace(
            primary_name=connection.primary_name or self._first(masters),
            sentinel_user=connection.sentinel_user or self._first(users),
            sentinel_password=connection.sentinel_password or Password(self._first(passwords)),
            sources=connection.sources._replace(others=(*masters[:1], *users[:1], *passwords[:1])),
        )

    def _with_auth_source(self, connection: Connection) -> Connection:
        """Add the database in which MongoDB looks for the user."""
        names = self._find(self._prefixes, _AUTH_SOURCES)[:1]
        if not names:
            return connection
        parameters = (
            connection.query,
            urlencode({"authSource": self._first(names)}, errors="replace"),
        )
        sources = connection.sources._replace(others=tuple(names))
        return connection._replace(query="&".join(filter(None, parameters)), sources=sources)

    def _with_login(self, connection: Connection, service: Service) -> Connection:
        """Add the login of the first prefix that has any part of one."""
        for prefix in self._prefixes:
            users = self._find([prefix], _USERS)
            passwords = self._find([prefix], _PASSWORDS + _PASSWORD_FILES)
            if users or passwords:
                break
        else:
            return connection
        if connection.user and users and connection.user != self._first(users):
            # The password is that of another user.
            return connection
        if users and not connection.user:
            sources = connection.sources._replace(user=users[0])
            connection = connection._replace(user=self._first(users), sources=sources)
        if passwords:
            connection = self._with_password(connection, passwords[0], prefix)
        elif service.allows_empty_password and (empty := self._names(prefix, _PASSWORDS)):
            connection = connection._replace(sources=connection.sources._replace(password=empty[0]))
        else:
            return connection
        # A demand such as `?targetServerType=` needed only a user.
        kept = (one for one in connection.unsupported if one.unless is not Remedy.USER or not users)
        doubts = self._doubts(connection, service, users, passwords, prefix) if passwords else []
        return connection._replace(unsupported=(*kept, *doubts))

    def _with_password(
        self, connection: Connection, name: str, prefix: tuple[str, ...]
    ) -> Connection:
        value, is_file = self._settings.exact[name], name in self._names(prefix, _PASSWORD_FILES)
        return connection._replace(
            password=NO_PASSWORD if is_file else Password(value),
            password_file=value if is_file else "",
            sources=connection.sources._replace(password=name),
        )

    def _doubts(
        self,
        connection: Connection,
        service: Service,
        users: list[str],
        passwords: list[str],
        prefix: tuple[str, ...],
    ) -> list[Unsupported]:
        """Return the reasons why the password may be for another server or another user."""
        doubts, password = [], shown(passwords[0])
        if rivals := self._rivals(prefix):
            problem = f"{rivals} name different servers, so {password} could belong to either"
            doubts.append(doubt(problem, Remedy.PASSWORD))
        for names, remedy in ((users, Remedy.USER), (passwords, Remedy.PASSWORD)):
            if len({self._settings.exact[name] for name in names}) > 1:
                doubts.append(doubt(f"{' and '.join(map(shown, names))} differ", remedy))
        if service.needs_user and not (connection.user or connection.default_user):
            doubts.append(doubt(f"no setting names the user for {password}", Remedy.USER))
        return doubts

    def _with_database(self, connection: Connection, service: Service) -> Connection:
        for name in self._find(self._prefixes, service.databases):
            value = self._settings.exact[name]
            # The output shows the database, but `MONGO_DB` may contain a URL.
            is_name = "://" not in value and "@" not in value and "=" not in value
            if is_name and (value.isdecimal() or not connection.scheme.startswith("redis")):
                sources = connection.sources._replace(database=name)
                database = "" if value in _DEFAULT_VHOSTS else value
                return connection._replace(database=database, sources=sources)
        return connection

    def _rivals(self, prefix: tuple[str, ...] = ()) -> str:
        """Return "A and B" if two servers have the address's prefix or this one, or else ""."""
        for letters in filter(None, map("".join, (prefixes_of(self._address).shared, prefix))):
            keys = map(key_named, self._settings.starting_with(letters))
            names = [key.name for key in keys if "".join(prefixes_of(key).shared) == letters]
            first = next(filter(self._places, names), "")
            places = self._places(first) if first else set()
            if other := next((name for name in names if self._is_elsewhere(name, places)), ""):
                return f"{shown(first)} and {shown(other)}"
        return ""

    def _is_elsewhere(self, name: str, places: set[tuple[str, int | None]]) -> bool:
        """Return True if a setting may name a server that is at none of these places."""
        if own := self._places(name):
            return own.isdisjoint(places)
        # This may be a URL that the gate cannot read.
        words = re.split(r"[^\w.-]+", self._settings.values[name].lower())
        is_address = key_named(name).is_address and len(words) > 1
        return is_address and bool(places) and not any(host in words for host, _ in places)

    def _places(self, name: str) -> set[tuple[str, int | None]]:
        try:
            return {(one.host, one.port) for one in servers_in(self._settings, key_named(name))}
        except Skip:
            return set()

    def _find(self, prefixes: list[tuple[str, ...]], endings: tuple[str, ...]) -> list[str]:
        """Return the partners that have a value. Laravel writes `null` for none."""
        names = (name for prefix in prefixes for name in self._names(prefix, endings))
        return [name for name in names if self._settings.values[name] not in ("", "null")]

    def _names(self, prefix: tuple[str, ...], endings: tuple[str, ...]) -> list[str]:
        letters = (name for ending in endings for name in partner_names(prefix, ending))
        others = (self._address.name, _PGPASSFILE)
        return [name for name in self._settings.named(letters) if name not in others]

    def _first(self, names: list[str]) -> str:
        return self._settings.exact[names[0]] if names else ""


def doubt(problem: str, unless: Remedy | None = None) -> Unsupported:
    """Return a reason to send no password. The problem names settings, but quotes no value."""
    return Unsupported(InvalidInput(problem, kind=ErrorKind.CREDENTIALS), unless, is_doubt=True)
