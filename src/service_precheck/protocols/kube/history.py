"""Decide how long the result of a job or pod counts after its end.

A failure counts until a newer object replaces it. The result of a job and the failure of a job's
pod also count after their deletion. Other pods do not, because their controller may no longer need
them.
"""

from collections.abc import Container, Iterator
from dataclasses import dataclass

from service_precheck.core.causes import Cause
from service_precheck.core.verdict import Verdict
from service_precheck.kubernetes.objects import Json, parts, text

_INDEX = "batch.kubernetes.io/job-completion-index"
# If a target has this many records, no further results outlast their objects.
MAX_RECORDS = 10_000


@dataclass
class Record:
    """The history of one job or pod. All times are the API server's texts."""

    created: str
    # A controller replaces a pod with one that has the same owner and slot. Other objects are
    # their own owners.
    owner: str
    slot: str = ""
    # The time of the failure, if a newer object can replace this one.
    failed: str | None = None
    # The verdict that counts after the object's deletion.
    result: Verdict | None = None


class History:
    """The records of a target's objects, by name. They pass from one attempt to the next."""

    def __init__(self) -> None:
        self._records: dict[str, Record] = {}

    def clear(self) -> None:
        """Forget all objects whose results do not outlast them."""
        for name in [name for name, record in self._records.items() if record.result is None]:
            del self._records[name]

    def forget(self, name: str, resource: Json) -> None:
        """Forget the object with this name, unless it is `resource` and its result outlasts it."""
        record = self._records.get(name)
        created = text(resource, "metadata", "creationTimestamp")
        if record is not None and (record.result is None or record.created != created):
            del self._records[name]

    def note_job(self, name: str, job: Json, verdict: Verdict) -> None:
        """Record the current state of a job."""
        record = self._records[name] = Record(text(job, "metadata", "creationTimestamp"), name)
        if verdict.cause == Cause.FAILED:
            conditions = parts(job, "status", "conditions")
            times = (text(condition, "lastTransitionTime") for condition in conditions)
            record.failed = max(times, default="")
            verdict = verdict.replace(seen=f"{verdict.seen} and was deleted, so create it again")
        if verdict.final or record.failed is not None:
            self._keep(record, verdict)

    def note_pod(self, name: str, pod: Json, verdict: Verdict) -> None:
        """Record the current state of a pod."""
        record = self._records[name] = Record(text(pod, "metadata", "creationTimestamp"), name)
        is_dead = text(pod, "status", "phase") in ("Failed", "Succeeded") and not verdict.ready
        for owner in parts(pod, "metadata", "ownerReferences"):
            kind = text(owner, "kind")
            # A StatefulSet is not listed, because its new pod takes the name of the old one.
            if kind in ("DaemonSet", "Job", "ReplicaSet", "ReplicationController"):
                record.owner, record.slot = _slot(pod, owner)
                record.failed = record.created if is_dead else None
            if kind == "Job" and is_dead:
                # A job may start several pods one after the other. Only those after the failure are
                # new attempts.
                ended = parts(pod, "status", "containerStatuses")
                times = (text(status, "state", "terminated", "finishedAt") for status in ended)
                record.failed = max([record.created, *times])
                seen = "has failed and was deleted, so run its job again"
                self._keep(record, verdict.replace(seen=seen))

    def _keep(self, record: Record, result: Verdict) -> None:
        if len(self._records) <= MAX_RECORDS:
            record.result = result

    def drop_replaced(self, existing: Container[str]) -> list[str]:
        """Forget the failed objects that a newer object has replaced, and return their names.

        After a deletion, the new object may also have another owner, because a job's name often
        contains a version.
        """
        if all(record.failed is None for record in self._records.values()):
            return []
        in_slot: dict[tuple[str, str], str] = {}
        of_owner: dict[str, str] = {}
        for record in self._records.values():
            slot = record.owner, record.slot
            in_slot[slot] = max(record.created, in_slot.get(slot, ""))
            of_owner[record.owner] = max(record.created, of_owner.get(record.owner, ""))
        # One of these two is the newest object of another owner.
        latest = sorted((created, owner) for owner, created in of_owner.items())[-2:]
        replaced = []
        for name, record in self._records.items():
            times = [in_slot[record.owner, record.slot]]
            if name not in existing:
                times += [created for created, owner in latest if owner != record.owner]
            if record.failed is not None and max(times) > record.failed:
                replaced.append(name)
        for name in replaced:
            del self._records[name]
        return replaced

    def results(self) -> Iterator[tuple[str, Verdict]]:
        """Yield the name and the result of each object whose result outlasts it."""
        for name, record in self._records.items():
            if record.result is not None:
                yield name, record.result


def _slot(pod: Json, owner: Json) -> tuple[str, str]:
    """Return the owner and the node or index, which a pod shares with its replacements."""
    if version := text(pod, "metadata", "labels", "pod-template-hash"):
        # Each version of a Deployment has its own ReplicaSet. A dead pod outlasts a rollout.
        deployment = text(owner, "name").removesuffix(version)
        return f"{text(pod, 'metadata', 'namespace')}/{deployment}", ""
    if text(owner, "kind") == "DaemonSet":
        return text(owner, "uid"), text(pod, "spec", "nodeName")
    return text(owner, "uid"), text(pod, "metadata", "annotations", _INDEX)
