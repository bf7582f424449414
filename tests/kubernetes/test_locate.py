"""How the client finds the API server: with a kubeconfig file, or with the pod's service
account."""

from pathlib import Path

import pytest

from harness.attempts import Ask
from harness.process import Gate, need_root
from harness.tls import Authority
from service_precheck.kubernetes import locate
from tests.kubernetes.scripted import ApiServer, kubeconfig, listed, named


def test_pod_uses_its_service_account(
    tls_api: tuple[ApiServer, Authority],
    tmp_path: Path,
    ask: Ask,
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """In a pod, the token, the authority's certificate and the namespace come from mounted
    files."""
    api, authority = tls_api
    (tmp_path / "token").write_text("of-the-pod")
    (tmp_path / "namespace").write_text("shop")
    (tmp_path / "ca.crt").write_bytes(authority.file.read_bytes())
    monkeypatch.setattr(locate, "ACCOUNT", str(tmp_path))
    monkeypatch.setenv("KUBERNETES_SERVICE_HOST", "127.0.0.1")
    monkeypatch.setenv("KUBERNETES_SERVICE_PORT", str(api.port))
    assert ask("kube://cm/a").seen == "configmap a in shop exists"
    assert api.tokens == ["Bearer of-the-pod"]
    monkeypatch.setenv("KUBERNETES_SERVICE_PORT", "x")
    assert ask("kube://cm/a").cause == "local"
    with Authority() as other:
        (tmp_path / "ca.crt").write_bytes(other.file.read_bytes())
        monkeypatch.setenv("KUBERNETES_SERVICE_PORT", str(api.port))
        verdict = ask("kube://cm/a")
    assert verdict.cause == "tls-untrusted"


def test_kubeconfig_comes_before_the_service_account(
    tls_api: tuple[ApiServer, Authority],
    api: ApiServer,
    tmp_path: Path,
    ask: Ask,
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """Like kubectl, the client looks for $KUBECONFIG first, then for a file in the home folder,
    then for the service account."""
    pod, authority = tls_api
    account = tmp_path / "account"
    account.mkdir()
    (account / "token").write_text("of-the-pod")
    (account / "namespace").write_text("front")
    (account / "ca.crt").write_bytes(authority.file.read_bytes())
    home = tmp_path / ".kube"
    home.mkdir()
    monkeypatch.setattr(locate, "ACCOUNT", str(account))
    monkeypatch.setenv("KUBERNETES_SERVICE_HOST", "127.0.0.1")
    monkeypatch.setenv("KUBERNETES_SERVICE_PORT", str(pod.port))
    monkeypatch.setenv("HOME", str(tmp_path))
    monkeypatch.delenv("KUBECONFIG", raising=False)
    api.lists = [listed("1", named("a"))]
    assert ask("kube://cm/a").seen == "configmap a in front exists"
    kubeconfig(home, f"http://127.0.0.1:{api.port}", token="of-the-home")
    assert ask("kube://cm/a").seen == "configmap a in shop exists"
    file = kubeconfig(tmp_path, f"http://127.0.0.1:{api.port}", token="of-the-file")
    monkeypatch.setenv("KUBECONFIG", f"{tmp_path}/missing:{file}")
    assert ask("kube://cm/a").seen == "configmap a in shop exists"
    assert api.tokens == ["Bearer of-the-home", "Bearer of-the-file"]
    monkeypatch.setenv("KUBECONFIG", f"{tmp_path}/missing")
    assert ask("kube://cm/a").seen == "configmap a in front exists"
    monkeypatch.setenv("KUBECONFIG", "")
    monkeypatch.delenv("HOME")
    assert ask("kube://cm/a").seen == "configmap a in front exists"
    assert pod.tokens == ["Bearer of-the-pod"] * 3


def test_missing_files_in_kubeconfig_variable_are_ignored(
    api: ApiServer, config: Path, tmp_path: Path, ask: Ask, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Files that $KUBECONFIG lists may be missing.

    The file in the option `kubeconfig` must exist.
    """
    missing = tmp_path / "missing"
    api.lists = [listed("1", named("a"))]
    monkeypatch.setenv("KUBECONFIG", f"{missing}:{config}:{tmp_path / 'other'}")
    assert ask("kube://cm/a").ready
    monkeypatch.setenv("KUBECONFIG", f"{missing}:{tmp_path / 'other'}")
    assert (ask("kube://cm/a").cause, str(missing) in ask("kube://cm/a").seen) == ("local", True)
    monkeypatch.setenv("KUBECONFIG", str(config))
    assert ask(f"kube://cm/a#kubeconfig={missing}").cause == "local"


def test_error_without_any_login(tmp_path: Path, ask: Ask, monkeypatch: pytest.MonkeyPatch) -> None:
    """If there are no credentials, the hint in a pod is about the service account.

    Elsewhere the verdict says that there is no kubeconfig file.
    """
    monkeypatch.setenv("HOME", str(tmp_path))
    monkeypatch.delenv("KUBECONFIG", raising=False)
    verdict = ask("kube://cm/a")
    assert (verdict.cause, verdict.seen) == (
        "local",
        "there is no kubeconfig file, and this is not a pod",
    )
    monkeypatch.setenv("KUBERNETES_SERVICE_HOST", "10.96.0.1")
    verdict = ask("kube://cm/a")
    assert "automountServiceAccountToken" in verdict.hint
    monkeypatch.delenv("HOME")
    assert "automountServiceAccountToken" in ask("kube://cm/a").hint
    verdict = ask("kube://cm/a#context=x")
    assert (verdict.cause, verdict.seen) == (
        "local",
        "there is no kubeconfig file with the context x",
    )


@pytest.mark.system
def test_user_without_name_and_home() -> None:
    """The client works for a user without an entry in /etc/passwd and without HOME."""
    need_root("another user")
    with Gate("kube://cm/a", "--timeout", "1s", user=54321) as gate:
        done = gate.wait(20)
    assert (done.status, "this is not a pod" in done.stderr) == (124, True)
