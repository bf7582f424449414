"""Summaries of the answers about Services and routes."""

from tests.stack.snapshot import Snapshot


def causes(snapshot: Snapshot, question: str = "") -> list[tuple[str, ...]]:
    """Return the kind and the objects of each cause."""
    found = [explanation.cause for explanation in snapshot.answer(question).explanations]
    return [(cause.kind, *map(str, cause.objects)) for cause in found]


def is_up_with_note(snapshot: Snapshot, *words: str) -> bool:
    answer = snapshot.answer()
    return answer.verdict == "up" and all(word in " ".join(answer.notes) for word in words)
