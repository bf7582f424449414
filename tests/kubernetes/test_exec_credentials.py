"""Credential plugins, which print credentials for the API server.

All targets share one run, and no process remains.
"""

import base64
import datetime
import json
import re
import signal
import time
from collections.abc import Callable
from pathlib import Path

import pytest

from harness.attempts import Ask
from harness.process import CLI, Gate
from harness.sockets import Server, say
from harness.tls import Authority
from service_precheck import library
from service_precheck.kubernetes import exec_credentials
from service_precheck.system import cleanup
from tests.kubernetes.objects import Object
from tests.kubernetes.scripted import (
    ApiServer,
    FakePlugin,
    kubeconfig,
    listed,
    named,
    prints,
    status,
)

pytestmark = pytest.mark.slow


def has_ended(pid: int) -> bool:
    """Return True if the process has ended, even if its parent has not read the exit status yet."""
    try:
        return Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[0] in "ZX"
    except OSError:
        return True


def wait_until(condition: Callable[[], bool]) -> None:
    until = time.monotonic() + 20
    while not condition():
        assert time.monotonic() < until
        time.sleep(0.01)


def test_plugin_prints_the_token(api: ApiServer, tmp_path: Path, ask: Ask) -> None:
    """The plugin receives the arguments and variables from the kubeconfig file.

    It prints a token, which the client sends to the server.
    """
    FakePlugin(
        tmp_path,
        f'printf %s "$KUBERNETES_EXEC_INFO" > {tmp_path}/info\n'
        'echo "{\\"status\\": {\\"token\\": \\"$1$X\\"}}"',
    )
    spec = {"command": "./plugin", "args": ["for"], "env": [{"name": "X", "value": "-x"}]}
    config = kubeconfig(tmp_path, f"http://127.0.0.1:{api.port}", exec=spec)
    api.lists = [listed("1")]
    assert ask(f"kube://cm/a#kubeconfig={config}").cause == "missing-object"
    assert api.tokens == ["Bearer for-x"]
    assert json.loads((tmp_path / "info").read_text()) == {
        "apiVersion": "client.authentication.k8s.io/v1",
        "kind": "ExecCredential",
        "spec": {"interactive": False},
    }


def test_plugin_receives_cluster_info(
    tls_api: tuple[ApiServer, Authority], tmp_path: Path, ask: Ask
) -> None:
    """With provideClusterInfo, the plugin receives the same information about the cluster as from
    client-go."""
    api, authority = tls_api
    trusted = authority.file.read_bytes()
    FakePlugin(
        tmp_path, f'printf %s "$KUBERNETES_EXEC_INFO" > {tmp_path}/info\n{prints(token="tok")}'
    )
    extension = {"name": "client.authentication.k8s.io/exec", "extension": {"audience": 7}}
    cluster: Object = {"tls-server-name": "127.0.0.1", "extensions": [extension]}
    spec = {"command": "./plugin", "provideClusterInfo": True, "apiVersion": "client.x/v1beta1"}
    server = f"https://127.0.0.1:{api.port}"
    for setting in (
        {"certificate-authority-data": base64.b64encode(trusted).decode()},
        {"certificate-authority": str(authority.file)},
    ):
        config = kubeconfig(tmp_path, server, cluster | setting, exec=spec)
        assert ask(f"kube://cm/a#kubeconfig={config}").ready
        info = json.loads((tmp_path / "info").read_text())
        assert info["apiVersion"] == "client.x/v1beta1"
        assert info["spec"]["cluster"] == {
            "server": server,
            "tls-server-name": "127.0.0.1",
            "certificate-authority-data": base64.b64encode(trusted).decode(),
            "config": {"audience": 7},
        }


@pytest.mark.parametrize(
    ("script", "expected_text"),
    [
        ("echo no login >&2; exit 3", "exited with status 3: no login"),
        ("kill -9 $$", "was killed by signal 9"),
        ("echo hello", "did not print an ExecCredential"),
        ("printf '\\377'", "did not print an ExecCredential"),
        ("yes '[' | head -30000", "did not print an ExecCredential"),
        ("echo '{}'", "printed an incomplete ExecCredential: it needs a token"),
        ("echo '[]'", "printed an incomplete ExecCredential: it needs a token"),
        (
            prints(clientCertificateData="x"),
            "printed an incomplete ExecCredential: it needs a token",
        ),
        (
            prints(clientCertificateData="x", clientKeyData="y"),
            "clientCertificateData is not a PEM cert",
        ),
        (prints(token="a\nb"), "the value of Authorization contains a line break"),
    ],
)
def test_failed_plugin_runs_again_after_a_pause(
    tmp_path: Path, ask: Ask, script: str, expected_text: str
) -> None:
    """If the plugin fails, all targets report it.

    The plugin does not run again for five seconds.
    """
    program = FakePlugin(tmp_path, script)
    config = kubeconfig(tmp_path, "http://127.0.0.1:1", exec={"command": "./plugin"})
    seen = []
    for name in ("a", "b", "c"):
        verdict = ask(f"kube://cm/{name}#kubeconfig={config}")
        assert (verdict.cause, expected_text in verdict.seen) == ("local", True), verdict
        assert str(program.path) in verdict.seen
        seen.append(verdict.retry_after or 0.0)
    assert 0 < seen[2] < seen[1] <= seen[0] == exec_credentials.RETRY_SECONDS
    assert len(program.pids()) == 1


