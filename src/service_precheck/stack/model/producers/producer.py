"""Find the object that produces or applies another one."""

from __future__ import annotations

from service_precheck.stack.model.api.meta import Reference
from service_precheck.stack.model.objects.base import Object
from service_precheck.stack.model.objects.stack import Stack, once_per_stack


def producer(product: Reference, stack: Stack) -> Reference | None:
    """Return the nearest object that should create or apply a product, or None.

    Neither of them has to be in the stack.
    """
    resource = stack.get(product)
    if resource and resource.controller:
        return resource.controller
    if declaring := _by_product(stack).get(product):
        return declaring.reference
    if resource:
        return resource.applied_by
    return None


@once_per_stack
def _by_product(stack: Stack) -> dict[Reference, Object]:
    index = {}
    for resource in stack.objects:
        for product in resource.products:
            index[product] = resource
    return index
