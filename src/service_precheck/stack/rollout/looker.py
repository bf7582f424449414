"""Read the cluster again and again, and give each object of a release its status."""

import math
from collections.abc import Mapping
from dataclasses import replace

from service_precheck.stack.inputs.requests import EmptyCluster
from service_precheck.stack.model.api.meta import Reference
from service_precheck.stack.model.objects.base import HOOK, Object
from service_precheck.stack.model.objects.configs import ConfigMap
from service_precheck.stack.model.objects.networking import Service
from service_precheck.stack.model.objects.pods import Claim, Pod
from service_precheck.stack.model.objects.routers import Ingress
from service_precheck.stack.model.objects.workloads import Workload
from service_precheck.stack.model.start.orders import ARGO_HOOK
from service_precheck.stack.why.answer.answer import Explanation
from service_precheck.stack.why.answer.steps import Diagnosis, Step, is_job
from service_precheck.stack.why.fetching.cluster import Cluster
from service_precheck.stack.why.fetching.requests import only
from service_precheck.stack.why.search.walk import Walk, find_causes

from .followed import exemptions, reason_to_ignore
from .keeper import Keeper
from .look import Look, redacted, with_last_log
from .release import Hook, Member, Release, Stage
from .states.absent import absent_status
from .states.claims import claim_status
from .states.custom import custom_status
from .states.holds import hold_statuses
from .states.live import live_objects
from .states.services import ingress_status, service_status
from .states.status import Scene, State, Status, up
from .states.workloads import Runs
from .undone import Undone
from .versions import doubts, other_image, start_of

# An object that the deployer leaves unchanged counts this many seconds after the first hooks.
_APPLYING_SECONDS = 30
Live = Mapping[Reference, Object | None]


