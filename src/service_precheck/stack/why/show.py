"""Show an answer as text, as JSON or as a Mermaid diagram. All text from the cluster is escaped here."""

from __future__ import annotations

import json
import re
from collections import Counter
from collections.abc import Iterable, Iterator
from textwrap import wrap

from service_precheck.core.text import escaped
from service_precheck.stack.diagram import diagram
from service_precheck.stack.objects import Object

from .answer import STARTING, UP, Answer, Cause, Finding, Step, Subject, listed

VERSION = 1
# The first line contains at most this many causes, or names.
MOST_CAUSES, MOST_NAMES = 3, 5
# If more workloads than this wait for a cause, the text only lists their names.
MOST_ROWS = 12
LONGEST_QUOTE = 300
WIDTH = 90
_ROUTES = ("Ingress", "Service")
_NUMBERS = ("one", "two", "three", "four", "five", "six", "seven", "eight", "nine")


def headline(answer: Answer) -> str:
    """Return the whole answer in one sentence."""
    if answer.verdict == UP:
        return _up(answer)
    causes = [finding.cause for finding in answer.findings]
    sentences = "; ".join(cause.sentence for cause in causes[:MOST_CAUSES])
    if answer.verdict == STARTING:
        more = (
            f"; {len(causes) - MOST_CAUSES} more are starting" if len(causes) > MOST_CAUSES else ""
        )
        return f"Nothing is broken: {sentences}{more}."
    number = _NUMBERS[len(causes) - 1] if len(causes) <= len(_NUMBERS) else len(causes)
    reasons = f"{number} reason{'s' * (len(causes) > 1)}"
    if len(causes) > MOST_CAUSES:
        sentences += f"; and {len(causes) - MOST_CAUSES} more below"
    if not answer.name and (len(answer.workloads) > 1 or _broken_routes(answer)):
        return f"{_namespace_state(answer)}, for {reasons}: {sentences}."
    # A step with a quote rests on a log, which may mislead.
    cycles = (one for one in answer.findings if one.cause.kind == "cycle")
    is_final = any(not any(step.quotes for step in one.steps) for one in cycles)
    state = "will never be up" if is_final else "is not up"
    if count := sum(answer.ready_pods):
        state = f"is only partly up ({_ready(count)})"
    elif not answer.down:
        state = "is ready, but others cannot use it"
    name = answer.name or answer.workloads[0].name
    if len(causes) > 1:
        return f"{name} {state}, for {reasons}: {sentences}."
    # Avoid "shop is not up: shop ...", but keep "shop and orders wait for each other".
    return f"{name} {state}: {re.sub(rf'^{re.escape(name)} (?!and |in )', 'it ', sentences)}."


def _namespace_state(answer: Answer) -> str:
    """Return the start of the headline about a whole namespace that is broken."""
    routes = _broken_routes(answer)
    names = listed(routes) if len(routes) <= MOST_CAUSES else f"{len(routes)} services or ingresses"
    count = len(answer.down) - len(_only_slow(answer))
    if not count:
        return f"Traffic cannot pass {names}"
    state = f"{count} of {len(answer.workloads)} workloads {'is' if count == 1 else 'are'} not up"
    if len(answer.workloads) == 1:
        state = f"{answer.workloads[0].name} is not up"
    return f"{state}, and traffic cannot pass {names}" if routes else state


def _broken_routes(answer: Answer) -> list[Object]:
    subjects = (subject for finding in answer.findings for subject in finding.workloads)
    return list(dict.fromkeys(subject for subject in subjects if subject.kind in _ROUTES))


def _ready(count: int) -> str:
    return "1 pod is ready" if count == 1 else f"{count} pods are ready"


def _up(answer: Answer) -> str:
    if answer.name:
        return f"{answer.name} is {'complete' if answer.workloads[0].kind == 'Job' else 'up'}."
    names = [one.name for one in answer.workloads]
    shown = listed(names) if len(names) <= MOST_NAMES else f"{len(names)} workloads"
    return f"Everything in {answer.namespace} is up: {shown}."


def _only_slow(answer: Answer) -> list[Object]:
    """Return the workloads that are not up, although no cause in the answer is in their way."""
    explained = {one for finding in answer.findings for one in finding.workloads}
    return [one for one in answer.down if one not in explained]


def text(answer: Answer) -> Iterator[str]:
    """Yield the lines of the answer for people."""
    yield escaped(headline(answer), 2000)
    if answer.verdict == UP:
        yield f"Checked {listed(answer.checked)}."
    for count, finding in enumerate(answer.findings):
        cause = finding.cause
        yield ""
        if count >= MOST_CAUSES:
            yield escaped(f"Also: {cause.sentence}.")
            yield ""
        yield from _rows(answer, finding)
        yield ""
        yield escaped(f"Next: {cause.command}{cause.advice and f'    # {cause.advice}'}", 2000)
    for note in (*_remarks(answer), *answer.notes):
        yield ""
        yield escaped(note, 2000)


