"""Show the result of a wait, for people and for programs."""

import json
from collections.abc import Iterator

from service_precheck.core.text import seconds
from service_precheck.stack.model.api.meta import Reference
from service_precheck.stack.rollout.follow import Ending, Result
from service_precheck.stack.rollout.sources.helm.aftermath import Aftermath
from service_precheck.stack.why.answer import show
from service_precheck.stack.why.answer.headline import headline

VERSION = 1


def first_line(result: Result) -> str:
    """Return the whole result in one sentence. It is not escaped."""
    if result.answer:
        return headline(result.answer)
    match result.ending:
        case Ending.UP:
            return f"The release is up after {seconds(round(result.seconds))}."
        case Ending.REPLACED:
            detail = result.look.replacement if result.look else ""
            return f"Somebody has replaced the release: {detail or 'Helm has another revision'}."
        case Ending.UNKNOWN:
            return "Cannot tell whether the release is up."
        case Ending.HELM_FAILED:
            return "Helm has failed, and the objects of the release show no cause."
        case _:
            return "Helm has not finished, and the objects of the release show no cause."


def text(result: Result, columns: int) -> Iterator[str]:
    """Yield the lines of the result for people. `columns` is the width of a terminal, or 0."""
    if result.answer:
        yield from show.text(result.answer, columns)
    else:
        yield from show.paragraph(first_line(result), columns)
    for note in _notes(result):
        yield ""
        yield from show.paragraph(note, columns)


def last_lines(aftermath: Aftermath, columns: int) -> Iterator[str]:
    """Yield the lines about what Helm has left behind."""
    yield ""
    for sentence in aftermath.sentences:
        yield from show.paragraph(sentence, columns)
    if aftermath.command:
        yield ""
        yield from show.next_step(aftermath.command, "to return to the previous version", columns)


def as_json(result: Result, aftermath: Aftermath | None) -> str:
    """Return the result for programs. docs/schemas/rollout-v1.json describes it."""
    look = result.look
    statuses = look.statuses if look else {}
    document = {
        "v": VERSION,
        "result": result.ending,
        "answer": first_line(result),
        "seconds": round(result.seconds, 1),
        "workloads": [_full_name(i) for i in look.release.workloads if i in statuses]
        if look
        else [],
        "objects": [{"name": _full_name(i), "state": own.state} for i, own in statuses.items()],
        "ignored": list(map(_full_name, look.ignored if look else ())),
        "notes": [*_notes(result), *(aftermath.sentences if aftermath else ())],
        "rollback": aftermath.command if aftermath and aftermath.command else None,
        "why": show.document(result.answer) if result.answer else None,
    }
    return json.dumps(document, indent=2)


def _notes(result: Result) -> list[str]:
    is_verdict = result.ending not in (Ending.REPLACED, Ending.HELM_FAILED, Ending.INTERRUPTED)
    return result.look.notes if result.look and is_verdict else []


def _full_name(item: Reference) -> str:
    return f"{item.namespace}/{item}"
