"""An application may fork at any moment of a probe, for example with `multiprocessing`."""

from __future__ import annotations

import sys

import pytest

from tests.helpers.process import SOURCE, run

pytestmark = pytest.mark.slow

# The child of `fork_idle_child` lives as long as its parent.
PRELUDE = """
import os, signal, socket, threading, time
from concurrent.futures import ThreadPoolExecutor
from service_precheck import check

signal.alarm(15)

def fork_idle_child():
    ours, theirs = socket.socketpair()
    if not os.fork():
        ours.close()
        theirs.recv(1)
        os._exit(0)
    ours.detach()
"""


def run_application(code: str) -> None:
    """Fail unless the code runs to its end."""
    done = run(command=[sys.executable, "-c", PRELUDE + code], env={"PYTHONPATH": str(SOURCE)})
    assert done.status == 0, done.stderr


def test_a_child_keeps_no_connection_open() -> None:
    """The server sees the end of a probe, although the child has a copy of its socket."""
    run_application("""
server = socket.create_server(("127.0.0.1", 0))
ThreadPoolExecutor().submit(check, f"tcp://127.0.0.1:{server.getsockname()[1]}#expect=hello")
connection, _ = server.accept()
fork_idle_child()
connection.sendall(b"hello")
assert connection.recv(1) == b""
""")


def test_a_command_imports_nothing_in_its_thread() -> None:
    """A child would inherit the lock of a module that another thread is importing."""
    run_application("""
import sys
imports = []
sys.addaudithook(lambda event, _: event == "import" and imports.append(threading.current_thread()))
assert check("exec:///bin/true")
assert set(imports) == {threading.main_thread()}
""")


def test_a_fork_during_the_start_of_a_command() -> None:
    """`subprocess` waits for the end of a pipe, which the child must not inherit."""
    run_application("""
pipe, pipes = os.pipe, threading.Semaphore(0)

def slow_pipe():
    ends = pipe()
    pipes.release()
    time.sleep(0.1)
    return ends

os.pipe = slow_pipe
outcome = ThreadPoolExecutor().submit(check, "exec:///bin/true")
# The first pipe is for the command's output.
pipes.acquire(), pipes.acquire()
fork_idle_child()
assert outcome.result().ready
""")


@pytest.mark.parametrize(
    ("module", "lock"), [("net.json_rules", "_parsing"), ("kubernetes.discovery", "_lock")]
)
def test_a_child_inherits_no_held_lock(module: str, lock: str) -> None:
    """The child's probes do not wait for a thread that exists only in the parent."""
    run_application(f"""
from service_precheck.{module} import {lock} as lock

with lock:
    if not os.fork():
        signal.alarm(5)
        with lock:
            os._exit(0)
assert os.wait()[1] == 0
""")
