"""Request the objects that the model's `producer` needs, and those that it returns."""

from collections import defaultdict
from collections.abc import Iterator
from functools import cache, cached_property

from service_precheck.stack.model.api.meta import Reference
from service_precheck.stack.model.objects.base import Object
from service_precheck.stack.model.objects.operators.applications import (
    ARGO_CD_NAMESPACE,
    Application,
    tracked_by,
)
from service_precheck.stack.model.objects.operators.custom import CustomResource
from service_precheck.stack.model.objects.operators.releases import Release
from service_precheck.stack.model.objects.parsing import class_for
from service_precheck.stack.model.objects.stack import Stack
from service_precheck.stack.model.producers.producer import (
    PRODUCER_KINDS,
    gitops_object,
    kinds_for,
    producer,
)
from service_precheck.stack.why.answer.steps import Named

from .releases import Releases
from .requests import APPLICATIONS, Requests, only

# An object that applies manifests from a repository.
GitOpsObject = Release | Application
# For example, a Kafka owns a node pool, which owns a pod set, which owns a pod.
MAX_OWNER_DEPTH = 4


class Producers:
    """The releases, Applications and operators' objects that are known so far."""

    def __init__(self, requests: Requests, releases: Releases, stack: Stack) -> None:
        self._requests = requests
        self._releases = releases
        self._stack = stack
        self._stack_with = cache(self._extend_stack)
        trackers = filter(None, map(tracked_by, stack.workloads))
        likely = [requests.home, ARGO_CD_NAMESPACE, *(item.namespace for item in trackers)]
        self.applications = only(Application, requests.everywhere(APPLICATIONS, likely))
        self._argo_cd = Stack(self.applications)

    def of(self, product: Reference) -> Reference | None:
        """Return the producer of an object, which need not exist. None if it has no known one."""
        return producer(product, self._stack_with(product.namespace, *kinds_for(product)))

    def _extend_stack(self, namespace: str, *kinds: str) -> Stack:
        objects = [*self._stack.objects, *self.applications]
        for kind in kinds:
            objects += self._requests.readable(kind, namespace)
        return Stack(objects)

    def get(self, reference: Reference | None) -> Object | None:
        """Return a producer, or None if it is missing or unreadable."""
        if reference is None:
            return None
        kind = class_for(reference)
        if kind is Release:
            return self._releases.get(reference)
        if kind is Application:
            return self._argo_cd.get(reference)
        if not issubclass(kind, CustomResource):
            return self._stack.get(reference)
        resource = PRODUCER_KINDS.get(reference.full_kind, reference.full_kind)
        return self._requests.named(resource, reference.namespace, reference.name)

    def gitops_object_of(self, resource: Named) -> Reference | None:
        """Return the release or the Application of an object, even if it is unreadable."""
        if isinstance(resource, Object):
            return gitops_object(resource, self._argo_cd)
        return None

    def gitops_objects(self, resource: Named) -> Iterator[GitOpsObject]:
        """Yield what applies an object. For a HelmRelease, also yield what applies its values."""
        found = self.get(self.gitops_object_of(resource))
        if not isinstance(found, GitOpsObject):
            return
        yield found
        if found.kind == "HelmRelease":
            parent = self.get(self.gitops_object_of(found))
            if isinstance(parent, GitOpsObject):
                yield parent

    def gitops_objects_in(self, namespace: str) -> Iterator[GitOpsObject]:
        """Yield the GitOps objects of each known object in a namespace."""
        for resource in self._stack.objects:
            if resource.namespace == namespace:
                yield from self.gitops_objects(resource)

    @cached_property
    def owned(self) -> dict[Reference, list[Object]]:
        """The workloads and Services of each owner, also through other objects."""
        found = defaultdict[Reference, list[Object]](list)
        for resource in (*self._stack.workloads, *self._stack.services.values()):
            for owner in dict.fromkeys(self.ancestors(resource)):
                found[owner].append(resource)
        return dict(found)

    def ancestors(self, resource: Object, depth: int = MAX_OWNER_DEPTH) -> Iterator[Reference]:
        """Yield the owners of an object, and theirs as far as they are readable."""
        if not depth:
            return
        for owner in resource.owners:
            yield owner
            parent = self.get(owner)
            if parent:
                yield from self.ancestors(parent, depth - 1)
