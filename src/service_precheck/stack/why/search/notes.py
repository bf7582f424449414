"""The sentences after the causes: what the search has checked, its doubts, and other failures."""

from collections import Counter
from collections.abc import Iterable, Iterator

from service_precheck.arguments import OPEN, WAIT_FOR, opening_reason
from service_precheck.catalogue.lookup import BACKING_SERVICES
from service_precheck.discovery.settings.words import backing_service_in
from service_precheck.engine.state import ExitStatus
from service_precheck.stack.inputs.schema_errors import wrong_fields
from service_precheck.stack.model.api.injection import (
    COMPONENT_GATE,
    CONTAINER,
    INJECT,
    future_gate,
    is_injected,
)
from service_precheck.stack.model.containers.results import incomplete_starts
from service_precheck.stack.model.objects.base import Object
from service_precheck.stack.model.objects.networking import Service
from service_precheck.stack.model.objects.operators.applications import Application
from service_precheck.stack.model.objects.operators.releases import FluxObject, Release
from service_precheck.stack.model.objects.pods import Pod
from service_precheck.stack.model.objects.routers import GatewayRoute, Ingress, Router
from service_precheck.stack.model.objects.workloads import Workload
from service_precheck.stack.why.answer.answer import Explanation, affected_by
from service_precheck.stack.why.answer.steps import Named
from service_precheck.stack.why.answer.words import MAX_QUOTE_LENGTH, RUN, times
from service_precheck.stack.why.fetching.cluster import Cluster
from service_precheck.stack.why.fetching.containers import (
    STABLE_SECONDS,
    LiveContainer,
    containers_of,
)
from service_precheck.stack.why.fetching.requests import only
from service_precheck.stack.why.logs.quotes import (
    fails_to_connect,
    last_message,
    refused_login,
    without_objects,
)
from service_precheck.stack.why.producers import operators
from service_precheck.stack.why.traffic import routers, services
from service_precheck.stack.why.waits import calls
from service_precheck.stack.why.waits.programs import RECENT_SECONDS

from .walk import Walk, find_causes, is_symptom, only_broken

# The note about other causes names at most this many.
MAX_OTHERS = 3
# A command names at most this many pods.
MAX_PODS = 20
# The singular, the plural and the examined aspects of each kind of object.
_CHECKS = {
    Workload: ("workload", "workloads", "status, restarts"),
    Service: ("service", "services", "selector"),
    Ingress: ("ingress", "ingresses", "backends"),
    GatewayRoute: ("route", "routes", "status, backends"),
    Release: ("Flux release", "Flux releases", "status, source"),
    Application: ("Argo CD application", "Argo CD applications", "sync"),
    Object: ("custom resource", "custom resources", "status"),
}


def checked(examined: list[Object]) -> Iterator[str]:
    """Yield a phrase for each kind of object that the search has examined."""
    counts = Counter(map(_checked_as, set(examined)))
    for kind, (singular, plural, aspects) in _CHECKS.items():
        if counts[kind] == 1:
            yield f"1 {singular} ({aspects})"
        elif counts[kind]:
            yield f"{counts[kind]} {plural} ({aspects})"


def _checked_as(resource: Object) -> type[Object]:
    return next(kind for kind in type(resource).mro() if kind in _CHECKS)


def doubts(cluster: Cluster, examined: list[Object]) -> list[str]:
    """Return the reasons to distrust the answer "up"."""
    workloads = only(Workload, examined)
    logs = [log for workload in workloads for log in calls.ready_logs(cluster, workload)]
    off = {phrase for workload in workloads for phrase in calls.switched_off(cluster, workload)}
    unread = {host for workload in workloads for host in calls.unread_hosts(cluster, workload)}
    return [
        *_note("Restarted recently", list(_recent_restarts(cluster, workloads))),
        *_note("These logs end with a failed connection", list(_complaints(logs))),
        *_note("These logs show a refused login", list(_refusals(cluster, logs))),
        *_note("Running pods have addresses of servers that are switched off", sorted(off)),
        *services.notes(cluster, only(Service, examined)),
        *routers.notes(cluster, only(Router, examined)),
        *_suspended(cluster, only(Release, examined)),
        *_unsettled(only(Application, examined)),
        *_note("Not checked, because kubectl cannot read their namespaces", sorted(unread)),
    ]


