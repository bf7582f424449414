"""A hostile repository reaches neither other files nor the commands of a CI system."""

import json
import os
import re
from pathlib import Path
from unittest.mock import Mock

import pytest

from harness.builders import service, shell, with_pod, workload
from harness.process import CLI, run
from service_precheck.cli import dispatch, graph, lint
from service_precheck.core.errors import UsageError
from service_precheck.stack.inputs.skipped_inputs import SkipReason
from tests.stack.inputs.trees import read, services, write


@pytest.mark.slow
def test_targets_read_nothing() -> None:
    """The files and variables in a gate's targets are those of its pod, not ours."""
    targets = [
        "--from=/trap",
        "$(TRAP):80",
        "postgresql://a@db#password-file=/trap#ca=/trap",
        "https://db#body-file=/trap#header-file=/trap#token-file=/trap",
        "file:///trap",
    ]
    write({"a.yaml": [workload(f"a{at}", target) for at, target in enumerate(targets)]})
    is_trap = "a and type(a[0]) is str and a[0] == '/trap'"
    hook = f"import sys; sys.addaudithook(lambda _, a: {is_trap} and print('secret99'))\n"
    done = run("lint", ".", command=[*CLI[:-1], hook + CLI[-1]], env={"TRAP": "secret99"})
    assert "checked 5 workloads" in done.stdout
    assert "secret99" not in done.stdout + done.stderr


@pytest.mark.parametrize("name", ["file", "folder/a.yaml", "inner"])
def test_the_sarif_file(name: str) -> None:
    """A link cannot redirect the report."""
    outside = "../outside"
    write({"b.yaml": service("b"), f"{outside}/a.yaml": service("a")})
    for link, target in {"file": f"{outside}/a.yaml", "folder": outside, "inner": "b.yaml"}.items():
        Path(link).symlink_to(target)
    with pytest.raises(UsageError, match="cannot write"):
        lint.run(["b.yaml", f"--sarif-file={name}"], {})
    assert "kind: Service" in Path(name).read_text()


@pytest.mark.parametrize(
    "words",
    [
        *(f"lint -o {name}" for name in lint.FORMATS),
        *(f"graph -o {name}" for name in graph.FORMATS),
    ],
)
def test_commands_for_ci(words: str, capsys: pytest.CaptureFixture[str]) -> None:
    """No format passes them on, and JSON keeps the names."""
    name = "::error ##vso[task.complete]##[error]\x1b\r::error::\n::error::"
    client = with_pod(workload(name, "db:81"), containers=[shell("x", URL="redis://cache:80")])
    servers = [build(server) for server in ("db", "cache") for build in (service, workload)]
    write({"::warning a.yaml": [client, *servers], "::warning b.yaml": "kind: a: b"})
    assert dispatch.run([*words.split(), "."], {}) == 2
    output, errors = capsys.readouterr()
    assert "task.complete" in output
    assert not re.search(r"(?m)^\s*::|##\w*\[|[\r\x1b]", output + errors)
    if "json" in words:
        assert "##vso[" in str(json.loads(output))


def test_the_home_of_a_gate(monkeypatch: pytest.MonkeyPatch) -> None:
    """A manifest cannot make lint look for libpq's CA file on this machine."""
    target = "postgresql://a.example.org?sslmode=require#name=db"
    env = [{"name": "HOME", "value": "/elsewhere"}]
    gate = {"name": "gate", "image": "service-precheck", "args": [target], "env": env}
    write({"a.yaml": with_pod(workload("a"), initContainers=[gate])})
    isfile = Mock(wraps=os.path.isfile)
    monkeypatch.setattr(os.path, "isfile", isfile)
    assert lint.run(["."], {}) == 0
    assert "/elsewhere" not in str(isfile.mock_calls)


def test_links() -> None:
    """A link in a folder may lead anywhere, so only the user can have it read."""
    write({"../outside/a.yaml": service("a")})
    Path("a.yaml").symlink_to("../outside/a.yaml")
    Path("folder").symlink_to("../outside")
    inputs = read({})
    assert (inputs.stacks, inputs.unseen) == ([], {SkipReason.LINK: ["a.yaml", "folder"]})
    assert services(read({}, "a.yaml")) == {"a.yaml": ["a"]}
