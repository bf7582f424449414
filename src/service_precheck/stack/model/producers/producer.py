"""Find the object that produces or applies another one."""

from collections import defaultdict

from service_precheck.stack.model.api.meta import Reference, plural
from service_precheck.stack.model.objects import cloudnative_pg
from service_precheck.stack.model.objects.base import Object
from service_precheck.stack.model.objects.operators.applications import Application, tracked_by
from service_precheck.stack.model.objects.parsing import SECRET_PRODUCERS
from service_precheck.stack.model.objects.stack import Stack, once_per_stack

_CLUSTER, _POOLER = (f"{kind}.{cloudnative_pg.GROUP}" for kind in ("cluster", "pooler"))
# The argument of `kubectl get` for each KIND.GROUP that names its Secrets or Services.
PRODUCER_KINDS = {kind: plural(kind) for kind in (*SECRET_PRODUCERS, _CLUSTER, _POOLER)}


def kinds_for(product: Reference) -> list[str]:
    """Return the kinds that a stack must include for `producer` to find an object's operator."""
    kinds = list(SECRET_PRODUCERS) if product.kind == "secret" else []
    if product.name.endswith(cloudnative_pg.SUFFIXES.get(product.kind, ())):
        kinds.append(_CLUSTER)
    if product.kind == "service":
        kinds.append(_POOLER)
    return [PRODUCER_KINDS[kind] for kind in kinds]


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


def applier(resource: Object, stack: Stack) -> Reference | None:
    """Return the release or the Application that an object's own metadata name, or None."""
    if resource.applied_by or tracked_by(resource):
        return gitops_object(resource, stack)
    return None


def unread_gitops_objects(stack: Stack) -> list[Object]:
    """Return the objects of Flux and Argo CD that apply none of the stack's objects."""
    sets = [item for item in stack.objects if item.kind == "ApplicationSet"]
    candidates = (*stack.releases, *stack.all(Application), *sets)
    if not candidates:
        return []
    appliers = {applier(resource, stack) for resource in stack.objects}
    return [resource for resource in candidates if resource.reference not in appliers]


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
