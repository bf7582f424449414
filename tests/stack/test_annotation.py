"""The annotation `service-precheck/wait-for` in `lint` and `graph`.

tests/cluster/test_policy.py shows that the API server adds the gate that these commands expect.
"""

from pathlib import Path

import pytest
import yaml

from harness.builders import (
    Json,
    annotated,
    service,
    verdicts,
    with_pod,
    workload,
)
from harness.process import call
from service_precheck.arguments import OPEN, WAIT_FOR
from service_precheck.stack.model.api.injection import ARGUMENT


def with_variables(**variables: str) -> Json:
    """Return the workload `web`, whose second container has these variables."""
    env = [{"name": name, "value": value} for name, value in variables.items()]
    containers = [{"name": "proxy", "image": "x"}, {"name": "app", "image": "x", "env": env}]
    return with_pod(workload("web"), containers=containers)


@pytest.mark.parametrize(
    ("targets", "container", "expected"),
    [
        ("# The database\n\nenv(HOST):80\n$(HOST):80\n", "app", []),
        ("# nothing\n", "", []),
        ("mssql://db:80#query=SELECT 1#user=a#password-env=HOST", "app", []),
        ("env(HOST):80", "", ["error target"]),
        ("db:80", "gone", ["error annotation"]),
        ("db:80\n--version", "", ["error target"]),
        ("any(db:80, exec:///bin/true)", "", ["error target"]),
        ("kube://service/db#kubeconfig=/etc/precheck/wait-for", "", ["error target"]),
    ],
)
def test_lint_reads_it_with_the_chosen_variables(
    targets: str, container: str, expected: list[str]
) -> None:
    """The targets of the application's own monitor are not those of the gate."""
    web = annotated(with_variables(HOST="db", PRECHECK_TARGETS="--"), targets, container)
    assert verdicts(web, workload("db"), service("db")) == expected


def test_lint_reports_an_annotation_without_effect() -> None:
    """It is misspelled, or on the Deployment itself, or the pod has a gate of its own."""
    servers = workload("db"), service("db")
    misspelled = workload("web")
    misspelled["spec"]["template"]["metadata"]["annotations"] = {"service-precheck/waitfor": "db"}
    assert verdicts(misspelled, *servers) == ["error annotation"]
    misplaced = workload("web")
    misplaced["metadata"]["annotations"] = {WAIT_FOR: "db:80"}
    assert verdicts(misplaced, *servers) == ["error annotation"]
    assert verdicts(annotated(workload("web", "db:80"), "db:80"), *servers) == ["error annotation"]


@pytest.mark.parametrize(("reason", "expected"), [("incident", ["warning annotation"]), ("", [])])
def test_lint_warns_about_an_open_gate(reason: str, expected: list[str]) -> None:
    """Somebody has to remove the annotation after the incident."""
    web = annotated(workload("web"), "db:80")
    web["spec"]["template"]["metadata"]["annotations"][OPEN] = reason
    assert verdicts(web, workload("db"), service("db")) == expected


def test_graph_shows_the_wait(tmp_path: Path) -> None:
    """The evidence is the annotation."""
    web = annotated(with_variables(HOST="db"), "env(HOST):80", "app")
    (tmp_path / "stack.yaml").write_text(yaml.safe_dump_all([web, workload("db"), service("db")]))
    output = call("graph", str(tmp_path)).stdout
    assert "waits for db:80" in output
    assert WAIT_FOR in output


@pytest.mark.parametrize("word", ["false", "Disabled", "none", "OFF"])
def test_a_word_switches_the_gate_off(word: str) -> None:
    """Alone, it is not a host. Beside a target, it is an error."""
    servers = workload("db"), service("db")
    assert verdicts(annotated(workload("web"), f"# db:80\n{word}\n"), *servers) == []
    assert verdicts(annotated(workload("web"), f"db:80\n{word}"), *servers) == ["error target"]


@pytest.mark.parametrize(
    "words",
    [["/precheck/bin/service-precheck", "db:81"], ["/precheck/bin/service-precheck", ARGUMENT]],
)
def test_a_wrapped_gate(words: list[str]) -> None:
    """`lint` checks the targets of a gate whose command a webhook has moved into `args`."""
    gate = {"name": "gate", "image": "service-precheck", "command": ["/vault/env"], "args": words}
    web = with_pod(workload("web"), initContainers=[gate])
    if ARGUMENT in words:
        web = annotated(web, "db:81")
    assert verdicts(web, workload("db"), service("db")) == ["error port"]


@pytest.mark.parametrize(
    ("url", "expected"),
    [
        ("vault:secret/data/shop#url", []),
        ("redis://:${vault:secret/data/shop#password}@db:80", []),
        ("db:81", ["error port"]),
    ],
)
def test_a_reference_to_vault_is_unknown(url: str, expected: list[str]) -> None:
    """A webhook replaces it before the gate starts."""
    web = annotated(with_variables(URL=url), "env(URL)", "app")
    assert verdicts(web, workload("db"), service("db")) == expected
