"""The client for the API server: logins, broken replies and limits."""

from pathlib import Path

import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from harness.attempts import Ask
from harness.sockets import Server, answer, close, hang
from service_precheck.core.errors import NotReady
from service_precheck.core.verdict import Verdict
from service_precheck.kubernetes import client, list_reader
from service_precheck.kubernetes.access import Access
from service_precheck.net.attempt import Attempt, Shared
from service_precheck.system import clock
from tests.kubernetes.scripted import (
    ApiServer,
    Reply,
    kubeconfig,
    listed,
    named,
    ok,
    status,
    watching,
)


def test_client_reads_a_rotated_token_after_one_refusal(api: ApiServer, tmp_path: Path) -> None:
    """If the server refuses a token, and the token's file has changed since the client read it, the
    client sends the new token at once."""
    token = tmp_path / "token"
    token.write_text("first-token\n")
    config = kubeconfig(tmp_path, f"http://127.0.0.1:{api.port}", tokenFile="token")

    def refuse() -> Reply:
        token.write_text("second-token\n")
        return status(401, "Unauthorized")

    api.lists = [refuse, listed("10", named("a"))]
    assert next(watching(f"kube://cm/a#kubeconfig={config}")).ready
    assert api.tokens == ["Bearer first-token", "Bearer second-token"]


def test_client_sends_a_refused_token_only_once(api: ApiServer, tmp_path: Path, ask: Ask) -> None:
    """If the server refuses a token, the client does not repeat the request, and the cause is
    `auth-refused`. If there is no token, the cause is `auth-required`."""
    config = kubeconfig(tmp_path, f"http://127.0.0.1:{api.port}", token="a-token")
    api.lists = [status(401, "Unauthorized")]
    verdict = ask(f"kube://cm/a#kubeconfig={config}")
    assert verdict.cause == "auth-refused"
    assert len(api.requests) == 1
    config = kubeconfig(tmp_path, f"http://127.0.0.1:{api.port}")
    assert ask(f"kube://cm/a#kubeconfig={config}").cause == "auth-required"


def test_refused_login_ignores_retry_after(api: ApiServer, config: Path, ask: Ask) -> None:
    """The client follows the header Retry-After if the server is not ready (503), but not if the
    server refuses the login (401)."""
    api.lists = [status(401, "Unauthorized", Retry_After="7")]
    assert ask(f"kube://cm/a#kubeconfig={config}").retry_after is None
    api.lists = [status(503, "starting", Retry_After="2")]
    assert ask(f"kube://cm/a#kubeconfig={config}").retry_after == 2.0


@pytest.mark.slow
def test_client_gives_up_an_overdue_watch(
    api: ApiServer, config: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """If the server does not end a watch in time, and sends nothing, the cause is `no-reply`."""
    monkeypatch.setattr(client, "MIN_WATCH_SECONDS", 1)
    monkeypatch.setattr(client, "WATCH_GRACE_SECONDS", -0.8)
    api.lists = [listed("10")]
    verdicts = watching(f"kube://cm/a#kubeconfig={config}")
    assert next(verdicts).cause == "missing-object"
    with pytest.raises(NotReady) as error:
        next(verdicts)
    assert error.value.verdict.cause == "no-reply"


@pytest.mark.slow
def test_silent_server_is_no_reply(tmp_path: Path, ask: Ask) -> None:
    """If the server accepts the connection but never replies, the cause is `no-reply`."""
    with Server(hang) as server:
        config = kubeconfig(tmp_path, f"http://{server.address}")
        verdict = ask(f"kube://pod/a#kubeconfig={config}", 0.2)
    assert (verdict.cause, verdict.inconclusive) == ("no-reply", True)


def test_client_refuses_objects_above_the_size_limit(
    api: ApiServer, config: Path, ask: Ask, monkeypatch: pytest.MonkeyPatch
) -> None:
    """If an object is too large, the cause is `protocol`."""
    monkeypatch.setattr(list_reader, "MAX_OBJECT_BYTES", 1 << 20)
    api.lists = [listed("1", named("x", data={"a": "x" * (1 << 20)}))]
    verdict = ask(f"kube://cm/x#jsonpath=data.a#kubeconfig={config}")
    assert verdict.cause == "protocol"
    assert "more than 1 MiB" in verdict.seen


def test_objects_of_a_list_get_their_kind(api: ApiServer, config: Path, ask: Ask) -> None:
    """The API server leaves out the kind and the API version of the objects in a list, but not in a
    watch."""
    secrets = [{"metadata": {"name": "x"}}]
    api.lists = [ok({"kind": "SecretList", "apiVersion": "v1", "items": secrets})]
    fields = "#jsonpath={.kind}=Secret#jsonpath={.apiVersion}=v1"
    assert ask(f"kube://secret/x{fields}#kubeconfig={config}").ready


def test_incomplete_error_keeps_its_message(tmp_path: Path, ask: Ask) -> None:
    """If the connection ends in the middle of an error reply, the verdict shows the part that
    arrived."""
    reply = b"HTTP/1.1 502 Bad Gateway\r\nContent-Length: 99\r\n\r\nno route to the API server"
    with Server(answer(b"\r\n\r\n", reply, then=close)) as server:
        config = kubeconfig(tmp_path, f"http://{server.address}")
        verdict = ask(f"kube://pod/a#kubeconfig={config}")
    assert verdict.cause == "unexpected-status"
    assert "502 Bad Gateway: no route to the API server" in verdict.seen


GOOD = (
    b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n"
    b'3f\r\n{"metadata":{"resourceVersion":"1"},"items":[{"metadata":{}}]}\n\r\n0\r\n\r\n'
)


@pytest.mark.slow
@settings(
    max_examples=150, deadline=None, suppress_health_check=[HealthCheck.function_scoped_fixture]
)
@given(st.integers(0, len(GOOD)), st.binary(max_size=6), st.integers(0, 8))
def test_any_reply_gives_a_verdict(
    tmp_path: Path, ask: Ask, at: int, instead: bytes, cut: int
) -> None:
    """A corrupt reply always leads to a verdict, never to another exception."""
    raw = GOOD[:at] + instead + GOOD[at + cut :]

    with Server(answer(b"\r\n\r\n", raw, then=close)) as server:
        config = kubeconfig(tmp_path, f"http://{server.address}")
        assert isinstance(ask(f"kube://pod/a#kubeconfig={config}", 2.0), Verdict)


@pytest.mark.parametrize(
    "head",
    [
        b"HTTP/1.0 200 OK\r\nContent-Length: %d",
        b"HTTP/1.1 200 OK\r\nX-Length: %d",
        b"HTTP/1.1 200 OK\r\nConnection: x\r\nConnection: close\r\nContent-Length: %d",
    ],
)
def test_client_does_not_reuse_a_closed_connection(head: bytes, tmp_path: Path) -> None:
    """If a reply or an error ends its connection, the next request uses a new one."""
    reply = head % 2 + b"\r\n\r\n{}"
    for code, result in ((b"200", "{}"), (b"404", "missing-object")):
        with Server(answer(b"\r\n\r\n", reply.replace(b"200", code), then=close)) as server:
            access = Access("127.0.0.1", server.port, "", None, lambda _: "")
            with client.Client(access, Attempt(clock.monotonic() + 30, Shared())) as api:
                for _ in range(2):
                    try:
                        seen = str(api.get("/apis"))
                    except NotReady as error:
                        seen = str(error.verdict.cause)
                    assert seen == result
