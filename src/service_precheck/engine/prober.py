"""The prober: probes leaves when they are due. Each attempt runs in a thread.

The prober does not know why it probes a leaf. The gate and the monitor decide which leaf to probe,
and what a verdict means. After each verdict, `retry` plans the next attempt. Everything here
runs in the thread of their loop. `session` is the side of the probing threads.
"""

import math
import os
from collections import defaultdict
from collections.abc import Callable, Iterator
from functools import partial
from heapq import heappop, heappush

from service_precheck.core.causes import NOT_REACHED, Cause
from service_precheck.core.errors import origin
from service_precheck.core.verdict import Verdict
from service_precheck.net.attempt import Shared
from service_precheck.net.port_poll import PortPolls
from service_precheck.system import clock
from service_precheck.targets import schemes

from . import schedule
from .confirmation import Confirmation
from .session import CANNOT_WATCH, TOO_EARLY, AttemptOrder, ProbeSession
from .tree import Activity, Leaf, Tree
from .workers import News, Workers

FOREVER = math.inf
# After a refused login, the pauses between attempts are long. During a pause, check at this
# interval, in seconds, whether the target's credential files have changed.
CREDENTIAL_CHECK_SECONDS = 1.0
# If N targets are not ready, the delay between two attempts on one of them is at least N times this
# many seconds, up to the longest delay. So a hundred targets cause about 100 attempts per second.
DELAY_PER_TARGET_SECONDS = 0.01
# The same for the time between two polls of a closed port, which cost less than attempts.
POLL_DELAY_PER_TARGET_SECONDS = 0.004
# With more closed ports than this, the gate does not poll, because each target needs a thread.
MAX_POLLED_PORTS = 25
# An attempt ends at its deadline, unless a file system or a scheme from another package hangs. If
# it still runs this many seconds later, report that. With little CPU time, attempts also end a
# little late.
LATE_SECONDS = 5.0
# The hints for these causes suspect the target's address or protocol, or the order of the start.
_SET_UP_CAUSES = (
    *NOT_REACHED,
    *(Cause.NAME_NOT_FOUND, Cause.NO_ADDRESSES, Cause.CLOSED_EARLY, Cause.NO_REPLY),
    *(Cause.PROTOCOL, Cause.TLS_PLAINTEXT, Cause.STARTING),
)


def _draw() -> float:
    """Return a random number in [0, 1). The application may have seeded that of `random`."""
    return int.from_bytes(os.urandom(4)) / 2**32


