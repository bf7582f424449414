"""Several processes in a pod, forks and restarts."""

import itertools
import os
import re
import signal
import subprocess
import sys
import threading
from pathlib import Path

import pytest

from harness.fixtures import Enter
from harness.http_servers import Request, ScriptedHTTP, respond
from harness.monitor.replicas import Replica, ready_all_the_time
from harness.netns import Pod
from harness.ports import free_port
from harness.process import CLI, SOURCE, Gate, run
from harness.sockets import Server

pytestmark = pytest.mark.system


def test_all_at_once(enter: Enter) -> None:
    """When a dependency that all replicas share is lost, no replica is unready at any moment."""
    server = enter(Server())
    target = f"{server.address}#name=db"
    replicas = [enter(Replica(target, workers=2)) for _ in range(3)]
    for replica in replicas:
        replica.wait_for("/readyz", "pass")
    with ready_all_the_time(*replicas):
        server.shut()
        for replica in replicas:
            replica.wait_for("/healthz", '"down"')
        server.open()
        for replica in replicas:
            replica.wait_for("/readyz", "pass")


def test_alone(enter: Enter) -> None:
    """A replica that loses a dependency of its own leaves. The others stay."""
    shared = enter(Server())
    own = [enter(Server()) for _ in range(3)]
    replicas = [
        enter(Replica(f"{shared.address}#name=db", f"{disk.address}#name=disk#on-lost=leave"))
        for disk in own
    ]
    for replica in replicas:
        replica.wait_for("/readyz", "pass")
    with ready_all_the_time(*replicas[1:]):
        own[0].shut()
        replicas[0].wait_for("/readyz", "fail")
        assert replicas[0].ask("/readyz")[0] == 503
        own[0].open()
        replicas[0].wait_for("/readyz", "pass")


def test_return(enter: Enter) -> None:
    """When a dependency answers all replicas at the same moment, they still probe it at different
    times afterwards."""
    every, count = 1.0, 8
    answering = threading.Event()
    answering.set()

    def answer(_request: Request) -> bytes:
        answering.wait(30)
        return respond()

    server = enter(ScriptedHTTP())
    server.on("/", answer)
    replicas = [enter(Replica(f"{server.url}#name=api", every=every)) for _ in range(count)]
    for replica in replicas:
        replica.wait_for("/readyz", "pass")
    answering.clear()
    seen = len(server.requests)
    server.wait_requests(seen + count)
    answering.set()
    server.wait_requests(seen + 4 * count)
    # Where in an interval do the last probes of all replicas begin?
    phases = sorted(request.at % every for request in server.requests[-count:])
    gaps = [later - earlier for earlier, later in itertools.pairwise([*phases, phases[0] + every])]
    assert max(gaps) < 0.8 * every


def test_birth(enter: Enter) -> None:
    """A new pod waits for the end of an outage. The older ones stay ready."""
    server = enter(Server())
    target = f"{server.address}#name=db"
    old = enter(Replica(target))
    old.wait_for("/readyz", "pass")
    with ready_all_the_time(old):
        server.shut()
        old.wait_for("/healthz", '"down"')
        new = enter(Replica(target))
        new.wait_for("/healthz", '"refused"')
        assert new.ask("/readyz") == (503, "fail\n")
        server.open()
        new.wait_for("/readyz", "pass")


def test_one_process_probes(enter: Enter) -> None:
    """However many processes and containers a pod has, its dependencies receive one probe per
    interval."""
    server = enter(Server())
    target = f"{server.address}#name=db"
    replica = enter(Replica(target, workers=4, every=0.3))
    replica.wait_for("/readyz", "pass")
    words = ("monitor", "--every=300ms", f"--port={free_port()}", target)
    sidecar = enter(Gate(*words, command=CLI, inside=[replica.pod]))
    sidecar.wait_output("watching 1 target")
    first = len(server.connections)
    server.wait_connections(first + 10)
    times = [connection.at for connection in server.connections[first : first + 10]]
    assert times[-1] - times[0] > 9 * 0.3 * 0.8
    # One process has made all probes. The last ones may not be in the results yet.
    counts = re.findall(r'_probes_total{dependency="db".*} (\d+)', replica.ask("/metrics")[1])
    assert len(server.connections) - 3 <= sum(map(int, counts)) <= len(server.connections)


