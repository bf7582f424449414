"""The result of a search, for all output formats: causes, and the steps that lead to them."""

from collections.abc import Iterable
from dataclasses import dataclass, field
from enum import StrEnum

from .cause_kinds import CauseKind
from .steps import Diagnosis, Named, Step


class Conclusion(StrEnum):
    """The verdict of an answer."""

    UP = "up"
    STARTING = "starting"
    BROKEN = "broken"
    UNKNOWN = "unknown"


@dataclass(frozen=True)
class Explanation:
    """A cause, and all steps that lead to it, those of waiters first."""

    cause: Diagnosis
    steps: tuple[Step, ...]

    @property
    def resources(self) -> list[Named]:
        """All objects that are not up because of the cause."""
        return list(dict.fromkeys(step.subject.resource for step in self.steps))


def affected_by(explanations: Iterable[Explanation]) -> list[Named]:
    """Return the objects that are not up because of any of some causes."""
    return list(dict.fromkeys(item for own in explanations for item in own.resources))


@dataclass(frozen=True)
class BlindSpot:
    """A list of objects that kubectl could not get.

    name: the kind in the plural, or "workloads".
    namespace: "" for the whole cluster.
    command: the command that has failed.
    """

    name: str
    namespace: str
    command: str = field(compare=False)

    def __str__(self) -> str:
        return f"{self.name} in {self.namespace}" if self.namespace else self.name


@dataclass(frozen=True)
class Answer:
    """Why something is not up.

    namespace: that of the question, or "" for the whole cluster.
    name: the name in the question, or "" for a whole namespace.
    resources: the workloads, or the one other object, that the question is about.
    down: those of them that are not up. If there are explanations all the same, others cannot use
        the workloads.
    ready_pods: how many pods of each of these are ready all the same, for example during a rollout.
    explanations: the causes, the one with the most workloads first.
    notes: sentences about what the search could not see, and about other causes that may matter.
    checked: what the search has examined, such as "the selectors of 2 services".
    exists: False if the question is about an object that Flux or Argo CD may have failed to create.
    blind_spots: without explanations, the unreadable objects that may hide one.
    """

    namespace: str
    name: str
    resources: tuple[Named, ...]
    down: tuple[Named, ...]
    ready_pods: tuple[int, ...]
    explanations: tuple[Explanation, ...]
    notes: tuple[str, ...]
    checked: tuple[str, ...]
    exists: bool = True
    blind_spots: tuple[BlindSpot, ...] = ()

    @property
    def verdict(self) -> Conclusion:
        """The state of all that the question is about."""
        if not self.explanations:
            return Conclusion.UNKNOWN if self.blind_spots else Conclusion.UP
        if self.causes[0].kind is CauseKind.STARTING:
            return Conclusion.STARTING
        return Conclusion.BROKEN

    @property
    def causes(self) -> list[Diagnosis]:
        """The cause of each explanation."""
        return [explanation.cause for explanation in self.explanations]

    @property
    def steps(self) -> list[Step]:
        """The steps of all explanations."""
        steps: list[Step] = []
        for explanation in self.explanations:
            steps += explanation.steps
        return steps

    @property
    def only_slow(self) -> list[Named]:
        """The workloads that are not up, although none of the causes is in their way."""
        affected = set(affected_by(self.explanations))
        return [workload for workload in self.down if workload not in affected]

    def qualified(self, name: str, resource: Named) -> str:
        """Return `NAMESPACE/NAME` for an object in another namespace, and otherwise the name."""
        if resource.namespace == self.namespace:
            return name
        return f"{resource.namespace}/{name}"
