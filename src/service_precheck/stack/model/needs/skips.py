"""Predict when a gate goes on without a server of `auto`. `engine.waivers` has the rules."""

from service_precheck.core.causes import Cause
from service_precheck.core.verdict import Verdict
from service_precheck.engine.waivers import waiver_for
from service_precheck.targets.target import Target


def is_skipped(target: Target, *, has_host: bool, has_other_server: bool) -> bool:
    """Return True if the gate skips a server that stays down for a minute.

    `has_host` is False if its name never resolves. `has_other_server` is True if another one works.
    """
    failure = Verdict(Cause.REFUSED if has_host else Cause.NAME_NOT_FOUND, "")
    # For these causes, it does not matter which server works.
    working = [target] if has_other_server else []
    history = [None] if has_host else []
    return waiver_for(target, failure, history, working) is not None
