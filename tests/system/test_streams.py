"""Tests for output that the gate cannot write.

Such a problem never changes the exit status, and never delays the gate.
"""

import os
import subprocess
import time
from collections.abc import Callable, Iterator
from itertools import pairwise
from pathlib import Path

import pytest

from harness.lateness import as_if_punctual
from harness.process import GATE, Gate, run
from harness.sockets import Server, hang
from service_precheck.core.causes import Cause
from service_precheck.core.verdict import Verdict
from service_precheck.report.termination import MAX_LOG_BYTES, UPDATE_SECONDS, TerminationLog
from tests.engine.simulated import DOWN, UP, Simulation

pytestmark = pytest.mark.slow

OUTPUTS = (["--output=plain", "-v"], ["--output=json", "-v"], ["--output=live"])


def full_pipe() -> int:
    reading, writing = os.pipe()
    os.set_blocking(writing, False)
    try:
        while True:
            os.write(writing, b"x" * 4096)
    except BlockingIOError:
        os.set_blocking(writing, True)
    os.set_inheritable(reading, False)
    _open.append(reading)
    return writing


def broken_pipe() -> int:
    reading, writing = os.pipe()
    os.close(reading)
    return writing


def full_device() -> int:
    return os.open("/dev/full", os.O_WRONLY)


def read_only() -> int:
    return os.open("/dev/null", os.O_RDONLY)


_open: list[int] = []


@pytest.fixture(autouse=True)
def pipes() -> Iterator[None]:
    """Close the test's descriptors after the test."""
    yield
    while _open:
        os.close(_open.pop())


@pytest.mark.parametrize("output", OUTPUTS, ids=" ".join)
@pytest.mark.parametrize("make", [full_pipe, broken_pipe, full_device, read_only])
def test_unwritable_output(make: Callable[[], int], output: list[str]) -> None:
    """The exit status stays right if the output goes to a full or broken pipe, a full disk, or a
    read-only descriptor."""
    stream = make()
    _open.append(stream)
    for arguments, status in (
        (["localhost", "--", "sh", "-c", "exit 7"], 7),
        (["127.0.0.1:1", "--timeout=100ms"], 124),
    ):
        words = [*output, *arguments]
        done = run(*words, stdout=stream, stderr=stream)
        assert done.status == status, words
        assert done.seconds < 20


@pytest.mark.parametrize("closed", [">&-", "2>&-", "<&- >&- 2>&-"])
@pytest.mark.parametrize("output", OUTPUTS, ids=" ".join)
def test_closed_streams(closed: str, output: list[str]) -> None:
    """If a standard stream is closed when the gate starts, no socket may get its descriptor number.
    Otherwise a server would receive the gate's output."""
    received = []
    with Server(hang) as server:
        for arguments, status in (
            ([f"tcp://127.0.0.1:{server.port}#expect=x", "localhost", "--timeout=300ms"], 124),
            (["localhost"], 0),
        ):
            words = [*GATE, *output, *arguments]
            done = run(command=["sh", "-c", f'exec "$@" {closed}', "sh", *words])
            assert done.status == status, done.stderr
        received = [bytes(connection.received) for connection in server.connections]
    assert not any(received)


@pytest.mark.parametrize(("argument", "status"), [("--help", 0), ("htp://x", 2)])
def test_help_and_errors_without_output(argument: str, status: int) -> None:
    """The exit status stays right if nobody can read the help or an error."""
    for make in (full_pipe, broken_pipe, full_device):
        _open.append(stream := make())
        assert run(argument, stdout=stream, stderr=stream).status == status
    assert run(argument, command=["sh", "-c", 'exec "$@" >&- 2>&-', "sh", *GATE]).status == status


def test_closed_streams_stay_closed_for_the_command() -> None:
    """If standard output is closed for the gate, it is also closed for the command."""
    look = "[ -e /proc/$$/fd/1 ] || echo closed >&2"
    words = [*GATE, "-q", "localhost", "--", "bash", "-c", look]
    done = run(command=["sh", "-c", 'exec "$@" >&-', "sh", *words])
    assert done.stderr == "closed\n"


def test_json_lines_are_complete(tmp_path: Path) -> None:
    """If the reader is slow, the gate skips whole lines, so that each line is a complete JSON
    object."""
    reading, writing = os.pipe()
    with Gate(
        "127.0.0.1:1", "--interval=25ms", "-v", "--output=json", "--timeout=1500ms", stdout=writing
    ) as gate:
        done = gate.wait()
    os.close(writing)
    with os.fdopen(reading, "rb") as pipe:
        data = pipe.read()
    assert done.status == 124
    assert all(line.startswith(b"{") and line.endswith(b"}") for line in data.splitlines())


@pytest.fixture
def log(tmp_path: Path) -> Path:
    """Return the path of an empty termination log, like the one that the kubelet creates."""
    path = tmp_path / "termination-log"
    path.touch()
    return path


