"""Tests for signals.

A signal ends the gate soon, whatever the gate is doing, even if it is process 1.

The tests send signals at random moments. The gate gets five seconds to end, since the machine may
be busy. That is less than the 20 s for which a C library waits for a silent DNS server.
"""

import os
import random
import signal
import subprocess
import sys
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack, suppress
from pathlib import Path

import pytest

from harness.limits import PID1
from harness.names import Reply, ScriptedDNS
from harness.netns import Etc, NetworkNamespace, resolv_conf
from harness.process import Gate, Wrapper, run
from harness.recording import all_recordings, play
from harness.sockets import Connection, Full, Server, hang
from harness.suspending import count_hanging_gates, suspend_a_monitor
from harness.tls import Authority
from tests.system.observing import SOON

pytestmark = pytest.mark.slow

MOMENTS = 3
SIGNALS = [
    pytest.param(signal.SIGTERM, 143, id="SIGTERM"),
    pytest.param(signal.SIGINT, 130, id="SIGINT"),
]

Start = Callable[[ExitStack], Gate]


def waiting(arguments: list[str], **options: object) -> Start:
    """Return a function that starts a gate with these arguments. The gate never ends on its own."""
    return lambda stack: stack.enter_context(Gate(*arguments, **options))  # type: ignore[arg-type]


def stuck_pipe() -> int:
    """Return the writing end of a full pipe that nobody reads."""
    reading, writing = os.pipe()
    os.set_blocking(writing, False)
    try:
        while True:
            os.write(writing, b"x" * 4096)
    except BlockingIOError:
        pass
    os.set_blocking(writing, True)
    # Keep the reading end open. Otherwise a write would fail instead of blocking.
    _open.append(reading)
    return writing


_open: list[int] = []


@pytest.fixture(autouse=True)
def pipes() -> Iterator[None]:
    """Close the pipes of `stuck_pipe` after the test."""
    yield
    while _open:
        os.close(_open.pop())


def never_ending_input(stack: ExitStack) -> Gate:
    return stack.enter_context(Gate("--from", "-", stdin=subprocess.PIPE))


def busy_parsing(stack: ExitStack) -> Gate:
    folder = stack.enter_context(Targets())
    return stack.enter_context(Gate("--from", str(folder / "targets"), "--output=json"))


class Targets:
    """A folder with as many targets as the gate accepts. None of them is ever ready."""

    def __enter__(self) -> Path:
        self.folder = Path(f"/tmp/precheck-targets-{os.getpid()}-{random.getrandbits(32):x}")
        self.folder.mkdir()
        lines = (f"tcp://127.0.0.1:1#name=n{n}#expect=x\n" for n in range(9000))
        (self.folder / "targets").write_text("".join(lines))
        return self.folder

    def __exit__(self, *_: object) -> None:
        (self.folder / "targets").unlink()
        self.folder.rmdir()


def silent_resolver(stack: ExitStack) -> Gate:
    names = stack.enter_context(ScriptedDNS())
    names.script("*", Reply(silent=True))
    return stack.enter_context(Gate(f"dns://db.shop#server=127.0.0.1:{names.port}"))


def silent_host(stack: ExitStack) -> Gate:
    full = stack.enter_context(Full())
    return stack.enter_context(Gate(f"127.0.0.1:{full.port}"))


def hanging(target: str) -> Start:
    def start(stack: ExitStack) -> Gate:
        server = stack.enter_context(Server(hang))
        return stack.enter_context(Gate(target.format(port=server.port)))

    return start


def running_child(stack: ExitStack) -> Gate:
    return stack.enter_context(Gate("exec:///bin/sleep#arg=1000#attempt-timeout=200ms"))


def stuck_output(stream: str, *arguments: str) -> Start:
    def start(stack: ExitStack) -> Gate:
        writing = stuck_pipe()
        _open.append(writing)
        options = {stream: writing}
        return stack.enter_context(Gate("127.0.0.1:1", *arguments, **options))  # type: ignore[arg-type]

    return start


