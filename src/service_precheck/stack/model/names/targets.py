"""Find out which object a target names."""

from service_precheck.kubernetes.kinds import built_in
from service_precheck.protocols.kube.options import Spec
from service_precheck.stack.model.api.meta import Reference
from service_precheck.stack.model.objects.base import Object
from service_precheck.stack.model.objects.stack import Stack
from service_precheck.stack.model.objects.workload_kinds import workload_kind_named
from service_precheck.stack.model.objects.workloads import Workload
from service_precheck.targets.target import Target

from .hosts import service_at, set_with_pod


def name_of(target: Target, workload: Workload) -> Reference | None:
    """Return the object that a `kube:` target needs to be ready, if the model knows its kind."""
    spec = Spec(target)
    kind = workload_kind_named(spec.kind) or built_in(spec.kind)
    if kind is None or not spec.name:
        return None
    if spec.absent or spec.exists:
        return None
    return Reference(kind.group, kind.name.lower(), spec.namespace or workload.namespace, spec.name)


def object_of(target: Target, workload: Workload, stack: Stack) -> Object | None:
    """Return the object that a `kube:` target names, if it must be more than just there.

    For a pod such as `db-0`, return the StatefulSet `db`, even if it has too few replicas.
    """
    wanted = name_of(target, workload)
    if wanted is None:
        return None
    found = stack.named(wanted.kind, wanted.namespace, wanted.name)
    if found is None and wanted.kind == "pod":
        return set_with_pod(wanted.name, wanted.namespace, stack)
    return found


def named_by(target: Target, workload: Workload, stack: Stack) -> Object | None:
    """Return the object of a `kube:` target, or the Service at the host of another target."""
    if target.scheme.name == "kube":
        return object_of(target, workload, stack)
    return service_at(target.host, workload.namespace, stack)
