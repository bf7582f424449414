"""`precheck check`: probe each target once, and print all results."""

import json
import os
import shutil
from collections.abc import Mapping

from service_precheck.arguments import ENV_FILE, FROM
from service_precheck.core.runtime import Caller
from service_precheck.library import check_all
from service_precheck.report import output, results
from service_precheck.targets.option import Option
from service_precheck.targets.values import choice

from .syntax import Syntax

OPTIONS = (
    Option("output", choice("text", "json"), "the format of the results", "text"),
    FROM,
    ENV_FILE,
)
DESCRIPTION = """\
Probe each TARGET once, all at the same time, and print all results.
Without a TARGET, check auto.

The exit status is 0 if all are ready, except optional ones, 1 if not or if
there is nothing to check, and 2 for invalid input.
"""
SYNTAX = Syntax("check", "[OPTIONS] [TARGET...]", DESCRIPTION, OPTIONS)


def run(arguments: list[str], environment: Mapping[str, str]) -> int:
    """Probe the targets once, print the results, and return the exit status."""
    request = SYNTAX.read_targets(arguments, environment, probed=True)
    root = SYNTAX.expand(request, Caller.CHECK)
    outcome = check_all(root, output.write_traceback)
    if request.options["output"] == "json":
        print(json.dumps(results.document(outcome), indent=2))
    else:
        columns = shutil.get_terminal_size().columns if os.isatty(output.STDOUT) else None
        print(*results.table(outcome, columns), sep="\n")
    return 0 if outcome.ready else 1
