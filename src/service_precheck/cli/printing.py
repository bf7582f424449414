"""Print the results and errors of subcommands. Unlike the gate, they wait for a slow reader.

If its text is the result of a subcommand, it calls `print_result`, and fails if the text is lost.
If its exit status is the result, as for `check` and `why`, it calls `print`. A full disk then does
not turn a healthy service into a failed one.
"""

import errno
import io
import os
import sys
from contextlib import suppress
from typing import TextIO

from service_precheck.arguments import HELP_COLUMNS
from service_precheck.core.errors import UsageError
from service_precheck.core.text import safe_for_ci
from service_precheck.report.output import STDERR
from service_precheck.system.environment import command_name

# 128 plus SIGPIPE, which Windows lacks.
BROKEN_PIPE_STATUS = 141


class ResultBuffer(io.StringIO):
    """A subcommand's standard output. It keeps the text until a flush, which never fails."""

    def __init__(self) -> None:
        super().__init__()
        self.stream = sys.stdout
        self._error: OSError | None = None

    def flush(self) -> None:
        """Print the text so far."""
        text = self.getvalue()
        self.seek(0)
        self.truncate()
        try:
            _write(self.stream, text)
        except OSError as error:
            self._error = error

    def finish(self, status: int) -> int:
        """Print the rest, and return the exit status. A full or closed output keeps it."""
        self.flush()
        return _report_lost_output(self._error, status) if self._error else status


def print_result(text: str, status: int) -> int:
    """Print a text, and return the exit status. It is 2 if the output is full or closed."""
    stream = sys.stdout.stream if isinstance(sys.stdout, ResultBuffer) else sys.stdout
    try:
        _write(stream, text)
    except OSError as error:
        return _report_lost_output(error, UsageError.exit_status)
    return status


def _report_lost_output(error: OSError, status: int) -> int:
    """Print an error, and return the exit status. A reader that has left needs no message."""
    if isinstance(error, BrokenPipeError):
        return BROKEN_PIPE_STATUS
    print_error(f"{command_name()}: cannot write to standard output: {error.strerror}\n")
    return status


def print_error(text: str) -> None:
    """Write a text to standard error, unless that is full or closed."""
    with suppress(OSError):
        _write(sys.stderr, text)


def terminal_columns(descriptor: int) -> int:
    """Return the width of the terminal behind a file descriptor, or 0 if there is none."""
    try:
        return os.get_terminal_size(descriptor).columns or HELP_COLUMNS
    except OSError:
        return 0


def wrapped_for_terminal(text: str) -> str:
    """Break long lines if standard error is a terminal. A log keeps one line for each message."""
    if not os.isatty(STDERR):
        return text
    import textwrap  # noqa: PLC0415 only errors and notes need it

    wrapper = textwrap.TextWrapper(
        HELP_COLUMNS, subsequent_indent="    ", break_long_words=False, break_on_hyphens=False
    )
    return "".join(f"{wrapper.fill(line)}\n" for line in text.splitlines())


def _write(stream: TextIO | None, text: str) -> None:
    """Write a text, with escapes for the characters that the encoding lacks. Raises OSError."""
    if not text:
        return
    if stream is None:
        raise OSError(errno.EBADF, os.strerror(errno.EBADF))
    encoding = stream.encoding or "utf-8"
    text = safe_for_ci(text).encode(encoding, "backslashreplace").decode(encoding)
    try:
        if isinstance(getattr(stream, "buffer", None), io.FileIO):
            # With PYTHONUNBUFFERED, the stream would not notice that only a part of the text fits.
            with open(stream.fileno(), "w", encoding=encoding, closefd=False) as buffered:
                buffered.write(text)
        else:
            stream.write(text)
            stream.flush()
    except OSError:
        # Otherwise, the interpreter would flush again when it exits, and report the error.
        os.dup2(os.open(os.devnull, os.O_WRONLY), stream.fileno())
        raise
