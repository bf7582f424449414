"""Describe the effects of a draft that its list of gates does not show."""

from __future__ import annotations

from collections.abc import Iterator

from service_precheck.core.text import counted
from service_precheck.stack.suggest.output.summary import note

from .write import Draft


def notes(draft: Draft) -> Iterator[str]:
    """Yield the lines about earlier gates."""
    for refusal in dict.fromkeys(
        placement.refusal for placement in draft.earlier if placement.refusal
    ):
        kept = [placement.key for placement in draft.earlier if placement.refusal is refusal]
        yield from note(f"cannot update {counted(len(kept), 'gate')}: {refusal.value}", kept)
    removed = [
        placement.key
        for placement in draft.earlier
        if not placement.refusal and not placement.lines
    ]
    if removed:
        yield from note(
            f"found {counted(len(removed), 'obsolete gate')}, which --write removes", removed
        )
