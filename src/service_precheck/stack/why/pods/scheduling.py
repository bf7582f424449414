"""Find out why a pod has no node, from its claims and from the message of the scheduler."""

import re

from service_precheck.core.text import listed
from service_precheck.stack.model.api.sources import Volume
from service_precheck.stack.model.objects.events import Event
from service_precheck.stack.model.objects.pods import Claim, Pod
from service_precheck.stack.model.objects.workloads import Workload
from service_precheck.stack.model.routing.selectors import as_selector
from service_precheck.stack.why.answer.cause_kinds import CauseKind
from service_precheck.stack.why.answer.outlook import Reason
from service_precheck.stack.why.answer.steps import Advice, Diagnosis, Edit, Step
from service_precheck.stack.why.fetching.cluster import Cluster
from service_precheck.stack.why.fetching.requests import only

from .claims import last_report, unbound
from .explainer import MOMENT, Explainer
from .missing import missing, reference_to

# A node for which the scheduler gives one of these reasons may have the right labels.
_NOT_LABELS = re.compile(r"unschedulable|free ports|pod affinity|anti-affinity|topology|[vV]olume")
_SHORTAGE = re.compile(r"Insufficient ([\w./-]*\w)")
# The Cluster Autoscaler and Karpenter announce a node with these events.
_NEW_NODE = ("TriggeredScaleUp", "Nominated")
_NEW_NODE_SECONDS = 600
# The rest of the message is about the scheduler's attempts to make room.
_APPENDIX = re.compile(r" (?:preemption:|no new claims to deallocate)")


