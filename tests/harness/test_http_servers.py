"""Tests for the scripted HTTP server and the proxy.

The client comes from Python's standard library.
"""

import gzip
import http.client
import socket
import time
import urllib.error
import urllib.request
from pathlib import Path

import pytest

from harness.http_servers import (
    HOLD,
    Proxy,
    ScriptedHTTP,
    bomb,
    chunked,
    giant,
    later,
    long_head,
    redirect,
    respond,
    slow,
)

pytestmark = pytest.mark.slow


def get(web: ScriptedHTTP, path: str, headers: dict[str, str] | None = None) -> tuple[int, bytes]:
    """Send one request and return the status and the body."""
    connection = http.client.HTTPConnection(web.host, web.port, timeout=30)
    try:
        connection.request("GET", path, headers=headers or {})
        response = connection.getresponse()
        return response.status, response.read()
    finally:
        connection.close()


def raw(web: ScriptedHTTP, path: str) -> bytes:
    """Send one request and return all bytes of the response."""
    with socket.create_connection((web.host, web.port), timeout=30) as client:
        client.sendall(f"GET {path} HTTP/1.1\r\nHost: x\r\n\r\n".encode())
        got = b""
        while data := client.recv(1 << 20):
            got += data
        return got


def test_answers_take_turns(web: ScriptedHTTP) -> None:
    """Each request gets the next answer, and the last one repeats.

    The server keeps all bytes of each request.
    """
    web.on("/a", respond(503), respond(200, b"ok"))
    assert [get(web, "/a?x=1", {"Authorization": "Basic eDp5"})[0] for _ in range(3)] == [
        503,
        200,
        200,
    ]
    assert get(web, "/other")[0] == 404
    assert web.count("/a?x=1") == 3
    assert web.requests[0].header("authorization") == "Basic eDp5"
    assert web.requests[0].raw.startswith(b"GET /a?x=1 HTTP/1.1\r\n")


def test_answers_in_a_cycle(web: ScriptedHTTP) -> None:
    """With `cycle=True`, the server returns 500 and 200 again and again in turn."""
    web.on("*", respond(500), respond(200), cycle=True)
    assert [get(web, "/")[0] for _ in range(5)] == [500, 200, 500, 200, 500]


def test_request_bodies(web: ScriptedHTTP) -> None:
    """The scripted server reads the body of a POST request before it answers."""
    web.on("/p", lambda request: respond(200, request.body[::-1]))
    request = urllib.request.Request(f"{web.url}/p", b"abc" * 100_000)
    with urllib.request.urlopen(request, timeout=30) as response:
        assert response.read() == b"cba" * 100_000


def test_large_responses(web: ScriptedHTTP) -> None:
    """The body, the decompressed body and the headers of a response can be as large as a test
    needs."""
    web.on("/giant", giant(3_000_000))
    web.on("/bomb", bomb(5_000_000))
    web.on("/head", long_head(1 << 20))
    assert len(get(web, "/giant")[1]) == 3_000_000
    packed = get(web, "/bomb")[1]
    assert len(packed) < 100_000
    assert len(gzip.decompress(packed)) == 5_000_000
    assert len(raw(web, "/head")) > 1_000_000


def test_other_responses(web: ScriptedHTTP) -> None:
    """The client follows a redirect, reads a chunked body and finds a Retry-After header."""
    web.on("/from", redirect("/to"))
    web.on("/to", chunked(b"one", b"two"))
    web.on("/busy", later(7))
    with urllib.request.urlopen(f"{web.url}/from", timeout=30) as response:
        assert response.read() == b"onetwo"
    with pytest.raises(urllib.error.HTTPError) as caught:
        urllib.request.urlopen(f"{web.url}/busy", timeout=30)
    with caught.value as error:
        assert (error.code, error.headers["Retry-After"]) == (429, "7")


def test_slow_bodies(web: ScriptedHTTP) -> None:
    """The server can send a body slowly, one byte at a time."""
    web.on("/", slow(b"12345", every=0.02))
    begun = time.monotonic()
    assert get(web, "/") == (200, b"12345")
    assert time.monotonic() - begun >= 0.1


def test_endless_answers() -> None:
    """An endless response ends when the server stops."""
    with ScriptedHTTP() as web:
        web.on("/", [b"HTTP/1.1 200 OK\r\n", 0.01, b"Content-", HOLD])
        client = socket.create_connection((web.host, web.port), timeout=30)
        client.sendall(b"GET / HTTP/1.1\r\n\r\n")
        got = b""
        while not got.endswith(b"Content-"):
            got += client.recv(4096)
    assert client.recv(1) == b""
    client.close()


def test_unix_socket(tmp_path: Path) -> None:
    """The scripted HTTP server can listen on a Unix socket."""
    with ScriptedHTTP(path=tmp_path / "s") as web, socket.socket(socket.AF_UNIX) as client:
        web.on("/", respond(200, b"unix"))
        client.connect(web.address)
        client.sendall(b"GET / HTTP/1.1\r\n\r\n")
        got = b""
        while data := client.recv(4096):
            got += data
    assert got.endswith(b"unix")


def test_proxy(web: ScriptedHTTP) -> None:
    """The proxy forwards requests that contain a whole URL, opens tunnels, and lists its
    requests."""
    web.on("/x", respond(200, b"here"))
    with Proxy() as proxy:
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({"http": proxy.url}))
        with opener.open(f"{web.url}/x", timeout=30) as response:
            assert response.read() == b"here"
        tunnel = http.client.HTTPConnection(proxy.host, proxy.port, timeout=30)
        tunnel.set_tunnel(web.host, web.port)
        tunnel.request("GET", "/x")
        assert tunnel.getresponse().read() == b"here"
        tunnel.close()
        assert [request.method for request in proxy.requests] == ["GET", "CONNECT"]
    assert [request.target for request in web.requests] == ["/x", "/x"]
