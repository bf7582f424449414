"""`precheck suggest`: write the gates that manifests lack."""

from __future__ import annotations

import os
from collections.abc import Iterable, Mapping
from functools import partial

from service_precheck.command_line import Arguments
from service_precheck.core.errors import Masked, UsageError, invalid
from service_precheck.core.project import DEFAULT_IMAGE, IS_PUBLISHED
from service_precheck.core.text import counted, escaped
from service_precheck.stack.inputs.boundary import Boundary
from service_precheck.stack.inputs.reader import Reader
from service_precheck.stack.inputs.repository import Inputs
from service_precheck.stack.inputs.settings import FILE_NAME, Settings, read_settings
from service_precheck.stack.model.containers.gates import is_gate
from service_precheck.stack.suggest.decisions import unmatched_names
from service_precheck.stack.suggest.delivery import Promise
from service_precheck.stack.suggest.output.annotation import pod_annotations, promise_of_annotations
from service_precheck.stack.suggest.output.component import component, promise_of_component
from service_precheck.stack.suggest.output.helm import init_containers
from service_precheck.stack.suggest.output.report import as_json
from service_precheck.stack.suggest.output.summary import note, summary
from service_precheck.stack.suggest.plan import plan
from service_precheck.stack.suggest.suggestion import share_cpu
from service_precheck.stack.suggest.writing.notes import notes
from service_precheck.stack.suggest.writing.write import Planner, draft, without_generated_gates
from service_precheck.targets.target import Option
from service_precheck.targets.values import DURATION, FLAG, TEXT, choice

from .printing import print_error
from .stacks import (
    CLUSTER_OPTIONS,
    INPUT_OPTIONS,
    from_cluster,
    names_cluster,
    reader_for,
    report_skipped_inputs,
    require_objects,
    warn_about_fields,
)
from .syntax import Syntax

FORMATS = ("component", "annotation", "helm", "json")
# These decide whether a gate can run, and whether it can reach its servers.
_KINDS_IN_CLUSTER = (
    "endpointslices",
    "limitranges",
    "namespaces",
    "networkpolicies",
    "resourcequotas",
)
OPTIONS = (
    Option("output", choice(*FORMATS), "the format of the output", "component"),
    Option("write", FLAG, "write a Component with the gates into each kustomize overlay", False),
    Option("check", FLAG, "change nothing, but exit with 1 if --write would change a file", False),
    Option("image", TEXT, f"the image of the gates; overrides the image in {FILE_NAME}"),
    Option(
        "services", FLAG, "also wait for services other than databases, queues and caches", False
    ),
    Option(
        "timeout",
        DURATION,
        "the timeout of each suggested target (default: 4m for databases, or else 2m)",
    ),
    *INPUT_OPTIONS,
    *CLUSTER_OPTIONS,
)
DESCRIPTION = """\
Print a kustomize Component that adds a gate to each workload: an init container
that waits for its databases, queues, caches and coordination services. Comments
show where each address was found, and list the dependencies that were left out.
Files change only with --write. To require, ignore or add a dependency, use
.precheck.yaml at the root of the repository.

Each PATH is a file or a folder. - means standard input:

  helm template . | precheck suggest --output helm -
  precheck suggest --cluster -n shop --output helm
"""
SYNTAX = Syntax("precheck suggest", "[OPTIONS] (PATH... | --cluster)", DESCRIPTION, OPTIONS)


def run(arguments: list[str], _environment: Mapping[str, str]) -> int:
    """Print or write the gates, and return the exit status."""
    parsed = SYNTAX.read(arguments)
    writes = parsed.options["write"] or parsed.options["check"]
    if names_cluster(parsed):
        if writes:
            problem = "--write and --check need files, not a cluster"
            raise invalid(problem, "remove the option, and save the output")
        stack = from_cluster(SYNTAX.program, parsed, _KINDS_IN_CLUSTER)
        pods = (workload.pod for workload in stack.written_workloads)
        if any(is_gate(container) for pod in pods for container in pod.init_containers):
            warning = "the output omits the gates that are already deployed; keep their files"
            print_error(f"{SYNTAX.program}: {warning}\n")
        return _print(parsed, Inputs([stack], [], {}), read_settings(Boundary(["."])))
    reader = reader_for(SYNTAX.program, parsed)
    if writes:
        return _write(parsed, reader)
    inputs = require_objects(SYNTAX.program, reader.paths, without_generated_gates(reader))
    return _print(parsed, inputs, reader.settings)


