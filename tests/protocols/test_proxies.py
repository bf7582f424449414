"""`#proxy` and the proxy variables, for every scheme over HTTP."""

import base64
from pathlib import Path

import pytest

from harness.attempts import Ask
from harness.facts import protocol_of
from harness.fixtures import Enter
from harness.http_servers import Proxy, ScriptedHTTP, redirect, respond
from harness.ports import free_port
from harness.process import run
from harness.recording import Recording, all_recordings, play, steady_random
from harness.tinyproxy import Tinyproxy
from harness.tls import TLS, Authority
from service_precheck import reading
from service_precheck.targets import schemes
from service_precheck.targets.options import proxies
from tests.protocols.absence import is_gone

OVER_HTTP = [name for name in schemes.BUILT_IN if protocol_of(name) in ("http", "grpc")]


@pytest.fixture(autouse=True)
def without_variables(monkeypatch: pytest.MonkeyPatch) -> None:
    """Remove the developer's own proxy variables."""
    for name in ("http_proxy", "https_proxy", "no_proxy"):
        monkeypatch.delenv(name, raising=False)
        monkeypatch.delenv(name.upper(), raising=False)


@pytest.mark.parametrize(
    ("entries", "direct", "proxied"),
    [
        ("a, .svc,,b", "api.shop.svc", "api.svc.org"),
        ("example.org", "API.Example.org.", "badexample.org"),
        ("*.Example.org.", "api.example.org", "org"),
        ("api:80 db:8080", "api", "db"),
        ("10.96.0.1/12", "10.100.0.1", "10.112.0.1"),
        ("10.0.0.1:80,0.0.2", "10.0.0.1", "10.0.0.2"),
        ("fd00::/8", "fd00::1", "10.0.0.1"),
        ("[::1]:80,[::2]:81", "0::1", "::2"),
        ("::1:80", "::1:80", "::1"),
        ("a,.,/,[,:80,10.0.0.0/99", "a", "localhost"),
    ],
)
def test_no_proxy(entries: str, direct: str, proxied: str) -> None:
    """NO_PROXY takes names, suffixes, addresses, ranges and ports, and ignores anything else."""
    environment = {"HTTP_PROXY": "proxy:3128", "NO_PROXY": entries}
    assert proxies.choose("env", environment, direct, 80, False) is None
    assert proxies.choose("env", environment, proxied, 80, False)
    assert proxies.choose("env", environment | {"no_proxy": "*"}, proxied, 80, False) is None
    assert proxies.choose("http://proxy", environment, direct, 80, False)


@pytest.mark.parametrize(("tls", "host"), [(False, "a"), (True, "d")])
def test_choice_of_variable(tls: bool, host: str) -> None:
    """TLS selects the variable. Lower case takes precedence, unless its value is empty."""
    variables = {"http_proxy": "a", "HTTP_PROXY": "b", "https_proxy": "", "HTTPS_PROXY": "d:1/"}
    proxy = proxies.choose("env", variables, "api", 80, tls)
    assert proxy
    assert proxy.host == host


@pytest.mark.slow
@pytest.mark.parametrize("value", ["socks5://me:c4nary@p:1", "https://p", "me:c4nary", "[", "a b"])
def test_bad_variable(value: str) -> None:
    """A bad value gives status 2. The message names the variable, and does not show its value."""
    done = run("https://127.0.0.1:1#proxy=env", env={"HTTPS_PROXY": value})
    assert done.status == 2
    assert "HTTPS_PROXY" in done.stderr
    assert "c4nary" not in done.stderr


def test_login_in_variable(web: ScriptedHTTP, ask: Ask, monkeypatch: pytest.MonkeyPatch) -> None:
    """The gate decodes and masks the login in a variable. The word `env` is not a secret."""
    monkeypatch.setenv("HTTP_PROXY", f"me:c4nary%40v4lue@{web.address}")
    web.on("*", respond(503, b"denied: c4nary@v4lue"))
    assert "denied: ***" in ask("http://x.example#proxy=env").seen
    login = base64.b64encode(b"me:c4nary@v4lue").decode()
    assert web.requests[0].header("Proxy-Authorization") == f"Basic {login}"
    assert str(reading.parse("http://x.example#proxy=env")).endswith("#proxy=env")


