"""Look at a release until it is up, a cause lasts, or the time is over."""

import math
import time
from collections.abc import Collection
from contextlib import suppress
from dataclasses import dataclass
from enum import StrEnum
from typing import Protocol

from service_precheck.core.errors import UsageError
from service_precheck.stack.inputs.api import Api
from service_precheck.stack.model.api.meta import Reference
from service_precheck.stack.why.answer.answer import Answer
from service_precheck.system import clock

from .changes import Changes
from .decision import Decision, Memory, decide
from .evidence import evidence_in, is_past_deadline
from .keeper import Keeper
from .look import Look, at_failure
from .looker import Looker
from .release import Deployer, Release, Stage, UnfollowableError
from .states.status import State
from .versions import absent

DEFAULT_TIMEOUT_SECONDS = 600
# Without changes, we pause this many seconds for each request of the last look, or for each second
# of its CPU time. A minute then has about 40 requests. After a change, the pause is shorter.
IDLE_PAUSE_PER_REQUEST = 1.5
IDLE_PAUSE_PER_CPU_SECOND = 40
BUSY_SHARE = 0.15
MIN_PAUSE_SECONDS = 2
MAX_PAUSE_SECONDS = 60
_TICK_SECONDS = 0.25
# Flux and Argo CD change a status several times in a row. We look at most this often for that.
_ADVANCE_SECONDS = 1


class Ending(StrEnum):
    """Why the wait has ended."""

    UP = "up"
    LASTING_CAUSE = "lasting-cause"
    PROGRESS_DEADLINE = "progress-deadline"
    TIMEOUT = "timeout"
    HELM_FAILED = "helm-failed"
    INTERRUPTED = "interrupted"
    REPLACED = "replaced"
    UNKNOWN = "unknown"

    @property
    def exit_status(self) -> int:
        """0 for success, 1 if a script may roll the release back, and 2 without a verdict."""
        if self in (Ending.REPLACED, Ending.UNKNOWN):
            return UsageError.exit_status
        return int(self is not Ending.UP)


@dataclass(frozen=True)
class Result:
    """The end of the wait after some `seconds`, with the last look and the causes, if any."""

    ending: Ending
    seconds: float
    look: Look | None = None
    answer: Answer | None = None


class Progress(Protocol):
    """Shows the wait. All times are in seconds since its start, and may be infinite."""

    def update(self, elapsed: float, look: Look) -> None:
        """Show the state of a release."""

    def expect(self, stop: float, timeout: float) -> None:
        """Note when a cause will have lasted unless something changes, and the timeout."""

    def fail(self, elapsed: float, error: UsageError) -> None:
        """Show that a look has failed."""

    def tick(self, elapsed: float) -> None:
        """Show that time has passed."""


