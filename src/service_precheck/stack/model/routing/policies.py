"""Find the NetworkPolicies in the way of a connection. See "Network Policies" in Kubernetes.

Once a policy selects a pod, some rule of any policy must allow each connection in that direction.
A rule counts only if it clearly applies: we may not know the addresses, or a namespace's labels.
"""

from collections import defaultdict
from collections.abc import Sequence
from dataclasses import dataclass
from enum import StrEnum

from service_precheck.stack.model.api.meta import Labels, matches
from service_precheck.stack.model.api.networking import PolicyPeer, PolicyPort, PolicyRule
from service_precheck.stack.model.objects.networking import NetworkPolicy
from service_precheck.stack.model.objects.stack import Stack, once_per_stack
from service_precheck.stack.model.objects.workloads import Workload

from .ports import Backend
from .selectors import with_labels


class _Direction(StrEnum):
    INGRESS = "Ingress"
    EGRESS = "Egress"


@dataclass(frozen=True)
class _Peer:
    """The pod at the other end of a connection."""

    namespace: str
    labels: Labels


@dataclass(frozen=True)
class _Port:
    """The server's port. Its number is None if it is unknown."""

    number: int | None
    name: str = ""
    protocol: str = "TCP"


def blocking_backend(client: Workload, backend: Backend, stack: Stack) -> list[NetworkPolicy]:
    """Return the policies that keep a client from a pod's TCP port."""
    server = backend.workload
    port = _Port(backend.port)
    for declared in backend.container.ports:
        if declared.container_port == backend.port:
            port = _Port(backend.port, declared.name)
    return [
        *_blocking(client, _Direction.EGRESS, _Peer(server.namespace, server.labels), port, stack),
        *_blocking(server, _Direction.INGRESS, _Peer(client.namespace, client.labels), port, stack),
    ]


def blocking_dns(client: Workload, stack: Stack) -> list[NetworkPolicy]:
    """Return the policies that keep a client from the cluster's DNS server."""
    server = _Peer("kube-system", {"k8s-app": "kube-dns"})
    return _blocking(client, _Direction.EGRESS, server, _Port(53, "dns", "UDP"), stack)


def _blocking(
    workload: Workload, direction: _Direction, other: _Peer, port: _Port, stack: Stack
) -> list[NetworkPolicy]:
    """Return all policies that isolate a workload, unless one of them allows the connection."""
    policies = _isolating(stack).get((workload, direction), [])
    for policy in policies:
        rules = policy.spec.egress if direction is _Direction.EGRESS else policy.spec.ingress
        for rule in rules:
            if _allows(rule, other, port, policy.namespace, stack):
                return []
    return policies


@once_per_stack
def _isolating(stack: Stack) -> dict[tuple[Workload, str], list[NetworkPolicy]]:
    """Return the policies for each workload or pod, and each direction."""
    index = defaultdict(list)
    for policy in stack.all(NetworkPolicy):
        selector = policy.spec.pod_selector
        for workload in with_labels("pod", policy.namespace, selector.match_labels, stack):
            if matches(selector, workload.labels):
                for direction in _directions(policy):
                    index[workload, direction].append(policy)
    return index


def _directions(policy: NetworkPolicy) -> Sequence[str]:
    if policy.spec.policy_types:
        return policy.spec.policy_types
    if policy.spec.egress:
        return list(_Direction)
    return [_Direction.INGRESS]


def _allows(rule: PolicyRule, other: _Peer, port: _Port, home: str, stack: Stack) -> bool:
    """Return True if a rule allows a connection. An empty list allows all ports or all peers."""
    if rule.ports and not any(_is_port(allowed, port) for allowed in rule.ports):
        return False
    peers = rule.clients + rule.servers
    return not peers or any(_is_peer(allowed, other, home, stack) for allowed in peers)


def _is_port(allowed: PolicyPort, port: _Port) -> bool:
    if allowed.protocol != port.protocol:
        return False
    if allowed.port is None:
        return True
    if isinstance(allowed.port, str):
        return allowed.port == port.name
    if port.number is None:
        return False
    return allowed.port <= port.number <= max(allowed.port, allowed.end_port)


def _is_peer(allowed: PolicyPeer, other: _Peer, home: str, stack: Stack) -> bool:
    # Some network plugins never match a pod by its address.
    if allowed.ip_block or not matches(allowed.pod_selector, other.labels):
        return False
    if allowed.namespace_selector is None:
        return other.namespace == home
    return matches(allowed.namespace_selector, stack.namespace_labels(other.namespace))
