"""Find out what is in the way of a target with hosts, from the objects of the cluster."""

from collections.abc import Sequence

from service_precheck.core.causes import Cause
from service_precheck.stack.model.objects.networking import Service
from service_precheck.stack.model.routing.faults import NoService
from service_precheck.stack.model.routing.localhost import (
    late_listener,
    may_open_during_init,
    means_own_pod,
)
from service_precheck.stack.model.routing.route import Route
from service_precheck.stack.why.answer.cause_kinds import CauseKind
from service_precheck.stack.why.answer.outlook import Reason
from service_precheck.stack.why.answer.steps import Blockers
from service_precheck.stack.why.clients.causes import TOO_FEW_PODS, has_resolved
from service_precheck.stack.why.clients.waiter import FailedAttempt, LiveWaiter
from service_precheck.stack.why.fetching.destinations import leads_to, service_in
from service_precheck.stack.why.traffic import services
from service_precheck.targets.target import Target


def host_blockers(waiter: LiveWaiter, attempt: FailedAttempt, *, shows_ports: bool) -> Blockers:
    """Return the blockers of all hosts of a target.

    `shows_ports` is False if the program may connect to a host although nobody can see the port.
    """
    found: Blockers = []
    for host, port in _hosts(attempt.target):
        if means_own_pod(waiter.pod, host, waiter.cluster.stack):
            blockers = _in_own_pod(waiter, port)
        else:
            blockers = _on_route(waiter, host, port, attempt.cause, shows_ports=shows_ports)
        # One of several hosts is enough, unless the gate reports that it is not.
        if not blockers and attempt.cause is None:
            return []
        found += blockers
    return list(dict.fromkeys(found))


def _hosts(target: Target) -> Sequence[tuple[str, int | None]]:
    if target.host and not target.hosts:
        return [(target.host, None)]
    return target.hosts


def _on_route(
    waiter: LiveWaiter, host: str, port: int | None, cause: Cause | None, *, shows_ports: bool
) -> Blockers:
    cluster = waiter.cluster
    destination = cluster.route(waiter.pod, host)
    if isinstance(destination, NoService) and has_resolved(cause):
        # The search domains of the node have completed the name.
        return []
    if port is None and shows_ports:
        found = services.name_blockers(cluster, waiter.pod, host)
    else:
        found = services.blockers(cluster, waiter.pod, host, port)
    service = service_in(destination)
    if found or service is None:
        return found
    may_reach_unready_pod = service.publishes_early and has_resolved(cause)
    if may_reach_unready_pod or cause in TOO_FEW_PODS:
        return cluster.down_behind(service)
    return []


def unready_but_published(waiter: LiveWaiter, target: Target) -> Service | None:
    """Return a target's Service if it leads only to pods that are not ready, or else None."""
    if not target.port:
        return None
    route = waiter.cluster.route(waiter.pod, target.host)
    if not isinstance(route, Route) or not route.service.publishes_early:
        return None
    # Peers may use each other before they are ready.
    if leads_to(route, waiter.pod):
        return None
    if not route.pods or any(map(waiter.cluster.is_ready, route.pods)):
        return None
    return route.service


def _in_own_pod(waiter: LiveWaiter, port: int | None) -> Blockers:
    """Return why a port in the container's own pod cannot open while the container waits."""
    cluster, pod = waiter.cluster, waiter.pod
    if late := late_listener(pod, waiter.container.name, port):
        sentence = f"in {cluster.called(waiter.workload)}, {late.problem}"
        command = cluster.command(pod.namespace, f"get {waiter.workload} -o yaml")
        cause = waiter.blame(CauseKind.CYCLE, sentence, command, f"then {late.remedy}")
        return [cause.with_reason(Reason.CYCLE)]
    if waiter.container.must_end and not may_open_during_init(pod, port):
        return [cluster.subject(pod)]
    return []
