"""Middleware that answers `/livez` and `/readyz` on the application's own port."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Iterable, MutableMapping
from dataclasses import dataclass
from typing import Any, Protocol, runtime_checkable

from .checks import is_async
from .health import Health
from .pages import PROBE_PATHS, page

App = Callable[..., Any]
Scope = MutableMapping[str, Any]
Receive = Callable[[], Awaitable[Scope]]
Send = Callable[[Scope], Awaitable[None]]


@runtime_checkable
class StarletteApp(Protocol):
    """An application of Starlette or FastAPI. Falcon's `add_middleware` has another meaning."""

    user_middleware: Any

    @property
    def add_middleware(self) -> Callable[..., None]:
        """The method that takes the class of a middleware, and its arguments."""


@runtime_checkable
class FlaskApp(Protocol):
    """An application of Flask, whose manual says to put middleware around `wsgi_app`."""

    @property
    def wsgi_app(self) -> App:
        """The WSGI application that handles all requests."""


def wrapped(
    app: App | StarletteApp | FlaskApp, start: Callable[[], None], health: Callable[[], Health]
) -> object:
    """Return an application with the two pages.

    `fastapi run` and `flask run` find an application by its class, so those stay the same objects.
    """
    if isinstance(app, StarletteApp):
        app.add_middleware(AsgiMiddleware, start=start, health=health)
        return app
    if callable(app) and is_async(app):
        return AsgiMiddleware(app, start, health)
    # WSGI has no event for the start of a server.
    start()
    if isinstance(app, FlaskApp):
        app.wsgi_app = WsgiMiddleware(app.wsgi_app, health)  # type: ignore[misc]
        return app
    return WsgiMiddleware(app, health)


@dataclass(eq=False)
class AsgiMiddleware:
    """Starts the monitor, answers the two pages, and passes everything else on to `app`."""

    app: App
    start: Callable[[], None]
    health: Callable[[], Health]

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        """Handle a request. The first call, for `lifespan`, comes when the event loop starts."""
        self.start()
        # Behind a proxy, the path may start with a prefix that the proxy has removed.
        path = scope.get("path", "").removeprefix(scope.get("root_path", ""))
        if scope["type"] != "http" or path not in PROBE_PATHS:
            await self.app(scope, receive, send)
            return
        reply = page(path, self.health)
        headers = [(name.lower().encode(), value.encode()) for name, value in reply.headers]
        await send({"type": "http.response.start", "status": int(reply.status), "headers": headers})
        await send({"type": "http.response.body", "body": reply.body})


@dataclass(eq=False)
class WsgiMiddleware:
    """Answers the two pages, and passes everything else on to `app`."""

    app: Callable[..., Iterable[bytes]]
    health: Callable[[], Health]

    def __call__(
        self, environ: dict[str, Any], start_response: Callable[..., object]
    ) -> Iterable[bytes]:
        """Handle a request."""
        path = environ.get("PATH_INFO", "")
        if path not in PROBE_PATHS:
            return self.app(environ, start_response)
        reply = page(path, self.health)
        start_response(f"{reply.status.value} {reply.status.phrase}", reply.headers)
        return [] if environ["REQUEST_METHOD"] == "HEAD" else [reply.body]
