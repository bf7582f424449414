"""`precheck lint`: find problems with waiting in manifests."""

from __future__ import annotations

from collections.abc import Mapping

from service_precheck.core.errors import UsageError
from service_precheck.core.project import VERSION
from service_precheck.core.text import escaped
from service_precheck.stack.inputs.boundary import write_named
from service_precheck.stack.lint.findings import Level
from service_precheck.stack.lint.output import show
from service_precheck.stack.lint.output.report import MAX_LINE_LENGTH, LintReport
from service_precheck.stack.lint.output.sarif import sarif
from service_precheck.stack.lint.output.skipped import skip_notes
from service_precheck.targets.target import Option
from service_precheck.targets.values import PATH, choice

from .printing import print_error
from .stacks import INPUT_OPTIONS, read_inputs
from .syntax import Syntax

FORMATS = {"text": show.text, "json": show.as_json, "sarif": sarif}
OPTIONS = (
    Option("output", choice(*FORMATS), "the format of the results", "text"),
    Option("sarif-file", PATH, "also write the results to this file, as SARIF"),
    *INPUT_OPTIONS,
)
DESCRIPTION = """\
Find problems with waiting in Kubernetes manifests, such as cycles and wrong
ports. Each PATH is a file or a folder. - means standard input:

  helm template . | precheck lint -

The exit status is 0 without errors (there may be warnings), 1 with errors, and
2 for invalid input, a broken manifest or a folder that does not build. For a
diagram, use precheck graph.
"""
SYNTAX = Syntax("precheck lint", "[OPTIONS] PATH...", DESCRIPTION, OPTIONS)


def run(arguments: list[str], _environment: Mapping[str, str]) -> int:
    """Print the problems in the manifests, and return the exit status."""
    parsed = SYNTAX.read(arguments)
    sarif_file = parsed.options["sarif-file"]
    if sarif_file:
        # If this run fails, CI must not upload a report that the repository has supplied.
        write_named(sarif_file, b"")
    inputs = read_inputs(SYNTAX.program, parsed)
    report = LintReport.of(inputs, VERSION)
    if sarif_file:
        write_named(sarif_file, "".join(sarif(report)).encode())
    for note in skip_notes(inputs.stacks):
        print_error(f"precheck lint: {escaped(note, MAX_LINE_LENGTH)}\n")
    print(*FORMATS[parsed.options["output"]](report), sep="\n")
    if inputs.broken:
        return UsageError.exit_status
    return 1 if report.count(Level.ERROR) else 0