def test_another_worker_takes_over() -> None:
    """When the worker that probes and has the port is killed, another one does both, and knows
    the history."""

    def failures() -> int:
        pattern = r'_probes_total{.*result="(?!ready")[a-z-]+"} (\d+)'
        counts = re.findall(pattern, replica.ask("/metrics")[1])
        return sum(map(int, counts))

    with Server() as server, Replica(f"{server.address}#name=db", workers=3) as replica:
        replica.wait_for("/readyz", "pass")
        server.shut()
        replica.wait_for("/healthz", '"down"')
        server.open()
        replica.wait_for("/readyz", "pass")
        before = failures()
        assert before >= 3
        for worker in replica.workers():
            os.kill(worker, signal.SIGKILL)
            seen = len(server.connections)
            replica.wait_for("/readyz", "pass")
            server.wait_connections(seen + 2)
        assert failures() == before


def test_restarted_container(enter: Enter) -> None:
    """A container that restarts during an outage is ready at once, because its pod was."""
    server = enter(Server())
    replica = enter(Replica(f"{server.address}#name=db"))
    replica.wait_for("/readyz", "pass")
    server.shut()
    replica.wait_for("/healthz", '"down"')
    replica.stop()
    replica.start()
    replica.wait_for("/healthz", '"refused"')
    assert replica.ask("/readyz") == (200, "warn\n")


# Prints the status after the first probe. With the argument `daemon`, it leaves its parent first.
ONE_START = """
import os, sys, time
from service_precheck import Monitor

if sys.argv[2] == "daemon":
    parent = os.getpid()
    if os.fork():
        os._exit(0)
    os.setsid()
    while os.getppid() == parent:
        time.sleep(0.01)
health = Monitor(f"file://{sys.argv[1]}#name=disk", every=0.1)
health.start()
exists = os.path.exists(sys.argv[1])
while health["disk"] is not exists or exists and health.status() != "pass":
    time.sleep(0.01)
print(health.status(), flush=True)
os._exit(0)
"""


@pytest.mark.parametrize("kind", ["child", "daemon"])
def test_new_start_with_the_same_parent(enter: Enter, tmp_path: Path, kind: str) -> None:
    """Outside a pod, an application that a shell or a supervisor starts again has to wait again."""
    script = 'unset KUBERNETES_SERVICE_HOST; touch "$3"; "$0" "$@" | cat; rm "$3"; "$0" "$@" | cat'
    command = ["sh", "-c", script, sys.executable, "-c", ONE_START, str(tmp_path / "disk"), kind]
    done = run(command=command, env={"PYTHONPATH": str(SOURCE)}, inside=[enter(Pod())])
    assert done.stdout == "pass\nfail\n"


def test_unrelated_application(enter: Enter) -> None:
    """Outside a pod, an application that starts during an outage waits, even if another one has
    been ready."""
    server, port = enter(Server()), free_port()
    target = f"{server.address}#name=db"
    outside = 'os.environ.pop("KUBERNETES_SERVICE_HOST", None)'
    shop = enter(Replica(target, code=outside))
    shop.wait_for("/readyz", "pass")
    server.shut()
    shop.wait_for("/healthz", '"down"')
    code = f"""
import os, signal
from service_precheck import Monitor

{outside}
Monitor("{target}", every=0.5).serve({port})
signal.pause()
"""
    env = {"PYTHONPATH": str(SOURCE)}
    enter(Gate(command=[sys.executable, "-c", code], env=env, inside=[shop.pod]))
    shop.wait_for("/healthz", '"down"', port=port)
    assert shop.ask("/readyz", port) == (503, "fail\n")
    assert shop.ask("/readyz") == (200, "warn\n")
    server.open()
    shop.wait_for("/readyz", "pass", port=port)