class UnscheduledPod(Explainer):
    """Explains why a pod has no node."""

    def __init__(self, cluster: Cluster, pod: Pod) -> None:
        super().__init__(cluster, pod)
        self._message = _APPENDIX.split(pod.condition("PodScheduled").message)[0]
        self._age = cluster.now - pod.created

    def steps(self) -> list[Step]:
        """Return a step for each claim that is in the way, or else one for the scheduler."""
        steps = []
        for volume in self._pod.pod.volumes:
            steps += self._claim_steps(volume)
        if steps:
            return steps
        return [self._step("is not scheduled", self._diagnose(), self._message)]

    def _claim_steps(self, volume: Volume) -> list[Step]:
        name = volume.persistent_volume_claim.claim_name
        if volume.ephemeral:
            name = f"{self._pod.name}-{volume.name}"
        if not name:
            return []
        reference = reference_to("PersistentVolumeClaim", self._pod.namespace, name)
        claim = self._cluster.stack.get(reference)
        if not isinstance(claim, Claim):
            words = "is not scheduled, because its PVC does not exist"
            return [self._step(words, missing(self._cluster, reference, self._workload))]
        cause = unbound(self._cluster, claim, self._workload)
        if cause is None:
            return []
        words = f"is not scheduled, because its PVC {name} is not bound"
        return [self._step(words, cause, *cause.quotes).as_of(last_report(self._cluster, claim))]

    def _diagnose(self) -> Diagnosis:
        spec = self._pod.pod
        if spec.scheduling_gates:
            sentence = (
                f"the scheduling gate {spec.scheduling_gates[0].name} holds back {self._name}"
            )
            return self._cause(CauseKind.SCHEDULING, sentence)
        if not self._message:
            kind = CauseKind.STARTING if self._age < MOMENT else CauseKind.SCHEDULING
            return self._cause(kind, f"{self._name} waits for the scheduler {spec.scheduler_name}")
        announcements = self._announcements()
        if self._age < _NEW_NODE_SECONDS and any(e.is_about(self._pod) for e in announcements):
            return self._cause(CauseKind.STARTING, f"{self._name} waits for a new node")
        cause = self._cause_in_message()
        # A pod gets no event if it fits the node that another pod has asked for.
        if any(self._cluster.now - event.time < _NEW_NODE_SECONDS for event in announcements):
            return cause
        if self._cluster.is_draining(self._pod.namespace):
            return cause
        return cause.with_reason(Reason.NO_NODE)

    def _announcements(self) -> list[Event]:
        get, namespace = self._cluster.requests.get, self._pod.namespace
        lists = (get("events", namespace, fields=f"reason={reason}") for reason in _NEW_NODE)
        return [event for events in lists for event in only(Event, events)]

    def _cause_in_message(self) -> Diagnosis:
        # The scheduler lists the reasons of all nodes. A shortage is the cause on those that passed
        # its other checks.
        if resources := _SHORTAGE.findall(self._message):
            return self._shortage(list(dict.fromkeys(resources)))
        if "match pod anti-affinity" in self._message:
            return self._own_anti_affinity()
        if old := self._old_pods_in_the_way():
            return self._old_anti_affinity(old)
        return self._no_node()

    def _shortage(self, resources: list[str]) -> Diagnosis:
        which = "suitable node" if "node(s)" in self._message else "node"
        sentence = f"no {which} has enough {listed(resources)} for {self._name}"
        amounts = self._requested(resources)
        if amounts:
            sentence += f", which requests {listed(amounts)}"
        requests = "request" if len(resources) == 1 else "requests"
        advice = self._edit(f"then lower the {requests}", ", or add a node")
        return self._cause(
            CauseKind.SCHEDULING, sentence, advice, evidence=(self._message, *amounts)
        )

    def _requested(self, resources: list[str]) -> list[str]:
        """Return what the containers request of each resource, such as `1Gi + 64Mi memory`."""
        requests = [container.resources.requests for container in self._pod.containers]
        amounts = []
        for name in resources:
            amount = " + ".join(str(own[name]) for own in requests if name in own)
            if not amount:
                continue
            if len(resources) > 1:
                amount += f" {name}"
            amounts.append(amount)
        return amounts

    def _own_anti_affinity(self) -> Diagnosis:
        workload = self._workload
        which = "suitable node" if self._message.count("node(s)") > 1 else "node"
        sentence = f"the pod anti-affinity of {self._name} rules out every {which}"
        advice = self._edit("then add a node, or change podAntiAffinity from required to preferred")
        if workload.traits.numbers_pods:
            advice += " and delete its old pods"
        is_complete = self._cluster.count_ready(workload) >= workload.replicas
        if is_complete and workload.traits.has_replica_sets:
            advice = self._make_room()
        return self._cause(
            CauseKind.SCHEDULING, sentence, advice, self._kubectl("get pods -o wide")
        )

    def _old_pods_in_the_way(self) -> list[str]:
        """Return the names of the pods that keep this one out by a rule of their old template."""
        if "existing pods anti-affinity" not in self._message or _avoids_others(self._workload):
            return []
        siblings = self._cluster.current_pods(self._workload)
        return sorted(pod.name for pod in siblings if _avoids_others(pod))

    def _old_anti_affinity(self, old: list[str]) -> Diagnosis:
        problem = "still require anti-affinity, so the new pod cannot be scheduled"
        sentence = f"the old pods of {self._name} {problem}"
        advice: Advice = self._make_room()
        if self._workload.traits.numbers_pods:
            advice = f"then delete {listed(old)}"
            if len(old) > 1:
                advice += " one at a time"
            advice += f", because the rollout waits for {self._pod.name}"
        return self._cause(
            CauseKind.SCHEDULING, sentence, advice, self._kubectl("get pods -o wide")
        )

    def _make_room(self) -> Edit:
        purpose = ", so that an old pod makes room"
        return Edit("then raise maxUnavailable", self._workload, purpose, in_template=False)

    def _no_node(self) -> Diagnosis:
        message = self._message
        sentence = f"no node fits {self._name}"
        labels = as_selector(self._pod.pod.node_selector)
        if not labels or "affinity/selector" not in message or _NOT_LABELS.search(message):
            return self._cause(CauseKind.SCHEDULING, sentence)
        sentence += f", which needs {labels}"
        action = "then correct nodeSelector"
        # The scheduler checks taints before labels, so a tainted node may have the right labels.
        if "taint" in message:
            action += " or tolerations"
        command = self._cluster.command("", "get nodes --show-labels")
        return self._cause(
            CauseKind.SCHEDULING, sentence, self._edit(action), command, (message, labels)
        )


def _avoids_others(workload: Workload) -> bool:
    rules = workload.pod.affinity.pod_anti_affinity
    return bool(rules.required_during_scheduling_ignored_during_execution)
