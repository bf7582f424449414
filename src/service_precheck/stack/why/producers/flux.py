"""Follow Flux's releases to the first real failure, in the order in which Flux works.

Flux fetches the source, waits for `dependsOn`, applies the objects, and checks their health. A
release is *blocked* if it does not get as far as the health checks.
"""

import re
from dataclasses import replace
from functools import cache

from service_precheck.kubernetes.masking import masked_message
from service_precheck.stack.model.api.meta import Reference
from service_precheck.stack.model.objects.base import RELEASES, Object
from service_precheck.stack.model.objects.releases import FluxObject, Release
from service_precheck.stack.model.objects.workload_kinds import Lifetime, workload_kind
from service_precheck.stack.model.objects.workloads import Workload
from service_precheck.stack.why.answer.steps import Diagnosis, Step, Subject
from service_precheck.stack.why.answer.troubles import Trouble
from service_precheck.stack.why.answer.words import MAX_QUOTE_LENGTH, first_few
from service_precheck.stack.why.pods.explainer import STUCK
from service_precheck.stack.why.reading import releases
from service_precheck.stack.why.reading.cluster import Cluster
from service_precheck.stack.why.reading.containers import should_be_up

# What the reason of a failed condition means. For other reasons, the release "cannot be applied".
_FAILURES = {
    "ArtifactFailed": "cannot get its files from its source",
    "BuildFailed": "cannot be built",
    "DependencyNotReady": "waits for a dependency",
    "HealthCheckFailed": "has failed its health checks",
    "InstallFailed": "has failed to install",
    "PruneFailed": "cannot delete its old objects",
    "SourceNotReady": "cannot get its chart",
    "TestFailed": "has failed its tests",
    "UpgradeFailed": "has failed to upgrade",
}
# Errors may repeat a whole object, or a value that the API server has rejected.
_DUMP = re.compile(r'(?:map\[|&?\w+\.\w+\{|\{\\*")(?:.*[\]}]|.*)')
_SECRET_VALUE = re.compile(r"(\bSecret\b.*?(?:Invalid value:|, got) ).*")


