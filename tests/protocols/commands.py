"""Targets that run commands, and ways to watch their processes."""

import sys
import time
from collections.abc import Callable
from pathlib import Path

from service_precheck.targets.spelling import quoted


def command(*words: str) -> str:
    """Return an `exec:` target for a command line."""
    return f"exec://{quoted(words[0])}" + "".join(f"#arg={quoted(word)}" for word in words[1:])


def shell(script: str) -> str:
    return command("/bin/sh", "-c", script)


def python(script: str) -> str:
    return command(sys.executable, "-c", script)


def alive(pid: int) -> bool:
    """Return True if a process is running. A zombie does not count."""
    try:
        stat = Path(f"/proc/{pid}/stat").read_text()
    except OSError:
        return False
    return stat.rpartition(")")[2].split()[0] not in "ZX"


def wait_until(done: Callable[[], bool]) -> None:
    until = time.monotonic() + 20
    while not done():
        assert time.monotonic() < until
        time.sleep(0.01)
