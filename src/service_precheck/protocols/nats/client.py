"""Log in and send requests. See "Client Protocol" in the reference of NATS."""

import json
import re
import secrets

from service_precheck.core.causes import Cause
from service_precheck.core.errors import NotReady, blocked
from service_precheck.core.secrets import printable
from service_precheck.formats.json import parse_object
from service_precheck.net import unexpected
from service_precheck.net.stream import Stream

# Without `lang`, a port for routes would take the gate for another server.
_CLIENT = {"name": "service-precheck", "lang": "python", "verbose": False, "protocol": 1}
# A message without headers, of less than a megabyte.
_MESSAGE = re.compile(rb"MSG \S+ \d+ +(\d{1,6})\r\n")
# The fields that the probe reads after the login. `ldm` means "lame duck mode".
_UPDATED = ("cluster", "ldm")
# The protocol's errors have fixed texts instead of codes.
_ERRORS = {
    "authorization violation": (Cause.AUTH_REFUSED, ""),
    "authentication expired": (Cause.AUTH_REFUSED, "renew the credentials"),
    "connections exceeded": (Cause.OVERLOADED, "close connections, or raise max_connections"),
    "permissions violation": (Cause.FORBIDDEN, "allow this subject in the user's permissions"),
    "attempted to connect to": (Cause.PROTOCOL, "use the port for clients, usually 4222"),
}


class Client:
    """A connection to one server. `info` is its greeting. All methods raise NotReady."""

    def __init__(self, connection: Stream) -> None:
        self._connection = connection
        self.peer = connection.peer
        start = connection.read_exactly(5, "its greeting")
        if start != b"INFO ":
            raise unexpected.explain(connection, start, "NATS", "add #tls-first")
        self.info = self._parse(connection.read_until(b"\r\n", what="its greeting"))

    def log_in(self, login: dict[str, str]) -> None:
        """Send these fields in CONNECT, and wait until the server has accepted them."""
        features = dict.fromkeys(("headers", "no_responders"), bool(self.info.get("headers")))
        self._connection.write(
            f"CONNECT {json.dumps(_CLIENT | features | login)}\r\nPING\r\n".encode()
        )
        if (line := self._read_reply()) != b"PONG\r\n":
            raise unexpected.explain(self._connection, line, "NATS")

    def request(self, subject: str) -> dict[str, object] | None:
        """Return the first reply to an empty request, or None if it has no responders."""
        sid = int.from_bytes(secrets.token_bytes(8))
        commands = f"SUB _INBOX.{sid} {sid}\r\nUNSUB {sid} 1\r\nPUB {subject} _INBOX.{sid} 0\r\n"
        self._connection.write(f"{commands}\r\n".encode())
        line = self._read_reply()
        if line.startswith(b"HMSG ") and self._read_reply().startswith(b"NATS/1.0 503"):
            return None
        if not (message := _MESSAGE.fullmatch(line)):
            raise unexpected.explain(self._connection, line, "NATS")
        return self._parse(self._connection.read_exactly(int(message[1]) + 2, "a reply"))

    def _read_reply(self) -> bytes:
        """Return the next line, except for those that the server may send at any time."""
        while True:
            line = self._connection.read_until(b"\r\n", what="a reply")
            match line.split(None, 1):
                case [b"PING"]:
                    self._connection.write(b"PONG\r\n")
                case [b"INFO", info]:
                    # Keep no other fields, because a server can invent any number of them.
                    update = self._parse(info)
                    self.info |= {name: update[name] for name in _UPDATED if name in update}
                case [b"-ERR", text]:
                    raise self._explain(text.decode("utf-8", "replace").strip("'\r\n"))
                case words if words != [b"+OK"]:
                    return line

    def _explain(self, error: str) -> NotReady:
        known = (meaning for text, meaning in _ERRORS.items() if text in error.lower())
        cause, hint = next(known, (Cause.NOT_READY, "see the server's log"))
        # The random inbox would make each attempt's verdict a new one.
        error = re.sub(r"_INBOX\.\d+", "_INBOX.*", printable(error))
        return blocked(cause, f"{self.peer} reports: {error}", hint)

    def _parse(self, text: bytes) -> dict[str, object]:
        if (value := parse_object(text)) is None:
            raise unexpected.explain(self._connection, text, "NATS")
        return value
