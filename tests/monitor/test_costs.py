"""The monitor needs little memory and few threads, and rarely wakes up."""

import os
import re
import time
import urllib.request
from contextlib import ExitStack

import pytest

from harness.ports import free_port
from harness.process import CLI, Gate
from harness.sockets import Server, hang
from tests.monitor.running import until
from tests.system.observing import sleeps

pytestmark = pytest.mark.slow

KIB_PER_MIB = 1024


def test_a_hundred_dependencies() -> None:
    """`precheck monitor` watches a hundred ports with few threads, in 48 MiB."""
    port = free_port()

    def probes() -> int:
        with urllib.request.urlopen(f"http://127.0.0.1:{port}/metrics", timeout=10) as response:
            text = response.read().decode()
        return sum(map(int, re.findall(r"probe_seconds_count\S* (\d+)", text)))

    with ExitStack() as stack:
        servers = [stack.enter_context(Server(hang)) for _ in range(100)]
        targets = [server.address for server in servers]
        words = ("monitor", f"--port={port}", "--every=1s")
        monitor = stack.enter_context(Gate(*words, *targets, command=CLI))
        monitor.wait_output("watching 100 targets")
        until(lambda: probes() >= 200)
        urllib.request.urlopen(f"http://127.0.0.1:{port}/", timeout=10).close()
        # On several cores, the threads also sleep whenever they compete for the GIL.
        for thread in sleeps(monitor):
            os.sched_setaffinity(thread, {min(os.sched_getaffinity(0))})
        made, wakes = probes(), sum(sleeps(monitor).values())
        time.sleep(2.0)
        wakes = sum(sleeps(monitor).values()) - wakes
        made = probes() - made
        # Some threads serve endpoints, decide, and wait for signals.
        assert len(monitor.threads()) <= 16 + 5
        assert int(monitor.status_line("VmHWM").split()[0]) <= 48 * KIB_PER_MIB
    assert wakes < 10 * made
