"""Show the results of lint as text, as JSON or as a diagram."""

from __future__ import annotations

import json
from collections.abc import Iterator

from service_precheck.core.text import escaped
from service_precheck.stack.diagram import diagram
from service_precheck.stack.waits import containers, gate, is_gate

from .graph import Graph
from .rules import Finding, Level, skipped

VERSION = 1
MAX_LINE_LENGTH = 2000


def notes(graph: Graph) -> Iterator[str]:
    """Yield a sentence for each reason why lint could not check some waits."""
    outside: dict[str, set[str]] = {}
    for name, namespace in skipped(graph):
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
        for workload in graph.waits
        for container, _ in containers(workload)
        if is_gate(container)
        for name in gate(container, workload, graph.stack).unknown
    }
    if unknown:
        names_text = ", ".join(sorted(unknown))
        yield f"skipped parts of the targets with {names_text}: the values are unknown"


def text(found: list[Finding], graph: Graph) -> Iterator[str]:
    """Yield a line for each finding, and a summary."""
    for finding in found:
        yield escaped(
            f"{finding.subject.source}: {finding.level}: {finding.subject}: {finding.problem}; "
            f"{finding.remedy}",
            MAX_LINE_LENGTH,
        )
    # A gate also waits if the values in its targets are unknown here.
    waiting = sum(
        bool(waits)
        or any(
            is_gate(container) and gate(container, workload, graph.stack).unknown
            for container, _ in containers(workload)
        )
        for workload, waits in graph.waits.items()
    )
    errors = sum(finding.level == Level.ERROR for finding in found)
    counts = ((errors, "error"), (len(found) - errors, "warning"))
    total = ", ".join(f"{count} {name}{'s' * (count != 1)}" for count, name in counts)
    if count := len(set(skipped(graph))):
        total += f", {count} target{'s' * (count != 1)} skipped"
    workloads = f"{len(graph.waits)} workload{'s' * (len(graph.waits) != 1)}"
    verb = "waits" if 1 in (waiting, len(graph.waits)) else "wait"
    yield f"{waiting} of {workloads} {verb} for something: {total}"


def as_json(found: list[Finding], _graph: Graph) -> Iterator[str]:
    """Yield the findings as one JSON object."""
    yield json.dumps({"v": VERSION, "findings": list(map(_fields, found))}, indent=2)


def mermaid(_found: list[Finding], graph: Graph) -> Iterator[str]:
    """Yield a diagram of the waits."""
    yield from diagram(_arrows(graph))


def _fields(finding: Finding) -> dict[str, object]:
    subject = finding.subject
    return {
        "level": finding.level,
        "rule": finding.rule,
        "object": str(subject),
        "namespace": subject.namespace,
        "source": subject.source,
        "wrong": finding.problem,
        "right": finding.remedy,
    }


def _arrows(graph: Graph) -> Iterator[tuple[str, str, str]]:
    for workload in graph.waits:
        for label, others in graph.edges(workload):
            yield from ((graph.label(workload), label, other) for other in others)