class Prober:
    """Runs attempts on the leaves of a tree."""

    def __init__(
        self,
        tree: Tree,
        begun: float,
        *,
        workers: Workers,
        interval: float | None = None,
        once: bool = False,
        stops_at_final: bool = False,
        polls: bool = False,
        shared: Shared | None = None,
        on_defect: Callable[[BaseException], None] | None = None,
        on_note: Callable[[str, str], None] = lambda _name, _text: None,
    ) -> None:
        self._tree = tree
        self._begun = begun
        self._once = once
        # If True, a final success ends a watch. A gate keeps watching, because a new job may
        # replace the old one.
        self._stops_at_final = stops_at_final
        # If True, poll closed ports between the attempts. See `net.port_poll`.
        self._polls = polls
        self._workers = workers
        shared = shared or Shared()
        self._sessions = {
            leaf: ProbeSession(leaf.plan, shared, lambda: workers.closed, on_note)
            for leaf in tree.leaves
        }
        self._accounts: defaultdict[object, list[Leaf]] = defaultdict(list)
        for leaf in tree.leaves:
            self._accounts[_account(leaf)].append(leaf)
        # A heap of (when, number, leaf, soonest). Ignore an entry if its leaf is now due at another
        # time.
        self._planned: list[tuple[float, int, Leaf, float]] = []
        self._plans = 0
        # The orders that have brought no verdict yet, and the time of the next search for one that
        # is late.
        self._awaited: dict[Leaf, AttemptOrder] = {}
        self._late_check = begun + LATE_SECONDS
        self._on_defect = on_defect
        # The verdicts on the defects that `on_defect` has received.
        self._defects: set[str] = set()
        self.confirmation = Confirmation(tree, interval, once=once)
        # The jitter of the next delays. Attempts that started together get the same, so they stay
        # together.
        self._draw = 0.0

    def probe_at(self, leaf: Leaf, when: float, soonest: float = FOREVER) -> None:
        """Plan the next attempt on a leaf for this `monotonic()` time, replacing any earlier plan.

        If another leaf is due a little earlier, the attempt starts together with that one, but not
        before `soonest`. So the gate wakes up less often.
        """
        leaf.pacing.due = when
        leaf.pacing.polls = None
        self._plans += 1
        heappush(self._planned, (when, self._plans, leaf, soonest))

    def hasten(self, leaf: Leaf, when: float) -> None:
        """Move the next attempt forward to this time, within the pauses that protect servers."""
        verdict = leaf.verdict
        if verdict is None or verdict.final or leaf.running:
            return
        if leaf.pacing.refusals or leaf.pacing.last_attempt.aborted_handshakes:
            return
        min_delay = schedule.min_server_delay(leaf.plan.target.scheme.min_interval)
        when = max(when, leaf.checked + max(min_delay, verdict.retry_after or 0))
        if when < leaf.pacing.due:
            self.probe_at(leaf, when)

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
            self._report_late_attempts(now)
        if not self._planned or self._planned[0][0] > now:
            return
        self._draw = _draw()
        while self._planned:
            when, _, leaf, soonest = self._planned[0]
            if now < min(when, soonest):
                return
            heappop(self._planned)
            if when != leaf.pacing.due:
                continue
            if leaf.running:
                # A watch has reported no change since the last verdict, or an attempt still does
                # not end. So the last verdict counts once more.
                self._workers.post(leaf, News(None))
            else:
                yield leaf

    def _report_late_attempts(self, now: float) -> None:
        self._late_check = now + LATE_SECONDS
        for leaf in self._awaited:
            if self._began(leaf) + leaf.plan.longest_attempt + LATE_SECONDS <= now:
                self._workers.post(leaf, News(_late_verdict(leaf)))

    def _began(self, leaf: Leaf) -> float:
        """Return the time at which an awaited attempt began, or FOREVER if it has not yet."""
        order, began = self._sessions[leaf].start
        return began if order is self._awaited[leaf] else FOREVER

    def start(self, leaf: Leaf, deadline: float) -> None:
        """Hand a leaf's session to a thread, for an attempt or a watch.

        If it is too early to retry a refused login, the attempt ends without a verdict, unless a
        credential file of the target has changed. The attempt ends at `deadline` at the latest.
        """
        session = self._sessions[leaf]
        pacing = leaf.pacing
        order = AttemptOrder(
            deadline=deadline,
            checked=leaf.checked,
            refused_until=pacing.refused_until if pacing.refusals else -FOREVER,
            polls=pacing.polls,
        )
        self._awaited[leaf] = order
        if session.can_watch and not self._once:
            watch = partial(session.watch, order, stops_at_final=self._stops_at_final)
            if self._workers.watch(leaf, watch):
                pacing.activity = Activity.WATCHING
                return
        pacing.activity = Activity.PROBING
        self._workers.submit(leaf, partial(session.probe, order))

    def waiting(self) -> list[Leaf]:
        """Return the leaves whose attempts have not begun yet, because no thread is free."""
        return [leaf for leaf in self._awaited if self._began(leaf) == FOREVER]

    def take(self, timeout: float) -> tuple[Leaf, Verdict] | None:
        """Return the next verdict and its leaf, or None after `Workers.wake` or the timeout."""
        done = self._workers.take(timeout)
        if done is None:
            return None
        leaf: Leaf = done[0]
        result = done[1]
        self._awaited.pop(leaf, None)
        if not isinstance(result, News):
            leaf.pacing.activity = Activity.IDLE
        elif not leaf.running:
            # The watch or the late attempt has ended in the meantime.
            return None
        elif result.verdict is None:
            result = leaf.verdict
        else:
            result = result.verdict
        self._take_summary(leaf)
        if isinstance(result, KeyboardInterrupt):
            # Without threads, `take` itself makes the attempts, and Ctrl-C can interrupt one.
            raise result
        if result is TOO_EARLY and _is_waiver_due(leaf):
            # Another login could lock the account, and the gate would go on whatever it shows.
            result = leaf.verdict
        if result is TOO_EARLY:
            next_check = clock.monotonic() + CREDENTIAL_CHECK_SECONDS
            self.probe_at(leaf, min(leaf.pacing.refused_until, next_check))
            return None
        if result is CANNOT_WATCH:
            # The monitor, or a target that needs more successes, already has its next attempt.
            if leaf.pacing.due == FOREVER:
                self.probe_at(leaf, clock.monotonic())
            return None
        if not isinstance(result, Verdict):
            result = self._explain_defect(leaf, result)
        self.confirmation.note(leaf)
        if leaf.plan.never_locks and result.cause == Cause.AUTH_REFUSED:
            result = result.replace(locks_no_account=True)
        if leaf.has_worked and result.cause in _SET_UP_CAUSES:
            result = result.replace(hint="")
        if result.final and not leaf.plan.must_be_ready:
            # Below `not`, a job that has ended can still be deleted.
            result = result.replace(final=False)
        return leaf, result

    def _take_summary(self, leaf: Leaf) -> None:
        summary = self._sessions[leaf].summary
        if summary.credentials != leaf.pacing.last_attempt.credentials:
            leaf.pacing.refusals = leaf.pacing.strikes = 0
        leaf.pacing.last_attempt = summary

    def _explain_defect(self, leaf: Leaf, result: object) -> Verdict:
        """Return the verdict on an attempt that raised an exception or returned no verdict."""
        scheme = leaf.plan.target.scheme.name
        if isinstance(result, BaseException):
            error = result
        else:
            found = type(result).__name__
            error = TypeError(f"the probe of {scheme}:// returned a {found} instead of a Verdict")
        if scheme in schemes.BUILT_IN:
            owner = "service-precheck"
            seen = f"a defect in {owner}: {origin(error)}"
        else:
            # The author of a scheme needs the line in the probe, even if our code raised the
            # exception.
            probe = getattr(leaf.plan.target.scheme.probe, "__code__", None)
            owner = f"{scheme}://"
            seen = f"a defect in the scheme {owner}: {origin(error, probe)}"
        if self._on_defect is not None and seen not in self._defects:
            self._defects.add(seen)
            with self._sessions[leaf].secrets:
                self._on_defect(error)
        return Verdict(
            Cause.LOCAL, seen, f"report this defect to the authors of {owner}", inconclusive=True
        )

    def retry(
        self,
        leaf: Leaf,
        verdict: Verdict,
        pause: float | None = None,
        longest: float = FOREVER,
        interval: float | None = None,
    ) -> None:
        """Plan the next attempt on a leaf after this verdict.

        The gate's `interval` replaces the schedule and the polls. So does the monitor's `pause`,
        which also applies to a watch, and to an attempt that does not end: they then repeat their
        last verdict. The delays that protect a server may be longer than both. `longest` limits the
        delay, unless that could lock an account. After an aborted handshake, the delay is at least
        a second.
        """
        pacing = leaf.pacing
        if pacing.activity is Activity.PROBING and pause is None:
            return
        if verdict.cause == Cause.STARTING and pacing.was_closed and pacing.opened is None:
            pacing.opened = leaf.checked
        pacing.was_closed = verdict.cause == Cause.REFUSED
        if verdict.cause == Cause.AUTH_REFUSED:
            if not pacing.refusals:
                pacing.refused_since = leaf.checked
            pacing.refusals += 1
        else:
            pacing.refusals = 0
        wait, soonest = self._delay(leaf, verdict, pause, longest, interval)
        if verdict.ready:
            pacing.strikes = 0
        elif pacing.refusals and not verdict.locks_no_account:
            pacing.strikes += 1
            wait = max(wait, self._lockout_wait(leaf))
        if pacing.refusals:
            pacing.refused_until = leaf.checked + wait
            wait = soonest = min(wait, CREDENTIAL_CHECK_SECONDS)
        must_repeat = pause is not None or leaf.needs_more_successes
        if pacing.activity is Activity.WATCHING and not must_repeat:
            # Cancel an earlier plan, which would repeat the verdict.
            pacing.due = FOREVER
            return
        # A new job can replace a failed one. Without its watch, only a probe would notice that.
        may_be_replaced = not verdict.ready and leaf.plan.target.scheme.watch is not None
        if self._once or (verdict.final and not may_be_replaced):
            return
        if not interval and _waits_for_port(leaf, verdict) and self._can_afford_polls(leaf):
            self._plan_polls(leaf, wait)
        else:
            self.probe_at(leaf, leaf.checked + wait, leaf.checked + soonest)

    def _lockout_wait(self, leaf: Leaf) -> float:
        """Return the delay that protects a leaf's account, which other leaves may use, too."""
        sharing = self._accounts[_account(leaf)]
        return schedule.lockout_wait(leaf.pacing.strikes, sharing.index(leaf), len(sharing))

    def _plan_polls(self, leaf: Leaf, wait: float) -> None:
        """Fill a pause of at least `wait` seconds with polls, which cost less than attempts."""
        pause = max(wait, schedule.POLLING_SECONDS)
        interval = schedule.poll_interval(leaf.checked - self._begun)
        interval = min(pause, max(interval, POLL_DELAY_PER_TARGET_SECONDS * self._tree.unsettled))
        self.probe_at(leaf, leaf.checked + interval)
        leaf.pacing.polls = PortPolls(interval, until=leaf.checked + pause)

    def _delay(
        self,
        leaf: Leaf,
        verdict: Verdict,
        pause: float | None,
        longest: float,
        interval: float | None,
    ) -> tuple[float, float]:
        """Return the planned and the shortest delay before the next attempt, in seconds."""
        # With a `pause`, the application is running, so its user has existed.
        expects_user = pause is None and _can_retry_login_soon(leaf, verdict)
        if leaf.pacing.refusals and not (expects_user and leaf.plan.never_locks):
            wait = schedule.refused_wait(leaf.pacing.refusals, interval, expects_user=expects_user)
            soonest = wait
        elif pause is not None:
            wait = pause * (1 - schedule.JITTER * self._draw)
            soonest = pause * (1 - schedule.JITTER)
        elif interval:
            wait = soonest = max(interval, _min_interval(leaf, verdict))
        else:
            wait, soonest = self._scheduled_delay(leaf, verdict)
        if verdict.retry_after is not None and verdict.retry_after > soonest:
            wait = soonest = max(wait, verdict.retry_after)
        if handshakes := leaf.pacing.last_attempt.aborted_handshakes:
            wait = soonest = max(wait, schedule.aborted_wait(handshakes))
            longest = max(longest, schedule.MIN_ABORTED_SECONDS)
        return min(wait, longest), min(soonest, longest)

    def _scheduled_delay(self, leaf: Leaf, verdict: Verdict) -> tuple[float, float]:
        """Return the two delays of `_delay` according to the schedule alone."""
        waited = leaf.checked - self._begun
        min_interval = leaf.plan.target.scheme.min_interval
        has_reached = _has_reached_server(leaf, verdict)
        if has_reached:
            min_delay = schedule.min_server_delay(min_interval)
        else:
            min_delay = schedule.MIN_UNREACHED_DELAY_SECONDS
        name_is_missing = verdict.cause == Cause.NAME_NOT_FOUND and not has_reached
        wait = schedule.next_wait(
            waited, leaf.attempts, min_delay, self._draw, name_is_missing=name_is_missing
        )
        if verdict.cause == Cause.STARTING and leaf.pacing.opened is not None:
            wait = max(min_interval, schedule.just_opened(wait, leaf.checked - leaf.pacing.opened))
            min_delay = min(min_delay, wait)
        if has_reached and not leaf.needs_more_successes:
            attempt = leaf.pacing.last_attempt
            wait = schedule.sparing(wait, attempt.connections, attempt.seconds)
        # With many targets, each is probed less often.
        share = min(schedule.ceiling(waited), DELAY_PER_TARGET_SECONDS * self._tree.unsettled)
        wait = max(wait, share)
        return wait, max(min_delay, wait * (1 - schedule.JITTER))

    def _can_afford_polls(self, leaf: Leaf) -> bool:
        if not self._polls or self._workers.shortage:
            return False
        if leaf.checked - self._begun >= schedule.STEADY_SECONDS:
            return False
        # Assume that all other targets have as many closed ports as this one.
        ports = leaf.pacing.last_attempt.closed_ports * self._tree.unsettled
        return 0 < ports <= MAX_POLLED_PORTS

    def confirm(self, now: float) -> bool:
        """Return True once everything is ready, and was so a moment ago.

        This plans the attempts of the `Confirmation`. Call it until it returns True.
        """
        for leaf in self.confirmation.advance(now):
            if not leaf.running:
                self.probe_at(leaf, now)
        return self.confirmation.is_complete

    def close(self) -> None:
        """Close the connections that attempts left open.

        An attempt that still runs closes its connection when it ends.
        """
        for session in self._sessions.values():
            session.close()


