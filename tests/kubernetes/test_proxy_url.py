"""`proxy-url` in a kubeconfig file."""

import base64
import json
from pathlib import Path

import pytest

from harness.attempts import Ask
from harness.fixtures import Enter
from harness.http_servers import Proxy
from harness.process import call
from harness.tls import Authority
from tests.kubernetes.scripted import ApiServer, FakePlugin, kubeconfig, listed, named, prints


def test_a_tunnel(
    tls_api: tuple[ApiServer, Authority], tmp_path: Path, ask: Ask, enter: Enter
) -> None:
    """The proxy gets its own credentials, and only the API server gets the token."""
    api, authority = tls_api
    proxy = enter(Proxy())
    cluster = {
        "certificate-authority": str(authority.file),
        "proxy-url": f"http://me:pr0xy%2Fpass@{proxy.address}",
    }
    config = kubeconfig(tmp_path, f"https://127.0.0.1:{api.port}", cluster, token="of-the-user")
    assert ask(f"kube://cm/a#kubeconfig={config}").ready
    assert api.tokens == ["Bearer of-the-user"]
    (request,) = proxy.requests
    assert (request.method, request.target) == ("CONNECT", f"127.0.0.1:{api.port}")
    login = base64.b64encode(b"me:pr0xy/pass").decode()
    assert request.header("Proxy-Authorization") == f"Basic {login}"
    assert b"of-the-user" not in request.raw


@pytest.mark.parametrize(
    ("option", "expected"), [("", "file"), ("#proxy=env", "file"), ("#proxy={}", "other")]
)
def test_precedence(
    api: ApiServer, tmp_path: Path, enter: Enter, option: str, expected: str
) -> None:
    """As in kubectl, the file outranks the variables. A URL in the target outranks the file."""
    proxies = {"file": enter(Proxy()), "other": enter(Proxy())}
    other = proxies["other"].url
    config = kubeconfig(
        tmp_path, f"http://127.0.0.1:{api.port}", {"proxy-url": proxies["file"].url}
    )
    api.lists = [listed("1", named("a"))]
    target = f"kube://cm/a#kubeconfig={config}{option.format(other)}"
    assert call("check", target, env={"HTTP_PROXY": other, "NO_PROXY": "127.0.0.1"}).status == 0
    assert [name for name, proxy in proxies.items() if proxy.requests] == [expected]


def test_rbac_uses_the_proxy(api: ApiServer, tmp_path: Path, enter: Enter) -> None:
    """It looks up a custom kind through the proxy."""
    proxy = enter(Proxy())
    config = kubeconfig(tmp_path, f"http://127.0.0.1:{api.port}", {"proxy-url": proxy.url})
    call("rbac", f"kube://gizmo.example.org/a#kubeconfig={config}")
    assert proxy.requests[0].target == f"http://127.0.0.1:{api.port}/apis/example.org"


@pytest.mark.slow
def test_a_plugin_learns_of_the_proxy(
    api: ApiServer, tmp_path: Path, ask: Ask, enter: Enter
) -> None:
    """With provideClusterInfo, it receives the URL, as from client-go."""
    proxy = enter(Proxy())
    FakePlugin(
        tmp_path, f'printf %s "$KUBERNETES_EXEC_INFO" > {tmp_path}/info\n{prints(token="t")}'
    )
    spec = {"command": "./plugin", "provideClusterInfo": True}
    server = f"http://127.0.0.1:{api.port}"
    config = kubeconfig(tmp_path, server, {"proxy-url": proxy.url}, exec=spec)
    api.lists = [listed("1", named("a"))]
    assert ask(f"kube://cm/a#kubeconfig={config}").ready
    assert json.loads((tmp_path / "info").read_text())["spec"]["cluster"]["proxy-url"] == proxy.url


@pytest.mark.parametrize(
    ("url", "cause", "problem"),
    [
        (
            "socks5://me:S3cretPw@127.0.0.1:1",
            "unsupported",
            "uses socks5://, which is not supported",
        ),
        ("HTTPS://me:S3cretPw@127.0.0.1:1", "unsupported", "uses https://, which is not supported"),
        ("me:S3cretPw@127.0.0.1:1", "local", "is not the URL of an HTTP proxy"),
        ("http://me:S3cretPw@127.0.0.1:x", "local", "is not the URL of an HTTP proxy"),
    ],
)
def test_an_unusable_proxy(
    api: ApiServer, tmp_path: Path, ask: Ask, *, url: str, cause: str, problem: str
) -> None:
    """The gate does not connect directly instead, and does not repeat the URL."""
    config = kubeconfig(tmp_path, f"http://127.0.0.1:{api.port}", {"proxy-url": url})
    verdict = ask(f"kube://cm/a#kubeconfig={config}")
    assert verdict.cause == cause
    assert verdict.seen == f"proxy-url of cluster c in {config} {problem}"
    assert not api.requests
