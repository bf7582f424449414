"""The advice for a schema that is not there yet. All SQL schemes give it."""

from collections.abc import Iterator
from contextlib import contextmanager

from service_precheck.core.causes import Cause
from service_precheck.core.errors import NotReady

WHO_MIGRATES = (
    "a Job or another process must run the migrations, without waiting for this application"
)


@contextmanager
def expecting_migration() -> Iterator[None]:
    """Add the hint of a pending migration if the block misses a table, a column or a row."""
    try:
        yield
    except NotReady as error:
        if error.verdict.cause is not Cause.MISSING_OBJECT:
            raise
        hint = "; ".join(filter(None, (WHO_MIGRATES, error.verdict.hint)))
        raise NotReady(error.verdict.replace(hint=hint)) from error
