"""Show the results of lint as text, JSON or SARIF."""

from __future__ import annotations

import json
import os
from collections import defaultdict
from collections.abc import Iterator
from pathlib import Path
from urllib.parse import quote

from service_precheck.core.text import escaped
from service_precheck.kubernetes.objects import Json
from service_precheck.stack.model.containers import commands_run, containers
from service_precheck.stack.model.gates import gate, is_gate
from service_precheck.stack.model.objects import Stack
from service_precheck.stack.shell.script import UNREAD

from .findings import DESCRIPTIONS, Level, Rule
from .rules import Report, Result, skipped

VERSION = 1


def notes(stacks: list[Stack]) -> Iterator[str]:
    """Yield a sentence for each reason why lint could not check some waits."""
    outside = defaultdict[str, set[str]](set)
    for name, namespace in _skipped(stacks):
        outside[namespace].add(name)
    for namespace, names in sorted(outside.items()):
        reason = "not found in the files; for a name like SERVICE.NAMESPACE, add -n NAMESPACE"
        if namespace:
            advice = f"if you apply them there, add -n {namespace}"
            reason = f"the files have no objects in the namespace {namespace}; {advice}"
        yield f"skipped {', '.join(sorted(names))}: {reason}"
    unknown = {
        f"env({name})"
        for stack in stacks
        for workload in stack.workloads
        for container, _ in containers(workload)
        if is_gate(container)
        for name in gate(container, workload, stack).unknown
    }
    if unknown:
        names_text = ", ".join(sorted(unknown))
        yield f"skipped parts of the targets with {names_text}: the values are unknown"
    if unread := {name for stack in stacks for name in _with_unread_scripts(stack)}:
        yield f"skipped parts of the scripts of {', '.join(sorted(unread))}: they are too complex"


def _with_unread_scripts(stack: Stack) -> Iterator[str]:
    for workload in stack.workloads:
        for container, _ in containers(workload):
            if any(command is UNREAD for command in commands_run(container, workload, stack)):
                yield str(workload)


def text(report: Report) -> Iterator[str]:
    """Yield a line for each finding, and a summary."""
    for result in report.results:
        finding = result.finding
        source = escaped(finding.subject.source)
        yield f"{source}: {finding.level}: {result.message} [{finding.rule}]"
    stacks = report.inputs.stacks
    sizes = {
        "workload": sum(len(stack.workloads) for stack in stacks),
        "Flux release": sum(len(stack.releases) for stack in stacks),
    }
    checked = " and ".join(_counted(size, noun) for noun, size in sizes.items() if size)
    where = f" in {len(stacks)} stacks" if len(stacks) > 1 else ""
    gaps = {
        "unseen part": sum(report.unseen.values()),
        "skipped target": len(_skipped(stacks)),
    }
    errors = report.count(Level.ERROR) + len(report.inputs.broken)
    counts = [_counted(errors, Level.ERROR), _counted(report.count(Level.WARNING), Level.WARNING)]
    counts += (_counted(count, noun) for noun, count in gaps.items() if count)
    yield f"checked {checked or '0 workloads'}{where}: {', '.join(counts)}"


def as_json(report: Report) -> Iterator[str]:
    """Yield the report as one JSON object."""
    broken = [
        {"source": file.source, "wrong": file.problem, "right": file.remedy}
        for file in report.inputs.broken
    ]
    found = list(map(_fields, report.results))
    fields = {"v": VERSION, "findings": found, "broken": broken, "unseen": report.unseen}
    yield json.dumps(fields, indent=2)


def _fields(result: Result) -> dict[str, object]:
    finding, subject = result.finding, result.finding.subject
    return {
        "level": finding.level,
        "rule": finding.rule,
        "object": str(subject),
        "namespace": subject.namespace,
        "source": subject.source,
        "stacks": list(filter(None, result.stacks)),
        "wrong": finding.problem,
        "right": finding.remedy,
    }


def _counted(count: int, noun: str) -> str:
    return f"{count} {noun}{'s' * (count != 1)}"


def _skipped(stacks: list[Stack]) -> set[tuple[str, str]]:
    return {target for stack in stacks for target in skipped(stack)}


def sarif(report: Report) -> Iterator[str]:
    """Yield a log with one run, for GitHub code scanning and editors.

    See https://docs.oasis-open.org/sarif/sarif/v2.1.0/sarif-v2.1.0.html.
    """
    texts = ("shortDescription", "fullDescription", "help")
    rules = [{"id": rule} | {key: {"text": DESCRIPTIONS[rule]} for key in texts} for rule in Rule]
    unseen = [
        {"level": "note", "message": {"text": f"not checked: {kind.replace('_', ' ')} ({count})"}}
        for kind, count in report.unseen.items()
    ]
    results = [
        _result(Rule.MANIFEST, Level.ERROR, f"{file.problem}; {file.remedy}", file.source)
        for file in report.inputs.broken
    ]
    for result in report.results:
        finding = result.finding
        results.append(_result(finding.rule, finding.level, result.message, finding.subject.source))
    run = {
        "tool": {"driver": {"name": "precheck lint", "version": report.version, "rules": rules}},
        "invocations": [{"executionSuccessful": True, "toolExecutionNotifications": unseen}],
        "results": results,
    }
    schema = "https://json.schemastore.org/sarif-2.1.0.json"
    yield json.dumps({"$schema": schema, "version": "2.1.0", "runs": [run]}, indent=2)


def _result(rule: Rule, level: Level, message: str, source: str) -> Json:
    file, _, line = source.rpartition(":")
    location = {"artifactLocation": {"uri": _uri(file)}, "region": {"startLine": max(int(line), 1)}}
    return {
        "ruleId": rule,
        "level": level,
        "message": {"text": message},
        "locations": [{"physicalLocation": location}],
    }


def _uri(file: str) -> str:
    """Return a URI that is relative to the working directory, if the file is below it."""
    path = Path(os.path.abspath(file))
    if path.is_relative_to(Path.cwd()):
        return quote(os.fsencode(path.relative_to(Path.cwd()).as_posix()))
    return path.as_uri()
