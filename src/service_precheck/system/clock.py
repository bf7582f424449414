"""The clock for all deadlines. Tests replace it with a simulated one."""

import time
from functools import partial

# Returns the seconds since an arbitrary moment. Changes of the date have no effect on it. In an
# application's tests, freezegun would replace a plain alias, and no deadline would ever pass.
monotonic = partial(time.monotonic)


def sleep(seconds: float) -> None:
    """Block the calling thread."""
    time.sleep(seconds)
