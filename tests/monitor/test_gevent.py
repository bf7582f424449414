"""The monitor in applications with gevent, which replaces threads by greenlets."""

import sys
from urllib.request import urlopen

import pytest

from harness.ports import free_port
from harness.process import SOURCE, Gate
from harness.sockets import Server

pytestmark = pytest.mark.slow

# The check uses a connection that the application has used before. Only a greenlet can do that.
PROGRAM = """
from gevent import monkey; monkey.patch_all()
import gevent, os, socket, sys
from service_precheck import Monitor

ours, theirs = socket.socketpair()
parent = os.getpid()

def echo():
    while data := theirs.recv(9):
        gevent.sleep(0.001)
        theirs.send(data)

def ask():
    if os.getpid() != parent:
        print("the child runs a check", flush=True)
    ours.send(b"ping")
    return ours.recv(9) == b"ping"

server = gevent.spawn(echo)
ask()
health = Monitor(*sys.argv[2:], every=0.1)
health.check(ask)
health.serve(int(sys.argv[1]))
while not (health["ask"] and health["db"] and health.status() == "warn"):
    gevent.sleep(0.01)
if os.fork() == 0:
    server.kill()
    gevent.sleep(0.5)
    print("done", flush=True)
    os._exit(0)
gevent.sleep(60)
"""


def test_greenlets() -> None:
    """Probes, checks and endpoints work while a dependency is silent. A forked child stops them."""
    port, command = free_port(), [sys.executable, "-c", PROGRAM]
    with Server() as server:
        targets = (
            f"{server.address}#name=db",
            f"http://{server.address}/#attempt-timeout=60s#optional",
        )
        with Gate(str(port), *targets, command=command, env={"PYTHONPATH": str(SOURCE)}) as program:
            program.wait_output("done")
            assert urlopen(f"http://127.0.0.1:{port}/readyz", timeout=20).read() == b"warn\n"
            # A call that the parent has just begun also continues in the child.
            assert program.stdout.count("the child runs a check") <= 1
