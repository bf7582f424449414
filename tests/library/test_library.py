"""Tests for the library: what it returns, what it raises, and that it leaves no threads behind."""

import ast
import asyncio
import copy
import os
import pickle
import signal
import subprocess
import sys
import threading
import time
from pathlib import Path
from types import SimpleNamespace
from typing import TYPE_CHECKING, Any, NoReturn
from urllib.parse import urlsplit

import pytest

import service_precheck
from harness.process import SOURCE, own_threads
from harness.sockets import Full, Server, hang
from service_precheck import (
    DependencyError,
    DependencyFailed,
    PrecheckError,
    UsageError,
    WaitTimeout,
    check,
    wait,
    wait_async,
)
from service_precheck.core.causes import Cause
from service_precheck.core.verdict import Verdict
from service_precheck.engine.gate import Gate
from service_precheck.engine.reports import Report
from service_precheck.reading import parse
from service_precheck.system import threads
from service_precheck.targets import schemes
from service_precheck.targets.target import Form, Scheme
from tests.library.scripts import run_python

if TYPE_CHECKING:
    from harness.fixtures import Enter
    from service_precheck.engine.state import State
    from service_precheck.net.attempt import Attempt
    from service_precheck.targets.target import Target

LIMIT = 30.0


def until_gone(limit: float = LIMIT) -> list[str]:
    """Wait until the package's threads have ended.

    If some are left after `limit` seconds, return their names.
    """
    end = time.monotonic() + limit
    while (left := own_threads()) and time.monotonic() < end:
        time.sleep(0.01)
    return left


def on_change(monkeypatch: pytest.MonkeyPatch, changed) -> None:
    """Let the library's gates pass each changed state to a function."""
    report = Report()
    report.changed = changed
    monkeypatch.setattr(
        "service_precheck.library.Gate", lambda *given, **named: Gate(*given, report, **named)
    )


@pytest.mark.slow
def test_wait_returns_when_all_targets_are_ready(
    enter: Enter, monkeypatch: pytest.MonkeyPatch
) -> None:
    """`wait` returns when both ports are open, although one of them opens late."""
    early = enter(Server(hang))
    late = enter(Server(hang, opened=False))

    def open_after_a_refusal(state: State) -> None:
        if state.name == "late" and late.opened_at is None:
            late.open()

    on_change(monkeypatch, open_after_a_refusal)
    outcome = wait(early.address, f"{late.address}#name=late", timeout=LIMIT)
    assert outcome
    assert outcome.ready
    assert outcome.status == 0
    assert [state.name for state in outcome.states] == [early.address, "late"]
    assert all(state.ready and state.cause is None for state in outcome.states)
    assert outcome.states[1].attempts > 1
    assert late.opened_at is not None
    assert own_threads() == [] or until_gone() == []


@pytest.mark.slow
def test_timeout_error_explains_what_blocks(enter: Enter) -> None:
    """The message of WaitTimeout contains the dependency's name and the cause.

    The exception also has the outcome as an attribute.
    """
    closed = enter(Server(hang, opened=False))
    with pytest.raises(WaitTimeout) as caught:
        wait(closed.address, timeout=2)
    error = caught.value
    assert isinstance(error, TimeoutError)
    assert isinstance(error, DependencyError)
    assert error.exit_status == 124
    assert not error.outcome
    (state,) = error.outcome.states
    assert state.cause == "refused"
    assert closed.address in str(error)
    assert "[refused]" in str(error)


