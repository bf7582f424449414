"""Combine the verdicts on all objects of a target.

To save memory, this module keeps only the verdict on each object, not the object itself.
"""

from __future__ import annotations

from ... import net
from ...kubernetes.locate import own_namespace
from ...kubernetes.objects import part, parts, text
from ...kubernetes.rules import is_past_deadline, judge
from ...model import Verdict, printable, ready
from .fields import compare_fields, compare_keys
from .options import ABSENT, ENDPOINTS, EXISTS, FIELDS, KEYS, RULES

TYPE_CHECKING = False
if TYPE_CHECKING:
    from ...kubernetes.kinds import Kind, Query
    from ...kubernetes.objects import Json
    from .options import Spec

# The hint for a job that is missing, perhaps because Kubernetes has deleted it after its time to live.
_EXPIRED = (
    "if the job has already run, something has deleted it; remove ttlSecondsAfterFinished from the job, or "
    "wait for what it creates, such as a table: mysql://USER@HOST/DATABASE#table=NAME"
)
_INDEX = "batch.kubernetes.io/job-completion-index"
# A verdict names at most this many objects that are not ready, and only counts the others.
MOST_NAMED = 5
# A target remembers at most this many jobs that have ended.
MOST_ENDED = 10_000


class View:
    """The current state of a target's objects, as far as the API server has sent it."""

    __slots__ = (
        *("_ended", "_ending", "_judged_by", "_kind", "_newest"),
        *("_owned", "_query", "_seen", "_spec"),
    )

    def __init__(
        self, spec: Spec, kind: Kind, query: Query, ended: dict[str, tuple[Verdict, str]]
    ) -> None:
        self._spec = spec
        self._kind = kind
        self._query = query
        self._judged_by = spec.judged_by(kind)
        # The verdict on each object, by the object's name. For a service, there is a set of ready endpoints
        # for each EndpointSlice instead.
        self._seen: dict[str, Verdict | frozenset[str]] = {}
        # The names of the selected objects that Kubernetes is deleting. They do not count, but they still exist.
        self._ending: set[str] = set()
        # The verdict on each selected job that has ended, and the time of its end. They outlast the job and this view.
        self._ended = ended
        # The time at which the newest selected job was created.
        self._newest = ""
        # The slot of each selected pod, the time of the pod's creation, and the time from which a
        # new pod replaces it. The last one is empty unless the pod has ended and is not ready.
        self._owned: dict[str, tuple[str, str, str]] = {}

    @property
    def what(self) -> str:
        """A name for the target's objects, as messages show it, such as `deployment web in shop`."""
        words = [self._kind.name, self._spec.name]
        if self._spec.same_node and self._spec.name:
            words = ["pods of daemonset", self._spec.name]
        elif not self._spec.name:
            words = [self._kind.plural, self._spec.selector and f"with {self._spec.selector}"]
        if self._kind.namespaced:
            words.append(f"in {self._query.namespace or 'all namespaces'}")
        if self._spec.same_node:
            words.append("on this node")
        return printable(" ".join(filter(None, words)), 200)

    @property
    def _are(self) -> str:
        return "is" if self._spec.name and not self._spec.same_node else "are"

    @property
    def _goal(self) -> str:
        """The end of a sentence about the objects that pass, such as `are ready` or `match Ready=false`."""
        spec = self._spec
        if self._judged_by == KEYS:
            return (
                f"have the key{'s' * (len(spec.keys) > 1)} {printable(', '.join(spec.keys), 200)}"
            )
        if self._judged_by != FIELDS:
            return "exist" if spec.exists else "are ready"
        if self._kind.plural == "secrets":
            return "have the expected fields"
        return f"match {printable(' and '.join((*spec.conditions, *spec.paths)), 200)}"

    def clear(self) -> None:
        """Forget all objects except the jobs that have ended. Call this before reading a new list."""
        self._seen.clear()
        self._ending.clear()
        self._owned.clear()

    def take(self, thing: Json, gone: bool = False) -> None:
        """Store the verdict on the current state of an object, or forget the object if it is gone."""
        name = text(thing, "metadata", "name")
        if self._spec.all_namespaces:
            name = f"{text(thing, 'metadata', 'namespace')}/{name}"
        if self._spec.same_node and self._spec.name and not self._is_owned(thing):
            return
        ends = bool(text(thing, "metadata", "deletionTimestamp"))
        self._ending.discard(name)
        self._owned.pop(name, None)
        if gone:
            self._seen.pop(name, None)
        elif ends and self._judged_by != ABSENT and not self._spec.name:
            self._seen.pop(name, None)
            self._ending.add(name)
        elif self._judged_by == ENDPOINTS:
            self._seen[name] = _ready_endpoints(thing)
        elif ends and self._spec.exists:
            self._seen[name] = ready("exists, but is being deleted")
        elif ends:
            # This does not change what a job has done.
            ended = self._judge(thing).final
            self._seen[name] = Verdict("not-ready", "is being deleted", inconclusive=ended)
        else:
            self._seen[name] = verdict = self._judge(thing)
            if self._judged_by == RULES and self._query.kind.name == "pod" and not self._spec.name:
                self._note_owner(name, thing, verdict)
            if self._kind.name == "job" and not self._spec.name:
                self._note_end(name, thing, verdict)

    def _judge(self, thing: Json) -> Verdict:
        if self._judged_by == ABSENT:
            return Verdict("not-ready", "still exists")
        if self._judged_by == EXISTS:
            return ready("exists")
        if self._judged_by in (FIELDS, KEYS):
            if self._judged_by == KEYS:
                return compare_keys(thing, self._spec.keys)
            hidden = self._kind.plural == "secrets"
            return compare_fields(thing, self._spec.conditions, self._spec.paths, hidden=hidden)
        verdict = judge(self._query.kind, thing)
        if self._spec.failed == "fail" and is_past_deadline(thing):
            return verdict.replace(cause="failed", final=True)
        if verdict.final and not verdict.ready:
            if self._spec.failed == "wait":
                return verdict.replace(final=False)
            hint = "add #failed=wait to wait for a new job with the same name"
            return verdict.replace(hint=hint)
        if self._kind.has_status and not part(thing, "status"):
            hint = "use #exists if its controller never sets a status"
            return verdict.replace(hint=hint)
        return verdict

    def _note_end(self, name: str, job: Json, verdict: Verdict) -> None:
        self._newest = max(self._newest, text(job, "metadata", "creationTimestamp"))
        self._ended.pop(name, None)
        if (verdict.final or verdict.cause == "failed") and len(self._ended) < MOST_ENDED:
            times = (text(one, "lastTransitionTime") for one in parts(job, "status", "conditions"))
            self._ended[name] = verdict, max(times, default="")

    def _deleted_jobs(self) -> dict[str, Verdict]:
        """Return the verdicts on the jobs that were deleted after their end. Their results still count.

        Like a job that a target names, a complete job does not count while Kubernetes is deleting it.
        """
        found = {}
        # An equal target in another thread may change the original.
        for name, (one, end) in self._ended.copy().items():
            if name in self._seen or (one.ready and name in self._ending):
                continue
            if one.ready:
                found[name] = one
            elif self._newest > end:
                # A new job replaces it. Its name often differs, because it contains a version.
                self._ended.pop(name, None)
            else:
                found[name] = one.replace(seen=f"{one.seen} and was deleted, so create it again")
        return found

    def _note_owner(self, name: str, pod: Json, verdict: Verdict) -> None:
        created = text(pod, "metadata", "creationTimestamp")
        is_dead = text(pod, "status", "phase") in ("Failed", "Succeeded") and not verdict.ready
        for owner in parts(pod, "metadata", "ownerReferences"):
            kind = text(owner, "kind")
            # A StatefulSet is not listed, because its new pod takes the name of the old one.
            if kind in ("DaemonSet", "Job", "ReplicaSet", "ReplicationController"):
                died = created if is_dead else ""
                if died and kind == "Job":
                    # A job may start several pods one after the other. Only those after the failure are new attempts.
                    ended = parts(pod, "status", "containerStatuses")
                    times = (text(one, "state", "terminated", "finishedAt") for one in ended)
                    died = max([died, *times])
                self._owned[name] = _slot(pod, owner), created, died

    def _replaced(self) -> set[str]:
        """Return the names of the dead pods for which their controller has created a new pod."""
        newest: dict[str, str] = {}
        for owner, created, _ in self._owned.values():
            newest[owner] = max(created, newest.get(owner, ""))
        return {
            name for name, (owner, _, died) in self._owned.items() if died and newest[owner] > died
        }

    def _is_owned(self, thing: Json) -> bool:
        """Return whether a pod belongs to the target's daemonset."""
        return any(
            text(one, "kind") == "DaemonSet" and text(one, "name") == self._spec.name
            for one in parts(thing, "metadata", "ownerReferences")
        )

    def verdict(self) -> Verdict:
        """Return the verdict on all objects together."""
        if self._judged_by == ENDPOINTS:
            return self._endpoints()
        replaced = self._replaced()
        seen = {
            name: one
            for name, one in self._seen.items()
            if isinstance(one, Verdict) and name not in replaced
        } | self._deleted_jobs()
        if self._judged_by == ABSENT:
            for name, one in seen.items():
                return one.replace(seen=f"{self._named(name)} {one.seen}")
            return ready(f"there {self._are} no {self.what}")
        if not seen and self._ending:
            return Verdict(
                "not-ready", f"the last {self.what} are being deleted", inconclusive=True
            )
        if not seen:
            hint = _EXPIRED if self._kind.name == "job" else ""
            return Verdict("missing-object", f"there {self._are} no {self.what} yet", hint)
        if self._spec.name and not self._spec.same_node:
            one = next(iter(seen.values()))
            return one.replace(seen=f"{self.what} {one.seen}")
        return self._several(seen)

    def _several(self, seen: dict[str, Verdict]) -> Verdict:
        """Return ready if all selected objects are ready, as `kubectl wait` does.

        With `min`, return ready if at least that many objects are ready. With `min` and `all`, all objects must
        be ready, too.
        """
        good = [name for name, one in seen.items() if one.ready]
        least = self._spec.least
        all_of_them = len(seen) if self._spec.every or not least else 0
        counted = f"{len(good)} of {len(seen)} {self.what} {self._goal}"
        if len(good) >= max(least, all_of_them):
            ended = all(seen[name].final for name in good)
            return Verdict(None, counted, final=ended)
        bad = {name: one for name, one in seen.items() if not one.ready}
        reasons = [
            f"{printable(name, 100)} {one.seen}" for name, one in list(bad.items())[:MOST_NAMED]
        ]
        if len(bad) > MOST_NAMED:
            reasons.append(f"and {len(bad) - MOST_NAMED} more")
        final = next((one for one in bad.values() if one.final), None)
        if final is not None and all_of_them:
            return final.replace(seen=f"among {self.what}, {'; '.join(reasons)}")
        must = "must be" if self._goal == "are ready" else "must"
        needed = f", but {least} {must}" if len(good) < least else ""
        own = self._own_pod()
        hint = f"{own} is the gate's own pod, so exclude it by its labels" if own in bad else ""
        return Verdict("too-few", "; ".join((f"{counted}{needed}", *reasons)), hint)

    def _own_pod(self) -> str:
        """Return the name of the gate's own pod if the target may select it, else ""."""
        # In a pod, the host's name is the name of the pod.
        own = net.environment().get("HOSTNAME", "")
        if self._query.kind.name != "pod" or not own:
            return ""
        namespace = own_namespace()
        if self._spec.all_namespaces:
            return f"{namespace}/{own}"
        return own if namespace == self._query.namespace else ""

    def _named(self, name: str) -> str:
        return self.what if self._spec.name else printable(f"{self._kind.name} {name}", 200)

    def _endpoints(self) -> Verdict:
        """Return whether enough endpoints of a service are ready. A pod with two addresses counts once."""
        slices = [each for each in self._seen.values() if isinstance(each, frozenset)]
        if not slices:
            hint = (
                "check that the service exists and that its selector matches pods; "
                "an ExternalName service has no endpoints, so wait for its HOST:PORT"
            )
            return Verdict("missing-object", f"{self.what} has no endpoints", hint)
        count = len(frozenset().union(*slices))
        seen = f"{self.what} has {count} ready endpoint{'s' * (count != 1)}"
        least = self._spec.least or 1
        if count >= least:
            return ready(seen)
        return Verdict("too-few", f"{seen}, but needs {least}")