def _account(leaf: Leaf) -> object:
    """Return a key that is equal for the leaves that log in to one account."""
    target = leaf.plan.target
    return (target.scheme.name, target.hosts, target.login_user) if target.login_user else leaf


def _is_waiver_due(leaf: Leaf) -> bool:
    """Return True if the time of a waiver has ended since the last verdict."""
    return leaf.waiver is not None and leaf.checked < leaf.skip_time <= clock.monotonic()


def _has_reached_server(leaf: Leaf, verdict: Verdict) -> bool:
    """Return True if the last attempt may have made a server work."""
    if leaf.pacing.last_attempt.connections:
        # The verdict may be about another host that the server has listed, as Kafka's brokers do.
        return True
    # The gate does not see the connections of a program, a driver or another package's scheme.
    return verdict.cause not in (*NOT_REACHED, Cause.NAME_NOT_FOUND)


def _can_retry_login_soon(leaf: Leaf, verdict: Verdict) -> bool:
    """Return True if the refusals of a login are harmless, and have begun only recently."""
    refused_for = leaf.checked - leaf.pacing.refused_since
    return verdict.locks_no_account and refused_for < schedule.LATE_USER_SECONDS


def _min_interval(leaf: Leaf, verdict: Verdict) -> float:
    """Return the shortest interval that the user can choose after this verdict."""
    if _has_reached_server(leaf, verdict):
        return max(schedule.MIN_INTERVAL_SECONDS, leaf.plan.target.scheme.min_interval)
    return schedule.MIN_INTERVAL_SECONDS


def _waits_for_port(leaf: Leaf, verdict: Verdict) -> bool:
    """Return True if a leaf only waits for a closed port to open."""
    if verdict.cause != Cause.REFUSED or verdict.retry_after is not None:
        return False
    return leaf.plan.must_be_ready and leaf.plan.target.scheme.watch is None


def _late_verdict(leaf: Leaf) -> Verdict:
    """Return the verdict on a leaf whose attempt does not end."""
    scheme = leaf.plan.target.scheme.name
    seen = "the attempt is still running after its timeout"
    if scheme in schemes.BUILT_IN:
        # Only a file system can hang here, so this is the same problem as a file that cannot be
        # read.
        hint = "check that the volumes or mounts that contain the target's files are responding"
        return Verdict(Cause.LOCAL, seen, hint)
    # The probe may still wait for its server. Like every defect of a probe, this is inconclusive.
    hint = f"the probe of {scheme}:// may ignore attempt.deadline; report this to its authors"
    return Verdict(Cause.LOCAL, seen, hint, inconclusive=True)
