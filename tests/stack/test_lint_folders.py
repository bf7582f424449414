"""`precheck lint` reports a folder that a gate needs, but that none of its mounts can supply."""

import pytest

from harness.builders import Json, annotated, graph_of, workload
from service_precheck.arguments import OPEN
from service_precheck.stack.lint.findings import Finding, Level, Rule
from service_precheck.stack.lint.rules import findings
from service_precheck.stack.model.api.injection import ARGUMENT, COMPONENT_GATE

DIR = "postgresql://app@db/shop#migration-dir="


def found_in(manifest: Json) -> list[Finding]:
    return [finding for finding in findings(graph_of(manifest)) if finding.rule is Rule.FOLDER]


def with_gate(target: str, *mounts: str, **fields: object) -> Json:
    """Return a workload with a hand-written gate. Its variables are unknown."""
    manifest = workload("shop", target)
    (gate,) = manifest["spec"]["template"]["spec"]["initContainers"]
    gate["volumeMounts"] = [{"name": "files", "mountPath": path} for path in mounts]
    gate |= {"envFrom": [{"secretRef": {"name": "database"}}], **fields}
    return manifest


def with_component(targets: str, *mounts: str) -> Json:
    return annotated(with_gate(ARGUMENT, *mounts, name=COMPONENT_GATE), targets)


@pytest.mark.parametrize(
    "manifest",
    [
        with_gate(f"{DIR}/sql", "/sql"),
        with_gate(f"{DIR}/sql/shop", "/sql/"),
        with_gate(f"{DIR}/sql", "/sql/V1__a.sql"),
        with_gate(f"{DIR}/srv/*/migrations", "/srv/shop"),
        with_gate(f"{DIR}sql", "/work", workingDir="/work"),
        with_gate(f"{DIR}/my%20sql", "/my sql"),
        with_gate(f"{DIR}env(FOLDER)"),
        with_gate(f"{DIR}/sql", image="shop", command=["/precheck/bin/service-precheck"]),
        with_gate(f"{DIR}/app-image/sql", "/app-image"),
        with_component(f"{DIR}/app-image/sql", "/app-image/sql"),
        annotated(workload("shop"), f"{DIR}/app-image/sql"),
    ],
)
def test_a_folder_that_may_exist(manifest: Json) -> None:
    """A mount, the policy or the gate's image may supply it."""
    assert found_in(manifest) == []


@pytest.mark.parametrize(
    ("manifest", "folder", "remedy"),
    [
        (with_gate(f"{DIR}/sql", "/sql2"), "/sql", "mount the application's image"),
        (with_gate("any(a, env(URL)#migration-dir=/sql)"), "/sql", "mount"),
        (with_gate(f"{DIR}/app-image/sql"), "/app-image", "mount"),
        (with_component(f"{DIR}/app-image/sql"), "/app-image", "copy the files"),
        (with_component("auto#file=/app-image/.env"), "/app-image", "copy the files"),
        (annotated(workload("shop"), f"{DIR}/sql"), "/sql", "#migration-dir=/app-image/sql"),
        (annotated(workload("shop"), f"{DIR}sql"), "sql", "absolute path"),
    ],
)
def test_a_folder_that_cannot_exist(manifest: Json, folder: str, remedy: str) -> None:
    """The remedy depends on the origin of the gate."""
    (finding,) = found_in(manifest)
    assert finding.level is Level.ERROR
    assert f"the folder {folder}," in finding.problem
    assert remedy in finding.remedy


def test_a_mount_that_replaces_the_image() -> None:
    """The policy adds no volume then, so the remedy names this mount."""
    manifest = annotated(workload("shop"), f"{DIR}/app-image/sql")
    (app,) = manifest["spec"]["template"]["spec"]["containers"]
    app["volumeMounts"] = [{"name": "certs", "mountPath": "/app-image/certs"}]
    (finding,) = found_in(manifest)
    assert "the folder /app-image/sql," in finding.problem
    assert "the mount /app-image/certs," in finding.remedy


@pytest.mark.parametrize(
    ("reference", "levels"),
    [
        ("shop:1", [Level.WARNING]),
        ("shop", [Level.WARNING]),
        ("shop:2", []),
        ("shop:2@sha256:ab", []),
        ("shop@sha256:ab", []),
        ("migrations/shop:1", []),
    ],
)
def test_the_image_of_another_version(reference: str, levels: list[Level]) -> None:
    """With the files of an older version, the gate would open too early."""
    manifest = with_gate(f"{DIR}/app-image/sql", "/app-image")
    pod = manifest["spec"]["template"]["spec"]
    pod["containers"][0]["image"] = "shop:2"
    pod["volumes"] = [{"name": "files", "image": {"reference": reference}}]
    assert [finding.level for finding in found_in(manifest)] == levels


def test_an_open_gate_needs_no_folder() -> None:
    """The policy adds no volume then."""
    manifest = annotated(workload("shop"), f"{DIR}/app-image/sql")
    manifest["spec"]["template"]["metadata"]["annotations"][OPEN] = "incident 42"
    assert found_in(manifest) == []
