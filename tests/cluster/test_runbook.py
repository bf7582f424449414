"""The commands in docs/guides/runbook.md, with the policy and with the Component.

tests/policy switches the policy off under Argo CD, and uninstalls it.
"""

from collections.abc import Iterator

import pytest

from harness.cluster.helpers import Namespace, gate_result
from harness.cluster.incident import Incident
from harness.cluster.policy import (
    order,
    wait_for_policy,
    why,
)
from harness.guides import guide, section
from harness.transcripts import steps
from service_precheck.arguments import OPEN
from service_precheck.stack.model.api.injection import COMPONENT_GATE
from tests.cluster.outputs import assert_shown

pytestmark = pytest.mark.timeout(600)

MISSING_IMAGE = "127.0.0.1:1/service-precheck:1"


@pytest.fixture(params=["precheck", COMPONENT_GATE], ids=["policy", "component"])
def incident(namespace: Namespace, request: pytest.FixtureRequest) -> Iterator[Incident]:
    made = Incident(namespace, request.param)
    with made.installation:
        yield made


def run_as_shown(incident: Incident, heading: str, number: int = 0) -> None:
    """Run one of the commands below a heading, and compare its output."""
    shown = steps(section(guide("runbook"), heading))[number].output
    assert_shown(shown, incident.run(heading, number), incident.namespace)


@pytest.mark.smoke
def test_open_a_waiting_gate(incident: Incident) -> None:
    """The log and the termination message have the reason, and the target that was not ready."""
    incident.deploy("localhost\ndb:5432")
    incident.wait_for_log("hint for db:5432")
    incident.namespace.wait_for_running_gate()
    run_as_shown(incident, "Read the gate's log")
    name = incident.namespace.pod("shop")["metadata"]["name"]
    answer = why(incident.namespace)
    assert answer.index("Next:") < answer.index(f"kubectl annotate pods {name} --overwrite {OPEN}=")

    run_as_shown(incident, "Open a gate")
    message = gate_result(incident.started())["message"]
    run_as_shown(incident, "Open a gate", 1)
    for text in (message, incident.run("Read the gate's log")):
        assert '"incident 42"; started without db:5432' in text
    incident.run("Remove the annotation")
    assert OPEN not in incident.namespace.pod("shop")["metadata"]["annotations"]


def test_open_the_gates_of_new_pods(incident: Incident) -> None:
    """Even an invalid target is skipped, until somebody removes the annotation."""
    incident.deploy("htpp://db")
    incident.wait_for_log("1 error in the input")
    incident.run("Open the gates of new pods")
    assert "incident 42" in gate_result(incident.started())["message"]
    incident.run("Remove the annotation", 1)
    incident.wait_for_log("1 error in the input")


def test_open_all_waiting_gates(incident: Incident) -> None:
    """The command selects the pods by their phase. A failed gate opens at its next restart."""
    incident.deploy("htpp://db")
    incident.wait_for_log("1 error in the input")
    incident.run("Switch all gates off")
    (gate,) = incident.started()["status"]["initContainerStatuses"]
    assert "gates are off" in gate["state"]["terminated"]["message"]


def test_an_image_from_another_registry(incident: Incident) -> None:
    """`why` does not offer the annotation, which cannot help."""
    incident.deploy("localhost", MISSING_IMAGE)
    incident.wait_for_status("ImagePull")
    assert OPEN not in why(incident.namespace)
    incident.run("If the gate's image cannot be pulled")
    assert gate_result(incident.started())["exitCode"] == 0


def test_no_image_at_all(incident: Incident) -> None:
    """The pod's replacement has no gate."""
    incident.deploy("localhost", MISSING_IMAGE)
    incident.wait_for_status("ImagePull")
    incident.installation.close()
    wait_for_policy(incident.namespace, is_active=False)
    incident.run("If the gate's image cannot be pulled", 1)
    assert order(incident.started()) == []
