"""The gate: waits until all dependencies are ready, confirms that they still are, and opens.

One loop in the main thread starts the attempts that are due, takes their verdicts, and judges the
tree. While some leaves are not ready, the gate does not probe the ready ones again. So before it
opens, it probes each leaf whose last verdict is older than a second.

A process keeps its variables for as long as it runs, so a gate would never notice that somebody has
corrected a Secret. An application without a gate does, because it crashes, and the kubelet starts
it with fresh variables. So a gate that `is_restarted` exits once a server has refused a password
from its variables for two minutes, or has required one that these variables lack. An address may be
wrong, too, so it also exits if a server from its variables has not worked for ten minutes. It never
does so for a target with a timeout, which would then start again, and never expire.

In any other pod, an exit may use up one of a Job's retries. So that gate exits only after ten
minutes of unbroken refusals. An application without a gate would have used up all retries by then.
"""

import os
from collections.abc import Callable, Iterator

from service_precheck.core.causes import PASSWORD_CAUSES, Cause
from service_precheck.core.verdict import Verdict
from service_precheck.net.attempt import Shared
from service_precheck.system import cleanup, clock, signals
from service_precheck.targets.groups import AUTO, Group, settings_used
from service_precheck.targets.target import Target

from .changes import ChangeFilter
from .prober import FOREVER, Prober
from .reports import Report
from .state import ExitStatus, GateSettings, Outcome, State
from .tree import Leaf, Node, Tree, can_pass, reported, upwards, walk
from .workers import Workers

# If the loop wakes up this many seconds late, the process was suspended. Each target then gets one
# more attempt before its deadline counts.
SUSPENDED_SECONDS = 1.0
# If the first attempt on a target is about to end at a deadline, wait up to this many seconds
# longer.
GRACE_SECONDS = 0.1
# The gate gives this many seconds to the first attempts on optional targets. A healthy port that
# sends nothing needs `stream.SETTLE_SECONDS`, besides the time to connect.
OPTIONAL_GRACE_SECONDS = 0.2
# If a long pause would reach a deadline, make a last attempt this many seconds before the deadline.
# No pause becomes shorter than this.
LAST_ATTEMPT_SECONDS = 1.0
# The loop never sleeps for longer than this many seconds, even if nothing happens.
MAX_SLEEP_SECONDS = 60.0
# If somebody can open the gate by hand, the loop asks this often whether they have.
REASON_POLL_SECONDS = 1.0
# A server may refuse a password from variables for this many seconds before the gate restarts.
RESTART_SECONDS = 120.0
# The same for any other failure. The kubelet forgets its back-off after a run of ten minutes.
LATE_RESTART_SECONDS = 630.0
# These causes show that the address and the login are right.
_AFTER_LOGIN = (Cause.MIGRATION_PENDING, Cause.MIGRATION_FAILED, Cause.MISSING_OBJECT)


