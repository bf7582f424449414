"""Keep the Jobs and pods of a release that have ended, with the logs of their failures.

Helm deletes a hook within a second of its end, and `ttlSecondsAfterFinished` may do the same. The
search then reads such an object from here, as if it still existed.
"""

from service_precheck.stack.inputs.requests import Listing, Log, Reply, Request, Source
from service_precheck.stack.model.api.meta import Reference
from service_precheck.stack.model.objects.events import Event
from service_precheck.stack.model.objects.pods import Pod
from service_precheck.stack.model.objects.workloads import Workload
from service_precheck.stack.why.answer.steps import is_job
from service_precheck.stack.why.fetching.containers import containers_of
from service_precheck.stack.why.fetching.requests import only

_ENDS = (
    *("Completed", "BackoffLimitExceeded", "DeadlineExceeded", "PodFailurePolicy"),
    *("FailedIndexes", "MaxFailedIndexesExceeded"),
)


class Keeper:
    """A cluster that still has these objects. The watches call `take` from their own threads."""

    def __init__(self, source: Source, *, logs: bool) -> None:
        self.options, self.namespace = source.options, source.namespace
        self.now = source.now
        self._source = source
        self._reads_logs = logs
        # The last version of each Job and single pod, and the last pod of each that has failed.
        self._tasks: dict[Reference, Workload] = {}
        self._failed_pods: dict[Reference, Pod] = {}
        self._logs: dict[Log, Reply] = {}

    def take(self, item: Workload) -> None:
        """Note a new version of a workload of the release, or of one of its pods."""
        owner = item.owner if isinstance(item, Pod) else None
        if is_job(item) or (isinstance(item, Pod) and not owner):
            self._tasks[item.reference] = item
        if not isinstance(item, Pod) or (owner and not is_job(owner)):
            return
        if item.metadata.deletion_timestamp:
            return
        for container in containers_of(item):
            log = Log(item.namespace, item.name, container.name)
            if container.exit_code and not container.running_since:
                self._failed_pods[owner or item.reference] = item
                if self._reads_logs and log not in self._logs:
                    self._logs[log] = self._source.send(log)

    def send(self, request: Request) -> Reply:
        """Return the cluster's reply, with what it no longer has."""
        reply = self._source.send(request)
        if isinstance(request, Log) and not reply.log:
            return self._logs.get(request, reply)
        if not isinstance(request, Listing) or request.kinds not in ("jobs", "pods") or reply.error:
            return reply
        present = {item for item in reply.objects if not item.metadata.deletion_timestamp}
        kept = [
            item
            for item in self._ended()
            if Listing(f"{item.reference.kind}s", item.namespace) == request and item not in present
        ]
        return Reply(parsed=(*reply.objects, *kept))

    def _ended(self) -> list[Workload]:
        ended: list[Workload] = []
        for reference, task in list(self._tasks.items()):
            pod = self._failed_pods.get(reference)
            if task.has_succeeded:
                ended.append(task)
            elif task.has_failed:
                ended += (task, pod) if pod and pod.created >= task.created else (task,)
        return ended


def job_events(job: Reference) -> Listing:
    """Return the request for the events that outlive a Job."""
    return Listing("events", job.namespace, fields="involvedObject.kind=Job")


def end_in(reply: Reply, job: Reference) -> Event | None:
    """Return the event with which a deleted Job has succeeded or failed, if there is one."""
    events = [event for event in only(Event, reply.objects) if event.involved.name == job.name]
    # The events of an earlier Job with this name come before those of its successor.
    last = max(events, key=lambda event: (event.time, event.reason in _ENDS), default=None)
    return last if last and last.reason in _ENDS else None
