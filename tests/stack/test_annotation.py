"""The annotation `service-precheck/wait-for` in `lint`, `graph` and `suggest`.

tests/cluster/test_policy.py shows that the API server adds the gate that these commands expect.
"""

from __future__ import annotations

import json
from pathlib import Path

import pytest
import yaml

from service_precheck.command_line import OPEN, WAIT_FOR
from service_precheck.stack.lint.rules import findings
from service_precheck.stack.model.api.injection import CONTAINER
from tests.helpers.process import call
from tests.stack.builders import Json, applied, graph_of, release, service, with_pod, workload
from tests.stack.test_suggest import (
    DATABASE_TIMEOUT,
    LOGIN,
    SERVERS,
    TIMEOUT,
    WITH_URL,
    gates,
    pod,
    suggested,
)


def annotated(manifest: Json, targets: str, container: str = "") -> Json:
    """Return a workload whose pod template has the annotation."""
    annotations = {WAIT_FOR: targets} | ({CONTAINER: container} if container else {})
    manifest["spec"]["template"]["metadata"]["annotations"] = annotations
    return manifest


def verdicts(*manifests: Json) -> list[str]:
    """Return the level and the rule of each finding of `lint`."""
    return [f"{finding.level} {finding.rule}" for finding in findings(graph_of(*manifests))]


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


def test_suggest_chooses_the_container(tmp_path: Path) -> None:
    """Only the second container has the variable."""
    shop = pod("shop", WITH_URL)
    shop["spec"]["containers"].insert(0, {"name": "proxy", "image": "x"})
    values = yaml.safe_load(suggested(tmp_path, [*SERVERS, shop], "--output=annotation"))
    assert values == {
        "podAnnotations": {WAIT_FOR: f"env(DSN){DATABASE_TIMEOUT}\n", CONTAINER: "shop"}
    }


@pytest.mark.parametrize(
    ("field", "other", "reason"),
    [
        ("containers", pod("jobs", {"URL": "redis://cache/1"}), "mounts of one"),
        ("initContainers", pod("wait", {}, "service-precheck"), "already has a gate"),
    ],
)
def test_suggest_prints_no_useless_annotation(
    tmp_path: Path, field: str, other: Json, reason: str
) -> None:
    """The gate would lack a variable, or the policy would add none."""
    shop = pod("shop", WITH_URL)
    shop["spec"].setdefault(field, []).extend(other["spec"]["containers"])
    output = suggested(tmp_path, [*SERVERS, shop], "--output=annotation")
    assert yaml.safe_load(output) == {"podAnnotations": {}}
    assert reason in output


def test_suggest_avoids_the_variables_of_libpq(tmp_path: Path) -> None:
    """The gate would inherit the path, but not the file in the application's image."""
    shop = pod("shop", LOGIN | {"PGSSLROOTCERT": "/app/ca.pem"})
    values = yaml.safe_load(suggested(tmp_path, [*SERVERS, shop], "--output=annotation"))
    assert values == {"podAnnotations": {WAIT_FOR: f"db:5432{DATABASE_TIMEOUT}\n"}}


def test_suggest_needs_a_variable_of_its_own(tmp_path: Path) -> None:
    """Only an init container can have the variable that Flux completes."""
    apps = release(
        "apps", path="apps", postBuild={"substituteFrom": [{"kind": "Secret", "name": "a"}]}
    )
    shop = applied("apps", pod("shop", {"POSTGRES_HOST": "${DB_HOST}"}))
    assert "WAIT_FOR_" in suggested(tmp_path, [apps, *shop], "--output=helm")
    assert "mounts of one" in suggested(tmp_path, [apps, *shop], "--output=annotation")


def test_suggest_never_patches_an_annotated_pod(tmp_path: Path) -> None:
    """The patch's gate would turn the annotation off. A comment shows the missing line instead."""
    shop = pod("shop", WITH_URL | {"A_HOST": "cache"}, annotations={WAIT_FOR: "env(DSN)"})
    output = suggested(tmp_path, [*SERVERS, shop])
    assert gates(output) == {}
    assert f"#   {WAIT_FOR}: |\n#     redis://cache:6379{TIMEOUT}\n" in output
    assert "env(DSN)" not in output
    (gate,) = json.loads(suggested(tmp_path, [*SERVERS, shop], "--output=json"))["gates"]
    assert gate["delivery"] == "annotation"
