"""Counts Celery's tasks as the application's requests. See "Signals" in Celery's user guide."""

from __future__ import annotations

from celery import Task, signals, states

from service_precheck.monitor.api import Monitor
from service_precheck.monitor.calls import Result


def track_tasks(monitor: Monitor) -> None:
    """Count the tasks in each process that starts the monitor. Further calls do nothing.

    A task fails if it raises an exception that its `throws` does not list. A retry is not a
    failure. An eager task is a part of its caller, and does not count.
    """
    key = f"precheck_{id(monitor)}"

    def begin(task: Task, **_: object) -> None:
        if not task.request.is_eager:
            setattr(task.request, key, monitor.request_recorder().open())

    def end(task: Task, state: str | None, retval: object, **_: object) -> None:
        if request := getattr(task.request, key, None):
            monitor.request_recorder().close(request, _result(task, state, retval))

    signals.task_prerun.connect(begin, weak=False, dispatch_uid=key)
    signals.task_postrun.connect(end, weak=False, dispatch_uid=key)


def _result(task: Task, state: str | None, returned: object) -> Result:
    if state == states.SUCCESS:
        return Result.OK
    if state == states.FAILURE and not isinstance(returned, tuple(task.throws)):
        return Result.FAILED
    if state is None:
        # A signal is ending the process.
        return Result.CANCELLED
    return Result.IGNORED
