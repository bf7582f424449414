"""Find mistakes in dependencies on Services."""

from __future__ import annotations

from collections.abc import Iterator

from service_precheck.core.errors import similar
from service_precheck.kubernetes.objects import part, parts
from service_precheck.kubernetes.objects import text as text_of
from service_precheck.stack.model.names import Place, lacking_svc, place_of
from service_precheck.stack.model.objects import Service, Stack, Workload, as_selector
from service_precheck.stack.model.startup import Startup
from service_precheck.stack.model.waits import (
    containers,
    meant_by,
    targets_of,
)
from service_precheck.targets.target import OPTIONAL, Target

from .findings import Finding, Level, Rule, missing


def check_host(
    workload: Workload, target: Target, startup: Startup, *, is_gate: bool
) -> Iterator[Finding]:
    """Yield what is wrong with the Service or the pod that a target names."""
    stack = startup.stack
    short = "" if target.host in workload.aliases else lacking_svc(target.host)
    place = place_of(short or target.host, workload.namespace, stack)
    if place is None or place.namespace not in stack.namespaces:
        return
    text = target.where()
    service = stack.services.get((place.namespace, place.service))
    if short:
        # Without such a Service, somebody may have added the name to the cluster's DNS server.
        problem = f"it waits for {text}, but the name lacks .svc"
        level = Level.ERROR if service else Level.WARNING
        yield Finding(level, Rule.MISSING, workload, problem, f"write {place.host}", target.host)
        return
    if service is None:
        if not _resolves_anyway(target.host, place, workload):
            near, is_sure = _meant(place, target.port, workload, stack)
            what = f"service {place.service}"
            yield missing(workload, text, what, near, is_sure=is_sure and stack.is_complete)
        return
    if service.has_cluster_ip and _needs_several_addresses(target):
        problem = (
            f"it waits for several addresses of {text}, but {service} has only one, its cluster IP"
        )
        remedy = "use a headless Service (clusterIP: None), which has an address for each ready pod"
        yield Finding(Level.ERROR, Rule.ADDRESSES, workload, problem, remedy)
        return
    behind = stack.behind(service)
    if service.has_cluster_ip and target.port is not None and target.port not in service.ports:
        ports = ", ".join(map(str, service.ports))
        problem = f"it waits for {text}, but {service} does not have this port"
        yield Finding(Level.ERROR, Rule.PORT, workload, problem, f"use {ports}")
    elif service.is_external:
        yield from _alias(service, workload, target, stack)
    elif finding := no_pods(service, workload, text, stack) or _target_port(service, target, stack):
        yield finding
    elif place.pod and not any(place.pod in (other.pods or (place.pod,)) for other in behind):
        pods = [pod for other in behind for pod in other.pods]
        problem = f"it waits for {text}, but {service} has no pod {place.pod}"
        yield Finding(Level.ERROR, Rule.POD, workload, problem, f"use {', '.join(pods[:5])}")
    elif place.pod and (owner := _governed_by_another(behind, place)):
        name = text_of(owner.manifest, "spec", "serviceName")
        problem = (
            f"it waits for {text}, but the pods of {owner} have their names under the Service "
            f"{name}"
        )
        yield Finding(Level.ERROR, Rule.POD, workload, problem, f"write {place.pod}.{name}")
    elif _needs_several_addresses(target) and (
        0 < (most := most_pods(behind, stack)) < (least := target.number("min") or 1)
    ):
        problem = (
            f"it waits for {least} addresses of {text}, but {service} has only {most} "
            f"pod{'s' * (most != 1)}"
        )
        yield Finding(
            Level.WARNING, Rule.ADDRESSES, workload, problem, f"write #min={most}, or add replicas"
        )
    elif is_gate and not service.is_headless and _only_looks_up(workload, target, place, startup):
        port = service.ports[0] if service.ports else "PORT"
        problem = f"it waits for the name {text}, which resolves even if no pod of {service} runs"
        yield Finding(
            Level.WARNING, Rule.NAME_ONLY, workload, problem, f"write {target.host}:{port}"
        )


def _alias(service: Service, workload: Workload, target: Target, stack: Stack) -> Iterator[Finding]:
    """Yield the finding that a Service is another name for a Service that the manifests lack."""
    host = service.external_name.removesuffix(".")
    place = place_of(host, service.namespace, stack)
    if (
        not place
        or not host.endswith(".svc.cluster.local")
        or place.namespace not in stack.namespaces
    ):
        return
    if (place.namespace, place.service) in stack.services or place.service == "kubernetes":
        return
    others = (other for other in stack.services.values() if other.namespace == place.namespace)
    near = similar(
        place.service,
        (other.name for other in others if other != service and _accepts(other, target.port)),
    )
    text = f"{target.where()}, another name for {host}"
    yield missing(workload, text, f"service {place.service}", near, is_sure=stack.is_complete)


def _needs_several_addresses(target: Target) -> bool:
    """Return True if a target needs more than one address from the cluster's DNS server."""
    return (
        target.scheme.name == "dns"
        and target.text("type") in ("", "A", "AAAA")
        and not target.option("server")
        and (target.number("min") or 1) > 1
    )


