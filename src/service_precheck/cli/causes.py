"""`precheck causes [NAME...]`: explain causes, and what to do about them."""

from __future__ import annotations

import sys
from collections.abc import Mapping

from service_precheck.core import remedies

HELP = (
    "usage: precheck causes [NAME...]\n\n"
    "Explains the cause NAME and what to do about it. Without a NAME, it lists all causes.\n"
)


def run(arguments: list[str], _environment: Mapping[str, str]) -> int:
    """Print the page of each cause in `arguments`, or a list of all causes. Return 2 for an unknown cause."""
    if "--help" in arguments or "-h" in arguments:
        sys.stdout.write(HELP)
        return 0
    if not arguments:
        width = max(map(len, remedies.ADVICE))
        for name, advice in remedies.ADVICE.items():
            first = advice.meaning.replace("`", "").split(". ")[0].removesuffix(".")
            sys.stdout.write(f"{name:{width}}  {first}\n")
        return 0
    # People copy causes from a log, with their brackets: [refused]
    wanted = [word.strip("[],.:;").lower() for word in arguments]
    unknown = [name for name in wanted if name not in remedies.ADVICE]
    if unknown:
        from service_precheck.targets.masking import mask

        for name in unknown:
            sys.stderr.write(f"precheck causes: there is no cause {mask(name)!r}; {_near(name)}\n")
        return 2
    sys.stdout.write("\n".join(remedies.text(name) for name in wanted))
    return 0


def _near(name: str) -> str:
    from difflib import get_close_matches

    near = [one for one in remedies.ADVICE if len(name) > 2 and name in one]
    near = near or get_close_matches(name, remedies.ADVICE, 1, 0.5)
    return f"did you mean {' or '.join(near)}?" if near else "precheck causes lists all causes"