PHASES: dict[str, Start] = {
    "reading targets": never_ending_input,
    "parsing": busy_parsing,
    "resolving": silent_resolver,
    "connecting": silent_host,
    "TLS handshake": hanging("tls://127.0.0.1:{port}"),
    "reading": hanging("http://127.0.0.1:{port}/"),
    "awaiting a banner": hanging("tcp://127.0.0.1:{port}#expect=SSH"),
    "running a child": running_child,
    "between attempts": waiting(["127.0.0.1:1", "--interval=10s"]),
    "printing to a stuck stderr": stuck_output("stderr", "-v"),
    "printing to a stuck stdout": stuck_output("stdout", "-v", "--output=json"),
}


def await_handlers(gate: Gate) -> None:
    """Wait until the gate handles signals.

    Until then, SIGINT ends the Python interpreter with status 1.
    """
    end = time.monotonic() + 30
    while not {signal.SIGTERM, signal.SIGINT, signal.SIGHUP, signal.SIGQUIT} <= gate.signals(
        "SigCgt"
    ):
        assert time.monotonic() < end
        time.sleep(0.001)


@pytest.mark.parametrize(("number", "status"), SIGNALS)
@pytest.mark.parametrize("phase", PHASES)
def test_a_signal_at_any_moment(phase: str, number: int, status: int) -> None:
    """A signal ends the gate, whatever it is doing. The test sends the signal at random moments in
    each phase. SIGTERM works even while the Python interpreter starts."""
    with ExitStack() as stack:
        gates = [PHASES[phase](stack) for _ in range(MOMENTS)]
        now = time.monotonic()
        due = sorted(((now + random.uniform(0.0, 0.8), gate) for gate in gates), key=lambda d: d[0])
        for moment, gate in due:
            time.sleep(max(0.0, moment - time.monotonic()))
            if number != signal.SIGTERM:
                await_handlers(gate)
            gate.signal(number)
        for _, gate in due:
            assert gate.wait(SOON).status == status


@pytest.mark.parametrize(("number", "status"), SIGNALS)
def test_a_signal_while_services_are_probed(number: int, status: int, authority: Authority) -> None:
    """A signal ends the gate during slow exchanges in all protocols."""
    with ExitStack() as stack:
        silent = stack.enter_context(Server(hang))
        targets = [
            stack.enter_context(play(recording, authority, every=0.02))
            for recording in all_recordings()
        ]
        # The gate starts the attempts in order.
        gate = stack.enter_context(Gate(*targets, f"{silent.address}#expect=x"))
        silent.wait_connections(1)
        time.sleep(random.uniform(0.0, 0.5))
        gate.signal(number)
        assert gate.wait(SOON).status == status


@pytest.mark.system
@pytest.mark.parametrize(("number", "status"), SIGNALS)
@pytest.mark.parametrize("phase", ["reading targets", "connecting", "running a child"])
def test_a_signal_for_process_1(phase: str, number: int, status: int) -> None:
    """If the gate is process 1, the kernel drops all signals until the gate handles them.

    After that, a signal ends the gate.
    """
    plain = Gate.__init__

    def inside(self: Gate, *arguments: str, **options: object) -> None:
        plain(self, *arguments, inside=[PID1], **options)  # type: ignore[arg-type]

    with pytest.MonkeyPatch.context() as patch, ExitStack() as stack:
        patch.setattr(Gate, "__init__", inside)
        gates = [PHASES[phase](stack) for _ in range(3)]
        for gate, wait in zip(gates, (0.0, 0.02, 0.3), strict=True):
            await_handlers(gate)
            time.sleep(random.uniform(wait / 2, wait))
            gate.signal(number)
            assert gate.wait(SOON).status == status


@pytest.mark.system
def test_sigquit_for_process_1() -> None:
    """SIGQUIT ends the gate, because it is the stop signal of the images of nginx and php-fpm."""
    with Gate("127.0.0.1:1", inside=[PID1]) as gate:
        gate.wait_output("[refused]")
        gate.signal(signal.SIGQUIT)
        done = gate.wait(SOON)
    assert done.status == 131
    assert "ended by SIGQUIT" in done.stderr