def most_pods(workloads: list[Workload], stack: Stack) -> int:
    """Return how many pods some workloads have together, or 0 if the manifests leave this open."""
    scaled = {
        text_of(resource.manifest, "spec", "scaleTargetRef", "name") for resource in stack.objects
    }
    is_fixed = all(
        "replicas" in part(workload.manifest, "spec") and workload.name not in scaled
        for workload in workloads
    )
    return sum(workload.replicas for workload in workloads) if is_fixed else 0


def _only_looks_up(workload: Workload, target: Target, place: Place, startup: Startup) -> bool:
    """Return True if a target is a name to which no gate of the workload must connect."""
    return target.scheme.name == "dns" and not any(
        other.scheme.name != "dns"
        and (OPTIONAL.name, True) not in other.given
        and place_of(other.host, workload.namespace, startup.stack) == place
        for wait in startup.waits[workload]
        if wait.is_gate
        for other in targets_of(wait.node)
    )


def _governed_by_another(behind: list[Workload], place: Place) -> Workload | None:
    """Return the StatefulSet that gives a pod its name under another Service."""
    return next(
        (
            backend
            for backend in behind
            if backend.kind == "StatefulSet"
            and place.pod in backend.pods
            and text_of(backend.manifest, "spec", "serviceName") not in ("", place.service)
        ),
        None,
    )


def _resolves_anyway(host: str, place: Place, workload: Workload) -> bool:
    """Return True for the API server, and for the names in a pod's own /etc/hosts."""
    return host in workload.aliases or workload.pods == (host,) or place.service == "kubernetes"


def _meant(
    place: Place, port: int | None, workload: Workload, stack: Stack
) -> tuple[list[str], bool]:
    """Return the hosts that a workload probably means, and whether it clearly means one of them."""
    for other in stack.workloads:
        governing = text_of(other.manifest, "spec", "serviceName")
        if governing and other.namespace == place.namespace and place.service in other.pods:
            return [f"{place.service}.{governing}"], True
    if twins := [other for other in stack.services.values() if other.name == place.service]:
        # An object that names no namespace may end up in any, so the two may still meet.
        are_apart = all(
            text_of(twin.manifest, "metadata", "namespace") for twin in (workload, *twins)
        )
        twin = next((twin for twin in twins if _accepts(twin, port)), twins[0])
        return [f"{twin.name}.{twin.namespace}"], are_apart and _accepts(twin, port)
    others = [
        other
        for other in stack.services.values()
        if other.namespace == place.namespace
        # The exporter `db-metrics` waits for a `db` that another chart installs.
        and (other.is_external or not other.selects(workload) or place.pod)
    ]
    if near := similar(place.service, (other.name for other in others if _accepts(other, port))):
        return near, True
    # The namePrefix of kustomize changes the names of all objects, but not the hosts in their
    # arguments.
    prefixes = {
        other.name: other.name.removesuffix(place.service)
        for other in others
        if other.name.endswith(f"-{place.service}") and port in other.ports
    }
    if near := [name for name in prefixes if workload.name.startswith(prefixes[name])]:
        return near, True
    if len(prefixes) == 1:
        return list(prefixes), False
    return similar(place.service, (other.name for other in others)), False


def _accepts(service: Service, port: int | None) -> bool:
    """Return True unless it is known that a Service does not have a port."""
    return port is None or service.is_headless or not service.ports or port in service.ports


def no_pods(service: Service, workload: Workload, text: str, stack: Stack) -> Finding | None:
    """Return the finding that no pod will ever be behind a Service, or None."""
    behind = stack.behind(service)
    if not behind:
        return _selector(service, workload, text, stack)
    return off(behind[0], workload, text) if all(other.is_off for other in behind) else None


def off(other: Workload, workload: Workload, text: str) -> Finding:
    problem = f"it waits for {text}, but {other} {other.is_off}"
    return Finding(
        Level.WARNING, Rule.OFF, workload, problem, f"start {other}, or remove the wait", str(other)
    )


def _target_port(service: Service, target: Target, stack: Stack) -> Finding | None:
    """Return a finding if a Service forwards to a port name that no container has."""
    names = {
        text_of(port, "name")
        for other in stack.behind(service)
        for container, _ in containers(other)
        for port in parts(container, "ports")
    } - {""}
    for port in parts(service.manifest, "spec", "ports"):
        name = text_of(port, "targetPort")
        if (
            port.get("port") == target.port
            and name
            and name not in names
            and not service.is_headless
        ):
            problem = (
                f"its port {target.port} has the targetPort {name}, but no container has a port "
                "with this name"
            )
            remedy = f"use {' or '.join([*sorted(names), 'the number of the port'])}"
            return Finding(Level.ERROR, Rule.PORT, service, problem, remedy)
    return None


def _selector(service: Service, workload: Workload, text: str, stack: Stack) -> Finding:
    """Return the finding that no pod is behind a Service."""
    problem = (
        f"its selector {as_selector(service.selector)} matches no pod, and {workload} waits for "
        f"{text}"
    )
    near = meant_by(service, stack)
    if near is None:
        remedy = "correct the selector, unless its pods are already in the cluster"
        return Finding(Level.WARNING, Rule.SELECTOR, service, problem, remedy, str(workload))
    remedy = f"the pods of {near} have {near.labels_for(service)}"
    return Finding(
        Level.ERROR if stack.is_complete else Level.WARNING,
        Rule.SELECTOR,
        service,
        problem,
        remedy,
        str(workload),
    )