def test_the_termination_log_names_the_cause(log: Path) -> None:
    """While the gate waits, the termination log shows what is not ready.

    In the end, it shows how the gate ended.
    """
    with Gate("127.0.0.1:1#name=database", f"--termination-log={log}") as gate:
        gate.wait_output("[refused]")
        end = time.monotonic() + 10
        while "database" not in log.read_text() and time.monotonic() < end:
            time.sleep(0.01)
        assert "refused the connection [refused]" in log.read_text()
        gate.signal(9)
        gate.wait()
    assert "database" in log.read_text()
    run("127.0.0.1:1#name=database", "--timeout=200ms", f"--termination-log={log}")
    assert as_if_punctual(log.read_text(), 0.2).startswith("gave up after 0.2 s")


def test_the_termination_log_keeps_the_result(log: Path) -> None:
    """The result replaces the text of an earlier run."""
    log.write_text("from an earlier run")
    assert run("localhost", f"--termination-log={log}").status == 0
    assert log.read_text().startswith("open ")
    assert log.read_text().endswith(": localhost is ready")


def test_the_termination_log_contains_errors(log: Path) -> None:
    """The termination log contains messages about invalid targets, so that the pod's status shows
    them."""
    assert run("htp://x", "--termination-log", str(log)).status == 2
    assert "write http://" in log.read_text()
    log.write_text("")
    assert run("htp://x", env={"PRECHECK_TERMINATION_LOG": str(log)}).status == 2
    assert "write http://" in log.read_text()


def test_the_termination_log_has_at_most_one_kibibyte(log: Path) -> None:
    """The termination log has at most 1 KiB, even if a hundred dependencies are not ready."""
    names = [f"127.0.0.1:1#name=dependency-number-{n}-\u00fc" for n in range(100)]
    assert run(*names, "--timeout=300ms", f"--termination-log={log}").status == 124
    data = log.read_bytes()
    assert 900 < len(data) <= MAX_LOG_BYTES
    data.decode()


def test_an_unwritable_termination_log(tmp_path: Path) -> None:
    """The exit status stays the same if the termination log is full, read-only, missing, a folder
    or a pipe."""
    fifo = tmp_path / "fifo"
    os.mkfifo(fifo)
    missing = tmp_path / "missing"
    for path in ("/dev/full", "/proc/version", str(missing), str(tmp_path), str(fifo), "/a/b/c"):
        assert run("localhost", f"--termination-log={path}").status == 0, path
        arguments = ["127.0.0.1:1", "--timeout=200ms", f"--termination-log={path}"]
        assert run(*arguments).status == 124, path
        assert run("htp://x", f"--termination-log={path}").status == 2, path
    assert not missing.exists()


def test_the_termination_log_is_rarely_rewritten(
    log: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The gate writes the termination log at most every ten seconds, even if the cause changes five
    times a second. It does not write the same text again, as after 20 s."""
    written: list[float] = []
    with Simulation() as sim:
        report = TerminationLog(str(log))
        monkeypatch.setattr(
            TerminationLog,
            "write",
            lambda self, text: written.append(sim.now - sim.begun),
        )
        refused, timeout = DOWN, Verdict(Cause.CONNECT_TIMEOUT, "no answer")
        at_updates = (refused, timeout, timeout, refused, timeout, refused, refused)

        def flapping(since: float) -> Verdict:
            if 2 < since % UPDATE_SECONDS < 8:
                return refused if int(since * 5) % 2 else timeout
            return at_updates[round(since / UPDATE_SECONDS)]

        sim.script("a", flapping)
        sim.returns("b", UP)
        sim.record = report  # type: ignore[assignment]
        sim.run("x://a", "x://b", timeout=55.0, interval=0.1)
    *changes, _last = written
    assert len(changes) == 5
    assert all(b - a >= UPDATE_SECONDS for a, b in pairwise(changes))


def test_closed_standard_input() -> None:
    """If standard input is closed, `--from -` leads to an error message, not to a crash."""
    words = [*GATE, "--from", "-"]
    done = run(command=["sh", "-c", 'exec "$@" <&-', "sh", *words])
    assert done.status == 2
    assert "standard input" in done.stderr or "Bad file" in done.stderr


def test_a_reader_that_stops_early() -> None:
    """The exit status stays right if the reader closes the pipe early, as in
    `service-precheck ... | head -1`."""
    with Gate(
        "127.0.0.1:1", "--interval=25ms", "-v", "--timeout=600ms", stderr=subprocess.PIPE
    ) as gate:
        gate.wait_output("(attempt 1)")
        assert gate.wait().status == 124
    script = '"$@" 2>&1 >/dev/null | head -1 >/dev/null; echo "${PIPESTATUS[0]}"'
    words = [*GATE, "127.0.0.1:1", "--interval=25ms", "-v", "--timeout=600ms"]
    done = run(command=["bash", "-c", script, "bash", *words])
    assert done.stdout == "124\n"
    with Server(hang) as server:
        words = [*GATE, f"127.0.0.1:{server.port}", "-v"]
        assert run(command=["bash", "-c", script, "bash", *words]).stdout == "0\n"