def test_redirects(
    enter: Enter, web: ScriptedHTTP, ask: Ask, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Each redirect has its own choice of proxy, and only the proxy gets the proxy's login."""
    proxy, other = enter(Proxy()), enter(ScriptedHTTP())
    monkeypatch.setenv("HTTP_PROXY", f"me:pr0xy-pass@{proxy.address}")
    monkeypatch.setenv("NO_PROXY", web.address)
    web.on("/", redirect(f"{other.url}/"))
    other.on("/", redirect(f"{web.url}/end"))
    web.on("/end", respond())
    assert ask(f"{web.url}#proxy=env#redirects=any").ready
    assert [request.target for request in proxy.requests] == [f"{other.url}/"]
    assert proxy.requests[0].header("Cache-Control") == "no-cache"
    assert web.requests[-1].header("Proxy-Authorization") is None
    monkeypatch.setenv("HTTPS_PROXY", "socks5://proxy")
    web.on("/tls", redirect("https://x.example/"))
    assert ask(f"{web.url}/tls#proxy=env#redirects=any").cause == "local"


@pytest.mark.parametrize("scheme", OVER_HTTP)
def test_ignored_variable(scheme: str, ask: Ask, monkeypatch: pytest.MonkeyPatch) -> None:
    """The hint for an unreachable target names a variable only if it would apply."""
    target = f"{scheme}://127.0.0.1:{free_port()}"
    name = "HTTPS_PROXY" if scheme.endswith("s") else "HTTP_PROXY"
    monkeypatch.setenv(name, "proxy:3128")
    assert ask(target).hint == f"the gate ignores {name} unless you add #proxy=env"
    monkeypatch.setenv("NO_PROXY", "127.0.0.0/8")
    assert name not in ask(target).hint


@pytest.mark.parametrize("scheme", OVER_HTTP)
def test_proxy_proves_no_absence(scheme: str, web: ScriptedHTTP) -> None:
    """Neither a proxy that is down nor its error page makes `not(...)` ready."""
    target = f"{scheme}://127.0.0.1:{free_port()}"
    web.on("*", respond(404))
    assert is_gone(target)
    assert not is_gone(f"{target}#proxy=http://127.0.0.1:{free_port()}")
    assert not is_gone(f"{target}#proxy={web.url}")


@pytest.mark.parametrize(
    "reply",
    [
        respond(502),
        respond(403),
        respond(200, b"", ("Via", "1.1 proxy"), ("Server", "squid/5.7")),
        respond(403, b"", ("Via", "1.1 proxy"), ("X-Squid-Error", "ERR_ACCESS_DENIED 0")),
        respond(503, b"", ("Via", "1.1 proxy"), ("Server", "squid/5.7")),
        respond(404, b"", ("Via", "1.1 proxy"), ("Proxy-Status", "proxy; error=dns_error")),
    ],
)
def test_error_response_is_not_ready(reply: bytes, web: ScriptedHTTP, ask: Ask) -> None:
    """A proxy's error page does not count, even if the target expects its status."""
    web.on("*", reply)
    assert ask(f"http://x.example#status=200-599#proxy={web.url}").cause == "unreachable"


@pytest.mark.parametrize("option", ["#contains=maintenance", "#json=state:maintenance"])
def test_other_content_proves_no_absence(option: str, web: ScriptedHTTP) -> None:
    """A response with the status 200 counts in `not(...)` only if the proxy has forwarded it."""
    target, body = f"http://x.example{option}#proxy={web.url}", b'{"state": "other"}'
    web.on("*", respond(200, body))
    assert not is_gone(target)
    web.on("*", respond(200, body, ("Via", "1.1 proxy")))
    assert is_gone(target)


def test_data_after_the_reply_to_connect(web: ScriptedHTTP, ask: Ask) -> None:
    """The server's first bytes may arrive together with the proxy's reply."""
    web.on("*", b"HTTP/1.1 200 OK\r\n\r\nSSH-2.0-OpenSSH\r\n")
    assert "SSH-2.0" in ask(f"grpc://x.example:1#proxy={web.url}").seen


@pytest.mark.system
def test_tinyproxy(
    enter: Enter, web: ScriptedHTTP, authority: Authority, ask: Ask, tmp_path: Path
) -> None:
    """A real proxy checks the login and forwards the server's errors. Its own do not count."""
    proxy = enter(Tinyproxy(tmp_path, "BasicAuth me pr0xy-pass"))
    secure = enter(ScriptedHTTP(tls=TLS(authority.issue())))
    web.on("*", respond(500))
    secure.on("*", respond(500))
    options = f"#status=200-599#proxy=http://me:pr0xy-pass@{proxy.address}"
    for target in (web.url, f"https://{secure.address}#ca={authority.file}"):
        assert ask(target + options).ready
        assert ask(target + options.replace("me:pr0xy-pass@", "")).cause == "auth-required"
        assert not ask(target + options.replace("pr0xy", "wrong")).ready
    for scheme in ("http", "https"):
        assert ask(f"{scheme}://127.0.0.1:{free_port()}{options}").cause == "unreachable"


@pytest.mark.system
@pytest.mark.parametrize(
    "recording",
    [found for found in all_recordings() if found.scheme.name in (*OVER_HTTP, "kube")],
    ids=lambda recording: recording.name,
)
def test_every_scheme_through_tinyproxy(
    recording: Recording, authority: Authority, ask: Ask, tmp_path: Path
) -> None:
    """Each scheme works through a real proxy. Only TLS and gRPC need a tunnel."""
    with Tinyproxy(tmp_path) as proxy, play(recording, authority) as target, steady_random():
        verdict = ask(f"{target}#proxy=http://{proxy.address}")
        assert verdict.ready, verdict
        assert "Established connection" in proxy.log
        needs_tunnel = recording.speaks_tls or protocol_of(recording.scheme.name) == "grpc"
        assert ("CONNECT 127.0.0.1:" in proxy.log) == needs_tunnel
