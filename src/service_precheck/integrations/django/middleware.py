"""Counts requests. This needs a middleware, because Django's signals lack the response's status."""

from collections.abc import Callable
from typing import Any, ClassVar

from asgiref.sync import iscoroutinefunction, markcoroutinefunction
from django.core.signals import request_started
from django.http import HttpRequest

from service_precheck.monitor.loop_watchdog import running_loop
from service_precheck.monitor.requests import COUNTED, RequestRecorder, Upload


class RequestMiddleware:
    """Does nothing until the monitor starts, and sets `recorder`."""

    sync_capable = True
    async_capable = True
    recorder: ClassVar[RequestRecorder | None] = None

    def __init__(self, get_response: Callable[[HttpRequest], Any]) -> None:
        self._get_response = get_response
        self._is_async = iscoroutinefunction(get_response)
        if self._is_async:
            markcoroutinefunction(self)

    def __call__(self, request: HttpRequest) -> object:
        """Return the response or, under ASGI, a coroutine for it."""
        recorder = self.recorder
        is_counted = COUNTED in getattr(request, "scope", ())
        if recorder is None or is_counted or not recorder.accepts(request.META):
            return self._get_response(request)
        if self._is_async:
            return self._count_async(request, recorder)
        opened = recorder.open()
        if isinstance(upload := request.META.get("wsgi.input"), Upload):
            upload.request = opened
        try:
            response = self._get_response(request)
            recorder.answer(opened, response.status_code)
        except BaseException as error:
            recorder.abort(opened, error)
            raise
        return response

    async def _count_async(self, request: HttpRequest, recorder: RequestRecorder) -> object:
        recorder.watchdog.watch(running_loop())
        opened = recorder.open()
        try:
            response = await self._get_response(request)
            recorder.answer(opened, response.status_code)
        except BaseException as error:
            recorder.abort(opened, error)
            raise
        return response


def _watch_upload(environ: dict[str, Any] | None = None, **_: object) -> None:
    """Replace `wsgi.input` before Django takes it. With ASGI, the body precedes the middleware."""
    recorder = RequestMiddleware.recorder
    if recorder is not None and environ and COUNTED not in environ:
        environ["wsgi.input"] = Upload(environ.get("wsgi.input"), recorder)


request_started.connect(_watch_upload)
