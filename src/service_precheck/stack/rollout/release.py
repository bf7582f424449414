"""Find the workloads that belong to a release, from names, manifests or labels."""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field

from service_precheck.core.errors import UsageError, closest, invalid
from service_precheck.core.text import duration
from service_precheck.kubernetes.kinds import built_in
from service_precheck.stack.inputs.requests import Listing, Source
from service_precheck.stack.model.api.meta import Reference
from service_precheck.stack.model.objects.base import HOOK, Object
from service_precheck.stack.model.objects.events import Event
from service_precheck.stack.model.objects.workload_kinds import Lifetime
from service_precheck.stack.model.objects.workloads import Workload
from service_precheck.stack.why.reading.containers import controller_kind
from service_precheck.stack.why.reading.requests import only

KINDS = ("deployment", "statefulset", "daemonset", "job")
# A tool needs at most this many seconds to apply the objects of one release.
_APPLY_SECONDS = 10
# A Job that has failed this many seconds before the command belongs to an earlier release.
_MAX_AGE_SECONDS = 300


@dataclass(frozen=True)
class Name:
    """A workload as the user has named it. The kind and the namespace may be ""."""

    name: str
    kind: str = ""
    namespace: str = ""


@dataclass
class Release:
    """The workloads to follow, and the reason for each that is left out."""

    workloads: list[Reference] = field(default_factory=list)
    ignored: dict[Reference, str] = field(default_factory=dict)

    @property
    def namespaces(self) -> list[str]:
        """The namespaces of the workloads."""
        return list(dict.fromkeys(workload.namespace for workload in self.workloads))

    def add(self, workload: Reference, reason_to_ignore: str = "") -> None:
        """Follow a workload, unless there is a reason against it."""
        if reason_to_ignore:
            self.ignored[workload] = reason_to_ignore
        elif workload not in self.workloads:
            self.workloads.append(workload)


def named(source: Source, names: Sequence[Name], namespace: str) -> Release:
    """Return the workloads with some names. Raises UsageError."""
    present = _in_namespaces(source, (name.namespace or namespace for name in names))
    release = Release()
    for name in names:
        wanted = [_reference(kind, name.namespace or namespace, name.name) for kind in KINDS]
        wanted = [reference for reference in wanted if name.kind in ("", reference.kind)]
        found = [reference for reference in wanted if reference in present]
        if not found and wanted[-1].kind == "job" and job_end(source, wanted[-1]):
            found = wanted[-1:]
        if not found:
            raise _absent(wanted[0]._replace(kind=name.kind or "workload"), present)
        for reference in found:
            release.add(reference)
    return release


def applied(source: Source, manifests: Sequence[Object]) -> Release:
    """Return the workloads in some manifests. Raises UsageError."""
    workloads = only(Workload, manifests)
    followed = [item for item in workloads if item.reference.kind in KINDS]
    present = _in_namespaces(source, (item.namespace for item in followed))
    release = Release()
    for workload in workloads:
        reference = workload.reference
        if workload.lifetime is Lifetime.SCHEDULE:
            continue
        if reference.kind not in KINDS or not built_in(reference.full_kind):
            release.add(reference, "this command does not follow its kind")
        elif not workload.metadata.name:
            release.add(reference, "its manifest has no name")
        elif reference in present:
            release.add(reference, _reason_to_ignore(present[reference]))
        elif HOOK in workload.annotations:
            release.add(reference, "it is a hook that does not exist now")
        elif reference.kind == "job" and job_end(source, reference):
            release.add(reference)
        else:
            raise _absent(reference, present)
    return release


def selected(source: Source, labels: str, namespace: str) -> Release:
    """Return the workloads with some labels, in all namespaces without one. Raises UsageError."""
    workloads = [item for item in _listed(source, namespace, labels) if not controller_kind(item)]
    latest = max(map(_last_applied, workloads), default=0)
    begun = max(latest - _APPLY_SECONDS, source.now() - _MAX_AGE_SECONDS)
    release = Release()
    for workload in workloads:
        reason = _reason_to_ignore(workload)
        failure = workload.condition("Failed")
        if failure.is_true and failure.last_transition_time < begun:
            age = duration(source.now() - failure.last_transition_time)
            reason = f"it failed {age} ago, before this release"
        release.add(workload.reference, reason)
    return release


def job_end(source: Source, job: Reference) -> Event | None:
    """Return the event with which a deleted Job has succeeded or failed, if there is one."""
    reply = source.send(Listing("events", job.namespace, fields="involvedObject.kind=Job"))
    events = [event for event in only(Event, reply.objects) if event.involved.name == job.name]
    # The events of an earlier Job with this name come before those of its successor.
    last = max(events, key=lambda event: (event.time, _is_end(event)), default=None)
    return last if last and _is_end(last) else None


def _is_end(event: Event) -> bool:
    ends = ("Completed", "BackoffLimitExceeded", "DeadlineExceeded", "PodFailurePolicy")
    return event.reason in (*ends, "FailedIndexes", "MaxFailedIndexesExceeded")


def _reason_to_ignore(workload: Workload) -> str:
    if "test" in workload.annotations.get(HOOK, ""):
        return "it is a test of Helm"
    return "it is suspended" if workload.spec.suspend else ""


def _last_applied(workload: Workload) -> float:
    changes = workload.metadata.managed_fields
    return max((item.time for item in changes if not item.subresource), default=workload.created)


def _reference(kind: str, namespace: str, name: str) -> Reference:
    known = built_in(kind)
    assert known
    return Reference(known.group, kind, namespace, name)


def _in_namespaces(source: Source, namespaces: Iterable[str]) -> dict[Reference, Workload]:
    lists = (_listed(source, namespace) for namespace in dict.fromkeys(namespaces))
    return {item.reference: item for workloads in lists for item in workloads}


def _listed(source: Source, namespace: str, labels: str = "") -> list[Workload]:
    reply = source.send(Listing(",".join(KINDS), namespace, labels=labels))
    if reply.error:
        raise reply.failure(",".join(f"{kind}s" for kind in KINDS))
    return only(Workload, reply.objects)


def _absent(wanted: Reference, present: Iterable[Reference]) -> UsageError:
    by_name = {item.name: item for item in present if item.namespace == wanted.namespace}
    remedy = "apply it first, or choose another namespace with -n"
    if meant := by_name.get(closest(wanted.name, by_name)):
        remedy = f"did you mean {meant}? Otherwise, {remedy}"
    problem = f"there is no {wanted.kind} {wanted.name} in the namespace {wanted.namespace}"
    return invalid(problem, remedy)
