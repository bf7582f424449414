"""Show an answer as text, as JSON or as a Mermaid diagram.

All text from the cluster is escaped here.
"""

import json
import re
from collections import Counter
from collections.abc import Iterable, Iterator
from textwrap import wrap

from service_precheck.core.text import escaped
from service_precheck.stack.diagram import Arrow, Box, Diagram
from service_precheck.stack.model.objects.networking import Ingress, Service
from service_precheck.stack.model.objects.parsing import class_for
from service_precheck.stack.model.objects.releases import Release

from .answer import Answer, Conclusion, Explanation
from .steps import Diagnosis, Named, Step, Subject, is_job
from .troubles import Trouble
from .words import MAX_QUOTE_LENGTH, first_few, listed

VERSION = 1
# The first line contains at most this many causes, or names.
MAX_CAUSES, MAX_NAMES = 3, 5
# If more workloads than this wait for a cause, the text only lists their names.
MAX_ROWS = 12
WIDTH = 90
_ROUTES = Ingress | Service
_NUMBERS = ("one", "two", "three", "four", "five", "six", "seven", "eight", "nine")


def headline(answer: Answer) -> str:
    """Return the whole answer in one sentence."""
    if answer.verdict == Conclusion.UP:
        return _up(answer)
    if answer.verdict == Conclusion.UNKNOWN:
        topic = answer.name or f"everything in {answer.namespace}"
        unread = first_few([str(spot) for spot in answer.blind_spots])
        return f"Cannot tell whether {topic} is up: kubectl cannot list {unread}."
    causes = [explanation.cause for explanation in answer.explanations]
    sentences = "; ".join(cause.sentence for cause in causes[:MAX_CAUSES])
    if answer.verdict == Conclusion.STARTING:
        more = f"; {len(causes) - MAX_CAUSES} more are starting" if len(causes) > MAX_CAUSES else ""
        return f"Nothing is broken: {sentences}{more}."
    number = _NUMBERS[len(causes) - 1] if len(causes) <= len(_NUMBERS) else len(causes)
    reasons = f"{number} reason{'s' * (len(causes) > 1)}"
    if len(causes) > MAX_CAUSES:
        sentences += f"; and {len(causes) - MAX_CAUSES} more below"
    if not answer.name and (len(answer.resources) > 1 or not answer.down or _broken_routes(answer)):
        return f"{_namespace_state(answer)}, for {reasons}: {sentences}."
    # A step with a quote rests on a log, which may mislead.
    cycles = (
        explanation
        for explanation in answer.explanations
        if explanation.cause.kind == Trouble.CYCLE
    )
    is_final = any(not any(step.quotes for step in explanation.steps) for explanation in cycles)
    state = "will never be up" if is_final else "is not up"
    if count := sum(answer.ready_pods):
        state = f"is only partly up ({_ready(count)})"
    elif not answer.exists:
        is_missing = all(cause.kind == Trouble.MISSING for cause in causes)
        state = "does not exist" if is_missing else "does not exist, and Flux is blocked"
    elif not answer.down:
        state = _ready_state(answer)
    name = answer.name or answer.resources[0].name
    if len(causes) > 1:
        return f"{name} {state}, for {reasons}: {sentences}."
    # Avoid "shop is not up: shop ...", but keep "shop and orders wait for each other".
    return f"{name} {state}: {re.sub(rf'^{re.escape(name)} (?!and |in )', 'it ', sentences)}."


def _ready_state(answer: Answer) -> str:
    """Return what is wrong with the workloads in question, although their pods are ready."""
    steps = (step for explanation in answer.explanations for step in explanation.steps)
    own = [step for step in steps if not step.waits and step.subject.resource in answer.resources]
    if targets := dict.fromkeys(step.target for step in own if step.target):
        return f"is ready, but cannot reach {first_few(list(targets))}"
    return "still runs, but Flux cannot update it" if own else "is ready, but others cannot use it"


