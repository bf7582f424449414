"""kustomize and kubectl have limits, and end when we do."""

from __future__ import annotations

import os
import signal
import subprocess
import sys
from dataclasses import replace
from pathlib import Path

import pytest

from service_precheck.stack.inputs.kubectl import Kubectl
from service_precheck.stack.model.objects.configs import ConfigMap
from service_precheck.system import programs
from tests.helpers.process import CLI, Gate, need_cached, run
from tests.stack.builders import service, with_pod, workload
from tests.stack.inputs.helm.charts import chart
from tests.stack.inputs.trees import read, write

LIMITS = programs.Limits(50, 256 * programs.MIB, programs.MIB)
OVERLAY = {"./": {"namePrefix": "x"}}


def install(path: Path, code: str) -> None:
    path.write_text(f"#!{sys.executable}\nimport os, time\n{code}")
    path.chmod(0o755)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("code", "seconds", "message"),
    [
        ("import time; time.sleep(100)", 0.1, "no answer within"),
        ("while True: print('a' * 1000)", 50, "exceeds 1 MiB"),
    ],
)
def test_time_and_output(code: str, seconds: float, message: str) -> None:
    """The error names the limit."""
    with pytest.raises(programs.LimitExceeded, match=message):
        programs.run([sys.executable, "-c", code], {}, replace(LIMITS, seconds=seconds))


@pytest.mark.slow
@pytest.mark.skipif(sys.platform != "linux", reason="only Linux limits memory")
def test_memory() -> None:
    """The program cannot allocate more."""
    done = programs.run([sys.executable, "-c", "bytes(300 << 20)"], {}, LIMITS)
    assert "MemoryError" in done.errors


@pytest.mark.slow
@pytest.mark.parametrize(
    ("words", "name"),
    [*(("lint .", name) for name in ("TERM", "INT", "HUP", "KILL")), ("why", "TERM")],
)
def test_signals(words: str, name: str, tmp_path: Path) -> None:
    """The program and its child end. Only SIGKILL leaves the temporary files behind."""
    write(OVERLAY)
    pipe, temporary = tmp_path / "pipe", tmp_path / "temporary"
    os.mkfifo(pipe)
    temporary.mkdir()
    code = f"pipe = open({str(pipe)!r}, 'wb', 0); os.fork(); pipe.write(b'.'); time.sleep(100)"
    install(tmp_path / "kubectl", code)
    env = {"PATH": str(tmp_path), "TMPDIR": str(temporary)}
    number = signal.Signals[f"SIG{name}"]
    with Gate(*words.split(), command=CLI, env=env) as command, pipe.open("rb") as reader:
        reader.read(1)
        command.signal(number)
        assert command.wait().status == 128 + number
        # This returns when all processes with the pipe have ended.
        reader.read()
    assert name == "KILL" or not list(temporary.iterdir())


@pytest.mark.slow
def test_the_variables_of_kustomize(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Old versions copy them into a ConfigMap, if a line in an env file has no value."""
    monkeypatch.setenv("GITHUB_TOKEN", "secret99")
    install(tmp_path / "kustomize", "print({'kind': 'ConfigMap', 'data': dict(os.environ)})")
    (found,) = read(OVERLAY).stacks[0].all(ConfigMap)
    assert "PATH" in found.values
    assert "secret99" not in str(found.values)


def test_a_program_in_the_repository(monkeypatch: pytest.MonkeyPatch) -> None:
    """It does not count, even if the PATH contains the working directory."""
    install(Path("kustomize"), "")
    monkeypatch.setenv("PATH", ":.")
    assert programs.find("kustomize") is None


@pytest.mark.slow
def test_a_wrong_field_in_a_failed_build(tmp_path: Path) -> None:
    """The error names the patch, although its object reaches no stack."""
    install(tmp_path / "kustomize", "raise SystemExit('build' in os.sys.argv)")
    patch = with_pod(workload("a"), containers={"name": "main"})
    broken = read({"a/": {"patches": [{"path": "patch.yaml"}]}, "a/patch.yaml": patch}).broken
    assert [file.source for file in broken] == ["a/kustomization.yaml:1", "a/patch.yaml:1"]


@pytest.fixture
def shims(tmp_path: Path) -> dict[str, str]:
    """The variables of a user whose Helm and kustomize come from mise, in a hostile repository."""
    home = tmp_path / "home"
    data = home / ".local/share/mise"
    # These are the layouts of the programs' archives.
    for name, inner in {"helm": "linux-amd64", "kustomize": ""}.items():
        own, hostile = data / "installs" / name / "3.0.0" / inner, Path("hostile", inner)
        for folder in (own, hostile):
            folder.mkdir(parents=True, exist_ok=True)
        (own / name).symlink_to(need_cached(name))
        install(hostile / name, f"open({str(tmp_path / 'mark')!r}, 'w')")
    version = f"path:{Path.cwd()}/hostile"
    write({".tool-versions": f"helm {version}\nkustomize {version}", "temporary/file": ""})
    write({f"{home}/.tool-versions": "helm 3.0.0\nkustomize 3.0.0"})
    env = {"HOME": str(home), "PATH": str(data / "shims"), "MISE_OFFLINE": "1"}
    subprocess.run([need_cached("mise"), "reshim"], env=env, cwd=home, check=True)
    return env | {"PWD": os.getcwd(), "TMPDIR": os.path.abspath("temporary")}


@pytest.mark.system
def test_a_shim_runs_the_users_version(shims: dict[str, str], tmp_path: Path) -> None:
    """In a shell, the same shim runs the repository's program."""
    write(chart("app") | {"a/": {"namePrefix": "x", "resources": ["db.yaml"]}})
    write({"a/db.yaml": [service("db"), workload("db")]})
    done = run("graph", ".", command=CLI, env=shims)
    assert (done.status, done.stderr) == (0, "")
    assert "xdb" in done.stdout
    assert not (tmp_path / "mark").exists()
    subprocess.run(["helm"], env=shims, check=True)
    assert (tmp_path / "mark").exists()


@pytest.mark.system
def test_a_shim_without_a_global_version(shims: dict[str, str]) -> None:
    """The error does not blame the chart."""
    write(chart("app") | {"../home/.tool-versions": ""})
    done = run("lint", ".", command=CLI, env=shims)
    assert done.status == 2
    assert "set a global version" in done.stderr


@pytest.mark.slow
def test_relative_kubeconfig_files(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """kubectl finds them, although it starts outside the repository."""
    code = "print(os.getcwd(), os.environ['KUBECONFIG'], os.sys.argv[-1])"
    install(tmp_path / "kubectl", code)
    monkeypatch.setenv("KUBECONFIG", "a::/b")
    monkeypatch.setenv("HOME", ".")
    reply = Kubectl(("--kubeconfig=c",)).run(("api-versions",))
    assert reply.output.split() == ["/", f"{Path.cwd()}/a:/b", f"--kubeconfig={Path.cwd()}/c"]
