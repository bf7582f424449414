"""A scripted gRPC server, built on h2, for replies that no real server sends on demand.

    scripted = Scripted(reply(message), status(14, "gone"))      # one reply for each request
    with Server(scripted) as server: ...
    scripted.requests[0].headers                                 # the request, as h2 decoded it

The server repeats the last reply for all further requests. A reply is a function that takes the
`Session`. With `Session.raw`, it can send any bytes, even those that h2 would refuse to send.
"""

import contextlib
from collections.abc import Callable, Iterable
from dataclasses import dataclass

import h2.config
import h2.connection
import h2.events
import h2.exceptions
import h2.settings
from h2.settings import SettingCodes

from harness.sockets import Connection

Headers = Iterable[tuple[str, str]]
OK = (("grpc-status", "0"),)


@dataclass
class Request:
    """A request that the server received."""

    headers: list[tuple[str, str]]
    body: bytes

    def header(self, name: str) -> str:
        return dict(self.headers)[name]


class Session:
    """A connection.

    `h2` is its server side, and `number` is the stream number of the last request.
    """

    def __init__(self, connection: Connection, settings: dict[SettingCodes, int]) -> None:
        self._connection = connection
        config = h2.config.H2Configuration(
            client_side=False, header_encoding="utf-8", validate_outbound_headers=False
        )
        self.h2 = h2.connection.H2Connection(config)
        self.h2.local_settings = h2.settings.Settings(client=False, initial_values=settings)
        self.h2.initiate_connection()
        self.number = 0
        self.events: list[h2.events.Event] = []
        self.flush()

    def flush(self) -> None:
        """Send the data that h2 has prepared."""
        self._connection.write(self.h2.data_to_send())

    def raw(self, data: bytes) -> bool:
        """Send these bytes. Return False if the client has closed the connection."""
        self.flush()
        return self._connection.write(data)

    def wait_for_room(self, size: int) -> None:
        """Wait until the client's flow control allows `size` more bytes."""
        while self.h2.local_flow_control_window(self.number) < size and self.read():
            pass

    def read(self) -> list[h2.events.Event]:
        """Return the next HTTP/2 events.

        The list is empty if the client has closed the connection or does not speak HTTP/2.
        """
        self.flush()
        data = self._connection.read()
        try:
            events = self.h2.receive_data(data) if data else []
        except h2.exceptions.ProtocolError:
            events = []
        self.events += events
        self.flush()
        return events


Reply = Callable[[Session], None]


class Scripted:
    """The behaviour of a `Server` that answers requests with these replies, one after the other."""

    def __init__(self, *replies: Reply, settings: dict[SettingCodes, int] | None = None) -> None:
        self._replies = replies
        self._settings = settings or {}
        self.requests: list[Request] = []
        self.sessions: list[Session] = []

    def __call__(self, connection: Connection) -> None:
        session = Session(connection, self._settings)
        self.sessions.append(session)
        count = 0
        open_requests: dict[int, Request] = {}
        while events := session.read():
            for event in events:
                if isinstance(event, h2.events.RequestReceived):
                    assert event.headers is not None
                    headers = [(str(name), str(value)) for name, value in event.headers]
                    open_requests[event.stream_id or 0] = Request(headers, b"")
                elif isinstance(event, h2.events.DataReceived):
                    open_requests[event.stream_id or 0].body += event.data or b""
                elif isinstance(event, h2.events.StreamEnded):
                    session.number = event.stream_id or 0
                    self.requests.append(open_requests.pop(session.number))
                    # The client may have canceled the request in the meantime.
                    with contextlib.suppress(h2.exceptions.StreamClosedError):
                        self._replies[min(count, len(self._replies) - 1)](session)
                    count += 1
                    session.flush()
                elif isinstance(event, h2.events.ConnectionTerminated):
                    return


def reply(
    message: bytes = b"",
    *,
    trailers: Headers = OK,
    pieces: int = 1,
    pad: int | None = None,
    body: bytes | None = None,
    kind: str = "application/grpc",
    http: str = "200",
) -> Reply:
    """Return a reply that consists of a message and trailers.

    The message is split into `pieces` DATA frames.
    """

    def send(session: Session) -> None:
        session.h2.send_headers(session.number, [(":status", http), ("content-type", kind)])
        whole = b"\0" + len(message).to_bytes(4, "big") + message if body is None else body
        size = max(1, -(-len(whole) // pieces))
        for at in range(0, len(whole), size):
            session.wait_for_room(size + 256)
            session.h2.send_data(session.number, whole[at : at + size], pad_length=pad)
        session.h2.send_headers(session.number, list(trailers), end_stream=True)

    return send


def status(code: int, message: str = "", http: str = "200", more: Headers = ()) -> Reply:
    """Return a reply that has a gRPC status and no message."""
    headers = [(":status", http), ("content-type", "application/grpc"), ("grpc-status", str(code))]
    headers += [("grpc-message", message)] if message else []
    return lambda session: session.h2.send_headers(
        session.number, [*headers, *more], end_stream=True
    )


def only(*headers: tuple[str, str]) -> Reply:
    """Return a reply that has only these headers."""
    return lambda session: session.h2.send_headers(session.number, list(headers), end_stream=True)


def raw(*pieces: bytes) -> Reply:
    """Return a reply that consists of exactly these bytes."""

    def send(session: Session) -> None:
        for piece in pieces:
            session.raw(piece)

    return send


def silence(_: Session) -> None:
    """Send no reply to the request."""


def frame(kind: int, flags: int, number: int, payload: bytes) -> bytes:
    """Encode an HTTP/2 frame (RFC 9113 section 4.1)."""
    head = len(payload).to_bytes(3, "big") + bytes((kind, flags)) + number.to_bytes(4, "big")
    return head + payload
