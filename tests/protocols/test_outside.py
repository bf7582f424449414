"""The fixture `outside` notices a missing `printable`, also after a library has parsed the text."""

from types import ModuleType

import pytest

from harness.attempts import Ask
from harness.fixtures import Enter
from harness.sockets import Behaviour, Server, answer
from service_precheck.net import grpc, http1
from service_precheck.protocols.etcd import probe as etcd
from service_precheck.protocols.http import responses
from tests.protocols.grpc.scripted import Scripted, reply, status


def http(head: str, body: str = "") -> Behaviour:
    """Return a server that sends this response."""
    response = f"HTTP/1.1 {head}\r\nContent-Length: {len(body)}\r\n\r\n{body}"
    return answer(b"\r\n\r\n", response.encode())


@pytest.mark.parametrize(
    ("module", "target", "behaviour"),
    [
        pytest.param(http1, "http://{}/", http("500 text"), id="reason"),
        pytest.param(responses, "http://{}/", http("401\r\nWWW-Authenticate: text"), id="header"),
        pytest.param(http1, "http://{}/", http("500", "text"), id="body"),
        pytest.param(http1, "http://{}/", http("302\r\nLocation: //text/"), id="redirect"),
        pytest.param(responses, "http://{}/#json=a", http("200", '{"a": "text"}'), id="json"),
        pytest.param(grpc, "grpc://{}", Scripted(reply(kind="text")), id="http2-header"),
        pytest.param(grpc, "grpc://{}", Scripted(status(14, "text")), id="grpc-message"),
        # This message contains etcd's header with a revision, and a version.
        pytest.param(etcd, "etcd://{}", Scripted(reply(b"\n\2\x18\1\x12\4text")), id="protobuf"),
    ],
)
def test_a_missing_printable_fails(
    module: ModuleType,
    target: str,
    behaviour: Behaviour,
    enter: Enter,
    ask: Ask,
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """A probe may show the server's text, but only through `printable`."""
    target = target.format(enter(Server(behaviour)).address)
    assert "text" in ask(target).seen
    monkeypatch.setattr(module, "printable", lambda text, *_: text)
    with pytest.raises(AssertionError, match="use printable"):
        ask(target)
