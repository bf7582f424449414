"""Programs that close all descriptors after a fork, change their user, or lose their folder."""

from __future__ import annotations

import os
import shutil
import signal
import sys
from pathlib import Path

import pytest

from tests.bed.fixtures import Enter
from tests.bed.sockets import Server
from tests.monitor.replicas import Replica, ready_all_the_time

START = """
import multiprocessing, os, signal, sys, time
from service_precheck import Monitor

def say(*words):
    os.write(1, f"{' '.join(map(str, words))}\\n".encode())

health = Monitor(every=0.1)
health.serve(int(os.environ["PORT"]), app=os.environ.get("APP", ""))
while health.status() != "pass":
    time.sleep(0.01)
"""


def program(code: str, server: Server, first: str = "", **env: str) -> Replica:
    argv = (sys.executable, "-c", first + START + code)
    return Replica(f"{server.address}#name=db", argv=argv, env=env)


def wait_output(replica: Replica, text: str, timeout: float = 10) -> None:
    replica.wait_until(lambda: text in replica.log, timeout)


DESCRIPTORS = """
def fork():
    if os.fork() == 0:
        links = [os.path.realpath(f"/proc/self/fd/{file}") for file in range(3, 100)]
        say("open:", [link for link in links if "socket:" in link or "service-precheck-" in link])
        os._exit(0)
    os.wait()
"""


@pytest.mark.parametrize(
    "call", ["fork()", "multiprocessing.get_context('fork').Process(target=fork).start()"]
)
def test_a_new_child_has_no_descriptors(enter: Enter, call: str) -> None:
    """Twisted and pexpect close all descriptors between fork and exec, also in a worker."""
    replica = enter(program(f"{DESCRIPTORS}{call}\nsignal.pause()", enter(Server())))
    wait_output(replica, "open: ")
    assert "open: []" in replica.log


# The first process stays, because the test ends with it.
SUPERVISOR = "import os, signal\nif os.fork():\n    signal.pause()\n"
DAEMON = """
for _ in range(2):
    if os.fork():
        os._exit(0)
os.closerange(3, 1000)
files = [os.open("/dev/null", os.O_RDONLY) for _ in range(20)]
say("daemon")
while not os.path.exists(os.environ["FLAG"]):
    time.sleep(0.01)
health.close()
say("intact:", all(os.path.realpath(f"/proc/self/fd/{file}") == "/dev/null" for file in files))
"""


def test_daemon(enter: Enter, tmp_path: Path) -> None:
    """A daemon takes over without a read, and keeps its own files."""
    server, flag = enter(Server()), tmp_path / "flag"
    replica = enter(program(DAEMON, server, SUPERVISOR, FLAG=str(flag)))
    wait_output(replica, "daemon\n")
    replica.wait_for("/readyz", "pass", timeout=10)
    flag.touch()
    wait_output(replica, "intact: True\n")


CHANGE_USER = """
def listeners():
    with open("/proc/self/net/tcp6") as six, open("/proc/self/net/tcp") as four:
        rows = [line.split() for line in (*six, *four)]
    return [row[9] for row in rows if row[3] == "0A" and row[1].endswith(f":{int(os.environ['PORT']):04X}")]

before = listeners()
os.setuid(65534)
say("changed")
while (board := health._runner._board) is None or board.user == 0:
    time.sleep(0.01)
say("same socket:", listeners() == before)
signal.pause()
"""


def test_change_of_user(enter: Enter) -> None:
    """The port stays open, and the monitor goes on without a read or a request."""
    server, app = enter(Server()), enter(Server())
    replica = enter(program(CHANGE_USER, server, APP=app.address))
    wait_output(replica, "same socket: True\n")
    replica.wait_for("/readyz", "pass")
    server.shut()
    replica.wait_for("/readyz", "warn")
    app.shut()
    replica.wait_for("/readyz", "fail")


OTHER_USER = """
reader, writer = os.pipe()
if os.fork():
    os.read(reader, 1)
    os._exit(0)
os.setuid(65534)
while health.status() != "pass":
    time.sleep(0.01)
parent = os.getppid()
os.write(writer, b".")
while os.getppid() == parent:
    time.sleep(0.01)
say("alone")
signal.pause()
"""


def test_a_child_with_another_user_takes_over(enter: Enter) -> None:
    """With `twistd --uid`, the parent still has the port when the daemon begins its work."""
    server, app = enter(Server()), enter(Server())
    replica = enter(program(OTHER_USER, server, SUPERVISOR, APP=app.address))
    wait_output(replica, "alone\n")
    replica.wait_for("/readyz", "pass", timeout=10)
    app.shut()
    replica.wait_for("/readyz", "fail")


READER = """
if os.fork() == 0:
    health.start()
    while True:
        say("child:", health["db"], os.path.exists(os.environ["FLAG"]))
        time.sleep(0.05)
signal.pause()
"""


def test_removed_folder(enter: Enter, tmp_path: Path) -> None:
    """All processes meet in a new folder, and the replica stays in service during an outage."""
    server, flag = enter(Server()), tmp_path / "flag"
    replica = enter(program(READER, server, FLAG=str(flag)))
    wait_output(replica, "child: True False\n")
    server.shut()
    wait_output(replica, "child: False False\n")
    with ready_all_the_time(replica):
        (folder,) = replica.pod.shared.iterdir()
        # A new file would keep the folder from being removed.
        for process in (processes := (replica.pid, *replica.workers())):
            os.kill(process, signal.SIGSTOP)
        shutil.rmtree(folder)
        flag.touch()
        for process in processes:
            os.kill(process, signal.SIGCONT)
        replica.wait_until(lambda: any(folder.glob("ready-*")), 10)
        replica.wait_until(lambda: replica.log.count("child: False True\n") > 10, 10)
