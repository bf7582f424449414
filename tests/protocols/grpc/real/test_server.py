"""Tests of `grpc:` and `grpcs:` with a real grpcio server.

The verdicts must agree with grpcio's client.
"""

import time
from collections.abc import Callable, Iterator
from pathlib import Path

import grpc
import pytest

from harness.attempts import Ask
from harness.facts import check_version
from harness.fixtures import Enter
from harness.opening import opened
from harness.process import Gate
from harness.protocols.grpc.server import GrpcServer
from harness.tls import Authority

pytestmark = pytest.mark.xdist_group("grpc")

StartGate = Callable[..., Gate]


@pytest.fixture(scope="module")
def server() -> Iterator[GrpcServer]:
    """Return a server that requires no login."""
    with GrpcServer() as started:
        yield started


@pytest.fixture(scope="module")
def guarded() -> Iterator[GrpcServer]:
    """Return a server that requires a token as its login."""
    with GrpcServer(token="sesame-open") as started:
        yield started


@pytest.mark.parametrize("scheme", ["grpc", "grpcs"])
def test_versions(scheme: str) -> None:
    """The documentation lists the version of grpcio that these tests use."""
    check_version(scheme, f"grpcio {grpc.__version__}")


@pytest.mark.smoke
def test_ready(server: GrpcServer, ask: Ask) -> None:
    """A target without `service` is ready when the server as a whole is SERVING."""
    assert server.health() == "SERVING"
    verdict = ask(f"grpc://{server.address}/")
    assert verdict.ready
    assert verdict.seen == f"{server.address} reports SERVING for the whole server"


@pytest.mark.parametrize(
    ("state", "cause"),
    [
        ("SERVING", None),
        ("NOT_SERVING", "not-ready"),
        ("UNKNOWN", "not-ready"),
        ("SERVICE_UNKNOWN", "missing-object"),
    ],
)
def test_states(server: GrpcServer, state: str, cause: str | None, ask: Ask) -> None:
    """The verdict shows the same state of the service as grpcio's client does."""
    server.set("shop.Cart", state)
    assert server.health("shop.Cart") == state
    verdict = ask(f"grpc://{server.address}#service=shop.Cart")
    assert verdict.cause == cause
    assert verdict.seen == f"{server.address} reports {state} for the service shop.Cart"


def test_unknown_service(server: GrpcServer, ask: Ask) -> None:
    """If the health service does not know the service in the target, the cause is
    `missing-object`."""
    assert server.health("shop.Nothing") == "NOT_FOUND"
    verdict = ask(f"grpc://{server.address}#service=shop.Nothing")
    assert verdict.cause == "missing-object"
    assert "does not know the service shop.Nothing" in verdict.seen


def test_no_health_service(ask: Ask) -> None:
    """A server without a health service is `unsupported`, and the hint suggests other checks."""
    with GrpcServer(health=False) as bare:
        assert bare.health() == "UNIMPLEMENTED"
        verdict = ask(f"grpc://{bare.address}")
    assert verdict.cause == "unsupported"
    assert "no health service" in verdict.seen
    assert "checks only that the port is open" in verdict.hint


@pytest.mark.parametrize(
    ("token", "cause"),
    [
        ("", "auth-required"),
        ("wrong-token", "auth-refused"),
        ("guest", "forbidden"),
        ("sesame-open", None),
    ],
)
def test_logins(
    guarded: GrpcServer, token: str, cause: str | None, ask: Ask, tmp_path: Path
) -> None:
    """A token may come from `metadata`, `metadata-file` or `token-file`.

    The verdict shows the server's message, but never the token.
    """
    login = f"Bearer {token}"
    expected = guarded.health(metadata=(("authorization", login),) if token else ())
    assert (expected == "SERVING") is (cause is None)
    (tmp_path / "token").write_text(f"{token}\n")
    (tmp_path / "metadata").write_text(f"{login}\n")
    ways = [
        f"#metadata=authorization: {login}",
        f"#metadata-file=authorization={tmp_path / 'metadata'}",
        f"#token-file={tmp_path / 'token'}",
    ]
    for way in ways if token else [""]:
        verdict = ask(f"grpc://{guarded.address}{way}")
        assert verdict.cause == cause, verdict
        assert token != "wrong-token" or token not in verdict.seen
        assert cause is None or expected in verdict.seen


