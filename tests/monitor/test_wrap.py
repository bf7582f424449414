"""`Monitor.wrap`: the endpoints `/livez` and `/readyz` on the application's own port."""

import asyncio
from collections.abc import Awaitable, Callable, Iterable, Iterator
from typing import Any
from urllib.request import urlopen

import pytest

from harness.webservers import Asgi, Message
from service_precheck import Monitor
from tests.monitor.replies import call

Receive = Callable[[], Awaitable[Message]]
Send = Callable[[Message], Awaitable[None]]


class AsgiApplication:
    """Remembers what it is asked for, as `scopes`."""

    def __init__(self) -> None:
        self.scopes: list[Message] = []

    async def __call__(self, scope: Message, receive: Receive, send: Send) -> None:
        self.scopes.append(scope)
        if scope["type"] == "http":
            await send({"type": "http.response.start", "status": 200, "headers": []})
            await send({"type": "http.response.body", "body": b"own body"})


class WsgiApplication:
    """Answers each request with its path."""

    def __call__(
        self, environ: dict[str, Any], start_response: Callable[..., object]
    ) -> Iterable[bytes]:
        start_response("200 OK", [("Content-Type", "text/plain")])
        return [environ["PATH_INFO"].encode()]


@pytest.fixture
def health() -> Iterator[Monitor]:
    """Return a monitor with a dependency that is not ready."""
    health = Monitor("file:///missing")
    yield health
    health.close()


@pytest.mark.slow
def test_asgi(health: Monitor) -> None:
    """The wrapped application answers the two endpoints itself, and passes on everything else."""
    app = AsgiApplication()
    with Asgi(health.wrap(app)) as server:
        assert urlopen(f"{server.url}/livez").read() == b"pass\n"
        assert urlopen(f"{server.url}/other").read() == b"own body"
    assert [scope["path"] for scope in app.scopes] == ["/other"]


def test_asgi_behind_a_prefix(health: Monitor) -> None:
    """With `uvicorn --root-path /shop`, the path in the scope starts with the prefix."""
    sent: list[Message] = []

    async def send(message: Message) -> None:
        sent.append(message)

    async def receive() -> Message:
        raise AssertionError

    app = health.wrap(AsgiApplication())
    scope = {"type": "http", "method": "GET", "path": "/shop/readyz", "root_path": "/shop"}
    asyncio.run(app(scope, receive, send))
    assert sent[0]["status"] == 503
    assert sent[1]["body"] == b"fail\n"


@pytest.mark.parametrize("kind", ["lifespan", "websocket"])
def test_other_scopes_reach_the_application(health: Monitor, kind: str) -> None:
    """Lifespan events and WebSocket connections are the application's business, even at
    `/livez`."""

    unused: Any = None
    app = AsgiApplication()
    scope = {"type": kind} | ({"path": "/livez"} if kind == "websocket" else {})
    asyncio.run(health.wrap(app)(scope, unused, unused))
    assert app.scopes == [scope]


def test_wsgi(health: Monitor) -> None:
    """The same for WSGI. The reply to HEAD has no content."""
    app = health.wrap(WsgiApplication())
    assert call(app, "/livez") == ("200 OK", b"pass\n")
    assert call(app, "/readyz", prefix="/shop") == ("503 Service Unavailable", b"fail\n")
    assert call(app, "/livez", "HEAD") == ("200 OK", b"")
    assert call(app, "/other") == ("200 OK", b"/other")


def test_an_unknown_application_stays_unchanged(health: Monitor) -> None:
    """Only the result of `wrap` has the endpoints."""
    app = WsgiApplication()
    health.wrap(app)
    assert type(app) is WsgiApplication
    assert call(app, "/livez") == ("200 OK", b"/livez")


@pytest.mark.slow
def test_functions(health: Monitor) -> None:
    """An application can be a function, or a method such as Flask's `wsgi_app`."""
    asgi, wsgi = AsgiApplication(), WsgiApplication()
    assert call(health.wrap(wsgi.__call__), "/livez") == ("200 OK", b"pass\n")
    with Asgi(health.wrap(asgi.__call__)) as server:
        assert urlopen(f"{server.url}/livez").read() == b"pass\n"
