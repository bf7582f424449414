"""`why` names the faults of Services whose pods are ready, and of those that are missing."""

import pytest

from tests.stack.snapshot import Snapshot
from tests.stack.twins import stacks
from tests.stack.twins.cases import Case
from tests.stack.why.test_gateway_routes import causes


def recorded(build: stacks.Builder) -> Snapshot:
    return Snapshot.read(Case(build).snapshot)


@pytest.mark.parametrize("question", ["", "opera", "service/opera"])
def test_a_load_balancer_without_an_address(question: str) -> None:
    """It is starting at first, and broken later. An address in its spec counts, too."""
    snapshot = recorded(stacks.load_balancer)
    assert causes(snapshot, question) == [("starting", "service/opera")]
    snapshot.now += 3600
    assert causes(snapshot, question) == [("address", "service/opera")]
    snapshot.manifest("Service", "opera")["spec"]["externalIPs"] = ["192.0.2.1"]
    assert causes(snapshot, question) == []


def test_a_load_balancer_with_a_warning() -> None:
    """Its controller has failed, so more time does not help."""
    snapshot = recorded(stacks.load_balancer)
    metadata = snapshot.manifest("Service", "opera")["metadata"]
    event = {"kind": "Event", "type": "Warning", "message": "no available IPs"}
    snapshot.objects.append({**event, "metadata": metadata, "involvedObject": metadata})
    assert causes(snapshot) == [("address", "service/opera")]
    assert "no available IPs" in snapshot.text()
