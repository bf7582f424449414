"""Tests of `temporal:` with Temporal's development server.

The verdicts must agree with Temporal's own client.
"""

import re
import subprocess
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

from harness.attempts import Ask
from harness.daemon import Daemon
from harness.facts import check_version
from harness.fixtures import Enter
from harness.opening import opened
from harness.ports import free_port
from harness.process import Gate, need
from harness.protocols.temporal.server import Temporal
from harness.tls import Authority
from service_precheck.net import protobuf

pytestmark = pytest.mark.xdist_group("temporal")


@pytest.fixture(scope="module")
def server() -> Iterator[Temporal]:
    """Return a server that has only the namespace `default`."""
    with Temporal() as started:
        yield started.wait_serving()


def test_version(server: Temporal) -> None:
    """The documentation lists the version of Temporal that these tests use."""
    program = server.argv[0]
    shown = subprocess.run([program, "--version"], capture_output=True, text=True).stdout
    check_version("temporal", f"Temporal {re.findall('Server ([0-9.]+)', shown)[0]}")


def test_ready(server: Temporal, ask: Ask) -> None:
    """The frontend serves workers. With a namespace in the target, the verdict contains it."""
    verdict = ask(f"temporal://{server.address}")
    assert verdict.ready, verdict
    assert "SERVING" in verdict.seen
    verdict = ask(f"temporal://{server.address}/default")
    assert verdict.ready, verdict
    assert verdict.seen.endswith(", has the namespace default")


def test_a_gate_waits_for_a_namespace(server: Temporal, gate: Callable[..., Gate]) -> None:
    """While a namespace is missing, the gate reports that.

    It opens after somebody has created the namespace.
    """
    running = gate(f"temporal://{server.address}/my%20shop")
    running.wait_output("Namespace my shop is not found")
    assert not server.works("my shop")
    assert running.running()
    assert server.cli("operator", "namespace", "create", "-n", "my shop").returncode == 0
    assert running.wait().status == 0


@pytest.mark.parametrize("name", ["first", "second", "third"])
def test_a_new_namespace(name: str, server: Temporal, ask: Ask) -> None:
    """The frontend remembers for a second that a namespace was missing.

    The target is ready only after that.

    A periodic refresh of the frontend's cache can end this second early, so the test has three
    cases.
    """
    target = f"temporal://{server.address}/{name}"
    assert ask(target).cause == "missing-object"
    # Field 4 is the retention: one day.
    server.call("RegisterNamespace", protobuf.text(1, name) + b"\x22\x04\x08\x80\xa3\x05")
    server.wait_until(lambda: ask(target).ready)
    # The fields are the namespace, the workflow's ID, its type, its task queue and the request's
    # ID.
    fields = ((1, name), (2, "one"), (3, "\n\1t"), (4, "\n\1q"), (10, "request"))
    server.call("StartWorkflowExecution", b"".join(protobuf.text(*field) for field in fields))


def test_a_deleted_namespace(server: Temporal, gate: Callable[..., Gate]) -> None:
    """`not(...)` waits while the namespace exists, and opens after somebody has deleted it."""
    assert server.cli("operator", "namespace", "create", "-n", "past").returncode == 0
    server.wait_until(lambda: server.works("past"))
    running = gate(f"not(temporal://{server.address}/past)")
    running.wait_output("still")
    assert server.cli("operator", "namespace", "delete", "-n", "past", "--yes").returncode == 0
    assert running.wait().status == 0


def test_a_deprecated_namespace(server: Temporal, ask: Ask) -> None:
    """A deprecated namespace still exists, but clients cannot start workflows in it."""
    assert server.cli("operator", "namespace", "create", "-n", "old").returncode == 0
    # Field 2 contains the changes. Its field 4 is the state.
    server.call("UpdateNamespace", protobuf.text(1, "old") + b"\x12\x02" + protobuf.number(4, 2))
    verdict = ask(f"temporal://{server.address}/old")
    assert verdict.cause == "not-ready"
    assert verdict.seen.endswith("has the namespace old, but it is deprecated")
    start = ("workflow", "start", "-n", "old", "--type", "t", "--task-queue", "q")
    server.wait_until(lambda: "Deprecated" in server.cli(*start).stderr)


def test_starts_under_the_gate(enter: Enter, gate: Callable[..., Gate]) -> None:
    """A gate opens when Temporal's own client works, and not earlier."""
    late = Temporal()
    running = gate(f"temporal://{late.address}/default")
    running.wait_output("refused")
    enter(late)
    opened(running, late.works)


def test_hangs(server: Temporal, ask: Ask) -> None:
    """A server that hangs accepts connections but never replies, so the cause is `no-reply`."""
    server.pause()
    try:
        verdict = ask(f"temporal://{server.address}", 0.4)
    finally:
        server.resume()
    assert verdict.cause == "no-reply"


def test_tls(
    server: Temporal, ask: Ask, enter: Enter, authority: Authority, tmp_path: Path
) -> None:
    """A proxy in front of Temporal requires TLS. The hints explain how to turn TLS on and off."""
    port = free_port()
    certificate = authority.issue()
    pem = tmp_path / "pem"
    pem.write_text(certificate.chain.read_text() + certificate.key.read_text())
    (tmp_path / "haproxy.cfg").write_text(
        "defaults\n mode tcp\n timeout connect 5s\n timeout client 1m\n timeout server 1m\n"
        f"listen tls\n bind 127.0.0.1:{port} ssl crt {pem} alpn h2\n server one {server.address}\n"
    )
    proxy = Daemon(need("haproxy", "haproxy"), "-db", "-f", str(tmp_path / "haproxy.cfg"))
    enter(proxy).wait_until(lambda: ask(f"127.0.0.1:{port}").ready)
    assert ask(f"temporal://127.0.0.1:{port}/default#ca={authority.file}").ready
    assert ask(f"temporal://127.0.0.1:{port}/default#tls", 2).cause == "tls-untrusted"
    verdict = ask(f"temporal://127.0.0.1:{port}/default", 2)
    assert (verdict.cause, verdict.hint) == (
        "closed-early",
        "if the server requires TLS, add #tls",
    )
    verdict = ask(f"temporal://{server.address}#tls", 2)
    assert (verdict.cause, verdict.hint) == (
        "tls-plaintext",
        "remove #tls and the other TLS options",
    )


def test_no_harm(server: Temporal, ask: Ask) -> None:
    """A hundred attempts, successful or not, leave no line in the server's log."""
    before = server.log
    for path in ("", "/default", "/nothing", "/default#token-file=/etc/hostname"):
        for _ in range(25):
            ask(f"temporal://{server.address}{path}")
    assert server.works()
    assert server.log == before
