"""Records the application's queries. See "Database instrumentation" in Django's documentation."""

import sys
from collections.abc import Callable, Mapping
from typing import Any

from django import db
from django.core.signals import got_request_exception
from django.db.backends.base.base import BaseDatabaseWrapper
from django.db.backends.signals import connection_created

from service_precheck.catalogue.faults import is_callers_fault
from service_precheck.monitor.calls import Result
from service_precheck.monitor.tracking import Ignored, Recorder, classify


class QueryTracker:
    """Passes the result of each query to the recorder for its database's alias."""

    def __init__(self, recorders: Mapping[str, Recorder], ignore: Ignored) -> None:
        self._recorders = recorders
        self._ignore = ignore

    def install(self) -> None:
        """Track this thread's connections, and all new ones. Further calls do no harm."""
        connection_created.connect(self._attach)
        got_request_exception.connect(self._record_failed_request)
        for connection in db.connections.all(initialized_only=True):
            self._attach(connection)

    def _attach(self, connection: BaseDatabaseWrapper, **_: object) -> None:
        if hasattr(connection, "precheck_owned"):
            return
        if connection.alias in self._recorders and self._execute not in connection.execute_wrappers:
            # We may be inside `with connection.execute_wrapper()`, which removes the last wrapper.
            connection.execute_wrappers.insert(0, self._execute)

    def _execute(
        self,
        execute: Callable[..., object],
        sql: str,
        params: object,
        many: bool,
        context: Mapping[str, Any],
    ) -> object:
        recorder = self._recorders[context["connection"].alias]
        slow = recorder.limits.slow_seconds
        call = recorder.begin(slow)
        try:
            result = execute(sql, params, many, context)
        except db.Error as error:
            error.precheck_recorded = True
            recorder.end(*call, slow, *self._classify(error))
            raise
        except BaseException:
            recorder.end(*call, slow, Result.CANCELLED)
            raise
        recorder.end(*call, slow, Result.OK)
        return result

    def _record_failed_request(self, **_: object) -> None:
        """Record an error outside a query, such as a failure to connect or a pool's timeout."""
        error = sys.exception()
        if not isinstance(error, db.Error) or hasattr(error, "precheck_recorded"):
            return
        # An error without a cause comes from Django or the application, and not from a driver.
        if error.__cause__ and (recorder := self._recorders.get(_failed_alias())):
            slow = recorder.limits.slow_seconds
            recorder.end(*recorder.begin(slow), slow, *self._classify(error))

    def _classify(self, error: Exception) -> tuple[Result, str]:
        original = error.__cause__ or error
        if is_callers_fault(original):
            return Result.IGNORED, ""
        return classify(original, self._ignore)


def _failed_alias() -> str:
    """Return the database that made this request fail, or "" if that is not clear.

    With ASGI, the signal arrives in another thread, which does not have the request's connections.
    """
    aliases: list[str] = list(db.connections)
    if len(aliases) > 1:
        used = db.connections.all(initialized_only=True)
        aliases = [connection.alias for connection in used if connection.errors_occurred]
    return aliases[0] if len(aliases) == 1 else ""
