"""Look at a release until it is up, a cause lasts, or the time is over."""

import math
import time
from dataclasses import dataclass
from enum import StrEnum
from typing import Protocol

from service_precheck.core.errors import UsageError
from service_precheck.stack.inputs.api import Api
from service_precheck.stack.why.answer.answer import Answer
from service_precheck.system import clock

from .changes import Changes
from .decision import Decision, Memory, decide
from .evidence import evidence_in, is_past_deadline
from .look import Look, Looker
from .release import Release

# Without changes, we pause this many seconds for each request of the last look, or for each second
# of its CPU time. A minute then has about 40 requests. After a change, the pause is shorter.
IDLE_PAUSE_PER_REQUEST = 1.5
IDLE_PAUSE_PER_CPU_SECOND = 40
BUSY_SHARE = 0.15
MIN_PAUSE_SECONDS = 2
MAX_PAUSE_SECONDS = 60
_TICK_SECONDS = 0.25


class Ending(StrEnum):
    """Why the wait has ended."""

    UP = "up"
    LASTING_CAUSE = "lasting-cause"
    PROGRESS_DEADLINE = "progress-deadline"
    TIMEOUT = "timeout"


@dataclass(frozen=True)
class Result:
    """The end of the wait after some `seconds`. There is an answer unless the release is up."""

    ending: Ending
    seconds: float
    answer: Answer | None


class Progress(Protocol):
    """Shows the wait. `elapsed` is in seconds."""

    def update(self, elapsed: float, look: Look) -> None:
        """Show the state of a release that is not up."""

    def fail(self, elapsed: float, error: UsageError) -> None:
        """Show that a look has failed."""

    def tick(self, elapsed: float) -> None:
        """Show that time has passed."""


class Follower:
    """Follows one release. `timeout` and `grace` are in seconds."""

    def __init__(
        self,
        api: Api,
        release: Release,
        progress: Progress,
        *,
        timeout: float,
        grace: float,
        logs: bool,
    ) -> None:
        self._api = api
        self._progress = progress
        self._timeout = timeout
        self._changes = Changes(api, release)
        self._looker = Looker(api, release, self._changes.last_seen, logs=logs)
        self._grace = grace
        self._began = clock.monotonic()
        self._began_in_cluster = api.now()

    @property
    def _elapsed(self) -> float:
        return clock.monotonic() - self._began

    def follow(self) -> Result:
        """Block until the wait ends. Raises UsageError if the first or the last look fails."""
        look: Look | None = None
        memory = Memory()
        while True:
            requests, cpu_time = self._api.count, time.process_time()
            is_first, is_last = look is None, self._elapsed >= self._timeout
            due = math.inf
            try:
                self._changes.clear()
                self._api.begin_round(self._began + self._timeout)
                look = self._looker.look()
            except UsageError as error:
                # An API server that is away for a while is not a verdict on the release.
                if is_first or is_last:
                    raise
                self._progress.fail(self._elapsed, error)
            else:
                memory, decision = decide(memory, evidence_in(look), self._grace)
                if ending := self._ending(look, decision, is_last=is_last):
                    seconds = self._elapsed
                    return Result(ending, seconds, look.answer() if look.down else None)
                self._progress.update(self._elapsed, look)
                due = min(decision.next_look, look.up_at) - self._api.now()
            idle_pause = max(
                IDLE_PAUSE_PER_REQUEST * (self._api.count - requests),
                IDLE_PAUSE_PER_CPU_SECOND * (time.process_time() - cpu_time),
                MIN_PAUSE_SECONDS,
            )
            if is_first and look:
                self._changes.start(look.present)
            self._pause(min(idle_pause, MAX_PAUSE_SECONDS), due)

    def _ending(self, look: Look, decision: Decision, *, is_last: bool) -> Ending | None:
        if not look.down:
            return Ending.UP
        if decision.is_lasting:
            return Ending.LASTING_CAUSE
        if is_past_deadline(look, self._began_in_cluster):
            return Ending.PROGRESS_DEADLINE
        return Ending.TIMEOUT if is_last else None

    def _pause(self, idle_pause: float, due: float) -> None:
        """Wait until the next look. A decision may be `due` in fewer seconds."""
        start = self._elapsed
        end = min(start + idle_pause, start + max(due, _TICK_SECONDS), self._timeout)
        busy_end = start + max(BUSY_SHARE * idle_pause, MIN_PAUSE_SECONDS)
        while (now := self._elapsed) < end and not self._changes.is_urgent:
            if self._changes.is_any and now >= busy_end:
                return
            clock.sleep(min(_TICK_SECONDS, end - now))
            self._progress.tick(self._elapsed)
