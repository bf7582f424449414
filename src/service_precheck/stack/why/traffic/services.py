"""Find out what keeps a Service from being used, from the objects of the cluster alone.

`waiter` is always the object to correct: the workload or Ingress that needs the Service.
"""

from collections.abc import Mapping
from dataclasses import replace
from functools import cache

from service_precheck.core.errors import similar
from service_precheck.stack.model.names.hosts import Place
from service_precheck.stack.model.objects.base import Object
from service_precheck.stack.model.objects.networking import Service
from service_precheck.stack.model.objects.pods import Pod
from service_precheck.stack.model.routing.faults import (
    Fault,
    LacksSvc,
    NoPods,
    NoPort,
    NoService,
    NoSuchPod,
    OldSubdomain,
    OtherServiceName,
    UndeclaredPort,
    UnknownPortName,
)
from service_precheck.stack.model.routing.route import Outside, Route
from service_precheck.stack.model.routing.selectors import as_selector, labels_for
from service_precheck.stack.why.answer.steps import Blockers, Diagnosis, Edit, Subject
from service_precheck.stack.why.answer.troubles import Trouble
from service_precheck.stack.why.answer.words import listed
from service_precheck.stack.why.pods.missing import reference_to
from service_precheck.stack.why.pods.settings import edit_name
from service_precheck.stack.why.reading.cluster import Cluster
from service_precheck.stack.why.reading.containers import main_containers
from service_precheck.stack.why.reading.destinations import Unreadable, service_in

# Each round of the search asks again, and comparing names is slow.
_cached_similar = cache(similar)


def host_of(service: Service) -> str:
    """Return the name that means a Service in every namespace."""
    return Place(service.name, service.namespace).host


def blockers(
    cluster: Cluster, client: Object, host: str, port: int | str | None = None
) -> Blockers:
    """Return what keeps a client from a port, or from any port. Removing one is enough."""
    match destination := cluster.route(client, host, port):
        case Outside() | Unreadable() | LacksSvc():
            # Only the client can show whether such a host works.
            return []
        case Route():
            return _unready(cluster, destination)
        case UnknownPortName():
            # A pod that does not exist yet may get the port from an injected sidecar.
            return blockers(cluster, client, host) or [_diagnose(cluster, destination, client)]
        case _:
            return [_diagnose(cluster, destination, client)]


def name_blockers(cluster: Cluster, client: Object, host: str) -> Blockers:
    """Return what keeps a host name from resolving. Removing one is enough."""
    destination = cluster.route(client, host)
    service = service_in(destination)
    if service and not service.is_headless:
        return []
    if isinstance(destination, Route) and destination.service.publishes_early:
        addresses = [pod.state.pod_ip for pod in destination.pods]
        if any(addresses):
            return []
    return blockers(cluster, client, host)


def _unready(cluster: Cluster, route: Route) -> Blockers:
    """Return the subjects at the end of a route, unless one of its pods can be used."""
    if any(map(cluster.is_ready, route.pods)):
        return []
    if route.service.publishes_early and route.port and any(map(_has_started, route.pods)):
        return []
    subjects: Blockers = []
    for server in route.servers:
        if route.pod in server.pod_names:
            return [Subject(server, route.pod if server.traits.numbers_pods else "")]
        subjects += cluster.subjects(server)
    return subjects


def _has_started(pod: Pod) -> bool:
    return any(container.running_since for container in main_containers(pod))


def _diagnose(cluster: Cluster, fault: Fault, client: Object) -> Diagnosis:
    waiter = cluster.stack.owner(client) if isinstance(client, Pod) else client
    match fault:
        case NoService(alias=Service() as alias):
            return broken_alias(cluster, alias, fault.place)
        case NoService() | LacksSvc():
            return no_service(cluster, fault.place, waiter)
        case NoPort():
            return no_port(cluster, fault.service, fault.port, waiter)
        case NoPods():
            return _no_pods(cluster, fault.service)
        case UnknownPortName():
            return wrong_port(cluster, fault, waiter)
        case NoSuchPod():
            return _no_such_pod(cluster, fault, waiter)
        case OtherServiceName():
            return _other_service_name(cluster, fault, waiter)
        case OldSubdomain():
            return _old_subdomain(cluster, fault)


