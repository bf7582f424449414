"""The ways out of a wait for a server that `auto` has found."""

import re
from collections.abc import Iterable

from service_precheck.core.causes import FIRST_STEPS
from service_precheck.core.verdict import Verdict
from service_precheck.targets.spelling import quoted
from service_precheck.targets.target import Target

# With more settings for one server, the advice names its host instead.
MAX_NAMED_SETTINGS = 3


def with_way_out(target: Target, verdict: Verdict) -> Verdict:
    """Return a verdict whose hint ends with the way to drop the target, if `auto` has found it."""
    if not target.found_in or verdict.cause is None:
        return verdict
    return with_more_advice(verdict, f"if the application can start without it, {ignoring(target)}")


def with_place(verdict: Verdict, place: str) -> Verdict:
    """Return a verdict whose hint shows the target on which its options belong.

    So "add #index=NAME" becomes "add the targets auto and env(ES_URL)#index=NAME".
    """
    before_option = r"(?<=add )(?=#)|(?<=with )(?=#)"
    return verdict.replace(hint=re.sub(before_option, lambda _: place, verdict.hint))


def with_more_advice(failure: Verdict, advice: str) -> Verdict:
    """Return a verdict with some advice after its hint, or after the first step for its cause."""
    assert failure.cause
    remedy = failure.hint or FIRST_STEPS.get(failure.cause, f"run `precheck help {failure.cause}`")
    return failure.replace(hint=f"{remedy}; {advice}")


def ignoring(target: Target) -> str:
    """Return the advice that drops a guessed target."""
    is_short = len(target.found_in) <= MAX_NAMED_SETTINGS
    return ignore_advice(target.found_in if is_short else (target.host,))


def ignore_advice(names: Iterable[str]) -> str:
    """Return the advice to ignore some settings or hosts. The options of several `auto` add up."""
    options = "".join(f"#ignore={quoted(name)}" for name in names)
    return f"add the target auto{options}"