class Flux:
    """Explains the releases that are known in one round of the search."""

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        self._releases = cluster.releases
        self._workloads: dict[Reference | None, list[Workload]] = {}
        for workload in filter(should_be_up, cluster.stack.workloads):
            self._workloads.setdefault(workload.applied_by, []).append(workload)
        self._blockers = cache(self._find_blockers)
        self.blocked_in = cache(self._find_blocked_in)

    def of_namespace(self, namespace: str) -> list[Release]:
        """Return the releases that apply objects to a namespace."""
        found = [
            release
            for release in self._releases.all
            if namespace in releases.destinations(release)
            or (releases.is_unplaced(release) and namespace in releases.names(release))
        ]
        for resource in self._cluster.stack.objects:
            found += self._releases.appliers(resource) if resource.namespace == namespace else ()
        return list(dict.fromkeys(found))

    def _find_blocked_in(self, namespace: str | None) -> list[Release]:
        """Return the blocked releases of a namespace, or for None those of an unknown one."""
        unplaced = filter(releases.is_unplaced, self._releases.all)
        found = unplaced if namespace is None else self.of_namespace(namespace)
        return list(filter(self._blockers, found))

    def namespace_steps(self) -> list[Step]:
        """Return the steps of the question's namespace. Others' health checks do not count."""
        home = self._cluster.home
        own = [
            release
            for release in self._releases.all
            if release.namespace == home or releases.destinations(release) == {home}
        ]
        found = [step for release in own + self.blocked_in(home) for step in self.steps(release)]
        deleted = (self._deleted(release, home) for release in self.of_namespace(home))
        return found + [step for steps in deleted for step in steps]

    def workloads_of(self, release: Release) -> list[Workload]:
        """Return the workloads that a release has applied, and that should be up."""
        return self._workloads.get(release.reference, [])

    def deep_steps(self, release: Release) -> list[Step]:
        """Return what is wrong with a release, or with the objects that it has applied.

        Flux checks health only on request and at intervals, so a ready release proves little.
        """
        found = list(self.steps(release) or self._member_steps(release, release.inventory))
        for namespace in sorted(releases.destinations(release)):
            found += self._deleted(release, namespace)
        return found

    def _is_gone(self, member: Reference) -> bool:
        """Return True for a workload that should run for ever, but certainly does not exist."""
        kind = workload_kind(member)
        if kind is None or kind.group != member.group or kind.lifetime is not Lifetime.ENDLESS:
            return False
        if self._cluster.stack.get(member):
            return False
        return self._cluster.requests.has_listed(kind, member.namespace)

    def _deleted(self, release: Release, namespace: str, name: str = "") -> list[Step]:
        """Return a step if workloads of a ready release are gone, or the one with this name."""
        if not self._releases.is_current(release):
            return []
        members = (item for item in release.inventory if item.namespace == namespace)
        gone = [str(item) for item in members if name in ("", item.name) and self._is_gone(item)]
        if not gone:
            return []
        verb = "resume" if release.is_suspended else "reconcile"
        where = f"{release.name} -n {release.namespace}"
        advice = f"then run flux {verb} {release.kind.lower()} {where}"
        advice += " --force" if (verb, release.kind) == ("reconcile", "HelmRelease") else ""
        state = f"has not restored the deleted {first_few(gone)}"
        return [self._step(release, Trouble.MISSING, state, advice=advice)]

    def steps(self, release: Release) -> list[Step]:
        """Return why a release is not ready and up to date. The list is empty if it is."""
        if (found := self._blockers(release)) or self._releases.is_current(release):
            return found
        found = self._member_steps(release, releases.health_checks(release))
        if not release.condition("Ready").is_false:
            return found or [self._in_progress(release)]
        failure = self._failure(release)
        # Flux repeats a health check for ever, but it gives up on Helm.
        if not found or release.condition("Stalled").is_present:
            return [*found, failure]
        return [replace(found[0], quotes=failure.quotes), *found[1:]]

    def _member_steps(self, release: Release, members: list[Reference]) -> list[Step]:
        """Return a step to each of these objects, or of a chart's workloads, that is not up."""
        cluster, down = self._cluster, list[Subject]()
        if not (namespaces := releases.destinations(release)):
            return []
        for namespace in sorted(namespaces | {member.namespace for member in members}):
            cluster.requests.include(namespace)
        if release.kind == "HelmRelease":
            members = [item.reference for item in self.workloads_of(release)]
        for member in members:
            found = cluster.stack.named(member.kind, member.namespace, member.name)
            if isinstance(found, Workload) and should_be_up(found) and not cluster.is_up(found):
                down += cluster.subjects(found)
            child = self._releases.get(member) if member.group in RELEASES.values() else None
            if child and child != release and not child.is_ready:
                down.append(Subject(child))
        return [Step(Subject(release), f"waits for {member}", member) for member in down]

    def update_steps(self, subject: Subject) -> list[Step]:
        """Return a step to each blocked release that should keep a subject up to date."""
        if not isinstance(subject.resource, Object):
            return []
        return [
            Step(subject, f"gets no updates from {release}", Subject(release), waits=False)
            for release in self._releases.appliers(subject.resource)
            if self._blockers(release)
        ]

    def absent_steps(self, absent: Reference) -> list[Step]:
        """Return a step to each blocked release that may contain an object."""
        for release in self.of_namespace(absent.namespace):
            if deleted := self._deleted(release, absent.namespace, absent.name):
                return deleted
        blocked = self.blocked_in(absent.namespace) or self.blocked_in(None)
        likely = [release for release in blocked if absent.name in releases.names(release)]
        state = "has no workloads, but they" if absent.kind == "namespace" else "is missing, but"
        words = f"{state} may come from Flux"
        return [Step(Subject(absent), words, Subject(to)) for to in likely or blocked]

    def redirected(self, step: Step) -> list[Step]:
        """Return the step, or better ones if it ends at an object that Flux should create."""
        cause = step.to
        if not isinstance(cause, Diagnosis) or not cause.missing_in:
            return [step]
        waiter = step.subject.resource
        applier = waiter.applied_by if isinstance(waiter, Object) else None
        own = self._releases.get(applier)
        suspects = blocked = self.blocked_in(cause.missing_in)
        if own and self._is_checking(own):
            # Releases that wait for a health check may be victims of this very cause.
            upstream = self._releases.upstream
            suspects = [item for item in blocked if not any(map(self._is_checking, upstream(item)))]
        if suspects:
            quotes = (*step.quotes, f"({cause.sentence}; it may come from Flux)")
            return [replace(step, to=Subject(release), quotes=quotes) for release in suspects]
        unplaced = self.blocked_in(None)
        names = first_few([str(release) for release in blocked or unplaced])
        are_later = all(own in self._releases.upstream(item) - {item} for item in unplaced)
        if blocked or (unplaced and are_later):
            advice = f"then add it to the source of {own}; Flux applies {names} only later"
        elif unplaced:
            advice = f"it may be in {names}, which Flux cannot apply yet; if not, add it to Git"
        elif applier and cause.kind == Trouble.MISSING:
            advice = (
                f"then add it, or correct the name, in the source of {applier.kind}/{applier.name}"
            )
        else:
            return [step]
        return [replace(step, to=replace(cause, advice=advice))]

    def _is_checking(self, release: Release) -> bool:
        return not self._blockers(release) and not self._releases.is_current(release)

    def _find_blockers(self, release: Release) -> list[Step]:
        """Return what keeps Flux from applying the latest revision of a release."""
        ready, is_current = release.condition("Ready"), self._releases.is_current(release)
        status, reason = ready.status, ready.reason
        if release.is_suspended:
            return [] if is_current else [self._unreconciled(release)]
        if (found := self._source_steps(release)) or is_current:
            return found
        if status == "Unknown":
            is_rejected = release.last_result == "ReconciliationFailed"
            return [self._in_progress(release)] if is_rejected else []
        if status == "True" or not release.is_observed:
            return self._dependency_steps(release) or [self._unreconciled(release)]
        if reason == "DependencyNotReady":
            return self._dependency_steps(release) or [self._retrying(release)]
        # Helm has the same reason for a rejected object as for a workload that stays down.
        is_applied = reason.startswith("HealthCheck") or (
            reason in ("InstallFailed", "UpgradeFailed") and self._member_steps(release, [])
        )
        return [] if is_applied else [self._failure(release)]

    def _source_steps(self, release: Release) -> list[Step]:
        for reference in reversed(self._releases.sources(release)):
            if self._releases.is_missing(reference):
                return [self._missing(release, reference)]
            source = self._releases.source(reference)
            # A HelmRepository of this type has no status.
            if not source or source.spec.type == "oci":
                continue
            has_artifact = source.status.artifact is not None
            ready = source.condition("Ready")
            fetch_failed = source.condition("FetchFailed")
            if ready.is_false or fetch_failed.is_present:
                message = fetch_failed.message or ready.message
                step = self._step(source, Trouble.FLUX, "cannot be fetched", message)
            elif has_artifact or source.is_ready:
                continue
            else:
                step = self._in_progress(source) if ready.is_present else self._unreconciled(source)
            words = f"{'has only an old revision of' if has_artifact else 'waits for'} {source}"
            return [replace(step, subject=Subject(release), text=words)]
        return []

    def _dependency_steps(self, release: Release) -> list[Step]:
        found = []
        for reference in release.depends_on:
            needed = self._releases.get(reference)
            if needed and not self._releases.is_current(needed):
                found.append(Step(Subject(release), f"waits for {needed}", Subject(needed)))
            elif self._releases.is_missing(reference):
                found.append(self._missing(release, reference))
        return found

    def _missing(self, release: Release, absent: Reference) -> Step:
        """Return the step to a missing source or dependency, or to the parent that may have it."""
        subject, words = Subject(release), f"waits for {absent}, which does not exist"
        parent = self._releases.get(release.applied_by)
        reason = parent.condition("Ready").reason if parent else ""
        if parent and reason in ("BuildFailed", "ReconciliationFailed") and parent != release:
            return Step(subject, words, Subject(parent))
        sentence = f"there is no {absent.kind} {self._cluster.called(absent)}"
        command = self._cluster.command("", f"get {absent.kind} -A")
        advice = f"then correct the reference in {release}, or add it to Git"
        if elsewhere := self._releases.namespaces.get((absent.kind, absent.name)):
            advice = (
                f"it is in {first_few(elsewhere)}; set that namespace in dependsOn of {release}"
            )
        return Step(
            subject,
            words,
            Diagnosis(Trouble.MISSING, sentence, (release.reference,), command, advice),
        )

    def _retrying(self, release: Release) -> Step:
        """Return the step of a release that waits although no dependency is known to be down."""
        has_rule = any(item.ready_expr for item in release.spec.depends_on)
        if has_rule or not all(map(self._releases.get, release.depends_on)):
            return self._failure(release)
        return self._step(
            release, Trouble.STARTING, "has yet to see that its dependencies are ready"
        )

    def _failure(self, release: Release) -> Step:
        # After a rollback, Ready reports only the rollback.
        conditions = map(release.condition, ("Released", "TestSuccess"))
        ready = release.condition("Ready")
        is_remedy = ready.reason == release.condition("Remediated").reason
        failed = (item for item in conditions if is_remedy and item.is_false)
        first = next(failed, ready)
        state = _FAILURES.get(first.reason, "cannot be applied")
        advice = "then push a fix to Git"
        if release.condition("Stalled").reason == "RetriesExceeded":
            advice += f", or run flux reconcile hr {release.name} -n {release.namespace} --reset"
        messages = first.message, ready.message
        return self._step(release, Trouble.FLUX, state, *messages, advice=advice)

    def _in_progress(self, resource: FluxObject) -> Step:
        # During a retry, only the history and the events show the last failure.
        if resource.last_result.endswith("Failed"):
            messages = [event.message for event in self._cluster.events(resource)]
            return self._step(resource, Trouble.FLUX, "has failed, and is retrying", *messages[:1])
        message = resource.condition("Reconciling").message or resource.condition("Ready").message
        return self._step(resource, Trouble.STARTING, "is being reconciled", message)

    def _unreconciled(self, resource: FluxObject) -> Step:
        if resource.is_suspended:
            advice = "unless somebody has stopped it on purpose, remove spec.suspend"
            return self._step(resource, Trouble.OFF, "is suspended", advice=advice)
        changed = resource.created
        # After each push, releases queue for the controller.
        sources = self._releases.sources(resource) if isinstance(resource, Release) else []
        for source in map(self._releases.source, sources):
            if source and source.status.artifact:
                changed = max(changed, source.status.artifact.last_update_time)
        kind = Trouble.STARTING if self._cluster.now - changed < STUCK else Trouble.FLUX
        since = "since the last change" if resource.condition("Ready").is_present else "yet"
        controller = resource.reference.group.partition(".")[0]
        advice = f"if this lasts, check that Flux's {controller}-controller runs"
        return self._step(resource, kind, f"has not been reconciled {since}", advice=advice)

    def _step(
        self, resource: Object, kind: Trouble, state: str, *messages: str, advice: str = ""
    ) -> Step:
        sentence = f"the {resource.kind} {self._cluster.called(resource)} {state}"
        command = self._cluster.command(resource.namespace, f"describe {resource}")
        objects = () if kind == Trouble.STARTING else (resource.reference,)
        cause = Diagnosis(kind, sentence, objects, command, advice)
        quotes = tuple(map(_quote, dict.fromkeys(filter(None, messages))))
        return Step(Subject(resource), state, cause, quotes)


def _quote(message: str) -> str:
    """Return a message in one line without secrets. A long one keeps its end, with the reason."""
    line = " ".join(message.partition("\n\nLast Helm logs:")[0].split())
    line = masked_message(_SECRET_VALUE.sub(r"\1***", _DUMP.sub("***", line)))
    half = MAX_QUOTE_LENGTH // 2 - 5
    return line if len(line) <= MAX_QUOTE_LENGTH else f"{line[:half]} ... {line[-half:]}"
