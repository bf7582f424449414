"""Create and refine the errors that probes raise."""

from collections.abc import Iterator
from contextlib import contextmanager

from service_precheck.core.causes import Cause
from service_precheck.core.errors import NotReady
from service_precheck.core.verdict import Verdict


def unproven(cause: Cause, seen: str, hint: str = "") -> NotReady:
    """Return the exception for an inconclusive verdict, which never makes `not(...)` ready."""
    return NotReady(Verdict(cause, seen, hint, inconclusive=True))


@contextmanager
def amending(*causes: Cause, when: bool = True, **changes: object) -> Iterator[None]:
    """Change fields in the verdict of a NotReady that the block raises.

    This applies only if `when` is true, and only to these `causes`. Without any, it applies to all.
    """
    try:
        yield
    except NotReady as error:
        if not when or (causes and error.verdict.cause not in causes):
            raise
        raise NotReady(error.verdict.replace(**changes)) from error
