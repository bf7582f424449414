"""`precheck version`: print the version."""

from collections.abc import Mapping

from service_precheck.core.errors import invalid
from service_precheck.core.project import VERSION
from service_precheck.system.environment import command_name

from .printing import print_result
from .syntax import Syntax

SYNTAX = Syntax("version", "[-h]", "Print the version.")


def run(arguments: list[str], _environment: Mapping[str, str]) -> int:
    """Print the version. With targets, exit status 0 would look as if they were ready."""
    if SYNTAX.read(arguments).operands:
        advice = "remove them, or write dns://version for a host with this name"
        raise invalid("this subcommand takes no arguments", advice)
    return print_result(f"{command_name()} {VERSION}\n", 0)
