"""Send commands to a Redis server and read its replies, in version 2 of RESP.

See "Redis serialization protocol specification" in the Redis documentation. A command is an array
of bulk strings. The client reads only the types of replies that the gate's commands can get. These
are simple strings, errors, integers, bulk strings and flat arrays of bulk strings. Any other reply
causes the error `protocol`.
"""

import re
from collections.abc import Iterator

from service_precheck.core.causes import Cause
from service_precheck.core.errors import NotReady, blocked
from service_precheck.core.secrets import printable
from service_precheck.core.text import seconds
from service_precheck.net import unexpected
from service_precheck.net.addresses import host_port
from service_precheck.net.stream import Stream

# The most bytes of a line, the most bytes of a bulk string, and the most members of an array. The
# longest error fills a page. INFO returns about 5 KiB, and 50 bytes more for each database in use.
# A sentinel describes a primary with about twenty names and values.
MAX_LINE_BYTES = 4096
MAX_BULK_BYTES = 1 << 19
MAX_ARRAY_LENGTH = 256
_KINDS = (b"+", b"-", b":", b"$", b"*")
_ROLES = {"master": "primary", "slave": "replica"}
_PRODUCTS = ("Valkey", "Dragonfly")

Value = str | int | tuple[str | None, ...] | None


class ServerError(Exception):
    """An error reply to a `command`. `code` is its first word, such as `WRONGPASS`."""

    def __init__(self, message: str, command: tuple[str, ...]) -> None:
        super().__init__(message)
        self.message = message
        self.code = message.partition(" ")[0]
        self.command = command
        # An ACL denies the command to this user, or the server has disabled it for everybody.
        self.forbids_command = self.code == "NOPERM" or "unknown command" in message.lower()


class Client:
    """Sends commands over a stream. Raises ServerError for an error reply, and NotReady."""

    def __init__(self, stream: Stream) -> None:
        self.stream = stream
        self.peer = stream.peer

    def call(self, *command: str) -> Value:
        """Send a command and return the reply."""
        self.stream.write(encode(command))
        return read_reply(self.stream, command)

    def text(self, *command: str) -> str:
        """Send a command whose reply must be a string, and return this string."""
        reply = self.call(*command)
        if not isinstance(reply, str):
            raise self.unexpected(" ".join(command), reply)
        return reply

    def log_in(self, user: str, password: str) -> str:
        """Log in with a password (`requirepass`) or as a user (ACL). Describe the result."""
        try:
            reply = self.call("AUTH", user, password) if user else self.call("AUTH", password)
        except ServerError as error:
            # The server accepts all commands. Continue, as drivers do. The text changed in Redis 6.
            if "any password" in error.message or "no password" in error.message:
                return "requires no password (the target has one)"
            raise
        if reply != "OK":
            raise self.unexpected("AUTH", reply)
        return f"accepts the login of {printable(user, 60)}" if user else "accepts the password"

    def unexpected(self, command: str, reply: Value) -> NotReady:
        """Return the exception for a reply that the server should never send to this command."""
        return self.stream.invalid(
            f"an unexpected reply to {command}: {printable(repr(reply), 100)}"
        )


class Info:
    """The fields of a reply to the command INFO or CLUSTER INFO.

    They stay in one text, because a dictionary of a long reply would take thirty times the memory.
    """

    def __init__(self, reply: str) -> None:
        self._reply = "\r\n" + reply

    def _values(self, start: str) -> Iterator[str]:
        """Yield the rest of each line that begins with `start`."""
        for line in re.finditer(rf"\r\n{re.escape(start)}(.*?)(?=\r\n|\Z)", self._reply, re.DOTALL):
            yield line[1]

    def _value(self, name: str) -> str:
        return next(self._values(f"{name}:"), "")

    def text(self, name: str) -> str:
        """Return the text of a field, or an empty text if the field is missing."""
        return printable(self._value(name), 100)

    def number(self, name: str) -> int:
        """Return the whole number in a field, or -1 if there is none."""
        digits = self._value(name)
        return int(digits) if re.fullmatch(r"[0-9]{1,18}", digits) else -1

    @property
    def role(self) -> str:
        """The role that the server reports, such as `primary`, `replica` or `sentinel`."""
        # Valkey has renamed this field.
        mode = self.text("redis_mode") or self.text("server_mode")
        role = self.text("role") or mode or "server without a role"
        return _ROLES.get(role, role)

    @property
    def version(self) -> str:
        """The product and its version, such as `Redis 7.0.15` or `Valkey 9.1.2`."""
        make = next((make for make in _PRODUCTS if self.text(f"{make.lower()}_version")), "Redis")
        return f"{make} {self.text(f'{make.lower()}_version')}".rstrip()

    @property
    def upstream(self) -> str:
        """The address of a replica's primary, in the form `host:port`."""
        return host_port(self.text("master_host"), max(0, self.number("master_port")))

    def progress(self) -> str:
        """Return how much of its data the server has loaded, or "" if it does not report that."""
        percent, left = self.text("loading_loaded_perc"), self.number("loading_eta_seconds")
        if not percent:
            return ""
        return f"{percent}% loaded, {seconds(left)} left" if left >= 0 else f"{percent}% loaded"

    def can_evict(self) -> bool:
        """Return True if the server can delete keys to make room when its memory is full."""
        policy = self.text("maxmemory_policy")
        if not policy.startswith("volatile"):
            return policy != "noeviction"
        # A policy that starts with `volatile` deletes only keys with an expiry time.
        databases = self._values("db")
        return any(",expires=" in keys and ",expires=0" not in keys for keys in databases)


def encode(command: tuple[str, ...]) -> bytes:
    """Encode a command with its arguments."""
    words = (b"$%d\r\n%b\r\n" % (len(word), word) for word in map(str.encode, command))
    return b"*%d\r\n" % len(command) + b"".join(words)


def read_reply(stream: Stream, command: tuple[str, ...]) -> Value:
    """Read the reply to `command`. Raises ServerError, NotReady."""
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
        raise stream.invalid(f"{number} values in {what}")
    return None if number < 0 else tuple(_member(stream, what) for _ in range(number))


def _member(stream: Stream, what: str) -> str | None:
    head = stream.read_until(b"\r\n", MAX_LINE_BYTES, what)[:-2]
    number = _number(head[1:])
    if head[:1] != b"$" or number is None or number > MAX_LINE_BYTES:
        raise stream.invalid(f"'{printable(_text(head), 60)}' in {what}")
    return _bulk(stream, number, what)


def _bulk(stream: Stream, length: int, what: str) -> str | None:
    if length < 0:
        return None
    if length > MAX_BULK_BYTES:
        raise blocked(Cause.PROTOCOL, f"{stream.peer} announced {length} bytes for {what}")
    raw = stream.read_exactly(length + 2, what)
    if raw[-2:] != b"\r\n":
        raise stream.invalid(f"more bytes than it announced for {what}")
    return _text(raw[:-2])


def _number(digits: bytes) -> int | None:
    return int(digits) if re.fullmatch(rb"-?[0-9]{1,18}", digits) else None


def _text(raw: bytes) -> str:
    return raw.decode("utf-8", "replace")


def _not_redis(stream: Stream, start: bytes) -> NotReady:
    return unexpected.explain(stream, start, "Redis", "use rediss://")