def _remarks(answer: Answer) -> Iterator[str]:
    """Yield the sentences that follow the causes."""
    choices = Counter(
        key
        for one in answer.findings
        for key in {(x.subject, x.choice) for x in one.steps if x.choice}
    )
    names = dict.fromkeys(subject.name for (subject, _), count in choices.items() if count > 1)
    if names and answer.verdict != STARTING:
        yield f"Fixing only some of these may be enough for {listed(names)}."
    counts = zip(answer.down, answer.ready_pods, strict=True)
    partly = [f"{one.name} ({_ready(count)})" for one, count in counts if count]
    if partly and len(answer.workloads) > 1:
        yield f"Partly up: {listed(partly)}."
    if slow := _only_slow(answer):
        yield f"Still starting: {listed(one.name for one in slow)}."


def _rows(answer: Answer, finding: Finding) -> Iterator[str]:
    """Yield a row for each subject on the way to a cause, with the cause last."""
    steps = finding.steps
    last = [step for step in steps if isinstance(step.to, Cause)] or steps[-MOST_ROWS:]
    at_fault = {step.subject.workload for step in last}
    waiters = [one for one in finding.workloads if one not in at_fault]
    shown = steps if len(finding.workloads) <= MOST_ROWS else last[:MOST_NAMES]
    width = max(len(_name(answer, step.subject)) for step in shown)
    before = ""
    for name, words, quotes in dict.fromkeys(
        (_name(answer, x.subject), x.text, x.quotes) for x in shown
    ):
        row = escaped(f"  {name if name != before else '':{width}}  {words}{':' * bool(quotes)}")
        lines = [escaped(quote, LONGEST_QUOTE) for quote in quotes]
        if len(lines) == 1 and len(row + lines[0]) < WIDTH and "; its" not in words:
            row += f" {lines.pop()}"
        yield row
        yield from (f"  {'':{width}}  {line}" for line in lines)
        before = name
    if shown is not steps:
        seen = {step.subject.workload for step in shown}
        names = sorted(_called(answer, one) for one in finding.workloads if one not in seen)
        words = f"{len(names)} more workloads are not up because of this: {', '.join(names)}."
        yield ""
        lines = wrap(escaped(words, len(words)), WIDTH, break_on_hyphens=False)
        yield from (f"  {line}" for line in lines)
    elif not answer.name and len(waiters) > 2 and finding.cause.kind != "cycle":
        yield ""
        yield f"  {len(waiters)} workloads only wait, and need no change."


def _called(answer: Answer, one: Object, name: str = "") -> str:
    where = "" if one.namespace == answer.namespace else f"{one.namespace}/"
    return f"{where}{name or one.name}"


def _name(answer: Answer, subject: Subject) -> str:
    # A Service or an Ingress often has the name of the workload in the next row.
    name = str(subject) if subject.workload.kind in _ROUTES else subject.name
    return _called(answer, subject.workload, name)


def as_json(answer: Answer) -> Iterator[str]:
    """Yield the lines of the answer for programs. docs/schemas/why-v1.json describes it."""

    def names(objects: Iterable[Object]) -> list[str]:
        return [_called(answer, one, str(one)) for one in objects]

    def fields(step: Step) -> dict[str, object]:
        to = None if isinstance(step.to, Cause) else _called(answer, step.to.workload, str(step.to))
        quotes = [escaped(quote, LONGEST_QUOTE) for quote in step.quotes]
        subject = _called(answer, step.subject.workload, str(step.subject))
        return {"from": subject, "to": to, "text": step.text, "quotes": quotes}

    causes = [
        {
            "kind": finding.cause.kind,
            "text": finding.cause.sentence,
            "objects": names(finding.cause.objects),
            "workloads": names(finding.workloads),
            "steps": [fields(step) for step in finding.steps],
            "command": finding.cause.command,
            "advice": finding.cause.advice,
        }
        for finding in answer.findings
    ]
    document = {
        "v": VERSION,
        "namespace": answer.namespace,
        "verdict": answer.verdict,
        "answer": headline(answer),
        "not_up": names(answer.down),
        "causes": causes,
        "notes": answer.notes,
        "checked": answer.checked,
    }
    yield json.dumps(document, indent=2)


def mermaid(answer: Answer) -> Iterator[str]:
    """Yield the lines of a diagram of who waits for whom, with the causes marked."""

    def box(one: Subject | Cause) -> str:
        return one.sentence if isinstance(one, Cause) else _called(answer, one.workload, str(one))

    steps = (step for finding in answer.findings for step in finding.steps)
    arrows = ((box(one.subject), one.text.partition(";")[0], box(one.to)) for one in steps)
    return diagram(
        arrows, [finding.cause.sentence for finding in answer.findings] or [headline(answer)]
    )
