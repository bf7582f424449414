"""The monitor needs little memory and few threads, and rarely wakes up."""

from __future__ import annotations

import re
import time
import urllib.request
from contextlib import ExitStack

from tests.bed.ports import free_port
from tests.bed.process import TOOLBOX, Gate
from tests.bed.sockets import Server, hang
from tests.monitor.running import until
from tests.process.test_wakeups import sleeps

KIB_PER_MIB = 1024


def test_a_hundred_dependencies() -> None:
    """`precheck monitor` watches a hundred ports with few threads, in 48 MiB."""
    port = free_port()

    def probes() -> int:
        with urllib.request.urlopen(f"http://127.0.0.1:{port}/metrics", timeout=10) as page:
            text = page.read().decode()
        return sum(map(int, re.findall(r"probe_seconds_count\S* (\d+)", text)))

    def wakes_per_probe() -> float:
        made, wakes = probes(), sum(sleeps(monitor).values())
        time.sleep(2.0)
        return (sum(sleeps(monitor).values()) - wakes) / (probes() - made)

    with ExitStack() as stack:
        servers = [stack.enter_context(Server(hang)) for _ in range(100)]
        targets = [server.address for server in servers]
        words = ("monitor", f"--port={port}", "--every=1s")
        monitor = stack.enter_context(Gate(*words, *targets, command=TOOLBOX))
        monitor.wait_output("watching 100 targets")
        until(lambda: probes() >= 200)
        urllib.request.urlopen(f"http://127.0.0.1:{port}/", timeout=10).close()
        # A busy machine adds wake-ups, so one calm period is enough.
        assert any(wakes_per_probe() < 10 for _ in range(10))
        # Some threads serve pages, decide, and wait for signals.
        assert len(monitor.threads()) <= 16 + 5
        assert int(monitor.status_line("VmHWM").split()[0]) <= 48 * KIB_PER_MIB
