"""While the gate waits, it rarely wakes up, but it always notices signals.

The kernel counts how often each thread has slept (`voluntary_ctxt_switches` in proc_pid_status(5)).
"""

import ctypes
import signal
import time
from typing import Any, cast

import pytest

from harness.process import Gate
from harness.sockets import Server, hang
from service_precheck.report.jsonlines import JsonLines
from service_precheck.report.plain import Plain
from service_precheck.system import signals
from tests.report import states
from tests.system.observing import SOON, sleeps

pytestmark = pytest.mark.slow


def test_few_wake_ups_during_an_attempt() -> None:
    """While the gate waits for a silent server, it wakes up only to check for signals."""
    with Server(hang) as server, Gate(f"{server.address}#expect=x#attempt-timeout=1h") as gate:
        server.wait_connections(1)
        before = sum(sleeps(gate).values())
        time.sleep(0.5)
        assert sum(sleeps(gate).values()) - before < 50


def test_a_signal_that_interrupts_another_thread() -> None:
    """The kernel may interrupt any thread for a signal, and the main thread has to wake up to
    handle it."""
    with Server(hang) as server:
        with Gate(f"{server.address}#expect=x#attempt-timeout=1h", "-q") as gate:
            server.wait_connections(1)
            other = max(sleeps(gate).keys() - {gate.pid})
            assert ctypes.CDLL(None).tgkill(gate.pid, other, signal.SIGTERM) == 0
            assert gate.wait(SOON).status == 143


@pytest.mark.parametrize("report", [Plain(1, False, True), JsonLines(1, False, True)])
def test_a_quiet_report_does_not_wake_the_gate(report: Plain | JsonLines) -> None:
    """With -q, the gate does not wake up for reminders, because it would not write them."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(signals, "before_exit", [])
        report.begin(cast("Any", states.Gate(states.leaf("db"))))
    assert report.wake == float("inf")
