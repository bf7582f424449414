"""An application may fork at any moment of a probe, for example with `multiprocessing`."""

import sys

import pytest

from harness.process import SOURCE, run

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


@pytest.mark.parametrize("module", ["service_precheck.net.tls", "ssl"])
def test_a_fork_during_an_import(module: str) -> None:
    """The child would inherit the lock of a module that a probe is importing, ours or not."""
    run_application(f"""
import sys

class SlowDisk:
    reading = threading.Event()

    def find_spec(self, name, *_):
        if name == "{module}" and not self.reading.is_set():
            assert threading.current_thread().name.startswith("precheck-")
            self.reading.set()
            time.sleep(0.3)

sys.meta_path.insert(0, SlowDisk())
server = socket.create_server(("127.0.0.1", 0))
ThreadPoolExecutor().submit(check, f"tls://127.0.0.1:{{server.getsockname()[1]}}#attempt-timeout=1s")
SlowDisk.reading.wait()
if not os.fork():
    signal.alarm(5)
    import {module}
    os._exit(0)
assert os.wait()[1] == 0
""")


@pytest.mark.parametrize("function", ["SSLContext.set_alpn_protocols", "SSLObject.do_handshake"])
def test_a_fork_during_a_call_of_openssl(function: str) -> None:
    """OpenSSL holds its own locks too briefly for a test, so the call gets one more."""
    run_application(f"""
import ssl

original, lock, entered = ssl.{function}, threading.Lock(), threading.Event()

def slow(*arguments):
    with lock:
        entered.set()
        time.sleep(0.3)
    return original(*arguments)

ssl.{function} = slow
server = socket.create_server(("127.0.0.1", 0))
ThreadPoolExecutor().submit(check, f"grpcs://127.0.0.1:{{server.getsockname()[1]}}#attempt-timeout=1s")
entered.wait()
if not os.fork():
    os._exit(lock.locked())
assert os.wait()[1] == 0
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
    ("module", "lock"),
    [("targets.options.json_rules", "_parsing"), ("kubernetes.kind_lookup", "_lock")],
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
