"""The termination log, which becomes a part of the pod's status.

The kubelet reads `/dev/termination-log` when the container ends, even if a timeout, the OOM
killer or an eviction ended it. So the file always contains what blocks the gate now, in at most 1
KiB. It is updated at most every 10 seconds.

A gate that opens leaves its result there, which `why` and `lint` read without the gate's log:

    open after 1 min: started without nats://mq
    nats://mq: skipped, because its setting seems to be a leftover [name-not-found] {found-in=MQ}
    amqp://mq:5672/: login not checked: there is no password for AMQP_HOST
    waited 12 s for postgresql://db:5432, last cause: starting

These lines are short, so that many of them fit.
"""

import math
import os
from contextlib import suppress

from service_precheck.arguments import TERMINATION_LOG
from service_precheck.core.causes import Cause
from service_precheck.core.text import seconds
from service_precheck.engine.reports import Report
from service_precheck.engine.state import Outcome, State, unchecked_logins
from service_precheck.system import clock, threads
from service_precheck.system.files import NONBLOCKING

from . import suffix
from .words import because, leaves, name, reasons, sentence

MAX_LOG_BYTES = 1024
UPDATE_SECONDS = 10.0
# Wait at most this many seconds for the file system of a file that the user names.
WRITE_TIMEOUT_SECONDS = 1.0


class TerminationLog(Report):
    """Keeps the file at `path` up to date. Write errors are ignored.

    Unless it `keeps_result`, the file is empty once the gate has opened.
    """

    def __init__(self, path: str, *, keeps_result: bool = True) -> None:
        self._path = path
        self._keeps_result = keeps_result
        self._text = ""
        # By the name of a target, its last cause, and the line about a wait that has ended.
        self._causes: dict[str, Cause] = {}
        self._waits: dict[str, str] = {}
        # True once the file system has not responded in time. Then nothing is written again.
        self._is_hung = False

    def changed(self, state: State) -> None:
        if not state.members and not state.optional:
            self._remember(state)
        # Start to write when the gate's loop runs next, so that verdicts that arrive together need
        # only one write.
        if self.wake == math.inf:
            self.wake = clock.monotonic()

    def _remember(self, state: State) -> None:
        self._waits.pop(state.name, None)
        if state.cause:
            self._causes[state.name] = state.cause
        elif state.ready and (cause := self._causes.get(state.name)):
            wait = f"waited {seconds(state.waited)} for {name(state)}, last cause: {cause}"
            self._waits[state.name] = wait

    def tick(self, now: float) -> None:
        self.wake = now + UPDATE_SECONDS
        text = "\n".join(reasons(self._gate.states(), "", for_log=True))
        if text != self._text:
            self._text = text
            self.write(text)

    def end(self, outcome: Outcome) -> None:
        lines = []
        if not outcome.ready:
            lines = [sentence(outcome), *reasons(outcome.states, "", for_log=True)]
        elif self._keeps_result:
            skipped = map(_skipped_line, leaves(outcome.started_without))
            unchecked = map(_unchecked_line, unchecked_logins(outcome.states))
            longest_first = reversed(self._waits.values())
            lines = [sentence(outcome), *skipped, *unchecked, *longest_first]
        self.write("\n".join(lines))

    def write(self, text: str) -> None:
        """Replace the file's content with at most 1 KiB of text. Do not create a missing file."""
        data = text.encode("utf-8", "backslashreplace")
        if len(data) > MAX_LOG_BYTES:
            data = data[: MAX_LOG_BYTES - 4].decode("utf-8", "ignore").encode() + b"...\n"
        if self._path == TERMINATION_LOG:
            # The kubelet created this file on the node's own disk.
            self._replace(data)
        elif not self._is_hung:
            try:
                threads.call(lambda: self._replace(data), "log", WRITE_TIMEOUT_SECONDS)
            except TimeoutError:
                self._is_hung = True

    def _replace(self, data: bytes) -> None:
        with suppress(OSError):
            descriptor = os.open(self._path, os.O_WRONLY | os.O_TRUNC | NONBLOCKING)
            with open(descriptor, "wb", buffering=0) as file:
                file.write(data)


def _skipped_line(state: State) -> str:
    """Return the line about a target without which the gate has opened."""
    text = f"{name(state)}: skipped{because(state)} [{state.cause or Cause.NOT_READY}]"
    fields = {suffix.FOUND_IN: ",".join(state.found_in)} if state.found_in else {}
    return suffix.with_fields(text, name(state), fields)


def _unchecked_line(state: State) -> str:
    """Return the line about a dependency to which the gate has not logged in."""
    return f"{name(state)}: login not checked: {suffix.defused(state.login_reason)}"
