"""The termination log, which shows in `kubectl describe pod` what blocks the gate.

The kubelet reads `/dev/termination-log` when the container ends, even if a time limit, the OOM killer or an
eviction ended it. So the file always contains what blocks the gate now, in at most 1 KiB. It is updated at
most every 10 seconds, and is empty once the gate is open.
"""

from __future__ import annotations

import os

from service_precheck.engine.reports import Progress
from service_precheck.engine.state import Outcome, State
from service_precheck.system import clock, threads

from .formats import TERMINATION_LOG
from .words import reasons, sentence

MOST = 1024
EVERY = 10.0
# Wait at most this many seconds for the file system of a file that the operator names.
PATIENCE = 1.0
# The files whose file system did not respond in time. They are not written again.
_hung: set[str] = set()


class TerminationLog:
    """Keeps the file at `path` up to date. Write errors are ignored."""

    __slots__ = ("_gate", "_path", "_text", "verbose", "wake")

    def __init__(self, path: str) -> None:
        self._path = path
        self._gate: Progress | None = None
        self._text = ""
        self.verbose = False
        self.wake = float("inf")

    def begin(self, gate: Progress) -> None:
        self._gate = gate

    def changed(self, state: State) -> None:
        # Start to write when the gate's loop runs next, so that verdicts that arrive together need only one write.
        if self.wake == float("inf"):
            self.wake = clock.monotonic()

    def attempted(self, state: State) -> None:
        """Do nothing, because the file shows only changes."""

    def noted(self, name: str, text: str) -> None:
        """Do nothing, because the file shows only changes."""

    def tick(self, now: float) -> None:
        assert self._gate is not None
        self.wake = now + EVERY
        text = "\n".join(reasons(self._gate.states(), ""))
        if text != self._text:
            self._text = text
            self._write(text)

    def end(self, outcome: Outcome) -> None:
        self._write(
            "" if outcome.ready else "\n".join((sentence(outcome), *reasons(outcome.states, "")))
        )

    def _write(self, text: str) -> None:
        write_bounded(self._path, text)


def write_bounded(path: str, text: str) -> None:
    """Replace the file's content with at most 1 KiB of text. Do not create a missing file."""
    data = text.encode("utf-8", "backslashreplace")
    if len(data) > MOST:
        data = data[: MOST - 4].decode("utf-8", "ignore").encode() + b"...\n"
    if path == TERMINATION_LOG:
        # The kubelet created this file on the node's disk, so there is no need to start a thread for it.
        _replace(path, data)
    elif path not in _hung:
        try:
            threads.background(lambda: _replace(path, data), "log").get(PATIENCE)
        except TimeoutError:
            _hung.add(path)


def _replace(path: str, data: bytes) -> None:
    try:
        descriptor = os.open(path, os.O_WRONLY | os.O_TRUNC | os.O_NONBLOCK | os.O_CLOEXEC)
    except OSError:
        return
    try:
        if data:
            os.write(descriptor, data)
    except OSError:
        pass
    finally:
        os.close(descriptor)