def no_object(cluster: Cluster, kind: str, namespace: str, name: str, waiter: Object) -> Diagnosis:
    """Return the cause that a Service, a workload or a claim is missing. `kind` is lower case."""
    called = cluster.called(reference_to(kind, namespace, name))
    sentence = f"there is no {kind} {called}"
    advice = edit_name(cluster, waiter, name, "then create it, or correct the name")
    if near := _similar_names(cluster, kind, namespace, name):
        sentence += f", but there is {near}"
        advice = edit_name(cluster, waiter, name, "then correct the name")
    elif kind == "job" and (time := cluster.completed(namespace, name)):
        sentence = f"the job {called} succeeded {cluster.since(time)} ago, but no longer exists"
        other = ", or run the job again without ttlSecondsAfterFinished"
        advice = Edit("then remove the wait", waiter, other)
    elif kind == "job":
        advice = "then create it; if it has run already, remove its ttlSecondsAfterFinished"
    command = cluster.command(namespace, f"get {kind}s")
    return Diagnosis(
        Trouble.MISSING, sentence, (waiter.reference,), command, advice, missing_in=namespace
    )


def _similar_names(cluster: Cluster, kind: str, namespace: str, name: str) -> str:
    """Return the names that a misspelt name probably means, joined by "or"; or ""."""
    near = (item for item in cluster.stack.all(Object) if item.namespace == namespace)
    names = tuple(other.name for other in near if other.kind.lower() == kind)
    return " or ".join(_cached_similar(name, names))


def no_service(cluster: Cluster, place: Place, waiter: Object) -> Diagnosis:
    """Return the cause that the Service of a place does not exist."""
    name, namespace = place.service, place.namespace
    cause = no_object(cluster, "service", namespace, name, waiter)
    workloads = [item for item in cluster.stack.workloads if item.namespace == namespace]
    for owner in workloads:
        if name in owner.pod_names and (governing := owner.spec.service_name):
            sentence = f"{name} is a pod, not a service"
            advice = edit_name(cluster, waiter, name, f"then write {name}.{governing}")
            return replace(cause, sentence=sentence, advice=advice, missing_in="")
    if _similar_names(cluster, "service", namespace, name):
        return cause
    if meant := next((item for item in workloads if item.name == name and item != waiter), None):
        sentence, remedy = f"{cause.sentence}, only {meant}", f"then create a Service for {meant}"
        objects = (reference_to("Service", namespace, name),)
        return replace(cause, sentence=sentence, objects=objects, advice=remedy)
    everywhere = "--all-namespaces", f"--field-selector=metadata.name={name}"
    found = cluster.requests.get("services", "", *everywhere)
    if not 0 < len(found) <= 3:
        return cause
    hosts = listed((f"{name}.{item.namespace}.svc" for item in found), "or")
    action = f"then create it, or write {hosts}"
    return replace(cause, advice=edit_name(cluster, waiter, name, action))


def broken_alias(cluster: Cluster, service: Service, place: Place) -> Diagnosis:
    """Return the cause that a Service is another name for a place without a Service."""
    problem = f"is another name for {service.external_name}, which does not exist"
    sentence = f"the service {cluster.called(service)} {problem}"
    advice = Edit("then create it, or correct externalName", service)
    command, namespace = cluster.command("", "get services -A"), place.namespace
    return Diagnosis(
        Trouble.MISSING, sentence, (service.reference,), command, advice, missing_in=namespace
    )


def no_port(cluster: Cluster, service: Service, port: int | str, waiter: Object) -> Diagnosis:
    """Return the cause that a Service lacks the port with this number or name."""
    ports = _listed_ports({entry.port: entry.name for entry in service.spec.ports})
    sentence = f"the service {cluster.called(service)} has no port {port}, only {ports or 'a name'}"
    command = cluster.command(service.namespace, f"get service {service.name}")
    return Diagnosis(
        Trouble.PORT, sentence, (waiter.reference,), command, Edit("then correct the port", waiter)
    )


