"""`precheck lint`: find mistakes about waiting in Kubernetes manifests, before anybody applies
them."""

from __future__ import annotations

import json
import os
import sys
from collections.abc import Iterator, Mapping

from service_precheck.core.errors import Mistake, OperatorError
from service_precheck.core.text import escaped
from service_precheck.stack.diagram import diagram
from service_precheck.stack.lint.graph import Graph
from service_precheck.stack.lint.manifests import Manifests
from service_precheck.stack.lint.rules import ERROR, Finding, findings, skipped
from service_precheck.stack.waits import containers, gate, is_gate
from service_precheck.targets.target import Option
from service_precheck.targets.values import TEXT, choice

from .syntax import Syntax

VERSION = 1
OPTIONS = (
    Option("output", choice("text", "json", "mermaid"), "the format of the results", "text"),
    Option("namespace", TEXT, "the namespace of objects that do not name one", "default"),
)
DESCRIPTION = """\
Find mistakes about waiting in Kubernetes manifests, such as cycles, wrong names
and wrong ports. Each PATH is a file or a folder. - means standard input:

  helm template . | precheck lint -

The exit status is 0 without errors (there may be warnings), 1 with errors, and
2 for wrong usage.
"""
SYNTAX = Syntax("precheck lint", "[OPTIONS] PATH...", DESCRIPTION, OPTIONS)


def run(arguments: list[str], _environment: Mapping[str, str]) -> int:
    """Print the mistakes in the manifests, and return the exit status."""
    parsed = SYNTAX.read(arguments)
    options = parsed.options
    if not parsed.operands:
        advice = "write precheck lint PATH..., or precheck lint - to read standard input"
        raise OperatorError((Mistake("", "there is no file to read", advice),))
    manifests = Manifests([path for path, _ in parsed.operands], options["namespace"])
    # The gates will not run where lint runs. So the check of a `kube:` target must not see the pod
    # of a CI job.
    os.environ.pop("KUBERNETES_SERVICE_HOST", None)
    graph = Graph(manifests.stack)
    found = sorted(findings(graph), key=lambda one: one.level != ERROR)
    if count := len(manifests.templates):
        templates, them = ("1 template", "it") if count == 1 else (f"{count} templates", "them")
        sys.stderr.write(
            f"precheck lint: skipped {templates} of a Helm chart; to check {them}, run "
            "helm template . | precheck lint -\n"
        )
    sys.stderr.writelines(f"precheck lint: {escaped(note, 2000)}\n" for note in _notes(graph))
    if options["output"] == "json":
        document = {"v": VERSION, "findings": [_fields(one) for one in found]}
        sys.stdout.write(json.dumps(document, indent=2) + "\n")
    else:
        lines = diagram(_arrows(graph)) if options["output"] == "mermaid" else _lines(found, graph)
        sys.stdout.writelines(f"{line}\n" for line in lines)
    return int(any(one.level == ERROR for one in found))


def _notes(graph: Graph) -> Iterator[str]:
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
        for one, _ in containers(workload)
        if is_gate(one)
        for name in gate(one, workload, graph.stack).unknown
    }
    if unknown:
        names_text = ", ".join(sorted(unknown))
        yield f"skipped parts of the targets with {names_text}: the values are unknown"


def _lines(found: list[Finding], graph: Graph) -> Iterator[str]:
    for one in found:
        yield escaped(
            f"{one.subject.source}: {one.level}: {one.subject}: {one.problem}; {one.remedy}", 2000
        )
    # A gate also waits if the values in its targets are unknown here.
    waiting = sum(
        bool(waits)
        or any(
            is_gate(one) and gate(one, workload, graph.stack).unknown
            for one, _ in containers(workload)
        )
        for workload, waits in graph.waits.items()
    )
    errors = sum(one.level == ERROR for one in found)
    counts = ((errors, "error"), (len(found) - errors, "warning"))
    total = ", ".join(f"{count} {name}{'s' * (count != 1)}" for count, name in counts)
    if count := len(set(skipped(graph))):
        total += f", {count} target{'s' * (count != 1)} skipped"
    workloads = f"{len(graph.waits)} workload{'s' * (len(graph.waits) != 1)}"
    verb = "waits" if 1 in (waiting, len(graph.waits)) else "wait"
    yield f"{waiting} of {workloads} {verb} for something: {total}"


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
        for text, others in graph.edges(workload):
            yield from ((graph.label(workload), text, other) for other in others)
