"""Tests of `temporal:` with a scripted server: requests, logins, invalid replies, and errors.

The folder `real` has the tests with a real server.
"""

import pytest

from harness.attempts import Ask
from harness.errors import reports
from harness.sockets import Server
from service_precheck import reading
from service_precheck.core.errors import UsageError
from service_precheck.net import protobuf
from service_precheck.targets.groups import leaves
from tests.protocols.grpc.scripted import Reply, Scripted, reply, status

SERVING = reply(protobuf.number(1, 1))
INCOMPLETE = status(3, "Execution is not set on request.")


def described(name: str, state: int = 1) -> Reply:
    """Return a reply that describes the namespace `name`. The state 1 is REGISTERED."""
    information = protobuf.text(1, name) + protobuf.number(2, state)
    return reply(b"\n" + bytes((len(information),)) + information)


def test_requests(ask: Ask) -> None:
    """The probe checks the service that workers use, then the namespace.

    All requests contain the API key.
    """
    scripted = Scripted(SERVING, described("shop"), INCOMPLETE)
    with Server(scripted) as server:
        assert ask(f"temporal://{server.address}/shop#metadata=authorization: Bearer key").ready
    health, namespace, workflow = scripted.requests
    service = "temporal.api.workflowservice.v1.WorkflowService"
    assert health.header(":path") == "/grpc.health.v1.Health/Check"
    assert health.body.endswith(service.encode())
    assert namespace.header(":path") == f"/{service}/DescribeNamespace"
    assert namespace.body.endswith(b"\n\x04shop")
    assert workflow.header(":path") == f"/{service}/DescribeWorkflowExecution"
    assert workflow.body == namespace.body
    for request in scripted.requests:
        assert request.header("authorization") == "Bearer key"
    assert len(scripted.sessions) == 1


@pytest.mark.parametrize(
    ("answer", "login", "cause", "hint"),
    [
        (described("other"), "", "protocol", ""),
        (described("shop", 0), "", "not-ready", ""),
        (described("shop", 3), "", "not-ready", ""),
        (reply(b""), "", "protocol", ""),
        (status(5, "no shop"), "", "missing-object", "temporal operator namespace create"),
        (status(7, "no"), "", "forbidden", ""),
        (status(14, "no"), "", "not-ready", ""),
        (status(16, "no"), "", "auth-required", "#token-file="),
        (status(16, "no"), "#metadata=authorization: Bearer key", "auth-refused", ""),
    ],
)
def test_the_reply_about_a_namespace(
    answer: Reply, login: str, cause: str, hint: str, ask: Ask
) -> None:
    """The target is ready only if the server describes its namespace. Each error has its cause."""
    with Server(Scripted(SERVING, answer)) as server:
        verdict = ask(f"temporal://{server.address}/shop{login}")
    assert verdict.cause == cause, verdict
    assert hint in verdict.hint


@pytest.mark.parametrize(
    ("code", "cause"),
    [(5, "not-ready"), (7, "forbidden"), (14, "not-ready"), (16, "auth-required")],
)
def test_the_reply_about_a_workflow(code: int, cause: str, ask: Ask) -> None:
    """A namespace that exists is not ready while the frontend refuses other calls for it."""
    with Server(Scripted(SERVING, described("shop"), status(code, "no"))) as server:
        assert ask(f"temporal://{server.address}/shop").cause == cause


@pytest.mark.parametrize(
    ("text", "words"),
    [
        ("temporal://me@t", "temporal:// takes no user; use #token-file=PATH"),
        ("temporal://t/a/b", "only a namespace can follow the host; use temporal://HOST/NAMESPACE"),
        ("temporal://t/?namespace=a", "only a namespace can follow the host; use temporal://HOST/"),
        ("temporal://t#namespace=a", "write it after the host, as in temporal://HOST/NAMESPACE"),
        ("temporal://t#tls=false#ca=/x", "#tls= turns TLS off, but another TLS option needs it"),
        ("temporal://t#tls#alpn=h3", "gRPC uses only HTTP/2 (h2); remove #alpn="),
    ],
)
def test_errors(text: str, words: str) -> None:
    """Each message states what is wrong and what to write instead."""
    with pytest.raises(UsageError) as caught:
        reading.parse(text)
    assert reports(caught.value, words)


@pytest.mark.parametrize(
    ("replies", "is_gone"),
    [
        ((SERVING, status(5, "no shop")), True),
        ((SERVING, described("shop"), status(5, "no shop")), False),
        ((SERVING, status(7, "no")), False),
        ((status(5, "unknown service"),), False),
        ((reply(protobuf.number(1, 3)),), False),
    ],
)
def test_proof_that_a_namespace_is_gone(
    replies: tuple[Reply, ...], is_gone: bool, ask: Ask
) -> None:
    """Only the reply to DescribeNamespace is proof.

    A server that is not a frontend knows no namespaces.
    """
    with Server(Scripted(*replies)) as server:
        text = f"temporal://{server.address}/shop"
        verdict = ask(text)
    (target,) = leaves(reading.parse(text))
    assert (verdict.cause in target.gone and not verdict.inconclusive) == is_gone
