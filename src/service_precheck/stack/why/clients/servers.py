"""Explain why a container cannot use the ready pods at the end of a route."""

from dataclasses import replace

from service_precheck.core.causes import Cause
from service_precheck.stack.model.api.sources import SourceKind
from service_precheck.stack.model.objects.pods import Pod
from service_precheck.stack.model.objects.workloads import Workload
from service_precheck.stack.model.routing.route import Route
from service_precheck.stack.why.answer.cause_kinds import CauseKind
from service_precheck.stack.why.answer.steps import Blocker, Diagnosis, Edit, Subject, editable
from service_precheck.stack.why.fetching.cluster import Cluster
from service_precheck.stack.why.fetching.containers import (
    LiveContainer,
    container_at,
    main_containers,
    passes_probe_on,
    reachable_since,
)
from service_precheck.stack.why.fetching.destinations import ready_pods_in
from service_precheck.stack.why.logs.quotes import fails_to_connect
from service_precheck.stack.why.pods import settings
from service_precheck.stack.why.pods.explainer import ASK_AGAIN
from service_precheck.stack.why.traffic.ports import has_readiness_probe, not_listening, wrong_port
from service_precheck.stack.why.traffic.services import has_only_replicas
from service_precheck.targets.options.readiness import MIN
from service_precheck.targets.target import Target

from .causes import (
    IN_OWN_CONTAINER,
    NO_CONNECTION,
    NO_NAME,
    OF_SERVER,
    WRONG_ANSWERS,
    has_connected,
)
from .network import blocked_by, no_local_pod
from .waiter import FailedAttempt, LiveWaiter


def explain_servers(waiter: LiveWaiter, attempt: FailedAttempt, route: Route) -> Blocker | None:
    """Return a reason that the cluster shows. Otherwise, return the gate's cause, if any."""
    if too_few := _too_few_replicas(waiter, attempt, route):
        return too_few
    pods = ready_pods_in(route)
    if not pods:
        return waiter.repeated(attempt)
    if obstacle := _obstacle(waiter, attempt, route):
        return obstacle
    reported = waiter.repeated(attempt)
    if reported is None or attempt.cause in NO_NAME | IN_OWN_CONTAINER:
        return reported
    server = container_at(pods[0], route.port_of(pods[0]))
    if attempt.cause in OF_SERVER:
        return _blame_server(waiter.cluster, reported, server)
    return _blame_both(waiter, attempt, reported, server)


def _too_few_replicas(waiter: LiveWaiter, attempt: FailedAttempt, route: Route) -> Diagnosis | None:
    """Return a diagnosis if a `dns:` target needs more addresses than there are replicas."""
    if attempt.cause is not Cause.TOO_FEW or attempt.target.scheme.name != "dns":
        return None
    resolves_to_all_pods = route.service.is_headless and not route.pod
    if not resolves_to_all_pods or len(route.servers) != 1:
        return None
    (server,) = route.servers
    needed = attempt.target[MIN] or 1
    if not server.traits.has_replicas or server.replicas >= needed:
        return None
    sentence = f"{has_only_replicas(waiter.cluster, server)}, but {waiter.name} needs {needed}"
    advice = Edit(f"then add replicas to {server}, or lower #min=", waiter.workload)
    return waiter.cluster.blame(CauseKind.MISSING, server, sentence, advice, f"get {server}")


def _obstacle(waiter: LiveWaiter, attempt: FailedAttempt, route: Route) -> Blocker | None:
    """Return the fact in the cluster that fits the cause of an attempt, or None."""
    cluster, target = waiter.cluster, attempt.target
    if target.port and attempt.cause in (None, *NO_CONNECTION):
        blocker = no_local_pod(cluster, route, waiter.pod.node)
        if blocker:
            return blocker
    if not waiter.has_tried_since(_usable_since(route, attempt.cause)):
        return waiter.just_ready(cluster.called(route.service))
    match attempt.cause:
        case Cause.CONNECT_TIMEOUT if policies := cluster.policies_against(route):
            return blocked_by(cluster, target.where(), policies)
        case Cause.REFUSED | None if route.undeclared_port:
            return wrong_port(cluster, route.undeclared_port, waiter.workload)
        case Cause.REFUSED if target.port:
            return _refusal(waiter, target, route)
        case None if target.port:
            return _silent_wait(waiter, route)
        case cause if cause in WRONG_ANSWERS and target.scheme.name.startswith("http"):
            return _old_revision(waiter, route)
        case _:
            return None


def _usable_since(route: Route, cause: Cause | None) -> float:
    """Return the time from which a failure is evidence against the ready pods."""
    pods = ready_pods_in(route)
    if has_connected(cause):
        return min(pod.ready_since for pod in pods)
    return reachable_since(pods)


def _refusal(waiter: LiveWaiter, target: Target, route: Route) -> Blocker:
    """Return why ready pods have refused a connection."""
    cluster, service = waiter.cluster, route.service
    closed = _closed_port(waiter, route)
    if closed is None:
        problem = f"passes its readiness probe, but {waiter.name} has not reached it"
        command = cluster.command(service.namespace, f"describe service {service.name}")
        advice = f"{ASK_AGAIN}; otherwise check the network policies and kube-proxy"
        return waiter.blame(CauseKind.UNKNOWN, f"{target.where()} {problem}", command, advice)
    pod = ready_pods_in(route)[0]
    if any(map(_may_still_wait, main_containers(pod))):
        return cluster.subject(pod)
    return closed


