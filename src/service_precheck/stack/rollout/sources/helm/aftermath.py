"""Find out what a failed release has left behind. Helm's history does not show that reliably.

If a hook succeeds during the rollback, Helm applies the new version, but records a rollback.
"""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from itertools import chain

from service_precheck.stack.inputs.requests import Source
from service_precheck.stack.model.api.meta import Reference
from service_precheck.stack.model.objects.base import Object
from service_precheck.stack.model.objects.configs import ConfigMap
from service_precheck.stack.model.objects.stack import Stack
from service_precheck.stack.model.objects.workloads import Workload
from service_precheck.stack.rollout.release import Release
from service_precheck.stack.rollout.states.live import live_objects
from service_precheck.stack.why.answer.steps import is_job
from service_precheck.stack.why.answer.words import first_few
from service_precheck.stack.why.fetching.cluster import Cluster
from service_precheck.stack.why.fetching.requests import only

from .deployer import Helm
from .queries import Queries, Revision

# A pipeline may have repeated a broken release, or only a hook has changed.
_ALIKE = (
    "Revision {} has the same manifests, so a rollback to it would change nothing. "
    "If it was broken, too, choose an earlier one from helm history."
)


@dataclass
class Aftermath:
    """Some sentences, and the command that rolls back, or "" if none is needed."""

    sentences: list[str] = field(default_factory=list)
    command: str = ""


def aftermath(source: Source, helm: Helm, queries: Queries, name: str) -> Aftermath:
    """Return the state of the release `name` after Helm has ended. Raises UsageError."""
    history = queries.history()
    if history == helm.earlier and not helm.number:
        return Aftermath(["Helm has created no revision."])
    result = Aftermath([_last_entry(history, helm.number)])
    # Never advise to undo somebody else's revision.
    if not helm.number or any(r.number > helm.number and not r.is_rollback for r in history):
        return result
    has_rolled_back = any(item.is_rollback for item in history[-1:])
    release = helm.known
    cluster = Cluster(source, release.namespace, logs=False)
    live = live_objects(cluster, [member.reference for member in release.members])
    if helm.stable and release.previous:
        new, old = _by_version(release, release.previous, live)
        result.sentences.append(_versions(new, old, helm.number, helm.stable))
        may_be_live = new or not (old or has_rolled_back)
        if may_be_live and queries.are_alike(helm.stable, helm.number):
            result.sentences.append(_ALIKE.format(helm.stable))
        elif may_be_live:
            words = f"rollback {name} {helm.stable}"
            result.command = cluster.helm_command(release.namespace, words)
    workloads = only(Workload, live.values())
    if has_rolled_back:
        result.sentences += _stuck_pods(cluster, workloads)
    for hook in (item for item in workloads if item.reference in release.hooks):
        # A Job may be between two attempts.
        if not (hook.has_succeeded or hook.has_failed or hook.metadata.deletion_timestamp):
            result.sentences.append(f"The hook {hook} is still running, and may yet succeed.")
    return result


def _stuck_pods(cluster: Cluster, workloads: list[Workload]) -> Iterator[str]:
    """A StatefulSet replaces a pod only after it has become ready, even in a rollback."""
    ordered = (item for item in workloads if item.is_ordered)
    for pod in chain.from_iterable(map(cluster.stack.pods_of, ordered)):
        if pod.is_active and not pod.ready_since and not cluster.has_new_template(pod):
            delete = cluster.command(pod.namespace, f"delete {pod}")
            yield f"{pod.name} keeps the failed version until you run {delete}"


def _last_entry(history: list[Revision], own: int) -> str:
    if not history:
        return "Helm has uninstalled the release."
    last = history[-1]
    if last.restores and last.status == "deployed":
        return f"Helm reports that it has rolled back to revision {last.restores}."
    if last.is_rollback and last.status == "failed" and last.number != own:
        return f"Helm's rollback, revision {last.number}, has failed."
    return f"Helm lists revision {last.number} as {last.status}."


def _by_version(
    release: Release, previous: Stack, live: Mapping[Reference, Object | None]
) -> tuple[list[str], list[str]]:
    """Return the objects that have the new version, and those that have the previous one."""
    new: list[str] = []
    old: list[str] = []
    perhaps_new = []
    for wanted in (member.manifest for member in release.members):
        if wanted is None or wanted.reference not in live:
            continue
        item, before = live[wanted.reference], previous.get(wanted.reference)
        if item is None:
            # Kubernetes may have deleted a Job after its end.
            old += [] if before or is_job(wanted) else [str(wanted)]
        elif before is None:
            perhaps_new.append(str(item))
        elif lead := _lead(item, wanted, before):
            (new if lead > 0 else old).append(str(item))
        elif set(wanted.scalars) - set(before.scalars) and isinstance(item, Workload | ConfigMap):
            perhaps_new.append(str(item))
    return new or ([] if old else perhaps_new), old


def _lead(live: Object, new: Object, old: Object) -> int:
    """Return how many more of an object's values are new than old."""
    lead = 0
    for path in new.scalars.keys() | old.scalars.keys():
        value = live.scalars.get(path)
        # A value that only one version has may also be a default.
        is_new = value == new.scalars.get(path) and path in old.scalars
        is_old = value == old.scalars.get(path) and path in new.scalars
        lead += is_new - is_old
    return lead


def _versions(new: list[str], old: list[str], number: int, stable: int) -> str:
    if new and old:
        return f"Revision {number} is live for {first_few(new)}, but not for {first_few(old)}."
    if new:
        return f"The cluster runs the new version, that of revision {number}."
    if old:
        return f"The cluster runs the previous version, that of revision {stable}."
    return f"No object shows whether the cluster runs revision {stable} or {number}."
