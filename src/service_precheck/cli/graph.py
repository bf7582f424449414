"""`precheck graph`: show the dependencies of the workloads, and their start order."""

# The help and the completion need only the options, and must not wait for the model of a stack.
# ruff: noqa: PLC0415

from collections.abc import Mapping
from typing import TYPE_CHECKING

from service_precheck.core.errors import invalid
from service_precheck.core.text import escaped
from service_precheck.engine.state import ExitStatus
from service_precheck.targets.option import Option
from service_precheck.targets.values import ValueKind, choice

from .printing import print_error, print_result
from .stack_options import INPUT_OPTIONS
from .syntax import Syntax

if TYPE_CHECKING:
    from service_precheck.stack.model.objects.stack import Stack

FORMATS = ("text", "json", "mermaid", "dot")
_FORMAT = choice(*FORMATS)


def _read_format(text: str) -> str:
    if "." in text:
        advice = "to draw a picture, write -o dot | dot -Tsvg > graph.svg"
        raise invalid("this option takes a format, not a file", advice)
    return _FORMAT.read(text)


OPTIONS = (
    Option("output", ValueKind(_FORMAT.shape, _read_format), "the format of the graph", "text"),
    *INPUT_OPTIONS,
)
DESCRIPTION = """\
Show the dependencies of each workload, and the order in which the workloads can
start. Each PATH is a file or a folder with plain YAML. - means standard input:

  helm template . | precheck graph -o dot - | dot -Tsvg > stack.svg
  precheck graph --cluster -n shop

The exit status is 0, or 2 for invalid input or a broken file.
"""
SYNTAX = Syntax("graph", "[OPTIONS] (PATH... | --cluster)", DESCRIPTION, OPTIONS)


def run(arguments: list[str], _environment: Mapping[str, str]) -> int:
    """Print the graph, and return the exit status."""
    parsed = SYNTAX.read(arguments)
    from service_precheck.stack.graph import drawing, show
    from service_precheck.stack.graph.graph import Graph

    from .stacks import read_inputs

    inputs = read_inputs(SYNTAX.program, parsed)
    stacks = inputs.stacks
    _warn_about_fields(stacks)
    status = ExitStatus.INVALID_INPUT if inputs.broken else 0
    if not parsed.options["namespace"]:
        stacks = list(map(_in_likely_namespace, stacks))
    graphs = [Graph(stack) for stack in stacks if stack.workloads or stack.releases]
    if not graphs and status:
        return status
    if not graphs:
        raise invalid("there are no workloads", "check the path or namespace")
    for stack in stacks:
        _note_missing_templates(stack)
    forms = {
        "text": show.text,
        "json": show.as_json,
        "mermaid": drawing.mermaid,
        "dot": drawing.dot,
    }
    lines = forms[parsed.options["output"]](graphs)
    return print_result("\n".join(lines) + "\n", status)


def _warn_about_fields(stacks: list[Stack]) -> None:
    """Report a few fields of the wrong type, besides those in broken files."""
    from service_precheck.stack.inputs.schema_errors import wrong_fields

    from .stacks import MAX_PLACES

    warnings = (
        f"{field.owner.place}: warning: {field.owner}: {field.problem}; {field.remedy}"
        for stack in stacks
        for field in wrong_fields(stack.objects)
        if not field.is_error
    )
    lines = list(dict.fromkeys(warnings))
    for line in lines[:MAX_PLACES]:
        print_error(f"{escaped(line)}\n")
    if more := lines[MAX_PLACES:]:
        print_error(f"{SYNTAX.program}: and {len(more)} more; precheck lint shows all\n")


def _note_missing_templates(stack: Stack) -> None:
    for workload in stack.workloads:
        if wanted := workload.missing_template:
            note = f"cannot see the pod template of {workload} in {wanted}"
            print_error(f"{SYNTAX.program}: {escaped(note)}\n")


def _in_likely_namespace(stack: Stack) -> Stack:
    from service_precheck.stack.graph.namespace import with_likely_namespace

    moved, namespace = with_likely_namespace(stack)
    if namespace:
        note = f"assumed -n {namespace}, because the addresses name this namespace"
        print_error(f"{SYNTAX.program}: {escaped(note)}\n")
    return moved
