"""Find the targets without which a long-running workload never gets a new pod."""

from collections.abc import Iterator
from dataclasses import dataclass

from service_precheck.protocols.kube.options import Spec, names_cluster
from service_precheck.stack.lint.objects import similar_objects
from service_precheck.stack.model.names.targets import name_of, named_by
from service_precheck.stack.model.needs.waits import ContainerWait, targets_of, waits
from service_precheck.stack.model.objects.networking import Service
from service_precheck.stack.model.objects.stack import Stack
from service_precheck.stack.model.objects.workload_kinds import Lifetime, workload_kind_named
from service_precheck.stack.model.objects.workloads import Workload
from service_precheck.stack.model.routing.selectors import selected, servers
from service_precheck.targets.common_options import OPTIONAL
from service_precheck.targets.groups import Node, may_start_without
from service_precheck.targets.options.readiness import ABSENT
from service_precheck.targets.target import Target


@dataclass(frozen=True)
class RequiredTarget:
    """A target that must be ready at every start of a client's pod."""

    client: Workload
    wait: ContainerWait
    target: Target

    @property
    def spec(self) -> Spec | None:
        """The meaning of a `kube:` target, or None for another scheme."""
        if self.target.scheme.name != "kube":
            return None
        return Spec(self.target)

    @property
    def lifetime(self) -> Lifetime | None:
        """The lifetime of the kind in a `kube:` target, or None if it is not about workloads."""
        if self.spec is None:
            return None
        kind = workload_kind_named(self.spec.kind)
        return kind.lifetime if kind else None

    def server(self, stack: Stack) -> Workload | None:
        """Return the workload that the target leads to, or None unless there is exactly one."""
        found = self._workloads(stack)
        return found[0] if len(found) == 1 else None

    def _workloads(self, stack: Stack) -> list[Workload]:
        spec = self.spec
        if spec and spec.selector and self.lifetime is Lifetime.POD:
            return selected("pod", spec.selector, spec.namespace or self.client.namespace, stack)
        match named_by(self.target, self.client, stack):
            case Service() as service:
                return servers(service, stack)
            case Workload() as workload:
                return [workload]
            case _:
                return []

    def seems_misspelt(self, stack: Stack) -> bool:
        """Return True if the files have an object that resembles the one in a `kube:` target."""
        wanted = name_of(self.target, self.client)
        return wanted is not None and bool(similar_objects(self.client, wanted, stack))


def unlimited_waits(workload: Workload, stack: Stack) -> Iterator[RequiredTarget]:
    """Yield the targets that a long-running workload waits for indefinitely.

    A timeout alone does not end a wait: Kubernetes restarts the container, which then waits again.
    """
    if workload.lifetime is not Lifetime.ENDLESS:
        return
    for wait in waits(workload, stack):
        if not wait.is_sure:
            continue
        for target in targets_of(wait.node, unless=_is_dispensable):
            if _needs_something_here(target):
                yield RequiredTarget(workload, wait, target)


def _is_dispensable(node: Node) -> bool:
    return node[OPTIONAL] or may_start_without(node)


def _needs_something_here(target: Target) -> bool:
    """Return False if a target waits for a deletion, or for objects in another cluster."""
    if target.scheme.name != "kube":
        return True
    return not target[ABSENT] and not names_cluster(target)
