"""Tests for the real web servers, nginx and uvicorn.

The client comes from Python's standard library.
"""

import base64
import http.client
import json
import socket
import ssl
import urllib.error
import urllib.request
from functools import partial
from pathlib import Path

import pytest

from harness.fixtures import Enter
from harness.netns import NetworkNamespace
from harness.sockets import Server, hang
from harness.tls import Authority
from harness.webservers import Asgi, Health, Nginx

pytestmark = pytest.mark.system


class Stay(urllib.request.HTTPRedirectHandler):
    """Tell urllib not to follow redirects."""

    def redirect_request(self, *_: object) -> None:
        """Return None, so that the caller gets the redirect itself."""


def get(
    url: str, headers: dict[str, str] | None = None, context: ssl.SSLContext | None = None
) -> tuple[int, bytes]:
    """Send one request and return the status and the body."""
    opener = urllib.request.build_opener(Stay, urllib.request.HTTPSHandler(context=context))
    try:
        with opener.open(urllib.request.Request(url, headers=headers or {}), timeout=30) as answer:
            return answer.status, answer.read()
    except urllib.error.HTTPError as error:
        with error:
            return error.code, error.read()


def over_unix(path: Path, target: str) -> tuple[int, bytes]:
    """Send one request over a Unix socket and return the status and the body."""
    client = http.client.HTTPConnection("localhost")
    client.sock = socket.socket(socket.AF_UNIX)
    client.sock.connect(str(path))
    client.request("GET", target)
    answer = client.getresponse()
    found = answer.status, answer.read()
    client.close()
    return found


def test_nginx_locations(enter: Enter) -> None:
    """nginx can return any status, a redirect, a file that appears later, and a URL that needs a
    password."""
    nginx = enter(
        Nginx(
            """
            location = /ok { return 200 fine; }
            location = /moved { return 302 http://other.example/; }
            location = /ready { try_files /up =503; }
            location = /in { auth_basic x; auth_basic_user_file users; try_files /users =500; }
            """,
            files={"users": "me:{PLAIN}secret\n"},
        )
    )
    assert get(f"{nginx.url}/ok") == (200, b"fine")
    assert get(f"{nginx.url}/moved")[0] == 302
    assert get(f"{nginx.url}/ready")[0] == 503
    nginx.write("up", "yes")
    assert get(f"{nginx.url}/ready") == (200, b"yes")
    assert get(f"{nginx.url}/in")[0] == 401
    token = base64.b64encode(b"me:secret").decode()
    assert get(f"{nginx.url}/in", {"Authorization": f"Basic {token}"})[0] == 200
    assert over_unix(nginx.socket, "/ok") == (200, b"fine")
    assert nginx.requests()[0] == "GET /ok 200"


def test_nginx_as_a_proxy(enter: Enter) -> None:
    """nginx returns 502 if its backend refuses the connection, and 504 if the backend hangs."""
    dead, slow = enter(Server(opened=False)), enter(Server(hang))
    nginx = enter(
        Nginx(
            f"""
            location /dead {{ proxy_pass http://{dead.address}; }}
            location /slow {{ proxy_pass http://{slow.address}; proxy_read_timeout 200ms; }}
            """
        )
    )
    assert get(f"{nginx.url}/dead")[0] == 502
    assert get(f"{nginx.url}/slow")[0] == 504


def test_nginx_with_tls_and_in_a_netns(
    enter: Enter, netns: NetworkNamespace, authority: Authority
) -> None:
    """nginx returns the same responses with and without TLS. It can also run in a namespace."""
    locations = "location / { return 200 fine; }"
    context = ssl.create_default_context(cafile=authority.file)
    nginx = enter(Nginx(locations, certificate=authority.issue()))
    assert get(nginx.https_url, context=context) == (200, b"fine")
    for host in ("10.53.0.2", "fd00:53::2"):
        inside = enter(Nginx(locations, host=host, place=netns))
        assert netns.inside(partial(get, inside.url)) == (200, b"fine")


def test_asgi_application(enter: Enter, netns: NetworkNamespace, folder: Path) -> None:
    """An ASGI application can listen on TCP, on a Unix socket, and in a namespace."""
    health = Health()
    server = enter(Asgi(health))
    assert get(server.url)[0] == 503
    health.ready = True
    status, body = get(server.url)
    assert (status, json.loads(body)) == (200, {"status": "UP"})
    enter(Asgi(health, path=folder / "s"))
    assert over_unix(folder / "s", "/")[0] == 200
    inside = enter(Asgi(health, host="fd00:53::2", place=netns))
    assert netns.inside(lambda: get(inside.url))[0] == 200
