"""Decide whether a custom resource is ready.

It is ready only if its status says so, and nothing in the status contradicts that. Each rule reads
one part of the status, and yields signals for or against. For the kinds in `readiness_overrides`,
only that table can provide the evidence, but the general rules can still object.
"""

import re
from collections.abc import Iterator
from dataclasses import dataclass
from enum import Enum, auto

from service_precheck.core.causes import Cause
from service_precheck.core.secrets import printable
from service_precheck.core.verdict import Verdict, ready

from .kinds import Kind
from .objects import Json, number, part, parts, text, values_at
from .readiness_overrides import OMITTED_IF_ZERO, Readiness, readiness_of
from .status import (
    MAX_REASON_LENGTH,
    STATE_NAMES,
    ReportedCondition,
    conditions,
    contents,
    options_for,
    quoted,
)

MAX_QUOTED = 3
_NO_STATUS_HINT = (
    "if its controller never sets a status, use #exists, which does not check that the object works"
)
# CloudNativePG keeps Ready=True while no instance runs, so never advise #condition=Ready.
_DISPUTED_HINT = (
    "its condition Ready does not prove that it serves; if one working server is enough, wait for "
    "its Service or log in to it, which no longer checks the rest of this status"
)


def _words(name: str) -> list[str]:
    """Return the words of a text such as `AllReplicasReady` or `NOT_READY`, in lower case."""
    return [word.lower() for word in re.findall(r"[A-Z]?[a-z]+|[A-Z]+(?![a-z])", name)]


# In a condition that is True, or in a state, these words object.
_FAILURES = _words(
    "aborted canceled cancelled crash crashed degraded err error errored errors expired failed "
    "failing failure invalid missing not offline red rejected stalled terminal unavailable "
    "unhealthy unknown unreachable unready"
)
_UNFINISHED = _words(
    "applying bootstrapping creating deleting deploying hibernated hibernation initializing "
    "installing pending provisioning reconciling restarting restoring starting stopped stopping "
    "suspended terminating updating upgrading waiting"
)
# These words object only in a state. A Deployment's condition Progressing stays True forever.
_UNFINISHED_STATES = _words("down paused progress progressing")
_PAUSES = _words("halted hibernated hibernation pause paused stopped suspend suspended")
# A condition that ends with one of these words must be True.
_RESULTS = _words("available complete completed done established healthy ready succeeded")
_STEPS = _words(
    "accepted applied deployed initialized installed programmed provisioned reconciled refs "
    "success successful valid"
)
# SecretSynced is a result for a secret. A bare Synced may only mean that the controller has run.
_COPIED = _words("synced synchronized")
# After these words, a result is about the whole object, as in PodsReady but not in DiskReady.
_WHOLE = _words("all app application cluster health instances members nodes pods replicas")
# Conditions and states about these topics do not affect clients, as in UpdateAvailable=False.
_SIDE_TOPICS = _words("backup backups license metrics monitoring update upgrade warning warnings")
_READY_STATES = _RESULTS + _words(
    "bound deployed exists green installed ok online operational success successful"
)
# These states are good for a server, but too early for a task.
_RUNNING_STATES = _words("active running")
TASKS = tuple(_words("backup build experiment job migration promotion restore run task workflow"))
# These fields contain the state of the whole object.
_MAIN_STATES = (*STATE_NAMES, "currentState", "overallStatus")
# In these fields, routes and policies have a separate status for each controller.
_REPORTS = ("ancestors", "parents", "statuses")
_FLAGS = ("available", "healthy", "ready", "readyToUse")
# The field with the number of ready members, and the field with the desired number.
_COUNTS = {
    "readyReplicas": "replicas",
    "availableReplicas": "replicas",
    "readyInstances": "instances",
    "readyMembers": "members",
    "numberReady": "desiredNumberScheduled",
}


class Weight(Enum):
    """What a part of a status means. The first of these that occurs decides the verdict."""

    STALLED = auto()
    OBJECTION = auto()
    # An explicit statement, such as Ready=True.
    PROOF = auto()
    # A state that no rule knows, or a bad state of a mere part.
    DOUBT = auto()
    # A good state, or enough ready replicas.
    SUPPORT = auto()


