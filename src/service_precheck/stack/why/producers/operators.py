"""Follow an operator's object to the workloads and pods that it owns.

The role `view` covers only some custom kinds. For the others, the `ownerReferences` of the
workloads still show the way.
"""

from dataclasses import replace

from service_precheck.core.causes import Cause
from service_precheck.core.verdict import Verdict
from service_precheck.kubernetes.custom_resources import TASKS
from service_precheck.protocols.kube.options import Spec
from service_precheck.stack.model.api.meta import Reference
from service_precheck.stack.model.objects.base import Object
from service_precheck.stack.model.objects.networking import Service
from service_precheck.stack.model.objects.operators.applications import Application
from service_precheck.stack.model.objects.operators.custom import CustomResource
from service_precheck.stack.model.objects.operators.releases import Release
from service_precheck.stack.model.objects.operators.secret_producers import SecretProducer
from service_precheck.stack.model.objects.parsing import class_for
from service_precheck.stack.model.objects.pods import Pod
from service_precheck.stack.model.objects.workloads import Workload
from service_precheck.stack.model.producers.producer import PRODUCER_KINDS
from service_precheck.stack.why.answer.cause_kinds import CauseKind
from service_precheck.stack.why.answer.steps import (
    Blocker,
    Blockers,
    Diagnosis,
    Edit,
    Step,
    Subject,
)
from service_precheck.stack.why.fetching.cluster import Cluster
from service_precheck.stack.why.fetching.containers import should_be_up
from service_precheck.stack.why.fetching.producers import GitOpsObject
from service_precheck.stack.why.fetching.requests import only

from . import argo_cd
from .operator_status import diagnose, fencing, is_switched_off, reports_failure, state_of


def is_operated(reference: Reference) -> bool:
    """Return True for an operator's object, unlike a workload, a release or an Application."""
    kind = class_for(reference)
    return issubclass(kind, CustomResource) and not issubclass(kind, GitOpsObject)


def owned_by(cluster: Cluster, owner: Reference) -> list[Workload]:
    """Return the workloads and single pods that an object owns, also through other objects."""
    owned = []
    for candidate, resources in cluster.producers.owned.items():
        if owner.means(candidate):
            owned += only(Workload, resources)
    # An old backup that has failed does not explain a server.
    return list(filter(should_be_up, owned)) or owned


def runs_servers(cluster: Cluster, owner: Reference) -> bool:
    """Return True for an operator's object that owns servers, or only Services.

    The owners of mere tasks, or of workloads that are switched off, need not be ready.
    """
    if not is_operated(owner):
        return False
    workloads = only(Workload, cluster.producers.owned[owner])
    return not workloads or any(map(_is_server, workloads))


def _is_server(workload: Workload) -> bool:
    return should_be_up(workload) and workload.pod.restart_policy == "Always"


def at_home(cluster: Cluster) -> list[CustomResource]:
    """Return the readable operators' objects that a question about the namespace includes."""
    found = []
    for owner in cluster.producers.owned:
        if owner.namespace == cluster.home and runs_servers(cluster, owner):
            found.append(cluster.producers.get(owner))
    for kind in PRODUCER_KINDS.values():
        found += cluster.requests.readable(kind, cluster.home)
    found += [item for item in _further_resources(cluster) if _has_failed(item)]
    return only(CustomResource, dict.fromkeys(found))


def _further_resources(cluster: Cluster) -> list[CustomResource]:
    """Return the namespace's custom resources that own no workloads, and have a clear status."""
    listed = [item for reply in cluster.requests.custom_resources() for item in reply.objects]
    clear = [item for item in only(CustomResource, listed) if item.has_clear_status]
    return [item for item in clear if item.reference not in cluster.producers.owned]


def _has_failed(resource: CustomResource) -> bool:
    """Return True if an object of a kind that the search does not follow has clearly failed."""
    if type(resource) is not CustomResource or resource.verdict.ready or is_switched_off(resource):
        return False
    # The failure of a task, or of a part of another object, may be history.
    if resource.controller or resource.reference.kind.endswith(TASKS):
        return False
    return (
        resource.has_own_rule or resource.condition("Ready").is_false or reports_failure(resource)
    )


def namespace_steps(cluster: Cluster) -> list[Step]:
    """Return the faults that these objects clearly report, and that no workload explains."""
    found = []
    for resource in at_home(cluster):
        if _is_clearly_broken(cluster, resource):
            found += steps(cluster, resource)
    return [step for step in found if not _leads_to_workload(step)]


def _is_clearly_broken(cluster: Cluster, resource: CustomResource) -> bool:
    if not resource.has_clear_status or resource.metadata.deletion_timestamp:
        return False
    if resource.verdict.ready:
        return False
    if not resource.condition("Ready").is_true or reports_failure(resource):
        return True
    # The gate distrusts Ready=True if another condition is false, even one of an unused feature.
    return not any(map(_is_server, owned_by(cluster, resource.reference)))


