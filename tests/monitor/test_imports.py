"""The modules that the monitor adds to an application. Each one costs memory in every process."""

from __future__ import annotations

import subprocess
import sys

from tests.bed.process import SOURCE
from tests.test_imports import CORE, LEAN

# The standard library's modules that the monitor loads, besides those of the gate. All are written in C, except for
# `atexit`, which is built in.
MORE = {"_contextvars", "_sha256", "_sha2", "atexit", "fcntl"}
OWN = {
    *("library", "protocols", "protocols.tcp", "report.words"),
    *("monitor", "monitor.board", "monitor.family", "monitor.forks", "monitor.health"),
    *("monitor.app", "monitor.helpers", "monitor.pages", "monitor.runner", "monitor.server"),
    *("monitor.watcher", "net.digests"),
}

PROGRAM = f"""
import sys
before = set(sys.modules)
sys.path.insert(0, {str(SOURCE)!r})
import _socket
from service_precheck import Monitor

listener = _socket.socket()
listener.bind(("127.0.0.1", 0))
listener.listen()
database = "127.0.0.1:%d" % listener.getsockname()[1]
free = _socket.socket()
free.bind(("127.0.0.1", 0))
port = free.getsockname()[1]
free.close()

health = Monitor(database, changed=print)
health.serve(port, app=database)
reply = b""
while b"200 OK" not in reply:
    client = _socket.socket()
    client.connect(("127.0.0.1", port))
    client.sendall(b"GET /readyz HTTP/1.1\\r\\n\\r\\n")
    reply = client.recv(1000)
print(*(set(sys.modules) - before))
"""


def test_the_monitor_loads_few_modules() -> None:
    """A watched port and a served page need no modules such as `socket`, `threading` or `http`.

    Without `changed`, the monitor also loads `logging`.
    """
    command = [sys.executable, "-IS", "-c", PROGRAM]
    done = subprocess.run(command, capture_output=True, text=True, timeout=50)
    assert done.returncode == 0, done.stderr
    names = set(done.stdout.split())
    own = {name for name in names if name.startswith("service_precheck")}
    assert names - own <= LEAN | MORE
    inside = {name.removeprefix("service_precheck").removeprefix(".") for name in own}
    assert inside == CORE - {"start", "cli", "engine.gate"} | OWN
