"""`precheck monitor`: its log, its errors, and its end."""

import signal
import time
import urllib.error
import urllib.request
from pathlib import Path

import pytest

from harness.fixtures import Enter
from harness.http_servers import ScriptedHTTP, respond
from harness.limits import PID1, Cgroup
from harness.netns import Pod
from harness.ports import free_port
from harness.process import CLI, Gate, Wrapper, run
from harness.sockets import Full, Server, hang

pytestmark = pytest.mark.slow


def start(
    enter: Enter,
    port: int,
    *arguments: str,
    env: dict[str, str] | None = None,
    pid1: bool = False,
    pod: Pod | None = None,
) -> Gate:
    """Start a monitor, by default in a pod of its own, and wait until it serves its pages."""
    words = ("monitor", f"--port={port}", *arguments)
    inside: list[Wrapper] = [pod or enter(Pod())]
    inside += [PID1] if pid1 else []
    monitor = enter(Gate(*words, command=CLI, env=env, inside=inside))
    monitor.wait_output("; see http://")
    return monitor


def status(port: int) -> int:
    """Return the status of the page for readiness probes."""
    try:
        with urllib.request.urlopen(f"http://127.0.0.1:{port}/readyz", timeout=20) as reply:
            return int(reply.status)
    except urllib.error.HTTPError as error:
        with error:
            return error.code


def until_ready(port: int) -> None:
    end = time.monotonic() + 30
    while status(port) != 200:
        assert time.monotonic() < end
        time.sleep(0.02)


def log(monitor: Gate) -> list[str]:
    """Return the lines of the log without their times."""
    return [line.partition("Z ")[2] for line in monitor.stderr.splitlines()]


@pytest.mark.system
def test_log_has_a_line_for_each_change(enter: Enter) -> None:
    """The log says when a dependency goes down, why and what to do, and when it is up again.

    In between, it stays silent.
    """
    good, web = enter(Server(hang)), enter(ScriptedHTTP())
    web.on("/", respond(200))
    port = free_port()
    target = f"{web.url}/#name=api"
    monitor = start(enter, port, "--every=100ms", good.address, target)
    until_ready(port)
    web.on("/", respond(401))
    monitor.wait_output("down: api")
    probed = len(web.requests)
    while len(web.requests) < probed + 10:
        time.sleep(0.02)
    web.on("/", respond(200))
    monitor.wait_output("up: api")
    assert log(monitor) == [
        f"watching 2 targets; see http://localhost:{port}/",
        f"down: api: GET / returned 401 Unauthorized [auth-required] {{host={web.address}}}",
        (
            "  hint: log in with #user= and #password-file= (Basic), or with #token-file= "
            "(Bearer); if the healthy endpoint returns this status, add #status=401"
        ),
        "up: api: GET / returned 200",
    ]
    assert monitor.stdout == ""


@pytest.mark.system
def test_log_names_what_is_down_from_the_start(enter: Enter) -> None:
    """A dependency that has never been up is news, too. One that is up from the start is not."""
    good, shut = enter(Server(hang)), enter(Server(hang, opened=False))
    monitor = start(enter, free_port(), good.address, shut.address)
    monitor.wait_output("down: ")
    shut.open()
    monitor.wait_output("up: ")
    down, hint, up = log(monitor)[1:]
    assert down == f"down: {shut.address} refused the connection [refused]"
    assert hint.startswith("  hint: localhost is this pod")
    assert up == f"up: {shut.address} accepts connections"


@pytest.mark.system
def test_log_after_a_restart_names_what_is_still_down(enter: Enter) -> None:
    """`kubectl logs` shows only the log since the last restart.

    So it repeats what went down before.
    """
    good, server, pod, port = enter(Server(hang)), enter(Server(hang)), enter(Pod()), free_port()
    words = ("--every=100ms", good.address, server.address)
    first = start(enter, port, *words, pod=pod)
    until_ready(port)
    server.shut()
    first.wait_output("down: ")
    first.signal(signal.SIGTERM)
    first.wait()
    second = start(enter, port, *words, pod=pod)
    second.wait_output("down: ")
    # The address has worked before, so no hint questions it.
    assert log(second)[1:] == [f"down: {server.address} refused the connection [refused]"]
    assert status(port) == 200


@pytest.mark.system
def test_log_after_a_late_restart(enter: Enter) -> None:
    """The log also repeats an outage if the old results have expired, and a new one takes long."""
    web, pod, port = enter(ScriptedHTTP()), enter(Pod()), free_port()
    web.on("/", respond(503))
    words = ("--every=100ms", f"{web.url}/")
    first = start(enter, port, *words, pod=pod)
    first.wait_output("down: ")
    # By the next attempt but one, the monitor has saved the outage.
    web.wait_requests(web.count() + 2)
    first.signal(signal.SIGTERM)
    first.wait()
    web.on("/", [1.0, respond(503)])
    # Results expire after three intervals.
    time.sleep(0.3)
    second = start(enter, port, *words, pod=pod)
    second.wait_output("down: ")
    assert "503" in log(second)[1]


