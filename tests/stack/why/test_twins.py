"""`precheck why` explains the snapshots that `tests/cluster/test_why_twins.py` has taken."""

import pytest

from tests.stack.snapshot import Snapshot
from tests.stack.twins import stacks
from tests.stack.twins.cases import BROKEN, CASES, HEALTHY, Case

every_victim = pytest.mark.parametrize("case", [case for case in BROKEN if case.victim], ids=str)


@pytest.mark.parametrize("case", CASES, ids=str)
def test_namespace(case: Case) -> None:
    """The answer for the namespace has the right verdict, objects and facts."""
    snapshot = Snapshot.read(case.snapshot)
    assert case.problems(snapshot.document()) == [], snapshot.text()


@every_victim
def test_victim(case: Case) -> None:
    """A question about the affected object leads to the same cause."""
    snapshot = Snapshot.read(case.snapshot)
    assert case.problems(snapshot.document(case.victim)) == [], snapshot.text(case.victim)


@pytest.mark.slow
@every_victim
def test_healthy_twin(case: Case) -> None:
    """Without the fault, the same object is up."""
    snapshot = Snapshot.read(HEALTHY.snapshot)
    assert snapshot.document(case.victim)["verdict"] == "up", snapshot.text(case.victim)


@pytest.mark.parametrize("build", [stacks.sync_by_annotation, stacks.sync_by_label])
def test_the_application_of_another_namespace(build: stacks.Builder) -> None:
    """A failed Application with the same name does not count if it deploys somewhere else."""
    _, application = build(broken=True)
    application["metadata"]["namespace"] = "argocd"
    application["spec"]["destination"]["namespace"] = "staging"
    application["status"]["resources"][0]["namespace"] = "staging"
    snapshot = Snapshot.read(HEALTHY.snapshot)
    snapshot.objects.insert(0, application)
    assert snapshot.document()["verdict"] == "up", snapshot.text()


def test_a_webhook_without_its_configuration() -> None:
    """The role `view` cannot read webhooks, but the API server's error names their Service."""
    (case,) = (case for case in BROKEN if case.build is stacks.webhook)
    snapshot = Snapshot.read(case.snapshot)
    snapshot.objects.remove(snapshot.manifest("ValidatingWebhookConfiguration", ""))
    assert case.problems(snapshot.document()) == [], snapshot.text()
