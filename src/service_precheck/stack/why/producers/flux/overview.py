"""Find the releases that concern a namespace or a missing object, and explain them."""

from dataclasses import replace
from functools import cache, cached_property, partial

from service_precheck.stack.model.api.meta import Reference
from service_precheck.stack.model.objects.base import Object
from service_precheck.stack.model.objects.operators.releases import Release
from service_precheck.stack.why.answer.steps import Step, Subject
from service_precheck.stack.why.answer.words import first_few
from service_precheck.stack.why.fetching import releases
from service_precheck.stack.why.fetching.cluster import Cluster
from service_precheck.stack.why.fetching.requests import only

from . import status
from .blocked import blocked_steps
from .members import deletion_steps, member_steps


class Flux:
    """Explains the releases that are known in one round of the search."""

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        self._releases = cluster.releases
        self.blocked_steps = cache(partial(blocked_steps, cluster))
        self._blocked_in = cache(self._find_blocked_in)

    def of_namespace(self, namespace: str) -> list[Release]:
        """Return the releases that apply objects to a namespace."""
        found = [item for item in self._releases.all if releases.is_for(item, namespace)]
        found += only(Release, self._cluster.producers.gitops_objects_in(namespace))
        return list(dict.fromkeys(found))

    def _find_blocked_in(self, namespace: str) -> list[Release]:
        return list(filter(self.blocked_steps, self.of_namespace(namespace)))

    @cached_property
    def blocked_anywhere(self) -> list[Release]:
        """The blocked releases whose objects may go to any namespace."""
        unplaced = filter(releases.is_unplaced, self._releases.all)
        return list(filter(self.blocked_steps, unplaced))

    def namespace_steps(self) -> list[Step]:
        """Return the steps of the question's namespace. Others' health checks do not count."""
        home = self._cluster.home
        steps = []
        for release in self._releases.all:
            if release.namespace == home or releases.destinations(release) == {home}:
                steps += self.steps(release)
        for release in self._blocked_in(home):
            steps += self.steps(release)
        for release in self.of_namespace(home):
            steps += deletion_steps(self._cluster, release, home)
        return steps

    def steps(self, release: Release) -> list[Step]:
        """Return why a release is not ready and up to date. The list is empty if it is."""
        if not self._is_checking(release):
            return list(self.blocked_steps(release))
        waiting = member_steps(self._cluster, release, releases.health_checks(release))
        if not release.condition("Ready").is_false:
            if waiting:
                return waiting
            return [status.in_progress(self._cluster, release)]
        failure = status.failure(self._cluster, release)
        # Flux repeats a health check for ever, but it gives up on Helm.
        if not waiting or release.condition("Stalled").is_present:
            return [*waiting, failure]
        first, *others = waiting
        return [replace(first, quotes=failure.quotes), *others]

    def _is_checking(self, release: Release) -> bool:
        """Return True if a release lacks only the success of its health checks."""
        return not self.blocked_steps(release) and not self._releases.is_current(release)

    def deep_steps(self, release: Release) -> list[Step]:
        """Return what is wrong with a release, or with the objects that it has applied.

        Flux checks health only on request and at intervals, so a ready release proves little.
        """
        steps = self.steps(release)
        if not steps:
            steps = member_steps(self._cluster, release, release.inventory)
        for namespace in sorted(releases.destinations(release)):
            steps += deletion_steps(self._cluster, release, namespace)
        return steps

    def absent_steps(self, absent: Reference) -> list[Step]:
        """Return a step to each blocked release that may contain an object."""
        for release in self.of_namespace(absent.namespace):
            deleted = deletion_steps(self._cluster, release, absent.namespace, absent.name)
            if deleted:
                return deleted
        suspects = self._blocked_in(absent.namespace)
        if not suspects:
            suspects = self.blocked_anywhere
        namesakes = [release for release in suspects if absent.name in releases.names(release)]
        if namesakes:
            suspects = namesakes
        words = "is missing, but may come from Flux"
        if absent.kind == "namespace":
            words = "has no workloads, but they may come from Flux"
        return [Step(Subject(absent), words, Subject(release)) for release in suspects]

    def suspects(self, namespace: str, gitops_object: Reference | None) -> list[Release]:
        """Return the blocked releases that may contain what one of its workloads lacks."""
        blocked = self._blocked_in(namespace)
        own = self._cluster.producers.get(gitops_object)
        if not isinstance(own, Release) or not self._is_checking(own):
            return blocked
        # Releases that wait for a health check may be victims of this very cause.
        return [release for release in blocked if not self._waits_for_check(release)]

    def _waits_for_check(self, release: Release) -> bool:
        return any(map(self._is_checking, self._releases.upstream(release)))

    def advice(self, namespace: str, gitops_object: Reference | None) -> str | None:
        """Return where to add an object that blocked releases may have, or None without any."""
        own = self._cluster.producers.get(gitops_object)
        unplaced = self.blocked_anywhere
        later = self._blocked_in(namespace)
        if not later and all(self._depends_on(release, own) for release in unplaced):
            later = unplaced
        if later:
            names = first_few(later)
            return f"then add it to the source of {own}; Flux applies {names} only later"
        if unplaced:
            names = first_few(unplaced)
            return f"it may be in {names}, which Flux cannot apply yet; if not, add it to Git"
        return None

    def _depends_on(self, release: Release, other: Object | None) -> bool:
        return other != release and other in self._releases.upstream(release)
