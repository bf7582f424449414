"""The interface of `Monitor`: errors in its arguments, and its types."""

import asyncio
import json
import logging
import socket
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing
from functools import partial
from pathlib import Path
from urllib.request import urlopen

import pytest

from harness.fixtures import Enter
from harness.ports import free_port
from harness.sockets import Server as Occupant
from harness.sockets import answer
from service_precheck import Monitor, UsageError, WaitTimeout
from service_precheck.monitor.runner import running
from tests.monitor.running import until

pytestmark = pytest.mark.usefixtures("no_expiry")

TARGET = "file:///etc/hostname#name=db"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("error", "message"),
    [
        (
            Monitor,
            'no target was given; write Monitor("auto"), or set PRECHECK_TARGETS',
        ),
        (
            lambda: Monitor("reds://cache"),
            "there is no scheme 'reds' (target 1: 'reds://cache'); write redis://cache",
        ),
        (
            lambda: Monitor(TARGET, every=0),
            "the value must be greater than zero ('every=0'); use every=30 for 30 seconds",
        ),
        (
            lambda: Monitor(TARGET).check(name="db")(print),
            "another dependency has the same name ('check db'); write check(name=...)",
        ),
        (
            lambda: Monitor(TARGET).check(on_lost="go")(print),
            "'go' is not a valid value ('check print'); use stay or leave",
        ),
        (
            lambda: Monitor(TARGET).check(optional=True, on_lost="leave")(print),
            (
                "optional=True and on_lost='leave' contradict each other ('check print'); "
                "remove one of them"
            ),
        ),
        (
            lambda: Monitor(TARGET).serve(80810),
            "80810 is out of range ('port=80810'); use a number from 1 to 65535",
        ),
        (
            lambda: Monitor(TARGET).serve(8081, app="localhost"),
            "there is no port (\"app='localhost'\"); write app='127.0.0.1:8000'",
        ),
        (
            lambda: Monitor(TARGET).serve(8081, app="reds://cache"),
            "there is no scheme 'reds' (\"app='reds://cache'\"); write app='127.0.0.1:8000'",
        ),
    ],
)
def test_errors(error: Callable[[], object], message: str) -> None:
    """Each error raises an error that says what to write instead, before anything starts."""
    with pytest.raises(UsageError) as raised:
        error()
    assert str(raised.value) == message
    assert running == set()


def test_wrong_types() -> None:
    """A port from the environment is a text, and a list of targets needs a star."""
    with pytest.raises(TypeError, match=r"port must be an int, not '8081'; write int\(...\)"):
        Monitor(TARGET).serve("8081")  # type: ignore[arg-type]
    with pytest.raises(TypeError, match=r"to pass a list, write \*targets"):
        Monitor([TARGET])  # type: ignore[arg-type]
    assert running == set()


@pytest.mark.slow
def test_log(caplog: pytest.LogCaptureFixture, tmp_path: Path) -> None:
    """The application's log says what is down, and when it is up again."""
    path = tmp_path / "ready"
    health = Monitor(f"file://{path}#name=disk", every=0.1)
    try:
        health.start()
        wait_for_text(caplog, "down: disk: ")
        path.touch()
        wait_for_text(caplog, "up: disk: ")
    finally:
        health.close()
    assert {(name, level) for name, level, _ in caplog.record_tuples} == {
        ("service_precheck", logging.WARNING)
    }


@pytest.mark.slow
def test_missing_secret(caplog: pytest.LogCaptureFixture, tmp_path: Path, enter: Enter) -> None:
    """If the monitor cannot probe, the log and the endpoints show why. The replica stays ready."""
    server = enter(Occupant(answer(b"\r\n\r\n", b"HTTP/1.1 204 No Content\r\n\r\n")))
    token, port = tmp_path / "token", free_port()
    token.write_text("a-secret")
    target = f"http://127.0.0.1:{server.port}/#token-file={token}#name=db#on-lost=leave"

    def fetch(path: str) -> str:
        with urlopen(f"http://127.0.0.1:{port}{path}") as reply:
            return str(reply.read().decode())

    with closing(Monitor(target, every=0.2)) as health:
        health.serve(port, host="127.0.0.1")
        until(lambda: health.status() == "pass")
        token.rename(tmp_path / "away")
        until(lambda: "because the monitor cannot probe it" in fetch("/"))
        assert (health["db"], fetch("/readyz")) == (None, "warn\n")
        assert '"cause":"local","condition":"unknown"' in fetch("/healthz")
        assert 'precheck_dependency_up{dependency="db"} 0' in fetch("/metrics")
        (tmp_path / "away").rename(token)
        wait_for_text(caplog, "up: db: ")
    assert [line.partition(":")[0] for line in caplog.messages] == ["unknown", "up"]
    assert "[local]" in caplog.messages[0]


