"""Send commands to a Redis server and read its replies, in version 2 of RESP.

See "Redis serialization protocol specification" in the Redis documentation. A command is an array
of bulk strings. The client reads only the types of replies that the gate's commands can get. These
are simple strings, errors, integers, bulk strings and flat arrays of bulk strings. Any other reply
causes the error `protocol`.
"""

from __future__ import annotations

import re

from service_precheck.core.causes import Cause
from service_precheck.core.errors import NotReady, blocked
from service_precheck.core.secrets import printable
from service_precheck.net import unexpected
from service_precheck.net.stream import Stream

# The most bytes of a line, the most bytes of a bulk string, and the most members of an array. The
# longest error fills a page. INFO returns about 5 KiB, and 50 bytes more for each database in use.
# A sentinel describes a primary with about twenty names and values.
MAX_LINE_BYTES = 4096
MAX_BULK_BYTES = 1 << 19
MAX_ARRAY_LENGTH = 256
_KINDS = (b"+", b"-", b":", b"$", b"*")
# A verdict shows at most this many characters of an invalid reply.
_MAX_SHOWN_CHARACTERS = 60

Value = str | int | tuple[str | None, ...] | None


class ServerError(Exception):
    """Raised when the server replies with an error.

    `code` is the first word of the error, such as `WRONGPASS`. `command` is the command that
    failed, including its arguments.
    """

    def __init__(self, message: str, command: tuple[str, ...]) -> None:
        super().__init__(message)
        self.message = message
        self.code = message.partition(" ")[0]
        self.command = command


class Client:
    """Sends commands over a stream.

    Raises ServerError for an error reply, and NotReady for other problems.
    """

    def __init__(self, stream: Stream) -> None:
        self.stream = stream

    @property
    def peer(self) -> str:
        """The server's address, as messages show it."""
        return self.stream.peer

    def call(self, *command: str) -> Value:
        """Send a command and return the reply."""
        self.stream.write(encode(command))
        return read_reply(self.stream, command)

    def text(self, *command: str) -> str:
        """Send a command whose reply must be a string, and return this string."""
        reply = self.call(*command)
        if not isinstance(reply, str):
            raise self.unexpected(" ".join(command), repr(reply))
        return reply

    def unexpected(self, command: str, reply: str) -> NotReady:
        """Return the exception for a reply that the server should never send to this command."""
        shown = printable(reply, 100)
        return blocked(
            Cause.PROTOCOL, f"{self.peer} sent an unexpected reply to {command}: {shown}"
        )


def encode(command: tuple[str, ...]) -> bytes:
    """Encode a command with its arguments."""
    parts = [b"*%d\r\n" % len(command)]
    for word in command:
        raw = word.encode()
        parts.append(b"$%d\r\n%b\r\n" % (len(raw), raw))
    return b"".join(parts)


def read_reply(stream: Stream, command: tuple[str, ...]) -> Value:
    """Read the next reply from the stream, which answers `command`.

    Raises ServerError, NotReady.
    """
    what = f"its reply to {command[0]}"
    kind = stream.read_exactly(1, what)
    if kind not in _KINDS:
        raise _not_redis(stream, kind)
    line = stream.read_until(b"\r\n", MAX_LINE_BYTES, what)[:-2]
    if kind == b"+":
        return _text(line)
    if kind == b"-":
        raise ServerError(_text(line), command)
    number = _number(line)
    if number is None:
        raise _not_redis(stream, kind + line + b"\n")
    if kind == b":":
        return number
    if kind == b"$":
        return _bulk(stream, number, what)
    if number > MAX_ARRAY_LENGTH:
        raise blocked(Cause.PROTOCOL, f"{stream.peer} sent {number} values in {what}")
    return None if number < 0 else tuple(_member(stream, what) for _ in range(number))


def _member(stream: Stream, what: str) -> str | None:
    head = stream.read_until(b"\r\n", MAX_LINE_BYTES, what)[:-2]
    number = _number(head[1:])
    if head[:1] != b"$" or number is None or number > MAX_LINE_BYTES:
        shown = printable(_text(head), _MAX_SHOWN_CHARACTERS)
        raise blocked(Cause.PROTOCOL, f"{stream.peer} sent '{shown}' in {what}")
    return _bulk(stream, number, what)


def _bulk(stream: Stream, length: int, what: str) -> str | None:
    if length < 0:
        return None
    if length > MAX_BULK_BYTES:
        raise blocked(Cause.PROTOCOL, f"{stream.peer} announced {length} bytes for {what}")
    raw = stream.read_exactly(length + 2, what)
    if raw[-2:] != b"\r\n":
        raise blocked(Cause.PROTOCOL, f"{stream.peer} sent more bytes than it announced for {what}")
    return _text(raw[:-2])


def _number(digits: bytes) -> int | None:
    return int(digits) if re.fullmatch(rb"-?[0-9]{1,18}", digits) else None


def _text(raw: bytes) -> str:
    return raw.decode("utf-8", "replace")


def _not_redis(stream: Stream, start: bytes) -> NotReady:
    return unexpected.explain(stream, start, "Redis", "use rediss://")
