"""`precheck suggest`: write the gates that manifests lack."""

from __future__ import annotations

import os
from collections.abc import Iterable, Mapping
from functools import partial

from service_precheck.command_line import Arguments
from service_precheck.core.errors import Masked, Mistake, OperatorError
from service_precheck.core.project import IMAGE, IS_PUBLISHED, VERSION
from service_precheck.core.text import escaped
from service_precheck.stack.inputs.reader import Reader
from service_precheck.stack.inputs.repository import Inputs
from service_precheck.stack.suggest.delivery import Promise
from service_precheck.stack.suggest.output.component import component, promise_of_component
from service_precheck.stack.suggest.output.helm import init_containers
from service_precheck.stack.suggest.output.policy import policies, promise_of_policies
from service_precheck.stack.suggest.output.report import as_json
from service_precheck.stack.suggest.output.summary import summary
from service_precheck.stack.suggest.plan import plan
from service_precheck.stack.suggest.suggestion import share_cpu
from service_precheck.stack.suggest.timing import DEFAULT_TIME_LIMIT
from service_precheck.stack.suggest.writing.notes import notes
from service_precheck.stack.suggest.writing.write import Planner, draft
from service_precheck.targets.target import Option
from service_precheck.targets.values import DURATION, FLAG, TEXT, ValueKind, choice, write_duration

from .printing import print_error
from .stacks import INPUT_OPTIONS, reader_for, report_gaps, require_objects, warn_about_fields
from .syntax import Syntax


def _read_time_limit(text: str) -> object:
    return None if text == "none" else DURATION.read(text)


DEFAULT_IMAGE = f"{IMAGE}:{VERSION}" if IS_PUBLISHED else IMAGE
FORMATS = ("component", "helm", "json", "policy")
OPTIONS = (
    Option("output", choice(*FORMATS), "what to print", "component"),
    Option("write", FLAG, "add the gates to the files", False),
    Option("image", TEXT, "the image of the gates (default: ours, if it is published)"),
    Option("services", FLAG, "also wait for the other services that a workload calls", False),
    Option(
        "time-limit",
        ValueKind("DURATION|none", _read_time_limit, write_duration),
        "how long a workload waits for any server but its own database",
        DEFAULT_TIME_LIMIT,
    ),
    *INPUT_OPTIONS,
)
DESCRIPTION = """\
Print a kustomize Component that makes each workload wait for its databases,
queues, caches and coordination services. Comments give the evidence, and list
the dependencies without a gate. Files change only with --write.

Each PATH is a file or a folder. - means standard input:

  helm template . | precheck suggest --output helm -
"""
SYNTAX = Syntax("precheck suggest", "[OPTIONS] PATH...", DESCRIPTION, OPTIONS)


def run(arguments: list[str], _environment: Mapping[str, str]) -> int:
    """Print or write the gates, and return the exit status."""
    parsed = SYNTAX.read(arguments)
    options = parsed.options
    planner = partial(plan, with_services=options["services"], time_limit=options["time-limit"])
    if options["write"]:
        return _write(parsed, planner)
    return _print(parsed, planner)


def _print(parsed: Arguments, planner: Planner) -> int:
    reader = reader_for(SYNTAX.program, parsed)
    inputs = require_objects(SYNTAX.program, reader.paths, reader.read())
    plans = {stack: planner(stack) for stack in inputs.stacks}
    image = parsed.options["image"] or DEFAULT_IMAGE
    promise = Promise(plans, {})
    match parsed.options["output"]:
        case "json":
            text = as_json(promise, inputs, [])
        case "helm":
            text = init_containers(plans, image)
        case "policy":
            share_cpu(plans)
            promise = promise_of_policies(plans, image)
            text = policies(plans, image)
        case _:
            share_cpu(plans)
            promise = promise_of_component(plans, image)
            text = component(plans, image)
    _report(text, inputs, summary(promise, inputs))
    return OperatorError.exit_status if inputs.broken else 0


def _write(parsed: Arguments, planner: Planner) -> int:
    reader = reader_for(SYNTAX.program, parsed)
    _check_usage_of_write(parsed, reader)
    result = draft(reader, planner, parsed.options["image"] or DEFAULT_IMAGE)
    # The new files may fix an error, such as a failed test in an earlier patch.
    inputs = require_objects(SYNTAX.program, reader.paths, reader.read(result.files))
    reader.boundary.write(result.files)

    written = sorted(os.path.relpath(file) for file in result.files)
    if parsed.options["output"] == "json":
        text = as_json(result.promise, inputs, written)
    else:
        text = "".join(f"{escaped(name)}\n" for name in written)
    _report(text, inputs, [*notes(result), *summary(result.promise, inputs)])
    if inputs.broken:
        return OperatorError.exit_status
    return 1 if result.has_failed else 0


def _check_usage_of_write(parsed: Arguments, reader: Reader) -> None:
    output = parsed.options["output"]
    if not parsed.options["image"] and not IS_PUBLISHED:
        problem = "the gates need an image, and none is published yet"
        remedy = "build one, and add --image REGISTRY/service-precheck:TAG"
    elif output not in ("component", "json"):
        problem = f"it cannot write --output {output}"
        remedy = "remove --write, and save the output yourself"
    elif reader.boundary.has_streams:
        problem = "it cannot change standard input or a pipe"
        remedy = "name a file or a folder"
    else:
        return
    raise OperatorError((Mistake(Masked("--write"), problem, remedy),))


def _report(result: str, inputs: Inputs, lines: Iterable[str]) -> None:
    """Print the result first, so that the notes and the summary stay on the screen."""
    print(result, end="", flush=True)
    report_gaps(SYNTAX.program, inputs)
    warn_about_fields(SYNTAX.program, inputs.stacks)
    print_error("".join(f"{line}\n" for line in lines))
