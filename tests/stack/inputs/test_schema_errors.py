"""How the commands report fields of the wrong type."""

import pytest

from harness.builders import Json, service, with_pod, workload
from service_precheck.cli import dispatch
from tests.stack.inputs.trees import flux, manifest, read, write


@pytest.mark.parametrize(
    ("document", "count"),
    [
        (flux("a", "./a", dependsOn=["b"]), 1),
        (service("a", ports=80), 1),
        (with_pod(workload("a"), initContainers={"name": "wait"}), 1),
        (with_pod(workload("a"), containers=[{"env": ["A=secret99"]}]), 1),
        (with_pod(workload("a"), containers=[{"env": None}], volumes="${VOLUMES}"), 0),
        (manifest("Proxy", "a", "x.io/v1", spec={"ports": [80]}), 0),
    ],
)
def test_a_field_of_the_wrong_type(document: object, count: int) -> None:
    """Such a field would hide waits, so that lint would pass."""
    broken = read({"a.yaml": document}).broken
    assert [(file.file, file.line) for file in broken] == [("a.yaml", 1)] * count
    assert "secret99" not in str(broken)


@pytest.mark.parametrize("subcommand", ["lint", "graph"])
def test_missing_quotes(subcommand: str, capsys: pytest.CaptureFixture[str]) -> None:
    """Each command goes on after one warning for the object, which has no value."""
    secret = manifest("Secret", "db", stringData={"pin": 4242, "puk": 4242})
    write({"a.yaml": [secret, workload("a")]})
    assert dispatch.run([subcommand, "."], {}) == 0
    output = "".join(capsys.readouterr())
    assert output.count("a.yaml:1: warning: secret/db: the field stringData.") == 1
    assert "4242" not in output


def test_many_warnings(capsys: pytest.CaptureFixture[str]) -> None:
    """They do not bury a graph."""
    write({"a.yaml": [workload(name, replicas="2") for name in "abcdef"]})
    assert dispatch.run(["graph", "."], {}) == 0
    assert capsys.readouterr().err.count("remove the quotes") == 3


@pytest.mark.parametrize(
    "document",
    [
        manifest("Job", "a", "batch.example.org/v1", spec={"template": "other"}),
        manifest("Component", "a", "backstage.io/v1", metadata={"name": "a", "labels": ["b"]}),
        with_pod(workload("a", replicas="ENC[AES256_GCM,data:x]"), volumes={}, hostNetwork="no"),
    ],
)
def test_no_false_alarm(document: Json, capsys: pytest.CaptureFixture[str]) -> None:
    """Other schemas, and the values that some tool repairs, are not errors."""
    write({"a.yaml": document})
    assert dispatch.run(["lint", "."], {}) == 0
    assert "0 errors, 0 warnings" in capsys.readouterr().out