class Looker:
    """Looks at a release. It remembers what later looks can no longer see."""

    def __init__(self, keeper: Keeper, *, logs: bool) -> None:
        self._keeper = keeper
        self._logs = logs
        self._runs = Runs()
        # The members that the cluster has had in the release's version.
        self._matched: set[Reference] = set()
        # Without our own deployer, the objects' times show when the release began.
        self._began = 0.0
        self._applying_since = math.inf
        self._causes: list[Explanation] = []
        self._undone = Undone()

    def look(self, release: Release, kept: Mapping[Reference, Status] | None = None) -> Look:
        """Read the cluster, except for the members with a `kept` status. Raises UsageError."""
        whole, kept = release, kept or {}
        release = replace(whole, members=tuple(m for m in whole.members if m.reference not in kept))
        cluster = self._cluster(release)
        live = live_objects(cluster, [member.reference for member in release.members])
        present = only(Object, live.values())
        began = release.began or self._began or start_of(present, cluster.now)
        is_applying = _is_applying(release, live)
        self._applying_since = min(self._applying_since, cluster.now) if is_applying else math.inf
        members = [member for member in release.members if _has_begun(member, release, live)]
        workloads = only(Workload, (live.get(member.reference) for member in members))

        def statuses() -> dict[Reference, Status]:
            scene = Scene(cluster, Walk(cluster), workloads, began, release.previous)
            own = {item.reference: self._status(scene, release, item, live) for item in members}
            return {**kept, **own, **hold_statuses(cluster, release.holds, own.values())}

        found = cluster.settled(statuses)
        steps = [step for status in found.values() for step in status.steps]
        causes = find_causes(cluster, lambda _: steps) if steps else []
        explanations = [with_last_log(redacted(item, release), self._causes) for item in causes]
        self._causes = explanations
        pods_up = {item.reference: self._runs.count_up(cluster, item) for item in workloads}
        replacement = self._replacement(release, live)
        undone = self._undone.update(cluster, release, explanations)
        look = Look(cluster, whole, found, explanations, pods_up, began, replacement, undone)
        self._remember(look, members)
        # The rest of a file may be the fix for all other causes.
        later = [i for i, own in found.items() if own.state is State.NOT_APPLIED and own.steps]
        return look.limited_to(later) if later else look

    def _cluster(self, release: Release) -> Cluster:
        if release.revision and not release.members:
            # The user may lack the role `view` in the tool's namespace.
            return Cluster(EmptyCluster(self._keeper), release.namespace, logs=False)
        own = release.workloads or [member.reference for member in release.members[:1]]
        home, *others = dict.fromkeys(item.namespace for item in own) or [release.namespace]
        # The commands in an answer need no -n for the default namespace.
        home = "" if home == self._keeper.namespace else home
        return Cluster(self._keeper, home, logs=self._logs, further_namespaces=others)

    def _status(self, scene: Scene, release: Release, member: Member, live: Live) -> Status:
        reference = member.reference
        if reference not in live:
            note = f"You are not allowed to read {reference.full_kind}, such as {reference}."
            return Status(State.UNKNOWN, reference, notes=[note])
        item = live[reference]
        if release.revision and item and (reason := reason_to_ignore(item)):
            return up(item, f"{item} does not count, because {reason}.")
        if member.hook and isinstance(item, Workload):
            return self._hook_status(scene, release, item)
        if release.has_own_deployer and isinstance(item, Workload) and _is_left_over(item, release):
            return up(item, f"{item} has not succeeded, but is older than the release.")
        if release.has_own_deployer and release.stage is not Stage.DONE:
            return self._status_meanwhile(scene, member, item)
        if item is None:
            was_applied = (
                reference in self._matched or release.has_own_deployer or not member.manifest
            )
            may_be_old = release.revision is not None
            return absent_status(scene, reference, was_applied=was_applied, may_be_old=may_be_old)
        if not release.has_own_deployer and (words := other_image(member.manifest, item)):
            status = scene.starting(item, f"{item} {words}", "is not the version in the manifest")
            return replace(status, state=State.NOT_APPLIED)
        status = self._own_status(scene, item)
        notes = exemptions(item) if release.revision else doubts(member.manifest, item)
        return replace(status, notes=[*notes, *status.notes])

    def _hook_status(self, scene: Scene, release: Release, hook: Workload) -> Status:
        if release.stage is Stage.DONE or hook.has_succeeded:
            return up(hook)
        if isinstance(hook, Pod) and scene.cluster.is_up(hook):
            return scene.starting(hook, f"the hook {hook.name} is running", "has not ended yet")
        status = self._own_status(scene, hook)
        if hook.has_failed and release.revision:
            # Flux and Argo CD may create the hook again.
            status = replace(status, steps=[step.as_of(hook.created) for step in status.steps])
        if hook.has_failed and "hook-failed" in hook.annotations.get(f"{HOOK}-delete-policy", ""):
            return replace(status, steps=[_without_log(scene, step) for step in status.steps])
        return status

    def _status_meanwhile(self, scene: Scene, member: Member, item: Object | None) -> Status:
        """Return a status while the deployer works. An old version's faults are not its own."""
        if item and member.manifest and self._applying_since <= scene.cluster.now:
            status = self._own_status(scene, item)
            is_late = scene.cluster.now >= self._applying_since + _APPLYING_SECONDS
            before = scene.previous.get(item.reference) if scene.previous else None
            stays = is_late and before is not None and before.scalars == member.manifest.scalars
            if item.last_applied >= scene.began or stays or status.state is State.UP:
                return status
        return Status(State.NOT_APPLIED, item or member.reference)

    def _own_status(self, scene: Scene, item: Object) -> Status:
        match item:
            case Workload():
                return self._runs.status(scene, item)
            case Service():
                return service_status(scene, item)
            case Ingress():
                return ingress_status(scene, item)
            case Claim():
                return claim_status(scene, item)
            case ConfigMap():
                return up(item)
            case _:
                return custom_status(scene, item)

    def _replacement(self, release: Release, live: Live) -> str:
        for member in release.members if release.stage is Stage.DONE else ():
            item = live.get(member.reference)
            is_known = member.reference in self._matched
            if item and is_known and (words := other_image(member.manifest, item)):
                return f"{item} now {words}"
        return ""

    def _remember(self, look: Look, members: list[Member]) -> None:
        for member in members:
            item = look.statuses[member.reference].resource
            if isinstance(item, Object) and not other_image(member.manifest, item):
                self._matched.add(member.reference)
            if isinstance(item, Workload):
                self._keeper.take(item)
        # Until everything is applied, the last change may be that of an earlier release.
        if all(status.state is not State.NOT_APPLIED for status in look.statuses.values()):
            self._began = look.began


def _without_log(scene: Scene, step: Step) -> Step:
    if not isinstance(step.to, Diagnosis):
        return step
    command = scene.cluster.command(step.subject.reference.namespace, "get events")
    advice = "Helm deletes this hook; to keep its log, remove hook-failed from its delete policy"
    return replace(step, to=replace(step.to, command=command, advice=advice))


def _is_left_over(item: Workload, release: Release) -> bool:
    """Return True for an earlier release's Job or failed pod. No rollback would repair it."""
    is_unfinished = item.has_failed or (is_job(item) and not item.has_succeeded)
    return is_unfinished and item.created < release.began


def _has_begun(member: Member, release: Release, live: Live) -> bool:
    """Return False for a hook that does not exist, or is that of an earlier release."""
    item = live.get(member.reference)
    if member.hook:
        return item is not None and item.created >= release.began
    annotations = member.manifest.annotations if member.manifest else {}
    return item is not None or annotations.keys().isdisjoint((HOOK, ARGO_HOOK))


def _is_applying(release: Release, live: Live) -> bool:
    """Return True if the deployer is past its first hooks."""
    first = [member for member in release.members if member.hook is Hook.BEFORE]
    begun = only(Workload, (live[m.reference] for m in first if _has_begun(m, release, live)))
    if not all(hook.has_succeeded for hook in begun):
        return False
    # We may have missed a quick hook.
    others = only(Object, (live.get(m.reference) for m in release.members if not m.hook))
    return len(begun) == len(first) or any(o.last_applied >= release.began for o in others)
