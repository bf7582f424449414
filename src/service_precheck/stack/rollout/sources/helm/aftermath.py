"""Find out what a failed release has left behind. Helm's history does not show that reliably.

If a hook succeeds during the rollback, Helm applies the new version, but records a rollback.
"""

from dataclasses import dataclass, field

from service_precheck.stack.inputs.requests import Source
from service_precheck.stack.model.objects.base import Object
from service_precheck.stack.model.objects.workloads import Workload
from service_precheck.stack.rollout.release import Release
from service_precheck.stack.rollout.states.finding import live_objects
from service_precheck.stack.why.answer.words import first_few
from service_precheck.stack.why.reading.cluster import Cluster
from service_precheck.stack.why.reading.requests import only

from .deployer import Helm
from .queries import Queries, Revision


@dataclass
class Aftermath:
    """Some sentences, and the next command with its advice, or ""."""

    sentences: list[str] = field(default_factory=list)
    command: str = ""
    advice: str = ""


def aftermath(source: Source, helm: Helm, queries: Queries, name: str) -> Aftermath:
    """Return the state of the release `name` after Helm has ended. Raises UsageError."""
    history = queries.history()
    if history == helm.earlier and not helm.number:
        return Aftermath(["Helm has created no revision."])
    result = Aftermath([_last_entry(history)])
    if not helm.number:
        return result
    release = helm.known
    cluster = Cluster(source, release.namespace, logs=False)
    live = live_objects(cluster, [member.reference for member in release.members])
    stable = [item for item in helm.earlier if item.status == "deployed"]
    new, old = [], []
    if stable:
        before = {item.reference: item for item in queries.objects("manifest", stable[-1].number)}
        for member in release.members:
            versions = live.get(member.reference), member.manifest, before.get(member.reference)
            lead = _lead_of_new(*versions) if member.manifest else 0
            new += [str(member.reference)] * (lead > 0)
            old += [str(member.reference)] * (lead < 0)
        result.sentences.append(_versions(new, old, helm.number, stable[-1].number))
    for hook in _running_hooks(release, only(Workload, live.values())):
        result.sentences.append(f"The hook {hook} is still running, and may yet succeed.")
    # Never advise to undo somebody else's revision.
    is_ours = all(item.number <= helm.number or item.is_rollback for item in history)
    is_undone = bool(history) and history[-1].is_rollback and not new
    is_untouched = bool(old) and not new
    if stable and is_ours and not is_undone and not is_untouched:
        words = f"rollback {name} {stable[-1].number}"
        result.command = cluster.helm_command(release.namespace, words)
        result.advice = "to return to the previous version"
    return result


def _last_entry(history: list[Revision]) -> str:
    if not history:
        return "Helm has uninstalled the release."
    last = history[-1]
    if last.restores and last.status == "deployed":
        return f"Helm reports that it has rolled back to revision {last.restores}."
    return f"Helm lists revision {last.number} as {last.status}."


def _lead_of_new(live: Object | None, new: Object | None, old: Object | None) -> int:
    """Return a positive number if an object has the new values, and 0 if nothing tells."""
    if new is None or live is None:
        return 0 if old else -1
    if old is None:
        return 1
    added, removed = new.scalars - old.scalars, old.scalars - new.scalars
    for_new = len(added & live.scalars) + len(removed - live.scalars)
    return 2 * for_new - len(added) - len(removed)


def _versions(new: list[str], old: list[str], number: int, stable: int) -> str:
    if new and old:
        return (
            f"The cluster has revision {number} of {first_few(new)}, but not of {first_few(old)}."
        )
    if new:
        return f"The cluster runs the new version, that of revision {number}."
    if old:
        return f"The cluster runs the previous version, that of revision {stable}."
    return f"The workloads are the same in revisions {stable} and {number}."


def _running_hooks(release: Release, workloads: list[Workload]) -> list[Workload]:
    """Return the hooks that have not ended. A Job may be between two attempts."""
    hooks = {member.reference for member in release.members if member.hook}
    own = (item for item in workloads if item.reference in hooks)
    unfinished = (item for item in own if not item.has_succeeded and not item.has_failed)
    return [item for item in unfinished if not item.metadata.deletion_timestamp]
