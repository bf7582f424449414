"""A gate may wait for months. Its memory and its open descriptors must not grow."""

import gc
import subprocess
import sys
from contextlib import ExitStack

import pytest

from harness.http_servers import ScriptedHTTP, respond
from harness.names import ScriptedDNS
from harness.process import SOURCE
from harness.sockets import Server, hang
from service_precheck.core.causes import Cause
from service_precheck.core.errors import NotReady
from service_precheck.core.verdict import Verdict
from service_precheck.engine.state import ExitStatus
from tests.engine.simulated import DOWN, UP, Record, Simulation

DAY = 86_400.0

# This script makes 25,000 attempts without the usual pauses. It prints the memory in
# KiB and the number of descriptors, first after 5,000 attempts and then at the end.
SCRIPT = f"""
import os, sys
sys.path.insert(0, {str(SOURCE)!r})
from service_precheck.engine import prober, schedule, workers
from service_precheck.engine.gate import Gate
from service_precheck.engine.state import GateSettings
from service_precheck.report.plain import Plain
from service_precheck.reading import parse_all

class Report(Plain):
    limits = [5_000, 25_000]
    def begin(self, gate):
        super().begin(gate)
        self.wake = 0.0
    def tick(self, now):
        self.wake = now + 0.1
        if sum(leaf.attempts for leaf in self._gate._tree.leaves) > self.limits[0]:
            self.limits.pop(0)
            with open("/proc/self/statm") as memory:
                pages = int(memory.read().split()[1])
            print(pages * 4, len(os.listdir("/proc/self/fd")), flush=True)
            if not self.limits:
                self._gate.cancel()

prober.DELAY_PER_TARGET_SECONDS = schedule.MIN_INTERVAL_SECONDS = 0.0
root = parse_all([(text, "") for text in sys.argv[1:]], {{}})
Gate(root, GateSettings(interval=0.001), Report(2, False, True), workers=workers.Workers(4)).run()
"""


@pytest.mark.timeout(400)
@pytest.mark.slow
def test_many_attempts() -> None:
    """The memory and the number of open descriptors do not grow with the number of attempts."""
    with ExitStack() as stack:
        closed = stack.enter_context(Server(hang, opened=False)).address
        names = stack.enter_context(ScriptedDNS())
        web = stack.enter_context(ScriptedHTTP())
        web.on("/", respond(503))
        targets = [f"{closed}#name=n{number}" for number in range(50)]
        targets += [f"{web.url}/#interval=200ms", "file:///nothing#interval=200ms"]
        targets += [f"dns://db.shop#interval=200ms#server=127.0.0.1:{names.port}"]
        done = subprocess.run([sys.executable, "-I", "-c", SCRIPT, *targets], capture_output=True)
    early, late = (tuple(map(int, line.split())) for line in done.stdout.splitlines())
    assert late[0] < early[0] + 256
    # Attempts that are running use a few descriptors.
    assert late[1] < early[1] + 60


class Quiet(Record):
    """A report that records no changes."""

    def changed(self, state: object) -> None:
        """Do nothing."""

    def lasted(self, state: object) -> None:
        """Do nothing."""


class Nothing(list[float]):
    """A list that stays empty."""

    def append(self, _: float) -> None:
        """Do nothing."""


@pytest.mark.timeout(300)
@pytest.mark.slow
def test_half_a_year() -> None:
    """In 180 simulated days of all kinds of verdicts, the engine keeps no more objects than on the
    first."""
    refused = Verdict(Cause.AUTH_REFUSED, "login refused")
    ends = [
        NotReady(Verdict(Cause.REFUSED, "the API server refused", inconclusive=True))
        for _ in range(60)
    ]
    with Simulation(takes=0.01) as sim:
        sim.record = Quiet(sim, verbose=False)
        sim.probed = {name: Nothing() for name in "abc"}
        sim.watched = {"w": Nothing()}
        sim.returns("a", DOWN)
        sim.script("b", lambda t: UP if t // DAY % 2 else DOWN)
        # After a refused login, the gate checks the credentials every second. An hour of this is
        # enough.
        sim.script("c", lambda t: refused if t % (30 * DAY) < 3600 else DOWN)
        sim.reports("w", *((day * DAY, (DOWN, UP, ends[day // 3])[day % 3]) for day in range(180)))
        counts = []

        def count() -> None:
            for end in ends:
                # This exception is a part of the script, and would keep the frames of its watch.
                end.__traceback__ = None
            gc.collect()
            counts.append(sys.getallocatedblocks())

        sim.at(10 * DAY, count)
        sim.at(179 * DAY, count)
        texts = ("x://a", "x://b", "any(x://c, not(x://b))", "w://w")
        assert sim.run(*texts, interval=300.0, timeout=180 * DAY).status == ExitStatus.TIMED_OUT
    assert counts[1] < counts[0] + 200
