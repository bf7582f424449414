"""The application's calls to its dependencies, and how the calls of all workers add up.

All times come from `monotonic()`, which is the same clock in all processes of a machine.
"""

import functools
import math
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from enum import StrEnum
from typing import NamedTuple

MAX_WINDOW_CALLS = 1000
MAX_SECONDS = 86_400
# The name of the tally for the application's own requests. No dependency can have it.
REQUESTS = ""
# News of a call reaches the watcher within this time.
SHARING_SECONDS = 1.0


@dataclass(frozen=True, kw_only=True)
class CallLimits:
    """The limits at which failed calls make a dependency degraded, or requests count as failing.

    The window contains the last `window_calls` calls of all workers, if they have ended within
    `window_seconds`. At least `failures` of them must fail, and at least the share `failure_ratio`.
    It is enough if this is true of the window's last ten seconds.

    A call hangs after `slow_seconds`, and counts as failed unless it succeeds in the end. `hanging`
    such calls are enough, if no call has succeeded since they began. So are `failures` writes that
    a read-only or full server has rejected. So are `hanging` slow successes, while most calls are
    slow.

    `exclude_paths` applies only to requests. Those whose path starts with one of these do not
    count, which suits long polls.

    Raises ValueError for a value outside its range.
    """

    failures: int = 5
    failure_ratio: float = 0.2
    window_calls: int = 50
    window_seconds: float = 60
    slow_seconds: float = 5
    hanging: int = 2
    exclude_paths: tuple[str, ...] = ()

    def __post_init__(self) -> None:
        _require_count("window_calls", self.window_calls, MAX_WINDOW_CALLS)
        _require_count("failures", self.failures, self.window_calls)
        _require_count("hanging", self.hanging, MAX_WINDOW_CALLS)
        require_number("failure_ratio", self.failure_ratio, 1)
        require_number("window_seconds", self.window_seconds)
        require_number("slow_seconds", self.slow_seconds)
        _require_paths(self.exclude_paths)


def _require_paths(paths: object) -> None:
    if not isinstance(paths, tuple) or not all(type(p) is str and p[:1] == "/" for p in paths):
        raise ValueError(f'exclude_paths={paths!r} is not valid; use a tuple such as ("/poll",)')


def _require_count(name: str, value: object, maximum: int) -> None:
    if type(value) is not int or not 1 <= value <= maximum:
        raise ValueError(f"{name}={value!r} is not valid; use a whole number from 1 to {maximum}")


def require_number(name: str, value: object, maximum: float = MAX_SECONDS) -> None:
    """Raise ValueError unless an argument is a number above 0 and at most `maximum`."""
    if isinstance(value, bool) or not isinstance(value, int | float) or not 0 < value <= maximum:
        raise ValueError(f"{name}={value!r} is not valid; use a number above 0, up to {maximum}")


class Result(StrEnum):
    """How a call ended."""

    OK = "ok"
    FAILED = "failed"
    # The call has failed because the server takes no writes. In the window, it is FAILED.
    REJECTED = "rejected"
    # The error was the caller's fault. It is not a failure, but it does not prove a success.
    IGNORED = "ignored"
    # The caller gave up. If the call had hung, it is FAILED. Otherwise, it does not count.
    CANCELLED = "cancelled"
    # The call does not count at all.
    SKIPPED = "skipped"


class Call(NamedTuple):
    """One call. `error` is the type of its error. A failure without an error was too slow."""

    id: int
    began: float
    ended: float
    result: Result
    error: str = ""
    is_slow: bool = False


class Totals(NamedTuple):
    """The number of calls that have ended, how many of them failed, and their total duration."""

    calls: int = 0
    failed: int = 0
    seconds: float = 0.0

    def plus(self, other: Totals) -> Totals:
        """Return the sums."""
        return Totals(
            self.calls + other.calls, self.failed + other.failed, self.seconds + other.seconds
        )

    def since(self, earlier: Totals) -> Totals:
        """Return the increase. As in Prometheus, a lower count means that the counter was reset."""
        if self.calls < earlier.calls or self.failed < earlier.failed:
            return self
        return Totals(
            self.calls - earlier.calls, self.failed - earlier.failed, self.seconds - earlier.seconds
        )


