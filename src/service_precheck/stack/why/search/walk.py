"""Follow some first steps, from subject to subject, until each way ends at a cause."""

from collections.abc import Callable
from dataclasses import replace

from service_precheck.stack.model.objects.networking import Service
from service_precheck.stack.model.objects.operators.applications import Application
from service_precheck.stack.model.objects.operators.releases import Release
from service_precheck.stack.model.objects.routers import Ingress, Router
from service_precheck.stack.model.objects.workloads import Workload
from service_precheck.stack.why.answer.answer import Explanation
from service_precheck.stack.why.answer.cause_kinds import CauseKind
from service_precheck.stack.why.answer.steps import Diagnosis, Step, Subject
from service_precheck.stack.why.fetching.cluster import Cluster
from service_precheck.stack.why.producers import argo_cd, operators
from service_precheck.stack.why.producers.explainer import ProducerExplainer
from service_precheck.stack.why.producers.flux.members import applied_workloads
from service_precheck.stack.why.traffic import inbound, routers
from service_precheck.stack.why.waits import calls
from service_precheck.stack.why.workloads.workload import workload_steps

from .explanations import explanations_in
from .question import Topic, active


class Walk:
    """One round of the search, with the objects that we have read so far."""

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        self._explainer = ProducerExplainer(cluster)

    def follow(self, first: list[Step]) -> list[Step]:
        """Return some steps, and those of all subjects that they lead to."""
        found = []
        queue = list(first)
        seen = {step.subject for step in first if step.waits}
        for queued in queue:
            for step in self._explainer.redirected(queued):
                found.append(step)
                if isinstance(step.to, Subject) and step.to not in seen:
                    seen.add(step.to)
                    queue += self._next_steps(step.to)
        return list(dict.fromkeys(found))

    def from_namespace(self) -> list[Step]:
        """Return the first steps of all workloads and producers, and of routes with errors."""
        steps = self.from_topic(active(self._cluster))
        steps += self._explainer.namespace_steps()
        causes = {step.to for step in steps}
        for step in inbound.faults(self._cluster):
            # A Service needs no step of its own if one of its clients leads to the same cause.
            if isinstance(step.subject.resource, Service) and step.to in causes:
                continue
            steps.append(step)
            causes.add(step.to)
        return steps

    def from_unplaced_releases(self) -> list[Step]:
        """Return the first steps of the blocked releases whose namespace is unknown."""
        steps = []
        for release in self._explainer.flux.blocked_anywhere:
            steps += self._explainer.steps(release)
        return steps

    def from_topic(self, topic: Topic, name: str = "") -> list[Step]:
        """Return the first steps of the objects that the `name` in a question means."""
        if isinstance(topic, Release):
            return self._from_release(topic)
        if isinstance(topic, Application):
            return self._from_application(topic)
        if not isinstance(topic, list):
            return self._next_steps(Subject(topic))
        steps = []
        for workload in topic:
            if self._cluster.is_up(workload, name):
                steps += self._explainer.update_steps(Subject(workload))
                steps += self._call_steps(workload, is_asked=bool(name))
                continue
            for subject in self._subjects(workload):
                steps += self._next_steps(subject)
        return steps

    def _subjects(self, workload: Workload) -> list[Subject]:
        owner = self._cluster.stack.owner(workload)
        if owner != workload:
            # The question is about this pod, and not about the others of its workload.
            return [Subject(owner, workload.name)]
        return self._cluster.subjects(workload)

    def _from_release(self, root: Release) -> list[Step]:
        """Return what is wrong with a release, or with anything below it."""
        steps = []
        for release in self._cluster.releases.tree(root):
            steps += self._explainer.flux.deep_steps(release)
            for workload in filter(self._cluster.is_up, applied_workloads(self._cluster, release)):
                steps += self._call_steps(workload, is_asked=False)
        if root.kind == "HelmRelease":
            steps += self._explainer.update_steps(Subject(root))
        return steps

    def _from_application(self, application: Application) -> list[Step]:
        """Return what is wrong with an Application, or with its workloads in any namespace."""
        cluster = self._cluster
        steps = argo_cd.blocked_steps(cluster, application)
        for down in cluster.down_among(argo_cd.listed_workloads(cluster, application)):
            steps.append(Step(Subject(application), f"waits for {down}", down, waits=False))
        for namespace in sorted(application.namespaces):
            steps += argo_cd.steps(cluster, application, namespace)
        return steps or self._without_address(application) or operators.steps(cluster, application)

    def _without_address(self, application: Application) -> list[Step]:
        """Return the steps to each Ingress and LoadBalancer that keeps it Progressing."""
        cluster, steps = self._cluster, []
        if application.status.health.status != "Progressing":
            return []
        for namespace in sorted(application.namespaces):
            found = [*cluster.requests.readable("ingresses", namespace)]
            found += cluster.requests.get("services", namespace)
            for item in found:
                if isinstance(item, Service | Ingress) and item.reference in application.products:
                    own = inbound.address_steps(cluster, item)
                    words = f"is Progressing until {item} has an address"
                    steps += [Step(Subject(application), words, Subject(item)), *own] if own else []
        return steps

    def _call_steps(self, workload: Workload, *, is_asked: bool) -> list[Step]:
        if not self._cluster.current_pods(workload):
            return []
        return calls.steps(self._cluster, workload, is_asked=is_asked)

    def _next_steps(self, subject: Subject) -> list[Step]:
        resource = subject.resource
        match resource:
            case Workload():
                return self._workload_steps(resource, subject)
            case Service():
                return inbound.service_steps(self._cluster, resource)
            case Router():
                return routers.steps(self._cluster, resource)
            case _:
                return self._explainer.steps(resource)

    def _workload_steps(self, workload: Workload, subject: Subject) -> list[Step]:
        steps = workload_steps(self._cluster, workload, subject.pod)
        if all(is_symptom(step.to) for step in steps):
            steps = calls.steps(self._cluster, workload, is_asked=False) + steps
        steps = [replace(step, subject=subject) for step in steps]
        return steps + self._explainer.update_steps(subject)


def find_causes(cluster: Cluster, start: Callable[[Walk], list[Step]]) -> list[Explanation]:
    """Walk from some first steps, again and again, until we have read all that it needs."""

    def one_round() -> list[Step]:
        walk = Walk(cluster)
        return walk.follow(start(walk))

    return explanations_in(cluster, cluster.settled(one_round))


def is_symptom(end: Subject | Diagnosis) -> bool:
    """Return True for a failing probe or a crash that may only follow from another cause."""
    if not isinstance(end, Diagnosis):
        return False
    if end.kind == CauseKind.CRASH:
        return not end.advice
    return end.kind == CauseKind.PROBE


def only_broken(explanations: list[Explanation]) -> list[Explanation]:
    """Return the explanations without those that only need time."""
    return [item for item in explanations if item.cause.kind != CauseKind.STARTING]
