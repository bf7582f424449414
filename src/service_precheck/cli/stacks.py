"""The input that `lint`, `graph` and `suggest` share: its options, and the notes about it."""

from __future__ import annotations

import os

from service_precheck.core.errors import Mistake, OperatorError
from service_precheck.stack.inputs.repository import Inputs, read_stacks
from service_precheck.targets.command_line import Arguments
from service_precheck.targets.target import Option
from service_precheck.targets.values import TEXT

from .printing import print_error

INPUT_OPTIONS = (Option("namespace", TEXT, "the namespace of objects that do not name one"),)


def read_inputs(program: str, parsed: Arguments) -> Inputs:
    """Read the operands, and report broken files and unseen parts on standard error.

    Raises OperatorError if there is no stack.
    """
    if not parsed.operands:
        advice = f"write {program} PATH..., or {program} - to read standard input"
        raise OperatorError((Mistake("", "there is no file to read", advice),))
    # The gates run elsewhere. So the check of a `kube:` target must not see the pod of a CI job.
    os.environ.pop("KUBERNETES_SERVICE_HOST", None)
    inputs = read_stacks(
        [path for path, _ in parsed.operands], parsed.options["namespace"] or "default"
    )
    if count := inputs.unseen.total():
        templates, them = ("1 template", "it") if count == 1 else (f"{count} templates", "them")
        print_error(
            f"{program}: skipped {templates} of a Helm chart; to check {them}, run "
            f"helm template . | {program} -\n"
        )
    return inputs
