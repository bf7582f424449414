"""The prober: probes leaves when they are due. Each attempt runs in a thread.

The prober does not know why it probes a leaf. The gate and the monitor decide which leaf to probe,
and what a verdict means. After each verdict, `retry` plans the next attempt.
"""

from __future__ import annotations

import math
import random
from collections.abc import Callable, Iterator, Sequence
from errno import EMFILE, ENFILE
from heapq import heappop, heappush

from service_precheck.core.causes import NOT_REACHED, Cause
from service_precheck.core.errors import SHORTAGES, NotReady, origin
from service_precheck.core.secrets import printable
from service_precheck.core.verdict import Verdict
from service_precheck.net.addresses import host_port
from service_precheck.net.attempt import Attempt, Shared
from service_precheck.net.knock import KNOCK_SECONDS
from service_precheck.system import clock
from service_precheck.targets import schemes
from service_precheck.targets.target import NOBODY

from . import schedule
from .tree import Leaf, Tree
from .workers import News, Workers

FOREVER = math.inf
# After a refused login, the pauses between attempts are long. During a pause, check at this
# interval, in seconds, whether the target's credential files have changed.
CREDENTIAL_CHECK_SECONDS = 1.0
# The result of an attempt that made no probe, for example because it is too early to retry a
# refused login.
TOO_EARLY = object()
# If N targets are not ready, the delay between two attempts on one of them is at least N times this
# many seconds, up to the longest delay. So a hundred targets cause 250 attempts per second.
DELAY_PER_TARGET_SECONDS = 0.004
# With more closed ports than this, nobody knocks, because each target needs a thread for it.
MAX_KNOCKS = 25
# Do not rely on a verdict that is older than this many seconds. See `Prober.confirm`.
FRESH_SECONDS = 1.0
# An attempt ends at its deadline, unless a file system or a scheme from another package hangs. If
# it still runs this many seconds later, report that. With little CPU time, attempts also end a
# little late.
LATE_SECONDS = 5.0
# Do not repeat the last MAX_NOTES notes of a target in the log.
MAX_NOTES = 64

# The shared generator of `random` belongs to the application, which may have seeded it.
_draw = random.SystemRandom().random


