"""The database of `precheck demo`: a script that replies like a PostgreSQL that is being set up.

It knows only the replies below, and runs until the process ends. The source is "Message Formats" in
the manual of PostgreSQL.
"""

import threading
from contextlib import suppress
from socketserver import StreamRequestHandler, ThreadingTCPServer


def _message(kind: bytes, body: bytes) -> bytes:
    return kind + (4 + len(body)).to_bytes(4) + body


def _fatal(code: bytes, text: bytes) -> bytes:
    return _message(b"E", b"SFATAL\0C%s\0M%s\0\0" % (code, text))


_READY_FOR_QUERY = _message(b"Z", b"I")
# The replies to a login.
STARTING = _fatal(b"57P03", b"the database system is starting up")
NO_USER = _fatal(b"28000", b'role "app" does not exist')
LOGGED_IN = (
    _message(b"R", bytes(4)) + _message(b"S", b"server_version\0scripted\0") + _READY_FOR_QUERY
)
# The reply to any query: one row with the value 1.
_ONE_ROW = _message(b"D", b"\0\1\0\0\0\1" + b"1") + _message(b"C", b"SELECT 1\0") + _READY_FOR_QUERY


class Database(ThreadingTCPServer):
    """A port on 127.0.0.1 that refuses connections until the first call of `reply`."""

    daemon_threads = True

    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), _Client, bind_and_activate=False)
        self.server_bind()
        self.login_reply = b""
        self.has_replied = threading.Event()

    def reply(self, login_reply: bytes) -> None:
        """Send this reply to each login from now on. Return once a client has received it."""
        was_down = not self.login_reply
        self.login_reply = login_reply
        self.has_replied.clear()
        if was_down:
            self.server_activate()
            threading.Thread(target=self.serve_forever, daemon=True).start()
        self.has_replied.wait()


class _Client(StreamRequestHandler):
    server: Database
    timeout = 5.0

    def handle(self) -> None:
        with suppress(OSError):
            self._skip_body()
            # The client has asked for TLS. Its next message is the login.
            self.wfile.write(b"N")
            self._skip_body()
            reply = self.server.login_reply
            self.wfile.write(reply)
            self.server.has_replied.set()
            while reply == LOGGED_IN and self.rfile.read(1) == b"Q":
                self._skip_body()
                self.wfile.write(_ONE_ROW)

    def _skip_body(self) -> None:
        length = int.from_bytes(self.rfile.read(4))
        self.rfile.read(min(max(0, length - 4), 1024))
