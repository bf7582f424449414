"""Find out why Argo CD has not applied an Application.

An Application stays Healthy while its old version runs. One that is merely OutOfSync may wait for
a manual sync, which is not a fault.
"""

from service_precheck.stack.model.api.meta import Reference
from service_precheck.stack.model.objects.operators.applications import Application
from service_precheck.stack.model.objects.workloads import Workload
from service_precheck.stack.why.answer.cause_kinds import CauseKind
from service_precheck.stack.why.answer.steps import Step, Subject
from service_precheck.stack.why.answer.words import first_few
from service_precheck.stack.why.reading.cluster import Cluster
from service_precheck.stack.why.reading.containers import should_be_up
from service_precheck.stack.why.reading.requests import only

from .absence import is_gone
from .reports import PATIENCE, report

_FAILED_PHASES = ("Failed", "Error")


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
    messages = [operation.message]
    advice = "then push a fix to Git"
    if application.source_errors:
        state = "cannot compare its source with the cluster"
        messages = [error.message for error in application.source_errors]
        advice = "then correct its source, or Argo CD's access to it"
    elif operation.phase == "Running" and operation.retry_count:
        state = "has failed to sync, and is retrying"
    elif _has_failed_to_sync(application):
        if operation.phase not in _FAILED_PHASES:
            messages = [application.condition("SyncError").message]
        state = "has failed to sync"
        advice += f", or retry with argocd app sync {application.name}"
    else:
        return []
    return [report(cluster, application, CauseKind.ARGO_CD, state, *messages, advice=advice)]


def _has_failed_to_sync(application: Application) -> bool:
    phase = application.status.operation_state.phase
    # After a revert in Git, nothing needs a sync, and the old failure stays in the status.
    if application.status.sync.status == "Synced" or phase == "Running":
        return False
    return phase in _FAILED_PHASES or application.condition("SyncError").is_present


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
    absent = []
    for member in application.members:
        if member.namespace != namespace:
            continue
        # Since version 3, Argo CD does not store the health of each object by default.
        if member.health.status == "Missing" or is_gone(cluster, member.reference):
            absent.append(str(member.reference))
    if not absent:
        return []
    return [_not_created(cluster, application, first_few(absent))]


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
