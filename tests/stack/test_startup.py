"""Deadlocks through Flux's order and the annotation, and the cost of a large stack."""

import cProfile
from pathlib import Path

import pytest
import yaml

from harness.builders import (
    Json,
    applied,
    graph_of,
    large_stack,
    release,
    service,
    three,
    workload,
)
from service_precheck.arguments import WAIT_FOR
from service_precheck.cli import dispatch
from service_precheck.stack.lint.cycles import check_cycles


def cycles(*manifests: Json) -> list[str]:
    return [f"{found.problem}; {found.remedy}" for found in check_cycles(graph_of(*manifests))]


@pytest.mark.parametrize("kind", ["Kustomization", "HelmRelease"])
def test_depends_on(kind: str) -> None:
    """A release that only depends on the cycle is not part of it."""
    (found,) = cycles(*(release(name, first, kind=kind) for name, first in ("ca", "ab", "ba")))
    assert found.startswith("a and b wait for each other")
    assert found.endswith(f"remove b from the dependsOn of {kind.lower()}/a")


@pytest.mark.parametrize("target", ["db:80", "db", "kube://deployment/db"])
@pytest.mark.parametrize(
    ("spec", "count"),
    [
        ({"wait": True}, 1),
        ({"healthChecks": [{"kind": "Deployment", "name": "shop", "namespace": "default"}]}, 1),
        ({}, 0),
    ],
)
def test_a_gate_against_the_order_of_flux(target: str, spec: Json, count: int) -> None:
    """Without health checks, a Kustomization is ready once it is applied."""
    apps = release("apps", **spec), *applied("apps", workload("shop", target))
    data = release("data", "apps"), *applied("data", workload("db"), service("db"))
    assert len(cycles(*apps, *data)) == count


def test_a_child_depends_on_its_parent() -> None:
    """This is a deadlock only if the parent waits for its child."""
    (child,) = applied("parent", release("child", "parent"))
    assert not cycles(release("parent"), child)
    assert cycles(release("parent", wait=True), child)


def test_bootstrapped_releases() -> None:
    """Flux manages its own first Kustomization, directly or through another one."""
    assert not cycles(*applied("a", release("a")))
    assert not cycles(*applied("a", release("b")), *applied("b", release("a")))


def test_flux_ignores_hooks() -> None:
    """A Kustomization applies a rendered chart all at once."""
    chart = workload("job", "db:80", kind="Job", hook="pre-install"), workload("db"), service("db")
    assert cycles(*chart)
    assert not cycles(release("apps"), *applied("apps", *chart))


def test_the_annotation_is_a_wait() -> None:
    """The admission policy turns the annotation into a gate."""
    annotated = workload("a")
    annotated["spec"]["template"]["metadata"]["annotations"] = {WAIT_FOR: "c:80\nb:80"}
    (found,) = cycles(annotated, workload("b", "a:80"), service("a"), service("b"))
    assert "a waits for b:80; b waits for a:80" in found


@pytest.mark.parametrize("subcommand", ["lint", "graph"])
@pytest.mark.slow
def test_linear_cost(subcommand: str, tmp_path: Path) -> None:
    """Four times the workloads need about four times the function calls."""

    def calls(count: int) -> int:
        (tmp_path / "stack.yaml").write_text(yaml.safe_dump_all(large_stack(count)))
        with cProfile.Profile() as profile:
            assert dispatch.run([subcommand, str(tmp_path)], {}) == 0
        return sum(entry.callcount for entry in profile.getstats())

    _imports, few, many = map(calls, (4, 100, 400))
    assert many < 4.15 * few


def test_cycle_through_an_alias() -> None:
    """A wait follows an externalName to the pods of another Service."""
    alias = service("alias", type="ExternalName", externalName="b.default.svc.cluster.local")
    stack = workload("a", "alias:80"), workload("b", "a:80"), service("a"), service("b"), alias
    (cycle,) = graph_of(*stack).cycles()
    assert {link.subject.name for link in cycle} == {"a", "b"}


def test_cycle_behind_a_wrong_name() -> None:
    """A pod under the wrong Service still counts, so that one error does not hide another."""
    peers = service("peers", "zk", clusterIP="None")
    stack = workload("a", "zk-0.peers:2181"), service("a"), three("a:80"), peers
    (cycle,) = graph_of(*stack).cycles()
    assert {link.subject.name for link in cycle} == {"a", "zk"}