def test_plugin_repeats_its_secrets(
    tmp_path: Path, ask: Ask, monkeypatch: pytest.MonkeyPatch
) -> None:
    """If the plugin repeats its arguments and its environment, the verdict masks the secrets in
    them."""
    monkeypatch.setenv("CLOUD_API_KEY", "canary-1a")
    FakePlugin(tmp_path, 'echo "$0 $*; $ONE $CLOUD_API_KEY $KUBERNETES_EXEC_INFO" >&2; exit 1')
    spec = {
        "command": "./plugin",
        "args": ["get-token", "--key=canary-2b", "-p", "canary-3c"],
        "env": [{"name": "ONE", "value": "canary-4d"}],
        "provideClusterInfo": True,
    }
    extension = {"name": "client.authentication.k8s.io/exec", "extension": {"a": ["canary-5e"]}}
    config = kubeconfig(tmp_path, "http://127.0.0.1:1", exec=spec)
    written = json.loads(config.read_text())
    written["clusters"][0]["cluster"]["extensions"] = [extension]
    config.write_text(json.dumps(written))
    # The second target reuses the result of the first one's run.
    for name in ("a", "b"):
        verdict = ask(f"kube://cm/{name}#kubeconfig={config}")
        assert "/plugin get-token --key=*** -p ***; *** ***" in verdict.seen
        assert "canary" not in verdict.seen


def test_missing_plugin_shows_the_install_hint(tmp_path: Path, ask: Ask) -> None:
    """If the plugin does not exist, the verdict shows the kubeconfig file's hint on how to install
    it."""
    spec = {"command": "no-such-plugin", "installHint": "Install it\nfrom example.org"}
    config = kubeconfig(tmp_path, "http://127.0.0.1:1", exec=spec)
    verdict = ask(f"kube://cm/a#kubeconfig={config}")
    assert (verdict.cause, verdict.seen) == ("local", "the program no-such-plugin does not exist")
    assert verdict.hint == "Install it from example.org"


def test_all_targets_share_one_run(api: ApiServer, tmp_path: Path) -> None:
    """The plugin runs once for eight targets with three attempts each."""
    program = FakePlugin(tmp_path, f"sleep 0.5\n{prints(token='tok')}")
    config = kubeconfig(tmp_path, f"http://127.0.0.1:{api.port}", exec={"command": "./plugin"})
    api.lists = [status(503, "starting")]
    targets = [f"kube://cm/a{n}#kubeconfig={config}" for n in range(8)]
    for _ in range(3):
        states = library.check(*targets).states
        assert {state.cause for state in states} == {"not-ready"}
    assert api.tokens == ["Bearer tok"] * 24
    assert len(program.pids()) == 1


def test_slow_plugin_continues_between_attempts(api: ApiServer, tmp_path: Path) -> None:
    """If an attempt ends before the plugin does, the verdict says so.

    The plugin continues, and a later attempt uses its credentials.
    """
    program = FakePlugin(
        tmp_path, f"while ! test -e {tmp_path}/now; do sleep 0.02; done\n{prints(token='tok')}"
    )
    config = kubeconfig(tmp_path, f"http://127.0.0.1:{api.port}", exec={"command": "./plugin"})
    api.lists = [listed("1", named("a"))]
    target = f"kube://cm/a#kubeconfig={config}#attempt-timeout=1s"
    with Gate(target, "-v") as gate:
        gate.wait_output(f"{program.path} has not returned credentials after 1")
        later = re.compile(f"{program.path} has not returned credentials after [2-9]")
        until = time.monotonic() + 30
        while not later.search(gate.stderr):
            assert time.monotonic() < until, gate.stderr
            time.sleep(0.01)
        assert "[local]" in gate.stderr
        (tmp_path / "now").touch()
        assert gate.wait(20).status == 0
    assert len(program.pids()) == 1


def test_plugin_has_a_timeout(tmp_path: Path, ask: Ask, monkeypatch: pytest.MonkeyPatch) -> None:
    """If the plugin takes too long, the client kills it, even if the attempt has time left."""
    monkeypatch.setattr(exec_credentials, "RUN_TIMEOUT_SECONDS", 0.2)
    program = FakePlugin(tmp_path, "exec sleep 1000")
    config = kubeconfig(tmp_path, "http://127.0.0.1:1", exec={"command": "./plugin"})
    verdict = ask(f"kube://cm/a#kubeconfig={config}")
    assert (verdict.cause, verdict.seen) == (
        "local",
        f"the exec plugin {program.path} returned no credentials within 0.2 s",
    )
    assert all(map(has_ended, program.pids()))


