"""`precheck lint`: find problems with waiting in manifests."""

# The help and the completion need only the options, and must not wait for the model of a stack.
# ruff: noqa: PLC0415

import os
from collections.abc import Mapping
from pathlib import Path
from typing import TYPE_CHECKING

from service_precheck.core.errors import UsageError, invalid
from service_precheck.core.project import VERSION
from service_precheck.core.text import escaped
from service_precheck.targets.masking import mask
from service_precheck.targets.option import Option
from service_precheck.targets.values import FLAG, PATH, choice

from .printing import print_error, print_result
from .stack_options import INPUT_OPTIONS, reads_cluster
from .syntax import Syntax

if TYPE_CHECKING:
    from service_precheck.stack.lint.output.report import LintReport

FORMATS = ("text", "json", "sarif")
OPTIONS = (
    Option("output", choice(*FORMATS), "the format of the results", "text"),
    Option("sarif-file", PATH, "also write the results to this file, as SARIF"),
    Option("strict", FLAG, "also fail if there are warnings", False),
    Option(
        "chart", PATH, "the folder of the rendered Helm chart, so that findings point to its files"
    ),
    *INPUT_OPTIONS,
)
DESCRIPTION = """\
Find problems with waiting in Kubernetes manifests, such as cycles and wrong
ports. Each PATH is a file or a folder with plain YAML. - means standard input:

  helm template . | precheck lint -
  precheck lint --cluster -n shop

The exit status is 1 with errors (or warnings, with --strict), 2 for invalid
input or a broken manifest, and otherwise 0. For a diagram, use precheck graph.
"""
SYNTAX = Syntax("lint", "[OPTIONS] (PATH... | --cluster)", DESCRIPTION, OPTIONS)
# The rules need these objects of a cluster, besides those that `graph` reads.
MORE_KINDS = (
    "horizontalpodautoscalers",
    "networkpolicies.networking.k8s.io",
    "scaledobjects.keda.sh",
)


def run(arguments: list[str], _environment: Mapping[str, str]) -> int:
    """Print the problems in the manifests, and return the exit status."""
    parsed = SYNTAX.read(arguments)
    from service_precheck.stack.inputs.helm import Chart
    from service_precheck.stack.lint.output import show
    from service_precheck.stack.lint.output.report import MAX_LINE_LENGTH, LintReport
    from service_precheck.stack.lint.output.sarif import sarif
    from service_precheck.stack.lint.output.skipped import skip_notes

    from .stacks import read_inputs

    sarif_file = parsed.options["sarif-file"]
    if sarif_file:
        # If this run fails, CI must not upload a report that the repository has supplied.
        _write(sarif_file, "")
    needs_sarif = sarif_file or parsed.options["output"] == "sarif"
    if needs_sarif and reads_cluster(parsed):
        problem = "SARIF needs a file for each finding, but the objects of a cluster have none"
        raise invalid(problem, "use --output json instead, or check the manifests")
    chart = Chart.read(parsed.options["chart"]) if parsed.options["chart"] else None
    inputs = read_inputs(SYNTAX.program, parsed, MORE_KINDS, chart)
    report = LintReport.of(inputs, VERSION)
    if sarif_file:
        _write(sarif_file, "".join(sarif(report)))
    for note in skip_notes(inputs.stacks):
        print_error(f"{SYNTAX.program}: {escaped(note, MAX_LINE_LENGTH)}\n")
    forms = {"text": show.text, "json": show.as_json, "sarif": sarif}
    lines = forms[parsed.options["output"]](report)
    return print_result("\n".join(lines) + "\n", _status(report, strict=parsed.options["strict"]))


def _status(report: LintReport, *, strict: bool) -> int:
    from service_precheck.stack.lint.findings import Level

    if report.inputs.broken:
        return UsageError.exit_status
    if strict and report.count(Level.WARNING):
        return 1
    return 1 if report.count(Level.ERROR) else 0


def _write(given: str, text: str) -> None:
    """Write a report. A pull request may have put a link in its way. Raises UsageError."""
    path = Path(given).absolute()
    in_checkout = [folder for folder in path.parents if Path.cwd() in folder.parents]
    if any(map(os.path.islink, (path, *in_checkout))):
        advice = "remove the link, or choose another name"
        raise invalid("cannot write the file: its path contains a link", advice, given=mask(given))
    try:
        path.write_text(text, encoding="utf-8")
    except OSError as error:
        raise invalid(f"cannot write the file: {error.strerror}", given=mask(given)) from error