@pytest.mark.slow
def test_failed_dependency_ends_the_wait(
    enter: Enter, folder: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """If a dependency can never become ready, `wait` raises an error at once.

    With `keep_waiting`, only the timeout ends the wait.
    """

    def probe(_target: Target, _attempt: Attempt) -> Verdict:
        return Verdict(Cause.FAILED, "the job failed", "look at its log", final=True)

    job = Scheme("job", Form.PATH, probe, proves="", not_proves="", example="")
    load = schemes.load
    monkeypatch.setattr(schemes, "load", lambda name: job if name == "job" else load(name))
    with pytest.raises(DependencyFailed) as caught:
        wait("job:///migrate")
    assert caught.value.exit_status == 1
    assert "the job failed [failed]" in str(caught.value)
    assert "hint: look at its log" in str(caught.value)
    with pytest.raises(WaitTimeout):
        wait("job:///migrate", timeout=0.2, keep_waiting=True)


def test_error_lists_all_errors(enter: Enter) -> None:
    """One error lists all errors, each with the number of its target. The library connects to no
    server."""
    server = enter(Server(hang))
    with pytest.raises(UsageError) as caught:
        wait(server.address, "db:0", "tpc://db:1")
    assert isinstance(caught.value, PrecheckError)
    assert not isinstance(caught.value, DependencyError)
    assert [error.place for error in caught.value.errors] == ["target 2", "target 3"]
    assert "tcp://" in caught.value.errors[1].correction
    assert server.connections == []


@pytest.mark.parametrize(
    ("targets", "options", "message"),
    [
        ((), {}, "no target"),
        (("db:1",), {"timeout": 0}, "timeout=0"),
        (("db:1",), {"interval": -1.0}, "interval=-1.0"),
        (("db:1",), {"timeout": float("nan")}, "timeout=nan"),
    ],
)
def test_impossible_arguments_are_errors(
    targets: tuple[str, ...], options: dict[str, float], message: str
) -> None:
    """`wait` requires at least one target, and durations that are greater than zero."""
    with pytest.raises(UsageError, match=message):
        wait(*targets, timeout=options.get("timeout"), interval=options.get("interval"))


def test_variable_for_a_password_must_be_set(monkeypatch: pytest.MonkeyPatch) -> None:
    """If a target's password comes from a variable that is not set, you can still parse the target.
    Only `check` and `wait` raise an error."""
    text = "mysql://app@127.0.0.1:1#password-env=DB_WORD"
    monkeypatch.delenv("DB_WORD", raising=False)
    assert str(parse(text)).endswith("#password-env=DB_WORD")
    with pytest.raises(UsageError, match="DB_WORD is not set, or empty"):
        check(text)
    monkeypatch.setenv("DB_WORD", "some-word")
    assert not check(text).ready


def test_list_is_not_a_target() -> None:
    """If you pass a list instead of several arguments, the error says so."""
    with pytest.raises(TypeError, match=r"a target must be a str, not list; .* write \*targets"):
        wait(["db:1", "db:2"])  # type: ignore[arg-type]


def test_durations_are_numbers() -> None:
    """The library accepts durations as numbers of seconds, but not as text like `30s`."""
    with pytest.raises(TypeError, match="timeout must be a number of seconds, not '30s'"):
        wait("db:1", timeout="30s")  # type: ignore[arg-type]


@pytest.mark.slow
def test_check_probes_once_and_returns_all_verdicts(enter: Enter) -> None:
    """`check` opens only one connection for each target, even if `successes` is greater than 1. It
    raises no exception if a target is not ready."""
    good = enter(Server(hang))
    bad = enter(Server(hang, opened=False))
    outcome = check(f"{good.address}#successes=3", bad.address, f"not({bad.address})")
    assert not outcome
    assert outcome.status == 1
    assert [state.ready for state in outcome.states] == [True, False, True]
    assert [state.cause for state in outcome.states] == [None, "refused", None]
    assert [state.attempts for state in outcome.states] == [1, 1, 1]
    assert all(state.retry_in is None for state in outcome.states)
    good.wait_connections(1)
    assert len(good.connections) == 1


@pytest.mark.slow
def test_results_are_immutable(enter: Enter) -> None:
    """You cannot change an outcome. Two outcomes with the same content are equal."""
    outcome = check(enter(Server(hang)).address)
    with pytest.raises(AttributeError):
        outcome.waited = 1  # type: ignore[misc]
    with pytest.raises(AttributeError):
        outcome.states[0].ready = False  # type: ignore[misc]
    verdict = outcome.states[0].verdict
    assert verdict is not None
    with pytest.raises(AttributeError):
        del verdict.seen
    assert verdict == verdict.replace()


@pytest.mark.slow
def test_wait_works_in_any_thread(enter: Enter) -> None:
    """`wait` can run in eight threads at the same time.

    Each call returns its own outcome, and leaves no thread behind.
    """
    servers = [enter(Server(hang, opened=False)) for _ in range(8)]
    outcomes: dict[str, bool] = {}

    def wait_for_server(server: Server) -> None:
        outcomes[server.address] = bool(wait(server.address, timeout=LIMIT))

    threads = [threading.Thread(target=wait_for_server, args=(server,)) for server in servers]
    for thread in threads:
        thread.start()
    for server in servers:
        server.open()
    for thread in threads:
        thread.join(LIMIT)
    assert outcomes == {server.address: True for server in servers}
    assert until_gone() == []


@pytest.mark.slow
def test_wait_changes_no_settings_of_the_process(
    enter: Enter, monkeypatch: pytest.MonkeyPatch
) -> None:
    """`wait` does not change the signal handlers, the stack size of new threads, or the switch
    interval. It does not change them for a moment either, because another thread could then restore
    the wrong value."""
    server = enter(Server(hang))
    during = []
    start = threads.spawn

    def spawn(*arguments: Any) -> threading.Thread:
        during.append(settings())
        return start(*arguments)

    def settings() -> tuple[object, ...]:
        numbers = (signal.SIGTERM, signal.SIGINT, signal.SIGHUP, signal.SIGCHLD, signal.SIGPIPE)
        handlers = tuple(signal.getsignal(number) for number in numbers)
        return *handlers, threading.stack_size(), sys.getswitchinterval()

    before = settings()
    monkeypatch.setattr(threads, "spawn", spawn)
    wait(server.address, timeout=LIMIT)
    assert set(during) == {before}
    assert settings() == before


@pytest.mark.slow
def test_interrupt_ends_a_wait(enter: Enter, monkeypatch: pytest.MonkeyPatch) -> None:
    """Ctrl-C in the main thread raises KeyboardInterrupt in `wait`, and the package's threads
    end."""
    closed = enter(Server(hang, opened=False))
    killer = threading.Timer(0.2, os.kill, [os.getpid(), signal.SIGINT])
    on_change(monkeypatch, lambda *_: killer.start())
    with pytest.raises(KeyboardInterrupt):
        wait(closed.address, timeout=LIMIT)
    killer.join()
    assert until_gone() == []


@pytest.mark.slow
def test_process_ends_while_an_attempt_is_stuck(enter: Enter) -> None:
    """A thread in the middle of an attempt does not delay the exit of the interpreter."""
    full = enter(Full())
    done = run_python(
        "import service_precheck as s, time\n"
        f"try: s.wait('{full.host}:{full.port}#attempt-timeout=1h', timeout=0.2)\n"
        "except s.WaitTimeout: print('timeout')\n"
        "print(time.monotonic())\n"
    )
    assert done.returncode == 0, done.stderr
    assert done.stdout.startswith("timeout")
    assert time.monotonic() - float(done.stdout.split()[1]) < LIMIT


@pytest.mark.slow
def test_wait_does_not_reap_children_of_the_caller(monkeypatch: pytest.MonkeyPatch) -> None:
    """`wait` leaves the caller's child processes alone, even if the caller is process 1."""
    monkeypatch.setattr(os, "getpid", lambda: 1)
    child = subprocess.Popen([sys.executable, "-c", "raise SystemExit(7)"])
    end = time.monotonic() + LIMIT
    while os.waitid(os.P_PID, child.pid, os.WEXITED | os.WNOHANG | os.WNOWAIT) is None:
        assert time.monotonic() < end
        time.sleep(0.01)
    with pytest.raises(WaitTimeout):
        wait("127.0.0.1:1", timeout=0.2)
    assert child.wait(LIMIT) == 7


@pytest.mark.slow
def test_defect_in_a_probe_is_a_verdict(
    monkeypatch: pytest.MonkeyPatch, capfd: pytest.CaptureFixture[str]
) -> None:
    """If a probe has a defect, the library raises no other exception than usual, and prints
    nothing. The verdict contains the exception's type and place. The package's threads end."""

    def probe(_target: Target, _attempt: Attempt) -> NoReturn:
        raise ZeroDivisionError

    broken = Scheme("tcp", Form.PATH, probe, proves="", not_proves="", example="")
    monkeypatch.setattr(schemes, "load", lambda _: broken)
    (state,) = check("tcp:///x").states
    assert state.cause == "local"
    assert state.verdict is not None
    assert state.verdict.seen.startswith(
        "a defect in service-precheck: ZeroDivisionError in library/test_library.py, line "
    )
    with pytest.raises(WaitTimeout, match="a defect in service-precheck"):
        wait("tcp:///x", timeout=2)
    with pytest.raises(WaitTimeout, match="a defect in service-precheck"):
        asyncio.run(wait_async("tcp:///x", timeout=2))
    assert capfd.readouterr() == ("", "")
    assert until_gone() == []


@pytest.mark.slow
def test_wait_async_does_not_block_the_event_loop(enter: Enter) -> None:
    """While `wait_async` waits, another task of the same event loop can run."""
    late = enter(Server(hang, opened=False))

    async def main() -> bool:
        turns = 0

        async def other() -> None:
            nonlocal turns
            while turns < 5:
                await asyncio.sleep(0.01)
                turns += 1
            late.open()

        outcome, _ = await asyncio.gather(wait_async(late.address, timeout=LIMIT), other())
        assert turns == 5
        return bool(outcome)

    assert asyncio.run(main())
    assert until_gone() == []


@pytest.mark.slow
def test_wait_async_raises_the_same_errors_as_wait(enter: Enter) -> None:
    """`wait_async` raises UsageError for an error, and WaitTimeout after the timeout."""
    closed = enter(Server(hang, opened=False))

    async def main() -> None:
        with pytest.raises(UsageError):
            await wait_async("db:0")
        with pytest.raises(WaitTimeout) as caught:
            await wait_async(closed.address, timeout=1)
        assert caught.value.outcome.states[0].cause == "refused"

    asyncio.run(main())


@pytest.mark.slow
def test_cancelled_task_ends_at_once() -> None:
    """A cancelled task does not wait for an attempt that is stuck.

    The attempt's thread ends later.
    """

    async def main(target: str) -> None:
        task = asyncio.create_task(wait_async(target))
        while len(own_threads()) < 2:  # noqa: ASYNC110 the start of a thread sets no event
            await asyncio.sleep(0.01)
        task.cancel()
        with pytest.raises(asyncio.CancelledError):
            await task
        # The number of the thread depends on the tests before this one.
        assert set(own_threads()) - {"precheck-gate"}

    with Full() as full:
        asyncio.run(main(f"{full.host}:{full.port}#attempt-timeout=1h"))
    # The port is closed now, so it refuses the kernel's next packet. The refusal ends the attempt.
    assert until_gone() == []


@pytest.mark.slow
def test_public_names_exist_for_type_checkers_too() -> None:
    """The package defines each name in `__all__`. Type checkers can find these names too."""
    for name in service_precheck.__all__:
        assert getattr(service_precheck, name).__module__.startswith("service_precheck")
    imported = {
        alias.name
        for node in ast.walk(ast.parse((SOURCE / "service_precheck/__init__.py").read_text()))
        if isinstance(node, ast.ImportFrom) and str(node.module).startswith("service_precheck")
        for alias in node.names
    }
    assert imported == set(service_precheck.__all__)
    code = "import service_precheck; print(*dir(service_precheck))"
    fresh = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, check=True)
    assert set(service_precheck.__all__) <= set(fresh.stdout.split())
    with pytest.raises(AttributeError, match="no attribute 'nonsense'"):
        service_precheck.nonsense  # type: ignore[attr-defined]  # noqa: B018