@pytest.mark.slow
def test_a_disabled_logger(caplog: pytest.LogCaptureFixture, tmp_path: Path) -> None:
    """`dictConfig` disables our logger if an early outage has created it.

    Later outages must appear all the same.
    """
    logging.getLogger("service_precheck").disabled = True
    with closing(Monitor(f"file://{tmp_path}/ready#name=disk")) as health:
        health.start()
        wait_for_text(caplog, "down: disk: ")


def wait_for_text(caplog: pytest.LogCaptureFixture, text: str) -> None:
    end = time.monotonic() + 20
    while text not in caplog.text:
        assert time.monotonic() < end, caplog.text
        time.sleep(0.01)


def test_names() -> None:
    """`health[...]` knows all names from the start, and suggests the right one for a wrong one."""
    health = Monitor(TARGET)
    health.check(print)
    health.close()
    assert health["db"] is health["print"] is None
    with pytest.raises(KeyError, match="no dependency 'bd'; did you mean 'db'"):
        health["bd"]
    with pytest.raises(KeyError, match="there is no dependency 'x'; the names are db, print"):
        health["x"]


def test_two_dependencies_with_one_name() -> None:
    """An application must not use a dependency if half of it is down."""
    with closing(Monitor("file:///no/such/file#name=db", TARGET, every=0.1)) as health:
        health.start()
        until(lambda: [half.usable for half in health.health().dependencies] == [False, True])
        assert health["db"] is False


def fetch(port: int) -> bytes:
    try:
        with urlopen(f"http://127.0.0.1:{port}/healthz", timeout=10) as reply:
            found: bytes = reply.read()
            return found
    except OSError:
        return b""


def test_serve_after_an_error() -> None:
    """If `serve` fails, nothing runs. After the error is corrected, the same monitor works."""
    health, port = Monitor(TARGET), free_port()
    with pytest.raises(OSError, match="cannot listen"):
        health.serve(port, host="192.0.2.1")
    with pytest.raises(UsageError, match="is not an IP address"):
        health.serve(port, host="localhost")
    assert running == set()
    try:
        health.serve(port)
        until(lambda: health.status() == "pass")
    finally:
        health.close()


def test_one_port_on_two_addresses() -> None:
    """A monitor does not leave its address to another one with the same targets and the same
    port."""
    port = free_port()
    with ExitStack() as stack:
        for host in ("127.0.0.1", "127.0.0.2"):
            stack.enter_context(closing(Monitor(TARGET))).serve(port, host=host)
            urlopen(f"http://{host}:{port}/livez", timeout=60).close()


def test_a_check_stays_callable() -> None:
    """The decorator `check` returns a function with the same result."""
    with closing(Monitor(TARGET)) as health:

        @health.check
        def plain() -> int:
            return 1

        @health.check(optional=True)
        async def awaited() -> int:
            return 2

        assert plain() == 1
        assert asyncio.run(awaited()) == 2


@pytest.mark.slow
def test_types(tmp_path: Path) -> None:
    """For mypy, `check` keeps the type of a function, and `wrap` that of an application."""
    api = pytest.importorskip("mypy.api")
    program = """
import asyncio, fastapi, flask, service_precheck
from typing import assert_type
health = service_precheck.Monitor("db")
@health.check
def plain() -> int: return 1
@health.check(optional=True)
async def awaited() -> int: return 2
assert_type(plain(), int)
assert_type(asyncio.run(awaited()), int)
assert_type(health.wrap(fastapi.FastAPI()), fastapi.FastAPI)
assert_type(health.wrap(flask.Flask("shop")), flask.Flask)
"""
    report, _, status = api.run(["--cache-dir", str(tmp_path), "-c", program])
    assert status == 0, report


def test_a_read_after_wait_agrees_with_it() -> None:
    """The line after `wait` does not take the branch for a dependency that is down."""
    with closing(Monitor(TARGET, "any(file:///etc, file:///none)#name=either")) as health:
        health.wait(30)
        assert (health["db"], health["either"], health.status()) == (True, True, "pass")


