"""Tests for running programs: their output, limits, measurements and signals.

No program outlives its test.
"""

import contextlib
import os
import signal
import subprocess
import sys
import time
from collections.abc import Callable
from pathlib import Path

import pytest

from harness.daemon import Daemon
from harness.limits import PID1, Cgroup
from harness.process import Gate, need, need_cached, need_root
from tools import cgroups
from tools.servers.paths import link

pytestmark = pytest.mark.slow

PYTHON = [sys.executable, "-I", "-S", "-c"]
WAITER = ["/bin/sh", "-c", 'trap "exit 7" TERM; echo up; while :; do sleep 0.01; done']


@pytest.mark.system
def test_a_cached_program(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """A test finds a program that `tools.servers` has installed.

    Until then, it names the command.
    """
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path))
    with pytest.raises(pytest.skip.Exception, match=r"python -m tools\.install base services"):
        need_cached("server")
    link("server", Path(sys.executable))
    assert Path(need_cached("server")).samefile(sys.executable)


def test_a_fast_test_needs_nothing() -> None:
    """A fast test can use neither root nor a program that only happens to be installed."""
    with pytest.raises(pytest.fail.Exception, match="needs sh; mark it"):
        need("sh", "util-linux")
    with pytest.raises(pytest.fail.Exception, match="needs root; mark it"):
        need_root("a namespace")


@pytest.mark.system
def test_a_package_of_another_suite() -> None:
    """A system test can use only the packages that its suite installs."""
    with pytest.raises(pytest.fail.Exception, match="does not install redis-server; move"):
        need("sh", "redis-server")
    assert Path(need("sh", "util-linux")).name == "sh"


def test_output_and_exit_status() -> None:
    """The result contains the exit status, standard output and standard error."""
    with Gate(command=["/bin/sh", "-c", "echo out; echo err >&2; exit 3"]) as gate:
        done = gate.wait()
    assert (done.status, done.stdout, done.stderr) == (3, "out\n", "err\n")


def test_environment() -> None:
    """A program gets only PATH, LANG and the variables that the test sets."""
    with Gate(command=["env"], env={"A": "b"}) as gate:
        names = {line.partition("=")[0] for line in gate.wait().stdout.splitlines()}
    assert names - {name for name in os.environ if "COVERAGE" in name} == {"PATH", "LANG", "A"}


def test_signals() -> None:
    """A program can handle SIGTERM and choose its own exit status.

    If SIGTERM kills the program, the exit status is 143, as in a shell.
    """
    with Gate(command=WAITER) as gate:
        gate.wait_output("up")
        assert signal.SIGTERM in gate.signals("SigCgt")
        gate.signal(signal.SIGTERM)
        assert gate.wait().status == 7
    with Gate(command=["sleep", "1000"]) as gate:
        gate.signal(signal.SIGTERM)
        assert gate.wait().status == 143


def test_no_process_is_left() -> None:
    """When the `with` block ends, the program and its children end too, even after an error."""
    with pytest.raises(ZeroDivisionError), Gate(command=WAITER) as gate:
        gate.wait_output("up")
        raise ZeroDivisionError
    assert not gate.running()
    with pytest.raises(ProcessLookupError):
        while (
            time.monotonic() < gate.started_at + 30
        ):  # Process 1 may need a moment to reap the processes.
            os.killpg(gate.pid, 0)


def test_inherited_signals_and_descriptors() -> None:
    """A program starts without ignored or blocked signals. Only its standard streams are open."""
    for metered in (False, True):
        with Gate(command=["sleep", "1000"], metered=metered) as gate:
            # Wait until the program sleeps. Before that, it opens libraries and locale files.
            while gate.status_line("Name") != "sleep" or gate.status_line("State")[0] != "S":
                time.sleep(0.001)
            assert set(gate.fds()) == {0, 1, 2}
            assert gate.signals("SigIgn") == gate.signals("SigBlk") == set()
            assert gate.threads() == ["sleep"]


def test_standard_input() -> None:
    """A test can write to the program's standard input."""
    with Gate(command=["cat"], stdin=subprocess.PIPE) as gate:
        gate.stdin.write(b"hello")
        gate.stdin.close()
        assert gate.wait().stdout == "hello"


def test_terminal() -> None:
    """With `tty`, standard output and standard error are a terminal of the given size."""
    script = "import os, sys; print(os.get_terminal_size(1), sys.stderr.isatty())"
    with Gate(script, command=PYTHON, tty=(50, 10)) as gate:
        assert "columns=50, lines=10) True" in gate.wait().stdout


def test_metering() -> None:
    """The measured memory and CPU time are those of the program alone, without those of the
    tests."""
    measured = {}
    for name, script in {
        "small": "pass",
        "large": "b'x' * (64 << 20)",
        "busy": "import time\nwhile time.process_time() < 0.3: pass",
    }.items():
        with Gate(script, command=PYTHON, metered=True) as gate:
            measured[name] = gate.wait()
    assert measured["small"].status == 0
    assert 1 << 20 < measured["small"].peak < 32 << 20
    assert measured["large"].peak > 64 << 20
    assert measured["busy"].cpu >= 0.3 > measured["small"].cpu
    with Gate(command=["/bin/true"], metered=True) as gate:
        assert gate.wait().peak < measured["small"].peak


def test_metering_keeps_the_exit_status() -> None:
    """With `metered=True`, the exit status is still that of the program, even after a signal."""
    with Gate("raise SystemExit(5)", command=PYTHON, metered=True) as gate:
        assert gate.wait().status == 5
    with Gate(command=["sleep", "1000"], metered=True) as gate:
        gate.signal(signal.SIGKILL)
        assert gate.wait().status == 137