@pytest.mark.slow
def test_no_thread_is_left_when_the_interpreter_ends(enter: Enter) -> None:
    """When the interpreter exits, the package's threads end before OpenSSL frees its memory,
    because they may still be using TLS."""
    silent = enter(Server(hang))
    target = f"https://{silent.address}#attempt-timeout=200ms"
    done = run_python(
        "import atexit, os, service_precheck\n"
        # The interpreter calls this function last, because it is registered first.
        "@atexit.register\n"
        "def left():\n"
        "    print(len(os.listdir('/proc/self/task')))\n"
        "import service_precheck.library as library; library.EXIT_TIMEOUT_SECONDS = 30\n"
        f"service_precheck.check(*('{target}#name=%d' % n for n in range(50)))\n"
    )
    assert done.returncode == 0, done.stderr
    assert done.stdout.splitlines() == ["1"]


def test_a_target_of_another_type_is_not_shown() -> None:
    """Applications keep their URLs in objects, such as Pydantic's `PostgresDsn`.

    These contain the password.
    """
    with pytest.raises(TypeError) as caught:
        wait(urlsplit("postgresql://app:hunter22@db/shop"))  # type: ignore[arg-type]
    assert str(caught.value) == "a target must be a str, not SplitResult; convert it to a str"


@pytest.mark.slow
def test_errors_and_results_can_be_pickled_and_copied() -> None:
    """A pool of processes sends them to its parent. The pickle contains no secret."""
    target = "redis://:hunter22@127.0.0.1:1"
    with pytest.raises(WaitTimeout) as timeout:
        wait(f"any({target}, file:///none)", timeout=0.2)
    with pytest.raises(UsageError) as found:
        wait(f"{target}#rol=primary")
    for error in (timeout.value, DependencyFailed(check(target)), found.value):
        error.add_note("a note")
        pickled = pickle.dumps(error)
        assert b"hunter22" not in pickled
        for twin in (pickle.loads(pickled), copy.copy(error), copy.deepcopy(error)):
            assert (type(twin), str(twin), vars(twin)) == (type(error), str(error), vars(error))


