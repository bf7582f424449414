"""Answers `/livez` and `/readyz` on the application's own port, for platforms with a single port.

The two pages come before all middleware, so no rule about hosts, logins or redirects applies.
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Iterable, MutableMapping
from functools import partial
from typing import Any

from .checks import is_async
from .health import Health
from .pages import PROBE_PATHS, page

App = Callable[..., Any]
Scope = MutableMapping[str, Any]
Receive = Callable[[], Awaitable[Scope]]
Send = Callable[[Scope], Awaitable[None]]


def wrapped(app: App, start: Callable[[], None], health: Callable[[], Health]) -> App:
    """Return the same application with the two pages. A function becomes a new function."""
    middleware = _asgi if is_async(app) else _wsgi
    base = type(app)
    call = middleware(partial(base.__call__, app), start, health)
    try:
        # With a subclass instead of a proxy, `isinstance(app, FastAPI)` stays true. Commands such
        # as `fastapi run` need this to find the application.
        app.__class__ = type(base.__name__, (base,), {"__call__": staticmethod(call)})
    except TypeError:
        return call
    return app


def _asgi(app: App, start: Callable[[], None], health: Callable[[], Health]) -> App:
    async def answer(scope: Scope, receive: Receive, send: Send) -> None:
        # The first call, with the scope `lifespan`, comes when the server's event loop starts.
        start()
        # Behind a proxy, the path may start with a prefix that the proxy has removed.
        path = scope.get("path", "").removeprefix(scope.get("root_path", ""))
        if scope["type"] != "http" or path not in PROBE_PATHS:
            await app(scope, receive, send)
            return
        reply = page(path, health)
        headers = [(name.lower().encode(), value.encode()) for name, value in reply.headers]
        await send({"type": "http.response.start", "status": int(reply.status), "headers": headers})
        await send({"type": "http.response.body", "body": reply.body})

    return answer


def _wsgi(app: App, start: Callable[[], None], health: Callable[[], Health]) -> App:
    # WSGI has no event for the start of a server.
    start()

    def answer(environ: dict[str, Any], start_response: Callable[..., object]) -> Iterable[bytes]:
        path = environ.get("PATH_INFO", "")
        if path not in PROBE_PATHS:
            body: Iterable[bytes] = app(environ, start_response)
            return body
        reply = page(path, health)
        start_response(f"{reply.status.value} {reply.status.phrase}", reply.headers)
        return [] if environ["REQUEST_METHOD"] == "HEAD" else [reply.body]

    return answer
