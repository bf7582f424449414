"""An AMQP client, which sends methods to a broker and reads the broker's methods."""

import struct

from service_precheck.core.causes import Cause
from service_precheck.core.errors import NotReady, blocked, cannot_log_in, port_only
from service_precheck.core.secrets import printable
from service_precheck.net import unexpected
from service_precheck.net.fields import blob
from service_precheck.net.stream import Stream
from service_precheck.system import clock

from . import messages
from .messages import Broker, Fields

# The most bytes that a frame may have. The client announces this limit in the handshake.
MAX_FRAME_BYTES = 65_536
# The number of the client's only channel.
CHANNEL = 1
# The request that each of the broker's methods answers, as messages name it.
_REQUESTS = {
    messages.START: "the AMQP header",
    messages.TUNE: "the login",
    messages.OPEN_OK: "Connection.Open",
    messages.CLOSE_OK: "Connection.Close",
    messages.CHANNEL_OPEN_OK: "Channel.Open",
    messages.QUEUE_DECLARE_OK: "Queue.Declare",
    messages.EXCHANGE_DECLARE_OK: "Exchange.Declare",
}


class ServerError(Exception):
    """The broker has closed the connection or a channel, with a reply `code` and a `text`."""

    def __init__(self, fields: Fields) -> None:
        self.peer = fields.peer
        self.code = fields.number(2)
        self.text = fields.short()
        super().__init__(self.code)

    def __str__(self) -> str:
        """Return the code and the text, on one line."""
        return f"{self.code} {printable(self.text, 300)}".rstrip()


class _OnlyVersion1(NotReady):
    """The broker has sent a header of AMQP 1.0."""


class Client:
    """Speaks AMQP over a stream, which the caller closes.

    All methods raise ServerError when the broker closes the AMQP connection.
    """

    def __init__(self, stream: Stream) -> None:
        self.stream = stream
        self.peer = stream.peer
        self._has_channel = False

    def start(self) -> Broker | None:
        """Request AMQP 0-9-1. Return the broker's description, or None if it offers only 1.0."""
        self.stream.write(messages.HEADER)
        try:
            return Broker(self.expect(messages.START)[1])
        except _OnlyVersion1:
            return None

    def log_in(self, broker: Broker, mechanism: str, response: bytes) -> None:
        """Log in with SASL, and agree on the limits of the connection (section 2.2.4)."""
        if mechanism not in broker.mechanisms:
            accepted = printable(", ".join(broker.mechanisms), 100)
            seen = f"{self.peer} accepts logins by {accepted}, not by {mechanism}"
            if mechanism == "PLAIN":
                # Unlike EXTERNAL, this was the gate's own choice.
                raise cannot_log_in(seen, "add PLAIN to the broker's auth_mechanisms")
            raise blocked(Cause.UNSUPPORTED, seen)
        capabilities = {messages.REPORTS_REFUSAL: True, messages.REPORTS_ALARMS: True}
        properties = {"product": "service-precheck", "capabilities": capabilities}
        login = messages.short(mechanism), blob(response), messages.short("en_US")
        self.send(messages.method(0, messages.START_OK, messages.table(properties), *login))
        try:
            _, tune = self.expect(messages.TUNE)
        except NotReady as error:
            is_closed = error.verdict.cause == Cause.CLOSED_EARLY
            if not is_closed or messages.REPORTS_REFUSAL in broker.capabilities:
                raise
            # The specification lets a broker refuse a login by closing the connection.
            seen = f"{error.verdict.seen}, which means that it refused the login"
            raise blocked(Cause.AUTH_REFUSED, seen, error.verdict.hint) from error
        channels, frame = tune.number(2), min(tune.number(4) or MAX_FRAME_BYTES, MAX_FRAME_BYTES)
        # With short heartbeats, the broker soon notices that we have closed a blocked connection.
        # But we send none, so the two intervals that it tolerates must outlast the attempt.
        heartbeat = min(int(max(0.0, self.stream.deadline - clock.monotonic()) / 2) + 1, 60)
        limits = struct.pack(">HIH", channels, frame, heartbeat)
        self.send(messages.method(0, messages.TUNE_OK, limits))

    def open_channel(self) -> None:
        """Open the channel, unless it is already open.

        All requests share it, because RabbitMQ counts a closed channel against the user's limit for
        a moment.
        """
        if not self._has_channel:
            self.send(messages.method(CHANNEL, messages.CHANNEL_OPEN, bytes(1)))
            self.expect(messages.CHANNEL_OPEN_OK)
            self._has_channel = True

    def confirm_channel_close(self) -> None:
        """Reply to the broker's Channel.Close."""
        self.send(messages.method(CHANNEL, messages.CHANNEL_CLOSE_OK))
        self._has_channel = False

    def send(self, *frames: bytes) -> None:
        """Send one or more frames together."""
        self.stream.write(b"".join(frames))

    def expect(self, *methods: tuple[int, int]) -> tuple[tuple[int, int], Fields]:
        """Return the next method with its fields. Raises NotReady if it is not one of `methods`.

        The first of `methods` is the usual reply. A broker may send notices about alarms at any
        time. These are skipped unless `methods` contains them.
        """
        while True:
            method, fields = self._read_method(f"its reply to {_REQUESTS[methods[0]]}")
            if method in methods:
                return method, fields
            if method == messages.CLOSE:
                self.send(messages.method(0, messages.CLOSE_OK))
                raise ServerError(fields)
            if method not in (messages.BLOCKED, messages.UNBLOCKED):
                expected = " or ".join("{}.{}".format(*wanted) for wanted in methods)
                sent = "{}.{}".format(*method)
                raise self.stream.invalid(f"method {sent} instead of {expected}")

    def _read_method(self, what: str) -> tuple[tuple[int, int], Fields]:
        """Read the next method, and return it with its fields. Heartbeats are skipped."""
        while True:
            head = self.stream.read_exactly(7, what)
            kind, _, length = struct.unpack(">BHI", head)
            if kind not in (messages.METHOD, messages.HEARTBEAT):
                raise self._another_protocol(head)
            if length > MAX_FRAME_BYTES:
                seen = f"{self.peer} announced a frame of {length} bytes"
                raise blocked(Cause.PROTOCOL, f"{seen}; at most {MAX_FRAME_BYTES} are allowed")
            payload = self.stream.read_exactly(length + 1, "the whole frame")
            if payload[-1:] != messages.END:
                raise self.stream.invalid("a frame without the byte that ends it")
            if kind == messages.METHOD:
                fields = Fields(payload[:-1], self.peer)
                return (fields.number(2), fields.number(2)), fields

    def _another_protocol(self, head: bytes) -> NotReady:
        if head[:4] != b"AMQP":
            return unexpected.explain(self.stream, head, "AMQP", "use amqps://")
        # The server replies with the header of the version that it speaks (section 4.2.2).
        header = head + self.stream.read_exactly(1, "its version")
        seen = f"{self.peer} speaks AMQP {'.'.join(map(str, header[5:]))}, not 0-9-1"
        hint = port_only("that the broker works or accepts the login")
        error = blocked(Cause.UNSUPPORTED, seen, hint)
        return _OnlyVersion1(error.verdict) if header in messages.HEADERS_1_0 else error
