"""What the rules for all kinds get, and what they return."""

import math
from collections.abc import Sequence
from dataclasses import dataclass
from enum import StrEnum

from service_precheck.stack.model.objects.base import Object
from service_precheck.stack.model.objects.stack import Stack
from service_precheck.stack.model.objects.workloads import Workload
from service_precheck.stack.why.answer.cause_kinds import CauseKind
from service_precheck.stack.why.answer.steps import Named, Step, Subject
from service_precheck.stack.why.fetching.cluster import Cluster
from service_precheck.stack.why.pods.explainer import MOMENT
from service_precheck.stack.why.search.walk import Walk


class State(StrEnum):
    """The state of one object of a release."""

    UP = "up"
    NOT_UP = "not-up"
    NOT_APPLIED = "not-applied"
    UNKNOWN = "unknown"


@dataclass(frozen=True)
class Status:
    """An object's state, and the notes about it for the result.

    steps: the first steps to its causes. Without any, the object does not hold the release.
    up_at: the time at which it is up unless something changes. It may be infinite.
    """

    state: State
    resource: Named
    steps: Sequence[Step] = ()
    notes: Sequence[str] = ()
    up_at: float = math.inf


@dataclass(frozen=True)
class Scene:
    """The surroundings of an object.

    workloads: those of the release that exist.
    began: the time at which the release began.
    previous: see `Release`.
    """

    cluster: Cluster
    walk: Walk
    workloads: Sequence[Workload]
    began: float
    previous: Stack | None

    def starting(self, item: Named, sentence: str, words: str, until: float = math.inf) -> Status:
        """Return the status of an object that only needs time. `words` follow its name."""
        cause = self.cluster.blame(CauseKind.STARTING, item, sentence)
        return Status(State.NOT_UP, item, [Step(Subject(item), words, cause)], up_at=until)

    def first_moment(self, item: Object, lacking: str) -> Status | None:
        """Return a status while a new object's controller may not have reacted yet, or None."""
        # The controller may be part of the release.
        pods = (pod for workload in self.workloads for pod in self.cluster.stack.pods_of(workload))
        times = (pod.ready_since for pod in pods if pod.ready_since <= self.cluster.now)
        end = max((item.created, *times)) + MOMENT
        if item.created < self.began or self.cluster.now >= end:
            return None
        sentence = f"the {item.kind} {self.cluster.called(item)} is new"
        return self.starting(item, sentence, f"has no {lacking} yet", end)


def up(item: Named, *notes: str) -> Status:
    """Return the status of an object that does not hold the release."""
    return Status(State.UP, item, notes=notes)
