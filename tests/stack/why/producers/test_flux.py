"""`why` follows Flux. The reasons and messages are those in the controllers' source code.

In the snapshot all-is-up, everything in the namespace shop is up.
"""

import re

import pytest

from service_precheck.core.errors import UsageError
from service_precheck.stack.why.answer.cause_kinds import CauseKind
from service_precheck.stack.why.fetching.requests import FLUX_KINDS
from tests.stack.snapshot import Json, Snapshot
from tests.stack.why.asking import Fault, Words, ask, causes, expect
from tests.stack.why.releases import REJECTED, add, apply, chain, kustomization, report
from tests.stack.why.situations import ago

UPGRADE = "Helm upgrade failed for release shop/api with chart api@2.0.0: context deadline exceeded"


@pytest.mark.parametrize("question", ["", "orders", "ks/apps", "kustomization/apps", "apps", "new"])
def test_the_first_failure(question: str) -> None:
    """Each question leads to it, although the old revision runs."""
    snapshot = Snapshot.of("all-is-up")
    apply(chain(snapshot, target=""), snapshot.manifest("Deployment", "orders"))
    assert causes(snapshot, question) == ["flux kustomization/base"]
    assert REJECTED in snapshot.text(question)
    assert not any("get secret" in request for request in snapshot.requests)


@pytest.mark.parametrize("target", ["shop", ""])
def test_an_empty_namespace(target: str) -> None:
    """Flux explains it, even if only the manifests in Git name the namespace."""
    account = {"kind": "ServiceAccount", "metadata": {"name": "default", "namespace": "shop"}}
    snapshot = Snapshot(1e9, [account], {})
    chain(snapshot, target)
    assert causes(snapshot) == ["flux kustomization/base"]


@pytest.mark.parametrize("target", ["other", ""])
def test_the_failure_of_another_team(target: str) -> None:
    """It is not a cause. If its namespace is unknown, it gets a note."""
    snapshot = Snapshot.of("all-is-up")
    chain(snapshot, target)
    assert causes(snapshot) == causes(snapshot, "orders") == []
    assert ("base" in snapshot.text()) == (not target)


@pytest.mark.parametrize("target", ["shop", ""])
@pytest.mark.parametrize(
    "stack",
    [
        "storage-class-missing",
        "secret-missing",
        "one-cause-and-many-who-wait",
        "ingress-leads-nowhere",
    ],
)
def test_no_advice_to_create(stack: str, target: str) -> None:
    """A missing object may be in the revision that Flux cannot apply."""
    snapshot = Snapshot.of(stack)
    to_create = snapshot.answer().causes[0]
    assert to_create.missing_in
    chain(snapshot, target)
    assert ("flux kustomization/base" in causes(snapshot)) == bool(target)
    text = snapshot.text()
    assert str(to_create.advice) not in text
    assert "kustomization/apps" in text
    assert "base" in Words(text)


@pytest.mark.parametrize("kind", ["GitRepository", "OCIRepository", "Bucket"])
def test_a_source(kind: str) -> None:
    """A source fails, although its old artifact keeps the release ready. Or it is missing."""
    snapshot = Snapshot.of("all-is-up")
    kustomization(snapshot, "apps", sourceRef={"kind": kind, "name": "own"})
    assert causes(snapshot) == ["missing kustomization/apps"]
    source = add(snapshot, kind, "own")
    assert causes(snapshot) == []
    report(source, "AuthenticationFailed", "unable to clone 'https://me:hunter2@git.test/a'")
    assert causes(snapshot) == [f"flux {kind.lower()}/own"]
    assert "https://***@git.test" in snapshot.text()


@pytest.mark.parametrize("has_reference", [False, True])
def test_the_sources_of_a_chart(has_reference: bool) -> None:
    """The search passes the HelmChart. A repository of the type oci needs no status."""
    snapshot, reference = Snapshot.of("all-is-up"), {"kind": "HelmRepository", "name": "charts"}
    release = report(add(snapshot, "HelmRelease", "api"), "SourceNotReady")
    if has_reference:
        release["spec"]["chartRef"] = {"kind": "HelmChart", "name": "api"}
    else:
        release["spec"]["chart"] = {"spec": {"sourceRef": reference}}
        release["status"]["helmChart"] = "flux-system/api"
    report(add(snapshot, "HelmChart", "api", sourceRef=reference), "InvalidChartReference")
    repository = report(add(snapshot, "HelmRepository", "charts"), "Failed")
    assert causes(snapshot, "hr/api") == ["flux helmrepository/charts"]
    repository.update(spec={"type": "oci"}, status={})
    assert causes(snapshot, "helmrelease/api") == ["flux helmchart/api"]


