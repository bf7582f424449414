"""The application's own requests: what counts, and when too many fail."""

import asyncio
import io
import json
import os
import signal
import socket
import sys
from collections.abc import Callable, Iterator
from contextlib import closing, suppress
from pathlib import Path
from typing import Any
from wsgiref.util import FileWrapper

import flask
import pytest
from fastapi import FastAPI, Request, Response
from fastapi.responses import StreamingResponse

from harness.fixtures import Enter
from harness.monitor.replicas import Replica
from harness.ports import free_port
from service_precheck import CallLimits, Monitor
from service_precheck.monitor.endpoints import reply_for
from service_precheck.monitor.headline import headline
from service_precheck.monitor.requests import is_probe
from tests.monitor.replies import VALIDATOR, call
from tests.monitor.running import until

pytestmark = pytest.mark.slow

TARGET = "file:///etc#name=db"


@pytest.fixture
def health() -> Iterator[Monitor]:
    """Return a ready monitor, for which each open request or call is too slow."""
    limits = dict.fromkeys(("db", "requests"), CallLimits(slow_seconds=1e-9))
    with closing(Monitor(TARGET, limits=limits)) as health:
        health.wait(30)
        yield health


def results(health: Monitor) -> list[str]:
    tally = health.request_recorder().tally()
    if tally is None:
        return []
    return [*(request.result for request in tally.recent), *("stalled" for _ in tally.hanging)]


def shop(health: Monitor) -> flask.Flask:
    app = flask.Flask(__name__)
    app.add_url_rule("/<int:status>", "status", lambda status: ("", status))
    app.add_url_rule("/api/health/", "health", lambda: ("", 503))
    app.add_url_rule("/stream", "stream", lambda: iter(lambda: "for ever", None))
    return health.wrap(app)


async def get(app: FastAPI, path: str, agent: bytes = b"") -> None:
    """Send a request from a client that leaves before it has sent the body."""

    async def receive() -> dict[str, str]:
        return {"type": "http.disconnect"}

    async def send(_: object) -> None: ...

    scope = {"type": "http", "asgi": {"spec_version": "2.4"}, "method": "GET", "path": path}
    await app({**scope, "query_string": b"", "headers": [(b"user-agent", agent)]}, receive, send)


def test_wsgi(health: Monitor) -> None:
    """A 5xx fails, but not a 4xx, a stream or a probe. Two wrappers count only once."""
    client = health.wrap(shop(health)).test_client()
    for path in ("/200", "/404", "/503", "/api/health/", "/readyz"):
        client.get(path)
    client.get("/500", headers={"User-Agent": "kube-probe/1.33"})
    with client.get("/stream"):
        assert results(health) == ["ok", "ok", "failed", "ok"]


def test_probe_paths() -> None:
    """Only the start of a path shows a probe."""
    assert all(is_probe(path, "") for path in ("/health/ready", "/api/v1/healthz", "/-/readiness"))
    assert not any(is_probe(path, "") for path in ("/projects/3/metrics", "/healthy-food", "/html"))


def test_own_endpoints(health: Monitor) -> None:
    """With the guides' line, the application keeps its own `/readyz`."""
    app = flask.Flask(__name__)
    app.add_url_rule("/readyz", "readyz", lambda: ("draining", 503))
    assert health.wrap(app, endpoints=False).test_client().get("/readyz").text == "draining"


def test_limits_for_calls_leave_requests_alone() -> None:
    """A limit that suits a database would make every request a stall."""
    health = Monitor(TARGET, limits=CallLimits(slow_seconds=0.2))
    assert health.request_recorder().limits == CallLimits()


@pytest.mark.parametrize(("others", "expected"), [(0, ["failed"]), (1, ["ok", "ignored"])])
def test_a_client_gives_up(health: Monitor, others: int, expected: list[str]) -> None:
    """An abandoned request is a failure only if the application answers nobody else."""
    app = health.wrap(FastAPI())

    @app.get("/poll")
    async def poll() -> None:
        for _ in range(others):
            await get(app, "/404")
        raise asyncio.CancelledError

    with pytest.raises(asyncio.CancelledError):
        asyncio.run(get(app, "/poll"))
    assert results(health) == expected


def test_long_tasks(health: Monitor) -> None:
    """The limit for requests does not apply to tasks."""
    for _ in range(5):
        health.request_recorder().open_task(3600)
    assert results(health) == []


