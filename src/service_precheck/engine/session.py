"""The side of the probing threads: one attempt on a target, and the state for the next one.

A thread never sees the tree. `Prober.start` hands it the target's session with an `AttemptOrder`.
`Prober.take` receives the verdict, and copies the session's `AttemptSummary` to the leaf. A target
has at most one attempt in flight, so a session needs no lock.
"""

import math
from collections.abc import Callable
from errno import EMFILE, ENFILE
from typing import NamedTuple

from service_precheck.core.causes import Cause
from service_precheck.core.errors import SHORTAGES, NotReady
from service_precheck.core.secrets import Secrets, printable
from service_precheck.core.verdict import Verdict
from service_precheck.net.attempt import Attempt, Kept, Shared
from service_precheck.net.port_poll import PortPoller, PortPolls
from service_precheck.probing import login_fallback
from service_precheck.system import clock
from service_precheck.system.files import file_version
from service_precheck.targets import schemes
from service_precheck.targets.handshakes import aborted_handshake_hint
from service_precheck.targets.target import NOBODY, Target

from .plan import LeafPlan

# The result of an attempt that made no probe, for example because it is too early to retry a
# refused login.
TOO_EARLY = object()
# The result of a watch that the server does not allow. It says nothing about the target.
CANNOT_WATCH = object()
# Do not repeat the last MAX_NOTES notes of a target in the log.
MAX_NOTES = 64


class AttemptOrder(NamedTuple):
    """The loop's instructions for one attempt or watch. Times are `monotonic()` times."""

    # An attempt ends at this time at the latest. A watch ignores it.
    deadline: float
    # The time from which the last verdict dates.
    checked: float
    # Before this time, do not retry a refused login with the same credentials.
    refused_until: float
    # If set, first poll the closed ports.
    polls: PortPolls | None


class AttemptSummary(NamedTuple):
    """The facts about the last attempt that the loop needs besides the verdict."""

    # The version of the target's credential files.
    credentials: object = None
    seconds: float = 0.0
    # How many attempts in a row have aborted a handshake that the server counts against a limit.
    aborted_handshakes: int = 0
    # The most connections that one server has accepted.
    connections: int = 0
    # How many ports have refused the attempt, if it reached no server.
    closed_ports: int = 0
    # The address to which the attempt has resolved the target's first host.
    ip: str = ""


