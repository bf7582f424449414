"""OAUTHBEARER with scripted brokers and a scripted token endpoint."""

import base64
import json
import re
import struct
import sys
from collections.abc import Callable
from contextlib import closing
from pathlib import Path

import pytest

from harness.attempts import Ask, verdict_on
from harness.fixtures import Enter
from harness.http_servers import Proxy, ScriptedHTTP, later, redirect, respond
from harness.ports import free_port
from harness.process import run
from harness.sockets import Server, hang
from service_precheck import Monitor
from service_precheck.core.errors import UsageError
from service_precheck.core.verdict import Verdict
from service_precheck.net import fields
from service_precheck.net.attempt import Attempt, Shared
from service_precheck.reading import parse
from service_precheck.system import clock
from service_precheck.targets.target import Target
from tests.protocols.kafka.scripted import Broker, array, metadata, string
from tests.system.observing import loaded

PRECHECK = [str(Path(sys.executable).with_name("precheck"))]
SECRET = "kettle-of-fish"


def login_reply(error: int = 0, message: str = "", challenge: bytes = b"") -> dict[str, bytes]:
    return {"SaslAuthenticate": struct.pack(">h", error) + string(message) + fields.blob(challenge)}


@pytest.fixture
def broker(enter: Enter) -> Broker:
    """Start a broker that accepts every token."""
    return enter(Broker({"SaslHandshake": b"\0\0" + array(string("OAUTHBEARER")), **login_reply()}))


def issued(token: str, lifetime: object = 1000) -> bytes:
    return respond(200, json.dumps({"access_token": token, "expires_in": lifetime}).encode())


def target(address: str, url: str, login: str = f"app:{SECRET}") -> str:
    return f"kafka://{login}@{address}#mechanism=OAUTHBEARER#token-url={url}/token"


def tokens(broker: Broker) -> list[bytes]:
    """Return the tokens that a broker has received."""
    return re.findall(rb"Bearer (\w+)", b"".join(each.received for each in broker.connections))


def prober(text: str) -> Callable[[], Verdict]:
    """Return a function whose attempts share their memory, but forget all secrets."""
    leaf, states = parse(text), dict[type, object]()
    assert isinstance(leaf, Target)

    def probe() -> Verdict:
        attempt = Attempt(clock.monotonic() + 20, Shared())
        attempt.states = states
        return verdict_on(leaf, attempt)

    return probe


def test_exchange(broker: Broker, web: ScriptedHTTP, enter: Enter, ask: Ask) -> None:
    """One request serves all brokers. Only the endpoint gets the secret, and uses the proxy."""
    second, proxy = enter(Broker(broker.replies)), enter(Proxy())
    broker.replies["Metadata"] = metadata([(2, second.host, second.port)])
    web.on("*", issued("first"))
    options = f"#scope=a#scope=b#audience=c:d#extension=x=1#extension=y=2#proxy={proxy.url}"
    assert ask(target(broker.address, web.url) + options).ready
    (request,) = web.requests
    assert len(proxy.requests) == 1
    assert request.body == b"grant_type=client_credentials&scope=a+b&audience=c%3Ad"
    assert base64.b64encode(f"app:{SECRET}".encode()) in request.raw
    for (connection,) in (broker.connections, second.connections):
        assert b"n,,\1auth=Bearer first\1x=1\1y=2\1\1" in connection.received
        assert SECRET.encode() not in connection.received


@pytest.mark.parametrize("lifetime", [300, "300", 300.5, None])
def test_renewal(
    broker: Broker, web: ScriptedHTTP, monkeypatch: pytest.MonkeyPatch, lifetime: object
) -> None:
    """The probe renews a token early. If that fails, it uses the token until it expires."""
    web.on("*", issued("first", lifetime), issued("second"), respond(503))
    attempt, now, causes = prober(target(broker.address, web.url)), clock.monotonic, []
    for seconds in (0, 200, 250, 900, 1100, 1110, 1300):
        monkeypatch.setattr(clock, "monotonic", lambda seconds=seconds: now() + seconds)
        causes.append(attempt().cause)
    assert causes == [*[None] * 6, "not-ready"]
    assert tokens(broker) == [b"first"] * 2 + [b"second"] * 4
    assert web.count() == 4


def test_refusal(broker: Broker, web: ScriptedHTTP, tmp_path: Path) -> None:
    """A new secret or a refusal ends the use of a token. A new token gets no second try."""
    web.on("*", *map(issued, ("first", "second", "third", "fourth")))
    file = tmp_path / "secret"
    attempt = prober(f"{target(broker.address, web.url, 'app')}#password-file={file}")
    for secret in ("old", "new"):
        file.write_text(secret)
        assert attempt().ready
    broker.replies |= login_reply(58)
    assert attempt().cause == attempt().cause == "auth-refused"
    assert tokens(broker) == [b"first", b"second", b"second", b"third", b"fourth"]
    broker.replies |= login_reply(challenge=b'{"status":"invalid_token"}')
    assert attempt().cause == "protocol"