def _namespace_state(answer: Answer) -> str:
    """Return the start of the headline about a whole namespace that is broken."""
    routes = _broken_routes(answer)
    names = listed(routes) if len(routes) <= MAX_CAUSES else f"{len(routes)} services or ingresses"
    count = len(answer.down) - len(_only_slow(answer))
    if not count and not routes:
        steps = [step for explanation in answer.explanations for step in explanation.steps]
        if any(isinstance(step.subject.resource, Release) for step in steps):
            return f"Flux cannot bring {answer.namespace} up to date"
        names = first_few(sorted({step.target for step in steps if not step.waits}))
        return f"Traffic cannot reach {names}"
    if not count:
        return f"Traffic cannot pass {names}"
    state = f"{count} of {len(answer.resources)} workloads {'is' if count == 1 else 'are'} not up"
    if len(answer.resources) == 1:
        state = f"{answer.resources[0].name} is not up"
    return f"{state}, and traffic cannot pass {names}" if routes else state


def _broken_routes(answer: Answer) -> list[Named]:
    subjects = (subject for explanation in answer.explanations for subject in explanation.resources)
    return list(dict.fromkeys(subject for subject in subjects if isinstance(subject, _ROUTES)))


def _ready(count: int) -> str:
    return "1 pod is ready" if count == 1 else f"{count} pods are ready"


def _up(answer: Answer) -> str:
    if answer.name:
        return f"{answer.name} is {'complete' if is_job(answer.resources[0]) else 'up'}."
    names = [workload.name for workload in answer.resources]
    shown = listed(names) if len(names) <= MAX_NAMES else f"{len(names)} workloads"
    return f"Everything in {answer.namespace} is up: {shown}."


def _only_slow(answer: Answer) -> list[Named]:
    """Return the workloads that are not up, although no cause in the answer is in their way."""
    explained = {
        workload for explanation in answer.explanations for workload in explanation.resources
    }
    return [workload for workload in answer.down if workload not in explained]


def text(answer: Answer) -> Iterator[str]:
    """Yield the lines of the answer for people."""
    yield escaped(headline(answer), 2000)
    if answer.verdict == Conclusion.UP:
        yield f"Checked {listed(answer.checked)}."
    elif answer.verdict == Conclusion.UNKNOWN:
        yield "The other objects show no fault."
        yield ""
        advice = "if this is forbidden, ask for the permission"
        yield escaped(f"Next: {answer.blind_spots[0].command}    # {advice}", 2000)
    for count, explanation in enumerate(answer.explanations):
        cause = explanation.cause
        yield ""
        if count >= MAX_CAUSES:
            yield escaped(f"Also: {cause.sentence}.")
            yield ""
        yield from _rows(answer, explanation)
        yield ""
        yield escaped(f"Next: {cause.command}{cause.advice and f'    # {cause.advice}'}", 2000)
    for note in (*_remarks(answer), *answer.notes):
        yield ""
        yield escaped(note, 2000)


def _remarks(answer: Answer) -> Iterator[str]:
    """Yield the sentences that follow the causes."""
    choices = Counter(
        key
        for explanation in answer.explanations
        for key in {(step.subject, step.choice) for step in explanation.steps if step.choice}
    )
    names = dict.fromkeys(subject.name for (subject, _), count in choices.items() if count > 1)
    if names and answer.verdict != Conclusion.STARTING:
        yield f"Fixing only some of these may be enough for {listed(names)}."
    counts = zip(answer.down, answer.ready_pods, strict=True)
    partly = [f"{workload.name} ({_ready(count)})" for workload, count in counts if count]
    if partly and len(answer.resources) > 1:
        yield f"Partly up: {listed(partly)}."
    is_about_one = answer.name and len(answer.resources) == 1
    if not is_about_one and (slow := _only_slow(answer)):
        yield f"Still starting: {listed(workload.name for workload in slow)}."


