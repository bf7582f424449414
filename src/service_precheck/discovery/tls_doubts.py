"""Decide whether the application may protect a password better than a connection would.

An application often describes one server twice, as in `DB_HOST` and `DATABASE_URL`, and we do not
know which of them it uses. So `Servers` reads all settings, before `#ignore=` or a written target
removes any. A server gets a `tls_doubt`, and then no password, in three cases:

1. **A parameter beside it would demand more in a URL.** `tls.py` follows the usual ones in
   `DB_OPTIONS`. For the rest, such as `channel_binding=require`, we ask the reader of URLs.
2. **Another setting demands more of the same server.** Two strings name the same server if host and
   port agree. A host variable may lack the port and the domain of the URL that is built from it, so
   its kind of server and its first label suffice. It also inherits from the addresses with its own
   prefix, as `DB_READ_HOST` does from `DB_URL`. `env(NAME)` still follows a string that names its
   own mode of TLS, because the user has chosen it.
3. **Its connection says nothing about TLS, but an unassigned setting may demand it;** see
   `unassigned.py`. A setting with the prefix of another server belongs to that server. But
   `REDIS_CACHE_HOST` may inherit `REDIS_SSL`, so a shorter form of our own prefix still counts.

A doubt never raises the demands. If it did, a stale URL would make the gate wait for TLS that a
healthy server lacks.
"""

import re
from collections import defaultdict
from collections.abc import Iterable, Mapping
from contextlib import suppress
from functools import cached_property
from itertools import product
from typing import NamedTuple

from service_precheck.catalogue.lookup import default_port, service_named
from service_precheck.catalogue.rows import KnownService
from service_precheck.connections import reader
from service_precheck.connections.connection import Connection, Remedy, Unknown
from service_precheck.connections.demands import (
    TLS_SCHEMES,
    Demands,
    Tls,
    is_about_security,
    needed_tls,
)
from service_precheck.connections.formats.parts import Parts
from service_precheck.connections.hosts import Host
from service_precheck.connections.kinds import Format, Kind
from service_precheck.core.errors import UsageError
from service_precheck.net.addresses import is_address, one_spelling

from . import tls
from .keys import Key, key_named
from .logins import Server, server_in, with_tls_doubt
from .prefixes import Prefix, names_service, prefixes_of
from .servers import ServerIndex
from .settings import shown
from .unassigned import UnassignedTls, unassigned_tls
from .values import Address, Place, Skip

# With more settings for one host, comparing them all would take too long.
MAX_SETTINGS_FOR_HOST = 100
# An unsupported setting with one of these remedies concerns only the account. Any other one may
# hide a demand on the server.
_OF_ACCOUNT = (Remedy.USER, Remedy.PASSWORD, Remedy.DATABASE, Remedy.PRIMARY)


class Mention(NamedTuple):
    """One connection in a setting, with the facts that show whether another has the same server."""

    setting: str
    connection: Connection
    services: frozenset[KnownService]
    places: frozenset[Place]
    is_host_variable: bool

    def has_same_server(self, other: "Mention") -> bool:
        """Return True if both may lead to one server."""
        if self.places & other.places:
            return True
        is_same_kind = bool(self.services & other.services)
        is_similar = is_same_kind and bool(_first_labels(self.places) & _first_labels(other.places))
        return is_similar and (self.is_host_variable or other.is_host_variable)