def _ready_endpoints(thing: Json) -> frozenset[str]:
    """Return the ready endpoints of an EndpointSlice.

    In the Kubernetes API, an endpoint whose condition is unknown counts as ready. If a service sets
    `publishNotReadyAddresses`, the condition `ready` is always true, and only `serving` is reliable.
    """
    found = set()
    for one in parts(thing, "endpoints"):
        state = part(one, "conditions")
        ends = state.get("terminating") is True
        if state.get("ready") is not False and state.get("serving") is not False and not ends:
            addresses = one.get("addresses")
            first = addresses[0] if isinstance(addresses, list) and addresses else ""
            found.add(text(one, "targetRef", "uid") or str(first))
    return frozenset(found)


def _slot(pod: Json, owner: Json) -> str:
    """Return a text that is the same for a pod and for the pods that can replace it."""
    if version := text(pod, "metadata", "labels", "pod-template-hash"):
        # Each version of a Deployment has its own ReplicaSet. A dead pod outlasts a rollout.
        deployment = text(owner, "name").removesuffix(version)
        return f"{text(pod, 'metadata', 'namespace')}/{deployment}"
    if text(owner, "kind") == "DaemonSet":
        return f"{text(owner, 'uid')}/{text(pod, 'spec', 'nodeName')}"
    return f"{text(owner, 'uid')}/{text(pod, 'metadata', 'annotations', _INDEX)}"