def test_file_wrapper(health: Monitor) -> None:
    """The server gets its own wrapper back, so that it can use sendfile."""
    body = FileWrapper(io.BytesIO())

    def app(_: object, start_response: Callable[..., object]) -> object:
        start_response("200 OK", [])
        return body

    assert health.wrap(app)({}, lambda *_: None) is body


def test_generator(health: Monitor) -> None:
    """An application may do all its work when the server takes the first chunk."""

    def app(environ: dict[str, Any], start_response: Callable[..., object]) -> Iterator[bytes]:
        start_response({"/": "200 OK"}[environ["PATH_INFO"]], [("Content-Type", "text/plain")])
        yield from (b"a", b"b")

    assert call(health.wrap(app), "/") == ("200 OK", b"ab")
    with pytest.raises(KeyError):
        list(health.wrap(app)({"PATH_INFO": "/other"}, print))
    assert results(health) == ["ok", "failed"]


def test_wsgi_input(health: Monitor) -> None:
    """Each way to read the body stops the clock, even in a generator."""
    while_reading: list[str] = []

    class Body(io.BytesIO):
        def readline(self, size: int | None = -1, /) -> bytes:
            while_reading.extend(results(health))
            return super().readline(size)

    def app(environ: dict[str, Any], start_response: Callable[..., object]) -> Iterator[bytes]:
        body = environ["wsgi.input"]
        lines = [body.readline(), next(body), *body]
        assert results(health) == ["stalled"]
        start_response("200 OK", [])
        yield from lines

    environ = {"wsgi.input": Body(b"a\nb\nc")}
    assert list(health.wrap(app)(environ, lambda *_: None)) == [b"a\n", b"b\n", b"c"]
    assert (while_reading, results(health)) == ([], ["ok"])


@pytest.mark.parametrize(
    ("environ", "expected"), [({}, ["ok"]), ({"HTTP_UPGRADE": "WebSocket"}, [])]
)
def test_wsgi_streams(health: Monitor, environ: dict[str, str], expected: list[str]) -> None:
    """A request does not stall while `write` waits for the client, or as a WebSocket."""
    while_writing: list[str] = []

    def app(_: object, start_response: Callable[..., Any]) -> list[bytes]:
        start_response("200 OK", [])(b"a")
        return []

    health.wrap(app)(dict(environ), lambda *_: lambda _: while_writing.extend(results(health)))
    assert while_writing == results(health) == expected


def test_listening_for_a_disconnection(health: Monitor) -> None:
    """After the body, `receive` does not stop the clock: the application is working."""
    while_receiving = []

    async def receive() -> dict[str, str]:
        while_receiving.append(results(health))
        return {"type": "http.request"}

    async def app(_scope: object, receive: Callable[[], Any], _send: object) -> None:
        await receive()
        await receive()

    asyncio.run(health.wrap(app)({"type": "http"}, receive, None))
    assert while_receiving == [[], ["stalled"]]


def test_asgi(health: Monitor) -> None:
    """A 5xx and an exception fail, but not a 4xx, a stream, a probe or a broken upload."""
    app = health.wrap(FastAPI())
    during_stream: list[str] = []

    def events() -> Iterator[str]:
        yield "data: 1\n\n"
        during_stream.extend(results(health))
        raise OSError

    @app.get("/upload")
    async def upload(request: Request) -> None:
        await request.body()

    app.get("/503")(lambda: Response(status_code=503))
    app.get("/bug")(lambda: 1 / 0)
    app.get("/events")(lambda: StreamingResponse(events()))
    asyncio.run(get(app, "/503", b"kube-probe/1.33"))
    for path in ("/404", "/503", "/bug", "/upload", "/healthz", "/events"):
        with suppress(Exception):
            asyncio.run(get(app, path))
    assert results(health) == during_stream == ["ok", "failed", "failed", "ok"]