def test_secret_that_is_missing(server: GrpcServer, ask: Ask, tmp_path: Path) -> None:
    """If the file in `metadata-file` is missing or its content is not valid, the cause is
    `local`."""
    missing = ask(f"grpc://{server.address}#metadata-file=x-key={tmp_path / 'none'}")
    assert missing.cause == "local"
    (tmp_path / "odd").write_text("two\nlines")
    odd = ask(f"grpc://{server.address}#metadata-file=x-key={tmp_path / 'odd'}")
    assert odd.cause == "local"
    assert "two" not in odd.seen


def test_tls(ask: Ask, authority: Authority) -> None:
    """`grpcs` verifies the server's certificate.

    If a `grpc` target reaches a port that uses TLS, the hint suggests `grpcs`.
    """
    with GrpcServer(certificate=authority.issue()) as server:
        assert server.health(authority=authority.file) == "SERVING"
        good = f"grpcs://{server.address}#ca={authority.file}"
        assert ask(good).ready
        assert ask(f"grpcs://{server.address}#insecure").ready
        for bad, cause in (
            (f"grpcs://{server.address}", "tls-untrusted"),
            (f"{good}#server-name=other.example", "tls-name"),
            (f"{good}#min-days=1000", "tls-expired"),
        ):
            verdict = ask(bad, 2)
            assert verdict.cause == cause, verdict
        verdict = ask(f"grpc://{server.address}", 2)
        assert verdict.cause == "closed-early"
        assert "grpcs://" in verdict.hint


def test_client_certificates(ask: Ask, enter: Enter, authority: Authority) -> None:
    """A server that requires a client certificate closes connections without one.

    The hint explains that.
    """
    with GrpcServer(certificate=authority.issue(), demand=authority) as server:
        ours, theirs = authority.client(), enter(Authority()).client()
        where = f"{server.address}#ca={authority.file}"
        assert ask(f"grpcs://{where}#cert={ours.chain}#key={ours.key}").ready
        for scheme in ("grpcs", "tls", "https"):
            without = ask(f"{scheme}://{where}", 2)
            assert without.cause in ("closed-early", "tls-client-cert"), without
            assert "add #cert=PATH and #key=PATH" in without.hint
            other = ask(f"{scheme}://{where}#cert={theirs.chain}#key={theirs.key}", 2)
            assert other.cause in ("closed-early", "tls-client-cert"), other
            assert "the client certificate" in other.seen


def test_tls_to_a_plain_port(server: GrpcServer, ask: Ask) -> None:
    """If the target uses TLS and the port does not, the cause is `tls-plaintext`."""
    verdict = ask(f"grpcs://{server.address}#insecure", 2)
    assert verdict.cause == "tls-plaintext"
    assert verdict.hint == "use grpc://"


def test_hangs(server: GrpcServer, ask: Ask) -> None:
    """A server that hangs accepts connections but never replies, so the cause is `no-reply`."""
    server.pause()
    try:
        verdict = ask(f"grpc://{server.address}", 0.4)
    finally:
        server.resume()
    assert verdict.cause == "no-reply"
    assert ask(f"grpc://{server.address}").ready


def test_no_harm(server: GrpcServer, ask: Ask) -> None:
    """Three hundred attempts, successful or not, leave no line in the server's log."""
    before = server.log
    for service in ("", "#service=shop.Nothing", "#service=shop.Cart"):
        for _ in range(100):
            ask(f"grpc://{server.address}{service}")
    assert server.health() == "SERVING"
    assert server.log == before


def test_changes_under_the_gate(server: GrpcServer, gate: StartGate) -> None:
    """A waiting gate reports each new state of the service, and opens when the state is SERVING."""
    server.set("shop.Late", "NOT_SERVING")
    running = gate(f"grpc://{server.address}#service=shop.Late")
    running.wait_output("reports NOT_SERVING for the service shop.Late")
    server.set("shop.Late", "SERVICE_UNKNOWN")
    running.wait_output("reports SERVICE_UNKNOWN")
    assert running.running()
    server.set("shop.Late", "SERVING")
    began = time.monotonic()
    assert running.wait().status == 0
    print(f"{(time.monotonic() - began) * 1000:.0f} ms after the change")
    assert server.health("shop.Late") == "SERVING"


def test_starts_under_the_gate(enter: Enter, gate: StartGate) -> None:
    """A gate opens when the server has started.

    After a restart of the server, a second gate opens in the same way.
    """
    late = GrpcServer()
    running = gate(f"grpc://{late.address}")
    running.wait_output("refused")
    enter(late)
    opened(running, lambda: late.health() == "SERVING")
    late.stop()
    running = gate(f"grpc://{late.address}")
    running.wait_output("refused")
    late.start()
    opened(running, lambda: late.health() == "SERVING")