@pytest.mark.system
def test_a_signal_while_dns_is_silent(netns: NetworkNamespace) -> None:
    """A signal ends the gate while it waits for a DNS server that a network policy may block."""
    netns.drop("10.53.0.2")
    with Etc(resolv_conf("10.53.0.2")) as etc:
        inside: list[Wrapper] = [netns, etc]
        for moment in (0.05, 0.5, 1.5):
            with Gate("db.shop", "db.shop:3306", inside=inside) as gate:
                while "service_precheck" not in gate.proc("cmdline").read_text():
                    time.sleep(0.001)
                time.sleep(moment)
                gate.signal(signal.SIGTERM)
                assert gate.wait(SOON).status == 143


def alive(group: int) -> bool:
    """Return True if any process of the group is running."""
    for path in Path("/proc").glob("[0-9]*/stat"):
        try:
            state, _, its_group = path.read_text().rpartition(")")[2].split()[:3]
        except OSError:
            continue
        if int(its_group) == group and state not in "ZX":
            return True
    return False


@pytest.mark.parametrize(("number", "status"), SIGNALS)
def test_commands_end_with_the_gate(number: int, status: int, tmp_path: Path) -> None:
    """When a signal ends the gate, the gate kills the programs of `exec` targets and their
    children."""
    script = f"echo > {tmp_path}/$$; sleep 1000 & sleep 1000 & wait"
    target = f"exec:///bin/sh#arg=-c#arg={script}#attempt-timeout=100ms"
    with ExitStack() as stack:
        gates = [stack.enter_context(Gate(target)) for _ in range(3)]
        while not any(tmp_path.iterdir()):
            time.sleep(0.01)
        for gate in gates:
            await_handlers(gate)
            time.sleep(random.uniform(0.0, 0.15))
            gate.signal(number)
        for gate in gates:
            assert gate.wait(SOON).status == status
    # A program that started at the last moment has written its file by now.
    time.sleep(0.3)
    groups = [int(path.name) for path in tmp_path.iterdir()]
    assert groups
    assert not any(map(alive, groups))


def started(gate: Gate) -> bool:
    """Return True if one of the gate's threads has a child process."""
    with suppress(OSError):
        for thread in os.listdir(f"/proc/{gate.pid}/task"):
            with open(f"/proc/{gate.pid}/task/{thread}/children", "rb") as children:
                if children.read():
                    return True
    return False


def processes_of(program: Path) -> list[int]:
    found = []
    for process in Path("/proc").glob("[0-9]*/cmdline"):
        with suppress(OSError):
            if process.read_bytes().startswith(bytes(program)):
                found.append(int(process.parent.name))
    return found


def test_a_starting_command_ends_with_the_gate(tmp_path: Path) -> None:
    """If a signal arrives while the gate starts the program of an `exec` target, this program ends
    too."""
    program = tmp_path / "slow-to-leave"
    program.symlink_to("/bin/sleep")
    for _ in range(3):
        with Gate(f"exec://{program}#arg=1000") as gate:
            # Check without a pause, because the start takes less than a millisecond.
            until = time.monotonic() + SOON
            while not started(gate):
                assert time.monotonic() < until
            gate.signal(signal.SIGTERM)
            assert gate.wait(SOON).status == 143
    # A killed process ends only when it next gets a CPU.
    until = time.monotonic() + SOON
    while (left := processes_of(program)) and time.monotonic() < until:
        time.sleep(0.01)
    for number in left:
        os.kill(number, signal.SIGKILL)
    assert not left