def _planner(parsed: Arguments, settings: Settings) -> Planner:
    with_services, timeout = parsed.options["services"], parsed.options["timeout"]
    return partial(plan, settings=settings, with_services=with_services, timeout=timeout)


def _print(parsed: Arguments, inputs: Inputs, settings: Settings) -> int:
    image = parsed.options["image"] or settings.image or DEFAULT_IMAGE
    planner = _planner(parsed, settings)
    plans = {stack: planner(stack) for stack in inputs.stacks}
    promise = Promise(plans, {})
    match parsed.options["output"]:
        case "json":
            text = as_json(promise, inputs, [])
        case "helm":
            text = init_containers(plans, image)
        case "annotation":
            promise = promise_of_annotations(plans)
            text = pod_annotations(plans)
        case _:
            share_cpu(plans)
            promise = promise_of_component(plans, image)
            text = component(plans, image)
    _report(text, inputs, [*unmatched_names(settings, plans), *summary(promise, inputs)])
    return UsageError.exit_status if inputs.broken else 0


def _write(parsed: Arguments, reader: Reader) -> int:
    image = parsed.options["image"] or reader.settings.image
    _check_usage_of_write(parsed, reader, image)
    result = draft(reader, _planner(parsed, reader.settings), image or DEFAULT_IMAGE)
    # The new files may fix an error, such as a failed test in an earlier patch.
    inputs = require_objects(SYNTAX.program, reader.paths, reader.read(result.files))
    files = counted(len(result.files), "file")
    if parsed.options["check"]:
        outcome = f"--write would change {files}"
    else:
        reader.boundary.write(result.files)
        outcome = f"changed {files}"

    names = sorted(os.path.relpath(file) for file in result.files)
    if parsed.options["output"] == "json":
        text = as_json(result.promise, inputs, names)
    else:
        text = "".join(f"{escaped(name)}\n" for name in names)
    lines = [*unmatched_names(reader.settings, result.promise.plans), *notes(result)]
    _report(text, inputs, [*lines, *note(outcome), *summary(result.promise, inputs)])
    if inputs.broken:
        return UsageError.exit_status
    return 1 if result.has_failed or (parsed.options["check"] and result.files) else 0


def _check_usage_of_write(parsed: Arguments, reader: Reader, image: str) -> None:
    output = parsed.options["output"]
    option = "--check" if parsed.options["check"] else "--write"
    if parsed.options["check"] and parsed.options["write"]:
        problem, remedy = "it does not work with --write", "remove one of them"
    elif not image and not IS_PUBLISHED:
        problem = "the gates need an image, and none is published yet"
        remedy = f"build one, and add `image: REGISTRY/service-precheck:TAG` to {FILE_NAME}"
    elif output not in ("component", "json"):
        problem = f"it does not work with --output {output}"
        remedy = f"remove {option}, and save the output yourself"
    elif reader.boundary.has_streams:
        problem = "it cannot change standard input or a pipe"
        remedy = "name a file or a folder"
    else:
        return
    raise invalid(problem, remedy, given=Masked(option))


def _report(result: str, inputs: Inputs, lines: Iterable[str]) -> None:
    """Print the result first, so that the notes and the summary stay on the screen."""
    print(result, end="", flush=True)
    report_skipped_inputs(SYNTAX.program, inputs)
    warn_about_fields(SYNTAX.program, inputs.stacks)
    print_error("".join(f"{line}\n" for line in lines))
