"""List the subcommands, and load the module of one."""

from importlib import import_module
from types import ModuleType

from service_precheck.arguments import SUBCOMMANDS
from service_precheck.core.errors import invalid
from service_precheck.system import extras
from service_precheck.system.environment import command_name

IN_EXTRA_CLI = ("completion", "graph", "lint", "rollout", "why")
_OVERVIEW = """\
Wait until the servers in your application's variables work, then start it:
  precheck -- my-app
Also read the servers from a file:
  precheck auto#file=.env -- my-app
Also require something more, such as a migration:
  precheck auto 'env(DATABASE_URL)#column=orders.note' -- my-app

usage: {command} [OPTIONS] [TARGET...] [-- COMMAND [ARG...]]
       {command} SUBCOMMAND [...]

common options:
  -t, --timeout DURATION  give up after this long, such as 30s or 5m
  -v, --verbose           show every attempt
  -q, --quiet             show only failures
  -o, --output FORMAT     show the progress as plain, json or live

subcommands:
{subcommands}

`{command} help wait` explains targets, and lists all options and schemes.
"""


def overview() -> str:
    """Return the text of `precheck --help`."""
    rows = (f"  {subcommand:12}{meaning}" for subcommand, meaning in SUBCOMMANDS.items())
    return _OVERVIEW.format(command=command_name(), subcommands="\n".join(rows))


def load(name: str) -> ModuleType:
    """Return a subcommand's module. Raises UsageError if it needs a missing extra."""
    if name in IN_EXTRA_CLI and (missing := extras.missing_cli()):
        raise invalid(missing.problem, missing.remedy)
    return import_module(".gate" if name == "wait" else f".{name}", __package__)
