"""Run the monitor's server, and talk to it over a socket."""

import contextlib
import socket
import threading
from collections.abc import Callable, Iterator

import h11

from harness.ports import free_port
from service_precheck.monitor.health import Condition, Dependency, Health
from service_precheck.monitor.server import EndpointServer
from tests.report import states

GOOD = Health((Dependency(states.leaf("db"), Condition.UP),), was_ready=True)
# What a request may take at most, in seconds.
MAX_REPLY_SECONDS = 0.05


@contextlib.contextmanager
def serving(health: Callable[[], Health] = lambda: GOOD, host: str = "127.0.0.1") -> Iterator[int]:
    """Serve endpoints, and return the port."""
    port = free_port()
    serving = EndpointServer(health, port, host)
    thread = threading.Thread(target=serving.run)
    thread.start()
    try:
        yield port
    finally:
        serving.close()
        thread.join(30)
        assert not thread.is_alive()


def connect(port: int, host: str = "127.0.0.1") -> socket.socket:
    return socket.create_connection((host, port), 30)


def parsed(reply: bytes, method: str = "GET") -> tuple[h11.Response, bytes]:
    """Return the head and the content of a reply. Fail if it is not valid, or not complete."""
    client = h11.Connection(h11.CLIENT)
    client.send(h11.Request(method=method, target="/", headers=[("Host", "x")]))
    client.send(h11.EndOfMessage())
    client.receive_data(reply)
    client.receive_data(b"")
    head, content = client.next_event(), b""
    assert isinstance(head, h11.Response)
    while isinstance(event := client.next_event(), h11.Data):
        content += event.data
    assert isinstance(event, h11.EndOfMessage)
    assert isinstance(client.next_event(), h11.ConnectionClosed)
    return head, content


def exchange(port: int, request: bytes, host: str = "127.0.0.1") -> tuple[int, bytes]:
    """Send a request. Return the status and the content of the reply."""
    with connect(port, host) as client:
        client.sendall(request)
        return received(client, request.partition(b" ")[0].decode("latin-1"))


def received(client: socket.socket, method: str = "GET") -> tuple[int, bytes]:
    """Return the status and the content of the reply."""
    reply = b"".join(iter(lambda: client.recv(65536), b""))
    head, content = parsed(reply, "HEAD" if method == "HEAD" else "GET")
    return head.status_code, content