@pytest.mark.system
def test_another_user() -> None:
    """A program can run as a user who is not in the passwd file."""
    with Gate(command=["id", "-u"], user=54321) as gate:
        assert gate.wait().stdout == "54321\n"


@pytest.mark.system
def test_pid_1() -> None:
    """If the program is process 1, the kernel ignores SIGTERM, unless the program handles the
    signal."""
    with Gate(command=["sleep", "1000"], inside=[PID1]) as gate:
        assert gate.status_line("NSpid").split()[-1] == "1"
        while gate.status_line("Name") != "sleep":
            time.sleep(0.001)
        assert gate.signals("SigBlk") == set()
        gate.signal(signal.SIGTERM)
        with pytest.raises(AssertionError, match="still runs"):
            gate.wait(0.2)
    with Gate(command=WAITER, inside=[PID1]) as gate:
        gate.wait_output("up")
        gate.signal(signal.SIGTERM)
        assert gate.wait().status == 7


@pytest.mark.system
def test_memory_limit() -> None:
    """The kernel kills a program that exceeds its memory limit, but not one that stays below it."""
    for size, status in ((4 << 20, 0), (64 << 20, 137)):
        with Cgroup(memory=32 << 20) as group:
            with Gate(f"b'x' * {size}", command=PYTHON, inside=[group]) as gate:
                assert gate.wait().status == status
            assert group.peak >= min(size, 32 << 20)
        assert not any(folder.exists() for folder in group.folders)


@pytest.mark.system
def test_cpu_limit() -> None:
    """With a tenth of a CPU, a busy program takes about ten times as long."""
    script = "import time\nwhile time.process_time() < 0.1: pass"
    with Cgroup(cpu=0.1) as group, Gate(script, command=PYTHON, inside=[group]) as gate:
        assert gate.wait().seconds > 0.4
        assert cgroups.cpu_statistics(group.name)["nr_throttled"] > 0


@pytest.mark.system
def test_process_limit() -> None:
    """When a program has as many threads as its cgroup allows, it cannot start another one."""
    script = "import _thread, time\nfor _ in range(9): _thread.start_new_thread(time.sleep, (9,))"
    with Cgroup(pids=4) as group, Gate(script, command=PYTHON, inside=[group]) as gate:
        done = gate.wait()
    assert done.status == 1
    assert "can't start new thread" in done.stderr


def test_daemon() -> None:
    """A test can read a daemon's log, and stop and restart the daemon.

    If the daemon ends on its own, `wait_until` fails.
    """
    with Daemon("/bin/sh", "-c", "echo hello; exec sleep 1000") as daemon:
        daemon.wait_until(lambda: "hello" in daemon.log)
        daemon.stop()
        daemon.start()
        daemon.wait_until(lambda: daemon.log.count("hello") == 2)
    with Daemon("/bin/sh", "-c", "echo broken; exit 9") as daemon:
        with pytest.raises(AssertionError, match="ended with status 9"):
            daemon.wait_until(lambda: False)


def test_a_daemon_ends_with_a_killed_test_run() -> None:
    """This also applies to a server that loses its death signal, as it does when it changes its
    user."""
    script = (
        "import time\n"
        "from harness.daemon import Daemon\n"
        "words = ('setpriv', '--pdeathsig', 'clear', 'sh', '-c', 'echo $$; exec sleep 60')\n"
        "with Daemon(*words) as daemon:\n"
        "    daemon.wait_until(lambda: daemon.log)\n"
        "    print(daemon.log, flush=True)\n"
        "    time.sleep(60)"
    )
    root = Path(__file__).parents[2]
    with subprocess.Popen([sys.executable, "-c", script], cwd=root, stdout=subprocess.PIPE) as run:
        assert run.stdout is not None
        stat = Path(f"/proc/{int(run.stdout.readline())}/stat")
        run.kill()
    end = time.monotonic() + 20
    with contextlib.suppress(FileNotFoundError, ProcessLookupError):
        while stat.read_text().split()[2] != "Z":
            assert time.monotonic() < end, "the server is still running"
            time.sleep(0.01)


def test_fixtures(gate: Callable[..., Gate], folder: Path) -> None:
    """The fixture `gate` starts a program.

    The path in `folder` is short enough for Unix sockets.
    """
    started = gate(command=WAITER, cwd=folder)
    started.wait_output("up")
    assert started.proc("cwd").readlink() == folder.resolve()
    assert len(str(folder / "some-longer-name.sock")) < 80


@pytest.mark.parametrize("metered", [False, True])
def test_programs_end_with_killed_tests(metered: bool) -> None:
    """If the tests are killed, the kernel also kills the programs that they started."""
    script = (
        "import os, signal\nfrom harness.process import Gate\n"
        f"gate = Gate(command=['sleep', '1000'], metered={metered}).__enter__()\n"
        # Wait until setpriv has set the signal and replaced itself with the program.
        "while gate.status_line('Name') != 'sleep': pass\n"
        "print(gate.pid, flush=True)\nos.kill(os.getpid(), signal.SIGKILL)"
    )
    env = {"PYTHONPATH": os.pathsep.join(sys.path)}
    with Gate(command=[sys.executable, "-c", script], env=env) as tests:
        done = tests.wait()
    assert done.status == 137
    stat = Path(f"/proc/{int(done.stdout)}/stat")
    # Process 1 may not have reaped the program yet.
    with contextlib.suppress(FileNotFoundError, ProcessLookupError):
        while ") Z " not in stat.read_text():
            assert time.monotonic() < tests.started_at + 30
            time.sleep(0.01)