def test_a_listener_must_be_a_plain_function() -> None:
    """Nothing would await an asynchronous function, so all changes would be lost."""

    class Notifier:
        async def __call__(self, state: object) -> None: ...

    for listener in (Notifier(), Notifier().__call__, partial(Notifier.__call__, Notifier())):
        with pytest.raises(TypeError, match="pass a plain function"):
            Monitor(TARGET).listen(listener)
    with pytest.raises(TypeError, match="must be a function, not str"):
        Monitor(TARGET).listen("notify")  # type: ignore[type-var]


@pytest.mark.slow
def test_wait_logs_what_is_down(tmp_path: Path, caplog: pytest.LogCaptureFixture) -> None:
    """Otherwise, an application that waits at its start would hang without a word."""
    with (
        closing(Monitor(f"file://{tmp_path}/flag#name=flag")) as health,
        ThreadPoolExecutor() as pool,
    ):
        waiting = pool.submit(health.wait, 30)
        until(lambda: "down: flag" in caplog.text)
        (tmp_path / "flag").write_text("ready")
        assert waiting.result()
        until(lambda: "up: flag" in caplog.text)
    assert caplog.text.count("down: flag") == 1


def test_in_and_iteration() -> None:
    """Both use the names, as with a dict, and start nothing."""
    health = Monitor(TARGET)
    health.check(print)
    assert ("db" in health, "bd" in health, list(health)) == (True, False, ["db", "print"])
    assert running == set()