@pytest.mark.system
def test_a_group_is_not_down_before_its_members_have_answered(enter: Enter) -> None:
    """While one member of `any` is down and the other one has not answered yet, nobody knows the
    group's state."""
    web = enter(ScriptedHTTP())
    web.on("/", [0.5, respond(200)])
    port = free_port()
    monitor = start(enter, port, f"any(127.0.0.1:1, {web.url}/)")
    until_ready(port)
    assert len(log(monitor)) == 1


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        (("--port=x", "db:1"), "--port: 'x' is not a whole number"),
        (("--port=127.0.0.1", "db:1"), "is not a port, or an IP address with a port"),
        (("--port=localhost:80", "db:1"), "is not a port, or an IP address with a port"),
        (("--port=:80", "db:1"), "is not a port, or an IP address with a port"),
        (("--port=::1:80", "db:1"), "; write --port [ADDRESS:]PORT"),
        (("--port=127.0.0.1:0", "db:1"), "--port: 0 is out of range"),
        (
            ("--port=192.0.2.1:8081", "127.0.0.1:1"),
            "; use an address of this machine, or --port=8081 for all addresses",
        ),
        (("--every=0s", "db:1"), "--every: the duration must be greater than zero"),
        (("tpc://db:1",), "there is no scheme 'tpc'"),
        (("db:1", "--", "true"), "cannot run a command"),
    ],
)
def test_errors(arguments: tuple[str, ...], message: str) -> None:
    """After an error in the command line, the monitor exits with status 2 and names the
    error."""
    done = run("monitor", *arguments, command=CLI)
    assert (done.status, done.stdout) == (2, "")
    assert message in done.stderr


def test_port_in_use(enter: Enter) -> None:
    """If another program uses the port, the monitor exits with status 2 and names the option to
    change."""
    server = enter(Server(hang))
    done = run("monitor", f"--port={server.port}", "127.0.0.1:1", command=CLI)
    assert done.status == 2
    assert f"cannot listen on port {server.port}: Address already in use; choose" in done.stderr


@pytest.mark.system
@pytest.mark.parametrize("address", ["127.0.0.2", "[::1]"])
def test_one_address(enter: Enter, address: str) -> None:
    """With an address in `--port`, the monitor listens only there."""
    port = free_port()
    words = ("monitor", f"--port={address}:{port}", "file:///etc")
    monitor = enter(Gate(*words, command=CLI, inside=[enter(Pod())]))
    monitor.wait_output(f"; see http://{address}:{port}/")
    urllib.request.urlopen(f"http://{address}:{port}/livez", timeout=20).close()
    with pytest.raises(urllib.error.URLError, match="refused"):
        status(port)


@pytest.mark.system
def test_targets_of_the_gate(enter: Enter, tmp_path: Path) -> None:
    """The monitor reads `--from` and `PRECHECK_TARGETS`, like the gate, so that both can share
    them."""
    first, second = enter(Server(hang)), enter(Server(hang))
    (tmp_path / "targets").write_text(f"# a comment\n{first.address}\n")
    port = free_port()
    environment = {"PRECHECK_TARGETS": second.address}
    monitor = start(enter, port, f"--from={tmp_path / 'targets'}", env=environment)
    assert "watching 2 targets" in monitor.stderr


@pytest.mark.system
@pytest.mark.parametrize(("number", "code"), [(signal.SIGTERM, 143), (signal.SIGINT, 130)])
def test_a_signal_ends_process_one_at_once(enter: Enter, number: int, code: int) -> None:
    """As process 1, the monitor ends at once after a signal, even while a dependency is silent."""
    silent = enter(Full())
    target = f"127.0.0.1:{silent.port}#attempt-timeout=60s"
    monitor = start(enter, free_port(), target, pid1=True)
    began = time.monotonic()
    monitor.signal(number)
    assert monitor.wait().status == code
    assert time.monotonic() - began < 5


@pytest.mark.system
def test_process_1_reaps_orphans(enter: Enter) -> None:
    """As process 1, the monitor reaps the processes that `exec` targets leave behind."""
    target = "exec:///bin/sh#arg=-c#arg=(sleep 0.01 & ) ; exit 0"
    port = free_port()
    monitor = start(enter, port, target, "--every=20ms", pid1=True)
    until_ready(port)
    children = Path(f"/proc/{monitor.pid}/task/{monitor.pid}/children")
    most = 0
    for _ in range(100):
        most = max(most, len(children.read_text().split()))
        time.sleep(0.02)
    assert most < 10


@pytest.mark.system
@pytest.mark.parametrize("pids", [1, 2])
def test_too_few_threads(enter: Enter, pids: int) -> None:
    """The monitor needs a thread for its pages, and one for its probes.

    Without them, it names the limit.
    """
    inside: list[Wrapper] = [enter(Cgroup(pids=pids))]
    done = run("monitor", f"--port={free_port()}", "127.0.0.1:1", command=CLI, inside=inside)
    assert (done.status, done.stderr) == (
        2,
        (
            "precheck monitor: cannot start a thread; raise the limit on processes (pids) to 20 or "
            "more\n"
        ),
    )