@dataclass(frozen=True)
class Signal:
    """A fact from a status, such as "phase is Failed". `fact` is safe to show.

    condition: the type of the current condition that it comes from, or "".
    """

    weight: Weight
    fact: str
    condition: str = ""

    @property
    def is_against(self) -> bool:
        """True if the fact shows that the object is not ready."""
        return self.weight in (Weight.STALLED, Weight.OBJECTION)


def judge(kind: Kind, resource: Json) -> Verdict:
    """Return the verdict on a custom resource, whatever JSON it contains. It is never final."""
    readiness = readiness_of(kind)
    if readiness and readiness.static_if:
        path, value = readiness.static_if
        if values_at(resource, path) == [value]:
            return ready(f"exists, and needs no status because {path} is {value}")
    if resource.get("status") in (None, {}):
        hint = "" if readiness else _NO_STATUS_HINT
        return Verdict(Cause.NOT_READY, "has no status yet", hint, urgent=bool(hint))
    if defect := _defect(resource):
        return _undecided(f"has a malformed status: {defect}", resource)
    return _verdict(_signals(kind, resource), resource)


def objections(kind: Kind, resource: Json) -> list[Signal]:
    """Return the parts of a status that are against an object. An absent status has none."""
    if not resource.get("status") or _defect(resource) or judge(kind, resource).ready:
        return []
    malformed = {item.type for item in conditions(resource) if item.type and not item.status}
    against = (signal for signal in _signals(kind, resource) if signal.is_against)
    return [signal for signal in against if signal.condition not in malformed]


def is_paused(resource: Json) -> bool:
    """Return True if an object's spec, annotations or status show that somebody has stopped it."""
    names = [name for name in _PAUSES if part(resource, "spec").get(name) is True]
    annotations = part(resource, "metadata", "annotations").items()
    names += (name.rpartition("/")[2] for name, value in annotations if value in ("true", "on"))
    names += (text(resource, "status", name) for name in (*_MAIN_STATES, "printableStatus"))
    for item in conditions(resource):
        if item.is_true:
            names.append(item.type)
        elif _has_any(_words(item.type), _RESULTS + _COPIED):
            names.append(item.reason)
    return any(_has_any(_words(name), _PAUSES) and "not" not in _words(name) for name in names)


def _signals(kind: Kind, resource: Json) -> list[Signal]:
    readiness = readiness_of(kind)
    resource = resource | {"status": _with_omitted_zero(kind, part(resource, "status"))}
    signals = list(_general_signals(kind, resource, readiness.ignored if readiness else ()))
    if readiness:
        signals = [signal for signal in signals if signal.is_against]
        signals += _required_signals(readiness, resource)
    return signals


def _verdict(signals: list[Signal], resource: Json) -> Verdict:
    present = {signal.weight for signal in signals}
    decisive = next((weight for weight in Weight if weight in present), Weight.DOUBT)
    facts = dict.fromkeys(signal.fact for signal in signals if signal.weight is decisive)
    summary = "; ".join(list(facts)[:MAX_QUOTED])
    match decisive:
        case Weight.STALLED:
            return Verdict(Cause.FAILED, f"is stalled: {summary}")
        case Weight.OBJECTION:
            message = quoted(text(resource, "status", "message"))
            detail = "" if message in summary else f" ({message})"
            is_disputed = "Ready" in _met(conditions(resource))
            hint = _DISPUTED_HINT if is_disputed else ""
            return Verdict(Cause.NOT_READY, f"is not ready: {summary}{detail}", hint)
        case Weight.DOUBT:
            seen = f"exists, but the gate cannot tell whether it is ready; {contents(resource)}"
            return _undecided(seen, resource)
        case Weight.PROOF | Weight.SUPPORT:
            return ready(f"is ready: {summary}")


def _undecided(seen: str, resource: Json) -> Verdict:
    hint = f"to tell the gate what ready means, write {options_for(resource)}"
    return Verdict(Cause.NOT_READY, seen, hint, urgent=True, inconclusive=True)


