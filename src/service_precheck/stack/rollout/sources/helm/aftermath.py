"""Find out what a failed release has left behind. Helm's history does not show that reliably.

If a hook succeeds during the rollback, Helm applies the new version, but records a rollback.
"""

from collections import defaultdict
from dataclasses import dataclass, field

from service_precheck.stack.inputs.requests import Source
from service_precheck.stack.model.objects.base import Object
from service_precheck.stack.model.objects.workloads import Workload
from service_precheck.stack.rollout.states.live import live_objects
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
    # Never advise to undo somebody else's revision. Ours is not pending after Helm's end.
    later = (item for item in history if item.number >= helm.number and not item.is_rollback)
    if not helm.number or any(r.number > helm.number or "pending" in r.status for r in later):
        return result
    release = helm.known
    cluster = Cluster(source, release.namespace, logs=False)
    live = live_objects(cluster, [member.reference for member in release.members])
    if helm.stable and release.previous:
        names: dict[bool | None, list[str]] = defaultdict(list)
        for item in (member.manifest for member in release.members):
            if item and item.reference in live:
                is_new = _is_new(live[item.reference], item, release.previous.get(item.reference))
                names[is_new].append(str(item))
        new, old = names[True], names[False]
        result.sentences.append(_versions(new, old, helm.number, helm.stable))
        if new or not (old or any(item.is_rollback for item in history[-1:])):
            result.command = cluster.helm_command(
                release.namespace, f"rollback {name} {helm.stable}"
            )
            result.advice = "to return to the previous version"
    for hook in only(Workload, map(live.get, release.hooks)):
        # A Job may be between two attempts.
        if not (hook.has_succeeded or hook.has_failed or hook.metadata.deletion_timestamp):
            result.sentences.append(f"The hook {hook} is still running, and may yet succeed.")
    return result


def _last_entry(history: list[Revision]) -> str:
    if not history:
        return "Helm has uninstalled the release."
    last = history[-1]
    if last.restores and last.status == "deployed":
        return f"Helm reports that it has rolled back to revision {last.restores}."
    return f"Helm lists revision {last.number} as {last.status}."


def _is_new(live: Object | None, new: Object, old: Object | None) -> bool | None:
    """Return whether an object has more of the new values than of the old, or None for a tie."""
    if old is None:
        return live is not None
    if live is None:
        return None
    added, removed = new.scalars - old.scalars, old.scalars - new.scalars
    for_new = len(added & live.scalars) + len(removed - live.scalars)
    for_old = len(added) + len(removed) - for_new
    return None if for_new == for_old else for_new > for_old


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
