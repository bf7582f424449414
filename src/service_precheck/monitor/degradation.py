"""Combines the probes of a dependency with the application's calls, in pure functions.

| probes  | recent calls          | condition |
|---------|-----------------------|-----------|
| succeed | none, or they succeed | up        |
| succeed | many fail             | degraded  |
| fail    | still succeed         | degraded  |
| fail    | none, or they fail    | down      |

Calls notice a change sooner than probes do. So if they contradict the last probe, a new probe
decides. Otherwise, every outage would begin and end with a moment of `degraded`.
"""

from collections.abc import Sequence
from dataclasses import dataclass, replace

from service_precheck.core.causes import Cause

from .calls import SHARING_SECONDS, Call, CallLimits, Tally, failures
from .failure_rules import summarize_failures
from .health import CallCounts, Condition, Dependency, Evidence

# Calls trigger at most one probe in this time.
TRIGGER_PAUSE_SECONDS = 1.0
# If that probe hangs, report the failed calls without it after this time.
CONFIRMATION_SECONDS = 1.5

REFUSALS = (Cause.REFUSED, Cause.OVERLOADED, Cause.AUTH_REFUSED)


@dataclass(frozen=True)
class Rules:
    """The limits for a dependency, the seconds between its probes, and whether these connect.

    is_shared: False for a check. One worker's calls prove nothing about another worker's check.
    """

    limits: CallLimits
    interval: float
    connects: bool
    is_shared: bool


def after_probe(
    before: Dependency, after: Dependency, probed: Condition, began: float, now: float
) -> Evidence:
    """Return the evidence after a probe that began at `began`, and led to this condition."""
    evidence = replace(before.evidence, probe_began=began)
    if probed != Condition.UP:
        return replace(evidence, probes_failing_since=evidence.probes_failing_since or now)
    takes_writes_again = bool(before.write_problem) and not after.write_problem
    if takes_writes_again or before.condition == before.probed == Condition.DOWN:
        # The outage explains all failed calls so far.
        return Evidence(probe_began=began, outage_ended=now)
    return replace(evidence, probes_failing_since=None)


def weighed(
    before: Dependency, probed: Condition, tally: Tally, rules: Rules, now: float
) -> Dependency:
    """Return a dependency with its new condition. `probed` is that of the probes alone."""
    evidence = before.evidence
    if before.condition == Condition.DOWN and probed == Condition.UP and _still_fail(tally, now):
        # A pool may reconnect much later than a probe. Do not report `up` in between.
        if now < evidence.outage_ended + CONFIRMATION_SECONDS:
            return replace(before, evidence=replace(evidence, probed=probed))
        evidence = replace(evidence, outage_ended=0.0, disputed_since=evidence.probe_began)
    tally = tally.after_outage(evidence.outage_ended, now)
    calls = tally.window(rules.limits, now)
    evidence = replace(
        evidence,
        failure_summary=summarize_failures(evidence.failure_summary, tally, rules.limits, now),
    )
    disputed = _disputed_since(evidence, probed, calls, tally, rules, now)
    if disputed is not None and probed == before.probed:
        disputed = evidence.disputed_since or disputed
    evidence = replace(evidence, disputed_since=disputed, probed=probed)
    degradation = _degradation(before, evidence, rules, now)
    return replace(
        before,
        condition=Condition.DEGRADED if degradation else probed,
        degradation=degradation,
        evidence=evidence,
        calls=CallCounts(len(calls), len(failures(calls)), len(tally.hanging), tally.totals),
    )


def last_surprise(dependency: Dependency, tally: Tally) -> float:
    """Return when a call last suggested another condition. A probe should follow that time."""
    if dependency.condition == Condition.DOWN:
        return tally.last_success
    times = (call.ended for call in failures((*tally.recent, *tally.hanging)))
    return max((dependency.evidence.disputed_since or 0.0, *times))


def _still_fail(tally: Tally, now: float) -> bool:
    """Return True if several calls have only just failed."""
    latest = [call for call in failures(tally.recent) if call.ended > now - SHARING_SECONDS]
    return len(latest) > 1


def _disputed_since(
    evidence: Evidence,
    probed: Condition,
    calls: Sequence[Call],
    tally: Tally,
    rules: Rules,
    now: float,
) -> float | None:
    """Return None if the calls agree with the probes, or else the time from which probes count."""
    if probed == Condition.UP and evidence.failure_summary:
        first_failure = min((call.ended for call in failures(calls)), default=0.0)
        return max(first_failure, now - TRIGGER_PAUSE_SECONDS)
    if probed == Condition.DOWN and rules.is_shared:
        is_recent = tally.last_success > now - max(rules.interval, SHARING_SECONDS)
        if is_recent and tally.last_success > (evidence.probes_failing_since or now):
            return tally.last_success
    return None


def _degradation(before: Dependency, evidence: Evidence, rules: Rules, now: float) -> str:
    """Return why a dependency is degraded, or "" if it is not."""
    if evidence.probed == Condition.UP and before.write_problem:
        return before.write_problem
    failure_summary = evidence.failure_summary.text if evidence.failure_summary else ""
    was_degraded = before.condition == Condition.DEGRADED
    if evidence.probed == Condition.DOUBTFUL and was_degraded and failure_summary:
        # More bad news must not make the condition look better.
        return f"{failure_summary}, and the last probe failed"
    if evidence.disputed_since is None:
        return ""
    is_confirmed = evidence.probe_began >= evidence.disputed_since
    if evidence.probed == Condition.DOWN:
        if any(change.condition == Condition.DEGRADED for change in before.outage()):
            # Occasional calls must not switch between down and degraded again and again.
            has_lasted = now >= evidence.disputed_since + rules.limits.window_seconds
            is_confirmed = is_confirmed and has_lasted
        if before.condition == Condition.DOWN and not is_confirmed:
            return ""
        if failure_summary:
            return f"{failure_summary}, and the probes fail"
        if rules.connects and before.cause in REFUSALS:
            return "open connections work, but new ones are refused"
        return "calls still succeed, but the probes fail"
    if is_confirmed:
        proof = "a new connection works" if rules.connects else "the probes succeed"
        return f"{failure_summary}, but {proof}"
    if was_degraded or now >= evidence.disputed_since + CONFIRMATION_SECONDS:
        return f"{failure_summary}, and no probe has finished since"
    return ""