def _defect(resource: Json) -> str:
    """Return what is wrong with the form of a status, or ""."""
    status = resource["status"]
    if not isinstance(status, dict):
        return "it is not an object"
    if status.get("conditions") not in (None, parts(status, "conditions")):
        return "conditions is not a list of objects"
    if not isinstance(status.get("phase"), str | None):
        return "phase is not a string"
    if not isinstance(status.get("observedGeneration"), int | str | None):
        return "observedGeneration is not a number"
    invalid = (name for name in _COUNTS if not isinstance(status.get(name), int | None))
    return next((f"{name} is not a number" for name in invalid), "")


def _general_signals(kind: Kind, resource: Json, ignored: tuple[str, ...]) -> Iterator[Signal]:
    for condition in conditions(resource):
        if not condition.type.startswith(ignored):
            yield from _condition_signals(kind, condition)
    status = part(resource, "status")
    for name, value in status.items():
        if name in _FLAGS and value is True:
            yield Signal(Weight.SUPPORT, _field_fact(name, value))
        elif name in _FLAGS and value in (False, 0, "false", "False"):
            yield Signal(Weight.OBJECTION, _field_fact(name, value))
        elif name.lower().endswith(STATE_NAMES):
            yield from _state_signals(kind, name, text(status, name) or text(value, "status"))
    yield from _replica_signals(resource)
    yield from _report_signals(kind, resource)
    # Argo Rollouts writes this number as a string.
    observed = str(status.get("observedGeneration"))
    generation = number(resource, "metadata", "generation")
    if generation and observed.removeprefix("-").isdecimal() and observed != str(generation):
        yield Signal(Weight.OBJECTION, "its controller has not processed the latest change yet")


def _condition_signals(kind: Kind, condition: ReportedCondition) -> Iterator[Signal]:
    words = _words(condition.type.rpartition("/")[2])
    if not words or words[0] == "no" or _is_side_topic(kind, words):
        return
    *subject, last = words
    fact = _condition_fact(condition)
    is_result = last in _RESULTS or (last in _COPIED and subject)
    if words == ["stalled"] and condition.is_true:
        yield Signal(Weight.STALLED, fact, _current_type(condition))
    elif _shows_problem(condition, words):
        yield Signal(Weight.OBJECTION, fact, _current_type(condition))
    elif condition.is_true and is_result and _is_about_whole(kind, subject):
        weight = Weight.SUPPORT if subject else Weight.PROOF
        yield Signal(Weight.OBJECTION if condition.is_outdated else weight, fact)


def _current_type(condition: ReportedCondition) -> str:
    return "" if condition.is_outdated else condition.type


def _shows_problem(condition: ReportedCondition, words: list[str]) -> bool:
    """Return True if a condition with these words in its name shows a problem."""
    if _has_any(words, _FAILURES) or words[-1] in _UNFINISHED:
        return condition.is_true or not condition.status
    # MariaDB's operator reports Complete=True with the reason JobFailed.
    has_failed = condition.reason.endswith(("Aborted", "DeadlineExceeded", "Failed"))
    if words[-1] in _RESULTS + _STEPS + _COPIED:
        return has_failed or not condition.is_true
    return has_failed and words[-1] == "progressing"


def _state_signals(kind: Kind, name: str, state: str) -> Iterator[Signal]:
    if not state or _is_side_topic(kind, _words(name)):
        return
    fact = _field_fact(name, state)
    if _has_any(_words(state[:MAX_REASON_LENGTH]), _FAILURES + _UNFINISHED + _UNFINISHED_STATES):
        # A part may be switched off on purpose, as in RDS's `activityStreamStatus: stopped`.
        is_main = name in _MAIN_STATES or _is_about_whole(kind, _words(name)[:-1])
        yield Signal(Weight.OBJECTION if is_main else Weight.DOUBT, fact)
    elif name in _MAIN_STATES and state.lower() in _RUNNING_STATES:
        yield Signal(Weight.OBJECTION if kind.name.endswith(TASKS) else Weight.SUPPORT, fact)
    elif name in _MAIN_STATES:
        yield Signal(Weight.SUPPORT if state.lower() in _READY_STATES else Weight.DOUBT, fact)


def _with_omitted_zero(kind: Kind, status: Json) -> Json:
    """Return a status with its count of ready members, which Go omits if it is zero."""
    if name := OMITTED_IF_ZERO.get(f"{kind.name}.{kind.group}"):
        return {name: 0, **status}
    # A kind that counts its updated replicas, as a Deployment does, also counts the ready ones.
    if "updatedReplicas" in status and status.keys().isdisjoint(_COUNTS):
        return {"readyReplicas": 0, **status}
    return status


