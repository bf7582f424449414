"""Find the object that produces or applies another one."""

from __future__ import annotations

from collections import defaultdict

from service_precheck.stack.model.api.meta import Reference
from service_precheck.stack.model.objects.base import Object
from service_precheck.stack.model.objects.operators.applications import Application, tracked_by
from service_precheck.stack.model.objects.stack import Stack, once_per_stack


def producer(product: Reference, stack: Stack) -> Reference | None:
    """Return the nearest object that should create or apply a product, or None.

    That is its owner, or else an object that names it as a product, or else its release or
    Application. Neither the product nor the result has to be in the stack.
    """
    resource = stack.get(product)
    if resource is None:
        return _by_product(stack).get(product)
    if resource.expected_from:
        return resource.expected_from
    if resource.controller:
        return resource.controller
    # Some operators, such as Strimzi, do not mark an owner as the controller.
    if resource.owners:
        return resource.owners[0]
    return gitops_object(resource, stack)


def gitops_object(resource: Object, stack: Stack) -> Reference | None:
    """Like `producer`, but ignore the object's owners. The stack needs only the Applications."""
    if resource.applied_by:
        return resource.applied_by
    tracker = tracked_by(resource)
    if tracker:
        for application in _applications(stack).get(tracker.name, ()):
            if resource.namespace in application.namespaces:
                return application.reference
    # Helm and operators set this label, too. It counts only if the Application has lost its list.
    instance = resource.metadata.labels.get("app.kubernetes.io/instance", "")
    for application in _applications(stack).get(instance, ()):
        is_for_here = application.is_local and resource.namespace in application.namespaces
        if is_for_here and not application.status.resources:
            return application.reference
    return _by_product(stack).get(resource.reference, tracker)


@once_per_stack
def _applications(stack: Stack) -> dict[str, list[Application]]:
    by_name = defaultdict(list)
    for application in stack.all(Application):
        by_name[application.name].append(application)
    return by_name


@once_per_stack
def _by_product(stack: Stack) -> dict[Reference, Reference]:
    index = {}
    for resource in stack.objects:
        for product in resource.products:
            index[product] = resource.reference
    return index
