"""Combine the verdicts on all objects of a target.

To save memory, this module keeps only the verdict on each object, not the object itself.
"""

import os

from service_precheck.core.causes import Cause
from service_precheck.core.secrets import printable
from service_precheck.core.text import counted
from service_precheck.core.verdict import Verdict, ready
from service_precheck.kubernetes.kinds import Kind, Query
from service_precheck.kubernetes.locate import own_namespace
from service_precheck.kubernetes.objects import Json, part, parts, text
from service_precheck.kubernetes.rules import is_past_deadline, judge

from .fields import compare_fields, compare_keys
from .history import History
from .options import Criterion, Spec
from .upgrades import with_age, with_rollout_command, with_serving_pods, with_serving_primary

# Somebody may have deleted a missing job while it ran, or Kubernetes may have deleted it after its
# time to live.
_MISSING_JOB = (
    "if the job was deleted, create it again; if Kubernetes deleted it after it finished, also "
    "remove ttlSecondsAfterFinished from the job, or wait for what it creates, such as a schema: "
    "mysql://USER@HOST/DATABASE#column=TABLE.COLUMN"
)
# A verdict names at most this many objects, and only counts the others.
MAX_NAMED_OBJECTS = 5


class View:
    """The current state of a target's objects, as far as the API server has sent it."""

    def __init__(self, spec: Spec, kind: Kind, query: Query, history: History) -> None:
        self._spec = spec
        self._kind = kind
        self.query = query
        self._criterion = spec.judged_by(kind)
        # The verdict on each object, by the object's name.
        self._seen: dict[str, Verdict] = {}
        # For a service, the ready endpoints of each EndpointSlice instead.
        self._slices: dict[str, frozenset[str]] = {}
        # The names of the selected objects that Kubernetes is deleting. They do not count, but they
        # still exist.
        self._ending: set[str] = set()
        self._history = history

    @property
    def size(self) -> int:
        """The number of objects in memory."""
        return len(self._seen) + len(self._slices) + len(self._ending)

    @property
    def what(self) -> str:
        """The objects' name in messages, such as `deployment web in shop`."""
        words = [self._kind.name, self._spec.name]
        if self._spec.same_node and self._spec.name:
            words = ["pods of daemonset", self._spec.name]
        elif not self._spec.name:
            words = [self._kind.plural, self._spec.selector and f"with {self._spec.selector}"]
        if self._kind.namespaced:
            words.append(f"in {self.query.namespace or 'all namespaces'}")
        if self._spec.same_node:
            words.append("on this node")
        return printable(" ".join(filter(None, words)), 200)

    @property
    def _are(self) -> str:
        return "is" if self._spec.name and not self._spec.same_node else "are"

    @property
    def _goal(self) -> str:
        """The goal for the objects, such as `are ready` or `match Ready=false`."""
        spec = self._spec
        if self._criterion is Criterion.KEYS:
            keys = printable(", ".join(spec.keys), 200)
            noun = "keys" if len(spec.keys) > 1 else "key"
            return f"have the {noun} {keys}"
        if self._criterion is not Criterion.FIELDS:
            return "exist" if spec.exists else "are ready"
        if self._kind.plural == "secrets":
            return "have the expected fields"
        return f"match {printable(' and '.join((*spec.conditions, *spec.paths)), 200)}"

    def clear(self) -> None:
        """Forget all objects before a new list, except for the results that outlast them."""
        self._seen.clear()
        self._slices.clear()
        self._ending.clear()
        self._history.clear()

    def take(self, resource: Json, gone: bool = False) -> None:
        """Store the verdict on an object, or forget the object if it is gone."""
        name = text(resource, "metadata", "name")
        if self._spec.all_namespaces:
            name = f"{text(resource, 'metadata', 'namespace')}/{name}"
        if self._spec.same_node and self._spec.name and not self._is_owned(resource):
            return
        ends = bool(text(resource, "metadata", "deletionTimestamp"))
        self._ending.discard(name)
        self._history.forget(name, resource)
        if gone:
            self._seen.pop(name, None)
            self._slices.pop(name, None)
        elif ends and self._criterion is not Criterion.ABSENT and not self._spec.name:
            self._seen.pop(name, None)
            self._ending.add(name)
        elif self._criterion is Criterion.ENDPOINTS:
            self._slices[name] = _ready_endpoints(resource)
        elif ends and self._spec.exists:
            self._seen[name] = ready("exists, but is being deleted")
        elif ends:
            self._seen[name] = Verdict(Cause.NOT_READY, "is being deleted")
        else:
            self._seen[name] = verdict = self._judge(resource)
            kind = self.query.kind.name if self._criterion is Criterion.RULES else ""
            if kind == "job":
                self._history.note_job(name, resource, verdict)
            elif kind == "pod" and not self._spec.name:
                self._history.note_pod(name, resource, verdict)

    def drop_replaced(self) -> None:
        """After a list or a change, stop counting the objects that newer ones have replaced."""
        for name in self._history.drop_replaced(self._seen):
            self._seen.pop(name, None)

    def _judge(self, resource: Json) -> Verdict:
        if self._criterion is Criterion.ABSENT:
            return Verdict(Cause.NOT_READY, "still exists")
        if self._criterion is Criterion.EXISTS:
            return ready("exists")
        if self._criterion is Criterion.KEYS:
            return compare_keys(resource, self._spec.keys)
        if self._criterion is Criterion.FIELDS:
            hidden = self._kind.plural == "secrets"
            return compare_fields(resource, self._spec.conditions, self._spec.paths, hidden=hidden)
        verdict = judge(self.query.kind, resource)
        if not verdict.ready and not verdict.hint:
            verdict = with_rollout_command(verdict, self.query.kind, resource)
        if self._spec.failed == "fail" and is_past_deadline(resource):
            return verdict.replace(cause=Cause.FAILED, final=True)
        if verdict.final and not verdict.ready:
            if self._spec.failed == "wait":
                return verdict.replace(final=False)
            hint = "add #failed=wait to wait for a new job with the same name"
            return verdict.replace(hint=hint)
        return self._with_upgrade_facts(verdict, resource)

    def _with_upgrade_facts(self, verdict: Verdict, resource: Json) -> Verdict:
        spec, kind = self._spec, self.query.kind
        if verdict.ready and verdict.final:
            return with_age(verdict, resource)
        # With `#failed=fail`, the user asks about the rollout itself.
        if verdict.ready or not spec.name or spec.failed == "fail":
            return verdict
        if (kind.name, kind.group) == ("cluster", "postgresql.cnpg.io"):
            return with_serving_primary(verdict, resource)
        path = f"{spec.namespace}/{spec.kind}/{spec.name}".removeprefix("/")
        return with_serving_pods(verdict, kind.name, resource, path)

    def _is_owned(self, resource: Json) -> bool:
        """Return whether a pod belongs to the target's daemonset."""
        return any(
            text(owner, "kind") == "DaemonSet" and text(owner, "name") == self._spec.name
            for owner in parts(resource, "metadata", "ownerReferences")
        )

    def verdict(self) -> Verdict:
        """Return the verdict on all objects together."""
        if self._criterion is Criterion.ENDPOINTS:
            return self._endpoints()
        seen = dict(self._seen)
        for name, verdict in self._history.results():
            # A complete job does not count while Kubernetes is deleting it.
            if not (verdict.ready and name in self._ending):
                seen.setdefault(name, verdict)
        if self._criterion is Criterion.ABSENT:
            for name, verdict in seen.items():
                return verdict.replace(seen=f"{self._named(name)} {verdict.seen}")
            return ready(f"there {self._are} no {self.what}")
        if not seen and self._ending:
            words = f"the last {self.what} are being deleted"
            return Verdict(Cause.NOT_READY, words, inconclusive=True)
        if not seen:
            hint = _MISSING_JOB if self._kind.name == "job" else ""
            absence = f"there {self._are} no {self.what}"
            return Verdict(Cause.MISSING_OBJECT, f"{absence} yet", hint, absence=absence)
        if self._spec.name and not self._spec.same_node:
            verdict = next(iter(seen.values()))
            return verdict.replace(seen=f"{self.what} {verdict.seen}")
        return self._several(seen)

    def _several(self, seen: dict[str, Verdict]) -> Verdict:
        """Return ready if all selected objects are ready, as `kubectl wait` does.

        With `min`, return ready if at least that many objects are ready. With `min` and `all`, all
        objects must be ready, too.
        """
        good = [name for name, verdict in seen.items() if verdict.ready]
        min_ready = self._spec.min_ready
        counted = f"{len(good)} of {len(seen)} {self.what} {self._goal}"
        if len(good) >= self._spec.needed(len(seen)):
            ended = all(seen[name].final for name in good)
            if ended:
                counted = "; ".join((counted, *_described({name: seen[name] for name in good})))
            return Verdict(None, counted, final=ended)
        bad = {name: verdict for name, verdict in seen.items() if not verdict.ready}
        reasons = _described(bad)
        final = next((verdict for verdict in bad.values() if verdict.final), None)
        if final is not None and (self._spec.needs_all or not min_ready):
            return final.replace(seen=f"among {self.what}, {'; '.join(reasons)}")
        has_own_verb = self._spec.exists or self._criterion in (Criterion.KEYS, Criterion.FIELDS)
        must = "must" if has_own_verb else "must be"
        needed = f", but {min_ready} {must}" if len(good) < min_ready else ""
        summary = "; ".join((f"{counted}{needed}", *reasons))
        if (own := self._own_pod()) and own in bad:
            hint = f"{own} is the gate's own pod, so use a #selector= that excludes it"
            return Verdict(Cause.TOO_FEW, summary, hint)
        hint = next((verdict.hint for verdict in bad.values() if verdict.urgent), "")
        return Verdict(Cause.TOO_FEW, summary, hint, urgent=bool(hint))

    def _own_pod(self) -> str:
        """Return the name of the gate's own pod if the target may select it, else ""."""
        # In a pod, the host's name is the name of the pod.
        own = os.environ.get("HOSTNAME", "")
        if self.query.kind.name != "pod" or not own:
            return ""
        namespace = own_namespace()
        if self._spec.all_namespaces:
            return f"{namespace}/{own}"
        return own if namespace == self.query.namespace else ""

    def _named(self, name: str) -> str:
        return self.what if self._spec.name else printable(f"{self._kind.name} {name}", 200)

    def _endpoints(self) -> Verdict:
        """Return whether enough endpoints are ready. A pod with two addresses counts once."""
        if not self._slices:
            hint = (
                "check that the service exists and that its selector matches pods; "
                "an ExternalName service has no endpoints, so wait for its HOST:PORT"
            )
            return Verdict(Cause.MISSING_OBJECT, f"{self.what} has no endpoints", hint)
        count = len(frozenset().union(*self._slices.values()))
        seen = f"{self.what} has {counted(count, 'ready endpoint')}"
        min_ready = self._spec.min_ready or 1
        if count >= min_ready:
            return ready(seen)
        return Verdict(Cause.TOO_FEW, f"{seen}, but needs {min_ready}")


def _described(verdicts: dict[str, Verdict]) -> list[str]:
    """Return a clause for each of the first objects, and one that counts the others."""
    clauses = [
        f"{printable(name, 100)} {verdict.seen}"
        for name, verdict in list(verdicts.items())[:MAX_NAMED_OBJECTS]
    ]
    if len(verdicts) > MAX_NAMED_OBJECTS:
        clauses.append(f"and {len(verdicts) - MAX_NAMED_OBJECTS} more")
    return clauses


def _ready_endpoints(resource: Json) -> frozenset[str]:
    """Return the ready endpoints of an EndpointSlice.

    In the Kubernetes API, an endpoint whose condition is unknown counts as ready. If a service sets
    `publishNotReadyAddresses`, the condition `ready` is always true, and only `serving` is
    reliable.
    """
    found = set()
    for endpoint in parts(resource, "endpoints"):
        state = part(endpoint, "conditions")
        ends = state.get("terminating") is True
        if state.get("ready") is not False and state.get("serving") is not False and not ends:
            addresses = endpoint.get("addresses")
            first = addresses[0] if isinstance(addresses, list) and addresses else ""
            found.add(text(endpoint, "targetRef", "uid") or str(first))
    return frozenset(found)
