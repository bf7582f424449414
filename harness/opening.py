"""A check that the gate opens when a driver can use the service, and not earlier."""

import json
import time
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Callable

    from harness.process import Gate

PAUSE = 0.005
# The gate must open within this many seconds after the driver's first success. The limit is high,
# because it should only catch a gate that hangs.
LATE = 5.0


def opened(gate: Gate, works: Callable[[], bool]) -> set[str]:
    """Wait until the gate opens.

    Fail if it opens before a driver can use the service, or long after that.

    `works` makes one attempt with a driver, and returns True if it succeeds. If the gate writes
    JSON, return the causes that it reported.
    """
    began = time.monotonic()
    while True:
        ended = not gate.running()
        if works():
            break
        assert not ended, f"opened early: {gate.stdout}{gate.stderr}"
        assert time.monotonic() < began + 90, (
            f"the driver never succeeds: {gate.stdout}{gate.stderr}"
        )
        time.sleep(PAUSE)
    worked = time.monotonic()
    done = gate.wait()
    assert done.status == 0, f"{done.stdout}{done.stderr}"
    assert works(), "the driver fails after it succeeded"
    late = gate.started_at + done.seconds - worked
    print(f"open {late * 1000:.0f} ms after the driver first worked")
    assert late < LATE
    events = [json.loads(line) for line in done.stdout.splitlines()]
    return {event["cause"] for event in events if event.get("cause")}
