"""Read an HTTP response from scripted bytes."""

import socket
from collections.abc import Sequence

from service_precheck.net import http1
from service_precheck.net.attempt import Attempt, Shared
from service_precheck.net.http1 import Response
from service_precheck.net.stream import Stream
from service_precheck.system import clock

HOST = ("Host", "x")


class Scripted(Stream):
    """A stream whose other end sends the given pieces and then closes the connection."""

    def __init__(self, pieces: Sequence[bytes]) -> None:
        sock = socket.socket()
        super().__init__(sock, "peer", Attempt(clock.monotonic() + 60, Shared()))
        sock.close()
        self.sent = b""
        self._pieces = [piece for piece in pieces if piece]

    def write(self, data: bytes) -> None:
        self.sent += data

    def _recv(self, wanted: str) -> bytes:
        return self._pieces.pop(0) if self._pieces else b""


def read(pieces: Sequence[bytes], method: str = "GET") -> tuple[Response, bytes]:
    head = http1.request(Scripted(pieces), method, "/", [HOST])
    return head, b"".join(head.body())
