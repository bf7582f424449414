"""Decides whether too many calls fail. The same rules apply to the application's requests."""

from collections import Counter
from collections.abc import Sequence
from typing import NamedTuple

from .calls import Call, CallLimits, Tally, failures, slow_successes

# With little traffic, old successes fill the window. So the limits also apply to its last seconds.
LATEST_SECONDS = 10.0
# The calls have recovered once their failures have stayed below this share of the limit for so
# long. So a rate of failures near the limit does not make the condition flap.
RECOVERY_SHARE = 0.25
RECOVERY_SECONDS = 5.0
# A successful read proves nothing about writes. So rejected writes count for this long.
REJECTION_SECONDS = 20.0


class FailureSummary(NamedTuple):
    """A description of the failed calls, which is valid at least until a `monotonic()` time."""

    text: str
    until: float


def summarize_failures(
    before: FailureSummary | None, tally: Tally, limits: CallLimits, now: float
) -> FailureSummary | None:
    """Return a summary from when many calls fail or hang, until they have recovered."""
    calls = tally.window(limits, now)
    latest = [call for call in calls if call.ended > now - LATEST_SECONDS]
    slow = len(slow_successes(calls))
    if _is_stalled(tally, limits):
        text = f"{len(tally.hanging)} calls hang" if len(tally.hanging) > 1 else "1 call hangs"
    elif _many_fail(calls, limits) or _many_fail(latest, limits):
        text = _described(calls)
    elif _rejects_writes(tally, limits, now):
        text = f"writes fail with {tally.rejected[-1].error}"
    elif slow >= limits.hanging and (_most_are_slow(calls) or _most_are_slow(latest)):
        text = f"{slow} of {len(calls)} calls took longer than slow_seconds"
    elif before is None:
        return None
    elif _some_still_fail(calls, tally, limits):
        text = _described(calls)
    else:
        return before if now < before.until else None
    if failures(tally.recent):
        return FailureSummary(text, now + RECOVERY_SECONDS)
    # Calls that were only slow need no time to recover.
    return FailureSummary(text, now)


def _allowance(calls: Sequence[Call], limits: CallLimits) -> float:
    # Rounding keeps 0.2 times 35 from being more than 7.
    return max(limits.failures, round(limits.failure_ratio * len(calls), 9))


def _many_fail(calls: Sequence[Call], limits: CallLimits) -> bool:
    return len(failures(calls)) >= _allowance(calls, limits)


def _most_are_slow(calls: Sequence[Call]) -> bool:
    return sum(call.is_slow for call in calls) > len(calls) / 2


def _some_still_fail(calls: Sequence[Call], tally: Tally, limits: CallLimits) -> bool:
    failed = failures(calls)
    if len(failed) > RECOVERY_SHARE * _allowance(calls, limits):
        return True
    return _lack_later_success(failed, tally)


def _is_stalled(tally: Tally, limits: CallLimits) -> bool:
    enough = 1 if tally.is_blocked else limits.hanging
    return len(tally.hanging) >= enough and _lack_later_success(tally.hanging, tally)


def _lack_later_success(calls: Sequence[Call], tally: Tally) -> bool:
    return any(call.began > tally.last_success for call in calls)


def _rejects_writes(tally: Tally, limits: CallLimits, now: float) -> bool:
    if len(tally.rejected) < limits.failures:
        return False
    return now < tally.rejected[-1].ended + REJECTION_SECONDS


def _described(calls: Sequence[Call]) -> str:
    """Return how many calls have failed, with the most frequent error."""
    failed = failures(calls)
    ((error, count),) = Counter(call.error for call in failed).most_common(1)
    mostly = "" if count == len(failed) else ", mostly"
    how = f"with {error}" if error else "by taking too long"
    return f"{len(failed)} of {len(calls)} calls failed{mostly} {how}"
