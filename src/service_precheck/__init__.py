"""Wait until the services a workload depends on are usable, and learn which one blocks and why.

The library consists of `wait`, `check` and `wait_async`, their results and their exceptions. Each
of these is loaded when it is first used, which keeps the gate's start short.

PYTEST_DONT_REWRITE: without this mark, pytest warns if a program imports the package before it.
"""

from importlib import import_module
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from service_precheck.core.errors import InvalidInput, PrecheckError, UsageError
    from service_precheck.core.verdict import Verdict
    from service_precheck.engine.state import Outcome, State
    from service_precheck.library import (
        DependencyError,
        DependencyFailed,
        WaitTimeout,
        check,
        wait,
        wait_async,
    )
    from service_precheck.monitor.api import Monitor
    from service_precheck.monitor.calls import CallLimits
    from service_precheck.monitor.changes import Event

__all__ = [
    "CallLimits",
    "DependencyError",
    "DependencyFailed",
    "Event",
    "InvalidInput",
    "Monitor",
    "Outcome",
    "PrecheckError",
    "State",
    "UsageError",
    "Verdict",
    "WaitTimeout",
    "check",
    "wait",
    "wait_async",
]

# Type checkers would take any misspelled name for the result of `__getattr__`.
if not TYPE_CHECKING:

    def __getattr__(name: str) -> object:
        if name not in __all__:
            raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
        module = ".monitor.api" if name in ("CallLimits", "Event", "Monitor") else ".library"
        return getattr(import_module(module, __name__), name)

    def __dir__() -> list[str]:
        # Include the names that are not loaded yet, so that a Python shell can complete them.
        return [*globals(), *__all__]
