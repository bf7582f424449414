"""Show the results of lint as text, as JSON or as a diagram."""

from __future__ import annotations

import json
from collections.abc import Iterator

from service_precheck.core.text import escaped
from service_precheck.stack.model.startup import Startup
from service_precheck.stack.model.waits import containers, gate, is_gate

from .findings import Finding, Level
from .rules import skipped

VERSION = 1
MAX_LINE_LENGTH = 2000


def notes(startup: Startup) -> Iterator[str]:
    """Yield a sentence for each reason why lint could not check some waits."""
    outside: dict[str, set[str]] = {}
    for name, namespace in skipped(startup):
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
        for workload in startup.waits
        for container, _ in containers(workload)
        if is_gate(container)
        for name in gate(container, workload, startup.stack).unknown
    }
    if unknown:
        names_text = ", ".join(sorted(unknown))
        yield f"skipped parts of the targets with {names_text}: the values are unknown"


def text(found: list[Finding], startup: Startup) -> Iterator[str]:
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
            is_gate(container) and gate(container, workload, startup.stack).unknown
            for container, _ in containers(workload)
        )
        for workload, waits in startup.waits.items()
    )
    errors = sum(finding.level == Level.ERROR for finding in found)
    counts = ((errors, "error"), (len(found) - errors, "warning"))
    total = ", ".join(f"{count} {name}{'s' * (count != 1)}" for count, name in counts)
    if count := len(set(skipped(startup))):
        total += f", {count} target{'s' * (count != 1)} skipped"
    workloads = f"{len(startup.waits)} workload{'s' * (len(startup.waits) != 1)}"
    verb = "waits" if 1 in (waiting, len(startup.waits)) else "wait"
    yield f"{waiting} of {workloads} {verb} for something: {total}"


def as_json(found: list[Finding], _startup: Startup) -> Iterator[str]:
    """Yield the findings as one JSON object."""
    yield json.dumps({"v": VERSION, "findings": list(map(_fields, found))}, indent=2)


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
