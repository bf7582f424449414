"""The situation in which somebody follows the runbook."""

from contextlib import ExitStack

from harness.cluster.helpers import Namespace, Object, until
from harness.cluster.policy import (
    GATE_IMAGE,
    annotated,
    installed,
    labelled,
)
from harness.deploy import image_fields, with_component
from harness.guides import commands, guide, section
from harness.transcripts import steps
from service_precheck.stack.model.api.injection import COMPONENT_GATE


class Incident:
    """The Deployment `shop`, whose gate has the name `gate`, and the person on call."""

    def __init__(self, namespace: Namespace, gate: str) -> None:
        self.namespace = namespace
        self.gate = gate
        self.installation = ExitStack()

    def deploy(self, targets: str, image: str = GATE_IMAGE) -> None:
        """Apply the Deployment with a gate. Closing `installation` switches the gates off."""
        shop = labelled(annotated(targets, terminationGracePeriodSeconds=0))
        if self.gate == COMPONENT_GATE:
            self.namespace.apply(*with_component(shop, **image_fields(image)))
            self.installation.callback(self.namespace.apply, shop)
        else:
            self.installation.enter_context(installed(self.namespace, f"image={image}"))
            self.namespace.apply(shop)

    def run(self, heading: str, number: int = 0) -> str:
        """Run one of the commands below a heading, and return its output."""
        page = section(guide("runbook"), heading)
        _, *words = (commands(page) or [step.words for step in steps(page)])[number]
        own = {
            "precheck": self.gate,
            "precheck=registry.example/service-precheck:1": f"{self.gate}={GATE_IMAGE}",
        }
        return self.namespace.kubectl(*(own.get(word, word) for word in words))

    def wait_for_status(self, status: str) -> None:
        """Wait until `kubectl get pods` shows a status."""
        until(lambda: status in self.namespace.kubectl("get", "pods"), self.namespace.problems)

    def wait_for_log(self, text: str) -> None:
        """Wait until the log of a gate contains a text."""
        words = ("logs", "--selector=app=shop", f"--container={self.gate}")
        until(lambda: text in self.namespace.kubectl(*words, check=False), self.namespace.problems)

    def started(self) -> Object:
        """Wait until the rollout is complete, and return the only pod."""
        self.namespace.kubectl("rollout", "status", "deployment/shop", "--timeout=2m")
        until(lambda: len(self.namespace.pods()) == 1, self.namespace.problems)
        return self.namespace.pod("shop")
