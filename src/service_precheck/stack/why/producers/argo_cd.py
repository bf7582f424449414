"""Find out why Argo CD has not applied an Application.

An Application stays Healthy while its old version runs. One that is merely OutOfSync may wait for
a manual sync, which is not a fault.
"""

from service_precheck.stack.model.api.meta import Reference
from service_precheck.stack.model.objects.operators.applications import (
    FAILED_PHASES,
    Application,
    ResourceResult,
)
from service_precheck.stack.model.objects.workloads import Workload
from service_precheck.stack.why.answer.cause_kinds import CauseKind
from service_precheck.stack.why.answer.steps import Step, Subject
from service_precheck.stack.why.answer.words import MAX_NAMES, first_few
from service_precheck.stack.why.fetching.cluster import Cluster
from service_precheck.stack.why.fetching.containers import should_be_up
from service_precheck.stack.why.fetching.requests import only

from .reports import PATIENCE, report


def applications_for(cluster: Cluster, namespace: str) -> list[Application]:
    """Return the Applications that are in a namespace, or apply objects to it."""
    found = only(Application, cluster.producers.gitops_objects_in(namespace))
    for application in cluster.producers.applications:
        is_destination = application.is_local and namespace in application.namespaces
        if is_destination or application.namespace == namespace:
            found.append(application)
    return list(dict.fromkeys(found))


def blocked_steps(cluster: Cluster, application: Application) -> list[Step]:
    """Return what keeps Argo CD from applying the latest revision, if anything does."""
    operation = application.status.operation_state
    if application.source_errors:
        state = "cannot compare its source with the cluster"
        messages = [error.message for error in application.source_errors]
        advice = "then correct its source, or Argo CD's access to it"
        return [report(cluster, application, CauseKind.ARGO_CD, state, *messages, advice=advice)]
    if not _has_failed_to_sync(application):
        return []
    hooks = [result for result in operation.failures if result.hook_type]
    if to_hooks := _to_workloads(cluster, application, hooks, "has failed to sync, because of"):
        return to_hooks
    state, quotes = sync_failure(application)
    advice = "then push a fix to Git"
    if operation.phase == "Running":
        state += ", and is retrying"
    else:
        advice += f", or retry with argocd app sync {application.name}"
        if operation.phase not in FAILED_PHASES:
            quotes = (application.condition("SyncError").message,)
    return [report(cluster, application, CauseKind.ARGO_CD, state, *quotes, advice=advice)]


def sync_failure(application: Application) -> tuple[str, tuple[str, ...]]:
    """Return the words and the messages for a sync that has failed."""
    operation = application.status.operation_state
    failed = operation.failures
    messages = tuple(result.message for result in failed[:MAX_NAMES]) or (operation.message,)
    return f"has failed to sync {first_few(failed)}".strip(), messages


def _to_workloads(
    cluster: Cluster, application: Application, results: list[ResourceResult], words: str
) -> list[Step]:
    """Return a step to each workload among the results of a sync that is not up."""
    found = []
    for result in results if application.is_local else ():
        cluster.requests.include(result.namespace)
        for down in cluster.down_among(only(Workload, [cluster.stack.get(result.reference)])):
            found.append(Step(Subject(application), f"{words} {result}", down))
    return found


def _has_failed_to_sync(application: Application) -> bool:
    phase = application.status.operation_state.phase
    if phase == "Running":
        return application.status.operation_state.retry_count > 0 and not application.awaited
    # After a revert in Git, nothing needs a sync, and the old failure stays in the status.
    if application.status.sync.status == "Synced":
        return False
    return phase in FAILED_PHASES or application.condition("SyncError").is_present


def health_steps(cluster: Cluster) -> list[Step]:
    """Return a step for each Application with degraded objects in the question's namespace."""
    found = []
    advice = "then check its degraded objects, which argocd app get lists"
    for application in applications_for(cluster, cluster.home):
        messages = _degradations(application, cluster.home)
        if messages:
            found.append(
                report(
                    cluster, application, CauseKind.ARGO_CD, "is degraded", *messages, advice=advice
                )
            )
    return found


def _degradations(application: Application, namespace: str) -> list[str]:
    """Return a message, which may be empty, for each degraded part in a namespace."""
    health = application.status.health
    if health.status != "Degraded" or not application.is_local:
        return []
    messages = []
    if application.namespaces == {namespace}:
        messages.append(health.message)
    for member in application.members:
        if member.namespace == namespace and member.health.status == "Degraded":
            messages.append(f"{member.reference} {member.health.message}")
    return messages


def steps(cluster: Cluster, application: Application, namespace: str) -> list[Step]:
    """Return why an Application is blocked, or which of its objects a namespace lacks."""
    blocked = blocked_steps(cluster, application)
    if blocked:
        return blocked
    if later := [item for item in application.held_back if item.namespace == namespace]:
        words = f"applies {first_few(later)} only after"
        if waits := _to_workloads(cluster, application, application.awaited, words):
            return waits
    if absent := _absent(cluster, application, namespace):
        return [_not_created(cluster, application, first_few(absent))]
    return []


def _absent(cluster: Cluster, application: Application, namespace: str) -> list[Reference]:
    # Since version 3, Argo CD does not store the health of each object by default.
    return [
        member.reference
        for member in application.members
        if member.namespace == namespace
        and (member.health.status == "Missing" or cluster.has_lost(member.reference))
    ]


def is_in_the_way(cluster: Cluster, application: Application, product: Reference) -> bool:
    """Return True if the `steps` of an Application may explain a missing or empty object."""
    if blocked_steps(cluster, application) or _absent(cluster, application, cluster.home):
        return True
    return product in application.held_back and bool(steps(cluster, application, cluster.home))


def _not_created(cluster: Cluster, application: Application, names: str) -> Step:
    state = f"has not created {names}"
    operation = application.status.operation_state
    if operation.phase != "Running":
        advice = f"then run argocd app sync {application.name}"
        return report(cluster, application, CauseKind.ARGO_CD, state, advice=advice)
    state += f" after syncing for {cluster.since(operation.started_at)}"
    if cluster.now - operation.started_at < PATIENCE:
        return report(cluster, application, CauseKind.STARTING, state, operation.message)
    advice = "then check the hook or the earlier sync wave that it waits for"
    return report(cluster, application, CauseKind.ARGO_CD, state, operation.message, advice=advice)


def absent_steps(cluster: Cluster, absent: Reference) -> list[Step]:
    """Return a step to each Application that has failed to create an object, or may have."""
    found = []
    for application in applications_for(cluster, absent.namespace):
        names = {member.name for member in application.members}
        may_have_it = absent.name in names or application.source_errors
        if may_have_it and steps(cluster, application, absent.namespace):
            words = "is missing, but may come from Argo CD"
            found.append(Step(Subject(absent), words, Subject(application)))
    return found


def listed_workloads(cluster: Cluster, application: Application) -> list[Workload]:
    """Request and return the workloads of an Application that should be up."""
    for namespace in sorted({member.namespace for member in application.members}):
        cluster.requests.include(namespace)
    workloads = only(Workload, map(cluster.stack.get, application.products))
    return list(filter(should_be_up, workloads))
