"""Collect targets from the arguments, from files, from the environment, and from annotations.

`--annotations` names a downward API volume. The kubelet updates its files when an annotation
changes, and writes an empty one for a missing annotation. See
https://kubernetes.io/docs/concepts/workloads/pods/downward-api/.
"""

import os
from collections.abc import Mapping, Sequence
from typing import Any, NamedTuple

from service_precheck.arguments import (
    ALLOW_EMPTY,
    ANNOTATIONS_OPTION,
    ENV_FILE,
    WAIT_FOR,
    Arguments,
    before_command,
    implies_auto,
    opening_reason,
    with_advice,
)
from service_precheck.core.errors import InvalidInput, UsageError
from service_precheck.reading import Reading, builder_for, with_files
from service_precheck.system import extras
from service_precheck.targets.advice.foreign_syntax import (
    foreign_exec,
    misplaced_commands,
    starts_with_tool,
)
from service_precheck.targets.building.variables import Variables
from service_precheck.targets.groups import AUTO, Group
from service_precheck.targets.input_files import read_input, source_name
from service_precheck.targets.lines import TARGETS_VARIABLE, annotation_lines, lines
from service_precheck.targets.masking import mask

MAX_FILE_BYTES = 4 * 1024 * 1024
TARGETS_FILE = "wait-for"
REASON_FILE = "open"
# Kubernetes allows 256 KiB for all annotations of an object.
MAX_ANNOTATION_LENGTH = 256 * 1024


class Request(NamedTuple):
    """A valid command line: the options by name, all targets, and the command after `--`.

    `environment` has the variables, with those of `--env-file`.
    """

    options: dict[str, Any]
    root: Group
    command: tuple[str, ...]
    environment: Mapping[str, str]


def read_request(
    program: str,
    arguments: Sequence[str],
    parsed: Arguments,
    environment: Mapping[str, str],
    *,
    probed: bool,
    allows_skipping: bool,
) -> Request:
    """Parse the targets of a command line. Raises UsageError with all errors in the input.

    Raises TimeoutError if reading a file takes longer than `--timeout`. `probed` and
    `allows_skipping` are for the `Builder`.
    """
    texts: list[tuple[str, str]] = [*parsed.operands]
    errors = list(parsed.errors)
    timeout = parsed.options.get("timeout")
    for path in parsed.options["from"]:
        texts += lines(_read_file(path, "--from", timeout, errors), source_name(path))
    texts += lines(environment.get(TARGETS_VARIABLE, ""), TARGETS_VARIABLE)
    annotations = parsed.options.get("annotations")
    if annotations:
        path = os.path.join(annotations, TARGETS_FILE)
        texts += annotation_lines(_read_file(path, ANNOTATIONS_OPTION, timeout, errors), WAIT_FOR)
    # `rbac` runs on another machine than the gate, and reads no settings.
    reads_settings = ENV_FILE.name in parsed.options
    has_variable = TARGETS_VARIABLE in environment
    if reads_settings and implies_auto(parsed, has_targets_variable=has_variable):
        texts.append((AUTO, "the default"))
    builder = builder_for(Variables(environment), probed=probed, allows_skipping=allows_skipping)
    reading, root = Reading(texts), None
    try:
        if reads_settings:
            reading.read_settings(builder)
        reading.build(builder)
        if annotations:
            reading.check_as_annotation()
        if probed:
            reading.apply(with_files)
        root = reading.group(is_local=reads_settings)
    except UsageError as error:
        errors += error.errors
    may_be_empty = annotations or parsed.options.get(ALLOW_EMPTY.name)
    if not (texts or errors or may_be_empty):
        errors.append(_no_targets(program, parsed, environment, probed=probed))
    errors = foreign_exec(parsed.operands) or errors or misplaced_commands(parsed.operands)
    may_be_foreign = not annotations and (errors or starts_with_tool(parsed.operands))
    if may_be_foreign and (suggestion := _suggest(arguments, parsed)):
        raise UsageError(suggestion)
    if errors or root is None:
        raise UsageError(*(with_advice(errors, arguments) if parsed.is_gate else errors))
    return Request(parsed.options, root, parsed.command, environment)


def _suggest(arguments: Sequence[str], parsed: Arguments) -> InvalidInput | None:
    """Return an error with the targets to write, if the input is meant for another tool."""
    if missing := extras.missing_cli():
        if not starts_with_tool(parsed.operands) or len(parsed.operands) == 1:
            return None
        # Otherwise, the gate would wait for ever for a host named `nslookup`.
        tool, place = parsed.operands[0]
        remedy = f"write dns://{tool} if it is a host; to translate the command, {missing.remedy}"
        return InvalidInput(f"{tool} looks like a command, not like a target", remedy, place)
    from service_precheck.stack.shell import suggestions  # noqa: PLC0415 it loads tree-sitter

    return suggestions.suggest(before_command(arguments))


def _no_targets(
    program: str, parsed: Arguments, environment: Mapping[str, str], *, probed: bool
) -> InvalidInput:
    sources = ["the command line", *map(source_name, parsed.options["from"])]
    if TARGETS_VARIABLE in environment:
        sources.append(TARGETS_VARIABLE)
    problem = f"there is no target in {' or '.join(sources)}"
    if not (probed or parsed.is_gate):
        return InvalidInput(problem, f"write {program} TARGET..., or set {TARGETS_VARIABLE}")
    command = " -- COMMAND" if parsed.command else ""
    advice = (
        f"write {program} auto{command} for the servers in the environment variables, "
        "or name other targets; --help shows examples"
    )
    if parsed.is_gate and len(sources) > 1:
        advice += ". If the list may be empty, add --allow-empty"
    return InvalidInput(problem, advice)


def _read_file(path: str, option: str, timeout: float | None, errors: list[InvalidInput]) -> str:
    """Return the text of the file that an option names, or add an error. Raises TimeoutError."""
    try:
        return read_input(path, option, MAX_FILE_BYTES, timeout)
    except UsageError as error:
        errors += error.errors
        return ""


def reason_to_open(folder: str | None) -> str:
    """Return why somebody has opened the gate by hand, or "" if nobody has."""
    return opening_reason(_annotation(folder, REASON_FILE)) if folder else ""


def unparsed_targets(folder: str) -> list[str]:
    """Return the annotation's targets without their secrets. They may be invalid."""
    return [mask(text) for text, _ in lines(_annotation(folder, TARGETS_FILE), TARGETS_FILE)]


def _annotation(folder: str, name: str) -> str:
    try:
        with open(os.path.join(folder, name), encoding="utf-8", errors="replace") as file:
            return file.read(MAX_ANNOTATION_LENGTH)
    except OSError:
        return ""
