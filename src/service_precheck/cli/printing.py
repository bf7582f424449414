"""Print the results and errors of subcommands. Unlike the gate, they wait for a slow reader."""

import io
import os
import sys
from contextlib import suppress
from typing import TextIO

from service_precheck.arguments import HELP_COLUMNS
from service_precheck.core.text import safe_for_ci
from service_precheck.report.output import STDERR

# 128 plus SIGPIPE, which Windows lacks.
BROKEN_PIPE_STATUS = 141


class ResultBuffer(io.StringIO):
    """A subcommand's standard output. It keeps the text until a flush, which never fails."""

    def __init__(self) -> None:
        super().__init__()
        self._stream = sys.stdout
        self._has_broken_pipe = False

    def flush(self) -> None:
        """Print the text so far."""
        text = self.getvalue()
        self.seek(0)
        self.truncate()
        try:
            _write(self._stream, text)
        except OSError as error:
            self._has_broken_pipe = isinstance(error, BrokenPipeError)

    def finish(self, status: int) -> int:
        """Print the rest, and return the exit status."""
        self.flush()
        return BROKEN_PIPE_STATUS if self._has_broken_pipe else status


def print_result(text: str, status: int) -> int:
    """Print a text, and return the exit status. A full or closed output does not change it."""
    result = ResultBuffer()
    result.write(text)
    return result.finish(status)


def print_error(text: str) -> None:
    """Write a text to standard error, unless that is full or closed."""
    with suppress(OSError):
        _write(sys.stderr, text)


def wrapped_for_terminal(text: str) -> str:
    """Break long lines if standard error is a terminal. A log keeps one line for each error."""
    if not os.isatty(STDERR):
        return text
    import textwrap  # noqa: PLC0415 only errors need it

    wrapper = textwrap.TextWrapper(
        HELP_COLUMNS, subsequent_indent="    ", break_long_words=False, break_on_hyphens=False
    )
    return "".join(f"{wrapper.fill(line)}\n" for line in text.splitlines())


def _write(stream: TextIO | None, text: str) -> None:
    """Write a text, with escapes for the characters that the encoding lacks. Raises OSError."""
    if stream is None:
        return
    encoding = stream.encoding or "utf-8"
    try:
        stream.write(safe_for_ci(text).encode(encoding, "backslashreplace").decode(encoding))
        stream.flush()
    except OSError:
        # Otherwise, the interpreter would flush again when it exits, and report the error.
        os.dup2(os.open(os.devnull, os.O_WRONLY), stream.fileno())
        raise
