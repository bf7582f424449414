"""Show an answer as text, as JSON or as a Mermaid diagram.

All text from the cluster is escaped here.
"""

import json
from collections import Counter
from collections.abc import Iterable, Iterator
from textwrap import wrap

from service_precheck.core.text import escaped, listed
from service_precheck.stack.diagram import Arrow, Box, Diagram

from .answer import Answer, Conclusion, Explanation
from .headline import MAX_CAUSES, headline
from .steps import Advice, Diagnosis, Named, Step, Subject
from .table import table
from .words import MAX_QUOTE_LENGTH, RUN, pods_are_ready

VERSION = 1
_MAX_LINE = 2000


def text(answer: Answer, columns: int = 0) -> Iterator[str]:
    """Yield the lines of the answer for people. `columns` is the width of a terminal, or 0."""
    yield from paragraph(headline(answer), columns)
    if answer.verdict is Conclusion.UP:
        scope = f" for the namespace {answer.namespace}" if answer.namespace else ""
        yield from paragraph(f"Checked {listed(answer.checked)}{scope}.", columns)
    elif answer.verdict is Conclusion.UNKNOWN:
        yield "The objects that kubectl could read show no problem."
        yield ""
        advice = "if this is forbidden, ask for RBAC access"
        yield from next_step(answer.blind_spots[0].command, advice, columns)
    for count, explanation in enumerate(answer.explanations):
        cause = explanation.cause
        yield ""
        if not answer.namespace:
            yield escaped(f"Cause {count + 1}: {cause.sentence}.")
            yield ""
        elif count >= MAX_CAUSES:
            yield escaped(f"Also: {cause.sentence}.")
            yield ""
        yield from table(answer, explanation)
        yield ""
        yield from next_step(cause.command, cause.advice, columns)
    for note in (*_remarks(answer), *answer.notes):
        yield ""
        yield from _note(note, columns)


def paragraph(words: str, columns: int, first: str = "", rest: str = "") -> list[str]:
    """Return the escaped lines of a text, with their indents. Lines break only at spaces."""
    line = escaped(words, _MAX_LINE)
    if not columns:
        return [first + line]
    return wrap(
        line,
        columns,
        initial_indent=first,
        subsequent_indent=rest,
        break_long_words=False,
        break_on_hyphens=False,
    )


def next_step(command: str, advice: Advice, columns: int) -> list[str]:
    """Return the lines with a command and its advice. One can paste them into a shell."""
    line = escaped(f"Next: {command}    # {advice}" if advice else f"Next: {command}", _MAX_LINE)
    if not columns or len(line) <= columns:
        return [line]
    comments = paragraph(str(advice), columns, "      # ", "      # ")
    return [*_continued(command, columns, "Next: "), *comments]


def _note(note: str, columns: int) -> list[str]:
    """Return the lines of a note. A command at its end gets lines of its own, for pasting."""
    words, _, command = note.partition(f"{RUN} ")
    if not (columns and command):
        return paragraph(note, columns)
    return [*paragraph(words + RUN, columns), *_continued(command, columns, " " * 6)]


def _continued(command: str, columns: int, first: str) -> list[str]:
    *lines, last = paragraph(command, columns - 2, first, " " * 8)
    return [*(f"{line} \\" for line in lines), last]


def _remarks(answer: Answer) -> Iterator[str]:
    """Yield the sentences that follow the causes."""
    names = _names_with_a_choice(answer)
    if names and answer.verdict is not Conclusion.STARTING:
        yield f"Fixing only some of these causes may be enough for {listed(names)}."
    has_several = len(answer.resources) > 1
    if has_several and any(answer.ready_pods):
        yield f"Partly up: {listed(_partly_up(answer))}."
    if answer.name and not has_several:
        return
    if answer.only_slow:
        slow = (answer.qualified(workload.name, workload) for workload in answer.only_slow)
        yield f"Still starting: {listed(slow)}."


def _names_with_a_choice(answer: Answer) -> list[str]:
    """Return the subjects whose alternatives, as in `any(a, b)`, lead to different causes."""
    causes = Counter[tuple[Subject, str]]()
    for explanation in answer.explanations:
        causes.update({(step.subject, step.choice) for step in explanation.steps if step.choice})
    names = {subject.name for (subject, _), count in causes.items() if count > 1}
    return sorted(names)


def _partly_up(answer: Answer) -> Iterator[str]:
    for workload, count in zip(answer.down, answer.ready_pods, strict=True):
        if count:
            yield f"{answer.qualified(workload.name, workload)} ({pods_are_ready(count)})"


def as_json(answer: Answer) -> Iterator[str]:
    """Yield the lines of the answer for programs. docs/schemas/why-v1.json describes it."""
    yield json.dumps(document(answer), indent=2)


def document(answer: Answer) -> dict[str, object]:
    """Return the value that `as_json` prints."""
    return {
        "v": VERSION,
        "namespace": answer.namespace,
        "verdict": answer.verdict,
        "answer": headline(answer),
        "not_up": _names(answer, answer.down),
        "causes": [_cause_fields(answer, explanation) for explanation in answer.explanations],
        "notes": answer.notes,
        "checked": answer.checked,
    }


def _cause_fields(answer: Answer, explanation: Explanation) -> dict[str, object]:
    cause = explanation.cause
    return {
        "kind": cause.kind,
        "text": cause.sentence,
        "objects": _names(answer, cause.objects),
        "workloads": _names(answer, explanation.resources),
        "steps": [_step_fields(answer, step) for step in explanation.steps],
        "command": cause.command,
        "advice": str(cause.advice),
    }


def _step_fields(answer: Answer, step: Step) -> dict[str, object]:
    return {
        "from": _label(answer, step.subject),
        "to": None if step.kind else _label(answer, step.to),
        "text": step.full_text,
        "quotes": [escaped(quote, MAX_QUOTE_LENGTH) for quote in step.quotes],
    }


def _names(answer: Answer, objects: Iterable[Named]) -> list[str]:
    return [answer.qualified(str(resource), resource) for resource in objects]


def _label(answer: Answer, node: Subject | Diagnosis) -> str:
    """Return the sentence of a cause, or the kind and the name of a subject."""
    if isinstance(node, Diagnosis):
        return node.sentence
    return answer.qualified(str(node), node.resource)


def mermaid(answer: Answer) -> Iterator[str]:
    """Yield the lines of a diagram of the waits, with the causes marked."""
    arrows = []
    for step in answer.steps:
        start = Box(_label(answer, step.subject))
        end = Box(_label(answer, step.to))
        arrows.append(Arrow(start, step.text, end))
    marked = [Box(cause.sentence, is_marked=True) for cause in answer.causes]
    if not marked:
        marked = [Box(headline(answer), is_marked=True)]
    return Diagram(marked, arrows).mermaid()
