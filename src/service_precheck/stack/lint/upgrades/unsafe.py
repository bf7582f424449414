"""Merge the unsafe waits of a workload into one warning for each rule."""

from collections import defaultdict
from collections.abc import Iterable, Iterator
from dataclasses import dataclass

from service_precheck.core.text import listed
from service_precheck.stack.lint.findings import Finding, Level, Rule
from service_precheck.stack.model.objects.workloads import Workload
from service_precheck.targets.target import Target

from .requirements import RequiredTarget


@dataclass(frozen=True)
class UnsafeWait:
    """A wait that can block a pod in an upgrade. Its warning has this form:

    it waits for AWAITED, RISK; [BETTER;] CONDITION, write SAFE
    """

    required: RequiredTarget
    rule: Rule
    awaited: str
    risk: str
    condition: str
    safe: Target | str
    better: str = ""

    @property
    def instruction(self) -> str:
        """The words before the safe target."""
        verb = "write" if self.required.wait.is_gate else "use the gate with"
        return f"{self.condition}, {verb}"


def merged_warnings(client: Workload, unsafe: Iterable[UnsafeWait]) -> Iterator[Finding]:
    """Yield one warning for each rule, which names all the objects of its waits."""
    by_rule = defaultdict[Rule, list[UnsafeWait]](list)
    for wait in unsafe:
        by_rule[wait.rule].append(wait)
    for rule, waits in by_rule.items():
        yield Finding(Level.WARNING, rule, client, _problem(waits), _remedy(waits))


def _problem(waits: list[UnsafeWait]) -> str:
    by_risk = _lists_by_key((wait.risk, wait.awaited) for wait in waits)
    return "; ".join(f"it waits for {awaited}, {risk}" for risk, awaited in by_risk.items())


def _remedy(waits: list[UnsafeWait]) -> str:
    better = dict.fromkeys(wait.better for wait in waits if wait.better)
    by_instruction = _lists_by_key((wait.instruction, str(wait.safe)) for wait in waits)
    instructions = [f"{instruction} {safe}" for instruction, safe in by_instruction.items()]
    return "; ".join([*better, *instructions])


def _lists_by_key(pairs: Iterable[tuple[str, str]]) -> dict[str, str]:
    """Return a phrase such as `a, b and c` for each key, with each of its values once."""
    values = defaultdict[str, list[str]](list)
    for key, value in dict.fromkeys(pairs):
        values[key].append(value)
    return {key: listed(words) for key, words in values.items()}
