"""The gate's option for the annotation.

tests/cluster/test_policy.py shows what the policy does in a real cluster.
"""

from pathlib import Path

import pytest

from harness.command_line import understand
from harness.guides import ROOT
from harness.process import Gate, run
from service_precheck.arguments import RESTART_FILE
from service_precheck.cli.restarts import is_restarted
from service_precheck.cli.sources import reason_to_open
from service_precheck.core.errors import UsageError
from tools.deploy import generated


def test_the_generated_files_are_current() -> None:
    """`make docs` writes them."""
    for path, text in generated().items():
        assert path.read_text() == text


def volume(folder: Path, targets: str, reason: str = "") -> tuple[str, str]:
    """Write the files that the kubelet gives to a gate, and return the options for them."""
    for name, text in {"wait-for": targets, "open": reason, "message": ""}.items():
        (folder / name).write_text(text)
    return f"--annotations={folder}", f"--termination-log={folder}/message"


@pytest.mark.slow
def test_the_gate_ignores_its_variables(tmp_path: Path) -> None:
    """They belong to the application. Other variables work in targets."""
    variables = {"PRECHECK_TARGETS": "--", "PRECHECK_FROM": "absent", "DIR": str(tmp_path)}
    assert run(*volume(tmp_path, "# A comment\n\nfile://env(DIR)\n"), env=variables).status == 0


@pytest.mark.slow
@pytest.mark.parametrize("line", ["--version", "--", "/bin/true", "any(db, EXEC:///bin/true)"])
def test_a_line_is_only_a_target(tmp_path: Path, line: str) -> None:
    """The error names the annotation and the line."""
    done = run(*volume(tmp_path, f"localhost\n{line}"))
    assert done.status == 2
    assert "service-precheck/wait-for:2" in done.stderr


@pytest.mark.slow
def test_a_missing_volume_is_not_an_empty_annotation(tmp_path: Path) -> None:
    """Only the latter opens the gate."""
    assert run(f"--annotations={tmp_path}").status == 2
    assert run(*volume(tmp_path, "")).status == 0


@pytest.mark.slow
def test_open_a_waiting_gate(tmp_path: Path) -> None:
    """A line break in the reason cannot forge a line of the log."""
    targets = f"file://{tmp_path}/absent#name=db"
    with Gate(*volume(tmp_path, targets)) as gate:
        gate.wait_output("waiting: db")
        (tmp_path / "open").write_text("incident\n42")
        done = gate.wait()
    assert done.status == 0
    for text in (done.stderr, (tmp_path / "message").read_text()):
        assert '"incident\\x0a42"; started without db\n' in text


@pytest.mark.slow
def test_an_open_gate_skips_invalid_targets(tmp_path: Path) -> None:
    """It names them without their secrets."""
    targets = "htpp://app:tulip7@db\nenv(UNSET)\nredis://a#password=tulip7\nhost=a password=tulip7"
    done = run(*volume(tmp_path, targets, "incident 42"))
    assert done.status == 0
    for text in (done.stderr, (tmp_path / "message").read_text()):
        assert "incident 42" in text
        assert "env(UNSET)" in text
        assert "tulip7" not in text


@pytest.mark.parametrize(
    ("text", "reason"),
    [
        *((closed, "") for closed in ("", " \n", "false", "False", "NO", "Off", "0", "null")),
        *(("true", "true"), (" incident 42\n", "incident 42"), ("no quorum", "no quorum")),
    ],
)
def test_the_values_that_open_a_gate(tmp_path: Path, text: str, reason: str) -> None:
    """Templates write "no" in many ways, and none of them opens the gate."""
    volume(tmp_path, "db", text)
    assert reason_to_open(str(tmp_path)) == reason


@pytest.mark.parametrize("line", ["{}", "any(db, {})", "{}#timeout=1s#on-timeout=start"])
def test_an_annotation_cannot_name_a_kubeconfig(tmp_path: Path, line: str) -> None:
    """The annotation could be that file itself, with an exec plugin in it."""
    target = line.format(f"kube://service/x#kubeconfig={tmp_path}/wait-for")
    assert understand([target], {}).root.members
    with pytest.raises(UsageError, match="an annotation cannot use #kubeconfig"):
        understand(list(volume(tmp_path, target)), {})


def test_a_word_switches_the_gate_off(tmp_path: Path) -> None:
    """The gate of the Component then has no targets. Beside a target, the word is an error."""
    assert understand(list(volume(tmp_path, "False\n")), {}).root.members == ()
    with pytest.raises(UsageError, match="write dns://off"):
        understand(list(volume(tmp_path, "db\noff")), {})
    assert understand(["off"], {}).root.members


@pytest.mark.parametrize("word", ["true", "True", "yes", "no", "on", "null", "enabled"])
def test_other_words_are_not_switches(tmp_path: Path, word: str) -> None:
    """The gate would wait for ever for such a host. With a scheme or a port, it is one."""
    with pytest.raises(UsageError, match=r"write auto .* or off"):
        understand(list(volume(tmp_path, word)), {})
    assert len(understand(list(volume(tmp_path, f"dns://{word}\n{word}:80")), {}).root.members) == 2


@pytest.mark.parametrize("name", ["policy.yaml", "component/kustomization.yaml"])
def test_the_file_that_allows_a_restart(tmp_path: Path, name: str) -> None:
    """The policy and the Component give it the name that the gate looks for."""
    assert RESTART_FILE in (ROOT / "deploy" / name).read_text()
    assert not is_restarted(str(tmp_path), {})
    (tmp_path / RESTART_FILE).touch()
    assert is_restarted(str(tmp_path), {})
