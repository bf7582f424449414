"""Put the status of a release or a source into words."""

from service_precheck.stack.model.api.meta import Condition
from service_precheck.stack.model.objects.operators.releases import FluxObject, FluxSource, Release
from service_precheck.stack.why.answer.cause_kinds import CauseKind
from service_precheck.stack.why.answer.steps import Step
from service_precheck.stack.why.fetching.cluster import Cluster
from service_precheck.stack.why.pods.explainer import STUCK
from service_precheck.stack.why.producers.reports import report

# What the reason of a failed condition means. For other reasons, the release "cannot be applied".
_FAILURES = {
    "ArtifactFailed": "cannot get its files from its source",
    "BuildFailed": "cannot be built",
    "DependencyNotReady": "waits for a dependency",
    "HealthCheckFailed": "has failed its health checks",
    "InstallFailed": "has failed to install",
    "PruneFailed": "cannot delete its old objects",
    "SourceNotReady": "cannot get its chart",
    "TestFailed": "has failed its tests",
    "UpgradeFailed": "has failed to upgrade",
}


def failure(cluster: Cluster, release: Release) -> Step:
    """Return the step of a release that reports a failure."""
    state, messages, advice = failure_of(release)
    return report(cluster, release, CauseKind.FLUX, state, *messages, advice=advice)


def failure_of(release: Release) -> tuple[str, tuple[str, ...], str]:
    """Return the words, the messages and the advice for a release that reports a failure."""
    first = _first_failure(release)
    state = _FAILURES.get(first.reason, "cannot be applied")
    if release.condition("Ready").reason == "RollbackSucceeded":
        state += ", and Flux has rolled it back"
    advice = "then push a fix to Git"
    if release.condition("Stalled").reason == "RetriesExceeded":
        advice += f", or run flux reconcile hr {release.name} -n {release.namespace} --reset"
    return state, (first.message, release.condition("Ready").message), advice


def _first_failure(release: Release) -> Condition:
    ready = release.condition("Ready")
    # After a rollback, Ready reports only the rollback.
    if ready.reason == release.condition("Remediated").reason:
        for condition in map(release.condition, ("Released", "TestSuccess")):
            if condition.is_false:
                return condition
    return ready


def in_progress(cluster: Cluster, resource: FluxObject) -> Step:
    """Return the step of an object on which Flux is working."""
    # During a retry, only the history and the events show the last failure.
    if resource.last_result.endswith("Failed"):
        messages = [event.message for event in cluster.events(resource)]
        return report(
            cluster, resource, CauseKind.FLUX, "has failed, and is retrying", *messages[:1]
        )
    message = resource.condition("Reconciling").message or resource.condition("Ready").message
    return report(cluster, resource, CauseKind.STARTING, "is being reconciled", message)


def unreconciled(cluster: Cluster, resource: FluxObject) -> Step:
    """Return the step of an object whose latest change Flux has not taken up."""
    if resource.is_suspended:
        advice = "unless somebody has stopped it on purpose, remove spec.suspend"
        return report(cluster, resource, CauseKind.OFF, "is suspended", advice=advice)
    kind = CauseKind.FLUX
    # After each push, releases queue for the controller.
    if cluster.now - _last_change(cluster, resource) < STUCK:
        kind = CauseKind.STARTING
    state = "has not been reconciled yet"
    if resource.condition("Ready").is_present:
        state = "has not been reconciled since the last change"
    controller = resource.reference.group.partition(".")[0]
    advice = f"if this lasts, check that Flux's {controller}-controller runs"
    return report(cluster, resource, kind, state, advice=advice)


def _last_change(cluster: Cluster, resource: FluxObject) -> float:
    times = [resource.created]
    if isinstance(resource, Release):
        for source in map(cluster.releases.source, cluster.releases.sources(resource)):
            if source:
                times.append(source.artifact.last_update_time)
    return max(times)


def source_problem(cluster: Cluster, source: FluxSource) -> Step | None:
    """Return why a source does not have its latest files, or None if it does."""
    # A HelmRepository of this type has no status.
    if source.spec.type == "oci":
        return None
    ready = source.condition("Ready")
    if ready.is_false or source.condition("FetchFailed").is_present:
        message = source.condition("FetchFailed").message or ready.message
        return report(cluster, source, CauseKind.FLUX, "cannot be fetched", message)
    if source.status.artifact or source.is_ready:
        return None
    if ready.is_present:
        return in_progress(cluster, source)
    return unreconciled(cluster, source)
