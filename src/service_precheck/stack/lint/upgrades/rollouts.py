"""Warn about a wait for all pods of a workload, which lasts as long as an upgrade is stuck."""

from collections.abc import Iterator

from service_precheck.kubernetes.kinds import split_kind
from service_precheck.stack.lint.findings import Rule
from service_precheck.stack.lint.replicas import is_autoscaled
from service_precheck.stack.model.names.targets import named_by
from service_precheck.stack.model.objects.cloudnative_pg import GROUP, PostgresCluster
from service_precheck.stack.model.objects.networking import Service
from service_precheck.stack.model.objects.stack import Stack
from service_precheck.stack.model.objects.workload_kinds import Lifetime, workload_kind_named
from service_precheck.stack.model.objects.workloads import Workload
from service_precheck.stack.model.routing.selectors import servers, services_of
from service_precheck.stack.shell.waits import Resource

from .quorums import is_quorum, majority, wait_for_members
from .requirements import RequiredTarget
from .unsafe import UnsafeWait


def check_rollout(required: RequiredTarget, stack: Stack) -> Iterator[UnsafeWait]:
    """Yield the wait if its target needs all pods of a workload, although fewer can serve."""
    if not _needs_every_pod(required):
        return
    server = required.server(stack)
    if server is None:
        yield from _check_outside_files(required, stack)
        return
    if server == required.client or _has_at_most_one_pod(server, stack):
        return
    awaited = named_by(required.target, required.client, stack)
    service = awaited if isinstance(awaited, Service) else _own_service(server, stack)
    if service is None:
        return
    safe = f"kube://{service}"
    if service.namespace != required.client.namespace:
        safe = f"kube://{service.namespace}/{service}"

    if is_quorum(server, stack):
        safe += f"#min={majority(server.replicas)}"
        yield wait_for_members(required, server.name, server.replicas, safe)
        return
    yield _wait_for_pods(required, str(server), safe)


def check_replicas(required: RequiredTarget, stack: Stack) -> Iterator[UnsafeWait]:
    """Yield the wait if its target needs all instances of a Cluster of CloudNativePG."""
    spec = required.spec
    if spec is None or spec.exists or spec.conditions or spec.paths:
        return
    namespace = spec.namespace or required.client.namespace
    kind, _, group = split_kind(spec.kind.lower())
    if kind not in ("cluster", "clusters") or group != GROUP:
        return
    for database in stack.all(PostgresCluster):
        is_named = (database.namespace, database.name) == (namespace, spec.name)
        if is_named and database.spec.instances > 1:
            safe = f"postgresql://{database.name}-rw"
            if namespace != required.client.namespace:
                safe += f".{namespace}.svc"
            yield UnsafeWait(
                required,
                Rule.ROLLOUT,
                awaited=f"all instances of {database}",
                risk="so it cannot start while a replica is lost, for example during a node drain",
                condition="if the primary is enough",
                safe=safe,
            )


def _check_outside_files(required: RequiredTarget, stack: Stack) -> Iterator[UnsafeWait]:
    """Yield the wait for a Deployment of another release. A StatefulSet may have only one pod."""
    spec = required.spec
    if spec is None or not spec.name or required.seems_misspelt(stack):
        return
    kind = workload_kind_named(spec.kind)
    if kind and kind.singular == "deployment":
        # The name of its Service is unknown.
        safe = f"{required.target.address()}#jsonpath=.status.readyReplicas:>0"
        yield _wait_for_pods(required, f"deployment/{spec.name}", safe)


def _wait_for_pods(required: RequiredTarget, server: str, safe: str) -> UnsafeWait:
    return UnsafeWait(
        required,
        Rule.ROLLOUT,
        awaited=f"all pods of {server}",
        risk="so it cannot start while their upgrade is stuck",
        condition="if one ready pod is enough",
        safe=safe,
    )


def _needs_every_pod(required: RequiredTarget) -> bool:
    spec = required.spec
    if spec is None or spec.same_node:
        return False
    if spec.exists or spec.conditions or spec.paths:
        return False
    if required.lifetime is Lifetime.POD and spec.selector:
        return spec.needs_all or not spec.min_ready
    check = required.wait.check
    if check and check.arguments.kubectl_verb == "service":
        # Unlike the gate, k8s-wait-for needs every pod that a Service selects.
        return True
    if required.lifetime is not Lifetime.ENDLESS:
        return False
    if check is None or not isinstance(check.subject, Resource):
        return required.wait.is_gate
    # `kubectl get`, and a condition of a workload such as Available, need fewer pods.
    verb = check.arguments.kubectl_verb
    return verb == "rollout" or (verb != "get" and bool(check.subject.selector))


def _has_at_most_one_pod(server: Workload, stack: Stack) -> bool:
    """Return True if no old pod serves during an upgrade, so that an endpoint comes no sooner."""
    if server.inactivity:
        return True
    stops_first = server.traits.numbers_pods or server.spec.strategy.type == "Recreate"
    return stops_first and server.replicas == 1 and not is_autoscaled(server, stack)


def _own_service(server: Workload, stack: Stack) -> Service | None:
    """Return the Service that leads to all pods of a workload, and to no others."""
    own = []
    for service in services_of(server, stack):
        if service.name in server.preview_services or servers(service, stack) != [server]:
            continue
        if service.spec.selector.items() <= server.labels.items():
            own.append(service)
    # Longer names, such as `api-metrics`, are usually for a special purpose.
    return min(own, key=lambda service: len(service.name), default=None)
