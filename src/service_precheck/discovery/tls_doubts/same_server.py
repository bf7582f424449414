"""Find the settings that mention the same server as another one.

An application often describes one server twice, as in `DB_HOST` and `DATABASE_URL`. Two strings
name the same server if host and port agree. A host variable may lack the port and the domain of the
URL that is built from it, so for it, the kind of server and the host's first label suffice.

`ConnectionIndex` covers all settings, before `#ignore=` or a written target removes any. It reads a
setting's connections only on request, and only once.
"""

from collections import defaultdict
from collections.abc import Iterable, Mapping
from functools import cached_property
from typing import NamedTuple

from service_precheck.catalogue.lookup import default_port, service_named
from service_precheck.catalogue.rows import KnownService
from service_precheck.connections.connection import Connection
from service_precheck.connections.demands import Demands, Tls
from service_precheck.connections.hosts import Host
from service_precheck.core.errors import UsageError
from service_precheck.discovery.logins.connection import Server, server_in, with_tls_doubt
from service_precheck.discovery.servers.addresses import Address, Place, Skip
from service_precheck.discovery.servers.index import ServerIndex
from service_precheck.discovery.settings import tls
from service_precheck.discovery.settings.names import Key, key_named
from service_precheck.discovery.settings.prefixes import Prefix, prefixes_of
from service_precheck.discovery.settings.values import shown
from service_precheck.net.addresses import is_address, one_spelling

from .own_options import as_url, with_parameters
from .stray_settings import TlsDemand, tls_demands_in
from .variants import Variant, applied, variants_in


class Mention(NamedTuple):
    """One connection in a setting. `services` has the kinds of server that it may lead to."""

    connection: Connection
    services: frozenset[KnownService]
    places: frozenset[Place]
    is_host_variable: bool

    @property
    def labels(self) -> set[str]:
        """The first label of each host."""
        return {first_label(host) for host, _ in self.places}

    def has_same_server(self, other: Mention) -> bool:
        """Return True if both may lead to one server."""
        if self.places & other.places:
            return True
        is_similar = bool(self.services & other.services and self.labels & other.labels)
        return is_similar and (self.is_host_variable or other.is_host_variable)


class ConnectionIndex:
    """The connections in all settings of an application. `environment` has libpq's variables."""

    def __init__(self, servers: ServerIndex, environment: Mapping[str, str]) -> None:
        self.servers = servers
        self.settings = servers.settings
        self._values = servers.settings.values
        self.environment = environment
        self._servers: dict[Key, Server] = {}
        self._with_variants: dict[Variant, ConnectionIndex] = {}

    def server_in(self, key: Key) -> Server:
        """Return a server with the doubt from its own partners. Raises UsageError and Skip."""
        key = self.servers.understood(key)
        if key not in self._servers:
            server = with_parameters(
                self.servers, key, server_in(self.servers, key, self.environment)
            )
            tls_doubt = server.tls_doubt or self._hint(key, server)
            self._servers[key] = server._replace(tls_doubt=tls_doubt)
        return self._servers[key]

    def of_server(self, server: Server) -> list[Mention]:
        """Return a mention for each connection to a server."""
        is_host = key_named(server.setting).says_host or "://" not in self._values[server.setting]
        mentions = []
        for connection in server.connections:
            if server.tls_doubt:
                connection = with_tls_doubt(connection, server.tls_doubt)
            places, services = _places_and_services(connection, server.addresses)
            is_host_variable = is_host and connection.is_inferred
            mentions.append(Mention(connection, services, places, is_host_variable))
        return mentions

    def in_setting(self, name: str) -> list[Mention]:
        """Return the mentions in any setting, or none if it has no address."""
        addresses = self.servers.readable(name) if name in self._values else []
        if not addresses:
            return []
        try:
            return self.of_server(self.server_in(key_named(name)))
        except Skip, UsageError:
            connections = [_in_longer_value(address, self._values[name]) for address in addresses]
            return self.of_server(Server(name, addresses, connections))

    def near(self, mentions: Iterable[Mention]) -> list[str]:
        """Return the settings that have a host with the same first label as one of the mentions."""
        labels = sorted({label for mention in mentions for label in mention.labels})
        return list(dict.fromkeys(name for label in labels for name in self._by_label[label]))

    def with_prefix(self, prefix: Prefix) -> list[str]:
        """Return the addresses whose partners have this prefix, even those of unknown servers."""
        return self._by_prefix.get(prefix, [])

    def _hint(self, key: Key, server: Server) -> str:
        """Return a doubt if a partner makes sense only with TLS, which a connection lacks."""
        for connection in server.connections:
            found = tls.settings_of(self.settings, key, is_string=not connection.is_inferred)
            if hints := tls.interpret(found, connection.demands.tls).hints:
                return f"{shown(hints[0])} may turn TLS on for this server"
        return ""

    @cached_property
    def variants(self) -> list[Variant]:
        """The further settings that the application may apply."""
        return list(variants_in(self.settings))

    def with_variant(self, variant: Variant) -> ConnectionIndex:
        """Return the connections of an application that applies a variant."""
        if variant not in self._with_variants:
            settings = applied(variant, self.servers)
            environment = {**self.environment, **variant.values}
            self._with_variants[variant] = ConnectionIndex(ServerIndex(settings), environment)
        return self._with_variants[variant]

    @cached_property
    def tls_demands(self) -> list[TlsDemand]:
        """The settings that may demand TLS, whatever their prefixes are."""
        return tls_demands_in(self.servers)

    @cached_property
    def _by_label(self) -> defaultdict[str, list[str]]:
        names = defaultdict(list)
        for name in sorted(self._values):
            for label in {first_label(host) for host, _ in self.servers.places(name)}:
                names[label].append(name)
        return names

    @cached_property
    def _by_prefix(self) -> dict[Prefix, list[str]]:
        names = defaultdict(list)
        for key in map(key_named, self._values):
            # `DB_SSL_HOST` is only the name in a certificate.
            is_address = key.is_address and not tls.is_about_tls(key.words)
            if is_address or self.servers.readable(key.name):
                names[prefixes_of(key).shared].append(key.name)
        return names


def first_label(host: str) -> str:
    """Return `db` for `db.shop.svc`. An IP address stays whole."""
    return host if is_address(host) else host.partition(".")[0]


def _places_and_services(
    connection: Connection, addresses: list[Address]
) -> tuple[frozenset[Place], frozenset[KnownService]]:
    scheme = connection.scheme.partition("+")[0]
    usual_port = default_port(scheme)
    places = {(one_spelling(host), port or usual_port) for host, port in connection.hosts}
    # At ClickHouse's native port, only the address knows the service.
    of_addresses = (address.service for address in addresses if address.place in places)
    services = filter(None, (service_named(scheme), *of_addresses))
    backing = (service for service in services if service.category.is_backing_service)
    return frozenset(places), frozenset(backing)


def _in_longer_value(address: Address, value: str) -> Connection:
    """Return the demands on an address in a value with further text, such as that of JAVA_OPTS."""
    url = as_url(address.service.name if address.service else "", value)
    demands = url.demands.with_more(Demands(Tls.VERIFIED)) if address.uses_tls else url.demands
    return url._replace(hosts=(Host(*address.place),), demands=demands)