class ProbeSession:
    """The attempts on one target. Only the thread of the current attempt changes a session.

    Meanwhile, the loop may call `close`, and read the immutable values in `start` and `summary`.
    `is_abandoned` returns True once nobody needs a verdict. `on_note` receives a name and a note.
    """

    def __init__(
        self,
        plan: LeafPlan,
        shared: Shared,
        is_abandoned: Callable[[], bool],
        on_note: Callable[[str, str], None],
    ) -> None:
        self._plan = plan
        self._shared = shared
        self._is_abandoned = is_abandoned
        self._on_note = on_note
        # The last order whose attempt has begun, and the time at which it began.
        self.start: tuple[AttemptOrder | None, float] = (None, math.inf)
        self.summary = AttemptSummary()
        # A watch ends if the server does not allow it. From then on, the target needs probes.
        self.can_watch = plan.target.scheme.watch is not None
        # The secrets of the target that the last attempt has used.
        self.secrets = Secrets(plan.target.secrets, plan.text)
        # Each attempt inherits these four. See `Attempt`.
        self._kept: Kept | None = None
        self._lifetime = 0.0
        self._states: dict[type, object] = {}
        self._poller = PortPoller()
        self._aborted_handshakes = 0
        # The last notes that attempts have written to the log.
        self._notes: tuple[str, ...] = ()
        self._closed = False

    def probe(self, order: AttemptOrder) -> object:
        """Make one attempt. Return its verdict, or TOO_EARLY. Any exception is a defect."""
        target = self._plan.target

        def probe_once(attempt: Attempt) -> Verdict:
            attempt.deadline = min(attempt.deadline, order.deadline)
            return probe(target, attempt)

        if order.polls is None:
            return self._attempt(order, probe_once)
        try:
            self._poller.poll(order.polls, lambda: self._closed)
            if self._closed:
                return TOO_EARLY
            return self._attempt(order, probe_once)
        finally:
            self._poller.discard_results()

    def watch(
        self, order: AttemptOrder, report: Callable[[object], None], *, stops_at_final: bool
    ) -> object:
        """Run a watch, and report each verdict but the last one.

        Return as `probe` does, or CANNOT_WATCH.
        """
        target = self._plan.target
        may_stop = stops_at_final and self._plan.must_be_ready

        def report_all(attempt: Attempt) -> Verdict:
            assert target.scheme.watch is not None
            attempt.cancelled = self._is_abandoned
            for verdict in target.scheme.watch(target, attempt):
                if may_stop and verdict.final and verdict.ready:
                    return verdict
                report(verdict)
            self.can_watch = False
            return Verdict(Cause.CLOSED_EARLY, "the watch ended", inconclusive=True)

        result = self._attempt(order, report_all)
        return result if self.can_watch else CANNOT_WATCH

    def close(self) -> None:
        """Close the connection that the last attempt left open. Any thread may call this.

        An attempt that still runs closes its connection when it ends.
        """
        self._closed = True
        kept, self._kept = self._kept, None
        if kept is not None:
            kept.close()

    def _attempt(self, order: AttemptOrder, probe: Callable[[Attempt], Verdict]) -> object:
        self._poller.closed.clear()
        self.start = (order, clock.monotonic())
        # Get the version of the credential files before the attempt reads them. If a file changes
        # in between, the next check notices the change.
        credentials = credentials_version(self._plan)
        if credentials != self.summary.credentials:
            # A watch reports verdicts long before it ends, so the loop needs this now.
            self.summary = self.summary._replace(credentials=credentials)
        elif clock.monotonic() < order.refused_until:
            return TOO_EARLY
        attempt = self._prepare(order)
        try:
            return self._run(probe, attempt)
        finally:
            self._finish(attempt)

    def _prepare(self, order: AttemptOrder) -> Attempt:
        attempt = Attempt(clock.monotonic() + self._plan.attempt_timeout, self._shared)
        attempt.kept = self._kept
        attempt.lifetime = self._lifetime
        attempt.states = self._states
        attempt.poller = self._poller
        attempt.sends_credentials = self._plan.target.has_credentials
        attempt.note = self._note
        attempt.is_abandoned = self._is_abandoned
        if self._plan.must_be_ready:
            # Only a new look-up proves that a target is gone.
            attempt.since = order.checked
            attempt.reuses_addresses = True
        if self._kept is None:
            # A connection that is still open may repeat the secrets of earlier attempts.
            self.secrets.forget()
        return attempt

    def _run(self, probe: Callable[[Attempt], Verdict], attempt: Attempt) -> Verdict:
        """Return the verdict of a probe. Expected errors become verdicts, too."""
        try:
            with self.secrets:
                return self._count_aborted_handshake(attempt, probe(attempt))
        except NotReady as error:
            verdict = self._count_aborted_handshake(attempt, error.verdict)
            if attempt.accepted and verdict.cause in NOBODY:
                # One server of the target refused, but another one accepted. So it is not gone.
                return verdict.replace(inconclusive=True)
            return verdict
        except ImportError as error:
            scheme = self._plan.target.scheme.name
            if scheme in schemes.BUILT_IN:
                raise
            return Verdict(
                Cause.LOCAL, f"{scheme}:// needs a module that is not installed: {error}"
            )
        except MemoryError:
            return Verdict(Cause.LOCAL, "there is not enough memory for an attempt", shortage=True)
        except OSError as error:
            if error.errno not in SHORTAGES:
                raise
            lacks_descriptor = error.errno in (EMFILE, ENFILE)
            lacking = "no free file descriptor" if lacks_descriptor else "not enough memory"
            return Verdict(Cause.LOCAL, f"there is {lacking} for an attempt", shortage=True)

    def _finish(self, attempt: Attempt) -> None:
        self._kept = attempt.kept
        self._lifetime = attempt.lifetime
        if attempt.accepted:
            self._poller.closed.clear()
        self.summary = AttemptSummary(
            credentials=self.summary.credentials,
            seconds=clock.monotonic() - attempt.started,
            aborted_handshakes=self._aborted_handshakes,
            connections=max(map(attempt.accepted.count, attempt.accepted), default=0),
            closed_ports=len(self._poller.closed),
            ip=attempt.resolved.get(self._plan.target.host, ""),
        )
        if self._closed:
            self.close()

    def _count_aborted_handshake(self, attempt: Attempt, verdict: Verdict) -> Verdict:
        """Count the attempt if it has aborted a handshake, and add advice to its verdict."""
        plan = self._plan
        hint = aborted_handshake_hint(plan.target, attempt.greetings)
        if not hint:
            self._aborted_handshakes = 0
            return verdict
        self._aborted_handshakes += 1
        is_done = verdict.ready and plan.must_be_ready and plan.needed_successes == 1
        if is_done and self._aborted_handshakes < 3:
            # The gate needs one check of a port, and perhaps a second one before it opens.
            return verdict
        return verdict.replace(hint=hint)

    def _note(self, text: str) -> None:
        if text not in self._notes:
            self._notes = (*self._notes, text)[-MAX_NOTES:]
            self._on_note(self._plan.name, printable(text))


def probe(target: Target, attempt: Attempt) -> Verdict:
    """Make one attempt on a target. Raises NotReady."""
    return (target.procedure or login_fallback).probe(target, attempt)


def credentials_version(plan: LeafPlan) -> object:
    """Return a value that changes when a credential file of the target changes.

    This may take as long as the file system likes, so the loop must not call it.
    """
    return tuple(map(file_version, plan.credential_files))
