"""Run Helm so that nothing ends it halfway. A killed Helm leaves its release locked.

- It has its own session, so that Ctrl-C and a closed terminal reach it only as our one SIGTERM.
- It writes to files, which we copy. At a pipe without a reader, it would die of SIGPIPE.
"""

import os
import signal
import subprocess
import sys
import tempfile
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, contextmanager
from types import FrameType
from typing import IO

from service_precheck.core.errors import invalid
from service_precheck.system import clock

Write = Callable[[str], None]
_POLL_SECONDS = 0.1
if sys.platform == "win32":
    # There, SIGTERM would kill. Go takes this event for Ctrl-C.
    _STOP, _FLAGS = signal.CTRL_BREAK_EVENT, subprocess.CREATE_NEW_PROCESS_GROUP
    _FORWARDED = (signal.SIGINT, signal.SIGTERM)
else:
    _STOP, _FLAGS = signal.SIGTERM, 0
    _FORWARDED = (signal.SIGINT, signal.SIGTERM, signal.SIGHUP)


class Process:
    """A running Helm. `received` is the signal that we have got meanwhile, or 0."""

    def __init__(self, process: subprocess.Popen[bytes], outputs: dict[IO[str], Write]) -> None:
        self.received = 0
        self.is_interrupted = False
        self._process = process
        self._outputs = outputs

    def poll(self) -> int | None:
        """Pass on its output. Return its exit status, or None while it runs."""
        status = self._process.poll()
        for reader, write in self._outputs.items():
            if text := reader.read():
                write(text)
        return status

    def interrupt(self) -> None:
        """Ask it once to give up. It then rolls back if the user has asked for that."""
        if not self.is_interrupted and self._process.poll() is None:
            self.is_interrupted = True
            self._process.send_signal(_STOP)

    def wait(self, tick: Callable[[], None] = lambda: None) -> int:
        """Return its exit status once it has ended. Call `tick` meanwhile."""
        while (status := self.poll()) is None:
            clock.sleep(_POLL_SECONDS)
            tick()
        return status


@contextmanager
def running(words: Sequence[str], out: Write, err: Write) -> Iterator[Process]:
    """Start Helm with our standard input. The block ends only after it. Raises UsageError."""
    with ExitStack() as stack:
        try:
            (stdout, from_stdout), (stderr, from_stderr) = _spool(stack), _spool(stack)
            child = subprocess.Popen(
                words, stdout=stdout, stderr=stderr, start_new_session=True, creationflags=_FLAGS
            )
        except OSError as error:
            raise invalid(f"cannot run Helm: {error.strerror}") from None
        process = Process(child, {from_stdout: out, from_stderr: err})
        for number in _FORWARDED:
            _forward(number, process, child, stack)
        stack.callback(process.wait)
        yield process


def _spool(stack: ExitStack) -> tuple[IO[bytes], IO[str]]:
    """Return both ends of a private file. On Unix, it has no name, so nothing is left behind."""
    writer = stack.enter_context(tempfile.NamedTemporaryFile(delete_on_close=False))
    reader = stack.enter_context(open(writer.name, encoding="utf-8", errors="replace"))
    if sys.platform != "win32":
        os.unlink(writer.name)
    return writer, reader


def _forward(
    number: signal.Signals, process: Process, child: subprocess.Popen[bytes], stack: ExitStack
) -> None:
    """While Helm runs, turn a signal into the request to give up."""
    previous = signal.getsignal(number)

    def handle(_number: int, frame: FrameType | None) -> None:
        if child.returncode is None:
            process.received = number
            process.interrupt()
        elif callable(previous):
            previous(number, frame)

    if previous != signal.SIG_IGN:
        signal.signal(number, handle)
        stack.callback(signal.signal, number, previous)
