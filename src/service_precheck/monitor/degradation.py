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

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass, replace

from service_precheck.core.causes import Cause

from .calls import Call, CallLimits, Tally, failures
from .health import CallCounts, Condition, Dependency, Evidence

# Calls trigger at most one probe in this time.
TRIGGER_PAUSE_SECONDS = 1.0
# If that probe hangs, report the failed calls without it after this time.
CONFIRMATION_SECONDS = 1.5
# News of a call reaches the watcher within this time.
SHARING_SECONDS = 1.0
# The calls have recovered once their failures have stayed below this share of the limit for so
# long. So a rate of failures near the limit does not make the condition flap.
RECOVERY_SHARE = 0.25
RECOVERY_SECONDS = 5.0
# Rejected writes are over after a pause this many times as long as the longest so far.
REJECTION_PAUSE_FACTOR = 5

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


def after_probe(before: Dependency, probed: Condition, began: float, now: float) -> Evidence:
    """Return the evidence after a probe that began at `began`, and led to this condition."""
    evidence = replace(before.evidence, probe_began=began)
    if probed != Condition.UP:
        return replace(evidence, probes_failing_since=evidence.probes_failing_since or now)
    if before.condition == before.probed == Condition.DOWN:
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
    calls = [call for call in tally.recent if call.began >= evidence.outage_ended]
    evidence = _with_trouble(evidence, calls, tally, rules.limits, now)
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
    times = (call.ended for call in failures(tally.recent))
    return max((dependency.evidence.disputed_since or 0.0, *times))


def _with_trouble(
    evidence: Evidence, calls: Sequence[Call], tally: Tally, limits: CallLimits, now: float
) -> Evidence:
    """Record that many calls fail, or that they have recovered."""
    failed = failures(calls)
    # Rounding keeps 0.2 times 35 from being more than 7.
    many = max(limits.failures, round(limits.failure_ratio * len(calls), 9))
    lacks_success = len(failed) > 1 and failed[-1].began > tally.last_success
    if _is_stalled(tally, limits) and now > evidence.outage_ended + SHARING_SECONDS:
        trouble = f"{len(tally.hanging)} calls hang" if len(tally.hanging) > 1 else "1 call hangs"
    elif len(failed) >= many:
        trouble = _described(failed, len(calls))
    elif _rejects_writes(evidence, tally, limits, now):
        trouble = f"writes fail with {tally.rejected[-1].error}"
    elif evidence.trouble and (len(failed) > RECOVERY_SHARE * many or lacks_success):
        trouble = _described(failed, len(calls))
    else:
        has_recovered = now >= evidence.trouble_seen + RECOVERY_SECONDS
        return replace(evidence, trouble="") if has_recovered else evidence
    return replace(evidence, trouble=trouble, trouble_seen=now)


def _still_fail(tally: Tally, now: float) -> bool:
    """Return True if several calls have only just failed."""
    latest = [call for call in failures(tally.recent) if call.ended > now - SHARING_SECONDS]
    return len(latest) > 1


def _rejects_writes(evidence: Evidence, tally: Tally, limits: CallLimits, now: float) -> bool:
    """Return True if the server keeps rejecting writes, however many reads succeed."""
    rejected = [call for call in tally.rejected if call.began >= evidence.outage_ended]
    if len(rejected) < (1 if evidence.trouble else limits.failures):
        return False
    pause = now - rejected[-1].ended
    return pause <= SHARING_SECONDS + REJECTION_PAUSE_FACTOR * tally.rejection_gap


def _is_stalled(tally: Tally, limits: CallLimits) -> bool:
    """Return True if several calls hang, and no call has succeeded since they all began."""
    return len(tally.hanging) >= limits.hanging and any(
        call.began > tally.last_success for call in tally.hanging
    )


def _described(failed: Sequence[Call], total: int) -> str:
    """Return how many calls have failed, with the most frequent error."""
    ((error, count),) = Counter(call.error for call in failed).most_common(1)
    mostly = "" if count == len(failed) else ", mostly"
    how = f"with {error}" if error else "by taking too long"
    return f"{len(failed)} of {total} calls failed{mostly} {how}"


def _disputed_since(
    evidence: Evidence,
    probed: Condition,
    calls: Sequence[Call],
    tally: Tally,
    rules: Rules,
    now: float,
) -> float | None:
    """Return None if the calls agree with the probes, or else the time from which probes count."""
    if probed == Condition.UP and evidence.trouble:
        first_failure = min((call.ended for call in failures(calls)), default=0.0)
        return max(first_failure, now - TRIGGER_PAUSE_SECONDS)
    if probed == Condition.DOWN and rules.is_shared:
        is_recent = tally.last_success > now - max(rules.interval, SHARING_SECONDS)
        if is_recent and tally.last_success > (evidence.probes_failing_since or now):
            return tally.last_success
    return None


def _degradation(before: Dependency, evidence: Evidence, rules: Rules, now: float) -> str:
    """Return why a dependency is degraded, or "" if it is not."""
    was_degraded = before.condition == Condition.DEGRADED
    if evidence.probed == Condition.DOUBTFUL and was_degraded and evidence.trouble:
        # More bad news must not make the condition look better.
        return f"{evidence.trouble}, and the last probe failed"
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
        if evidence.trouble:
            return f"{evidence.trouble}, and the probes fail"
        if rules.connects and before.cause in REFUSALS:
            return "open connections work, but new ones are refused"
        return "calls still succeed, but the probes fail"
    if is_confirmed:
        proof = "a new connection works" if rules.connects else "the probes succeed"
        return f"{evidence.trouble}, but {proof}"
    if was_degraded or now >= evidence.disputed_since + CONFIRMATION_SECONDS:
        return f"{evidence.trouble}, and no probe has finished since"
    return ""
