"""Let the package see Windows, in an interpreter on Linux. The standard library still sees Linux.

A child process runs this file before it imports anything else. Then the package cannot import the
modules and names that Windows lacks, and pipes use the code page of Western Europe. This finds
imports that fail on Windows. It does not prove that everything works there.
"""

from __future__ import annotations

import builtins
import select
import sys
from typing import Any

MISSING = ("fcntl", "grp", "posix", "pwd", "resource", "termios")
SMALLER = ("errno", "os", "select", "signal", "socket", "sys", "time")


def pretend(only_on_linux: list[str]) -> None:
    """Hide these names, and the modules in MISSING, from the package."""
    real_import: Any = builtins.__import__

    def smaller(module: object) -> object:
        class Smaller:
            def __getattr__(self, name: str) -> object:
                if name in only_on_linux:
                    raise AttributeError(f"Windows has no {name}")
                return "win32" if name == "platform" else getattr(module, name)

            def __setattr__(self, name: str, value: object) -> None:
                setattr(module, name, value)

        return Smaller()

    def on_windows(name: str, scope: Any = None, *more: object, **options: object) -> Any:  # noqa: ANN401
        module = real_import(name, scope, *more, **options)
        if not scope or not scope["__name__"].startswith("service_precheck"):
            return module
        if module.__name__ in MISSING:
            raise ModuleNotFoundError(f"Windows has no {name}")
        return smaller(module) if module.__name__ in SMALLER else module

    builtins.__import__ = on_windows  # type: ignore[assignment]
    # The package uses this through `selectors`.
    del select.poll
    for stream in (sys.__stdin__, sys.__stdout__, sys.__stderr__):
        assert stream is not None
        stream.reconfigure(encoding="cp1252")
