"""Decide whether a cause has proved that it lasts. `decide` is a pure function.

    (memory, evidence of one look)  ->  (next memory, decision)

Each suspect has its own clock, and its `Outlook` says how long that must run. Three rules keep
healthy releases from failing:

- A suspect must have been true after its grace period. For a crash, that takes a new attempt.
- While something else is starting, it may bring what the suspect lacks. So the grace period begins
  after that, and again with each further pod that comes up.
- One suspect may only follow from another whose next attempt is still due. So all must have lasted.

All times are the cluster's, in seconds since 1970.
"""

import math
from collections.abc import Hashable, Mapping
from dataclasses import dataclass, field, replace

from service_precheck.stack.model.api.meta import Reference
from service_precheck.stack.why.answer.outlook import Outlook

# The second look at a hopeless cause comes this many seconds after the first.
CONFIRMATION_SECONDS = 2
# Between two crashes, a cause may be gone for a moment. After this many seconds, it is forgotten.
MEMORY_SECONDS = 30
# The kubelet retries some failures without a trace, so they count only this many seconds later.
_SILENT_RETRY_SECONDS = 20
# No other start can take these causes away.
_INDEPENDENT = (Outlook.HOPELESS, Outlook.REFUSED)


@dataclass(frozen=True)
class Suspect:
    """A cause with the objects that it keeps down, and the last time at which it did so."""

    outlook: Outlook
    held: frozenset[Reference]
    true_at: float


@dataclass(frozen=True)
class Evidence:
    """What one look shows.

    suspects: each has a key that stays the same from look to look.
    starting: the objects that are down without a suspect.
    pods_up: how many new pods of each workload are up.
    has_starting_sibling: True if one pod is starting while a suspect keeps another pod of the same
        workload down, perhaps for lack of the first.
    is_stale: True if the pods and the causes may still be those of the last release.
    is_hook_running: True during an attempt of a hook. If that succeeded during a rollback, Helm
        would apply the new version all the same.
    """

    now: float
    suspects: Mapping[Hashable, Suspect] = field(default_factory=dict)
    starting: frozenset[Reference] = frozenset()
    pods_up: Mapping[Reference, int] = field(default_factory=dict)
    has_starting_sibling: bool = False
    is_stale: bool = False
    is_hook_running: bool = False


@dataclass(frozen=True)
class Clock:
    """The first look that has shown a suspect, and the first since which it is absent, or None."""

    since: float
    absent_since: float | None = None


@dataclass(frozen=True)
class Memory:
    """What the earlier looks have shown.

    last_starting: the last time at which each object may have been starting.
    starting: the objects that were starting at the last look.
    most_pods_up: the highest count of each workload so far.
    last_progress: the last time at which such a count rose.
    """

    clocks: Mapping[Hashable, Clock] = field(default_factory=dict)
    last_starting: Mapping[Reference, float] = field(default_factory=dict)
    starting: frozenset[Reference] = frozenset()
    most_pods_up: Mapping[Reference, int] = field(default_factory=dict)
    last_progress: float = 0


@dataclass(frozen=True)
class Decision:
    """Whether a cause lasts. The times may be infinite.

    next_look: the first time that may change this.
    stops_at: the time from which a cause lasts unless something changes. If it has passed, only a
        further failure is missing.
    """

    is_lasting: bool = False
    next_look: float = math.inf
    stops_at: float = math.inf


def decide(memory: Memory, evidence: Evidence, grace: float) -> tuple[Memory, Decision]:
    """Return the memory after a look, and the decision. `grace` is in seconds."""
    if evidence.is_stale:
        return replace(memory, clocks={}), Decision()
    following = Memory(
        _clocks(memory, evidence),
        _last_starting(memory, evidence),
        evidence.starting,
        _most_pods_up(memory, evidence),
        evidence.now if _has_progressed(memory, evidence) else memory.last_progress,
    )
    return following, _decision(following, evidence, grace)


def _clocks(memory: Memory, evidence: Evidence) -> dict[Hashable, Clock]:
    clocks = {}
    for key, clock in memory.clocks.items():
        absent_since = evidence.now if clock.absent_since is None else clock.absent_since
        if evidence.now - absent_since < MEMORY_SECONDS:
            clocks[key] = Clock(clock.since, absent_since)
    for key, suspect in evidence.suspects.items():
        known = memory.clocks.get(key, Clock(evidence.now))
        starts_again = suspect.outlook is Outlook.HOPELESS and known.absent_since is not None
        clocks[key] = Clock(evidence.now if starts_again else known.since)
    return clocks


def _last_starting(memory: Memory, evidence: Evidence) -> dict[Reference, float]:
    # A start may have lasted until just before this look.
    recent = evidence.starting | memory.starting
    times = dict(memory.last_starting)
    for key, suspect in evidence.suspects.items():
        recent -= suspect.held
        if key in memory.clocks:
            # A known suspect is back, so its workloads were only between two crashes.
            times = {item: time for item, time in times.items() if item not in suspect.held}
    return times | dict.fromkeys(recent, evidence.now)


def _most_pods_up(memory: Memory, evidence: Evidence) -> dict[Reference, int]:
    most = dict(memory.most_pods_up)
    return most | {item: max(count, most.get(item, 0)) for item, count in evidence.pods_up.items()}


def _has_progressed(memory: Memory, evidence: Evidence) -> bool:
    counts = evidence.pods_up.items()
    has_more_pods = any(count > memory.most_pods_up.get(item, count) for item, count in counts)
    return has_more_pods or evidence.has_starting_sibling


def _decision(memory: Memory, evidence: Evidence, grace: float) -> Decision:
    independent, others, lasting = {}, {}, set()
    for key, suspect in evidence.suspects.items():
        end = _end_of_grace(memory, memory.clocks[key].since, suspect.outlook, grace)
        if suspect.outlook in _INDEPENDENT:
            independent[key] = end
        elif not evidence.starting:
            # While something is starting, this end would move with each look.
            others[key] = end
        if evidence.now >= end and (suspect.outlook is Outlook.HOPELESS or suspect.true_at >= end):
            lasting.add(key)
    have_all_lasted = bool(lasting) and lasting == memory.clocks.keys()
    is_lasting = have_all_lasted or not lasting.isdisjoint(independent)
    ends = [*independent.values(), *others.values()]
    ends += [end + _SILENT_RETRY_SECONDS for end in ends]
    return Decision(
        is_lasting and not evidence.is_hook_running,
        next_look=min((end for end in ends if end > evidence.now), default=math.inf),
        stops_at=min((*independent.values(), max(others.values(), default=math.inf))),
    )


def _end_of_grace(memory: Memory, since: float, outlook: Outlook, grace: float) -> float:
    quiet_since = max(since, memory.last_progress, *memory.last_starting.values())
    match outlook:
        case Outlook.HOPELESS:
            return since + CONFIRMATION_SECONDS
        case Outlook.REFUSED:
            return since + grace
        case Outlook.UNSCHEDULABLE:
            return quiet_since + 5 * grace
        case _:
            return quiet_since + grace
