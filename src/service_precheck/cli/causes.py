"""`precheck causes [NAME...]`: explain causes, and what to do about them."""

from __future__ import annotations

from collections.abc import Mapping

from service_precheck.core import remedies
from service_precheck.core.causes import Cause
from service_precheck.core.errors import Mistake, OperatorError, closest
from service_precheck.targets.masking import mask

from .syntax import Syntax

DESCRIPTION = "Explain the cause NAME and what to do about it. Without a NAME, list all causes."
SYNTAX = Syntax("precheck causes", "[NAME...]", DESCRIPTION)


def run(arguments: list[str], _environment: Mapping[str, str]) -> int:
    """Print the page of each cause in `arguments`, or a list of all causes."""
    # People copy causes from a log, with their brackets: [refused]
    names = [word.strip("[],.:;").lower() for word, _ in SYNTAX.read(arguments).operands]
    if unknown := [name for name in names if name not in remedies.ADVICE]:
        raise OperatorError(tuple(map(_unknown_cause, unknown)))
    if names:
        print("\n".join(remedies.text(Cause(name)) for name in names), end="")
        return 0
    width = max(map(len, Cause))
    for cause, advice in remedies.ADVICE.items():
        summary = advice.meaning.replace("`", "").split(". ")[0].removesuffix(".")
        print(f"{cause:{width}}  {summary}")
    return 0


def _unknown_cause(name: str) -> Mistake:
    containing = [cause for cause in Cause if len(name) > 2 and name in cause]
    similar = " or ".join(containing) or closest(name, Cause, 0.5)
    advice = f"did you mean {similar}?" if similar else "precheck causes lists all causes"
    return Mistake("", f"there is no cause {mask(name)!r}", advice)
