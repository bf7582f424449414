"""Show the results of lint as text or JSON."""

import json
from collections.abc import Iterator

from service_precheck.core.text import counted, escaped
from service_precheck.stack.inputs.manifests import Inputs
from service_precheck.stack.lint.findings import Level

from .report import LintReport, MergedFinding
from .skipped import skipped_targets

VERSION = 1


def text(report: LintReport) -> Iterator[str]:
    """Yield a line for each finding, and a summary."""
    for result in report.results:
        finding = result.finding
        source = escaped(finding.location.place)
        yield f"{source}: {finding.level}: {result.message} [{finding.rule}]"
    yield f"checked {_size(report.inputs)}: {', '.join(_totals(report))}"


def _size(inputs: Inputs) -> str:
    stacks = inputs.stacks
    workloads = sum(len(stack.written_workloads) for stack in stacks)
    releases = sum(len(stack.releases) for stack in stacks)
    counts = []
    if workloads or not releases:
        counts.append(counted(workloads, "workload"))
    if releases:
        counts.append(counted(releases, "Flux release"))
    size = " and ".join(counts)
    if len(stacks) > 1:
        size += f" in {len(stacks)} stacks"
    return size


def _totals(report: LintReport) -> Iterator[str]:
    yield counted(report.count(Level.ERROR) + len(report.inputs.broken), "error")
    yield counted(report.count(Level.WARNING), "warning")
    if report.unseen:
        yield counted(sum(report.unseen.values()), "skipped input")
    skipped = skipped_targets(report.inputs.stacks)
    if skipped:
        yield counted(sum(map(len, skipped.values())), "skipped target")


def as_json(report: LintReport) -> Iterator[str]:
    """Yield the report as one JSON object."""
    broken = [
        {"source": file.source, "wrong": file.problem, "right": file.remedy}
        for file in report.inputs.broken
    ]
    found = list(map(_fields, report.results))
    fields = {"v": VERSION, "findings": found, "broken": broken, "unseen": report.unseen}
    yield json.dumps(fields, indent=2)


def _fields(result: MergedFinding) -> dict[str, object]:
    finding, subject = result.finding, result.finding.subject
    return {
        "level": finding.level,
        "rule": finding.rule,
        "object": str(subject),
        "namespace": subject.namespace,
        "source": finding.location.source,
        "template": finding.location.helm_template,
        "stacks": list(filter(None, result.stacks)),
        "wrong": finding.problem,
        "right": finding.remedy,
    }
