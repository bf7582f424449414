"""Find the workloads that belong to a release, from their names or labels."""

from collections.abc import Sequence
from dataclasses import dataclass

from service_precheck.core.text import duration
from service_precheck.stack.inputs.requests import Listing, Source
from service_precheck.stack.model.objects.workloads import Workload
from service_precheck.stack.rollout.followed import reason_to_ignore
from service_precheck.stack.rollout.keeper import end_in, job_events
from service_precheck.stack.rollout.release import Member, Release
from service_precheck.stack.rollout.versions import absent, start_of
from service_precheck.stack.why.fetching.containers import controller_kind
from service_precheck.stack.why.fetching.requests import only
from service_precheck.stack.why.pods.missing import reference_to

KINDS = ("deployment", "statefulset", "daemonset", "job")


@dataclass(frozen=True)
class Name:
    """A workload as the user has named it. The kind and the namespace may be ""."""

    name: str
    kind: str = ""
    namespace: str = ""


def named(source: Source, names: Sequence[Name], namespace: str) -> Release:
    """Return the workloads with some names. Raises UsageError."""
    namespaces = dict.fromkeys(name.namespace or namespace for name in names)
    present = [item.reference for own in namespaces for item in _listed(source, own)]
    members: list[Member] = []
    for name in names:
        kinds = [kind for kind in KINDS if name.kind in ("", kind)]
        wanted = [reference_to(kind, name.namespace or namespace, name.name) for kind in kinds]
        found = [reference for reference in wanted if reference in present]
        last = wanted[-1]
        if not found and last.kind == "job" and end_in(source.send(job_events(last)), last):
            found = [last]
        if not found:
            raise absent(wanted[0]._replace(kind=name.kind or "workload"), present)
        members += map(Member, found)
    return Release(namespace, tuple(dict.fromkeys(members)))


def selected(source: Source, labels: str, namespace: str) -> Release:
    """Return the workloads with some labels, in all namespaces without one. Raises UsageError."""
    workloads = [item for item in _listed(source, namespace, labels) if not controller_kind(item)]
    begun = start_of(workloads, source.now())
    ignored = {}
    for workload in workloads:
        reason = reason_to_ignore(workload)
        failure = workload.condition("Failed")
        if failure.is_true and failure.last_transition_time < begun:
            age = duration(source.now() - failure.last_transition_time)
            reason = f"it failed {age} ago, before this release"
        if reason:
            ignored[workload.reference] = reason
    members = tuple(Member(item.reference) for item in workloads if item.reference not in ignored)
    return Release(namespace, members, ignored)


def _listed(source: Source, namespace: str, labels: str = "") -> list[Workload]:
    reply = source.send(Listing(",".join(KINDS), namespace, labels=labels))
    if reply.error:
        raise reply.failure(",".join(f"{kind}s" for kind in KINDS))
    return only(Workload, reply.objects)