class Follower:
    """Follows one release. Without a `timeout`, the default begins when the deployer has ended."""

    def __init__(
        self,
        api: Api,
        deployer: Deployer,
        progress: Progress,
        *,
        timeout: float | None,
        grace: float,
        logs: bool,
    ) -> None:
        self._api = api
        self._deployer = deployer
        self._progress = progress
        self._timeout = math.inf if timeout is None else timeout
        self._grace = grace
        self._keeper = Keeper(api, logs=logs)
        self._changes = Changes(api, self._keeper)
        self._looker = Looker(self._keeper, logs=logs)
        self._began = clock.monotonic()
        self._began_in_cluster = api.now()
        self._memory = Memory()
        self._last: Look | None = None
        # The seconds until the next look that a decision needs.
        self._due = math.inf
        self._was_undoing = False

    @property
    def _elapsed(self) -> float:
        return clock.monotonic() - self._began

    def follow(self) -> Result:
        """Block until the wait ends. Raises UsageError if the first or the last look fails."""
        while True:
            requests, cpu_time = self._api.count, time.process_time()
            is_working = self._deployer.is_working()
            if not is_working and self._timeout == math.inf:
                self._timeout = self._elapsed + DEFAULT_TIMEOUT_SECONDS
            self._due = math.inf
            try:
                if result := self._round(self._changes.clear()):
                    return result
            except UnfollowableError:
                raise
            except UsageError as error:
                # An API server that is away for a while is not a verdict on the release.
                if not is_working and (self._elapsed >= self._timeout or not self._last):
                    raise
                self._progress.fail(self._elapsed, error)
            idle_pause = max(
                IDLE_PAUSE_PER_REQUEST * (self._api.count - requests + self._deployer.requests),
                IDLE_PAUSE_PER_CPU_SECOND * (time.process_time() - cpu_time),
                MIN_PAUSE_SECONDS,
            )
            self._pause(min(idle_pause, MAX_PAUSE_SECONDS), is_working=is_working)

    def _round(self, changed: Collection[str]) -> Result | None:
        is_last = self._elapsed >= self._timeout
        self._api.begin_round(self._began + self._timeout)
        release = self._deployer.release(self._keeper)
        match release.stage:
            case Stage.INTERRUPTED:
                return self._result(Ending.INTERRUPTED)
            case Stage.UNDOING | Stage.FAILED:
                return self._after_failure(release)
            case Stage.PREPARING:
                # The first hook may be quick.
                self._due = max(self._elapsed / 10, 0.5)
                return self._result(Ending.TIMEOUT) if is_last else None
            case Stage.REPLACED:
                return self._result(Ending.REPLACED)
        self._changes.watch(release)
        look = self._look(release, changed)
        if self._last is None or is_last:
            _check_existence(look, is_last=is_last)
        self._last, self._was_undoing = look, False
        self._progress.update(self._elapsed, look)
        self._memory, decision = decide(self._memory, evidence_in(look), self._grace)
        if ending := self._ending(look, decision, is_last=is_last):
            return self._result(ending)
        now = self._api.now()
        self._due = min(decision.next_look, look.up_at) - now
        self._progress.expect(self._elapsed + decision.stops_at - now, self._timeout)
        return None

    def _look(self, release: Release, changed: Collection[str]) -> Look:
        """Return a look. A commit may span many namespaces, so only the last reads all again."""
        if release.revision and self._last and (kept := self._last.settled(release, changed)):
            look = self._looker.look(release, kept)
            if look.down:
                return look
        return self._looker.look(release)

    def _ending(self, look: Look, decision: Decision, *, is_last: bool) -> Ending | None:
        if look.replacement:
            return Ending.REPLACED
        if not look.down and look.release.stage is Stage.DONE:
            states = (look.statuses[item].state for item in look.statuses if item.kind == "job")
            return Ending.UNKNOWN if State.UNKNOWN in states else Ending.UP
        if decision.is_lasting:
            return Ending.LASTING_CAUSE
        if look.hooks and look.release.has_own_deployer:
            # Only a lasting cause interrupts a hook. Helm has its own timeout.
            return None
        if is_past_deadline(look, self._began_in_cluster):
            return Ending.PROGRESS_DEADLINE
        return Ending.TIMEOUT if is_last else None

    def _after_failure(self, release: Release) -> Result | None:
        """Look once more, because a hook may have just failed. Later, a rollback would mislead."""
        if not release.members:
            self._last = None
        elif not self._was_undoing:
            self._was_undoing = True
            with suppress(UsageError):
                self._last = at_failure(self._last, self._looker.look(release))
                self._progress.update(self._elapsed, self._last)
        return self._result(Ending.HELM_FAILED) if release.stage is Stage.FAILED else None

    def _result(self, ending: Ending) -> Result:
        seconds, look = self._elapsed, self._last
        if look and look.explanations and ending is not Ending.REPLACED:
            return Result(ending, seconds, look, look.answer())
        return Result(ending, seconds, look)

    def _pause(self, idle_pause: float, *, is_working: bool) -> None:
        """Wait until the next look."""
        start = self._elapsed
        end = min(start + idle_pause, start + max(self._due, _TICK_SECONDS))
        if start < self._timeout or not is_working:
            end = min(end, self._timeout)
        busy_end = start + max(BUSY_SHARE * idle_pause, MIN_PAUSE_SECONDS)
        while (now := self._elapsed) < end and not self._changes.is_urgent:
            if self._changes.has_advanced and now >= start + _ADVANCE_SECONDS:
                return
            if self._changes.is_any and now >= busy_end:
                return
            if is_working != self._deployer.is_working():
                return
            clock.sleep(min(_TICK_SECONDS, end - now))
            self._progress.tick(self._elapsed)


def _check_existence(look: Look, *, is_last: bool) -> None:
    """Raise UsageError if a file's objects are all absent, or if one still is at the timeout."""
    readable = [item for item in look.statuses.values() if item.state is not State.UNKNOWN]
    missing = [
        status.resource
        for status in readable
        if status.state is State.NOT_APPLIED and isinstance(status.resource, Reference)
    ]
    if missing and not look.release.has_own_deployer and (is_last or len(missing) == len(readable)):
        first = next((item for item in missing if item in look.release.workloads), missing[0])
        raise absent(first, (item.reference for item in look.cluster.stack.workloads))
