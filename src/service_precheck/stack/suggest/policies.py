"""Decide whether NetworkPolicies clearly allow a connection."""

from __future__ import annotations

from collections import defaultdict

from service_precheck.kubernetes.objects import Json, part, parts, values_at
from service_precheck.stack.model.objects import Stack, Workload, once_per_stack


def is_allowed(client: Workload, server: Workload | None, port: int | None, stack: Stack) -> bool:
    """Return True if a client may connect to a pod's port. None is a server outside the cluster."""
    sides = ((client, "Egress", "to", server), (server, "Ingress", "from", client))
    return all(
        any(
            _has_port(rule, port) and _has_peer(parts(rule, field), owner.namespace, other, stack)
            for rule in _rules(stack)[owner, direction]
        )
        for owner, direction, field, other in sides
        if owner and (owner, direction) in _rules(stack)
    )


def namespace_labels(name: str, stack: Stack) -> Json:
    """Return the labels of a namespace, as far as the stack shows them."""
    return part(_namespaces(stack).get(name), "labels") | {"kubernetes.io/metadata.name": name}


@once_per_stack
def _namespaces(stack: Stack) -> dict[str, Json]:
    found = (resource for resource in stack.objects if resource.kind == "Namespace")
    return {namespace.name: part(namespace.manifest, "metadata") for namespace in found}


@once_per_stack
def _rules(stack: Stack) -> dict[tuple[Workload, str], list[Json]]:
    """Return the rules for each direction in which a workload is isolated."""
    found = defaultdict[tuple[Workload, str], list[Json]](list)
    for policy in (resource for resource in stack.objects if resource.kind == "NetworkPolicy"):
        spec = part(policy.manifest, "spec")
        selector = part(spec, "podSelector")
        implied = ["Ingress", "Egress"] if spec.get("egress") else ["Ingress"]
        for workload in stack.candidates(policy.namespace, part(selector, "matchLabels")):
            if _selects(selector, workload.labels):
                for direction in map(str, values_at(spec, "policyTypes.*") or implied):
                    found[workload, direction] += parts(spec, direction.lower())
    return found


def _has_port(rule: Json, port: int | None) -> bool:
    return any(entry.get("port", port) == port for entry in parts(rule, "ports") or [{}])


def _has_peer(peers: list[Json], namespace: str, other: Workload | None, stack: Stack) -> bool:
    home: Json = {"matchLabels": {"kubernetes.io/metadata.name": namespace}}
    return not peers or any(
        _selects(peer.get("podSelector"), other.labels)
        and _selects(peer.get("namespaceSelector", home), namespace_labels(other.namespace, stack))
        for peer in peers
        if other and "ipBlock" not in peer
    )


def _selects(selector: object, labels: Json) -> bool:
    for rule in parts(selector, "matchExpressions"):
        value, listed = labels.get(str(rule.get("key"))), values_at(rule, "values.*")
        is_found = value in listed if listed else value is not None
        if is_found != (rule.get("operator") in ("Exists", "In")):
            return False
    return all(labels.get(name) == value for name, value in part(selector, "matchLabels").items())
