"""The package on macOS. On Linux, these tests run it in a process that lacks everything that macOS
lacks.

The workflow `ci` runs them on a real Mac. See `harness.macos`.
"""

import base64
import errno
import os
import shlex
import signal
import socket
import ssl
import sys
import urllib.request
from collections.abc import Callable
from pathlib import Path

import pytest

from harness import macos
from harness.attempts import Ask, probe
from harness.fixtures import Enter
from harness.http_servers import ScriptedHTTP, respond
from harness.names import ScriptedDNS
from harness.ports import free_port
from harness.process import CLI, GATE, SOURCE, Finished, Gate, run
from harness.recording import all_recordings, play
from harness.sockets import Server, hang
from harness.tls import TLS, Authority
from service_precheck.net import roots
from service_precheck.net.attempt import Shared
from service_precheck.net.dns.resolver import Resolver
from tests.kubernetes.scripted import kubeconfig, listed, named, tls_server
from tests.monitor.running import until
from tests.net.dns.simulated import Set

pytestmark = pytest.mark.slow


@pytest.fixture(scope="session")
def start(tmp_path_factory: pytest.TempPathFactory) -> str:
    """Return a line of Python code that makes the rest of a script run as on macOS."""
    return macos.pretend(tmp_path_factory.mktemp("macos"))


@pytest.fixture(scope="session")
def gate(start: str) -> list[str]:
    """Return the command for a gate as on macOS."""
    return [*GATE[:-1], start + GATE[-1]]


@pytest.fixture(scope="session")
def cli(start: str) -> list[str]:
    """Return the command for `precheck` as on macOS."""
    return [*CLI[:-1], start + CLI[-1]]


@pytest.fixture(scope="session")
def script(start: str) -> Callable[..., Finished]:
    """Return a function that runs a Python script with the package, as on macOS."""

    def run_script(text: str, *arguments: str) -> Finished:
        path = f"import sys\nsys.path.insert(0, {str(SOURCE)!r})\n"
        return run(*arguments, command=[sys.executable, "-c", start + path + text])

    return run_script


def test_the_list_contains_what_the_package_uses_on_linux() -> None:
    """The type checker knows which names exist only on Linux."""
    names = macos.only_on_linux()
    assert {"SOCK_NONBLOCK", "TCP_KEEPIDLE", "epoll", "memfd_create", "pipe2"} <= {*names}
    assert not {"socket", "poll", "posix_spawn", "TCP_KEEPINTVL", "ECONNREFUSED"} & {*names}


def test_the_gate_waits_for_all_kinds_of_targets(
    gate: list[str],
    enter: Enter,
    names: ScriptedDNS,
    web: ScriptedHTTP,
    authority: Authority,
    folder: Path,
) -> None:
    """The gate probes names, ports, pages, sockets, commands and services."""
    names.add("db.test", "A", "127.0.0.1")
    web.on("/", respond())
    secure = enter(ScriptedHTTP(tls=TLS(authority.issue())))
    secure.on("/", respond())
    late = enter(Server(hang, opened=False))
    recorded = {recording.name: recording for recording in all_recordings()}
    targets = [
        f"dns://db.test#server=127.0.0.1:{names.address[1]}",
        f"localhost:{enter(Server(hang)).port}",
        late.address,
        web.url,
        f"https://localhost:{secure.port}/#ca={authority.file}",
        f"unix://{enter(Server(hang, path=folder / 'socket')).path}",
        "exec:///bin/sh#arg=-c#arg=echo ready",
        *(enter(play(recorded[name], authority)) for name in ("redis", "mysql", "zookeeper")),
    ]
    waiting = enter(Gate(*targets, "--", "/bin/echo", "started", command=gate))
    waiting.wait_output("refused")
    late.open()
    done = waiting.wait()
    assert (done.status, done.stdout) == (0, "started\n"), done.stderr
    assert done.stderr.count(" ready: ") == len(targets)


@pytest.mark.parametrize(
    ("target", "message"),
    [
        (
            "redis://localhost#unix-socket=@name",
            "macOS has no abstract sockets such as @name [local]",
        ),
        ("exec:///bin/sh#arg=-c#arg=exit 3", "/bin/sh exited with status 3 [not-ready]"),
        ("exec:///bin/sleep#arg=60#attempt-timeout=100ms", "was still running after 0.1 s"),
        ("127.0.0.1:1", "127.0.0.1:1 refused the connection [refused]"),
        ("dns://db.test#server=127.0.0.1:1", "127.0.0.1:1 does not listen for DNS queries"),
    ],
)
def test_the_gate_reports_why_it_waits(gate: list[str], target: str, message: str) -> None:
    """Each problem has the same cause as on Linux. What only Linux has, the gate names."""
    with Gate(target, command=gate) as running:
        running.wait_output(message)