class Servers:
    """The servers in all settings of an application. `environment` has libpq's variables."""

    def __init__(self, index: ServerIndex, environment: Mapping[str, str]) -> None:
        self.index = index
        self._values = index.settings.values
        self._environment = environment
        self._servers: dict[Key, Server] = {}
        self._mentions: dict[str, list[Mention]] = {}

    def server_in(self, key: Key, *, is_named: bool = False) -> Server:
        """Return the server in a setting, with its `tls_doubt`. Raises UsageError and Skip.

        `is_named` is True if the user has chosen the setting, with `env(NAME)`.
        """
        server = self._alone(key)
        if server.tls_doubt or (is_named and server.names_its_mode):
            return server
        own = self._mentions_in(key, server.addresses, server.connections)
        reason = self._stricter_setting(key, own) or self._unassigned_setting(key, own)
        return server._replace(tls_doubt=reason)

    def mentions_in(self, name: str) -> list[Mention]:
        """Return the connections in a setting, or none if it has no address."""
        if name not in self._mentions:
            addresses = self.index.readable(name) if name in self._values else []
            connections = self._connections_in(name, addresses) if addresses else []
            self._mentions[name] = self._mentions_in(key_named(name), addresses, connections)
        return self._mentions[name]

    def near(self, own: Iterable[Mention]) -> list[str]:
        """Return the other settings that have a host with the same first label."""
        names = (
            name
            for mention in own
            for label in sorted(_first_labels(mention.places))
            for name in self._by_first_label.get(label, ())
            if name != mention.setting
        )
        return list(dict.fromkeys(names))

    def _stricter_parameter(self, key: Key, server: Server) -> str:
        """Return the doubt for case 1, or ""."""
        # Beside `SHOP_DSN`, most settings are about something else.
        if not (server.connections[0].is_inferred or names_service(prefixes_of(key).shared)):
            return ""
        for partner, _ in tls.with_prefix(self.index.settings, key):
            is_own_string = partner.name == key.name and not server.connections[0].is_inferred
            is_other_address = partner.name != key.name and self.index.readable(partner.name)
            if partner.is_skipped or is_own_string or is_other_address:
                continue
            value = self._values[partner.name]
            as_urls = [(_as_url(own.scheme, value), own) for own in server.connections]
            # If the database may be of two kinds, one of their readers must know the parameters.
            clear = [(url, own) for url, own in as_urls if _all_demands(url)]
            if not clear or any(_demands_more(url, own) for url, own in clear):
                return f"the gate cannot apply a security setting in {shown(partner.name)}"
        return ""

    def _stricter_setting(self, key: Key, own: list[Mention]) -> str:
        """Return the doubt for case 2, or ""."""
        prefixes = prefixes_of(key).distinct if own[0].is_host_variable else []
        partners = [name for prefix in prefixes for name in self._by_prefix.get(prefix, ())]
        names = [name for name in dict.fromkeys(self.near(own) + partners) if name != key.name]
        if len(names) > MAX_SETTINGS_FOR_HOST:
            return f"more than {MAX_SETTINGS_FOR_HOST} settings name this host"
        others = (other for name in names for other in self.mentions_in(name))
        for other, mention in product(others, own):
            is_partner = other.setting in partners and other.services & mention.services
            applies = is_partner or other.has_same_server(mention)
            if applies and _demands_more(other.connection, mention.connection):
                stricter, weaker = shown(other.setting), shown(key.name)
                return f"{stricter} may demand more security from this server than {weaker} does"
        return ""

    def _unassigned_setting(self, key: Key, own: list[Mention]) -> str:
        """Return the doubt for case 3, or ""."""
        silent = [mention for mention in own if self._is_silent(key, mention.connection)]
        services = {service for mention in silent for service in mention.services}
        for setting in self._unassigned if services else ():
            is_of_kind = any(setting.may_be_for(service, key) for service in services)
            if is_of_kind and not self._is_of_other_server(setting, key, own):
                return f"{shown(setting.name)} may demand TLS for this server"
        return ""

    def _is_silent(self, key: Key, connection: Connection) -> bool:
        """Return True if neither a connection nor its own settings choose a mode of TLS."""
        found = tls.settings_of(self.index.settings, key, is_string=not connection.is_inferred)
        return connection.demands.tls is Tls.UNSPECIFIED and not tls.interpret(found).has_mode

    def _is_of_other_server(self, setting: UnassignedTls, key: Key, own: list[Mention]) -> bool:
        """Return True if a setting starts with the prefix of another server's address."""
        words = key_named(setting.name).words
        prefixes = (words[:end] for end in range(1, len(words) + 1))
        return any(
            self._may_own(setting, name, own)
            for prefix in prefixes
            if not _is_shorter_form(prefix, prefixes_of(key).own)
            for name in self._by_prefix.get(prefix, ())
        )

    def _may_own(self, setting: UnassignedTls, name: str, own: list[Mention]) -> bool:
        """Return True if `name` has another server than `own`, and the setting may be for it."""
        key = key_named(name)
        if others := self.mentions_in(name):
            services = {service for other in others for service in other.services}
            is_of_kind = any(setting.may_be_for(service, key) for service in services)
            is_same = any(other.has_same_server(mention) for other in others for mention in own)
            return is_of_kind and not is_same
        # Nothing shows the kind of server at `DB_REPORTS_HOST`, but `DB_REPORTS_SSL` belongs to it.
        labels = {label for mention in own for label in _first_labels(mention.places)}
        host = self._values[name].lower()
        is_other_host = re.fullmatch(r"[\w.-]+", host) and not labels & _first_labels(
            [(host, None)]
        )
        return bool(is_other_host) and set(setting.subject) <= set(key.subject)

    def _alone(self, key: Key) -> Server:
        """Return a server with only the doubt that its own partners cause."""
        if key not in self._servers:
            server = server_in(self.index, key, self._environment)
            self._servers[key] = server._replace(tls_doubt=self._stricter_parameter(key, server))
        return self._servers[key]

    def _connections_in(self, name: str, addresses: list[Address]) -> list[Connection]:
        """Return all that a setting demands from its servers."""
        try:
            server = self._alone(key_named(name))
        except (Skip, UsageError):
            return [_in_longer_value(address, self._values[name]) for address in addresses]
        if server.tls_doubt:
            return [with_tls_doubt(found, server.tls_doubt) for found in server.connections]
        return server.connections

    def _mentions_in(
        self, key: Key, addresses: list[Address], connections: list[Connection]
    ) -> list[Mention]:
        mentions = []
        for connection in connections:
            scheme = connection.scheme.partition("+")[0]
            places = frozenset(
                (one_spelling(host), port or default_port(scheme))
                for host, port in connection.hosts
            )
            # At ClickHouse's native port, only the address knows the service.
            known = [service_named(scheme)]
            known += (address.service for address in addresses if address.place in places)
            services = frozenset(
                service for service in known if service and service.category.is_backing_service
            )
            is_host = connection.is_inferred and (
                key.says_host or "://" not in self._values[key.name]
            )
            mentions.append(Mention(key.name, connection, services, places, is_host))
        return mentions

    @cached_property
    def _by_first_label(self) -> dict[str, list[str]]:
        names = defaultdict(list)
        for name in sorted(self._values):
            for label in _first_labels(self.index.places(name)):
                names[label].append(name)
        return names

    @cached_property
    def _by_prefix(self) -> dict[Prefix, list[str]]:
        names = defaultdict(list)
        for key in map(key_named, self._values):
            if key.is_address or self.index.readable(key.name):
                names[prefixes_of(key).shared].append(key.name)
        return names

    @cached_property
    def _unassigned(self) -> list[UnassignedTls]:
        return unassigned_tls(self.index)


