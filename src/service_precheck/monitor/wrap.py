"""Middleware that counts requests, and answers `/livez` and `/readyz` on the application's port."""

from collections.abc import Awaitable, Callable, Iterable, Iterator, MutableMapping
from dataclasses import dataclass, field
from itertools import chain
from typing import Any, Protocol, runtime_checkable

from .calls import Result
from .checks import is_async
from .endpoints import PROBE_PATHS, Reply, reply_for
from .health import Health
from .loop_watchdog import running_loop
from .requests import COUNTED, OpenRequest, RequestRecorder, Upload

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
    app: App | StarletteApp | FlaskApp,
    start: Callable[[], None],
    health: Callable[[], Health] | None,
    recorder: RequestRecorder,
) -> object:
    """Return an application with the middleware. Without `health`, it has no endpoints.

    `fastapi run` and `flask run` find an application by its class, so those stay the same objects.
    """
    if isinstance(app, StarletteApp):
        app.add_middleware(AsgiMiddleware, start=start, health=health, recorder=recorder)
        return app
    if callable(app) and is_async(app):
        return AsgiMiddleware(app, start, health, recorder)
    # WSGI has no event for the start of a server.
    start()
    if isinstance(app, FlaskApp):
        app.wsgi_app = WsgiMiddleware(app.wsgi_app, health, recorder)  # type: ignore[misc]
        return app
    return WsgiMiddleware(app, health, recorder)


@dataclass(eq=False)
class AsgiMiddleware:
    """Starts the monitor, answers the two endpoints, and passes everything else on to `app`."""

    app: App
    start: Callable[[], None]
    health: Callable[[], Health] | None
    recorder: RequestRecorder
    _loop: object = field(default=None, init=False)

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        """Handle a request. The first call, for `lifespan`, comes when the event loop starts."""
        loop = running_loop()
        if loop is None or loop is not self._loop or scope["type"] == "lifespan":
            self.start()
            self._loop = loop
        # Behind a proxy, the path may start with a prefix that the proxy has removed.
        path = scope.get("path", "").removeprefix(scope.get("root_path", ""))
        if scope["type"] != "http":
            await self.app(scope, receive, send)
        elif self.health and path in PROBE_PATHS:
            await self._send_reply(reply_for(path, self.health), send)
        elif COUNTED in scope or not self.recorder.counts(path, _user_agent(scope)):
            await self.app(scope, receive, send)
        else:
            self.recorder.watchdog.watch(loop)
            await self._count(scope, receive, send)

    async def _count(self, scope: Scope, receive: Receive, send: Send) -> None:
        scope[COUNTED] = True
        request, is_uploading = self.recorder.open(), True

        async def note_upload() -> Scope:
            nonlocal is_uploading
            if not is_uploading:
                # Frameworks listen for a disconnection while the application works.
                return await receive()
            self.recorder.pause(request)
            try:
                message = await receive()
            finally:
                self.recorder.resume(request)
            is_uploading = message.get("more_body", False)
            if message["type"] == "http.disconnect":
                # The body is incomplete, so an error response is not the application's fault.
                self.recorder.close(request, Result.SKIPPED)
            return message

        async def note_status(message: Scope) -> None:
            if message["type"] == "http.response.start":
                self.recorder.answer(request, message["status"])
            await send(message)

        try:
            await self.app(scope, note_upload, note_status)
        except BaseException as error:
            self.recorder.abort(request, error)
            raise
        # Django returns without a response if the client has left.
        self.recorder.close(request, Result.CANCELLED)

    async def _send_reply(self, reply: Reply, send: Send) -> None:
        headers = [(name.lower().encode(), value.encode()) for name, value in reply.headers]
        await send({"type": "http.response.start", "status": int(reply.status), "headers": headers})
        await send({"type": "http.response.body", "body": reply.body})


@dataclass(eq=False)
class WsgiMiddleware:
    """Answers the two endpoints, and passes everything else on to `app`."""

    app: Callable[..., Iterable[bytes]]
    health: Callable[[], Health] | None
    recorder: RequestRecorder

    def __call__(
        self, environ: dict[str, Any], start_response: Callable[..., object]
    ) -> Iterable[bytes]:
        """Handle a request."""
        path = environ.get("PATH_INFO", "")
        if self.health is None or path not in PROBE_PATHS:
            if self.recorder.accepts(environ):
                return self._count(environ, start_response)
            return self.app(environ, start_response)
        reply = reply_for(path, self.health)
        start_response(f"{reply.status.value} {reply.status.phrase}", reply.headers)
        return [] if environ["REQUEST_METHOD"] == "HEAD" else [reply.body]

    def _count(
        self, environ: dict[str, Any], start_response: Callable[..., object]
    ) -> Iterable[bytes]:
        environ[COUNTED] = True
        request = self.recorder.open()
        environ["wsgi.input"] = Upload(environ.get("wsgi.input"), self.recorder, request)
        statuses: list[int] = []

        def note_status(status: str, *args: object, **kwargs: object) -> object:
            statuses.append(int(status[:3]))
            write: Any = start_response(status, *args, **kwargs)

            def note_write(data: bytes) -> object:
                self.recorder.answer(request, statuses[-1])
                return write(data)

            return note_write

        try:
            body = self.app(environ, note_status)
        except BaseException as error:
            self.recorder.abort(request, error)
            raise
        if not statuses:
            # The server may never take the first chunk.
            self.recorder.pause(request)
            return _LazyBody(body, statuses, self.recorder, request)
        self.recorder.answer(request, statuses[-1])
        # The server must get the same object, or it would not recognise its `wsgi.file_wrapper`.
        return body


@dataclass(eq=False)
class _LazyBody:
    """The body of a generator, which handles the request when the server takes the first chunk."""

    body: Iterable[bytes]
    statuses: list[int]
    recorder: RequestRecorder
    request: OpenRequest

    def __iter__(self) -> Iterator[bytes]:
        self.recorder.resume(self.request)
        try:
            chunks = iter(self.body)
            first = next(chunks, b"")
        except BaseException as error:
            self.recorder.abort(self.request, error)
            raise
        self.recorder.answer(self.request, self.statuses[-1] if self.statuses else 500)
        return chain((first,), chunks)

    def close(self) -> None:
        if hasattr(self.body, "close"):
            self.body.close()


def _user_agent(scope: Scope) -> str:
    for name, value in scope.get("headers", ()):
        if name == b"user-agent":
            return str(value, "latin-1")
    return ""
