"""Ask whether a negated target is ready."""

from service_precheck.engine.state import ExitStatus
from service_precheck.library import check


def is_gone(target: str) -> bool:
    """Return True if one attempt on the target makes `not(...)` ready."""
    return check(f"not({target})").status == ExitStatus.OPEN
