"""`precheck causes [NAME...]`: explain causes, and what to do about them."""

from __future__ import annotations

from collections.abc import Mapping

from service_precheck.core import remedies
from service_precheck.core.causes import Cause
from service_precheck.core.errors import InvalidInput, UsageError, closest
from service_precheck.core.runtime import Runtime
from service_precheck.system.environment import detect_runtime
from service_precheck.targets.masking import mask
from service_precheck.targets.target import Option
from service_precheck.targets.values import choice

from .syntax import Syntax

DESCRIPTION = "Explain the cause NAME and what to do about it. Without a NAME, list all causes."
OPTIONS = (
    Option("in", choice(*Runtime), "where the gate runs (default: where this command runs)"),
)
SYNTAX = Syntax("precheck causes", "[NAME...] [OPTIONS]", DESCRIPTION, OPTIONS)


def run(arguments: list[str], environment: Mapping[str, str]) -> int:
    """Print the page of each cause in `arguments`, or a list of all causes."""
    parsed = SYNTAX.read(arguments)
    # People copy causes from a log, with their brackets: [refused]
    names = [word.strip("[],.:;").lower() for word, _ in parsed.operands]
    if unknown := [name for name in names if name not in remedies.ADVICE]:
        raise UsageError(*map(_unknown_cause, unknown))
    if names:
        _print_pages([Cause(name) for name in names], parsed.options["in"], environment)
        return 0
    width = max(map(len, Cause))
    for cause, advice in remedies.ADVICE.items():
        summary = advice.meaning.replace("`", "").split(". ")[0].removesuffix(".")
        print(f"{cause:{width}}  {summary}")
    return 0


def _print_pages(causes: list[Cause], chosen: str | None, environment: Mapping[str, str]) -> None:
    runtime = Runtime(chosen) if chosen else detect_runtime(environment)
    print("\n".join(remedies.text(cause, runtime) for cause in causes), end="")
    if not chosen and any(remedies.ADVICE[cause].by_runtime for cause in causes):
        others = " or ".join(f"--in {other}" for other in Runtime if other is not runtime)
        print(f"\nIf the gate runs somewhere else, add {others}.")


def _unknown_cause(name: str) -> InvalidInput:
    containing = [cause for cause in Cause if len(name) > 2 and name in cause]
    similar = " or ".join(containing) or closest(name, Cause, 0.5)
    advice = f"did you mean {similar}?" if similar else "precheck causes lists all causes"
    return InvalidInput(f"there is no cause {mask(name)!r}", advice)
