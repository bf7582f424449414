"""`precheck lint`: find mistakes about waiting in Kubernetes manifests."""

from __future__ import annotations

import os
from collections.abc import Mapping

from service_precheck.core.errors import Mistake, OperatorError
from service_precheck.core.text import escaped
from service_precheck.stack.inputs.manifests import Manifests
from service_precheck.stack.lint import show
from service_precheck.stack.lint.findings import Level
from service_precheck.stack.lint.rules import findings
from service_precheck.stack.model.startup import Startup
from service_precheck.targets.target import Option
from service_precheck.targets.values import TEXT, choice

from .printing import print_error
from .syntax import Syntax

FORMATS = {"text": show.text, "json": show.as_json, "mermaid": show.mermaid}
OPTIONS = (
    Option("output", choice(*FORMATS), "the format of the results", "text"),
    Option("namespace", TEXT, "the namespace of objects that do not name one", "default"),
)
DESCRIPTION = """\
Find mistakes about waiting in Kubernetes manifests, such as cycles, wrong names
and wrong ports. Each PATH is a file or a folder. - means standard input:

  helm template . | precheck lint -

The exit status is 0 without errors (there may be warnings), 1 with errors, and
2 for wrong usage.
"""
SYNTAX = Syntax("precheck lint", "[OPTIONS] PATH...", DESCRIPTION, OPTIONS)


def run(arguments: list[str], _environment: Mapping[str, str]) -> int:
    """Print the mistakes in the manifests, and return the exit status."""
    parsed = SYNTAX.read(arguments)
    options = parsed.options
    if not parsed.operands:
        advice = "write precheck lint PATH..., or precheck lint - to read standard input"
        raise OperatorError((Mistake("", "there is no file to read", advice),))
    manifests = Manifests([path for path, _ in parsed.operands], options["namespace"])
    # The gates will not run where lint runs. So the check of a `kube:` target must not see the pod
    # of a CI job.
    os.environ.pop("KUBERNETES_SERVICE_HOST", None)
    startup = Startup(manifests.stack)
    found = sorted(findings(startup), key=lambda finding: finding.level != Level.ERROR)
    if count := len(manifests.templates):
        templates, them = ("1 template", "it") if count == 1 else (f"{count} templates", "them")
        print_error(
            f"precheck lint: skipped {templates} of a Helm chart; to check {them}, run "
            "helm template . | precheck lint -\n"
        )
    for note in show.notes(startup):
        print_error(f"precheck lint: {escaped(note, show.MAX_LINE_LENGTH)}\n")
    print(*FORMATS[options["output"]](found, startup), sep="\n")
    return int(any(finding.level == Level.ERROR for finding in found))
