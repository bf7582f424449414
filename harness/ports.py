"""Ports and loopback addresses for programs that cannot use port 0.

No two processes of the test suite get the same port from `free_port()`, or the same address
127.0.53.N from `loopback_address()`. Use such an address for a server that must listen on a
well-known port. Only root can start such a server.
"""

import random
import socket
import sys

from harness.process import need_root
from harness.sockets import Place, make_socket
from service_precheck.catalogue.services import SERVICES

# `auto` would take any server at the port 26379 for a sentinel.
_KNOWN_PORTS = {port for known in SERVICES for port in known.ports + known.shared_ports}


def _claim(name: str) -> bool:
    """Reserve a name, unless another process of the test suite has reserved it.

    The kernel releases the name when this process ends.
    """
    if sys.platform == "darwin":
        # macOS has no abstract names. There, a single process runs the tests.
        return True
    claim = socket.socket(socket.AF_UNIX, socket.SOCK_STREAM)
    try:
        claim.bind(f"\0service-precheck-bed-{name}")
    except OSError:
        claim.close()
        return False
    claim.detach()
    return True


def free_port(host: str = "127.0.0.1", place: Place | None = None) -> int:
    """Return a port that is free for TCP and UDP, for a program that cannot use port 0.

    The port is below the range that the kernel uses for outgoing connections, so no such connection
    can occupy it.
    """
    family = socket.AF_INET6 if ":" in host else socket.AF_INET
    while True:
        port = random.randrange(20000, 32000)
        if port in _KNOWN_PORTS or not _claim(f"port-{port}"):
            continue
        with (
            make_socket(place, family, socket.SOCK_STREAM) as stream,
            make_socket(place, family, socket.SOCK_DGRAM) as datagram,
        ):
            try:
                stream.bind((host, port))
                datagram.bind((host, port))
            except OSError:
                continue
        return port


def loopback_address() -> str:
    """Return an unused address 127.0.53.N, for a server on a well-known port like 53."""
    need_root("a port below 1024")
    numbers = list(range(1, 255))
    random.shuffle(numbers)
    for number in numbers:
        if _claim(f"loopback-{number}"):
            return f"127.0.53.{number}"
    raise AssertionError("no loopback address is left")
