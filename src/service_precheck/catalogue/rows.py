"""The types of the catalogue's rows.

They are named tuples, because every run loads them, and a dataclass takes longer to define.
"""

from enum import StrEnum
from typing import NamedTuple

# With fewer members, a majority is all of them.
MIN_QUORUM_SIZE = 3


class Category(StrEnum):
    """What a server is for."""

    DATABASE = "database"
    QUEUE = "queue"
    CACHE = "cache"
    COORDINATION = "coordination"
    TELEMETRY = "telemetry"
    SERVICE = "service"

    @property
    def is_backing_service(self) -> bool:
        """True for databases, queues, caches and coordination services."""
        return self not in (Category.TELEMETRY, Category.SERVICE)


class TlsScheme(NamedTuple):
    """A second scheme for a service over TLS. It has a `port` if the default port differs."""

    name: str
    port: int | None = None
    aliases: tuple[str, ...] = ()


class Substitute(NamedTuple):
    """The target that proves the most about a URL for whose scheme we have no probe.

    The braces in `form` stand for the URL's host and port, and `port` is the default. Without a
    `port`, they stand only for the host.
    """

    scheme: str
    form: str
    port: int | None = None


class NativePorts(NamedTuple):
    """The ports of a server's own protocol, if its probe uses the ports `http` and `https`."""

    product: str
    ports: tuple[int, ...]
    http: int
    https: int


class HandshakeLimit(NamedTuple):
    """A server's limit on aborted handshakes, after which it blocks the client's address.

    `greeting` is a regular expression for the first bytes that the server sends. `description`
    states the limit, for hints.
    """

    greeting: bytes
    description: str


class KnownService(NamedTuple):
    """A kind of service, or a general scheme such as `tcp`.

    name: the scheme of its URLs, without TLS.
    probe: the module under `protocols` that has its `SCHEMES`, or "" if there is none.
    aliases: other schemes that the parser accepts. The output shows `name`.
    products: other words for it in the names of images, Services, ports and variables.
    nicknames: words that people try as schemes, or use in names. The gate rejects them.
    ports: the ports that identify it. The first one is the default.
    shared_ports: its ports that unrelated servers use, too. They count only with one of its names.
    native: the ports that applications use, but on which the probe can never be ready.
    urls_name_servers: False if its URLs may be links, or start with a bucket or another name.
    has_other_protocols: True if its other ports may expect TLS, WebSocket or a native protocol.
    port_depends_on_driver: True if drivers disagree about the default port.
    negotiates_tls: True if its probe needs no option for a server that requires TLS.
    serves_http: True if its own port also serves HTTP.
    has_quorum: True if its cluster serves as long as a majority of the members does.
    handshake_limit: if another scheme's probe receives this server's greeting, it slows down.
    """

    name: str
    category: Category = Category.SERVICE
    probe: str = ""
    tls: TlsScheme | None = None
    substitutes: tuple[Substitute, ...] = ()
    aliases: tuple[str, ...] = ()
    products: tuple[str, ...] = ()
    nicknames: tuple[str, ...] = ()
    ports: tuple[int, ...] = ()
    shared_ports: tuple[int, ...] = ()
    native: NativePorts | None = None
    urls_name_servers: bool = True
    has_other_protocols: bool = False
    port_depends_on_driver: bool = False
    negotiates_tls: bool = False
    serves_http: bool = False
    has_quorum: bool = False
    handshake_limit: HandshakeLimit | None = None

    @property
    def is_database(self) -> bool:
        """True for a database, but not for a search server or another one that speaks HTTP."""
        return self.category is Category.DATABASE and not self.serves_http

    @property
    def schemes(self) -> dict[str, tuple[str, ...]]:
        """Its scheme and the one for TLS, each with its aliases."""
        schemes = {self.name: self.aliases}
        if self.tls:
            schemes[self.tls.name] = self.tls.aliases
        return schemes

    @property
    def words(self) -> tuple[str, ...]:
        """All names that identify it: its schemes, their aliases, and its products."""
        words = (self.name, *self.aliases, *self.products)
        if self.tls:
            return (*words, self.tls.name, *self.tls.aliases)
        return words

    @property
    def default_port(self) -> int | None:
        """The usual port without TLS, or None if there is none."""
        ports = self.ports + self.shared_ports
        return ports[0] if ports else None

    @property
    def anonymous_scheme(self) -> str:
        """The scheme that proves the most without credentials, or "" if only the port is left."""
        # A proxy in front of a web server would keep a connection open, even without that server.
        return self.name if self.probe else "http" if self.serves_http else ""
