"""Merge the findings of the stacks of one input."""

from collections import defaultdict
from collections.abc import Iterator
from dataclasses import dataclass

from service_precheck.core.text import escaped
from service_precheck.stack.inputs.manifests import Inputs
from service_precheck.stack.lint.findings import Finding, Level
from service_precheck.stack.lint.rules import findings
from service_precheck.stack.model.objects.stack import Stack
from service_precheck.stack.model.start.startup import Startup

MAX_LINE_LENGTH = 2000


@dataclass(frozen=True)
class MergedFinding:
    """A finding, and its stacks. It `is_general` if it is in each stack with its object."""

    finding: Finding
    stacks: list[str]
    is_general: bool

    @property
    def message(self) -> str:
        """The object, the problem and the remedy, in one printable line."""
        finding = self.finding
        where = "" if self.is_general else f" in {', '.join(self.stacks)}"
        message = f"{finding.subject}{where}: {finding.problem}; {finding.remedy}"
        if template := finding.location.helm_template:
            message = f"{template}: {message}"
        return escaped(message, MAX_LINE_LENGTH)


@dataclass(frozen=True)
class LintReport:
    """The results of one run, the errors first. `version` is that of the program."""

    inputs: Inputs
    results: list[MergedFinding]
    version: str

    @classmethod
    def of(cls, inputs: Inputs, version: str) -> LintReport:
        """Apply all rules to each stack."""
        merged = _merged(inputs.stacks)
        results = sorted(merged, key=lambda result: result.finding.level is not Level.ERROR)
        return cls(inputs, results, version)

    @property
    def unseen(self) -> dict[str, int]:
        """The number of parts of each kind that lint could not see."""
        return {kind.name.lower(): len(places) for kind, places in self.inputs.unseen.items()}

    def count(self, level: Level) -> int:
        """Return the number of findings with a level."""
        return [result.finding.level for result in self.results].count(level)


def _merged(stacks: list[Stack]) -> Iterator[MergedFinding]:
    stacks_by_source = defaultdict[str, set[str]](set)
    copies = defaultdict[tuple[str, ...], dict[str, Finding]](dict)
    for stack in stacks:
        for resource in stack.objects:
            stacks_by_source[resource.source].add(stack.name)
        for finding in findings(Startup(stack)):
            key = (
                finding.location.place,
                str(finding.subject),
                finding.level,
                finding.problem,
                finding.remedy,
            )
            copies[key].setdefault(stack.name, finding)
    for by_stack in copies.values():
        finding = next(iter(by_stack.values()))
        is_general = stacks_by_source[finding.location.source] == set(by_stack)
        yield MergedFinding(finding, list(by_stack), is_general)
