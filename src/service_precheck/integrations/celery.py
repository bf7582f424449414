"""Counts Celery's tasks as the application's requests. See "Signals" in Celery's user guide."""

from celery import Task, signals, states

from service_precheck.monitor.api import Monitor
from service_precheck.monitor.calls import Result, require_number

# A task must count as stalled before Celery kills it, because a dead process reports nothing.
SECONDS_BEFORE_KILL = 2


def track_tasks(monitor: Monitor, *, slow_seconds: float = 3600) -> None:
    """Count the tasks in each process that starts the monitor. Further calls do nothing.

    A task fails if it raises an exception that its `throws` does not list. It stalls just before
    its `time_limit` or, without one, after `slow_seconds`. The default is Celery's visibility
    timeout for Redis. Retries and eager tasks do not count.

    Raises ValueError unless `slow_seconds` is above 0, and at most a day.
    """
    require_number("slow_seconds", slow_seconds)
    key = f"precheck_{id(monitor)}"

    def begin(task: Task, **_: object) -> None:
        if task.request.is_eager:
            return
        time_limit = task.time_limit or task.app.conf.task_time_limit
        slow = slow_seconds
        if time_limit:
            slow = max(time_limit - SECONDS_BEFORE_KILL, time_limit / 2)
        setattr(task.request, key, monitor.request_recorder().open_task(slow))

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
    if state == states.RETRY:
        return Result.SKIPPED
    if state is None:
        # A signal is ending the process.
        return Result.CANCELLED
    return Result.IGNORED