def _demands_more(other: Connection, own: Connection) -> bool:
    demands = _all_demands(other)
    return demands is None or not own.demands.meets(demands)


def _all_demands(connection: Connection) -> Demands | None:
    """Return the demands with those of the unknown parameters, or None if they are unclear."""
    if any(setting.unless not in _OF_ACCOUNT for setting in connection.unsupported):
        return None
    demands = connection.demands
    for name, value, _ in connection.unknown:
        needed = needed_tls(name, value)
        if needed is None:
            return None
        demands = demands.with_more(Demands(needed))
    return demands


def _as_url(scheme: str, value: str) -> Connection:
    """Return the connection of a URL that has the parameters for security from a value."""
    # A name with a hyphen before it is an option for the server, as in `--auth-host=md5`.
    found = ((name.rpartition(".")[2], text) for name, text in tls.parameters_in(value))
    parameters = tuple(
        (name, text)
        for name, text in found
        if not name.startswith("-") and (is_about_security(name) or text.lower() in TLS_SCHEMES)
    )
    kind = Kind(Format.URL, scheme)
    if parameters and kind.service:
        with suppress(UsageError):
            return reader.interpret(Parts(kind, ("host",), parameters=parameters), {})
    unknown = (Unknown(name, text, may_be_secret=True) for name, text in parameters)
    return Connection(scheme, (), unknown=tuple(unknown))


def _in_longer_value(address: Address, value: str) -> Connection:
    """Return the demands on an address in a value with further text, such as that of JAVA_OPTS."""
    url = _as_url(address.service.name if address.service else "", value)
    demands = url.demands.with_more(Demands(Tls.VERIFIED)) if address.uses_tls else url.demands
    return url._replace(hosts=(Host(*address.place),), demands=demands)


def _first_labels(places: Iterable[Place]) -> set[str]:
    """Return `db` for `db.shop.svc`. An IP address stays whole."""
    return {host if is_address(host) else host.partition(".")[0] for host, _ in places}


def _is_shorter_form(short: Prefix, long: Prefix) -> bool:
    """Return True for `REDIS` and `REDIS_CACHE`, and for `REDIS` and `CACHE_REDIS`."""
    return set(short) <= set(long)
