"""Describe the effects of a draft that its list of gates does not show."""

from __future__ import annotations

from collections.abc import Iterator

from service_precheck.core.text import counted
from service_precheck.stack.suggest.output.summary import note

from .write import Draft


def notes(draft: Draft) -> Iterator[str]:
    """Yield the lines about earlier gates."""
    for refusal in dict.fromkeys(slot.refusal for slot in draft.earlier if slot.refusal):
        kept = [slot.key for slot in draft.earlier if slot.refusal is refusal]
        yield from note(f"cannot update {counted(len(kept), 'gate')}: {refusal.value}", kept)
    removed = [slot.key for slot in draft.earlier if not slot.refusal and not slot.lines]
    if removed:
        yield from note(f"{counted(len(removed), 'gate')} had no targets left", removed)
