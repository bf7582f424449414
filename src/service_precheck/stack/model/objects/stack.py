"""The objects that run together in one cluster."""

from collections import defaultdict
from collections.abc import Callable, Hashable, Iterable
from functools import cached_property, wraps
from typing import cast

from service_precheck.stack.model.api.meta import Labels, Reference

from .base import Object
from .networking import Service
from .operators.releases import Release
from .pods import Pod
from .workload_kinds import WORKLOAD_KINDS
from .workloads import Workload


class Stack:
    """Objects from files or from a cluster. Of two with the same reference, the last counts.

    name: tells the stacks of a repository apart, such as `clusters/staging`.
    has_unseen_parts: True if some of its manifests could not be read, such as a remote base.
    objects: all objects, except the pods that belong to one of them.
    workloads: those that run their own pods. A pod of an operator is a workload of its own.
    written_workloads: the same, without the pods that we only expect from operators.
    pods: all pods.
    parts: the pods and Jobs that `lint` and `graph` have read from a cluster, but for which their
        workloads stand. No other attribute or method includes them.
    """

    def __init__(
        self,
        objects: Iterable[Object],
        name: str = "",
        *,
        has_unseen_parts: bool = False,
        parts: Iterable[Object] = (),
    ) -> None:
        self.name = name
        self.has_unseen_parts = has_unseen_parts
        self.parts = list(parts)
        self.cache: dict[Hashable, object] = {}
        self._by_reference = {resource.reference: resource for resource in objects}
        mere_templates = self._lend_templates()
        self.pods = self.all(Pod)
        owned = {pod for pod in self.pods if self.owner(pod) is not pod}
        self.objects = [resource for resource in self.all(Object) if resource not in owned]
        passive = owned | mere_templates
        self.workloads = [workload for workload in self.all(Workload) if workload not in passive]
        self.written_workloads = [item for item in self.workloads if not item.expected_from]
        self.releases = self.all(Release)
        self.services = {(item.namespace, item.name): item for item in self.all(Service)}
        self.namespaces = {resource.namespace for resource in self.objects}
        # An operator's object shares its kind and name with its expected pods, and wins.
        ranked = sorted(self.objects, key=lambda item: item.expected_from is None)
        self._by_name = {(item.reference.kind, item.namespace, item.name): item for item in ranked}

    def _lend_templates(self) -> set[Workload]:
        """Resolve each `workloadRef`. Return the workloads that only provide their template."""
        mere_templates = set()
        for workload in self.all(Workload):
            wanted = workload.spec.workload_ref
            if wanted is None:
                continue
            lender = self.get(wanted.seen_from(workload.namespace))
            if not isinstance(lender, Workload):
                continue
            if not workload.pod.containers:
                self._by_reference[workload.reference] = workload.with_template_of(lender)
            is_replaced = lender.replicas == 0 or wanted.scale_down != "never"
            if is_replaced and not lender.status.replicas:
                mere_templates.add(lender)
        return mere_templates

    def all[SomeObject: Object](self, wanted: type[SomeObject]) -> list[SomeObject]:
        """Return the objects of a class. This goes through the whole stack."""
        return [item for item in self._by_reference.values() if isinstance(item, wanted)]

    def get(self, reference: Reference | None) -> Object | None:
        """Return the object for a reference, or None."""
        if reference is None:
            return None
        return self._by_reference.get(reference)

    def named(self, kind: str, namespace: str, name: str) -> Object | None:
        """Return an object of any API group by its kind in lower case, or None."""
        return self._by_name.get((kind, namespace, name))

    def workloads_named(self, namespace: str, name: str) -> list[Workload]:
        """Return the workloads of any kind that have a name."""
        found = (self.named(kind.name.lower(), namespace, name) for kind in WORKLOAD_KINDS)
        return [resource for resource in found if isinstance(resource, Workload)]

    def release(self, reference: Reference | None) -> Release | None:
        """Return the release that `dependsOn` or Flux's labels name, or None."""
        found = self.get(reference)
        return found if isinstance(found, Release) else None

    def owner(self, workload: Workload) -> Workload:
        """Return the workload that a pod belongs to. Any other workload is its own owner."""
        if isinstance(workload, Pod):
            owner = self.get(workload.owner)
            if isinstance(owner, Workload):
                return owner
        return workload

    def pods_of(self, workload: Workload) -> list[Pod]:
        """Return the pods of a workload, the newest first."""
        if isinstance(workload, Pod):
            return [workload]
        return self._pods_by_owner.get(workload, [])

    @cached_property
    def _pods_by_owner(self) -> dict[Workload, list[Pod]]:
        index = defaultdict(list)
        for pod in sorted(self.pods, key=lambda pod: -pod.metadata.creation_timestamp):
            index[self.owner(pod)].append(pod)
        return index

    def namespace_labels(self, name: str) -> Labels:
        """Return the labels of a namespace, as far as the stack shows them."""
        return {**self._labels_by_namespace.get(name, {}), "kubernetes.io/metadata.name": name}

    @cached_property
    def _labels_by_namespace(self) -> dict[str, Labels]:
        return {
            item.name: item.metadata.labels for item in self.objects if item.kind == "Namespace"
        }


def once_per_stack[Reader: Callable[..., object]](reader: Reader) -> Reader:
    """Like `functools.cache`, but the stack in the last argument keeps the results.

    Callers must not change them.
    """

    @wraps(reader)
    def cached(*arguments: Hashable) -> object:
        results = cast("Stack", arguments[-1]).cache
        key = reader, arguments
        try:
            return results[key]
        except KeyError:
            pass
        result = results[key] = reader(*arguments)
        return result

    return cast("Reader", cached)


def once_per_instance[Reader: Callable[..., object]](reader: Reader) -> Reader:
    """Like `cached_property` for a function outside a class: its first argument keeps the results.

    Callers must not change them.
    """

    @wraps(reader)
    def cached(instance: object, *arguments: Hashable) -> object:
        results = vars(instance).setdefault("_results", {})
        key = reader, arguments
        if key not in results:
            results[key] = reader(instance, *arguments)
        return results[key]

    return cast("Reader", cached)