def _complaints(logs: list[tuple[LiveContainer, str]]) -> Iterator[str]:
    for container, log in logs:
        if fails_to_connect(line := last_message(log)):
            yield _quote(container, line)


def _refusals(cluster: Cluster, logs: list[tuple[LiveContainer, str]]) -> Iterator[str]:
    """Yield the refused logins of ready clients that are recent, or that end their logs."""
    for container, log in logs:
        line = "" if _is_backing_service(container) else refused_login(log)
        if line and line != last_message(log):
            recent = cluster.requests.log(container, since=cluster.now - RECENT_SECONDS)
            line = refused_login(recent)
        if line:
            yield _quote(container, without_objects(container.quoted([line])[0]))


def _is_backing_service(container: LiveContainer) -> bool:
    """Return True for a server such as PostgreSQL, which logs the failed logins of any client."""
    has_its_port = any(container.ports.keys() & known.ports for known in BACKING_SERVICES)
    return has_its_port or backing_service_in(container.spec.image_name) is not None


def _quote(container: LiveContainer, line: str) -> str:
    return f"{container.pod.name} ({container.quoted([line])[0][:MAX_QUOTE_LENGTH]})"


def _recent_restarts(cluster: Cluster, workloads: list[Workload]) -> Iterator[str]:
    for pod in _pods(cluster, workloads):
        for container in containers_of(pod):
            started = container.running_since
            if container.restarts and started > cluster.now - STABLE_SECONDS:
                yield f"{pod.name} ({times(container.restarts)}, last {cluster.since(started)} ago)"


def _pods(cluster: Cluster, objects: Iterable[Named]) -> list[Pod]:
    """Return the current pods of the workloads among some objects."""
    return [pod for workload in only(Workload, objects) for pod in cluster.current_pods(workload)]


def _suspended(cluster: Cluster, releases: list[Release]) -> list[str]:
    objects = set[FluxObject](releases)
    for release in releases:
        sources = map(cluster.releases.source, cluster.releases.sources(release))
        objects.update(filter(None, sources))
    names = [str(resource) for resource in objects if resource.is_suspended]
    return _note("Flux applies no changes while these are suspended", sorted(names))


def _unsettled(applications: list[Application]) -> list[str]:
    sentences = {f"{item} {item.verdict.seen}" for item in applications if not item.verdict.ready}
    return _note("According to Argo CD", sorted(sentences))


def unclear_statuses(cluster: Cluster, shown: list[Explanation]) -> list[str]:
    """Return a sentence about the operators' objects that the search cannot judge, if any."""
    unclear = {item for item in operators.at_home(cluster) if not item.has_clear_status}
    unclear.difference_update(affected_by(shown))
    title = "These objects were ignored, because their status shows neither success nor failure"
    return _note(title, sorted(map(str, unclear)))


def unready_resources(cluster: Cluster) -> list[str]:
    """Return sentences about the operators' objects that cast doubt on the answer "up", if any."""
    sentences = [f"{item} {item.verdict.seen}" for item in operators.not_ready(cluster)]
    found = _note("According to their operators", sorted(sentences))
    if any(reply.error for reply in cluster.requests.custom_resources()):
        found.append("kubectl could not list all custom resources, so some may have failed.")
    return found


def skipped_servers(cluster: Cluster, examined: list[Object]) -> list[str]:
    """Return a sentence about the workloads whose pods have started without a server, if any."""
    sentences = []
    for workload in dict.fromkeys(only(Workload, examined)):
        for latest in incomplete_starts(cluster.current_pods(workload))[:1]:
            ago = cluster.since(latest.time)
            sentences.append(f"{latest.pod.name} started {ago} ago without {latest.servers}")
    return _note("Gates gave up on these servers, which may be back by now", sentences)


def restarted_gates(cluster: Cluster, shown: list[Explanation]) -> list[str]:
    """Return a sentence about the gates that exit to get fresh variables, if any."""
    names = set()
    for pod in _pods(cluster, affected_by(shown)):
        gates = (item for item in containers_of(pod) if item.holds_back and item.is_gate)
        if any(gate.exit_code == ExitStatus.RESTART for gate in gates):
            names.add(pod.name)
    title = (
        "The gates of these pods restart to read a corrected Secret or ConfigMap, if a "
        "password stays refused, or a server has never worked; "
        "to skip a back-off of up to 5 min, delete the pods"
    )
    return _note(title, sorted(names))


