"""Explain that an object does not exist, and guess which one was meant.

`waiter` is always the object that names it.
"""

from collections.abc import Sequence
from dataclasses import replace
from functools import cache

from service_precheck.core.errors import similar
from service_precheck.stack.model.api.meta import Reference
from service_precheck.stack.model.names.hosts import Place
from service_precheck.stack.model.objects.base import Object
from service_precheck.stack.model.objects.networking import Service
from service_precheck.stack.model.routing.pod_names import host_of_pod
from service_precheck.stack.why.answer.cause_kinds import CauseKind
from service_precheck.stack.why.answer.outlook import Reason
from service_precheck.stack.why.answer.steps import Diagnosis, Edit, is_job
from service_precheck.stack.why.answer.words import first_few
from service_precheck.stack.why.fetching.cluster import Cluster
from service_precheck.stack.why.pods.settings import edit_name
from service_precheck.stack.why.producers.hooks import runs_after_upgrades

# Each round of the search asks again, and comparing names is slow.
_cached_similar = cache(similar)


def no_object(cluster: Cluster, wanted: Reference, waiter: Object) -> Diagnosis:
    """Return the cause that a Service, a workload or a claim is missing."""
    sentence = f"there is no {wanted.kind} {cluster.called(wanted)}"
    action = "then create it, or correct the name"
    near = _similar_names(cluster, wanted)
    if near:
        sentence += f", but there is {' or '.join(near)}"
        action = "then correct the name"
    cause = Diagnosis(
        CauseKind.MISSING,
        sentence,
        (waiter.reference,),
        cluster.command(wanted.namespace, f"get {wanted.kind}s"),
        edit_name(cluster, waiter, wanted.name, action),
        missing_in=wanted.namespace,
        products=(wanted,),
        reason=Reason.MISSING,
    )
    if is_job(wanted) and not near:
        return _for_expired_job(cluster, wanted, waiter, cause)
    return cause


def _for_expired_job(
    cluster: Cluster, job: Reference, waiter: Object, cause: Diagnosis
) -> Diagnosis:
    """Add that Kubernetes may have deleted a job after its success."""
    completed = cluster.completed(job.namespace, job.name)
    if not completed:
        remedy = "then create it; if it has run already, remove its ttlSecondsAfterFinished"
        return replace(cause, advice=remedy)
    age = cluster.since(completed)
    sentence = f"the job {cluster.called(job)} succeeded {age} ago, but no longer exists"
    other_way = ", or run the job again without ttlSecondsAfterFinished"
    return replace(cause, sentence=sentence, advice=Edit("then remove the wait", waiter, other_way))


def may_be_pending_hook(cluster: Cluster, job: Reference) -> bool:
    """Return True if a missing job has not run lately, and its name does not seem misspelt."""
    if cluster.completed(job.namespace, job.name):
        return False
    # A similar hook is the same job from an earlier release.
    near = (job._replace(name=name) for name in _similar_names(cluster, job))
    return all(runs_after_upgrades(cluster.stack.get(other)) for other in near)


def _similar_names(cluster: Cluster, wanted: Reference) -> Sequence[str]:
    """Return the names that a misspelt name probably means."""
    same_kind = (item for item in cluster.stack.all(Object) if item.reference.kind == wanted.kind)
    names = tuple(item.name for item in same_kind if item.namespace == wanted.namespace)
    return _cached_similar(wanted.name, names)


def no_service(cluster: Cluster, place: Place, waiter: Object) -> Diagnosis:
    """Return the cause that the Service of a place does not exist."""
    name = place.service
    cause = no_object(cluster, place.reference, waiter)
    if pod_host := host_of_pod(name, place.namespace, cluster.stack):
        sentence = f"{name} is a pod, not a service"
        advice = edit_name(cluster, waiter, name, f"then write {pod_host}")
        return replace(cause, sentence=sentence, advice=advice, missing_in="")
    if _similar_names(cluster, place.reference):
        return cause
    for workload in cluster.stack.workloads_named(place.namespace, name):
        if workload != waiter:
            sentence = f"{cause.sentence}, only {workload}"
            advice = f"then create a Service for {workload}"
            return replace(cause, sentence=sentence, objects=(place.reference,), advice=advice)
    namesakes = cluster.requests.get("services", "", fields=f"metadata.name={name}")
    others = [namesake.namespace for namesake in namesakes]
    if others:
        # Such a Service may be the database of production, or of another team.
        sentence = f"{cause.sentence}, but there is one in namespace {first_few(others)}"
        host = Place(name, waiter.namespace if waiter.namespace in others else "NAMESPACE").host
        advice = edit_name(cluster, waiter, name, f"if you mean that one, write {host}")
        cause = replace(cause, sentence=sentence, advice=advice)
    return replace(cause, command=cluster.command("", "get services -A"))


def broken_alias(cluster: Cluster, alias: Service, place: Place) -> Diagnosis:
    """Return the cause that a Service is another name for a place without a Service."""
    problem = f"is an alias for {alias.external_name}, which does not exist"
    return Diagnosis(
        CauseKind.MISSING,
        f"the service {cluster.called(alias)} {problem}",
        (alias.reference,),
        cluster.command("", "get services -A"),
        Edit("then create it, or correct externalName", alias),
        missing_in=place.namespace,
    )
