"""Guess the namespace of objects that name none. Helm often renders it into only some of them."""

from collections import Counter

from service_precheck.stack.model.names.hosts import place_of
from service_precheck.stack.model.needs.edges import Edge, needs
from service_precheck.stack.model.objects.cloudnative_pg import with_expected
from service_precheck.stack.model.objects.stack import Stack


def with_likely_namespace(stack: Stack) -> tuple[Stack, str]:
    """Return the stack in a namespace where more addresses resolve, or else unchanged with ""."""
    if all(workload.metadata.namespace for workload in stack.workloads):
        return stack, ""
    resolved, unresolved = _edges(stack)
    votes = _votes(unresolved, stack)
    if not votes:
        return stack, ""
    namespace = max(sorted(votes), key=votes.__getitem__)
    objects = (item.with_default_namespace(namespace) for item in stack.objects)
    moved = Stack(with_expected(objects), stack.name, has_unseen_parts=stack.has_unseen_parts)
    resolved_there, _ = _edges(moved)
    if len(resolved_there) > len(resolved):
        return moved, namespace
    return stack, ""


def _edges(stack: Stack) -> tuple[list[Edge], list[Edge]]:
    """Return the edges whose server is in the stack, and the others."""
    resolved, unresolved = [], []
    for workload in stack.workloads:
        for edge in needs(workload, stack):
            if edge.server:
                resolved.append(edge)
            else:
                unresolved.append(edge)
    return resolved, unresolved


def _votes(unresolved: list[Edge], stack: Stack) -> Counter[str]:
    """Count the addresses that each namespace may bring together with their Service."""
    homes = {name: namespace for namespace, name in stack.services}
    votes = Counter[str]()
    for edge in unresolved:
        place = place_of(edge.address, edge.client.namespace, stack)
        if place and place.service in homes:
            votes.update({place.namespace, homes[place.service]} - {"default"})
    return votes
