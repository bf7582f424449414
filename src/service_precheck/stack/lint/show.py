"""Show the results of lint as text or as JSON."""

from __future__ import annotations

import json
from collections.abc import Iterator

from service_precheck.core.text import escaped
from service_precheck.stack.model.containers import containers
from service_precheck.stack.model.gates import gate, is_gate
from service_precheck.stack.model.objects import Stack, Workload

from .findings import Level
from .report import Report, Result
from .rules import skipped

VERSION = 1


def notes(stacks: list[Stack]) -> Iterator[str]:
    """Yield a sentence for each reason why lint could not check some waits."""
    outside: dict[str, set[str]] = {}
    for name, namespace in _skipped(stacks):
        outside.setdefault(namespace, set()).add(name)
    for namespace, names in sorted(outside.items()):
        reason = (
            f"the files have no objects in the namespace {namespace}; if you apply them there, "
            f"add -n {namespace}"
            if namespace
            else "not found in the files; for a name like SERVICE.NAMESPACE, add -n NAMESPACE"
        )
        yield f"skipped {', '.join(sorted(names))}: {reason}"
    unknown = {
        f"$({name})"
        for stack in stacks
        for workload in stack.workloads
        for name in _unknown(workload, stack)
    }
    if unknown:
        names_text = ", ".join(sorted(unknown))
        yield f"skipped parts of the targets with {names_text}: the values are unknown"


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
        "broken file": len({broken.file for broken in report.inputs.broken}),
        "unseen part": sum(report.unseen.values()),
        "skipped target": len(_skipped(stacks)),
    }
    counts = [_counted(report.count(level), level) for level in Level]
    counts += (_counted(count, noun) for noun, count in gaps.items() if count)
    yield f"checked {checked or '0 workloads'}{where}: {', '.join(counts)}"


def as_json(report: Report) -> Iterator[str]:
    """Yield the report as one JSON object."""
    broken = [
        {"source": f"{file.file}:{file.line}", "wrong": file.problem, "right": file.remedy}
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


def _unknown(workload: Workload, stack: Stack) -> Iterator[str]:
    for container, _ in containers(workload):
        if is_gate(container):
            yield from gate(container, workload, stack).unknown