@pytest.mark.parametrize("how", ["timeout", "signal", "success", "check", "terminated check"])
def test_plugin_ends_with_the_gate(tmp_path: Path, how: str) -> None:
    """However the gate or `precheck check` ends, it also ends the plugin and the plugin's
    children."""
    program = FakePlugin(tmp_path, f"sleep 1000 & echo $! >> {tmp_path}/runs; wait")
    config = kubeconfig(tmp_path, "http://127.0.0.1:1", exec={"command": "./plugin"})
    target = f"kube://cm/a#kubeconfig={config}#attempt-timeout=2s"
    with Server(say(b"x"), opened=False) as other:
        if "check" in how:
            gate = Gate("check", target, command=CLI)
        elif how == "success":
            gate = Gate(f"any({target.replace(',', '%2C')}, {other.address})")
        else:
            gate = Gate(target, *(("--timeout", "3s") if how == "timeout" else ()))
        with gate:
            wait_until(lambda: len(program.pids()) == 2)
            if how in ("signal", "terminated check"):
                gate.signal(signal.SIGTERM)
            if how == "success":
                other.open()
            done = gate.wait(20)
    ends = {"timeout": 124, "signal": 143, "success": 0, "check": 1, "terminated check": 143}
    assert done.status == ends[how]
    if how == "check":
        assert f"{program.path} has not returned credentials after " in done.stdout
    for pid in program.pids():
        wait_until(lambda pid=pid: has_ended(pid))  # type: ignore[misc]


def test_plugin_ends_with_a_library_call(tmp_path: Path) -> None:
    """After the library's `check` or `wait`, no plugin is running, even if time ran out."""
    program = FakePlugin(tmp_path, "exec sleep 1000")
    config = kubeconfig(tmp_path, "http://127.0.0.1:1", exec={"command": "./plugin"})
    target = f"kube://cm/a#kubeconfig={config}"
    library.check(f"{target}#attempt-timeout=2s")
    assert len(program.pids()) == 1
    assert has_ended(program.pids()[0])
    with pytest.raises(library.WaitTimeout):
        library.wait(f"{target}#attempt-timeout=1h", timeout=1.5)
    assert len(program.pids()) == 2
    wait_until(lambda: has_ended(program.pids()[1]))
    # The process ends a moment before our thread reads its exit status.
    wait_until(lambda: not cleanup.registry.commands)


def test_plugin_runs_once_more_after_a_refusal(api: ApiServer, tmp_path: Path, ask: Ask) -> None:
    """If the server refuses the token, the plugin runs once more.

    If the server also refuses the new token, the plugin does not run again.
    """
    program = FakePlugin(
        tmp_path, f"""echo '{{"status": {{"token": "token-'$(wc -l < {tmp_path}/runs)'"}}}}'"""
    )
    config = kubeconfig(tmp_path, f"http://127.0.0.1:{api.port}", exec={"command": "./plugin"})
    target = f"kube://cm/a#kubeconfig={config}"
    api.lists = [status(401, "expired"), listed("1", named("a"))]
    assert ask(target).ready
    assert api.tokens == ["Bearer token-1", "Bearer token-2"]
    api.lists = [status(401, "expired")]
    assert [ask(target).cause for _ in range(3)] == ["auth-refused"] * 3
    assert set(api.tokens[2:]) == {"Bearer token-2"}
    assert len(program.pids()) == 2


def test_plugin_runs_again_before_the_token_expires(
    api: ApiServer, tmp_path: Path, ask: Ask, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The plugin runs again shortly before its token expires. If it prints a token that has already
    expired, the client still tries it."""
    ends = datetime.datetime.now(datetime.UTC) + datetime.timedelta(seconds=3600)
    login = prints(token="tok", expirationTimestamp=ends.strftime("%Y-%m-%dT%H:%M:%SZ"))
    program = FakePlugin(tmp_path, login)
    config = kubeconfig(tmp_path, f"http://127.0.0.1:{api.port}", exec={"command": "./plugin"})
    target = f"kube://cm/a#kubeconfig={config}"
    api.lists = [listed("1", named("a"))]
    now = time.time()
    for later, runs in (
        (0, 1),
        (3600 - exec_credentials.REFRESH_MARGIN_SECONDS - 60, 1),
        (3600 - exec_credentials.REFRESH_MARGIN_SECONDS + 1, 2),
    ):
        monkeypatch.setattr(time, "time", lambda later=later: now + later)
        assert ask(target).ready
        assert len(program.pids()) == runs
    program.write(prints(token="tok", expirationTimestamp="0001-01-01T00:00:00Z"))
    monkeypatch.setattr(time, "time", lambda: now + 7200)
    assert ask(target).ready
    assert ask(target).ready
    assert len(program.pids()) == 3
