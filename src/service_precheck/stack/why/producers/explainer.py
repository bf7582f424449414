"""The one way from the search to all producers: Flux, Argo CD and operators."""

from dataclasses import replace
from functools import cache, partial

from service_precheck.stack.model.api.meta import Reference
from service_precheck.stack.model.objects.base import Object
from service_precheck.stack.model.objects.operators.applications import Application
from service_precheck.stack.model.objects.operators.releases import Release
from service_precheck.stack.why.answer.cause_kinds import CauseKind
from service_precheck.stack.why.answer.steps import Advice, Diagnosis, Named, Step, Subject
from service_precheck.stack.why.fetching.cluster import Cluster
from service_precheck.stack.why.fetching.producers import GitOpsObject
from service_precheck.stack.why.producers.flux.overview import Flux

from . import argo_cd, operators
from .products import cautious_advice, to_producer, with_advice


class ProducerExplainer:
    """Explains the producers that are known in one round of the search."""

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        self.flux = Flux(cluster)
        self._applications_for = cache(partial(argo_cd.applications_for, cluster))
        self._cautious_advice = cache(partial(cautious_advice, cluster))

    def of_namespace(self) -> list[Object]:
        """Return the producers that a question about the namespace includes."""
        cluster = self._cluster
        return [
            *self.flux.of_namespace(cluster.home),
            *self._applications_for(cluster.home),
            *operators.at_home(cluster),
        ]

    def namespace_steps(self) -> list[Step]:
        """Return the faults of these producers, even if nobody waits for them."""
        steps = self.flux.namespace_steps()
        for application in self._applications_for(self._cluster.home):
            steps += self.steps(application)
        return steps + operators.namespace_steps(self._cluster)

    def steps(self, resource: Named) -> list[Step]:
        """Return what is wrong with a producer, or which one has not created an absent object."""
        cluster = self._cluster
        match resource:
            case Reference():
                return self.flux.absent_steps(resource) + argo_cd.absent_steps(cluster, resource)
            case Release():
                return self.flux.steps(resource)
            case Application():
                return argo_cd.steps(cluster, resource, cluster.home)
            case _:
                return operators.steps(cluster, resource)

    def update_steps(self, subject: Subject) -> list[Step]:
        """Return a step to each blocked GitOps object that should keep a subject up to date."""
        gitops_objects = self._cluster.producers.gitops_objects(subject.resource)
        return [
            Step(
                subject,
                f"gets no updates from {gitops_object}",
                Subject(gitops_object),
                waits=False,
            )
            for gitops_object in gitops_objects
            if any(step.to != subject for step in self._blocked_steps(gitops_object))
        ]

    def _blocked_steps(self, gitops_object: GitOpsObject) -> list[Step]:
        if isinstance(gitops_object, Application):
            return argo_cd.blocked_steps(self._cluster, gitops_object)
        return self.flux.blocked_steps(gitops_object)

    def redirected(self, step: Step) -> list[Step]:
        """Return the step, or better ones if it ends at an object that a controller should make."""
        cause = step.to
        if not isinstance(cause, Diagnosis):
            return [step]
        certain = to_producer(self._cluster, step, cause)
        if certain:
            return certain
        if not cause.missing_in:
            return [step]
        gitops_object = self._cluster.producers.gitops_object_of(step.subject.resource)
        guesses = []
        for suspect in self._suspects(cause.missing_in, gitops_object):
            quote = f"({cause.sentence}; it may come from {suspect.tool})"
            guesses.append(replace(step, to=Subject(suspect), quotes=(*step.quotes, quote)))
        if guesses:
            return guesses
        return [with_advice(step, cause, self._advice(cause, gitops_object))]

    def _suspects(self, namespace: str, gitops_object: Reference | None) -> list[GitOpsObject]:
        """Return the blocked GitOps objects that may have unlisted objects for a namespace."""
        applications = self._applications_for(namespace)
        unread = [application for application in applications if application.source_errors]
        return [*self.flux.suspects(namespace, gitops_object), *unread]

    def _advice(self, cause: Diagnosis, gitops_object: Reference | None) -> Advice:
        """Return where to add a missing object, if no producer is to blame."""
        of_flux = self.flux.advice(cause.missing_in, gitops_object)
        if of_flux:
            return of_flux
        cautious = self._cautious_advice(cause.products)
        if cautious:
            return cautious
        if gitops_object and cause.kind == CauseKind.MISSING:
            return f"then add it, or correct the name, in the source of {gitops_object}"
        return cause.advice