def _listed_ports(ports: Mapping[int, str]) -> str:
    return listed(f"{port} ({name})" if name else port for port, name in ports.items())


def _no_pods(cluster: Cluster, service: Service) -> Diagnosis:
    selector = as_selector(service.spec.selector)
    sentence = f"the selector {selector} of the service {cluster.called(service)} matches no pod"
    advice = "then create the workload, or correct the selector"
    if near := cluster.meant_by(service):
        sentence += f" (the pods of {near.name} have {labels_for(service, near)})"
        advice = "then correct the selector"
    command = cluster.command(service.namespace, "get pods --show-labels")
    missing_in = "" if near else service.namespace
    return Diagnosis(
        Trouble.SELECTOR, sentence, (service.reference,), command, advice, missing_in=missing_in
    )


def wrong_port(
    cluster: Cluster, fault: UnknownPortName | UndeclaredPort, waiter: Object
) -> Diagnosis:
    """Return the cause that a port of a Service leads to a port that its pods do not have."""
    service, port = fault.service, fault.port
    name = cluster.called(service)
    goal = fault.name if isinstance(fault, UnknownPortName) else fault.target
    ports = _listed_ports(fault.declared) or "no named ports"
    command = cluster.command(service.namespace, f"describe service {service.name}")
    if service.is_headless:
        sentence = f"the pods of the headless service {name} have no port {port}, only {ports}"
        advice = Edit("then correct the port", waiter)
        return Diagnosis(Trouble.PORT, sentence, (waiter.reference,), command, advice)
    sentence = f"the service {name} has the targetPort {goal}, but its pods have {ports}"
    return Diagnosis(
        Trouble.PORT, sentence, (service.reference,), command, "then correct targetPort"
    )


def _no_such_pod(cluster: Cluster, fault: NoSuchPod, waiter: Object) -> Diagnosis:
    sentence = f"the service {cluster.called(fault.service)} has no pod {fault.pod}"
    if owner := fault.owner:
        count = "1 replica" if owner.replicas == 1 else f"{owner.replicas} replicas"
        sentence = f"there is no pod {fault.pod}, because {cluster.called(owner)} has only {count}"
    command = cluster.command(fault.service.namespace, "get statefulsets,services")
    advice = Edit("then correct the name", waiter)
    return Diagnosis(Trouble.MISSING, sentence, (waiter.reference,), command, advice)


def _other_service_name(cluster: Cluster, fault: OtherServiceName, waiter: Object) -> Diagnosis:
    service, owner = fault.service, fault.owner
    name = owner.spec.service_name
    sentence = (
        f"the pods of {cluster.called(owner)} have no names under the service {service.name}, "
        f"because its serviceName is {name or 'empty'}"
    )
    advice = Edit(f"then set serviceName: {service.name}", owner, " (create it and its pods again)")
    if (service.namespace, name) in cluster.stack.services:
        advice = Edit(f"then write {fault.pod}.{name}", waiter)
    command = cluster.command(service.namespace, "get statefulsets,services")
    return Diagnosis(Trouble.MISSING, sentence, (waiter.reference,), command, advice)


def _old_subdomain(cluster: Cluster, fault: OldSubdomain) -> Diagnosis:
    subdomain = fault.pod.pod.subdomain
    has = f"the subdomain {subdomain}" if subdomain else "no subdomain"
    state = f"still has {has}, although its serviceName is now {fault.service.name}"
    return outdated(cluster, fault.pod, state, "name")


def outdated(cluster: Cluster, pod: Pod, state: str, what: str) -> Diagnosis:
    """Return the cause that only the replacement of a pod gets the new `what` of its workload."""
    command = cluster.command(pod.namespace, f"describe pod {pod.name}")
    delete = cluster.command(pod.namespace, f"delete pod {pod.name}")
    advice = f"then run {delete} so that its replacement gets the new {what}"
    return Diagnosis(
        Trouble.OUTDATED, f"{cluster.called(pod)} {state}", (pod.reference,), command, advice
    )
