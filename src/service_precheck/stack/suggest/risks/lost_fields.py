"""Find what a field with the wrong structure affects. It may hold a wait, or a setting for TLS."""

from __future__ import annotations

from collections.abc import Iterator

from service_precheck.stack.model.api.meta import Reference
from service_precheck.stack.model.objects.base import Object
from service_precheck.stack.model.objects.networking import NetworkPolicy
from service_precheck.stack.model.objects.stack import Stack, once_per_stack
from service_precheck.stack.model.objects.workloads import Workload
from service_precheck.stack.model.routing.selectors import services_of


@once_per_stack
def partly_read(stack: Stack) -> set[Object]:
    """Return the objects with a lost field, and the workloads that they configure."""
    damaged = set(filter(_has_lost_field, stack.objects))
    references: set[Reference] = set()
    namespaces = set()
    for resource in damaged:
        references.update((resource.reference, *resource.products))
        if isinstance(resource, NetworkPolicy):
            # Its selector may be lost.
            namespaces.add(resource.namespace)

    affected = set()
    for workload in stack.workloads:
        if workload.namespace in namespaces or references.intersection(_parts(workload, stack)):
            affected.add(workload)
    return damaged | affected


def _has_lost_field(resource: Object) -> bool:
    return any(schema_error.is_lost for schema_error in resource.schema_errors)


def _parts(workload: Workload, stack: Stack) -> Iterator[Reference]:
    yield workload.template_source
    for source in workload.sources:
        yield Reference.of("v1", source.kind, workload.namespace, source.name)
    for service in services_of(workload, stack):
        yield service.reference