def _may_still_wait(container: LiveContainer) -> bool:
    """Return True if a container is ready even while its command waits."""
    if container.spec.readiness_probe:
        return False
    return container.is_looping or container.is_gate


def _silent_wait(waiter: LiveWaiter, route: Route) -> Blocker | None:
    """Return the likely reason why a loop that reports no cause waits for ready pods."""
    loop = waiter.container
    if loop.only_connects and not has_readiness_probe(ready_pods_in(route)[0]):
        # The loop would have ended if something listened on the port.
        return _closed_port(waiter, route)
    if loop.uses_http and not fails_to_connect(waiter.cluster.requests.log(loop)):
        # Many loops print no status. Unless the connection fails, the answer must be wrong.
        return _old_revision(waiter, route)
    return None


def _closed_port(waiter: LiveWaiter, route: Route) -> Blocker | None:
    """Return why nothing listens at the end of a route, or None if probes show that it does.

    The kubelet's probe outweighs a client's refusal, which may be old or come from the network.
    """
    for pod in ready_pods_in(route):
        port = route.port_of(pod)
        if passes_probe_on(pod, port):
            continue
        if rollout := _unfinished_rollout(waiter, route):
            return rollout
        return not_listening(waiter.cluster, pod, port)
    return None


def _blame_server(cluster: Cluster, reported: Diagnosis, server: LiveContainer) -> Diagnosis:
    command = cluster.logs_command(server)
    if reported.kind is CauseKind.STARTING:
        return replace(reported, command=command)
    owner = cluster.stack.owner(server.pod)
    return replace(reported, command=command, objects=(owner.reference,))


def _blame_both(
    waiter: LiveWaiter, attempt: FailedAttempt, reported: Diagnosis, server: LiveContainer
) -> Diagnosis:
    """Add the settings of both sides to the cause that the gate cannot use a ready server."""
    cluster = waiter.cluster
    owner = cluster.stack.owner(server.pod)
    client_kinds = []
    if attempt.cause in (Cause.AUTH_REFUSED, Cause.AUTH_REQUIRED):
        client_kinds.append(SourceKind.SECRET)
    server_kinds = [SourceKind.CONFIG_MAP, *client_kinds]

    to_restart = []
    if settings.of_variables([waiter.container.spec], *client_kinds):
        to_restart.append(waiter.workload)
    # A database reads its passwords only at its first start, so a restart would not change them.
    if not client_kinds and settings.of_variables([server.spec], *server_kinds):
        to_restart.append(owner)

    advice = Edit(f"{cluster.called(owner)} is ready, so compare the target", waiter.workload)
    advice += settings.or_sources(waiter.container, *client_kinds)
    advice += f" with the settings in {editable(owner)}"
    advice += settings.or_sources(server, *server_kinds)
    advice += settings.restart_advice(cluster, to_restart)
    return replace(reported, objects=(owner.reference, waiter.workload.reference), advice=advice)


def _old_revision(waiter: LiveWaiter, route: Route) -> Blocker | None:
    """Return what keeps the ready pods of a route from being updated, or None."""
    pods = ready_pods_in(route)
    owner = waiter.cluster.stack.owner(pods[0])
    if all(_is_held_back(pod, owner) for pod in pods):
        return _held_back(waiter.cluster, owner, pods)
    return _unfinished_rollout(waiter, route)


def _unfinished_rollout(waiter: LiveWaiter, route: Route) -> Subject | None:
    """Return another workload at the end of a route whose rollout is incomplete, or None."""
    for server in route.servers:
        if server == waiter.workload:
            continue
        has_old_pods = server.status.updated_replicas < server.status.replicas
        if has_old_pods and not waiter.cluster.is_up(server):
            return waiter.cluster.subjects(server)[0]
    return None


def _is_held_back(pod: Pod, owner: Workload) -> bool:
    """Return True if the update strategy of a StatefulSet keeps a pod at an old revision."""
    newest = owner.status.update_revision
    if not newest or pod.revision == newest:
        return False
    if owner.updates_on_delete:
        return pod.name in owner.pod_names
    return pod.name in owner.pods_below_partition


def _held_back(cluster: Cluster, owner: Workload, pods: list[Pod]) -> Diagnosis:
    strategy = owner.spec.update_strategy
    if owner.updates_on_delete:
        setting = "the update strategy OnDelete"
        remedy = "run " + cluster.command(owner.namespace, f"delete pod {pods[0].name}")
        if len(pods) > 1:
            remedy += " and replace the others one at a time"
    else:
        setting = f"partition: {strategy.rolling_update.partition}"
        remedy = f"lower the partition in {owner}"
    who = f"{pods[0].name} runs" if len(pods) == 1 else f"{len(pods)} pods run"
    reason = f"the StatefulSet {cluster.called(owner)} has {setting}"
    sentence = f"{who} an old revision, because {reason}"
    command = cluster.command(owner.namespace, "get pods -L controller-revision-hash")
    newest = owner.status.update_revision
    advice = f"if the client needs the revision {newest}, {remedy}; otherwise check its request"
    return Diagnosis(CauseKind.OUTDATED, sentence, (owner.reference,), command, advice)
