"""The clock for all deadlines. Tests replace it with a simulated one."""

import time

# Returns the seconds since an arbitrary moment. Changes of the date have no effect on it.
monotonic = time.monotonic


def sleep(seconds: float) -> None:
    """Block the calling thread."""
    time.sleep(seconds)