def missing_gates(cluster: Cluster, examined: list[Object]) -> list[str]:
    """Return a sentence about the pods that have the annotation but no gate, if any."""
    names = sorted({pod.name for pod in _pods(cluster, examined) if future_gate(pod.template)})
    title = (
        f"These pods have the annotation {WAIT_FOR} but no gate, because the admission policy was "
        "missing or switched off when they were created; enable it or use the Component, and "
        "recreate them"
    )
    return _note(title, names)


def about_injected_gates(cluster: Cluster, shown: list[Explanation]) -> list[str]:
    """Return how to move the gates that come too late, and how to open those that wait."""
    moves: set[str] = set()
    waiting: dict[str, set[str]] = {}
    for workload in only(Workload, affected_by(shown)):
        for pod in cluster.current_pods(workload):
            ahead = [container for container in containers_of(pod) if container.holds_back]
            gate = next((container for container in ahead if is_injected(container.spec)), None)
            if gate is None:
                continue
            if gate is not ahead[0]:
                if ahead[0].must_end and ahead[0].is_crashing(cluster.now):
                    moves.add(_way_to_move(gate, ahead[0], workload))
            elif _can_be_opened(gate):
                waiting.setdefault(pod.namespace, set()).add(pod.name)
    return [*sorted(moves), *(_way_to_open(cluster, *pods) for pods in waiting.items())]


def _can_be_opened(gate: LiveContainer) -> bool:
    """Return False for a gate that is open already, or that cannot start, as without its image."""
    has_run = bool(gate.running_since or gate.ended)
    return has_run and not opening_reason(gate.pod.annotations.get(OPEN, ""))


def _way_to_move(gate: LiveContainer, failing: LiveContainer, workload: Workload) -> str:
    change = f"add the annotation {CONTAINER}: {failing.name} to the pods of {workload}"
    effect = f"copies the variables and mounts of {failing.name}"
    if gate.name == COMPONENT_GATE:
        change = f"set the label {INJECT}: first on {workload}"
        effect = "lacks the application's mounts"
    return (
        f"The init container {failing.name} fails before the gate runs. "
        f"If it needs the gate's targets, {change}. The gate then runs before it, and {effect}."
    )


def _way_to_open(cluster: Cluster, namespace: str, pods: set[str]) -> str:
    names = " ".join(sorted(pods)[:MAX_PODS])
    which = "the waiting pods"
    if len(pods) > MAX_PODS:
        which = f"{MAX_PODS} of the {len(pods)} waiting pods"
    command = cluster.command(namespace, f'annotate pods {names} --overwrite {OPEN}="REASON"')
    return f"To start {which} without their dependencies{RUN} {command}"


def mistyped_fields(examined: list[Object]) -> list[str]:
    """Return a sentence about fields of the wrong type, which a lax custom kind may have."""
    sentences = {f"in {field.owner}, {field.problem}" for field in wrong_fields(examined)}
    return _note("This answer may be incomplete", sorted(sentences))


def other_causes(cluster: Cluster, shown: list[Explanation]) -> list[str]:
    """Return a sentence about the causes in the namespace that no known wait leads to, if any.

    A workload may stay ready although it has lost a dependency. But a clear answer needs no guess.
    """
    if shown and not any(is_symptom(explanation.cause) for explanation in shown):
        return []
    explained = set(affected_by(shown))
    broken = only_broken(find_causes(cluster, Walk.from_namespace))
    others = [other.cause for other in broken if explained.isdisjoint(other.resources)]
    sentences = [cause.sentence for cause in sorted(others, key=is_symptom)]
    if shown:
        return _note("Also broken in this namespace", sentences)
    return _note("Broken in this namespace", sentences)


def unplaced_causes(cluster: Cluster, shown: list[Explanation]) -> list[str]:
    """Return a sentence about Flux's failures in releases whose namespace is unknown, if any."""
    known = {explanation.cause for explanation in shown}
    broken = only_broken(find_causes(cluster, Walk.from_unplaced_releases))
    sentences = [other.cause.sentence for other in broken if other.cause not in known]
    return _note("Flux has failures that may not concern this namespace", sentences)


def _note(title: str, sentences: list[str]) -> list[str]:
    """Return one line with the first few sentences, if there are any."""
    if not sentences:
        return []
    if len(sentences) > MAX_OTHERS:
        sentences = [*sentences[:MAX_OTHERS], f"and {len(sentences) - MAX_OTHERS} more"]
    return [f"{title}: {'; '.join(sentences)}."]