def not_ready(cluster: Cluster) -> list[CustomResource]:
    """Return the owners of servers and Services, and the further objects, that are not ready."""
    owners: list[Object | None] = [*_further_resources(cluster)]
    for owner, resources in cluster.producers.owned.items():
        if owner.namespace != cluster.home or not is_operated(owner):
            continue
        if only(Service, resources) or runs_servers(cluster, owner):
            owners.append(cluster.producers.get(owner))
    readable = only(CustomResource, dict.fromkeys(owners))
    return [item for item in readable if item.has_clear_status and not item.verdict.ready]


def _leads_to_workload(step: Step) -> bool:
    return isinstance(step.to, Subject) and isinstance(step.to.resource, Workload)


def steps(cluster: Cluster, resource: Object) -> list[Step]:
    """Return why an operator's object is not ready. The list is empty if it is ready."""
    subject = Subject(resource)
    state = state_of(resource, verdict_on(resource))
    found = []
    for blocker in blockers(cluster, resource):
        details = blocker.quotes[1:] if isinstance(blocker, Diagnosis) else ()
        found.append(Step(subject, state, blocker, details))
    return found


def ask_owners(cluster: Cluster, pod: Pod, step: Step) -> Step:
    """Return a better step for a running pod that is not ready, if its operator knows why."""
    workload = cluster.stack.owner(pod)
    references = list(filter(is_operated, cluster.producers.ancestors(workload)))
    owners = only(CustomResource, map(cluster.producers.get, references))
    for owner in owners:
        if fenced := fencing(cluster, owner, pod.name):
            return Step(step.subject, "is fenced, so PostgreSQL does not run", fenced)
    probe = step.to
    if not references or not isinstance(probe, Diagnosis) or probe.kind is not CauseKind.PROBE:
        return step
    quotes = step.quotes
    for owner in owners:
        if not owner.has_status or verdict_on(owner).ready:
            continue
        cause = own_cause(cluster, owner)
        state, *details = cause.quotes
        quotes += (f"{owner} {state.removeprefix('it ')}", *details)
        # An operator that only waits for the pod must not hide the pod's failure.
        if reports_failure(owner) or is_switched_off(owner):
            return replace(step, to=cause, quotes=quotes)
    if isinstance(probe.advice, Edit):
        advice = f"look for the reason in this log, and in {references[-1]}, which manages the pod"
        probe = replace(probe, advice=advice)
    return replace(step, to=probe, quotes=quotes)


def own_cause(cluster: Cluster, resource: Object) -> Diagnosis:
    """Return the cause that an operator's object is not ready, whatever its workloads do."""
    return diagnose(cluster, resource, verdict_on(resource))


def verdict_on(resource: Object, spec: Spec | None = None) -> Verdict:
    """Return the gate's verdict on an object, with the options of a target if there is one."""
    if resource.metadata.deletion_timestamp:
        return Verdict(Cause.NOT_READY, "is being deleted")
    if spec:
        return resource.verdict_for(spec)
    return resource.verdict


def blockers(cluster: Cluster, resource: Object, spec: Spec | None = None) -> Blockers:
    """Return what keeps an operator's object from being ready, for a target if there is one."""
    verdict = verdict_on(resource, spec)
    if verdict.ready:
        return []
    workload = cluster.stack.get(resource.reference)
    if isinstance(workload, Workload) and not cluster.is_up(workload):
        return cluster.down_among([workload])
    if isinstance(resource, Release) and not resource.is_ready:
        return [Subject(resource)]
    if isinstance(resource, Application) and argo_cd.blocked_steps(cluster, resource):
        return [Subject(resource)]
    down = cluster.down_among(owned_by(cluster, resource.reference))
    cause = diagnose(cluster, resource, verdict)
    if cause.kind == CauseKind.OFF:
        return [cause]
    if down:
        return down
    if spec and verdict.hint:
        cause = replace(cause, advice=verdict.hint)
    if isinstance(resource, SecretProducer):
        return [_provider_blocker(cluster, resource, cause)]
    return [cause]


def _provider_blocker(cluster: Cluster, producer: SecretProducer, own_cause: Diagnosis) -> Blocker:
    """Return the fault of the provider of an object that is not ready, or else its own cause."""
    wanted = producer.provider
    if wanted is None:
        return own_cause
    provider = cluster.producers.get(wanted)
    if isinstance(provider, CustomResource):
        if provider.condition("Ready").is_false:
            return Subject(provider)
        return own_cause
    if cluster.requests.find(wanted.full_kind, wanted.namespace) is None:
        return own_cause
    return replace(
        own_cause,
        kind=CauseKind.MISSING,
        sentence=f"there is no {wanted.kind} {cluster.called(wanted)}",
        objects=(wanted,),
        command=cluster.command(wanted.namespace, f"get {wanted.full_kind}"),
        advice=Edit(f"then add the {wanted.kind}, or correct its name and kind", producer),
    )
