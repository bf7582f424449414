"""The installed commands work from end to end.

These are the only fast tests that start processes. A process has a real clock, so no assertion
here depends on how soon something happens.
"""

import json
import os
import signal
import sys
from collections.abc import Callable
from pathlib import Path

import pytest

from harness.http_servers import ScriptedHTTP, respond
from harness.names import ScriptedDNS
from harness.process import PIP, Finished, Gate, run
from harness.sockets import Server
from service_precheck.report.display import HIDE_CURSOR, SHOW_CURSOR
from tests.integrations.django_project import DjangoProject
from tests.stack.kubectl import install_kubectl
from tests.stack.snapshot import STACKS

pytestmark = pytest.mark.e2e

BIN = Path(sys.executable).parent


def precheck(*arguments: str, name: str = "precheck", **options: object) -> Finished:
    return run(*arguments, command=[str(BIN / name)], timeout=120, **options)


def test_a_list_of_names(gate: Callable[..., Gate], names: ScriptedDNS) -> None:
    """The gate waits until each name resolves, as for MySQL's primary and replicas."""
    names.negative_ttl = 0
    names.add("mysql-0.mysql", "A", "10.0.0.1")
    server = f"#server=127.0.0.1:{names.address[1]}"
    waiting = gate(f"mysql-0.mysql{server}", f"mysql-read{server}", command=PIP)
    waiting.wait_output("name-not-found")
    assert waiting.running()
    names.add("mysql-read", "A", "10.0.0.2")
    done = waiting.wait()
    assert done.status == 0
    assert "10.0.0.2" in done.stderr


def test_a_port_and_then_a_command(gate: Callable[..., Gate]) -> None:
    """The gate waits until a port opens. It then becomes the command, and has its exit status."""
    with Server(opened=False) as server:
        waiting = gate(server.address, "--", "sh", "-c", "echo $$; exit 7", command=PIP)
        waiting.wait_output("refused")
        assert waiting.stdout == ""
        server.open()
        done = waiting.wait()
    assert (done.status, done.stdout) == (7, f"{waiting.pid}\n")


def test_a_url(gate: Callable[..., Gate], web: ScriptedHTTP) -> None:
    """The gate waits until an endpoint returns 200, and can report this as JSON lines."""
    web.on("/healthz", respond(503))
    waiting = gate("--output", "json", f"{web.url}/healthz", command=PIP)
    waiting.wait_output("503 Service Unavailable")
    web.on("/healthz", respond(200))
    done = waiting.wait()
    assert done.status == 0
    assert json.loads(done.stdout.splitlines()[-1])["result"] == "open"


def test_a_timeout() -> None:
    """After the timeout, the gate exits with 124, and does not run the command."""
    with Server(opened=False) as server:
        done = run("--timeout", "200ms", server.address, "--", "echo", "started", command=PIP)
    assert (done.status, done.stdout) == (124, "")
    assert "gave up after" in done.stderr


def test_a_signal(gate: Callable[..., Gate]) -> None:
    """SIGTERM ends a waiting gate with the status that a shell would report."""
    with Server(opened=False) as server:
        waiting = gate(server.address, command=PIP)
        waiting.wait_output("refused")
        waiting.signal(signal.SIGTERM)
        assert waiting.wait().status == 128 + signal.SIGTERM


def test_invalid_input() -> None:
    """Invalid input gives status 2 and a correction, without a traceback or the password."""
    done = run("postgresql://app:hunter2@db/shop#rol=primary", command=PIP)
    assert done.status == 2
    assert "role" in done.stderr
    assert "hunter2" not in done.stderr
    assert "Traceback" not in done.stderr


def test_a_program_in_a_terminal(gate: Callable[..., Gate], tmp_path: Path) -> None:
    """In a terminal, a table shows the wait for a program's success. The cursor then returns."""
    target = f"exec:///bin/sh#arg=-c#arg=test -e {tmp_path}/done#name=job#attempt-timeout=60s"
    waiting = gate(target, command=PIP, tty=(80, 24))
    waiting.wait_output("status 1")
    (tmp_path / "done").touch()
    done = waiting.wait()
    assert done.status == 0
    assert 0 <= done.stdout.rfind(HIDE_CURSOR) < done.stdout.rfind(SHOW_CURSOR)


def test_the_pytest_plugin(gate: Callable[..., Gate], tmp_path: Path) -> None:
    """A marked test starts only after its target is ready."""
    with Server(opened=False) as server:
        marker = f"@pytest.mark.precheck('{server.address}#timeout=5m')"
        test = f"def test(): socket.create_connection(('127.0.0.1', {server.port})).close()"
        (tmp_path / "test_it.py").write_text(f"import pytest, socket\n{marker}\n{test}\n")
        plugins = ("-p", "precheck", "--disable-plugin-autoload")
        waiting = gate(*plugins, "test_it.py", command=[str(BIN / "pytest")], cwd=tmp_path)
        waiting.wait_output("precheck: waiting up to", timeout=120)
        server.open()
        assert "1 passed" in waiting.wait().stdout


def test_the_django_command(tmp_path: Path) -> None:
    """`manage.py precheck --migrations` reads the settings, and names the missing migrations."""
    with DjangoProject(tmp_path).python("manage.py", "precheck", "--migrations") as waiting:
        waiting.wait_output("not applied: admin.0001_initial", timeout=120)


def test_lint() -> None:
    """`precheck lint` finds a deadlock, and exits with 1."""
    done = precheck("lint", str(STACKS / "two-wait-for-each-other"))
    assert (done.status, done.stderr) == (1, "")
    assert "wait for each other" in done.stdout


def test_why(tmp_path: Path) -> None:
    """The kubectl plugin finds the missing storage class, with a kubectl that replays a cluster."""
    install_kubectl(tmp_path, "storage-class-missing")
    path = f"{tmp_path}:{os.environ['PATH']}"
    done = precheck("why", "shop", name="kubectl-precheck", env={"PATH": path})
    assert done.status == 1
    assert 'there is no storage class "fast"' in done.stdout