@pytest.mark.parametrize(
    "target",
    [
        "postgresql://app:***@db/shop",
        "postgresql+psycopg://app:***@db/shop",
        "host=db user=app password=***",
        "any(redis://:***@cache, db:5432)",
    ],
)
def test_a_masked_password_is_an_error(target: str) -> None:
    """SQLAlchemy's `str(url)` and our own messages show this mask.

    Tools that probe nothing still read it.
    """
    with pytest.raises(
        UsageError, match=r"probably masked.*render_as_string\(hide_password=False\)"
    ):
        check(target)
    parse(target)


def test_a_url_of_sqlalchemy() -> None:
    """The advice must not lead to a masked password."""
    with pytest.raises(TypeError, match="render_as_string"):
        check(SimpleNamespace(render_as_string=str))  # type: ignore[arg-type]


@pytest.mark.slow
def test_a_state_is_true_only_if_it_is_ready() -> None:
    """`all(outcome.states)` notices a target that is not ready.

    Its verdict is still true, unlike None.
    """
    states = check("exec:///bin/true", "exec:///bin/false").states
    assert [bool(state) for state in states] == [True, False]
    assert all(state.verdict for state in states)


@pytest.mark.slow
@pytest.mark.parametrize("preload", ["", "import service_precheck.library"], ids=["late", "early"])
def test_wait_lets_other_greenlets_run(preload: str, tmp_path: Path) -> None:
    """With gevent, `wait` does not block the greenlet that makes its target ready."""
    done = run_python(
        f"{preload}\n"
        "from gevent import monkey; monkey.patch_all()\n"
        "import gevent, os, service_precheck\n"
        f"gevent.spawn_later(0.3, os.mkdir, '{tmp_path}/ready')\n"
        f"targets = 'exec:///bin/ls#arg={tmp_path}/ready', 'not(127.0.0.1:1)'\n"
        "service_precheck.wait(*targets, timeout=30)\n"
        f"assert os.path.exists('{tmp_path}/ready')\n"
    )
    assert (done.returncode, done.stderr) == (0, "")


@pytest.mark.slow
def test_notes_are_in_the_log(caplog: pytest.LogCaptureFixture) -> None:
    """The application learns about a parameter that the gate ignores."""
    with pytest.raises(WaitTimeout):
        wait("redis://127.0.0.1:1?magic=1#name=cache", timeout=0.01)
    assert caplog.messages == ["cache: the gate does not know ?magic=, and ignores it"]


def test_both_forms_start_without_a_variable() -> None:
    """With `#on-timeout=start`, a missing variable does not stop `wait` or `wait_async`."""
    target = "env(NO_SUCH_URL)#timeout=1h#on-timeout=start"
    for outcome in (wait(target), asyncio.run(wait_async(target))):
        assert outcome.ready
        assert len(outcome.started_without) == 1
