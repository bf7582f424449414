"""Find hosts that are not the name of any Service, and the names that were probably meant."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import replace

from service_precheck.core.errors import similar
from service_precheck.kubernetes.objects import text
from service_precheck.stack.model.creators import has_creator, may_be_unseen
from service_precheck.stack.model.names import Place, lacking_svc, place_of, set_of, stray_place
from service_precheck.stack.model.objects import (
    TEMPLATES,
    Object,
    Service,
    Stack,
    Workload,
)
from service_precheck.stack.model.spelling import is_typo, lookalikes, namesakes

from .findings import Finding, Level, Rule, missing
from .services import check_service
from .uses import Use

# Unrelated servers share these ports.
_WEB_PORTS = (80, 443, 8080)


def check_host(use: Use, stack: Stack) -> Finding | None:
    """Return the first mistake on the way from a host name to the pods behind it, or None."""
    client, short = use.client, lacking_svc(use.host)
    place = place_of(short or use.host, client.namespace, stack) or stray_place(use.host, stack)
    if place is None or place.service == "kubernetes" or _is_in_hosts_file(use.host, client):
        return None
    service = stack.services.get((place.namespace, place.service))
    if place.namespace not in stack.namespaces:
        return _in_other_namespace(use, place, stack)
    if short and (service or use.blocks):
        # Without such a Service, somebody may have added the name to the cluster's DNS server.
        level = use.level if service else Level.WARNING
        problem = f"it {use.action}, but the name lacks .svc"
        return Finding(level, Rule.MISSING, client, problem, f"write {place.host}", use.host)
    if service is None:
        return _in_other_namespace(use, place, stack) or _no_service(use, place, stack)
    return check_service(use, service, place.pod, stack) or _alias(use, service, stack)


def _is_in_hosts_file(host: str, client: Workload) -> bool:
    return host in client.aliases or host == text(client.pod, "hostname") or client.pods == (host,)


def _alias(use: Use, service: Service, stack: Stack) -> Finding | None:
    """Return the finding that a Service is another name for a Service that the manifests lack."""
    host = service.external_name.removesuffix(".")
    place = host.endswith(".svc.cluster.local") and place_of(host, service.namespace, stack)
    if not place or place.namespace not in stack.namespaces or place.service == "kubernetes":
        return None
    if (place.namespace, place.service) in stack.services:
        return None
    return _no_service(replace(use, action=f"{use.action}, another name for {host}"), place, stack)


def _in_other_namespace(use: Use, place: Place, stack: Stack) -> Finding | None:
    """Return the finding that a Service with this name and port is in another namespace."""
    twins = _services(namesakes("service", place.service, stack), use, place)
    twins = [twin for twin in twins if _accepts(twin, use.port)]
    if not twins or has_creator("service", place.namespace, [place.service], stack):
        return None
    twin = max(twins, key=lambda twin: twin.namespace == use.client.namespace)
    is_known = place.namespace in stack.namespaces
    are_apart = is_placed(twin) and ("." in use.host or is_placed(use.client))
    if not are_apart and not (is_known and use.blocks):
        return None
    host = replace(place, namespace=twin.namespace).host
    return missing(
        use.client,
        use.action,
        f"service {place.service} in the namespace {place.namespace}",
        [host if ".svc" in use.host else host.removesuffix(".svc")],
        is_sure=use.blocks and is_known and are_apart and not stack.has_unseen_parts,
    )


def is_placed(resource: Object) -> bool:
    """Return False if neither the manifest nor the user gives the namespace of an object."""
    return resource.namespace != "default" or bool(text(resource.manifest, "metadata", "namespace"))


def _no_service(use: Use, place: Place, stack: Stack) -> Finding | None:
    """Return the finding that there is no such Service. Weak evidence needs a clear near miss."""
    near, is_clear = _meant(use, place, stack)
    is_created = has_creator("service", place.namespace, [place.service], stack)
    is_strong = use.blocks and is_clear
    if not is_strong and (is_created or not (use.blocks or is_clear)):
        return None
    is_sure = is_strong and not is_created and not may_be_unseen(place.service, near, stack)
    return missing(use.client, use.action, f"service {place.service}", near, is_sure=is_sure)


def _meant(use: Use, place: Place, stack: Stack) -> tuple[list[str], bool]:
    """Return the hosts that a workload probably means, and whether it clearly means one of them."""
    name, namespace = place.service, place.namespace
    owner = stack.named("statefulset", namespace, set_of(name))
    if owner and (governing := text(owner.manifest, "spec", "serviceName")):
        # In a setting, the name of a pod without a port is often only its identity.
        return [f"{name}.{governing}"], use.blocks or use.port is not None
    own = _services(_of_workload(namespace, set_of(place.pod) or name, stack), use, place)
    if near := [service.name for service in own if _accepts(service, use.port)]:
        return similar(name, near) or near, True
    others = _services(lookalikes("service", namespace, name, stack), use, place)
    fitting = [other.name for other in others if _accepts(other, use.port)]
    with_port = [other.name for other in others if (use.port or use.default_port) in other.ports]
    if near := similar(name, fitting):
        is_variant = near[0] in with_port and (name in near[0] or near[0] in name)
        is_same_server = is_variant and (use.port or use.default_port) not in _WEB_PORTS
        return near, use.blocks or is_same_server or is_typo(name, near[0])
    # kustomize's namePrefix changes the names of objects, but not the hosts in their arguments.
    prefixed = [other for other in with_port if other.endswith(f"-{name}")]
    if near := [other for other in prefixed if use.client.name.startswith(other[: -len(name)])]:
        return near, True
    if len(prefixed) == 1:
        return prefixed, False
    return similar(name, (other.name for other in others if other.name not in fitting)), False


def _services(candidates: Iterable[Object], use: Use, place: Place) -> list[Service]:
    """Return the Services that a client may mean. The exporter `db-metrics` needs another `db`."""
    return [
        service
        for service in candidates
        if isinstance(service, Service)
        and not service.external_name.startswith(place.host)
        and (service.is_external or place.pod or not service.selects(use.client))
    ]


def _of_workload(namespace: str, name: str, stack: Stack) -> Iterator[Service]:
    """Yield the Services of the workloads with a name."""
    for kind in TEMPLATES:
        if isinstance(workload := stack.named(kind.lower(), namespace, name), Workload):
            yield from stack.services_of.get(workload, ())


def _accepts(service: Service, port: int | None) -> bool:
    """Return True unless it is known that a Service does not have a port."""
    return port is None or service.is_headless or not service.ports or port in service.ports
