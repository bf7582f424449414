"""Guess the namespace of objects that name none. Helm often renders it into only some of them."""

from __future__ import annotations

from collections import Counter

from service_precheck.stack.model.names.hosts import place_of
from service_precheck.stack.model.needs.edges import Edge, needs
from service_precheck.stack.model.objects.stack import Stack


def with_likely_namespace(stack: Stack) -> tuple[Stack, str]:
    """Return the stack in a namespace where more addresses resolve, or else unchanged with ""."""
    if all(workload.metadata.namespace for workload in stack.workloads):
        return stack, ""
    homes = {name: namespace for namespace, name in stack.services}
    found, votes = _edges(stack), Counter[str]()
    for edge in found:
        place = place_of(edge.address, edge.client.namespace, stack)
        if not edge.server and place and place.service in homes:
            votes.update({place.namespace, homes[place.service]} - {"default"})
    if not votes:
        return stack, ""
    namespace = max(sorted(votes), key=votes.__getitem__)
    objects = (item.with_default_namespace(namespace) for item in stack.objects)
    moved = Stack(objects, stack.name, has_unseen_parts=stack.has_unseen_parts)
    return (moved, namespace) if _resolved(_edges(moved)) > _resolved(found) else (stack, "")


def _edges(stack: Stack) -> list[Edge]:
    return [edge for workload in stack.workloads for edge in needs(workload, stack)]


def _resolved(found: list[Edge]) -> int:
    return sum(edge.server is not None for edge in found)