# Prints each new status that another process of the pod sees.
OBSERVER = """
import time
from service_precheck import Monitor

health = Monitor(every=0.2)
health.start()
before = None
while True:
    now = health.status(), health["db"]
    if now != before:
        print(*now, flush=True)
    before = now
    time.sleep(0.01)
"""


def beside(replica: Replica) -> list[str]:
    """Return the start of a command line that runs a program with the mounts of a replica."""
    return ["nsenter", f"--mount=/proc/{replica.pid}/ns/mnt"]


def observe(enter: Enter, replica: Replica, target: str) -> Gate:
    """Start another worker in the pod of a replica, and wait until it is ready."""
    env = {"PYTHONPATH": str(SOURCE), "PRECHECK_TARGETS": target}
    env["KUBERNETES_SERVICE_HOST"] = "10.96.0.1"
    observer = enter(Gate(command=[*beside(replica), sys.executable, "-c", OBSERVER], env=env))
    observer.wait_output("pass True\n")
    return observer


def test_frozen_leader(enter: Enter) -> None:
    """While the leader is frozen, another worker probes for itself, and logs this.

    When the leader continues, its old results do not make that worker ready.
    """
    server = enter(Server())
    target = f"{server.address}#name=db#on-lost=leave"
    replica = enter(Replica(target, every=0.2))
    replica.wait_for("/readyz", "pass")
    observer = observe(enter, replica, target)
    replica.pause()
    server.shut()
    observer.wait_output("shares no results")
    observer.wait_output("down: db")
    observer.wait_output("fail False\n")
    seen = len(observer.stdout)
    replica.resume()
    observer.wait_output("no longer probes for itself")
    assert observer.stdout[seen:] == ""
    server.open()
    observer.wait_output("pass True\n", after=seen)


def test_frozen_leader_is_killed(enter: Enter) -> None:
    """A worker that probes for itself becomes the leader once the lock is free."""
    target = f"{enter(Server()).address}#name=db"
    replica = enter(Replica(target, every=0.2))
    replica.wait_for("/readyz", "pass")
    observers = [observe(enter, replica, target) for _ in range(2)]
    replica.pause()
    for observer in observers:
        observer.wait_output("shares no results")
    replica.stop(signal.SIGKILL)
    replica.wait_until(lambda: any("no longer probes" in observer.stderr for observer in observers))


@pytest.mark.parametrize("from_the_start", [True, False])
def test_full_folder(enter: Enter, from_the_start: bool) -> None:
    """While /dev/shm is full, another worker probes for itself, and logs this."""
    server = enter(Server())
    target = f"{server.address}#name=db#on-lost=leave"
    mount = "mount -t tmpfs -o size=1m none /dev/shm"
    fill = "cat /dev/zero >>/dev/shm/large"
    script = f"{mount} && {fill}" if from_the_start else mount
    replica = enter(Replica(target, every=0.2, code=f"os.system({script!r})"))
    replica.wait_for("/readyz", "pass")
    observer = observe(enter, replica, target)

    def is_noticed() -> bool:
        # If the leader was just replacing a file, some space is free again.
        run(command=[*beside(replica), "sh", "-c", fill])
        return "shares no results" in observer.stderr

    replica.wait_until(is_noticed)
    server.shut()
    observer.wait_output("fail False\n")
    run(command=[*beside(replica), "rm", "/dev/shm/large"])
    observer.wait_output("no longer probes for itself")


# The monitor already runs when the server starts its workers, as in an unknown server.
PRELOADED = 'health.serve(int(os.environ["PORT"]))'


def test_end_of_the_parent(enter: Enter) -> None:
    """If the parent of the workers probes, and ends, one of the workers takes over."""
    server = enter(Server())
    code = f"if os.fork():\n    os.wait()\n    signal.pause()\n{PRELOADED}"
    replica = enter(Replica(f"{server.address}#name=db", workers=3, code=code))
    replica.wait_for("/readyz", "pass")
    (parent,) = replica.workers()
    os.kill(parent, signal.SIGKILL)
    replica.wait_until(lambda: not replica.workers())
    seen = len(server.connections)
    replica.wait_for("/readyz", "pass")
    server.wait_connections(seen + 2)