@pytest.mark.slow
@pytest.mark.parametrize("app", [":{port}", "unix:{folder}/s", "unix:s", "unix://{folder}/s"])
def test_addresses_of_the_application(
    app: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """`app=` takes the addresses of gunicorn's `--bind`.

    Its name differs from those of the targets.
    """
    monkeypatch.chdir(tmp_path)
    port = free_port()

    def checks() -> dict[str, str]:
        with urlopen(f"http://127.0.0.1:{port}/healthz", timeout=10) as response:
            return {
                name: check["status"] for name, (check,) in json.load(response)["checks"].items()
            }

    with (
        socket.create_server(("127.0.0.1", 0)) as tcp,
        socket.socket(socket.AF_UNIX) as unix,
        closing(Monitor("file:///etc#name=app")) as health,
    ):
        unix.bind("s")
        unix.listen()
        health.serve(port, app=app.format(port=tcp.getsockname()[1], folder=tmp_path))
        until(lambda: set(checks().values()) == {"pass"})
        assert set(checks()) == {"app", "own-app"}


@pytest.mark.slow
@pytest.mark.parametrize("how", ["serve", "wrap"])
def test_wait_in_a_restarted_worker(how: str, tmp_path: Path) -> None:
    """The replica stays in service during an outage, so a new worker must not block."""
    flag, port = tmp_path / "flag", free_port()
    with ExitStack() as stack:

        def worker(how: str) -> Monitor:
            health = stack.enter_context(closing(Monitor(f"file://{flag}#name=db", every=0.1)))
            if how == "serve":
                health.serve(port, app=":8000")
            elif how == "wrap":
                health.wrap(lambda *_: [])
            else:
                health.serve(port)
            return health

        first = worker(how)
        with pytest.raises(WaitTimeout):
            first.wait(0.05)
        flag.touch()
        assert first.wait(30)
        assert worker(how).wait(30)
        flag.unlink()
        until(lambda: first["db"] is False)
        restarted = worker(how)
        outcome = restarted.wait(5)
        assert not outcome
        assert [(state.name, state.ready) for state in outcome.states] == [("db", False)]
        # Later calls still block, and so does a script.
        for health in (restarted, worker("")):
            with pytest.raises(WaitTimeout):
                health.wait(0.05)


def test_new_worker_before_the_leader_posts(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A worker that finds the replica ready also finds the results that made it ready."""
    monkeypatch.setattr("service_precheck.monitor.worker.Worker._post_probes", lambda *_: None)
    with ExitStack() as stack:
        for _ in range(2):
            health = stack.enter_context(closing(Monitor(f"file://{tmp_path}")))
            health.wrap(lambda *_: [])
            assert health.wait(30)


@pytest.mark.slow
def test_every_worker_knows_the_port_of_the_application(caplog: pytest.LogCaptureFixture) -> None:
    """Reads and metrics agree with the endpoints.

    The log reports a loss once, and is silent about the start.
    """
    port = free_port()

    def all_see(status: str, up: bool) -> bool:
        def seen(health: Monitor) -> tuple[object, ...]:
            ready = next(health.collect()).samples[0].value
            return health.status(), health["app"], ready, [state.name for state in health.states()]

        return all(seen(worker) == (status, up, up, ["db", "app"]) for worker in workers)

    with ExitStack() as stack:
        app = stack.enter_context(Occupant())
        app.shut()
        workers = [stack.enter_context(closing(Monitor(TARGET, every=0.1))) for _ in range(3)]
        for health in workers:
            health.serve(port, app=app.address)
        until(lambda: all_see("fail", up=False))
        app.open()
        until(lambda: all_see("pass", up=True))
        assert not caplog.messages
        app.shut()
        until(lambda: all_see("fail", up=False) and "down: app: " in caplog.text)
        workers.pop(0).close()
        until(lambda: b'"refused"' in fetch(port))
        app.open()
        until(lambda: all_see("pass", up=True) and "up: app: " in caplog.text)
    assert (caplog.text.count("down: "), caplog.text.count("up: ")) == (1, 1)


@pytest.mark.slow
def test_port_that_never_opens(
    caplog: pytest.LogCaptureFixture, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The log reports a wrong `app=`, but not while `wait` may block the start.

    `wait` ignores this port.
    """
    monkeypatch.setattr("service_precheck.monitor.worker.APP_GRACE_SECONDS", 0.05)
    monkeypatch.setattr("service_precheck.monitor.api.CATCH_UP_SECONDS", 600)
    flag = tmp_path / "flag"
    with closing(Monitor(f"file://{flag}#name=db", every=0.1)) as health:
        health.serve(free_port(), app=":1")
        until(lambda: health.health().dependencies[-1].probes > 5)
        assert "down: app" not in caplog.text
        flag.touch()
        assert health.wait(30)
        until(lambda: "down: app: " in caplog.text)
        assert (health.status(), list(health)) == ("fail", ["db", "app"])


@pytest.mark.slow
def test_restart_before_the_port_opens(caplog: pytest.LogCaptureFixture) -> None:
    """The results of an earlier process do not make the replica ready, and the new start is not a
    loss."""
    port = free_port()
    # The first monitor keeps the files, as a pod does.
    with Occupant() as app, closing(Monitor(TARGET)) as other:
        other.wait(30)
        with closing(Monitor(TARGET)) as old:
            old.serve(port, app=app.address)
            until(lambda: old.status() == "pass" and old["app"] is True)
        app.shut()
        until(lambda: not fetch(port))
        with closing(Monitor(TARGET)) as new:
            new.serve(port, app=app.address)
            until(lambda: bool(fetch(port)))
            assert (new.status(), other.status()) == ("fail", "pass")
            until(lambda: new["app"] is False)
            app.open()
            until(lambda: new.status() == "pass")
    assert not caplog.messages


def test_a_read_starts_nothing(caplog: pytest.LogCaptureFixture) -> None:
    """Without a start, nothing is known or ready. The log explains this once."""
    health = Monitor(f"{TARGET}#attempt-timeout=7s")
    assert (health["db"], health.status(), health.states()) == (None, "fail", ())
    assert running == set()
    assert caplog.text.count("call start()") == 1


def test_serve_twice() -> None:
    """A second identical call does nothing, because each test of an application may start it."""
    port = free_port()
    with closing(Monitor(TARGET)) as health:
        health.serve(port)
        health.serve(port)
        with pytest.raises(UsageError, match=f"already serves port {port} .*only once"):
            health.serve(free_port())
        with pytest.raises(UsageError, match="already running"):
            health.check(print)


@pytest.mark.slow
def test_an_older_worker_still_serves_the_port(caplog: pytest.LogCaptureFixture) -> None:
    """After a reload with other targets, a worker waits for the port.

    An error would end gunicorn.
    """
    port = free_port()
    with closing(Monitor(TARGET)) as old, closing(Monitor("file:///etc/group")) as new:
        old.serve(port)
        new.serve(port)
        assert caplog.text.count(f"another program uses port {port}") == 1
        old.close()
        until(lambda: b"/etc/group" in fetch(port))


def test_notes_about_targets_in_the_environment(
    monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    """The application learns about a parameter that the monitor ignores."""
    monkeypatch.setenv("PRECHECK_TARGETS", "redis://127.0.0.1:1?magic=1")
    Monitor()
    assert "?magic=" in caplog.text
