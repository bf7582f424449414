"""Read lists of targets from files and from standard input.

The gate loads this module only for the option `--from`.
"""

from __future__ import annotations

import os

from service_precheck.core.errors import Mistake
from service_precheck.core.text import seconds
from service_precheck.report import output
from service_precheck.system import threads
from service_precheck.targets.grammar import lines

LARGEST = 4 * 1024 * 1024
# If it takes longer than this many seconds to read targets, say so.
PATIENCE = 5.0


def read(path: str, timeout: object, mistakes: list[Mistake]) -> list[tuple[str, str]]:
    """Return the targets in a file or on standard input. Raises TimeoutError after `timeout` seconds."""
    source = "standard input" if path == "-" else path
    limit = timeout if isinstance(timeout, float) else float("inf")
    reading = threads.background(lambda: _content(path), "read")
    try:
        try:
            data = reading.get(min(PATIENCE, limit))
        except TimeoutError:
            if limit > PATIENCE:
                output.write(
                    output.STDERR, f"service-precheck: still reading targets from {source}\n"
                )
            data = reading.get(max(0.0, limit - PATIENCE))
    except TimeoutError:
        after = seconds(limit)
        raise TimeoutError(f"gave up after {after}, while reading targets from {source}") from None
    if isinstance(data, OSError):
        wrong = f"cannot read the file: {os.strerror(data.errno or 0)}"
    elif len(data) > LARGEST:
        wrong = f"the file is larger than {LARGEST >> 20} MiB"
    else:
        try:
            return list(lines(data.decode().removeprefix("\ufeff"), source))
        except UnicodeDecodeError:
            wrong = "the file is not UTF-8 text"
    from service_precheck.targets.masking import mask

    # The path may be a target, if somebody forgot the value of the option.
    mistakes.append(Mistake(mask(path), wrong, "", "--from"))
    return []


def _content(path: str) -> bytes | OSError:
    """Return the first `LARGEST` bytes of a file, or a little more. `-` is standard input."""
    data = b""
    try:
        descriptor = 0 if path == "-" else os.open(path, os.O_RDONLY | os.O_CLOEXEC)
        try:
            while len(data) <= LARGEST and (piece := os.read(descriptor, 65_536)):
                data += piece
        finally:
            if path != "-":
                os.close(descriptor)
    except OSError as error:
        return error
    return data
