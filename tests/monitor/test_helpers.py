"""A process that a check or `changed` starts must not run the monitor. Otherwise, it would start the next one."""

from __future__ import annotations

import sys
from pathlib import Path

import pytest

from tests.bed.ports import free_port
from tests.bed.process import SOURCE, Gate

# Only the first process starts another one, so a defect cannot exhaust the machine.
PROGRAM = """
{first}
import asyncio, multiprocessing.spawn, os, subprocess, sys, threading, time
from concurrent.futures import ThreadPoolExecutor
sys.path.insert(0, {source!r})
from service_precheck import Monitor

FIRST = os.environ.setdefault("FIRST", str(os.getpid()))
begun = []

async def serve():
    health.serve({port})

def report():
    if ({check}) is in_task:
        asyncio.run(serve())
    known = health["passwd"]
    os.write(1, f"watchers: {{len(health._runner._watchers)}}, known: {{known}}\\n".encode())

def start(method="fork", target=report):
    child = multiprocessing.get_context(method).Process(target=target)
    child.start()
    child.join()

def once():
    if FIRST == str(os.getpid()) and not begun:
        begun.append(True)
        while not health["passwd"]:
            time.sleep(0.01)
        {action}

async def in_task():
    async def task():
        once()
    await asyncio.create_task(task())

async def main():
    await serve()
    await asyncio.sleep(60)

health = Monitor("file:///etc/passwd#name=passwd", changed={changed})
health.check({check}, name="own")
{last}
"""
SERVE = "health.serve({port})\nif __name__ == '__main__':\n    {then}\n    time.sleep(60)"
GEVENT = "from gevent import monkey; monkey.patch_all()"
CALLERS = {
    "check": {},
    "changed": {"changed": "lambda state: once()", "check": "lambda: False"},
    "async": {"check": "in_task", "last": "if __name__ == '__main__': asyncio.run(main())"},
    "greenlet": {"first": GEVENT},
    "application": {"check": "lambda: time.sleep(60)", "then": "once()"},
}
CALLERS["main-greenlet"] = CALLERS["application"] | CALLERS["greenlet"]
ACTIONS = {
    "fork": "start()",
    "spawn": "start('spawn')",
    "forkserver": "start('forkserver')",
    "grandchild": "start(target=start)",
    "spawned-grandchild": "start('spawn', start)",
    "thread": "ThreadPoolExecutor().submit(start).result()",
    "preexec_fn": "subprocess.run(['true'], preexec_fn=report)",
}


def reported(folder: Path, caller: str, action: str) -> str:
    """Return what the new process reports about its monitor."""
    port = free_port()
    given = {"first": "", "changed": "None", "check": "once", "then": "pass", **CALLERS[caller]}
    given.setdefault("last", SERVE.format(port=port, then=given["then"]))
    program = folder / "program.py"
    program.write_text(
        PROGRAM.format(source=str(SOURCE), port=port, action=ACTIONS[action], **given)
    )
    with Gate(command=[sys.executable, str(program)]) as process:
        process.wait_output("watchers: ", 20)
        return process.stdout


@pytest.mark.parametrize(
    ("caller", "action"),
    [
        *(("check", action) for action in ACTIONS),
        *((one, way) for one in ("async", "greenlet") for way in ("fork", "spawn")),
        ("changed", "fork"),
        ("greenlet", "thread"),
        ("application", "preexec_fn"),
    ],
)
def test_a_helper_only_reads_results(tmp_path: Path, caller: str, action: str) -> None:
    """The new process sees the results, but runs no checks, probes or pages."""
    assert "watchers: 0, known: True" in reported(tmp_path, caller, action)


# The program imports `multiprocessing` only during its check. Each process makes one call, down to the depth 4.
LATE = """
import os, sys, time
sys.path.insert(0, {source!r})
from service_precheck import Monitor

DEPTH = int(os.environ.get("DEPTH", 0))
begun = []

def own():
    if DEPTH < 4 and not begun:
        begun.append(True)
        import multiprocessing
        # Python refuses to start a process while a new process still imports the program.
        while hasattr(multiprocessing.current_process(), "_inheriting"):
            time.sleep(0.01)
        os.environ["DEPTH"] = str(DEPTH + 1)
        multiprocessing.get_context("spawn").Process(target=time.sleep, args=(60,)).start()

health = Monitor("file:///etc/passwd")
health.check(own)
health.status()
if not health._runner._watchers or DEPTH == 4:
    print("the last process has the depth", DEPTH, flush=True)
if __name__ == "__main__":
    time.sleep(60)
"""


def test_an_unmarked_helper_ends_the_chain(tmp_path: Path) -> None:
    """The monitor cannot mark a helper if the check itself imports `multiprocessing`. But it marks the next one."""
    program = tmp_path / "program.py"
    program.write_text(LATE.format(source=str(SOURCE)))
    with Gate(command=[sys.executable, str(program)]) as process:
        process.wait_output("the last process has the depth 2", 20)


@pytest.mark.parametrize("action", ["fork", "spawn"])
@pytest.mark.parametrize("caller", ["application", "main-greenlet"])
def test_a_worker_that_starts_during_a_check_runs_the_checks(
    tmp_path: Path, caller: str, action: str
) -> None:
    """A process that the main thread starts is a worker, even while a check runs."""
    assert "watchers: 1, known: True" in reported(tmp_path, caller, action)
