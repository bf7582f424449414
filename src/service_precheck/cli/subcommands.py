"""Load the module of a subcommand."""

from importlib import import_module
from types import ModuleType

from service_precheck.core.errors import invalid
from service_precheck.system import extras

IN_EXTRA_CLI = ("completion", "demo", "graph", "lint", "why")


def load(name: str) -> ModuleType:
    """Return a subcommand's module. Raises UsageError if it needs a missing extra."""
    if name in IN_EXTRA_CLI and (missing := extras.missing_cli()):
        raise invalid(missing.problem, missing.remedy)
    return import_module(f".{name}", __package__)
