"""Show the result of a wait, for people and for programs."""

import json
from collections.abc import Iterator

from service_precheck.core.text import seconds
from service_precheck.stack.model.api.meta import Reference
from service_precheck.stack.rollout.follow import Ending, Result
from service_precheck.stack.rollout.release import Revision
from service_precheck.stack.rollout.sources.helm.aftermath import Aftermath
from service_precheck.stack.why.answer import show
from service_precheck.stack.why.answer.headline import headline

VERSION = 1


def first_line(result: Result) -> str:
    """Return the whole result in one sentence. It is not escaped."""
    if result.answer:
        return headline(result.answer)
    match result.ending:
        case Ending.UP if result.look and (revision := result.look.release.revision):
            which = "later commit" if revision.later else "commit"
            commit = f"The {which} {(revision.later or revision.commit)[:7]}"
            return (
                f"{commit} is live, and the release is up after {seconds(round(result.seconds))}."
            )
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
        "revision": _commits(look.release.revision if look else None),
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
    if not result.look or not is_verdict:
        return []
    revision = result.look.release.revision
    if not revision or not revision.later:
        return result.look.notes
    ours, later = revision.commit[:7], revision.later[:7]
    overtaken = (
        f"This result is about {later}, which has overtaken {ours}, and may have reverted it."
    )
    return [overtaken, *result.look.notes]


def _commits(revision: Revision | None) -> dict[str, str | None] | None:
    return {"commit": revision.commit, "later": revision.later or None} if revision else None


def _full_name(item: Reference) -> str:
    return f"{item.namespace}/{item}"
