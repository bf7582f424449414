"""Show the steps to a cause as a table. All text from the cluster is escaped here."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from textwrap import wrap

from service_precheck.core.text import escaped
from service_precheck.stack.model.api.meta import Reference
from service_precheck.stack.model.objects.operators.applications import Application
from service_precheck.stack.model.objects.operators.custom import CustomResource
from service_precheck.stack.model.objects.operators.releases import Release
from service_precheck.stack.model.objects.parsing import class_for

from .answer import Answer, Explanation
from .cause_kinds import CauseKind
from .headline import ROUTES
from .steps import Named, Step
from .words import MAX_QUOTE_LENGTH

# If more workloads than this wait for a cause, the text only lists their names.
MAX_ROWS = 12
# The table then has at most this many steps.
MAX_LAST_STEPS = 5
WIDTH = 90


@dataclass(frozen=True)
class StepRow:
    """The visible part of a step. Different steps may look the same."""

    name: str
    text: str
    quotes: tuple[str, ...]
    has_caption: bool


def table(answer: Answer, explanation: Explanation) -> Iterator[str]:
    """Yield the lines for each subject on the way to a cause, with the cause last."""
    last = _last_steps(explanation)
    if len(explanation.resources) > MAX_ROWS:
        shown = last[:MAX_LAST_STEPS]
        yield from _rows(answer, shown)
        yield ""
        yield from _only_names(answer, _others(explanation, shown))
        return
    yield from _rows(answer, explanation.steps)
    to_fix = [step for step in answer.steps if step.kind]
    waiters = [item for item in _others(explanation, to_fix) if item in answer.down]
    if not answer.name and len(waiters) > 2 and _fix_is_enough(explanation):
        yield ""
        yield f"  {len(waiters)} workloads are only waiting, and need no change."


def _last_steps(explanation: Explanation) -> Sequence[Step]:
    """Return the steps that end at the cause. A cycle has none, so take some of its own."""
    last = [step for step in explanation.steps if step.kind]
    if last:
        return last
    return explanation.steps[-MAX_ROWS:]


def _others(explanation: Explanation, steps: Sequence[Step]) -> list[Named]:
    """Return the affected objects besides the subjects of some steps."""
    subjects = {step.subject.resource for step in steps}
    return [resource for resource in explanation.resources if resource not in subjects]


def _fix_is_enough(explanation: Explanation) -> bool:
    if explanation.cause.kind is CauseKind.CYCLE:
        return False
    # Nobody knows whether the revision that is yet to be applied is enough for the waiters.
    return not any(
        isinstance(resource, Release | Application) for resource in explanation.resources
    )


def _rows(answer: Answer, steps: Sequence[Step]) -> Iterator[str]:
    rows = dict.fromkeys(_row(answer, step) for step in steps)
    width = max(len(row.name) for row in rows)
    previous_name = None
    for row in rows:
        label = "" if row.name == previous_name else row.name
        yield from _lines(row, f"  {label:{width}}  ")
        previous_name = row.name


def _row(answer: Answer, step: Step) -> StepRow:
    subject = step.subject
    name = str(subject) if _needs_kind(subject.reference) else subject.name
    name = answer.qualified(name, subject.resource)
    return StepRow(name, step.full_text, step.quotes, bool(step.caption))


def _needs_kind(reference: Reference) -> bool:
    if reference.kind == "namespace":
        return True
    # A route or a producer often has the name of the workload in the next row.
    return issubclass(class_for(reference), ROUTES | CustomResource)


def _lines(row: StepRow, margin: str) -> Iterator[str]:
    if not row.quotes:
        yield escaped(margin + row.text)
        return
    first = escaped(f"{margin}{row.text}:")
    quotes = [escaped(quote, MAX_QUOTE_LENGTH) for quote in row.quotes]
    if len(quotes) == 1 and len(first + quotes[0]) < WIDTH and not row.has_caption:
        yield f"{first} {quotes[0]}"
        return
    yield first
    for quote in quotes:
        yield " " * len(margin) + quote


def _only_names(answer: Answer, resources: list[Named]) -> Iterator[str]:
    names = sorted(answer.qualified(resource.name, resource) for resource in resources)
    words = f"This also affects {', '.join(names)}."
    for line in wrap(escaped(words, len(words)), WIDTH, break_on_hyphens=False):
        yield f"  {line}"