def test_a_command_ends_with_everything_it_started(
    gate: list[str], enter: Enter, tmp_path: Path
) -> None:
    """After a command has ended, the gate also kills what it left in the background."""
    pipe = tmp_path / "pipe"
    os.mkfifo(pipe)
    # Opening the pipe waits until both ends are open. So the background process has opened it when
    # the command ends.
    script = f"sleep 60 < {pipe} & : > {pipe}; exit 1"
    enter(Gate(f"exec:///bin/sh#arg=-c#arg={script}", command=gate)).wait_output("status 1")

    def is_open() -> bool:
        try:
            os.close(os.open(pipe, os.O_WRONLY | os.O_NONBLOCK))
        except OSError as error:
            return error.errno != errno.ENXIO
        return True

    until(lambda: not is_open(), 30)


def test_the_live_table_ends_at_ctrl_c(gate: list[str], enter: Enter) -> None:
    """The gate draws on a terminal without poll(2), and restores the cursor at a signal."""
    # As at a real terminal, a shell outlives the gate. Otherwise, macOS could discard the last
    # output.
    shell = ["/bin/sh", "-c", 'trap : INT; "$@"; exit $?', "sh", *gate]
    waiting = enter(Gate("127.0.0.1:1#name=db", command=shell, tty=(80, 24)))
    waiting.wait_output("ready after")
    waiting.wait_output("ready after", after=len(waiting.stdout))
    os.killpg(waiting.pid, signal.SIGINT)
    done = waiting.wait()
    assert done.status == 130
    assert "ended by SIGINT" in done.stdout
    assert done.stdout.rstrip().endswith("\x1b[?25h")


def test_names_that_only_macos_knows(
    monkeypatch: pytest.MonkeyPatch, names: ScriptedDNS, enter: Enter
) -> None:
    """The gate asks macOS for addresses, which also knows the names of a VPN."""

    def look_up(name: bytes, *_: object) -> list[tuple[object, ...]]:
        if name != b"db.vpn.example":
            raise socket.gaierror(socket.EAI_NONAME, "unknown")
        return [(socket.AF_INET, socket.SOCK_STREAM, 6, "", ("127.0.0.1", 0))]

    monkeypatch.setattr(socket, "getaddrinfo", look_up)
    monkeypatch.setattr(sys, "platform", "darwin")
    shared = Shared(Resolver(Set(servers=(names.address,))))
    server = enter(Server(hang))
    assert probe(f"db.vpn.example:{server.port}", shared).ready
    assert probe("db.vpn.example", shared).seen == "resolves to 127.0.0.1 in the system's resolver"
    assert not names.queries
    assert probe("dns://db.vpn.example#type=TXT", shared).cause == "name-not-found"
    assert probe("other.example", shared).cause == "name-not-found"


def test_python_without_root_certificates_uses_those_of_macos(
    monkeypatch: pytest.MonkeyPatch, authority: Authority, enter: Enter, ask: Ask
) -> None:
    """Python from python.org has no root certificates, but macOS has a file with them."""
    paths = ssl.get_default_verify_paths()._replace(cafile="", capath="")
    monkeypatch.setattr(ssl, "get_default_verify_paths", lambda: paths)
    monkeypatch.delenv("SSL_CERT_FILE", raising=False)
    monkeypatch.delenv("SSL_CERT_DIR", raising=False)
    target = f"tls://localhost:{enter(Server(hang, tls=TLS(authority.issue()))).port}"
    assert ask(target).cause == "tls-untrusted"
    monkeypatch.setattr(roots, "BUNDLES", (str(authority.file),))
    assert ask(target).ready