class Gate:
    """One wait. Call `run` once.

    If a defect in a probe ends an attempt, the gate passes the exception to `on_defect`, once for
    each defect. The verdict on the target describes the defect, and the gate keeps waiting. If the
    first attempt on a target fails, `advise` may return a note about the target. As soon as
    `reason_to_open` returns a text, the gate opens, whatever the targets' states are.
    """

    def __init__(
        self,
        root: Group,
        settings: GateSettings,
        *reports: Report,
        workers: Workers | None = None,
        shared: Shared | None = None,
        on_defect: Callable[[BaseException], None] | None = None,
        advise: Callable[[Target], str] | None = None,
        reason_to_open: Callable[[], str] | None = None,
    ) -> None:
        self._advise = advise
        self._notes = [*((AUTO, note) for note in root.notes), *settings_used(root)]
        self._reason_to_open = reason_to_open
        self.settings = settings
        self.begun = clock.monotonic()
        self._reports = reports
        self._tree = Tree(root, self.begun, once=settings.once, allows_skipping=not settings.once)
        self._changes = ChangeFilter(self._tree)
        self._workers = workers or Workers()
        self._prober = Prober(
            self._tree,
            self.begun,
            interval=settings.interval,
            once=settings.once,
            polls=True,
            workers=self._workers,
            shared=shared or Shared(precedes_login=settings.precedes_application),
            on_defect=on_defect,
            on_note=self._log_note,
        )
        timeout = FOREVER if settings.timeout is None else settings.timeout
        self._deadlines = Deadlines(self._tree, self.begun + timeout)
        self._cancelled = False
        # Until this time, the gate stays closed while an optional target has no verdict, so that it
        # can report one.
        self._optional_deadline = self.begun
        if any(node.plan.optional for node in self._tree.members):
            self._optional_deadline += OPTIONAL_GRACE_SECONDS
        # The number of failures when the gate last checked whether it can still open.
        self._judged = 0
        # For each leaf whose last verdict has one of PASSWORD_CAUSES, since when that has been so.
        self._rejected_since: dict[Leaf, float] = {}
        self._needs_restart = False

    def waited(self) -> float:
        """Return the seconds since the gate began."""
        return clock.monotonic() - self.begun

    def states(self) -> tuple[State, ...]:
        """Return the state of each dependency, in the order given."""
        return self._tree.states()

    def cancel(self) -> None:
        """Give up soon, as if time had run out. Any thread may call this."""
        self._cancelled = True
        self._workers.wake()

    def run(self) -> Outcome:
        """Wait until the gate opens, fails or gives up, and return the outcome.

        If a dependency fails, or its probe has a defect, this raises no exception. Any exception is
        a defect in the engine.
        """
        for report in self._reports:
            report.begin(self)
        # Reap children only in the gate's own process. A program that uses the library has other
        # children, which it must reap itself.
        reaping = os.getpid() == 1 and signals.owns_children
        for name, note in self._notes:
            self._log_note(name, note)
        for leaf in self._tree.leaves:
            for note in leaf.plan.target.notes:
                self._log_note(reported(leaf).plan.name, note)
            self._prober.probe_at(leaf, self.begun)
        sleeping_until = FOREVER
        while True:
            now = clock.monotonic()
            was_suspended = now - sleeping_until > SUSPENDED_SECONDS
            if was_suspended and self._deadlines.postpone(sleeping_until, now):
                self._retry_all(now)
            reason = self._reason_to_open() if self._reason_to_open else ""
            status = ExitStatus.OPEN if reason else self._judge(now)
            if status is not None:
                break
            for leaf in self._prober.due(now):
                self._consider(leaf)
            if self._workers.shortage and self._tree.unchecked:
                self._explain_shortage()
            self._report_progress(now)
            sleeping_until = self._next_event(now)
            news = self._prober.take(sleeping_until - clock.monotonic())
            if news is not None:
                self._note(*news)
            if self._workers.runs_inline:
                # Without threads, `take` makes the attempts itself and returns late. This does not
                # mean that the process was suspended.
                sleeping_until = FOREVER
            if reaping:
                cleanup.reap_orphans()
        outcome = Outcome(status, self.waited(), self.states(), opened_by_hand=reason)
        self._prober.close()
        for report in self._reports:
            report.end(outcome)
        return outcome

    def _next_event(self, now: float) -> float:
        """Return the time at which the loop must run again, even if no verdict arrives."""
        times = (
            now + (REASON_POLL_SECONDS if self._reason_to_open else MAX_SLEEP_SECONDS),
            *(report.wake for report in self._reports),
            self._changes.next_lasting,
            self._prober.next_due,
            self._deadlines.next,
            self._optional_deadline if self._optional_deadline > now else FOREVER,
        )
        # If a deadline has passed, the loop is only waiting for a first verdict, for at most
        # GRACE_SECONDS seconds.
        return min(at if at > now else at + GRACE_SECONDS for at in times)

    def _retry_all(self, now: float) -> None:
        for leaf in self._tree.leaves:
            if not leaf.settled and not leaf.running:
                self._prober.probe_at(leaf, now)

    def _consider(self, leaf: Leaf) -> None:
        """Start an attempt on a leaf that is due, unless it needs no more attempts."""
        if leaf.expired:
            return
        if leaf.settled and leaf not in self._prober.confirmation.pending:
            return
        # The first attempt ends at the timeout at the latest, so that the gate can report its
        # result.
        deadline = FOREVER
        if leaf.verdict is None:
            deadline = min(self._deadlines.end, leaf.deadline or FOREVER)
        self._prober.start(leaf, deadline)

    def _explain_shortage(self) -> None:
        """Report the targets whose first attempt has to wait for a free thread."""
        for leaf in self._prober.waiting():
            if leaf.verdict is None:
                leaf.verdict = Verdict(
                    Cause.LOCAL, f"waiting for a free thread: {self._workers.shortage}"
                )
                self._report_changes(leaf)

    def _note(self, leaf: Leaf, verdict: Verdict) -> None:
        """Record a verdict, plan the next attempt, and report what changed."""
        verdict = self._with_finality(leaf, verdict)
        failed_first = leaf.verdict is None and not verdict.ready
        if failed_first and self._advise and (note := self._advise(leaf.plan.target)):
            self._log_note(leaf.plan.name, note)
        if self._is_lost(leaf, verdict):
            seen = f"was ready, then lost: {verdict.seen}"
            self._tree.note(leaf, verdict.replace(cause=Cause.LOST, seen=seen))
        else:
            self._tree.note(leaf, verdict)
        if verdict.cause == Cause.OVERLOADED:
            # An overloaded server gets the whole pause that it requires.
            longest = FOREVER
        else:
            longest = self._deadlines.longest_pause(leaf)
        interval = leaf.plan.interval or self.settings.interval
        self._prober.retry(leaf, verdict, longest=longest, interval=interval)
        if verdict.cause in PASSWORD_CAUSES:
            self._rejected_since.setdefault(leaf, leaf.checked)
        else:
            self._rejected_since.pop(leaf, None)
        self._needs_restart |= self._may_have_old_variables(leaf, verdict)
        for report in self._reports:
            if report.verbose:
                report.attempted(self._tree.state(reported(leaf)))
        self._report_changes(leaf)

    def _may_have_old_variables(self, leaf: Leaf, verdict: Verdict) -> bool:
        """Return True if a leaf blocks the gate for ever, unless its variables have changed."""
        is_restarted = self.settings.is_restarted
        if not (is_restarted or self.settings.is_in_pod) or self.settings.timeout is not None:
            return False
        target = leaf.plan.target
        rejected_for = leaf.checked - self._rejected_since.get(leaf, leaf.checked)
        patience = RESTART_SECONDS if is_restarted else LATE_RESTART_SECONDS
        is_rejected = target.has_password_from_variable and rejected_for >= patience
        has_settings = target.found_in or target.settings
        is_unproven = not (leaf.has_worked or leaf.waiver or verdict.cause in _AFTER_LOGIN)
        is_late = is_restarted and leaf.checked - self.begun >= LATE_RESTART_SECONDS
        if not (is_rejected or (has_settings and is_unproven and is_late)):
            return False
        if leaf.plan.optional or not leaf.plan.must_be_ready:
            return False
        return all(node.blocks and node.deadline is None for node in upwards(leaf))

    def _with_finality(self, leaf: Leaf, verdict: Verdict) -> Verdict:
        """Apply the options that decide whether a failure is final."""
        if verdict.cause == Cause.AUTH_REFUSED and leaf.plan.refusal_is_final:
            verdict = verdict.replace(final=True)
        if self.settings.keep_waiting and verdict.final and not verdict.ready:
            verdict = verdict.replace(final=False)
        return verdict

    def _is_lost(self, leaf: Leaf, verdict: Verdict) -> bool:
        """Return True if a ready target fails the last check, but may come back."""
        if verdict.ready or verdict.final:
            return False
        return self._prober.confirmation.is_active and leaf.plan.must_be_ready and leaf.ready

    def _report_changes(self, node: Node) -> None:
        for state in self._changes.news(node):
            for report in self._reports:
                report.changed(state)

    def _report_progress(self, now: float) -> None:
        for state in self._changes.lasting(now):
            for report in self._reports:
                report.lasted(state)
        for report in self._reports:
            if report.wake <= now:
                report.tick(now)

    def _log_note(self, name: str, text: str) -> None:
        for report in self._reports:
            report.noted(name, text)

    def _judge(self, now: float) -> ExitStatus | None:
        """Return the exit status, or None if the gate has to keep waiting."""
        tree = self._tree
        if self._cancelled:
            return ExitStatus.TIMED_OUT
        if self.settings.once and tree.unchecked:
            return None
        for node in self._deadlines.passed(now):
            tree.expire(node)
            for inner in walk(node):
                self._report_changes(inner)
        awaits_optional = now < self._optional_deadline and tree.unchecked > 0
        if self._prober.confirm(now) and not awaits_optional:
            return ExitStatus.OPEN
        if tree.failures > self._judged:
            self._judged = tree.failures
            if not can_pass(tree.root):
                return self._failure_status()
        if self._needs_restart:
            return ExitStatus.RESTART
        if now >= self._deadlines.end:
            return None if self._deadlines.in_grace(now) else ExitStatus.TIMED_OUT
        return ExitStatus.FAILED if self.settings.once else None

    def _failure_status(self) -> ExitStatus:
        """Return the exit status of a gate that can no longer open."""
        if can_pass(self._tree.root, ignore_deadline=True):
            return ExitStatus.TIMED_OUT
        return ExitStatus.FAILED