def test_reports(tmp_path: Path, enter: Enter, caplog: pytest.LogCaptureFixture) -> None:
    """Failing requests appear everywhere, and trigger probes. The replica stays ready."""
    (tmp_path / "db").touch()
    health = enter(closing(Monitor(f"file://{tmp_path}/db#name=db", every=86_400)))
    health.wait(30)
    client = shop(health).test_client()
    assert b"requests" not in reply_for("/healthz", health.health).body
    (tmp_path / "db").unlink()
    for status in 5 * (200, 500):
        client.get(f"/{status}")
    text = "5 of 10 requests failed; db is down"
    until(lambda: text in caplog.text)
    document = json.loads(reply_for("/healthz", health.health).body)
    VALIDATOR.validate(document)
    assert (document["status"], document["output"]) == ("warn", text)
    assert document["requests"] == {"status": "fail", "total": 10, "failed": 5, "stalled": 0}
    assert f"<title>{text}" in reply_for("/", health.health).body.decode()
    metrics = reply_for("/metrics", health.health).body.decode().splitlines()
    assert 'precheck_requests_total{result="failed"} 5.0' in metrics
    assert "precheck_requests_failing 1.0" in metrics


def test_recovery(tmp_path: Path, enter: Enter, caplog: pytest.LogCaptureFixture) -> None:
    """The failures during an outage raise no alarm after it. Later failures do."""
    health = enter(closing(Monitor(f"file://{tmp_path}/db#name=db")))
    client = shop(health).test_client()
    for _ in range(10):
        client.get("/500")
    until(lambda: "requests failed; db is down" in caplog.text)
    (tmp_path / "db").touch()
    until(lambda: "requests no longer fail" in caplog.text)
    for _ in range(5):
        client.get("/500")
    until(
        lambda: "5 of 5 requests failed; the cause is unknown, and the probes pass" in caplog.text
    )


def test_blocked_loop(health: Monitor) -> None:
    """One stalled request is enough. The calls that wait for the loop are not to blame."""
    app = health.wrap(FastAPI())

    async def query() -> None:
        with suppress(TimeoutError), health.track("db", slow_seconds=0.01):
            await asyncio.sleep(0.5)
            raise TimeoutError

    @app.get("/")
    async def block() -> None:
        queries = asyncio.gather(query(), query())
        await asyncio.sleep(0)
        text = "1 of 1 request stalled; the cause is unknown, and the probes pass"
        until(lambda: headline(health.health()) == text)
        assert health.severity() == "major"
        await queries

    asyncio.run(get(app, "/"))
    until(lambda: health.severity() == "ok")
    assert health.recorder("db").tally() is None


STUCK = """
import os, time
from service_precheck import CallLimits, Monitor

health = Monitor(limits={"requests": CallLimits(slow_seconds=0.1)})
app = health.wrap(lambda *_: time.sleep(600))
health.serve(int(os.environ["PORT"]))
"""


@pytest.mark.system
@pytest.mark.parametrize("ending", [signal.SIGABRT, signal.SIGKILL])
def test_killed_worker(tmp_path: Path, enter: Enter, ending: int) -> None:
    """A stall becomes a failure when gunicorn's timeout ends the worker, with either signal."""
    (tmp_path / "stuck.py").write_text(STUCK)
    port = free_port()
    options = (f"--chdir={tmp_path}", f"--bind=127.0.0.1:{port}")
    replica = enter(Replica(TARGET, argv=(sys.executable, "-m", "gunicorn", *options, "stuck:app")))
    replica.wait_for("/readyz", "pass")
    enter(socket.create_connection(("127.0.0.1", port))).sendall(b"GET / HTTP/1.0\r\n\r\n")
    replica.wait_for(
        "/healthz", "1 of 1 request stalled; the cause is unknown, and the probes pass"
    )
    os.kill(replica.workers()[0], ending)
    replica.wait_for("/healthz", "1 of 1 request failed; the cause is unknown, and the probes pass")


def test_slow_successes(health: Monitor, caplog: pytest.LogCaptureFixture) -> None:
    """The severity is `major` even between two slow requests, and the log names the settings."""
    client = shop(health).test_client()
    for _ in range(3):
        client.get("/200")
    until(lambda: health.health().requests.slow == 3 and "exclude_paths" in caplog.text)
    assert health.severity() == "major"
    assert headline(health.health()).startswith("3 of 3 requests stalled")


def test_excluded_paths() -> None:
    """They count neither under WSGI nor under ASGI. A mere string would exclude everything."""
    limits = {"requests": CallLimits(exclude_paths=("/5",))}
    with closing(Monitor(TARGET, limits=limits)) as health:
        client = shop(health).test_client()
        client.get("/200")
        client.get("/503")
        asyncio.run(get(health.wrap(FastAPI()), "/503"))
        assert results(health) == ["ok"]
    with pytest.raises(ValueError, match="use a tuple"):
        CallLimits(exclude_paths="/poll")  # type: ignore[arg-type]
