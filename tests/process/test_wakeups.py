"""While the gate waits, it wakes up only if it has something to do, and uses as few threads as possible.

The kernel counts how often each thread has slept (`voluntary_ctxt_switches` in proc_pid_status(5)).
"""

from __future__ import annotations

import ctypes
import signal
import time
from typing import Any, cast

import pytest

from service_precheck.report.jsonlines import JsonLines
from service_precheck.report.plain import Plain
from service_precheck.system import signals
from tests.bed.pages import ScriptedHTTP, later
from tests.bed.process import Gate
from tests.bed.sockets import Full, Server, hang
from tests.bed.world import World
from tests.process.test_limits import DEBIAN, SCRIPT
from tests.process.test_signals import SOON
from tests.report import states

# The gate falls back to another method if the kernel returns EMFILE when the gate opens a pipe.
FULL = (
    "import errno, posix\ndef pipe(): raise OSError(errno.EMFILE, 'simulated')\nposix.pipe = pipe\n"
)
NO_PIPE = [*DEBIAN[:-1], FULL + SCRIPT]


def sleeps(gate: Gate) -> dict[int, int]:
    """Return how often each thread of the gate has slept so far."""
    counts = {}
    for task in gate.proc("task").iterdir():
        (line,) = [s for s in (task / "status").read_text().splitlines() if s.startswith("volun")]
        counts[int(task.name)] = int(line.split()[1])
    return counts


def test_one_wake_up_for_each_attempt() -> None:
    """While the gate waits for a closed port, it has one thread, which wakes up once for each attempt."""
    with Server(hang, opened=False) as server, Gate(server.address, "-v") as gate:
        gate.wait_output("(attempt 20)")
        before = sleeps(gate)
        gate.wait_output("(attempt 80)")
        after = sleeps(gate)
    assert before.keys() == after.keys() == {gate.pid}
    # The gate may be about to sleep while the test reads the counter.
    assert 59 <= after[gate.pid] - before[gate.pid] <= 61


def test_no_wake_up_during_an_attempt() -> None:
    """While the gate waits for the reply of a silent server, it does not wake up at all."""
    with Full() as full, Gate(f"127.0.0.1:{full.port}") as gate:
        time.sleep(1.0)
        before = sleeps(gate)
        time.sleep(1.0)
        assert sleeps(gate) == before


def attempts(gate: Gate) -> int:
    """Return how many connections have failed in the gate's network, by the kernel's count (RFC 4022)."""
    names, numbers = [
        line.split()
        for line in gate.proc("net/snmp").read_text().splitlines()
        if line[:4] == "Tcp:"
    ]
    return int(numbers[names.index("AttemptFails")])


def test_a_hundred_closed_ports_need_few_wake_ups() -> None:
    """One thread makes the attempts on many targets together. So there are fewer wake-ups than attempts."""
    # With -v, the main thread would write a line for each attempt, and the threads would compete.
    with (
        World() as world,
        Gate(*[f"127.0.0.1:{port}" for port in range(1, 101)], inside=[world]) as gate,
    ):
        gate.wait_output("127.0.0.1:100 refused")
        wakes, made = sum(sleeps(gate).values()), attempts(gate)
        time.sleep(3.0)
        made = attempts(gate) - made
        wakes = sum(sleeps(gate).values()) - wakes
    assert made > 500
    assert wakes < made / 2


@pytest.mark.parametrize("command", [DEBIAN, NO_PIPE], ids=["pipe", "no pipe"])
def test_a_signal_that_interrupts_another_thread(command: list[str]) -> None:
    """The kernel may interrupt any thread for a signal, and the main thread has to wake up to handle it. It does
    so even if no file descriptor was free for a pipe (fault 38)."""
    with ScriptedHTTP() as pages:
        pages.on("/", later(3600))
        targets = [f"{pages.url}/#name=a", f"{pages.url}/#name=b"]
        with Gate(*targets, command=command) as gate:
            gate.wait_output("waiting: a")
            gate.wait_output("waiting: b")
            time.sleep(0.2)
            other = max(sleeps(gate))
            assert other != gate.pid
            assert ctypes.CDLL(None).tgkill(gate.pid, other, signal.SIGTERM) == 0
            assert gate.wait(SOON).status == 143


@pytest.mark.parametrize("report", [Plain(1, False, True), JsonLines(1, False, True)])
def test_a_quiet_report_does_not_wake_the_gate(report: Plain | JsonLines) -> None:
    """With -q, the gate does not wake up for reminders, because it would not write them."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(signals, "before_exit", [])
        report.begin(cast("Any", states.Gate(states.leaf("db"))))
    assert report.wake == float("inf")