def test_a_rollback() -> None:
    """The answer quotes the failed upgrade, and not only the successful rollback."""
    snapshot = Snapshot.of("all-is-up")
    release = apply(add(snapshot, "HelmRelease", "api"), snapshot.manifest("Deployment", "orders"))
    report(release, "UpgradeFailed", UPGRADE, "Released")
    for name in ("Ready", "Remediated"):
        message = "Helm rollback to previous release shop/api.v1 with chart api@1.0.0 succeeded"
        report(release, "RollbackSucceeded", message, name)
    report(release, "RetriesExceeded", "Failed to upgrade after 2 attempt(s)", "Stalled")
    assert causes(snapshot, "orders") == ["flux helmrelease/api"]
    assert UPGRADE in snapshot.text()
    assert "--reset" in snapshot.text()


@pytest.mark.parametrize(
    ("kind", "reason"),
    [
        ("Kustomization", "HealthCheckFailed"),
        ("Kustomization", "Progressing"),
        ("HelmRelease", "InstallFailed"),
    ],
)
def test_a_health_check(kind: str, reason: str) -> None:
    """It leads through a parent to the workload's cause. The waiting release is not a suspect."""
    snapshot = Snapshot.of("secret-missing")
    child = report(add(snapshot, kind, "api", wait=True), reason)
    apply(child, snapshot.manifest("Deployment", "api"))
    apply(report(kustomization(snapshot, "parent"), "Progressing"), child)
    kustomization(snapshot, "apps", "parent")
    assert causes(snapshot, "ks/apps") == causes(snapshot) == ["missing secret/api-database"]


def test_a_parent_with_the_values() -> None:
    """A ready HelmRelease is out of date if its Kustomization fails."""
    snapshot = Snapshot.of("all-is-up")
    release = apply(add(snapshot, "HelmRelease", "api"), snapshot.manifest("Deployment", "orders"))
    apply(report(kustomization(snapshot, "root", targetNamespace=""), "BuildFailed"), release)
    for question in ("orders", "hr/api"):
        assert causes(snapshot, question) == ["flux kustomization/root"]


def test_dependencies() -> None:
    """A dependency is missing, has just become ready, or is in a cycle."""
    snapshot = Snapshot.of("all-is-up")
    kustomization(snapshot, "apps", "base")
    assert causes(snapshot) == ["missing kustomization/apps"]
    base = kustomization(snapshot, "base")
    assert causes(snapshot) == ["starting"]
    report(base, "DependencyNotReady")["spec"]["dependsOn"] = [{"name": "apps"}]
    assert causes(snapshot) == ["cycle kustomization/apps kustomization/base"]
    base["spec"]["dependsOn"] = [{"name": "base"}]
    assert causes(snapshot) == ["cycle kustomization/base"]


@pytest.mark.parametrize(
    ("section", "change"),
    [
        ("metadata", {"generation": 2}),
        ("status", {"conditions": [], "observedGeneration": -1}),
        ("status", {"lastAppliedRevision": "old"}),
    ],
)
def test_a_change_that_flux_has_not_applied(section: str, change: Json) -> None:
    """An old Ready is not evidence. A suspension is a cause only if it holds back a change."""
    snapshot = Snapshot.of("all-is-up")
    release = kustomization(snapshot, "apps", suspend=True)
    assert causes(snapshot) == []
    assert "kustomization/apps" in ask(snapshot).notes
    release[section].update(change)
    assert causes(snapshot) == ["off kustomization/apps"]
    release["spec"]["suspend"] = False
    assert causes(snapshot) == ["flux kustomization/apps"]


def test_a_recent_push() -> None:
    """An old release that queues for the controller is not broken."""
    snapshot = Snapshot.of("all-is-up")
    kustomization(snapshot, "apps")["status"]["lastAppliedRevision"] = "old"
    artifact = snapshot.manifest("GitRepository", "fleet")["status"]["artifact"]
    artifact["lastUpdateTime"] = ago(snapshot, 5)
    assert causes(snapshot) == ["starting"]


