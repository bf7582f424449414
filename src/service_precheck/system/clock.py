"""The clock for all deadlines. Tests replace it with a simulated one."""

from __future__ import annotations

import time
from collections.abc import Callable

from .threads import _real

monotonic = time.monotonic
sleep: Callable[[float], None] = _real("time", "sleep")
