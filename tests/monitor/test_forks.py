"""A forked child is passive until it starts the monitor, or makes a call."""

import sys
from pathlib import Path

import pytest

from harness.ports import free_port
from harness.process import SOURCE, run

pytestmark = pytest.mark.slow

# The parent is ready, forks, and waits. The rest of each program runs in the child.
PARENT = """
import os, signal, socket, sys, threading, time
from urllib.request import urlopen
from service_precheck import Monitor

def until(condition):
    while not condition():
        time.sleep(0.01)

done, child_runs = os.pipe()
if os.fork():
    os.close(child_runs)
    os.read(done, 1)
    sys.exit()
port, parent, callers = int(sys.argv[1]), os.getpid(), set()
health = Monitor("file:///etc#name=db", every={every})
health.check(name="own")(lambda: callers.add(os.getpid()))
health.serve(port)
until(lambda: health.status() == "pass")
if os.fork():
    os.wait()
    sys.exit()
until(lambda: health["db"] and health.status() == "pass")
"""


def run_in_child(code: str, *, every: float) -> None:
    """Fail unless the code runs to its end in the child of a process that serves the endpoints."""
    program = f"{PARENT.format(every=every)}{code}\nprint('ok', flush=True); os._exit(0)"
    command = [sys.executable, "-c", program, str(free_port())]
    done = run(command=command, env={"PYTHONPATH": str(SOURCE)})
    assert done.stdout == "ok\n", done.stderr


def test_the_child_runs_nothing() -> None:
    """The child reads new results without a thread or a check. Its `close` spares the parent."""
    code = """
until(lambda: any(dependency.probes > 4 for dependency in health.health().dependencies))
assert (threading.active_count(), callers) == (1, {parent})
health.close()
urlopen(f"http://127.0.0.1:{port}/readyz")
"""
    run_in_child(code, every=0.1)


def test_the_child_keeps_neither_the_port_nor_the_lock() -> None:
    """When the parent ends, its results vanish at once. The child takes over only on request."""
    code = """
os.kill(parent, signal.SIGKILL)
until(lambda: os.getppid() != parent and health.status() == "fail")
assert health["db"] is None
until(lambda: socket.socket().connect_ex(("127.0.0.1", port)))
health.start()
until(lambda: health.status() == "pass" and os.getpid() in callers)
urlopen(f"http://127.0.0.1:{port}/readyz")
"""
    run_in_child(code, every=3600)


def test_the_results_of_a_frozen_parent_expire() -> None:
    """A passive process never reports a stale "ready"."""
    code = """
os.kill(parent, signal.SIGSTOP)
until(lambda: health.status() == "fail")
assert health["db"] is None
os.kill(parent, signal.SIGCONT)
until(lambda: health.status() == "pass")
"""
    run_in_child(code, every=0.1)


def test_the_child_joins_at_its_first_call() -> None:
    """The parent learns of its calls. It runs the checks only after a request."""
    code = """
from contextlib import suppress
for _ in range(30):
    with suppress(OSError), health.track("db"):
        raise OSError
until(lambda: b"30 of 30 calls failed" in urlopen(f"http://127.0.0.1:{port}/healthz").read())
assert callers == {parent}
health.request_recorder().open()
until(lambda: os.getpid() in callers)
"""
    run_in_child(code, every=0.1)


def test_a_child_for_each_job() -> None:
    """Its call counts, although it leaves its process group and ends at once, as under RQ."""
    code = """
for _ in range(5):
    if not os.fork():
        try:
            os.setpgrp()
            health.track("db")(int)("x")
        finally:
            os._exit(0)
    os.wait()
until(lambda: b"5 of 5 calls failed" in urlopen(f"http://127.0.0.1:{port}/healthz").read())
"""
    run_in_child(code, every=0.1)


POOL = """
import multiprocessing, threading
from service_precheck import Monitor

health = Monitor("file:///etc#name=db")
health.check(name="loaded")(lambda: __name__ == "__main__")
health.start()

def count_threads(starts):
    if starts:
        health.start()
    return threading.active_count()

if __name__ == "__main__":
    with multiprocessing.get_context("{method}").Pool(1) as pool:
        print(pool.apply(count_threads, (False,)), pool.apply(count_threads, (True,)) > 1)
"""


@pytest.mark.parametrize("method", ["spawn", "forkserver"])
def test_a_child_that_imports_the_script_again(tmp_path: Path, method: str) -> None:
    """It does not run its parent's checks, unless it starts the monitor later, as a worker does."""
    script = tmp_path / "pool.py"
    script.write_text(POOL.format(method=method))
    done = run(command=[sys.executable, str(script)], env={"PYTHONPATH": str(SOURCE)})
    assert done.stdout == "1 True\n", done.stderr
