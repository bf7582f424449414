"""Time spent waiting for a client is not a stall, but time spent in the application is."""

import json
import signal
import socket
from collections.abc import Callable
from pathlib import Path

import pytest

from harness.fixtures import Enter
from harness.monitor.servers import Server

# `/read` reads the body, and `/hang` then hangs. `/count` returns the number of requests whose
# clock runs, including itself, and the number of failed requests.
VIEW = """
import json, threading
from service_precheck import CallLimits

health.close()
health = Monitor(limits={"requests": CallLimits(slow_seconds=1e-9)})

def view(path, read):
    if path == "/count":
        tally = health.request_recorder().tally()
        return json.dumps([len(tally.hanging), tally.totals.failed])
    note("reading")
    try:
        body = read()
    except Exception:
        note("broken")
        raise
    if path == "/hang":
        note("hanging")
        threading.Event().wait()
    return body
"""
FLASK = """
import flask

app = health.wrap(flask.Flask(__name__))

@app.route("/<path>", methods=["GET", "POST"])
def route(path):
    return view(f"/{path}", flask.request.get_data)
"""
FASTAPI = """
import anyio, fastapi

app = health.wrap(fastapi.FastAPI())

@app.api_route("/{path}", methods=["GET", "POST"])
def route(path: str, request: fastapi.Request):
    return fastapi.Response(view(f"/{path}", lambda: anyio.from_thread.run(request.body)))
"""
DJANGO = """
from django.conf import settings
from django.core.wsgi import get_wsgi_application
from django.http import HttpResponse
from django.urls import re_path

settings.configure(
    ROOT_URLCONF=__name__,
    ALLOWED_HOSTS=["*"],
    INSTALLED_APPS=["service_precheck.integrations.django"],
    PRECHECK={"targets": ["file:///etc"], "limits": {"requests": CallLimits(slow_seconds=1e-9)}},
)
urlpatterns = [re_path("", lambda request: HttpResponse(view(request.path, lambda: request.body)))]
app = get_wsgi_application()

from service_precheck.integrations.django.monitor import health

health.start()
"""
ONE_WORKER = {
    "gunicorn": ("--workers", "1", "--threads", "8"),
    "uWSGI": ("--processes", "1", "--threads", "8", "--socket-timeout", "600"),
    "uvicorn": ("--workers", "1"),
}


def post(server: Server, path: str, body: bytes) -> socket.socket:
    """Announce a body of two bytes, and send `body`."""
    client = socket.create_connection(("127.0.0.1", server.app), timeout=30)
    client.sendall(f"POST {path} HTTP/1.1\r\nHost: x\r\nContent-Length: 2\r\n\r\n".encode() + body)
    return client


def has_counts(server: Server, *, stalled: int) -> Callable[[], bool]:
    """Return a test that this many other requests are stalled, and that none has failed."""
    return lambda: json.loads(server.ask("/count", server.app)[1]) == [stalled + 1, 0]


@pytest.mark.parametrize(
    ("name", "application"),
    [("gunicorn", FLASK), ("gunicorn", DJANGO), ("uWSGI", DJANGO), ("uvicorn", FASTAPI)],
    ids=["gunicorn-flask", "gunicorn-django", "uwsgi-django", "uvicorn-fastapi"],
)
def test_unfinished_upload(tmp_path: Path, enter: Enter, name: str, application: str) -> None:
    """A request does not stall until its body has arrived."""
    server = enter(Server(name, tmp_path, *ONE_WORKER[name], after=VIEW + application))
    server.wait_for("/count", "[1, 0]", port=server.app)
    client = enter(post(server, "/hang", b"a"))
    server.wait_until(lambda: bool(server.noted("reading")))
    server.wait_until(has_counts(server, stalled=0))
    client.sendall(b"b")
    server.wait_until(lambda: bool(server.noted("hanging")))
    assert has_counts(server, stalled=1)()
    server.stop(signal.SIGKILL)


@pytest.mark.parametrize(
    ("name", "application"), [("uWSGI", DJANGO), ("uvicorn", FASTAPI)], ids=["django", "fastapi"]
)
def test_broken_upload(tmp_path: Path, enter: Enter, name: str, application: str) -> None:
    """If the client leaves during an upload, the application's exception is not a failure."""
    server = enter(Server(name, tmp_path, *ONE_WORKER[name], after=VIEW + application))
    server.wait_for("/count", "[1, 0]", port=server.app)
    with post(server, "/read", b"a"):
        server.wait_until(lambda: bool(server.noted("reading")))
    server.wait_until(lambda: bool(server.noted("broken")))
    server.wait_until(has_counts(server, stalled=0))
