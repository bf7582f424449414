"""The advice for a schema that is not there yet. All SQL schemes give it."""

from collections.abc import Callable
from functools import wraps

from service_precheck.core.causes import Cause
from service_precheck.core.errors import NotReady

WHO_MIGRATES = (
    "a Job or another process must run the migrations, without waiting for this application"
)


# As a decorator, a context manager would import `inspect` in Python 3.15, and slow down the start.
def expecting_migration[**P, T](check: Callable[P, T]) -> Callable[P, T]:
    """Add the hint of a pending migration if a check misses a table, a column or a row."""

    @wraps(check)
    def with_hint(*arguments: P.args, **keywords: P.kwargs) -> T:
        try:
            return check(*arguments, **keywords)
        except NotReady as error:
            if error.verdict.cause is not Cause.MISSING_OBJECT:
                raise
            hint = "; ".join(filter(None, (WHO_MIGRATES, error.verdict.hint)))
            raise NotReady(error.verdict.replace(hint=hint)) from error

    return with_hint
