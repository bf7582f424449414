"""Decide whether a cause has proved that it lasts. `Outlook` lists the cases.

A *suspect* is a cause that certainly keeps a workload of the release down, and whose outlook is not
open. Each has its own clock. Three rules keep healthy releases from failing:

- A suspect must have been true after its grace period. For a crash, that takes a new attempt.
- While something else is starting, it may bring what the suspect lacks. So the grace period begins
  after that, and again with each further pod that comes up.
- One suspect may only follow from another whose next attempt is still due. So all must have lasted.
"""

import math
from collections.abc import Hashable
from dataclasses import dataclass

from service_precheck.stack.model.api.meta import Reference
from service_precheck.stack.why.answer.answer import Explanation
from service_precheck.stack.why.answer.cause_kinds import CauseKind
from service_precheck.stack.why.answer.outlook import Outlook
from service_precheck.stack.why.answer.steps import Diagnosis, Subject

from .look import Look
from .readiness import progress_of

# The second look at a hopeless cause comes this many seconds after the first.
CONFIRMATION_SECONDS = 2
# Between two crashes, a cause may be gone for a moment. After this many seconds, it is forgotten.
_MEMORY_SECONDS = 30


@dataclass(frozen=True)
class _Suspect:
    """A cause with the subjects that it keeps down, and the last time at which it did so."""

    outlook: Outlook
    held: frozenset[Reference]
    true_at: float

    @property
    def is_independent(self) -> bool:
        """True if no other start can take this cause away."""
        return self.outlook in (Outlook.HOPELESS, Outlook.REFUSED)


class Judge:
    """Remembers since when each suspect has been there. All times are the cluster's.

    next_decision: the time of the next look that may end the wait. It may be infinite.
    """

    def __init__(self, grace: float) -> None:
        self.next_decision = math.inf
        self._grace = grace
        self._since: dict[Hashable, float] = {}
        self._absent_since: dict[Hashable, float] = {}
        # The last time at which each subject was starting, without a suspect.
        self._starting: dict[Reference, float] = {}
        self._still_starting: set[Reference] = set()
        self._best: dict[Reference, int] = {}
        self._last_progress = 0.0

    def is_lasting(self, look: Look) -> bool:
        """Return True if the release will not come up without a fix."""
        now = look.cluster.now
        self.next_decision = math.inf
        if any(workload.has_stale_status for workload in look.present):
            # The pods and the causes may still be those of the last release.
            self._since.clear()
            self._absent_since.clear()
            return False
        suspects = _suspects(look)
        self._note_starts(look, suspects)
        self._note_suspects(now, suspects)

        ends = {key: self._end_of_grace(key, suspect) for key, suspect in suspects.items()}
        # While something is starting, most of these ends move with each look.
        due = (ends[k] for k in ends if suspects[k].is_independent or not self._still_starting)
        self.next_decision = min((end for end in due if end > now), default=math.inf)
        lasting = set()
        for key, suspect in suspects.items():
            if now >= ends[key] and suspect.outlook is Outlook.HOPELESS:
                return True
            if min(now, suspect.true_at) >= ends[key]:
                if suspect.outlook is Outlook.REFUSED:
                    return True
                lasting.add(key)
        return bool(lasting) and lasting == self._since.keys()

    def _note_starts(self, look: Look, suspects: dict[Hashable, _Suspect]) -> None:
        now = look.cluster.now
        # A known suspect is back, so its workloads were only between two crashes.
        for key in suspects.keys() & self._since.keys():
            for reference in suspects[key].held:
                self._starting.pop(reference, None)
        held = {reference for suspect in suspects.values() for reference in suspect.held}
        waiting = {Subject(resource).reference for resource in look.down}
        for item in look.explanations:
            last = item.steps[-1]
            if item.cause.reason.outlook is Outlook.OPEN:
                waiting.add(last.subject.reference)
            # One pod of a workload may be starting while another one crashes for lack of it.
            if last.kind is CauseKind.STARTING and last.waits and last.subject.reference in held:
                self._last_progress = now
        # A start may have lasted until just before this look.
        self._starting |= dict.fromkeys((waiting | self._still_starting) - held, now)
        self._still_starting = waiting - held
        for workload in look.present:
            count = progress_of(look.cluster, workload)
            if count > self._best.setdefault(workload.reference, count):
                self._best[workload.reference] = count
                self._last_progress = now

    def _note_suspects(self, now: float, suspects: dict[Hashable, _Suspect]) -> None:
        for key in self._since.keys() - suspects.keys():
            if now - self._absent_since.setdefault(key, now) >= _MEMORY_SECONDS:
                del self._since[key], self._absent_since[key]
        for key, suspect in suspects.items():
            was_absent = self._absent_since.pop(key, None) is not None
            if key not in self._since or (was_absent and suspect.outlook is Outlook.HOPELESS):
                self._since[key] = now

    def _end_of_grace(self, key: Hashable, suspect: _Suspect) -> float:
        since = self._since[key]
        quiet_since = max(since, self._last_progress, *self._starting.values())
        match suspect.outlook:
            case Outlook.HOPELESS:
                return since + CONFIRMATION_SECONDS
            case Outlook.REFUSED:
                return since + self._grace
            case Outlook.UNSCHEDULABLE:
                return quiet_since + 2 * self._grace
            case _:
                return quiet_since + self._grace


def _suspects(look: Look) -> dict[Hashable, _Suspect]:
    down = {Subject(resource).reference for resource in look.down}
    found: dict[Hashable, _Suspect] = {}
    for item in look.explanations:
        times = _times_held(item)
        true_at = max((times[subject] for subject in times if subject.reference in down), default=0)
        outlook = _outlook(look, item)
        if true_at and outlook is not Outlook.OPEN:
            held = frozenset(subject.reference for subject in times if times[subject])
            # Unlike its sentence, these parts of a cause stay the same.
            key = item.cause.kind, frozenset(item.cause.objects), item.cause.products, outlook
            found[key] = _Suspect(outlook, held, true_at)
    return found


def _outlook(look: Look, explanation: Explanation) -> Outlook:
    """Somebody may be about to replace a workload of another release, such as an old Job."""
    outlook = explanation.cause.reason.outlook
    last = explanation.steps[-1].subject.reference
    if outlook in (Outlook.HOPELESS, Outlook.REFUSED) and last not in look.release.workloads:
        return Outlook.LASTING
    return outlook


def _times_held(explanation: Explanation) -> dict[Subject, float]:
    """Return the last time at which the cause certainly kept each subject down, or 0."""
    steps = explanation.steps
    if not any(step.kind for step in steps):
        # A cycle is only as certain as its weakest step.
        time = min(step.true_at for step in steps if step.waits)
        return dict.fromkeys((step.subject for step in steps if step.waits), time)
    times: dict[Subject, float] = {}
    for step in reversed(steps):
        if step.waits and not step.is_limited:
            onward = math.inf if isinstance(step.to, Diagnosis) else times.get(step.to, 0)
            times[step.subject] = max(times.get(step.subject, 0), min(step.true_at, onward))
    return times


def is_past_deadline(look: Look, since: float) -> bool:
    """Return True if a Deployment has exceeded `progressDeadlineSeconds` after a time.

    The condition of an earlier attempt stays until Kubernetes retries, even after a fix.
    """
    for workload in look.present:
        progress = workload.condition("Progressing")
        is_new = progress.last_update_time >= since and not workload.has_stale_status
        if is_new and progress.reason == "ProgressDeadlineExceeded" and workload in look.down:
            return True
    return False
