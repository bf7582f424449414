"""Give a status to each object of Flux or Argo CD that has not made the commit live."""

from collections.abc import Iterable
from dataclasses import replace

from service_precheck.stack.model.api.meta import Reference
from service_precheck.stack.rollout.holds import Hold
from service_precheck.stack.why.answer.steps import Diagnosis, Step
from service_precheck.stack.why.fetching.cluster import Cluster
from service_precheck.stack.why.producers.reports import report

from .status import State, Status


def hold_statuses(
    cluster: Cluster, holds: tuple[Hold, ...], members: Iterable[Status]
) -> dict[Reference, Status]:
    """Return the statuses. A fallback has no step while anything else explains the wait."""
    is_explained = any(item.steps for item in members) or not all(h.is_fallback for h in holds)
    statuses = {}
    for hold in holds:
        steps = [] if hold.is_fallback and is_explained else [_step(cluster, hold)]
        statuses[hold.resource.reference] = Status(State.NOT_UP, hold.resource, steps)
    return statuses


def _step(cluster: Cluster, hold: Hold) -> Step:
    step = report(cluster, hold.resource, hold.kind, hold.words, *hold.quotes, advice=hold.advice)
    assert isinstance(step.to, Diagnosis)
    return replace(step, to=step.to.with_reason(hold.reason)).as_of(hold.tried_at)