def _replica_signals(resource: Json) -> Iterator[Signal]:
    status = part(resource, "status")
    for name, total in _COUNTS.items():
        if name not in status:
            continue
        count = number(status, name)
        desired = number(resource, "spec", total, default=number(status, total, default=-1))
        if desired > 0:
            weight = Weight.SUPPORT if count >= desired else Weight.OBJECTION
            yield Signal(weight, f"{name} is {count} of {desired}")
        elif not count:
            # An object that is scaled to zero may start on demand, if a condition says so.
            yield Signal(Weight.OBJECTION if desired else Weight.DOUBT, f"{name} is 0")
    if unavailable := number(status, "unavailableReplicas"):
        yield Signal(Weight.OBJECTION, f"unavailableReplicas is {unavailable}")
    desired = number(resource, "spec", "replicas")
    if (updated := number(status, "updatedReplicas", default=desired)) < desired:
        yield Signal(Weight.OBJECTION, f"updatedReplicas is {updated} of {desired}")


def _report_signals(kind: Kind, resource: Json) -> Iterator[Signal]:
    """Yield whether each controller has accepted a route or a policy, as in the Gateway API."""
    for report in (item for name in _REPORTS for item in values_at(resource, f"status.{name}.*")):
        reported = conditions(resource | {"status": report})
        for condition in reported:
            signals = _condition_signals(kind, condition)
            yield from (signal for signal in signals if signal.is_against)
        is_accepted = "Accepted" in (*_met(reported), text(report, "state"))
        yield Signal(Weight.SUPPORT if is_accepted else Weight.DOUBT, "it is accepted")


def _required_signals(readiness: Readiness, resource: Json) -> Iterator[Signal]:
    by_type = {condition.type: condition for condition in conditions(resource)}
    for name in readiness.conditions:
        if condition := by_type.get(name):
            weight = Weight.PROOF if _met([condition]) else Weight.OBJECTION
            yield Signal(weight, _condition_fact(condition), _current_type(condition))
        else:
            yield Signal(Weight.OBJECTION, f"it has no condition {name} yet")
    for path, allowed in readiness.fields.items():
        for value in values_at(resource, path) or [None]:
            if value is not None or None not in allowed:
                fact = _field_fact(path.removeprefix("status."), value)
                yield _requirement(fact, is_met=value in allowed)
    if readiness.counts and readiness.counts[0].split(".")[1] in part(resource, "status"):
        count, desired = (
            sum(value for value in values_at(resource, path) if isinstance(value, int))
            for path in readiness.counts
        )
        if count or desired:
            yield _requirement(f"{count} of {desired} members are ready", is_met=count >= desired)


def _met(reported: list[ReportedCondition]) -> list[str]:
    return [item.type for item in reported if item.is_true and not item.is_outdated]


def _requirement(fact: str, *, is_met: bool) -> Signal:
    return Signal(Weight.PROOF if is_met else Weight.OBJECTION, fact)


def _condition_fact(condition: ReportedCondition) -> str:
    name = printable(condition.type, 60)
    if not condition.status:
        return f'{name} is malformed, because its status is not a string such as "True"'
    older = " for an older version of the object" if condition.is_outdated else ""
    explanation = f" ({condition.explanation})" if condition.explanation else ""
    return f"{name} is {printable(condition.status, 40)}{older}{explanation}"


def _field_fact(name: str, value: object) -> str:
    if isinstance(value, bool):
        value = str(value).lower()
    elif value in (None, ""):
        value = "not set"
    elif isinstance(value, dict | list):
        value = "malformed"
    return f"{printable(name, 60)} is {quoted(str(value))}"


def _is_about_whole(kind: Kind, subject: list[str]) -> bool:
    return kind.name.endswith("".join(word for word in subject if word not in _WHOLE))


def _is_side_topic(kind: Kind, words: list[str]) -> bool:
    return any(word in _SIDE_TOPICS and word not in kind.name for word in words)


def _has_any(words: list[str], wanted: list[str]) -> bool:
    return any(word in wanted for word in words)