class Deadlines:
    """The timeout of the whole gate, and the timeouts of single targets and groups."""

    def __init__(self, tree: Tree, end: float) -> None:
        self.end = end
        self._tree = tree
        # Sorted so that the next deadline is last. With equal deadlines, members pass before their
        # group, because skipping them may save it.
        self._pending = [node for node in tree.nodes() if node.deadline is not None]
        self._pending.reverse()
        self._pending.sort(key=_deadline, reverse=True)
        self._passed: list[Node] = []
        self._postponed = False

    @property
    def next(self) -> float:
        """The `monotonic()` time of the next deadline."""
        if not self._pending:
            return self.end
        return min(self.end, _deadline(self._pending[-1]))

    def longest_pause(self, leaf: Leaf) -> float:
        """Return the longest pause that leaves time for a last attempt before a deadline."""
        deadlines = [node.deadline for node in upwards(leaf) if node.deadline is not None]
        longest = FOREVER
        for deadline in (self.end, *deadlines):
            pause = deadline - LAST_ATTEMPT_SECONDS - leaf.checked
            if pause >= LAST_ATTEMPT_SECONDS:
                longest = min(longest, pause)
        return longest

    def postpone(self, planned: float, now: float) -> bool:
        """Postpone the deadlines that passed while the process was suspended.

        `planned` is the time at which the process should have woken up. The new deadlines leave
        time for one more attempt. A gate postpones deadlines only once. Returns True if it has done
        so now.
        """
        if self._postponed:
            return False
        later = now + max((leaf.plan.longest_attempt for leaf in self._tree.leaves), default=0.0)
        if planned <= self.end <= now:
            self.end = later
            self._postponed = True
        for node in self._pending:
            if planned <= _deadline(node) <= now:
                node.deadline = later
                self._postponed = True
        self._pending.sort(key=_deadline, reverse=True)
        return self._postponed

    def passed(self, now: float) -> Iterator[Node]:
        """Yield each node that its deadline now fails, or makes overdue."""
        while self._pending and _deadline(self._pending[-1]) <= now:
            node = self._pending[-1]
            if now < _deadline(node) + GRACE_SECONDS and _awaits_first_verdict(node):
                break
            self._passed.append(self._pending.pop())
        for node in self._passed:
            if node.blocks and not node.expired:
                yield node

    def in_grace(self, now: float) -> bool:
        """Return True just after the gate's timeout, if a first attempt is about to end."""
        return now < self.end + GRACE_SECONDS and any(map(_awaits_first_verdict, self._tree.leaves))


def _deadline(node: Node) -> float:
    assert node.deadline is not None
    return node.deadline


def _awaits_first_verdict(node: Node) -> bool:
    return isinstance(node, Leaf) and node.running and node.verdict is None