def test_a_workload_below_ready_releases() -> None:
    """The root is not up, although Flux reports no failure. It applies itself, as is usual."""
    snapshot = Snapshot.of("secret-missing")
    child = apply(add(snapshot, "HelmRelease", "api"), snapshot.manifest("Deployment", "api"))
    root = apply(kustomization(snapshot, "root", wait=False), child)
    apply(root, root)
    assert causes(snapshot, "ks/root") == ["missing secret/api-database"]
    found = ask(snapshot, "ks/root")
    # No remark follows that would call the root slow.
    assert found.cause.command in found.text.splitlines()[-1]


@pytest.mark.parametrize("question", ["", "cart", "ks/apps"])
def test_a_deleted_workload(question: str) -> None:
    """Flux notices it only at its next interval. A Job may be gone because it has ended."""
    snapshot, metadata = Snapshot.of("all-is-up"), {"name": "cart", "namespace": "shop"}
    release = kustomization(snapshot, "apps")
    apply(release, {"apiVersion": "batch/v1", "kind": "Job", "metadata": metadata})
    assert causes(snapshot) == []
    apply(release, {"apiVersion": "apps/v1", "kind": "Deployment", "metadata": metadata})
    assert causes(snapshot, question) == ["missing kustomization/apps"]
    assert "deployment/cart" in snapshot.text(question)


def test_a_dependency_in_another_namespace() -> None:
    """The advice names the namespace that the reference lacks."""
    snapshot = Snapshot.of("all-is-up")
    kustomization(snapshot, "base")["metadata"]["namespace"] = "platform"
    kustomization(snapshot, "apps", "base")
    assert "platform" in ask(snapshot, "ks/apps").advice


def test_a_later_release_of_an_unknown_namespace() -> None:
    """It cannot provide an object that its dependency needs to become healthy."""
    snapshot = Snapshot.of("secret-missing")
    base = report(kustomization(snapshot, "base"), "HealthCheckFailed")
    apply(base, snapshot.manifest("Deployment", "api"))
    kustomization(snapshot, "apps", "base", targetNamespace="")
    advice = expect(snapshot, "", Fault(CauseKind.MISSING, "secret/api-database")).advice.text
    assert re.findall(r"kustomization/(\w+)", advice) == ["base", "apps"]


def test_a_retry() -> None:
    """Work in progress is a failure if the same revision has failed before."""
    snapshot = Snapshot.of("all-is-up")
    status = report(kustomization(snapshot, "apps"), "Progressing")["status"]
    status["history"] = [
        {"lastReconciledStatus": "HealthCheckFailed", "metadata": {"revision": "a"}}
    ]
    assert causes(snapshot) == ["starting"]
    status["lastAttemptedRevision"] = "a"
    assert causes(snapshot) == ["flux kustomization/apps"]


def test_permissions() -> None:
    """The answer names the kinds that the user may not read, and uses the others."""
    snapshot = Snapshot.of("all-is-up")
    chain(snapshot)
    snapshot.forbidden = {"--all-namespaces", "gitrepositories.source.toolkit.fluxcd.io"}
    assert causes(snapshot) == ["flux kustomization/base"]
    assert "gitrepositories" in ask(snapshot).notes
    snapshot.forbidden.add("--namespace=flux-system")
    assert FLUX_KINDS[0] in ask(snapshot).notes
    assert "namespaces" in ask(snapshot).notes
    with pytest.raises(UsageError, match=FLUX_KINDS[0]):
        snapshot.answer("ks/apps")


@pytest.mark.parametrize(
    "message",
    [
        'Secret/shop/db dry-run failed: data[url]: Invalid value: "hunter2"',
        "missing metadata.name in object map[kind:Secret stringData:map[url:hunter2]]",
        'cannot patch "db": {"data":{"url":"hunter2"}}',
        "values error: password hunter2",
    ],
)
def test_secrets_in_errors(message: str) -> None:
    """Errors may repeat the content of a manifest."""
    snapshot = Snapshot.of("all-is-up")
    report(kustomization(snapshot, "apps"), "BuildFailed", message)
    assert "***" in snapshot.text()
    assert "hunter2" not in str(snapshot.document())
