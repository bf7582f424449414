"""The result of one look at the cluster: the objects that are down, and their causes."""

import math
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, replace

from service_precheck.stack.model.api.meta import Reference
from service_precheck.stack.model.objects.workload_kinds import Lifetime
from service_precheck.stack.model.objects.workloads import Workload
from service_precheck.stack.why.answer.answer import Answer, Explanation
from service_precheck.stack.why.answer.headline import ROUTES
from service_precheck.stack.why.answer.outlook import Reason
from service_precheck.stack.why.answer.steps import Named
from service_precheck.stack.why.fetching.cluster import Cluster
from service_precheck.stack.why.fetching.requests import only
from service_precheck.stack.why.search.search import about_workloads
from service_precheck.stack.why.search.walk import only_broken

from .release import Release
from .states.status import State, Status

_NO_NEW_POD = "No pod was replaced, so any changed settings are untested."


@dataclass(frozen=True)
class Look:
    """A release at one moment.

    statuses: those of its members, without the hooks that have not begun.
    explanations: the causes of those that are down.
    pods_up: how many new pods of each workload are up.
    began: the time at which the release began.
    replacement: a sentence if another version has replaced this one, or "".
    undone: the causes that a rollback has removed. They appear only in the answer.
    """

    cluster: Cluster
    release: Release
    statuses: Mapping[Reference, Status]
    explanations: list[Explanation]
    pods_up: Mapping[Reference, int]
    began: float
    replacement: str = ""
    undone: Sequence[Explanation] = ()

    @property
    def down(self) -> list[Named]:
        """The objects that hold the release."""
        return [status.resource for status in self.statuses.values() if status.steps]

    @property
    def workloads(self) -> list[Workload]:
        """The workloads of which the cluster has the release's version."""
        applied = (item for item in self.statuses.values() if item.state is not State.NOT_APPLIED)
        return only(Workload, (status.resource for status in applied))

    @property
    def hooks(self) -> list[Workload]:
        """The hooks that have begun, but have not succeeded."""
        return [item for item in only(Workload, self.down) if item.reference in self.release.hooks]

    @property
    def ignored(self) -> dict[Reference, str]:
        """The objects that do not count, each with the reason."""
        in_files = (member.reference for member in self.release.members if not member.hook)
        absent = [item for item in in_files if item not in self.statuses]
        return {
            **dict.fromkeys(absent, "it is a hook that does not exist now"),
            **self.release.ignored,
        }

    @property
    def up_at(self) -> float:
        """The time at which the next object is up, unless something changes. It may be infinite."""
        return min((status.up_at for status in self.statuses.values()), default=math.inf)

    @property
    def notes(self) -> list[str]:
        """What does not hold the release, but may matter."""
        notes = [note for status in self.statuses.values() for note in status.notes]
        notes += self.release.doubts
        servers = [item for item in self.workloads if item.lifetime is Lifetime.ENDLESS]
        pods = [pod for server in servers for pod in self.cluster.current_pods(server)]
        if pods and not self.down and all(pod.created < self.began for pod in pods):
            notes.append(_NO_NEW_POD)
        return [self.release.secrets.redact(note) for note in dict.fromkeys(notes)]

    def answer(self) -> Answer:
        """Return the causes as an answer of `why`. Its notes may need further requests."""
        cluster = self.cluster
        stuck = [item for item in self.workloads if item in self.down and not cluster.is_up(item)]
        answer = about_workloads(cluster, stuck)
        notes = answer.notes if stuck else cluster.requests.notes()
        # The headline names the routes separately.
        down = [item for item in self.down if not isinstance(item, ROUTES)]
        workloads = (
            self.statuses[i].resource for i in self.release.workloads if i in self.statuses
        )
        resources = tuple(dict.fromkeys((*workloads, *down)))
        ready_pods = dict(zip(answer.down, answer.ready_pods, strict=True))
        return replace(
            answer,
            name=resources[0].name if len(resources) == 1 else "",
            resources=resources,
            down=tuple(down),
            ready_pods=tuple(ready_pods.get(item, 0) for item in down),
            explanations=(*self.undone, *(only_broken(self.explanations) or self.explanations)),
            notes=tuple(map(self.release.secrets.redact, notes)),
        )

    def settled(self, release: Release, changed: Collection[str]) -> dict[Reference, Status]:
        """Return the statuses in the namespaces where a release was up, and nothing has changed."""
        members = [member.reference for member in release.members]
        known = {item: self.statuses[item] for item in members if item in self.statuses}
        busy = {i.namespace for i in members if i not in known or known[i].steps}
        return {i: own for i, own in known.items() if i.namespace not in (*busy, *changed)}

    def limited_to(self, chosen: Collection[Reference]) -> Look:
        """Return the look in which only some objects hold the release."""
        statuses = {
            item: status if item in chosen else replace(status, steps=())
            for item, status in self.statuses.items()
        }
        own = [e for e in self.explanations if any(s.subject.reference in chosen for s in e.steps)]
        return replace(self, statuses=statuses, explanations=own)


def at_failure(last: Look | None, new: Look) -> Look:
    """Return the look that explains a deployer's failure. The new one may show its rollback."""
    hooks = new.limited_to(new.release.hooks)
    if only_broken(hooks.explanations):
        return hooks
    if last and only_broken(last.explanations):
        return last
    if only_broken(new.explanations):
        return new
    # A slow start explains a timeout, but only if it is not over.
    return last.limited_to([i for i, own in new.statuses.items() if own.steps]) if last else hooks


def with_last_log(item: Explanation, earlier: list[Explanation]) -> Explanation:
    """At its deadline, a Job deletes its running pod. The look before has the end of that log."""
    *waiters, last = item.steps
    if item.cause.reason is not Reason.FAILED_JOB or last.caption:
        return item
    logs = (step for other in earlier for step in other.steps if step.caption and step.quotes)
    own = [replace(step, to=item.cause) for step in logs if step.subject == last.subject]
    return replace(item, steps=(*waiters, *own[:1], last))


def redacted(item: Explanation, release: Release) -> Explanation:
    """Return an explanation without the values of the release's Secrets, which a log may repeat."""
    redact, cause = release.secrets.redact, item.cause
    steps = (
        replace(
            s, text=redact(s.text), target=redact(s.target), quotes=tuple(map(redact, s.quotes))
        )
        for s in item.steps
    )
    cause = replace(cause, sentence=redact(cause.sentence), advice=redact(str(cause.advice)))
    return Explanation(cause, tuple(steps))
