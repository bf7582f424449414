"""One gate waits for eight servers that start in random order.

It must not open before all drivers work.
"""

import json
import random
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from harness.process import Finished, Gate
from harness.protocols.stack import Stack

pytestmark = [pytest.mark.xdist_group("stack"), pytest.mark.timeout(300)]

MEMORY = 48 << 20


@pytest.fixture(scope="module")
def stack() -> Iterator[Stack]:
    """Return the eight servers of the example.

    Their data exists, but the servers are not running yet.
    """
    with Stack() as made:
        yield made


def ended(gate: Gate) -> tuple[Finished, float]:
    """Wait until the gate ends. Return its result, and the time at which it ended."""
    return gate.wait(90), time.monotonic()


def test_gate_opens_after_the_last_server(stack: Stack, tmp_path: Path) -> None:
    """After the gate has opened, no driver fails.

    The gate is a single process that needs less than 48 MiB of memory.
    """
    seed = random.randrange(1 << 32)
    targets = stack.targets(tmp_path)
    words = ("--from", str(targets), "--output", "json", "--timeout", "90s")
    began = time.monotonic()
    with ThreadPoolExecutor(1) as threads, Gate(*words, metered=True) as gate:
        gate.wait_output('"refused"')
        children = gate.proc(f"task/{gate.pid}/children").read_text()
        end = threads.submit(ended, gate)
        stack.begin(random.Random(seed))
        done, opened = end.result()
        seen = stack.seen()
    stack.stop()
    events = [json.loads(line) for line in done.stdout.splitlines()]
    causes = {event["cause"] for event in events if event.get("cause")}
    last = max(seen, key=lambda name: seen[name].begun)
    late = opened - max(success.begun for success in seen.values())
    print(
        f"seed {seed}: {last} last, late by {late * 1000:.0f} ms, "
        f"{done.peak / (1 << 20):.1f} MiB, {done.cpu * 1000:.0f} ms of cpu, {sorted(causes)}, "
        f"{time.monotonic() - began:.1f} s",
        {
            name: (round(s.begun - began, 3), round(s.ended - s.begun, 3))
            for name, s in seen.items()
        },
    )
    assert done.status == 0, done.stdout
    assert {name for name, success in seen.items() if success.failed > opened} == set()
    # This assertion only shows that the gate does not hang.
    assert late < 5
    assert done.peak < MEMORY
    assert children == ""
    assert "refused" in causes