def test_exit_statuses() -> None:
    """After a signal, the exit status is 128 plus the signal's number. The last line of the output
    names the signal and the target that was not ready."""
    for number, status in ((signal.SIGTERM, 143), (signal.SIGINT, 130), (signal.SIGHUP, 129)):
        with Gate("127.0.0.1:1#name=database") as gate:
            gate.wait_output("[refused]")
            gate.signal(number)
            done = gate.wait(SOON)
        assert done.status == status
        last = done.stderr.splitlines()[-1]
        assert signal.Signals(number).name in last
        assert "database" in last


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGHUP])
def test_ignored_signals_stay_ignored(number: int) -> None:
    """If the gate's parent ignores a signal, the gate ignores it too.

    Examples are nohup, and a shell that starts a background job.
    """
    name = signal.Signals(number).name.removeprefix("SIG")
    ignoring = ["sh", "-c", f'trap "" {name}; exec "$@"', "sh"]
    with Gate("127.0.0.1:1", command=[*ignoring, *Gate().argv]) as gate:
        gate.wait_output("[refused]")
        assert number in gate.signals("SigIgn")
        gate.signal(number)
        time.sleep(0.2)
        assert gate.running()
        gate.signal(signal.SIGTERM)
        assert gate.wait(SOON).status == 143


def test_a_second_signal() -> None:
    """A second signal does not change the exit status."""
    for _ in range(3):
        with Gate("127.0.0.1:1", "exec:///bin/sleep#arg=1000") as gate:
            gate.wait_output("[refused]")
            os.kill(gate.pid, signal.SIGTERM)
            os.kill(gate.pid, signal.SIGTERM)
            assert gate.wait(SOON).status == 143


def test_gates_open_after_ctrl_z() -> None:
    """A gate continues even if one of its timed waits has ended while it was suspended."""
    assert count_hanging_gates(4) == 0


def test_a_suspended_monitor_continues() -> None:
    """A monitor still reports outages after it was suspended."""
    suspend_a_monitor(3)


def test_a_paused_gate_that_can_open() -> None:
    """If the timeout passes while the gate is suspended, the gate probes once more when it
    continues. It opens if the server has started in the meantime."""
    with Server(hang, opened=False) as server:
        with Gate(f"127.0.0.1:{server.port}", "--timeout=1s") as gate:
            gate.wait_output("[refused]")
            gate.signal(signal.SIGSTOP)
            time.sleep(2.2)
            server.open()
            gate.signal(signal.SIGCONT)
            assert gate.wait().status == 0


def test_a_paused_gate_that_gives_up() -> None:
    """If the timeout passes while the gate is suspended, the gate makes one more attempt before
    it gives up."""
    with Server(hang, opened=False) as server:
        with Gate(f"{server.address}#attempt-timeout=500ms", "-v", "--timeout=1s") as gate:
            gate.wait_output("[refused]")
            gate.signal(signal.SIGSTOP)
            time.sleep(2.2)
            before = gate.stderr.count("(attempt ")
            gate.signal(signal.SIGCONT)
            done = gate.wait()
    assert done.status == 124
    assert done.stderr.count("(attempt ") > before


def test_signals_for_the_command() -> None:
    """After the gate has replaced itself with the command, signals go to the command."""
    with Gate("localhost", "--", "sleep", "1000") as gate:
        while gate.status_line("Name") != "sleep":
            time.sleep(0.001)
        gate.signal(signal.SIGTERM)
        assert gate.wait(SOON).status == 143
    assert run("localhost", "--", "sh", "-c", "kill -9 $$").status == 137


@pytest.mark.parametrize("program", ["service-precheck", "precheck", "precheck check"])
def test_ctrl_c_also_ends_the_calling_script(program: str) -> None:
    """If you interrupt the wait, the script does not go on to its next line."""
    connected = threading.Event()
    folder = Path(sys.executable).parent

    def serve(connection: Connection) -> None:
        connected.set()
        hang(connection)

    with Server(serve) as server:
        script = f"{folder}/{program} 'http://{server.address}/#attempt-timeout=1m'; echo migrating"
        with subprocess.Popen(
            ["env", "--default-signal=INT", "bash", "-c", script],
            stdout=subprocess.PIPE,
            start_new_session=True,
        ) as shell:
            assert connected.wait(30)
            os.killpg(shell.pid, signal.SIGINT)
            assert (shell.communicate(timeout=30)[0], shell.returncode) == (b"", -signal.SIGINT)
