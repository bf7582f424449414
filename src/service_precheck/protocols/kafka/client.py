"""Send requests to a Kafka broker and read the replies, one at a time.

See "Network", "Protocol Requests" and "Retrieving Supported API versions" in the Kafka protocol
guide. Each message starts with its length. To end the exchange, the client just closes the
connection.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import Self, TypeVar

from service_precheck.core.causes import Cause
from service_precheck.core.errors import blocked
from service_precheck.core.secrets import printable
from service_precheck.net import fields, unexpected
from service_precheck.net.stream import Stream

from . import messages
from .messages import Api, ErrorCode

T = TypeVar("T")

CLIENT = "service-precheck"
# The most bytes that a reply may have. This is enough for the metadata of about 20,000 partitions.
MAX_REPLY_BYTES = 1 << 20
# Every reply has at least a request number (four bytes) and an error code (two bytes).
_MIN_REPLY_BYTES = 6


class ServerError(Exception):
    """Raised when a broker's reply contains an error code.

    Some replies also contain a `message`. After a refused login, `mechanisms` lists the other login
    mechanisms that the broker accepts.
    """

    def __init__(
        self,
        peer: str,
        api: Api,
        code: int,
        message: str = "",
        mechanisms: tuple[str, ...] = (),
    ) -> None:
        super().__init__(code)
        self.peer = peer
        self.api = api.label
        self.code = code
        self.message = message
        self.mechanisms = mechanisms

    def __str__(self) -> str:
        """Return the code of the error, its name and its message."""
        name = messages.error_name(self.code)
        return f"{name}: {printable(self.message, 300)}" if self.message else name


class Client:
    """A connection to one Kafka broker. Use it in a `with` block.

    `versions` contains the oldest and the newest version of each API that the broker supports. If
    the broker requires a login and the target has none, `required_login` lists the login mechanisms
    that the broker accepts. Otherwise, `cluster` contains the broker's metadata once it is loaded.
    All methods that send a request raise NotReady.
    """

    def __init__(self, connection: Stream) -> None:
        self._connection = connection
        self._count = 0
        self.versions: dict[int, tuple[int, int]] = {}
        self.required_login: tuple[str, ...] = ()
        self.cluster = messages.Cluster((), "", -1, ())

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        """Close the connection."""
        self._connection.close()

    @property
    def peer(self) -> str:
        """The broker's address, as messages show it."""
        return self._connection.peer

    def set_deadline(self, deadline: float) -> None:
        """Set the deadline for all later requests."""
        self._connection.deadline = deadline

    def request(
        self,
        api: Api,
        body: bytes,
        read: Callable[[fields.Reader], T],
        version: int | None = None,
    ) -> T:
        """Send a request, and return the reply as the function `read` parses it."""
        name = api.label
        self._count += 1
        version = messages.VERSIONS[api] if version is None else version
        self._connection.write(messages.request(api, version, self._count, CLIENT, body))
        head = self._connection.read_exactly(4, f"a reply to {name}")
        length = int.from_bytes(head, "big")
        if not _MIN_REPLY_BYTES <= length <= MAX_REPLY_BYTES:
            raise unexpected.explain(self._connection, head, "Kafka", "add #tls")
        reader = fields.Reader(self._connection.read_exactly(length, f"the whole reply to {name}"))
        try:
            number, reply = reader.integer(4), read(reader)
        except ValueError as error:
            seen = f"{self.peer} sent an invalid reply to {name}: {error}"
            raise blocked(Cause.PROTOCOL, seen) from error
        if number != self._count:
            seen = f"{self.peer} sent a reply to {name} with the wrong correlation ID"
            raise blocked(Cause.PROTOCOL, seen)
        return reply

    def load_versions(self) -> None:
        """Request the versions of all APIs that the broker supports, and store them in `versions`.

        Raises ServerError.
        """
        error, self.versions = self.request(Api.API_VERSIONS, b"", messages.read_versions)
        if error:
            raise ServerError(self.peer, Api.API_VERSIONS, error)
        if Api.METADATA not in self.versions:
            raise blocked(
                Cause.PROTOCOL,
                f"{self.peer} speaks Kafka but does not support Metadata",
                "use a broker's port: this may be a controller's, which does not serve clients",
            )

    def supports(self, api: Api) -> bool:
        """Return whether the broker supports an API.

        Raises NotReady (`unsupported`) if the broker supports only versions of the API that the
        probe does not know.
        """
        oldest, newest = self.versions.get(api, (0, -1))
        version = messages.VERSIONS[api]
        if newest < 0 or oldest <= version <= newest:
            return newest >= 0
        name = api.label
        raise blocked(
            Cause.UNSUPPORTED,
            f"{self.peer} supports versions {oldest} to {newest} of {name}, not version {version}",
        )

    def load_metadata(self, topics: Iterable[str]) -> None:
        """Load the metadata of all brokers and of the given topics into `cluster`."""
        self.supports(Api.METADATA)
        self.cluster = self.request(
            Api.METADATA, messages.metadata_request(topics), messages.read_metadata
        )

    def is_broker(self, cluster_id: str, node: int) -> bool:
        """Return whether the connected broker is the broker `node` of the cluster `cluster_id`.

        Brokers before Kafka 4.4 do not support this check (KIP-1242). For such a broker, return
        True.
        """
        newest = self.versions.get(Api.API_VERSIONS, (0, 0))[1]
        if not cluster_id or newest < messages.VERSION_WITH_BROKER:
            return True
        error = self.request(
            Api.API_VERSIONS,
            messages.expected_broker(cluster_id, node, CLIENT),
            messages.read_error,
            messages.VERSION_WITH_BROKER,
        )
        return error != ErrorCode.REBOOTSTRAP_REQUIRED
