"""`why` does not answer "up" if it cannot read an object that may show a fault."""

import pytest

from service_precheck.cli import why
from service_precheck.stack.inputs.requests import Reply
from service_precheck.stack.why.fetching.requests import FLUX_KINDS, MAX_NAMESPACES
from tests.stack.snapshot import Snapshot
from tests.stack.why.asking import causes
from tests.stack.why.releases import add, apply, kustomization
from tests.stack.why.situations import calling

KUSTOMIZATIONS = "kustomizations.kustomize.toolkit.fluxcd.io"
HELM_RELEASES = "helmreleases.helm.toolkit.fluxcd.io"
SOURCES = "gitrepositories.source.toolkit.fluxcd.io"


@pytest.fixture
def snapshot() -> Snapshot:
    """Return a stack that is up. The Kustomization apps applies a chart with orders."""
    snapshot = Snapshot.of("all-is-up")
    chart = apply(add(snapshot, "HelmRelease", "chart"), snapshot.manifest("Deployment", "orders"))
    apply(kustomization(snapshot, "apps"), chart)
    return snapshot


@pytest.mark.parametrize(
    ("kind", "questions"),
    [
        (KUSTOMIZATIONS, ("", "orders", "hr/chart")),
        (HELM_RELEASES, ("", "orders", "ks/apps")),
        (SOURCES, ("", "orders", "hr/chart", "ks/apps")),
        ("ingresses", ("", "orders", "service/orders")),
    ],
)
def test_a_forbidden_kind(snapshot: Snapshot, kind: str, questions: tuple[str, ...]) -> None:
    """The answer has the command that must work."""
    assert {snapshot.answer(question).verdict for question in questions} == {"up"}
    snapshot.forbidden = {kind}
    for question in questions:
        assert snapshot.document(question)["verdict"] == "unknown"
        assert f"kubectl get {kind}" in snapshot.text(question)


def test_workloads_that_flux_does_not_apply(snapshot: Snapshot) -> None:
    """Their users need no permissions for Flux."""
    without_flux = Snapshot.of("all-is-up")
    without_flux.forbidden = snapshot.forbidden = set(FLUX_KINDS)
    assert snapshot.answer("shop").verdict == without_flux.answer().verdict == "up"


@pytest.mark.parametrize(
    ("error", "status"),
    [(403, 2), (0, 2), (404, 0)],
)
def test_the_exit_status(
    snapshot: Snapshot, monkeypatch: pytest.MonkeyPatch, error: int, status: int
) -> None:
    """Any failure counts, unless somebody has removed Flux and left its labels."""
    send = snapshot.send

    def fail(request):
        is_flux = getattr(request, "kinds", "") in FLUX_KINDS
        return Reply(error="failed", status=error) if is_flux else send(request)

    monkeypatch.setattr(snapshot, "send", fail)
    snapshot.replace_cluster(monkeypatch)
    assert why.run([], {}) == status


@pytest.mark.parametrize("others", [0, MAX_NAMESPACES])
def test_the_namespaces_below_a_release(snapshot: Snapshot, others: int) -> None:
    """The search reads all of them, or says that it cannot."""
    root = snapshot.manifest("Kustomization", "apps")
    for number in range(others):
        apply(root, kustomization(snapshot, f"team{number}", targetNamespace=f"team{number}"))
    metadata = {"name": "deleted", "namespace": "zoo"}
    deleted = {"apiVersion": "apps/v1", "kind": "Deployment", "metadata": metadata}
    apply(root, apply(kustomization(snapshot, "zoo", targetNamespace="zoo"), deleted))
    assert causes(snapshot, "ks/apps") == ["missing kustomization/zoo"]
    snapshot.forbidden = {"--namespace=zoo"}
    answer = snapshot.answer("ks/apps")
    assert answer.verdict == "unknown"
    assert (answer.blind_spots[0].name, answer.blind_spots[0].namespace) == ("workloads", "zoo")


def test_the_class_of_an_ingress(snapshot: Snapshot) -> None:
    """The user need not read the class if a controller has given the Ingress an address."""
    addresses: list[dict[str, str]] = []
    snapshot.objects.append(
        {
            "apiVersion": "networking.k8s.io/v1",
            "kind": "Ingress",
            "metadata": {"name": "front", "namespace": "shop"},
            "spec": {"ingressClassName": "nginx"},
            "status": {"loadBalancer": {"ingress": addresses}},
        }
    )
    snapshot.forbidden = {"ingressclasses"}
    assert snapshot.answer("ingress/front").verdict == "unknown"
    addresses.append({"ip": "10.0.0.1"})
    assert snapshot.answer("ingress/front").verdict == "up"


def test_a_service_of_another_team() -> None:
    """Like a host outside the cluster, it is not part of the question. A note names it."""
    snapshot = calling("BANK_URL", "http://api.bank.svc:80")
    snapshot.forbidden = {"--namespace=bank"}
    answer = snapshot.answer("shop")
    assert answer.verdict == "up"
    assert "api.bank.svc" in str(answer.notes)
