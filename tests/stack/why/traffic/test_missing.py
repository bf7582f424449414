"""Services that do not exist, or select no pod."""

import pytest

from service_precheck.stack.why.answer.cause_kinds import CauseKind
from tests.stack.snapshot import Snapshot
from tests.stack.why.asking import Fault, expect
from tests.stack.why.situations import waiting_for_api


@pytest.mark.parametrize("namespace", ["data", "shop"])
def test_an_alias_for_a_missing_service(namespace: str) -> None:
    """The error is in the ExternalName Service, and not in the workload that waits for it."""
    snapshot = Snapshot.of("external-name-leads-nowhere")
    snapshot.manifest("Service", "db")["spec"]["externalName"] = host = (
        f"gone.{namespace}.svc.cluster.local"
    )
    found = expect(
        snapshot, "shop", Fault(CauseKind.MISSING, "service/db", host, command="get services -A")
    )
    assert "externalName" in found.advice
    assert "service/db" in found.advice


def test_a_service_in_a_namespace_without_objects() -> None:
    """The advice names the namespace that has the Service."""
    snapshot = waiting_for_api("api.old.svc:80: no such name [name-not-found]")
    found = expect(snapshot, "web", Fault(CauseKind.MISSING, "deployment/web", "api", "old"))
    assert "api.shop.svc" in found.advice


def test_a_likely_backend_without_labels() -> None:
    """The sentence is complete even if the pods lack labels."""
    snapshot = Snapshot.of("selector-matches-nobody")
    snapshot.manifest("Deployment", "orders")["spec"]["template"]["metadata"]["labels"] = {}
    expect(snapshot, "shop", Fault(CauseKind.SELECTOR, "service/orders", "labels"))


def test_a_waiter_is_not_the_likely_backend() -> None:
    """If the Service selected the waiter's pods, they would wait for themselves."""
    snapshot = Snapshot.of("selector-matches-nobody")
    snapshot.objects.remove(snapshot.manifest("Deployment", "orders"))
    snapshot.manifest("Service", "orders")["spec"]["selector"] = {"app": "shops"}
    found = expect(snapshot, "shop", Fault(CauseKind.SELECTOR, "service/orders", "app=shops"))
    assert "shop" not in found.sentence
    assert "workload" in found.advice