@pytest.mark.slow
def test_monitor(broker: Broker, web: ScriptedHTTP) -> None:
    """The monitor renews a token, and then keeps the new one."""
    web.on("*", issued("first", 0), issued("second"))
    with closing(Monitor(target(broker.address, web.url), every=0.1)) as monitor:
        monitor.start()
        broker.wait_connections(4)
    assert tokens(broker)[:3] == [b"first", b"second", b"second"]
    assert web.count() == 2


def test_masking(broker: Broker, web: ScriptedHTTP, tmp_path: Path) -> None:
    """A long token stays masked, whether it is new, cached or from a file."""
    token, file = "zq7" * 2000, tmp_path / "token"
    file.write_text(token)
    web.on("*", issued(token))
    broker.replies |= login_reply(99, f"bad {token}")
    attempt = prober(target(broker.address, web.url))
    from_file = prober(f"kafka://{broker.address}#mechanism=OAUTHBEARER#token-file={file}")
    assert all("bad ***" in verdict.seen for verdict in (attempt(), attempt(), from_file()))
    assert web.count() == 1


@pytest.mark.parametrize(
    ("reply", "cause"),
    [
        (
            respond(400, b'{"error":"no","error_description":"%b"}' % SECRET.encode()),
            "auth-refused",
        ),
        (respond(401), "auth-refused"),
        (respond(404), "unexpected-status"),
        (redirect("/other", 307), "unexpected-status"),
        (later(5), "overloaded"),
        (respond(200, b"<html>"), "unexpected-status"),
        (respond(200, b'{"access_token":7}'), "unexpected-status"),
        pytest.param(issued("x" * 100_000), "unexpected-status", id="long"),
        (b"SSH-2.0\r\n", "protocol"),
    ],
)
def test_endpoint_failures(web: ScriptedHTTP, ask: Ask, reply: bytes, cause: str) -> None:
    """A failure names the endpoint, has a remedy, and proves nothing about the brokers."""
    web.on("*", reply)
    verdict = ask(target("127.0.0.1:1", web.url))
    assert (verdict.cause, verdict.inconclusive, bool(verdict.hint)) == (cause, True, True)
    assert verdict.seen.startswith(f"no token from {web.url}/token: ")
    assert SECRET not in verdict.seen


@pytest.mark.slow
def test_silent_endpoint(ask: Ask) -> None:
    """The attempt's deadline covers the request for a token."""
    with Server(hang) as server:
        assert ask(target("127.0.0.1:1", f"http://{server.address}"), 0.5).cause == "no-reply"


@pytest.mark.slow
def test_not(broker: Broker, web: ScriptedHTTP) -> None:
    """A closed broker is gone, but a broker with a closed token endpoint is not."""
    web.on("*", issued("first"))
    closed = f"127.0.0.1:{free_port()}"
    for address, url, status in ((closed, web.url, 0), (broker.address, f"http://{closed}", 1)):
        assert run("check", f"not({target(address, url)})", command=PRECHECK).status == status


@pytest.mark.slow
def test_imports(broker: Broker) -> None:
    """A target without a token endpoint loads no HTTP client."""
    assert "h11" not in loaded(f"kafka://{broker.address}")


@pytest.mark.parametrize(
    ("options", "advice"),
    [
        ("#token-file=/t", "add #tls, or #mechanism=OAUTHBEARER"),
        ("#token-file=/t#mechanism=PLAIN", "remove #mechanism="),
        ("#token-file=/t#token-url=https://a", "keep one"),
        ("#token-file=/t#tls#scope=a", "add #token-url="),
        ("#mechanism=OAUTHBEARER", "add #token-file="),
        ("#extension=a=b", "add #token-file="),
        ("#extension=logicalCluster=lkc-1,identityPoolId=pool-1", "for each"),
        ("#extension=auth=b", "logicalCluster="),
        ("#extension=a=%01", "logicalCluster="),
        ("#token-url=https://a", "add #user=ID"),
        ("#token-url=login/token", "https://HOST/PATH"),
        ("#token-url=https://a:99999", "https://HOST/PATH"),
        (f"#token-url=https://app:{SECRET}@a", "https://HOST/PATH"),
        ("#client-id=app", "#user"),
        ("#client-secret-env=NAME", "#password-env"),
        (f"#client-secret={SECRET}", "#password-file"),
    ],
)
def test_errors(options: str, advice: str) -> None:
    """The parser rejects a login that is incomplete or unsafe."""
    with pytest.raises(UsageError, match=advice) as caught:
        parse(f"kafka://broker{options}")
    assert SECRET not in str(caught.value)
