"""Suspend and resume gates and monitors."""

import random
import signal
import time
from contextlib import ExitStack

from harness.ports import free_port
from harness.process import CLI, Gate
from harness.sockets import Server, hang

# This is longer than the waits inside the programs, so their timeouts pass during the pause.
PAUSE_SECONDS = 0.25
# A program that has not reacted after this long hangs.
TIMEOUT_SECONDS = 30.0


def count_hanging_gates(count: int) -> int:
    """Send Ctrl-Z to several gates, resume them, and open their port. Count those that stay."""
    with ExitStack() as stack:
        server = stack.enter_context(Server(hang, opened=False))
        # A hang needs a timed wait that ends during the suspension, so let the loop wait often.
        target = f"{server.address}#interval=25ms"
        gates = [stack.enter_context(Gate(target, tty=(80, 24))) for _ in range(count)]
        for gate in gates:
            gate.wait_output("waiting")
        _suspend_and_resume(gates, signal.SIGTSTP)
        server.open()
        deadline = time.monotonic() + TIMEOUT_SECONDS
        while any(gate.running() for gate in gates) and time.monotonic() < deadline:
            time.sleep(0.01)
        assert all(gate.running() or gate.wait().status == 0 for gate in gates)
        return sum(gate.running() for gate in gates)


def suspend_a_monitor(times: int) -> None:
    """Suspend and resume a monitor. Fail unless it reports an outage and its end afterwards."""
    with ExitStack() as stack:
        server = stack.enter_context(Server(hang))
        words = ("monitor", "--every=100ms", f"--port=127.0.0.1:{free_port()}", server.address)
        monitor = stack.enter_context(Gate(*words, command=CLI))
        monitor.wait_output("watching 1 target")
        for _ in range(times):
            _suspend_and_resume([monitor], signal.SIGSTOP)
        server.shut()
        monitor.wait_output("down: ", TIMEOUT_SECONDS)
        server.open()
        monitor.wait_output("up: ", TIMEOUT_SECONDS)


def _suspend_and_resume(programs: list[Gate], number: signal.Signals) -> None:
    time.sleep(random.uniform(0, PAUSE_SECONDS))
    for program in programs:
        program.signal(number)
    deadline = time.monotonic() + TIMEOUT_SECONDS
    while any(program.status_line("State")[0] != "T" for program in programs):
        assert time.monotonic() < deadline, f"{number.name} did not suspend the programs"
        time.sleep(0.01)
    time.sleep(PAUSE_SECONDS)
    for program in programs:
        program.signal(signal.SIGCONT)
