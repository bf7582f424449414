"""The clock for all deadlines. Tests replace it with a simulated one."""

import sys
import time
from functools import partial

# freezegun would replace a plain reference to this function.
_counter = partial(time.monotonic)


def monotonic() -> float:
    """Return the seconds since an arbitrary moment. Changes of the date have no effect on it."""
    if sys.platform == "win32":
        return _counter()
    # In an application's tests, freezegun stops `time.monotonic`, and no deadline would ever pass.
    return time.clock_gettime(time.CLOCK_MONOTONIC)


def sleep(seconds: float) -> None:
    """Block the calling thread."""
    time.sleep(seconds)
