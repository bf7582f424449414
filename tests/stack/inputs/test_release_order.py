"""Rendered objects show the order of Helm, Flux and Argo CD in their metadata."""

import pytest

from harness.builders import (
    Json,
    graph_of,
    service,
    verdicts,
    workload,
)
from service_precheck.stack.lint.cycles import check_cycles
from service_precheck.stack.model.objects.base import RELEASES
from tests.stack.inputs.trees import manifest


def installed(name: str, item: Json) -> Json:
    """Return an object with the labels of a HelmRelease."""
    group = RELEASES["HelmRelease"]
    labels = {f"{group}/name": name, f"{group}/namespace": "default"}
    return item | {"metadata": item["metadata"] | {"labels": labels}}


@pytest.mark.parametrize(("owner", "cycles"), [("web", 1), ("db", 0)])
def test_hooks_of_each_release(owner: str, cycles: int) -> None:
    """A hook holds back only its own release."""
    hook = installed("web", workload("migrate", "db:80", kind="Job", hook="pre-install"))
    startup = graph_of(hook, installed(owner, workload("db")), service("db"))
    assert len(list(startup.cycles())) == cycles


def synced(application: str, item: Json, wave: int = 0) -> Json:
    """Return an object as `argocd app manifests` prints it."""
    group, name = item["apiVersion"].rpartition("/")[0], item["metadata"]["name"]
    annotations = item["metadata"].get("annotations", {}) | {
        "argocd.argoproj.io/tracking-id": f"{application}:{group}/{item['kind']}:default/{name}",
        "argocd.argoproj.io/sync-wave": str(wave),
    }
    return item | {"metadata": item["metadata"] | {"annotations": annotations}}


@pytest.mark.parametrize(("owner", "expected"), [("web", ["error cycle"]), ("db", [])])
def test_the_order_within_an_application(owner: str, expected: list[str]) -> None:
    """Waves and Helm's hooks for upgrades hold back only their own Application."""
    servers = synced(owner, workload("db")), service("db")
    assert verdicts(synced("web", workload("web", "db:80"), wave=-1), *servers) == expected
    hook = workload("migrate", "db:80", kind="Job", hook="pre-upgrade")
    assert verdicts(synced("web", hook), *servers) == expected


def test_waves_between_applications() -> None:
    """Argo CD waits for an Application only if its settings have a health check for that kind."""
    spec = {"destination": {"namespace": "default"}}
    objects = [synced("web", workload("web", "db:80")), synced("db", workload("db")), service("db")]
    for wave, name in enumerate(("web", "db")):
        application = manifest("Application", name, "argoproj.io/v1alpha1", spec=spec)
        objects.append(synced("root", application, wave))
    assert verdicts(*objects) == []
    check = {"resource.customizations.health.argoproj.io_Application": "return {}"}
    assert verdicts(*objects, manifest("ConfigMap", "argocd-cm", data=check)) == ["error cycle"]


@pytest.mark.parametrize(("instance", "expected"), [("web", ["error cycle"]), ("db", [])])
def test_releases_in_a_cluster(instance: str, expected: list[str]) -> None:
    """Unlike a rendered chart, a namespace can contain several releases of Helm."""
    hook, db = workload("migrate", "db:80", kind="Job", hook="pre-install"), workload("db")
    for item, name in ((hook, "web"), (db, instance)):
        item["metadata"]["creationTimestamp"] = "2027-01-01T00:00:00Z"
        item["metadata"]["labels"] = {"app.kubernetes.io/instance": name}
    assert verdicts(hook, db, service("db")) == expected


@pytest.mark.parametrize("event", ["pre-install", "post-install", "pre-upgrade", "post-upgrade"])
@pytest.mark.parametrize(
    ("awaited", "weight", "count"), [("a", "0", 0), ("c", "0", 1), ("c", "-1", 0), ("a", "1", 1)]
)
def test_hooks_run_by_weight_and_name(event: str, awaited: str, weight: str, count: int) -> None:
    """Helm runs one hook at a time, even if their weights are equal."""
    other = workload(awaited, kind="Job", hook=event)
    other["metadata"]["annotations"]["helm.sh/hook-weight"] = weight
    waiter = workload("b", f"kube://job/{awaited}", kind="Job", hook=event)
    cycles = list(check_cycles(graph_of(waiter, other)))
    assert len(cycles) == count
    for cycle in cycles:
        assert ("by name" in cycle.problem) == (weight == "0")
        assert cycle.remedy == f"give b a higher helm.sh/hook-weight than {awaited}"


def test_argo_cd_starts_hooks_of_equal_weight_together() -> None:
    """Unlike Helm, it waits only between waves."""
    waiter = workload("a", "kube://job/b", kind="Job", hook="pre-install")
    other = workload("b", kind="Job", hook="pre-install")
    assert not list(check_cycles(graph_of(synced("web", waiter), synced("web", other))))