class Prober:
    """Runs attempts on the leaves of a tree."""

    def __init__(
        self,
        tree: Tree,
        begun: float,
        *,
        interval: float | None = None,
        once: bool = False,
        stops_at_final: bool = False,
        knocks: bool = False,
        workers: Workers | None = None,
        shared: Shared | None = None,
        on_defect: Callable[[BaseException], None] | None = None,
        on_note: Callable[[str, str], None] = lambda _name, _text: None,
    ) -> None:
        self._tree = tree
        self._begun = begun
        self._interval = interval
        self._once = once
        # If True, a final success ends a watch. A gate keeps watching, because a new job may
        # replace the old one.
        self._stops_at_final = stops_at_final
        # If True, knock at closed ports between the attempts. See `net.knock`.
        self._knocks = knocks
        self._workers = workers or Workers()
        self._shared = shared or Shared()
        # A heap of (when, number, leaf, soonest). Ignore an entry if its leaf is now due at another
        # time.
        self._planned: list[tuple[float, int, Leaf, float]] = []
        self._plans = 0
        # The leaves with an attempt in flight, and the time of the next search for one that is
        # late.
        self._awaited: set[Leaf] = set()
        self._late_check = begun + LATE_SECONDS
        self._on_defect = on_defect
        self._on_note = on_note
        # The verdicts on the defects that `on_defect` has received.
        self._defects: set[str] = set()
        self._closed = False
        # True while everything is ready. `confirming` contains the leaves that `confirm` then
        # probes once more.
        self.is_confirming = False
        self.confirming: set[Leaf] = set()
        # True if one of those attempts was slow.
        self._met_slow = False
        # The leaves that `confirm` never probes again.
        self.trusted: set[Leaf] = set()
        # The jitter of the next delays. Attempts that started together get the same, so they stay
        # together.
        self._draw = 0.0

    def plan(self, leaf: Leaf, when: float, soonest: float = FOREVER) -> None:
        """Plan the next attempt on a leaf for this `monotonic()` time, replacing any earlier plan.

        If another leaf is due a little earlier, the attempt starts together with that one, but not
        before `soonest`. So the gate wakes up less often.
        """
        leaf.due, leaf.knock_until = when, None
        self._plans += 1
        heappush(self._planned, (when, self._plans, leaf, soonest))

    def hasten(self, leaf: Leaf, when: float) -> None:
        """Move the next attempt forward to this time, within the pauses that protect servers."""
        verdict = leaf.verdict
        if verdict is None or verdict.final or leaf.running or leaf.refusals or leaf.greetings:
            return
        when = max(when, leaf.checked + max(leaf.target.scheme.floor, verdict.retry_after or 0))
        if when < leaf.due:
            self.plan(leaf, when)

    @property
    def next_due(self) -> float:
        """The `monotonic()` time at which `due` has something to do."""
        due = self._planned[0][0] if self._planned else FOREVER
        return min(due, self._late_check) if self._awaited else due

    def due(self, now: float) -> Iterator[Leaf]:
        """Yield each leaf that is due and has no attempt in flight.

        If an attempt should have ended long ago, also let `take` return a verdict that says so. The
        attempt stays in flight, so that no more threads hang.
        """
        if now >= self._late_check:
            self._late_check = now + LATE_SECONDS
            for leaf in self._awaited:
                if leaf.late_at <= now:
                    self._workers.post(leaf, News(_late_verdict(leaf)))
        if not self._planned or self._planned[0][0] > now:
            return
        self._draw = _draw()
        while self._planned:
            when, _, leaf, soonest = self._planned[0]
            if now < min(when, soonest):
                return
            heappop(self._planned)
            if when != leaf.due:
                continue
            if leaf.running:
                # A watch has reported no change since the last verdict, or an attempt still does
                # not end. So the last verdict counts once more.
                self._workers.post(leaf, News(None))
            else:
                yield leaf

    def start(self, leaf: Leaf, deadline: float) -> None:
        """Start an attempt or a watch on a leaf.

        If it is too early to retry a refused login, the attempt ends without a verdict, unless a
        credential file of the target has changed. The attempt ends at `deadline` at the latest.
        """
        leaf.running = True
        self._awaited.add(leaf)
        if leaf.target.scheme.watch is not None and not self._once:
            leaf.watching = self._workers.watch(leaf, self._watch(leaf))
            if leaf.watching:
                return

        def probe(attempt: Attempt) -> Verdict:
            attempt.deadline = min(attempt.deadline, deadline)
            return leaf.target.scheme.probe(leaf.target, attempt)

        run = self._attempt if leaf.knock_until is None else self._knock_first
        self._workers.submit(leaf, lambda: run(leaf, probe))

    @property
    def shortage(self) -> str:
        """The reason why no more threads can be started, or an empty string."""
        return self._workers.shortage

    def waiting(self) -> list[Leaf]:
        """Return the leaves whose attempts have not begun yet, because no thread is free."""
        return [leaf for leaf in self._awaited if leaf.late_at == FOREVER]

    def _watch(self, leaf: Leaf) -> Callable[[Callable[[object], None]], object]:
        """Return a function that runs a watch, reports each verdict, and returns the last one."""
        target, workers = leaf.target, self._workers

        def report_all(attempt: Attempt, report: Callable[[object], None]) -> Verdict:
            assert target.scheme.watch is not None
            attempt.cancelled = lambda: workers.closed
            for verdict in target.scheme.watch(target, attempt):
                if self._stops_at_final and verdict.final and verdict.ready and leaf.wanted:
                    return verdict
                report(verdict)
            return Verdict(Cause.CLOSED_EARLY, "the watch ended", inconclusive=True)

        return lambda report: self._attempt(leaf, lambda attempt: report_all(attempt, report))

    def _knock_first(self, leaf: Leaf, probe: Callable[[Attempt], Verdict]) -> object:
        """Knock during the pause before an attempt, then make it. This runs in a worker."""
        assert leaf.knock_until is not None
        try:
            leaf.knocker.knock(leaf.knock_until, lambda: self._closed)
            return TOO_EARLY if self._closed else self._attempt(leaf, probe)
        finally:
            leaf.knocker.discard_results()

    def _attempt(self, leaf: Leaf, probe: Callable[[Attempt], Verdict]) -> object:
        """Make one attempt and return its verdict, or TOO_EARLY. This runs in a worker."""
        leaf.knocker.closed.clear()
        leaf.late_at = clock.monotonic() + leaf.longest_attempt + LATE_SECONDS
        # Get the version of the credential files before the attempt reads them. If a file changes
        # in between, the next check notices the change.
        credentials = leaf.credentials_version()
        if leaf.refusals:
            if credentials != leaf.credentials:
                leaf.refusals = 0
            elif clock.monotonic() < leaf.refused_until:
                return TOO_EARLY
        leaf.credentials = credentials
        attempt = Attempt(
            clock.monotonic() + leaf.attempt_timeout,
            self._shared,
            kept=leaf.kept,
            lifetime=leaf.lifetime,
            memory=leaf.memory,
            knocker=leaf.knocker,
            sends_login=leaf.target.has_login,
            note=lambda text: self._note(leaf, text),
            is_abandoned=lambda: self._workers.closed,
        )
        if leaf.wanted:
            # Only a new look-up proves that a target is gone.
            attempt.since, attempt.reuses_addresses = leaf.checked, True
        if leaf.kept is None:
            # A connection that is still open may repeat the secrets of earlier attempts.
            leaf.secrets.forget()
        try:
            return _run_probe(probe, leaf, attempt)
        finally:
            leaf.kept, leaf.lifetime = attempt.kept, attempt.lifetime
            leaf.ip = attempt.resolved.get(leaf.target.host, "")
            if attempt.accepted:
                leaf.knocker.closed.clear()
            leaf.is_slow = clock.monotonic() - attempt.started > FRESH_SECONDS
            if self._closed:
                leaf.drop()

    def _note(self, leaf: Leaf, text: str) -> None:
        if text not in leaf.notes:
            leaf.notes = (*leaf.notes[1 - MAX_NOTES :], text)
            self._on_note(leaf.target.name, printable(text))

    def take(self, timeout: float) -> tuple[Leaf, Verdict] | None:
        """Return the next verdict and its leaf, or None after `wake` or the timeout."""
        done = self._workers.take(timeout)
        if done is None:
            return None
        leaf: Leaf = done[0]
        result = done[1]
        running = isinstance(result, News)
        leaf.late_at = FOREVER
        self._awaited.discard(leaf)
        if isinstance(result, News):
            if not leaf.running:
                # The watch or the late attempt has ended in the meantime.
                return None
            result = leaf.verdict if result.verdict is None else result.verdict
        leaf.running, leaf.watching = running, running and leaf.watching
        if isinstance(result, KeyboardInterrupt):
            # Without threads, `take` itself makes the attempts, and Ctrl-C can interrupt one.
            raise result
        if result is TOO_EARLY:
            self.plan(leaf, min(leaf.refused_until, clock.monotonic() + CREDENTIAL_CHECK_SECONDS))
            return None
        if not isinstance(result, Verdict):
            result = self._explain_defect(leaf, result)
        self._met_slow |= leaf.is_slow and leaf in self.confirming
        self.confirming.discard(leaf)
        if result.final and not leaf.wanted:
            # Below `not`, a job that has ended can still be deleted.
            result = result.replace(final=False)
        return leaf, result

    def _explain_defect(self, leaf: Leaf, result: object) -> Verdict:
        """Return the verdict on an attempt that raised an exception or returned no verdict."""
        scheme = leaf.target.scheme.name
        if isinstance(result, BaseException):
            error = result
        else:
            found = type(result).__name__
            error = TypeError(f"the probe of {scheme}:// returned a {found} instead of a Verdict")
        if scheme in schemes.BUILT_IN:
            seen, owner = f"a defect in service-precheck: {origin(error)}", "service-precheck"
        else:
            # The author of a scheme needs the line in the probe, even if our code raised the
            # exception.
            probe = getattr(leaf.target.scheme.probe, "__code__", None)
            owner = f"{scheme}://"
            seen = f"a defect in the scheme {owner}: {origin(error, probe)}"
        if self._on_defect is not None and seen not in self._defects:
            self._defects.add(seen)
            with leaf.secrets:
                self._on_defect(error)
        return Verdict(
            Cause.LOCAL, seen, f"report this defect to the authors of {owner}", inconclusive=True
        )

    def retry(
        self, leaf: Leaf, verdict: Verdict, pause: float | None = None, longest: float = FOREVER
    ) -> None:
        """Plan the next attempt on a leaf after this verdict.

        `pause` replaces the delay of the schedule, unless the server refused the login or asked for
        more time. It also applies to a watch, and to an attempt that does not end: they then repeat
        their last verdict. `longest` limits the delay, whatever its reason. But after MySQL's
        greeting, the delay is at least a second.
        """
        if leaf.running and not leaf.watching and pause is None:
            return
        interval = leaf.interval or self._interval
        if verdict.cause == Cause.AUTH_REFUSED:
            leaf.refusals += 1
            wait = soonest = schedule.refused_wait(leaf.refusals, interval)
        elif pause is not None:
            leaf.refusals = 0
            wait = pause * (1 - schedule.JITTER * self._draw)
            soonest = pause * (1 - schedule.JITTER)
        else:
            leaf.refusals = 0
            waited = leaf.checked - self._begun
            floor = 0.0 if verdict.cause in NOT_REACHED else leaf.target.scheme.floor
            wait = schedule.next_wait(waited, leaf.attempts, floor, self._draw, interval)
            # With many targets, each is probed less often. See DELAY_PER_TARGET_SECONDS.
            share = min(
                interval or schedule.ceiling(waited),
                DELAY_PER_TARGET_SECONDS * self._tree.unsettled,
            )
            wait = max(wait, share)
            soonest = max(floor, schedule.MIN_DELAY_SECONDS, wait * (1 - schedule.JITTER))
        if verdict.retry_after is not None and verdict.retry_after > soonest:
            wait = soonest = max(wait, verdict.retry_after)
        if leaf.greetings:
            wait = soonest = max(wait, schedule.greeted_wait(leaf.greetings, interval))
            longest = max(longest, schedule.MIN_GREETED_SECONDS)
        wait, soonest = min(wait, longest), min(soonest, longest)
        if leaf.refusals:
            leaf.refused_until = leaf.checked + wait
            wait = soonest = min(wait, CREDENTIAL_CHECK_SECONDS)
        if leaf.watching and pause is None and not (verdict.ready and leaf.successes < leaf.needed):
            # Cancel an earlier plan, which would repeat the verdict.
            leaf.due = FOREVER
            return
        if verdict.final or self._once:
            return
        if self._knocks and self._can_knock(leaf, verdict):
            self.plan(leaf, leaf.checked + min(wait, KNOCK_SECONDS))
            leaf.knock_until = leaf.checked + wait
        else:
            self.plan(leaf, leaf.checked + wait, leaf.checked + soonest)

    def _can_knock(self, leaf: Leaf, verdict: Verdict) -> bool:
        """Return True if a leaf only waits for a closed port, and knocks are affordable."""
        return (
            verdict.cause == Cause.REFUSED
            and verdict.retry_after is None
            and leaf.wanted
            and leaf.target.scheme.watch is None
            and 0 < len(leaf.knocker.closed) * self._tree.unsettled <= MAX_KNOCKS
            and leaf.checked - self._begun < schedule.STEADY_SECONDS
            and not self._workers.shortage
        )

    def confirm(self, now: float) -> bool:
        """Return True once everything is ready, and was so a moment ago.

        If the last verdict on a leaf is too old, probe the leaf once more. If one of these attempts
        is slow, probe the quick leaves again after it. Call this method until it returns True.
        """
        if self._tree.root.value is not True:
            self.is_confirming = False
            self.confirming.clear()
            return False
        if not self.is_confirming:
            self.is_confirming = True
            self._begin_round(self._tree.leaves, now)
        elif self._met_slow and not self.confirming:
            # Each such round has fewer leaves than the last, so the rounds end.
            self._begin_round([leaf for leaf in self._tree.leaves if not leaf.is_slow], now)
        return not self.confirming

    def _begin_round(self, leaves: Sequence[Leaf], now: float) -> None:
        self._met_slow = False
        self.confirming = {leaf for leaf in leaves if self._is_stale(leaf, now)}
        for leaf in leaves:
            if leaf in self.confirming and not leaf.running:
                self.plan(leaf, now)

    def _is_stale(self, leaf: Leaf, now: float) -> bool:
        """Return True if the last verdict on a leaf may no longer be true.

        A watch reports each change itself, so its last verdict always counts.
        """
        if self._once or leaf.optional or leaf.watching or not leaf.settled:
            return False
        if leaf in self.trusted:
            return False
        interval = None if leaf.greetings else leaf.interval or self._interval
        return now - leaf.checked > min(FRESH_SECONDS, interval or FRESH_SECONDS)

    @property
    def runs_inline(self) -> bool:
        """True if no thread can be started, so that `take` makes the attempts itself."""
        return self._workers.runs_inline

    def wake(self) -> None:
        """Make `take` return at once. Any thread may call this."""
        self._workers.wake()

    def close(self) -> None:
        """Close the connections that attempts left open.

        An attempt that still runs closes its connection when it ends.
        """
        self._closed = True
        for leaf in self._tree.leaves:
            leaf.drop()


