"""Read a file that an option names, before the first probe. It may be a pipe."""

import io
import os

from service_precheck.core.errors import invalid
from service_precheck.core.text import escaped, seconds
from service_precheck.system import threads

from .masking import mask

# The limit for `--env-file` and `auto#file=`
MAX_SETTINGS_BYTES = 256 * 1024


def read_input(path: str, option: str, max_bytes: int, timeout: float | None) -> str:
    """Return the text of a file, or of standard input for `-`.

    Raises UsageError, and TimeoutError after `timeout` seconds.
    """
    from service_precheck.formats.text import InvalidText, decoded  # noqa: PLC0415 only for files

    # The path may be a target, if somebody forgot the value of the option.
    shown = mask(path)
    try:
        data = threads.call(lambda: _read_at_most(path, max_bytes + 1), "read", timeout)
    except TimeoutError:
        after = seconds(timeout or 0)
        raise TimeoutError(f"gave up after {after}, while reading {source_name(path)}") from None
    except OSError as error:
        problem, advice = (
            f"cannot read the file: {error.strerror}",
            "check its path and its permissions",
        )
        raise invalid(problem, advice, option, given=shown) from None
    if len(data) > max_bytes:
        limit = f"{max_bytes >> 20} MiB" if max_bytes >> 20 else f"{max_bytes >> 10} KiB"
        raise invalid(f"the file is larger than {limit}", "name a smaller one", option, given=shown)
    try:
        return decoded(data)
    except InvalidText as error:
        raise error.in_file(shown, option) from None


def source_name(path: str) -> str:
    """Return a path as messages show it."""
    return "standard input" if path == "-" else escaped(path)


def _read_at_most(path: str, count: int) -> bytes:
    with open(0 if path == "-" else path, "rb", buffering=0, closefd=path != "-") as file:
        # Unlike `file.read`, `os.read` never takes an empty non-blocking pipe for the end.
        data = bytearray()
        while len(data) < count and (chunk := os.read(file.fileno(), io.DEFAULT_BUFFER_SIZE)):
            data += chunk
    return bytes(data)
