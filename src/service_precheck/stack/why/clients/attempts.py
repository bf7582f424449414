"""Explain a failed attempt in the order of a connection: the name, the network, the server."""

from service_precheck.core.causes import Cause
from service_precheck.net.addresses import is_address
from service_precheck.stack.model.names.hosts import LOCAL
from service_precheck.stack.model.objects.networking import Service
from service_precheck.stack.model.routing.lookups import (
    DnsBypass,
    cluster_dns_policy,
    dns_bypass,
    host_alias,
    is_foreign_address,
)
from service_precheck.stack.model.routing.route import Route
from service_precheck.stack.why.answer.cause_kinds import CauseKind
from service_precheck.stack.why.answer.steps import Blocker, Diagnosis, Edit
from service_precheck.stack.why.fetching.destinations import ready_pods_in, service_in

from .causes import NO_DNS, has_resolved
from .network import no_dns_server
from .outside import explain_outside
from .servers import explain_servers
from .waiter import FailedAttempt, LiveWaiter


def explain_attempt(waiter: LiveWaiter, attempt: FailedAttempt) -> Blocker | None:
    """Return why a container cannot use a host, or None if nothing suggests a reason."""
    cluster, target = waiter.cluster, attempt.target
    if not target.host or target.host in LOCAL:
        return waiter.repeated(attempt)
    alias = host_alias(waiter.pod, target.host, cluster.stack)
    if alias and alias.hides and not alias.hides.is_external:
        problem = f"maps {target.host} to {alias.address} in its hostAliases"
        return _misses_service(waiter, alias.hides, problem, "correct hostAliases")
    destination = cluster.route(waiter.pod, target.host, target.port)
    service = service_in(destination)
    if service is None or service.is_external:
        return explain_outside(waiter, attempt, destination)
    uses_dns = alias is None and not is_address(target.host)
    # A line from before the pods were ready may be about an earlier Service with this name.
    is_current = any(waiter.has_tried_since(pod.ready_since) for pod in ready_pods_in(destination))
    if uses_dns and is_current:
        wrong_settings = _wrong_dns_settings(waiter, attempt, service)
        if wrong_settings:
            return wrong_settings
    if not waiter.has_tried_since(service.created):
        return waiter.just_ready(cluster.called(service))
    # Many programs report a DNS server that does not answer as an unknown name.
    is_unknown = attempt.cause is Cause.NAME_NOT_FOUND and not waiter.container.is_gate
    if attempt.cause in NO_DNS or (is_unknown and cluster.policies_against_dns(waiter.pod)):
        return no_dns_server(cluster, waiter.pod)
    if isinstance(destination, Route):
        return explain_servers(waiter, attempt, destination)
    return waiter.repeated(attempt)


def _wrong_dns_settings(
    waiter: LiveWaiter, attempt: FailedAttempt, service: Service
) -> Diagnosis | None:
    """Return a diagnosis if the pod's settings keep a name from leading to its Service."""
    if is_foreign_address(attempt.ip, service):
        problem = f"resolves {attempt.target.host} to {attempt.ip}"
        return _misses_service(waiter, service, problem, "correct the DNS settings")
    if has_resolved(attempt.cause):
        return None
    match dns_bypass(waiter.pod):
        case DnsBypass.NODE_SERVERS:
            problem = "has dnsPolicy: Default, which can bypass the cluster's DNS server"
        case DnsBypass.OWN_SERVERS if attempt.cause:
            problem = "has dnsPolicy: None, which can bypass the cluster's DNS server"
        case DnsBypass.HOST_NETWORK:
            problem = "has hostNetwork without dnsPolicy: ClusterFirstWithHostNet"
        case _:
            return None
    remedy = f"set dnsPolicy: {cluster_dns_policy(waiter.pod)}"
    return _misses_service(waiter, service, problem, remedy)


def _misses_service(waiter: LiveWaiter, service: Service, problem: str, remedy: str) -> Diagnosis:
    cluster, workload = waiter.cluster, waiter.workload
    sentence = f"the service {cluster.called(service)} exists, but {waiter.name} {problem}"
    command = cluster.command(workload.namespace, f"get {workload} -o yaml")
    return waiter.blame(CauseKind.LOOKUP, sentence, command, Edit(f"then {remedy}", workload))
