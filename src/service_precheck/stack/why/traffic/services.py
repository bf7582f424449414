"""Find out what keeps a Service from being used, from the objects of the cluster alone.

`waiter` is always the object to correct: the workload or Ingress that needs the Service.
"""

from collections.abc import Iterator
from dataclasses import replace

from service_precheck.core.text import counted
from service_precheck.stack.model.objects.base import Object
from service_precheck.stack.model.objects.networking import Service
from service_precheck.stack.model.objects.pods import Pod
from service_precheck.stack.model.objects.workloads import Workload
from service_precheck.stack.model.routing.faults import (
    Fault,
    LacksSvc,
    NoPods,
    NoPort,
    NoService,
    NoSuchPod,
    OldSubdomain,
    OtherServiceName,
    UnknownPortName,
)
from service_precheck.stack.model.routing.ports import undeclared_port
from service_precheck.stack.model.routing.route import Outside, Route
from service_precheck.stack.model.routing.selectors import (
    as_selector,
    labels_for,
    selects_a_revision,
)
from service_precheck.stack.why.answer.cause_kinds import CauseKind
from service_precheck.stack.why.answer.outlook import Reason
from service_precheck.stack.why.answer.steps import Blockers, Diagnosis, Edit, Subject
from service_precheck.stack.why.fetching.cluster import Cluster
from service_precheck.stack.why.fetching.containers import has_started
from service_precheck.stack.why.fetching.destinations import Unreadable, service_in

from .missing import broken_alias, no_service
from .ports import dead_end_cause, no_port, stray_pods, wrong_port


def blockers(
    cluster: Cluster, client: Object, host: str, port: int | str | None = None
) -> Blockers:
    """Return what keeps a client from a port, or from any port. Removing one is enough."""
    destination = cluster.route(client, host, port)
    match destination:
        case Outside() | Unreadable() | LacksSvc():
            # Only the client can show whether such a host works.
            return []
        case Route():
            return _unready(cluster, destination)
        case UnknownPortName():
            # A pod that does not exist yet may get the port from an injected sidecar.
            if unready := blockers(cluster, client, host):
                return unready
    cause = _cause_for(cluster, destination, client)
    reason = Reason.MISSING if cause.kind is CauseKind.MISSING else Reason.WRONG_ROUTE
    return [cause.with_reason(reason)]


def likely_blockers(
    cluster: Cluster, client: Object, host: str, port: int | str | None
) -> Blockers:
    """Like `blockers`, but also suspect the target port. Use this if no log can show the truth."""
    if found := blockers(cluster, client, host, port):
        return found
    destination = cluster.route(client, host, port)
    if not isinstance(destination, Route):
        return []
    cause = dead_end_cause(cluster, destination.service)
    return [cause] if cause else []


def notes(cluster: Cluster, examined: list[Service]) -> Iterator[str]:
    """Yield a sentence for each wrong port that is too doubtful to be a cause."""
    for service in examined:
        for port in service.ports:
            suspicion = undeclared_port(service, port, cluster.stack)
            # The clients of a headless Service choose the port themselves.
            if suspicion and service.has_cluster_ip:
                sentence = wrong_port(cluster, suspicion, service).sentence
                yield f"Check that something listens on port {suspicion.target}: {sentence}."
        for stray in stray_pods(cluster, service):
            yield f"Check a selector: {stray.cause.sentence}."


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
    if route.service.publishes_early and route.port and any(map(has_started, route.pods)):
        return []
    subjects: Blockers = []
    for server in route.servers:
        if route.pod in server.pod_names:
            return [Subject(server, route.pod if server.traits.numbers_pods else "")]
        if not route.pods and _selects_old_revision(cluster, route.service, server):
            return [_old_revision(cluster, route.service, server)]
        subjects += cluster.subjects(server)
    return subjects


def _selects_old_revision(cluster: Cluster, service: Service, server: Workload) -> bool:
    """Return True if only its revision label keeps a needed Service from having pods."""
    if service.name in server.preview_services:
        return False
    return selects_a_revision(service, server) and cluster.is_up(server)


def _old_revision(cluster: Cluster, service: Service, server: Workload) -> Diagnosis:
    sentence = f"the service {cluster.called(service)} selects a revision that has no pods"
    label = server.traits.revision_label
    advice = f"then remove {label} from its selector, or name it in the strategy of {server}"
    return cluster.blame(CauseKind.SELECTOR, service, sentence, advice, "get pods --show-labels")


def _cause_for(cluster: Cluster, fault: Fault, client: Object) -> Diagnosis:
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


def _no_pods(cluster: Cluster, service: Service) -> Diagnosis:
    selector = as_selector(service.spec.selector)
    sentence = f"the selector {selector} of the service {cluster.called(service)} matches no pod"
    advice = "then create the workload, or correct the selector"
    if near := cluster.meant_by(service):
        sentence += f" (the pods of {near.name} have {labels_for(service, near)})"
        advice = "then correct the selector"
    cause = cluster.blame(CauseKind.SELECTOR, service, sentence, advice, "get pods --show-labels")
    missing_in = "" if near else service.namespace
    return replace(cause, missing_in=missing_in, products=(service.reference,))


def _no_such_pod(cluster: Cluster, fault: NoSuchPod, waiter: Object) -> Diagnosis:
    sentence = f"the service {cluster.called(fault.service)} has no pod {fault.pod}"
    if fault.owner:
        sentence = f"there is no pod {fault.pod}, because {has_only_replicas(cluster, fault.owner)}"
    command = cluster.command(fault.service.namespace, "get statefulsets,services")
    advice = Edit("then correct the name", waiter)
    return Diagnosis(CauseKind.MISSING, sentence, (waiter.reference,), command, advice)


def has_only_replicas(cluster: Cluster, workload: Workload) -> str:
    """Return a clause such as "db has only 2 replicas"."""
    return f"{cluster.called(workload)} has only {counted(workload.replicas, 'replica')}"


def _other_service_name(cluster: Cluster, fault: OtherServiceName, waiter: Object) -> Diagnosis:
    service, owner = fault.service, fault.owner
    name = owner.spec.service_name
    shown = name
    if not name:
        shown = "empty"
    sentence = (
        f"the pods of {cluster.called(owner)} have no DNS names under the service {service.name}, "
        f"because the StatefulSet's serviceName is {shown}"
    )
    advice = Edit(
        f"then set serviceName: {service.name}", owner, " (delete and recreate it and its pods)"
    )
    if (service.namespace, name) in cluster.stack.services:
        advice = Edit(f"then write {fault.pod}.{name}", waiter)
    command = cluster.command(service.namespace, "get statefulsets,services")
    return Diagnosis(CauseKind.MISSING, sentence, (waiter.reference,), command, advice)


def _old_subdomain(cluster: Cluster, fault: OldSubdomain) -> Diagnosis:
    subdomain = fault.pod.pod.subdomain
    has = f"the subdomain {subdomain}" if subdomain else "no subdomain"
    state = f"still has {has}, although its serviceName is now {fault.service.name}"
    return outdated(cluster, fault.pod, state, "name")


def outdated(cluster: Cluster, pod: Pod, state: str, what: str) -> Diagnosis:
    """Return the cause that only the replacement of a pod gets the new `what` of its workload."""
    delete = cluster.command(pod.namespace, f"delete pod {pod.name}")
    advice = f"then run {delete} so that its replacement gets the new {what}"
    sentence = f"{cluster.called(pod)} {state}"
    return cluster.blame(CauseKind.OUTDATED, pod, sentence, advice, f"describe pod {pod.name}")