NO_CALLS = Totals()


@dataclass(frozen=True)
class Tally:
    """The calls to one dependency, from one worker or from all.

    recent: the last calls that have ended, in that order.
    hanging: the calls that are too slow and still run. Each counts as ended at its slow limit.
    last_success: when the newest successful call began, or 0.
    rejected: the last few rejected writes, even if other calls have pushed them out of the window.
    is_blocked: True if a hanging request keeps its process from accepting another one.
    counted: for each worker, the part of its totals that `totals` already contains.
    """

    name: str
    recent: tuple[Call, ...] = ()
    hanging: tuple[Call, ...] = ()
    last_success: float = 0.0
    totals: Totals = NO_CALLS
    rejected: tuple[Call, ...] = ()
    is_blocked: bool = False
    counted: tuple[tuple[str, Totals], ...] = ()

    def window(self, limits: CallLimits, now: float) -> tuple[Call, ...]:
        """Return the last calls that have ended or begun to hang."""
        calls = (*self.hanging, *self.recent)
        return newest(calls, limits.window_calls, after=now - limits.window_seconds)

    def after_outage(self, ended: float, now: float) -> Tally:
        """Return this tally without the calls that an outage explains, which `ended` at a time."""
        return replace(
            self,
            recent=tuple(call for call in self.recent if call.began >= ended),
            rejected=tuple(call for call in self.rejected if call.began >= ended),
            # At first, the hanging calls may have just returned.
            hanging=() if now < ended + SHARING_SECONDS else self.hanging,
        )

    def abandoned(self, now: float) -> Tally:
        """Return the tally of a worker that has ended. Its hanging calls have failed."""
        lost = [call._replace(ended=now) for call in self.hanging]
        seconds = sum(now - call.began for call in lost)
        totals = self.totals.plus(Totals(len(lost), len(lost), seconds))
        return replace(self, recent=(*self.recent, *lost), hanging=(), totals=totals)

    def merged(self, workers: Mapping[str, Tally], limits: CallLimits, now: float) -> Tally:
        """Return this tally with the workers' new calls added. Each call counts only once.

        The calls of a worker that has ended stay in the window and in the totals.
        """
        counted, parts = dict(self.counted), list(workers.values())
        news = [part.totals.since(counted.get(key, NO_CALLS)) for key, part in workers.items()]
        # If the new calls overflow the window, each worker gets its share of it. Otherwise, the
        # window would contain only the calls of the worker that reported last.
        share = limits.window_calls / max(limits.window_calls, sum(new.calls for new in news))
        recent = list(self.recent) if share == 1 else []
        for part, new in zip(parts, news, strict=True):
            if new.calls:
                recent += part.recent[-math.ceil(share * new.calls) :]
        oldest = now - limits.window_seconds
        rejections = (call for part in (self, *parts) for call in part.rejected)
        hanging = (call for part in parts for call in part.hanging)
        return Tally(
            self.name,
            newest(recent, limits.window_calls, after=oldest),
            newest(hanging, MAX_WINDOW_CALLS),
            max(part.last_success for part in (self, *parts)),
            functools.reduce(Totals.plus, news, self.totals),
            newest(rejections, limits.failures, after=oldest),
            any(part.is_blocked for part in parts),
            tuple((key, part.totals) for key, part in sorted(workers.items())),
        )


Tallies = tuple[Tally, ...]


def slow_successes(calls: Sequence[Call]) -> list[Call]:
    """Return the calls that have ended after their slow limit, but have not failed."""
    return [call for call in calls if call.is_slow and call.result is not Result.FAILED]


def newest(calls: Iterable[Call], count: int, after: float = 0.0) -> tuple[Call, ...]:
    """Return the calls that ended last, in that order. The last report of each call counts."""
    unique = {call.id: call for call in calls if call.ended > after}
    return tuple(sorted(unique.values(), key=lambda call: call.ended)[-count:])


def failures(calls: Sequence[Call]) -> list[Call]:
    """Return the calls that have failed."""
    return [call for call in calls if call.result is Result.FAILED]
