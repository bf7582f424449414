"""Answers `/livez` and `/readyz` on the application's own port, for platforms with a single port.

The two pages come before all middleware, so no rule about hosts, logins or redirects applies to them.
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Iterable, MutableMapping
from typing import Any

from .api import Monitor
from .pages import PLAIN, REASONS, page

Scope = MutableMapping[str, Any]
Receive = Callable[[], Awaitable[Scope]]
Send = Callable[[Scope], Awaitable[None]]

PATHS = ("/livez", "/readyz")


def wrapped(monitor: Monitor, app: Any) -> Any:  # noqa: ANN401 any ASGI or WSGI application
    """Return the same application with the two pages. A function becomes a new function."""
    add = asgi if is_asgi(app) else wsgi
    kind = type(app)

    def inner(*request: object) -> object:
        return kind.__call__(app, *request)

    try:
        # Python looks for `__call__` only in the class of an object. With a class of its own, the application keeps
        # its attributes, and `isinstance(app, FastAPI)` stays true.
        own = type(kind.__name__, (kind,), {"__call__": staticmethod(add(monitor, inner))})
        app.__class__ = own
    except TypeError:
        return add(monitor, app)
    return app


def is_asgi(app: object) -> bool:
    """Return True for an ASGI application, False for a WSGI application."""
    from inspect import iscoroutinefunction

    return iscoroutinefunction(app) or iscoroutinefunction(getattr(app, "__call__", None))  # noqa: B004


def asgi(monitor: Monitor, app: Callable[..., Any]) -> Callable[..., Any]:
    """Return an ASGI application that answers the two pages, and passes everything else on to `app`."""

    async def answer(scope: Scope, receive: Receive, send: Send) -> None:
        # The server calls the application for the first time when it starts (the scope `lifespan`).
        monitor.start()
        # Behind a proxy, the path may start with a prefix that the proxy has removed.
        path = scope.get("path", "").removeprefix(scope.get("root_path", ""))
        if scope["type"] != "http" or path not in PATHS:
            await app(scope, receive, send)
            return
        status, headers, body = _reply(monitor, path)
        lines = [(name.lower().encode(), value.encode()) for name, value in headers]
        await send({"type": "http.response.start", "status": status, "headers": lines})
        await send({"type": "http.response.body", "body": body})

    return answer


def wsgi(monitor: Monitor, app: Callable[..., Any]) -> Callable[..., Any]:
    """Do the same for a WSGI application. It has no event for its start, so the monitor starts now."""
    monitor.start()

    def answer(environ: dict[str, Any], start_response: Callable[..., object]) -> Iterable[bytes]:
        path = environ.get("PATH_INFO", "")
        if path not in PATHS:
            found: Iterable[bytes] = app(environ, start_response)
            return found
        status, headers, body = _reply(monitor, path)
        start_response(f"{status} {REASONS[status]}", headers)
        return [] if environ["REQUEST_METHOD"] == "HEAD" else [body]

    return answer


def _reply(monitor: Monitor, path: str) -> tuple[int, list[tuple[str, str]], bytes]:
    status, _, parts = page(path, monitor.health)
    body = "".join(parts).encode()
    length = ("Content-Length", str(len(body)))
    return status, [("Content-Type", PLAIN), length, ("Cache-Control", "no-store")], body
