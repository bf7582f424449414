"""Send requests to a Kafka broker and read the replies, one at a time.

See "Network", "Protocol Requests" and "Retrieving Supported API versions" in the Kafka protocol
guide. Each message starts with its length. To end the exchange, the client just closes the
connection.
"""

from collections.abc import Callable, Iterable

from service_precheck.core.causes import Cause
from service_precheck.core.errors import NotReady, blocked
from service_precheck.core.secrets import printable
from service_precheck.net import fields, unexpected
from service_precheck.net.stream import Stream

from . import messages
from .messages import Api, ErrorCode

CLIENT = "service-precheck"
# The most bytes that a reply may have. This is enough for the metadata of about 20,000 partitions.
MAX_REPLY_BYTES = 1 << 20
# Every reply has at least a request number (four bytes) and an error code (two bytes).
_MIN_REPLY_BYTES = 6


class Client:
    """Speaks to one Kafka broker over a stream, which the caller closes.

    `versions` contains the oldest and the newest version of each API that the broker supports. If
    the broker requires credentials and the target has none, `required_login` lists the login
    mechanisms that the broker accepts. Otherwise, `cluster` contains the broker's metadata once it
    is loaded. All methods that send a request raise NotReady.
    """

    def __init__(self, stream: Stream) -> None:
        self.stream = stream
        self.peer = stream.peer
        self._count = 0
        self.versions: dict[int, tuple[int, int]] = {}
        self.required_login: tuple[str, ...] = ()
        self.cluster = messages.ClusterMetadata((), "", -1, ())

    def request[T](
        self, api: Api, body: bytes, read: Callable[[fields.Reader], T], version: int | None = None
    ) -> T:
        """Send a request, and return the reply as the function `read` parses it."""
        name = api.label
        self._count += 1
        version = messages.VERSIONS[api] if version is None else version
        self.stream.write(messages.request(api, version, self._count, CLIENT, body))
        head = self.stream.read_exactly(4, f"a reply to {name}")
        length = int.from_bytes(head, "big")
        if not _MIN_REPLY_BYTES <= length <= MAX_REPLY_BYTES:
            raise unexpected.explain(self.stream, head, "Kafka", "add #tls")
        reader = fields.Reader(self.stream.read_exactly(length, f"the whole reply to {name}"))
        try:
            number, reply = reader.integer(4), read(reader)
        except ValueError as error:
            raise self.stream.invalid(f"an invalid reply to {name}: {error}") from error
        if number != self._count:
            raise self.stream.invalid(f"a reply to {name} with the wrong correlation ID")
        return reply

    def load_versions(self) -> None:
        """Request the versions of all APIs that the broker supports."""
        error, self.versions = self.request(Api.API_VERSIONS, b"", messages.read_versions)
        if error:
            raise self.failure(Api.API_VERSIONS, error)
        if Api.METADATA not in self.versions:
            seen = f"{self.peer} speaks Kafka but does not support Metadata"
            hint = "use a broker's port: this may be a controller's, which does not serve clients"
            raise blocked(Cause.PROTOCOL, seen, hint)

    def supports(self, api: Api) -> bool:
        """Return whether the broker has an API. Raises NotReady if it lacks the probe's version."""
        oldest, newest = self.versions.get(api, (0, -1))
        version = messages.VERSIONS[api]
        if newest < 0 or oldest <= version <= newest:
            return newest >= 0
        seen = f"{self.peer} supports versions {oldest} to {newest} of {api.label}"
        raise blocked(Cause.UNSUPPORTED, f"{seen}, not version {version}")

    def load_metadata(self, topics: Iterable[str]) -> None:
        """Load the metadata of all brokers and of the given topics into `cluster`."""
        self.supports(Api.METADATA)
        body = messages.metadata_request(topics)
        self.cluster = self.request(Api.METADATA, body, messages.read_metadata)

    def is_broker(self, cluster_id: str, node: int) -> bool:
        """Return False if this is not the broker `node`. Kafka reports that since 4.4."""
        newest = self.versions.get(Api.API_VERSIONS, (0, 0))[1]
        version = messages.VERSION_WITH_BROKER
        if not cluster_id or newest < version:
            return True
        body = messages.expected_broker(cluster_id, node, CLIENT)
        error = self.request(Api.API_VERSIONS, body, lambda reply: reply.integer(2), version)
        return error != ErrorCode.REBOOTSTRAP_REQUIRED

    def failure(self, api: Api, code: int, message: str = "", login_hint: str = "") -> NotReady:
        """Return the exception for an error code that makes this connection useless."""
        error = messages.error_name(code) + (f": {printable(message, 300)}" if message else "")
        if code == ErrorCode.SASL_AUTHENTICATION_FAILED:
            seen = f"{self.peer} refused the login: {error}"
            return blocked(Cause.AUTH_REFUSED, seen, login_hint)
        cause = Cause.UNSUPPORTED if code == ErrorCode.UNSUPPORTED_VERSION else Cause.PROTOCOL
        return blocked(cause, f"{self.peer} returned {error} for {api.label}")