CHANGED_USER = """
import os, sys, time
from service_precheck import Monitor

health = Monitor(sys.argv[1], every=0.2)
health.serve(int(sys.argv[2]))
while health.status() != "pass":
    time.sleep(0.01)
if os.fork() == 0:
    os.setuid(65534)
    health.start()
    while health.status() != "pass":
        time.sleep(0.01)
    print(health.status(), flush=True)
    os._exit(0)
os.wait()
"""


def test_another_user(enter: Enter) -> None:
    """A worker that changes its user after a fork still knows its dependencies."""
    server, pod = enter(Server()), enter(Pod())
    command = [sys.executable, "-c", CHANGED_USER, server.address, str(free_port())]
    done = run(command=command, env={"PYTHONPATH": str(SOURCE)}, inside=[pod], timeout=20)
    assert done.stdout == "pass\n"


def test_threads(enter: Enter) -> None:
    """A worker that does not probe has a single thread for the monitor."""
    replica = enter(Replica("127.0.0.1:1", workers=6))
    replica.wait_for("/readyz", "fail")

    def threads() -> list[int]:
        return sorted(len(os.listdir(f"/proc/{pid}/task")) for pid in replica.workers())

    replica.wait_until(lambda: threads()[:4] == [2, 2, 2, 2])


OWN_CHECK = """
@health.check
def model_loaded():
    with open(os.environ["BROKEN"]) as file:
        assert str(os.getpid()) not in file.read().split()
"""


def test_own_checks(tmp_path: Path, enter: Enter) -> None:
    """The application's checks run in every worker.

    The worst result counts until that worker ends.
    """
    broken = tmp_path / "broken"
    broken.touch()
    server = enter(Server())
    env = {"BROKEN": str(broken)}
    replica = enter(Replica(server.address, workers=4, every=4, code=OWN_CHECK, env=env))
    replica.wait_for("/readyz", "pass")
    worker = replica.workers()[0]
    broken.write_text(str(worker))
    replica.wait_for("/healthz", '"down"')
    os.kill(worker, signal.SIGKILL)
    # What the worker knew would expire only after twelve seconds.
    replica.wait_for("/readyz", "pass", timeout=10)


def test_exit(enter: Enter) -> None:
    """A program exits at once, even while a dependency is silent."""
    server = enter(Server())
    code = f"""
import sys
from service_precheck import Monitor

Monitor("http://{server.address}/#attempt-timeout=50s").serve({free_port()})
sys.stdin.read()
sys.exit(7)
"""
    env, command = {"PYTHONPATH": str(SOURCE)}, [sys.executable, "-c", code]
    program = enter(Gate(command=command, env=env, inside=[enter(Pod())], stdin=subprocess.PIPE))
    server.wait_connections(1)
    program.stdin.close()
    done = program.wait(20)
    assert (done.status, done.stderr) == (7, "")


# An application with three workers. It prints each change.
REPORTER = """
import logging, os, signal
from service_precheck import Monitor

os.environ.pop("KUBERNETES_SERVICE_HOST", None)
health = Monitor(every=0.1)
logging.disable()
health.listen(lambda event: os.write(1, f"{event.condition} ".encode()))
for _ in range(3):
    if os.fork() == 0:
        health.start()
        os.write(2, b"started ")
        break
signal.pause()
"""


def test_each_application_reports_changes(enter: Enter, tmp_path: Path) -> None:
    """Applications with the same targets do not silence each other. Each reports a change once."""
    flag, pod = tmp_path / "flag", enter(Pod())
    env = {"PYTHONPATH": str(SOURCE), "PRECHECK_TARGETS": f"file://{flag}"}
    command = [sys.executable, "-c", REPORTER]
    programs = [enter(Gate(command=command, env=env, inside=[pod])) for _ in range(2)]
    for program in programs:
        program.wait_output("started " * 3)
    expected = ""
    for word, act in (("down ", flag.touch), ("up ", flag.unlink), ("down ", flag.touch)):
        expected += word
        for program in programs:
            program.wait_output(expected)
            assert program.stdout == expected
        act()