def _rows(answer: Answer, explanation: Explanation) -> Iterator[str]:
    """Yield a row for each subject on the way to a cause, with the cause last."""
    steps = explanation.steps
    last = [step for step in steps if step.kind] or steps[-MAX_ROWS:]
    at_fault = {step.subject.resource for step in last}
    waiters = [workload for workload in explanation.resources if workload not in at_fault]
    # Nobody knows whether the revision that Flux has yet to apply is enough for the waiters.
    has_release = any(isinstance(resource, Release) for resource in explanation.resources)
    is_enough = explanation.cause.kind != Trouble.CYCLE and not has_release
    shown = steps if len(explanation.resources) <= MAX_ROWS else last[:MAX_NAMES]
    width = max(len(_name(answer, step.subject)) for step in shown)
    before = ""
    for name, words, caption, quotes in dict.fromkeys(
        (_name(answer, step.subject), step.full_text, step.caption, step.quotes) for step in shown
    ):
        row = escaped(f"  {name if name != before else '':{width}}  {words}{':' * bool(quotes)}")
        lines = [escaped(quote, MAX_QUOTE_LENGTH) for quote in quotes]
        if len(lines) == 1 and len(row + lines[0]) < WIDTH and not caption:
            row += f" {lines.pop()}"
        yield row
        yield from (f"  {'':{width}}  {line}" for line in lines)
        before = name
    if shown is not steps:
        seen = {step.subject.resource for step in shown}
        names = sorted(_called(answer, item) for item in explanation.resources if item not in seen)
        words = f"{len(names)} more workloads are not up because of this: {', '.join(names)}."
        yield ""
        lines = wrap(escaped(words, len(words)), WIDTH, break_on_hyphens=False)
        yield from (f"  {line}" for line in lines)
    elif not answer.name and len(waiters) > 2 and is_enough:
        yield ""
        yield f"  {len(waiters)} workloads only wait, and need no change."


def _called(answer: Answer, resource: Named, name: str = "") -> str:
    where = "" if resource.namespace == answer.namespace else f"{resource.namespace}/"
    return f"{where}{name or resource.name}"


def _name(answer: Answer, subject: Subject) -> str:
    # A route or a release often has the name of the workload in the next row.
    reference = subject.reference
    needs_kind = (
        issubclass(class_for(reference), _ROUTES | Release) or reference.kind == "namespace"
    )
    return _called(answer, subject.resource, str(subject) if needs_kind else subject.name)


def _label(answer: Answer, node: Subject | Diagnosis) -> str:
    """Return the sentence of a cause, or the kind and the name of a subject."""
    if isinstance(node, Diagnosis):
        return node.sentence
    return _called(answer, node.resource, str(node))


def as_json(answer: Answer) -> Iterator[str]:
    """Yield the lines of the answer for programs. docs/schemas/why-v1.json describes it."""

    def names(objects: Iterable[Named]) -> list[str]:
        return [_called(answer, resource, str(resource)) for resource in objects]

    def fields(step: Step) -> dict[str, object]:
        return {
            "from": _label(answer, step.subject),
            "to": None if step.kind else _label(answer, step.to),
            "text": step.full_text,
            "quotes": [escaped(quote, MAX_QUOTE_LENGTH) for quote in step.quotes],
        }

    causes = [
        {
            "kind": explanation.cause.kind,
            "text": explanation.cause.sentence,
            "objects": names(explanation.cause.objects),
            "workloads": names(explanation.resources),
            "steps": [fields(step) for step in explanation.steps],
            "command": explanation.cause.command,
            "advice": str(explanation.cause.advice),
        }
        for explanation in answer.explanations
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
    arrows = (
        Arrow(Box(_label(answer, step.subject)), step.text, Box(_label(answer, step.to)))
        for explanation in answer.explanations
        for step in explanation.steps
    )
    causes = [explanation.cause.sentence for explanation in answer.explanations] or [
        headline(answer)
    ]
    return Diagram((Box(cause, is_marked=True) for cause in causes), arrows).mermaid()