def _run_probe(probe: Callable[[Attempt], Verdict], leaf: Leaf, attempt: Attempt) -> Verdict:
    """Return the verdict of a probe. Expected errors become verdicts, too."""
    try:
        with leaf.secrets:
            return _count_greeting(leaf, attempt, probe(attempt))
    except NotReady as error:
        verdict = _count_greeting(leaf, attempt, error.verdict)
        if attempt.accepted and verdict.cause in NOBODY:
            # One server of the target refused, but another one accepted. So it is not gone.
            return verdict.replace(inconclusive=True)
        return verdict
    except ImportError as error:
        scheme = leaf.target.scheme.name
        if scheme in schemes.BUILT_IN:
            raise
        return Verdict(Cause.LOCAL, f"{scheme}:// needs a module that is not installed: {error}")
    except MemoryError:
        return Verdict(Cause.LOCAL, "there is not enough memory for an attempt", shortage=True)
    except OSError as error:
        if error.errno not in SHORTAGES:
            raise
        lacks_descriptor = error.errno in (EMFILE, ENFILE)
        lacking = "no free file descriptor" if lacks_descriptor else "not enough memory"
        return Verdict(Cause.LOCAL, f"there is {lacking} for an attempt", shortage=True)


def _count_greeting(leaf: Leaf, attempt: Attempt, verdict: Verdict) -> Verdict:
    """Count an attempt that left MySQL's greeting unanswered, and return its verdict with advice.

    MySQL does not count connections to its Unix socket, and a scheme from another package may log
    in.
    """
    target = leaf.target
    scheme = target.scheme.name
    if not attempt.mysql_servers or scheme in ("mysql", "unix") or scheme not in schemes.BUILT_IN:
        leaf.greetings = 0
        return verdict
    leaf.greetings += 1
    if verdict.ready and leaf.wanted and leaf.needed == 1 and leaf.greetings < 3:
        # The gate needs one check of a port, and perhaps a second one before it opens.
        return verdict
    is_single = target.port and "," not in target.host
    where = host_port(target.host, target.port or 0) if is_single else "HOST:PORT"
    why = "MySQL and MariaDB block an address after 100 connections without a login"
    return verdict.replace(hint=f"write mysql://{where}, because {why}")


def _late_verdict(leaf: Leaf) -> Verdict:
    """Return the verdict on a leaf whose attempt does not end."""
    scheme = leaf.target.scheme.name
    seen = "the attempt does not end, although its time limit has passed"
    if scheme in schemes.BUILT_IN:
        # Only a file system can hang here, so this is the same problem as a file that cannot be
        # read.
        hint = "check that the file systems with the target's files respond"
        return Verdict(Cause.LOCAL, seen, hint)
    # The probe may still wait for its server. Like every defect of a probe, this is inconclusive.
    hint = f"the probe of {scheme}:// may ignore attempt.deadline; report this to its authors"
    return Verdict(Cause.LOCAL, seen, hint, inconclusive=True)
