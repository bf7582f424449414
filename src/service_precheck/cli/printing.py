"""Print the results and errors of verbs. Unlike the gate, a verb waits for a slow reader."""

from __future__ import annotations

import os
import sys
from contextlib import suppress
from typing import TextIO

from service_precheck.core.text import safe_for_ci

# 128 plus SIGPIPE, which Windows lacks.
BROKEN_PIPE_STATUS = 141


def print_result(text: str, status: int) -> int:
    """Print a text, and return the exit status. A full or closed output does not change it."""
    try:
        _write(sys.stdout, text)
    except OSError as error:
        return BROKEN_PIPE_STATUS if isinstance(error, BrokenPipeError) else status
    return status


def print_error(text: str) -> None:
    """Write a text to standard error, unless that is full or closed."""
    with suppress(OSError):
        _write(sys.stderr, text)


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