def test_a_certificate_in_a_kubeconfig_leaves_no_file(gate: list[str], tmp_path: Path) -> None:
    """OpenSSL reads keys only from files, and macOS has no files in memory.

    The gate removes its files.
    """
    (tmp_path / "temporary").mkdir()

    def data(path: Path) -> str:
        return base64.b64encode(path.read_bytes()).decode()

    with tls_server("127.0.0.1", ssl.CERT_REQUIRED) as (api, authority):
        client = authority.client("somebody")
        config = kubeconfig(
            tmp_path,
            f"https://127.0.0.1:{api.port}",
            {"certificate-authority-data": data(authority.file)},
            **{"client-certificate-data": data(client.chain), "client-key-data": data(client.key)},
        )
        env = {"TMPDIR": str(tmp_path / "temporary")}
        for found, status in (((named("a"),), 0), ((), 124)):
            api.lists = [listed("1", *found)]
            target = f"kube://cm/a#kubeconfig={config}"
            done = run(target, "--timeout", "2s", command=gate, env=env)
            assert done.status == status, done.stderr
            assert not list((tmp_path / "temporary").iterdir())


def test_the_library_waits_and_checks(script: Callable[..., Finished]) -> None:
    """`wait`, `wait_async` and `check` work, and the program ends without an error."""
    text = """
import asyncio
from service_precheck import WaitTimeout, check, wait, wait_async
assert wait(sys.argv[1]).ready
assert asyncio.run(wait_async(sys.argv[1])).ready
assert [state.ready for state in check(*sys.argv[1:]).states] == [True, False]
try:
    wait(sys.argv[2], timeout=0.2)
except WaitTimeout:
    print("in time")
"""
    with Server(hang) as server:
        done = script(text, server.address, "127.0.0.1:1")
    assert (done.status, done.stdout, done.stderr) == (0, "in time\n", "")


def test_a_monitor_frees_its_port(script: Callable[..., Finished]) -> None:
    """`serve` answers probes. After `close`, the program can use the port again."""
    text = """
import time, urllib.parse, http.client
from service_precheck import Monitor

def answers(port):
    connection = http.client.HTTPConnection("127.0.0.1", port, timeout=5)
    connection.request("GET", "/readyz")
    return connection.getresponse().status == 200

port = int(sys.argv[1])
for _ in range(2):
    health = Monitor(sys.argv[2])
    while True:
        try:
            health.serve(port)
            break
        except OSError as error:
            assert "in use" in str(error), error
            time.sleep(0.01)
    while not answers(port):
        time.sleep(0.01)
    health.close()
print("twice")
"""
    with Server(hang) as server:
        done = script(text, str(free_port()), server.address)
    assert (done.status, done.stdout, done.stderr) == (0, "twice\n", "")


def test_two_monitors_share_their_probes(cli: list[str], enter: Enter) -> None:
    """Two processes with the same targets find each other without /dev/shm.

    When one ends, the other takes over.
    """
    server = enter(Server(hang))
    words = ("monitor", "--every=100ms", f"--port={free_port()}", f"{server.address}#name=db")
    # Outside a pod, only the members of one process group share their probes.
    in_pod = {"KUBERNETES_SERVICE_HOST": "127.0.0.1"}
    first, second = (enter(Gate(*words, command=cli, env=in_pod)) for _ in range(2))
    for monitor in (first, second):
        monitor.wait_output("watching 1 target")
    first.signal(signal.SIGTERM)
    assert first.wait().status == 143
    server.wait_connections(len(server.connections) + 3)
    port = words[2].partition("=")[2]
    with urllib.request.urlopen(f"http://127.0.0.1:{port}/healthz", timeout=10) as reply:
        assert b'"db"' in reply.read()


def test_a_port_in_use_is_an_error(cli: list[str], enter: Enter) -> None:
    """`precheck monitor` reports a port that another program uses."""
    port = enter(Server(hang, host="::")).port
    done = run("monitor", f"--port={port}", "127.0.0.1:1", command=cli)
    assert done.status == 2
    assert f"cannot listen on port {port}: Address already in use" in done.stderr


def test_the_demo_opens(gate: list[str], cli: list[str], tmp_path: Path) -> None:
    """`precheck demo` starts the gate with the same Python, so this gate also runs as on macOS."""
    python = tmp_path / "python"
    # Replace `python -P -m service_precheck`.
    start = f'[ "$1" = -P ] || exec {sys.executable} "$@"'
    python.write_text(f'#!/bin/sh\n{start}\nshift 3\nexec {shlex.join(gate)} "$@"\n')
    python.chmod(0o755)
    change = f"import sys; sys.executable = {str(python)!r}\n"
    command = [*cli[:-1], change + cli[-1]]
    done = run("demo", command=command)
    assert done.status == 0, done.stderr
    assert "my-app: started" in done.stdout
