"""Explain that a connection arrives at the wrong port. `waiter` is the object that names it."""

import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, replace

from service_precheck.core.text import listed
from service_precheck.stack.model.objects.base import Object
from service_precheck.stack.model.objects.networking import Service
from service_precheck.stack.model.objects.pods import Pod
from service_precheck.stack.model.routing.faults import UndeclaredPort, UnknownPortName
from service_precheck.stack.model.routing.ports import (
    dead_end,
    declared_ports,
    may_be_further_port,
    target_port,
)
from service_precheck.stack.model.routing.selectors import pods_behind
from service_precheck.stack.why.answer.cause_kinds import CauseKind
from service_precheck.stack.why.answer.outlook import Reason
from service_precheck.stack.why.answer.steps import Diagnosis, Edit
from service_precheck.stack.why.answer.words import first_few
from service_precheck.stack.why.fetching.cluster import Cluster
from service_precheck.stack.why.fetching.containers import container_at
from service_precheck.stack.why.pods.explainer import ASK_AGAIN


def no_port(cluster: Cluster, service: Service, port: int | str, waiter: Object) -> Diagnosis:
    """Return the cause that a Service lacks the port with this number or name."""
    ports = _listed_ports({entry.port: entry.name for entry in service.spec.ports})
    sentence = f"the service {cluster.called(service)} has no port {port}, only {ports}"
    command = cluster.command(service.namespace, f"get service {service.name}")
    advice = Edit("then correct the port", waiter)
    return Diagnosis(CauseKind.PORT, sentence, (waiter.reference,), command, advice)


def wrong_port(
    cluster: Cluster, fault: UnknownPortName | UndeclaredPort, waiter: Object
) -> Diagnosis:
    """Return the cause that a port of a Service leads to a port that its pods do not have."""
    service = fault.service
    name = cluster.called(service)
    ports = _listed_ports(fault.declared)
    command = cluster.command(service.namespace, f"describe service {service.name}")
    if service.is_headless:
        problem = f"have no port {fault.port}, only {ports}"
        sentence = f"the pods of the headless service {name} {problem}"
        edit = Edit("then correct the port", waiter)
        return Diagnosis(
            CauseKind.PORT, sentence, (waiter.reference,), command, edit, reason=Reason.WRONG_ROUTE
        )
    target = fault.name if isinstance(fault, UnknownPortName) else fault.target
    sentence = f"the service {name} has the targetPort {target}, but its pods have {ports}"
    advice = "then correct targetPort"
    return Diagnosis(
        CauseKind.PORT, sentence, (service.reference,), command, advice, reason=Reason.WRONG_ROUTE
    )


def dead_end_cause(cluster: Cluster, service: Service) -> Diagnosis | None:
    """Return a diagnosis if all ports of a Service most likely lead nowhere."""
    suspicion = dead_end(service, cluster.stack)
    if suspicion is None or may_be_further_port(suspicion, cluster.stack):
        return None
    advice = f"then correct targetPort; if the pods do listen on {suspicion.target}, declare it"
    return replace(wrong_port(cluster, suspicion, service), advice=advice)


@dataclass(frozen=True)
class StrayPods:
    """A Service selects pods that lack a port which the pods of its other workloads have.

    is_harmful: False if they may have it all the same, if they have another of its ports, or if
        it is a name. Kubernetes sends no traffic to a pod that lacks the name.
    """

    cause: Diagnosis
    names: str
    is_harmful: bool


def stray_pods(cluster: Cluster, service: Service) -> Iterator[StrayPods]:
    """Yield the ready pods of each workload that lacks a port of a Service."""
    pods = pods_behind(service, cluster.stack)
    workloads = dict.fromkeys(map(cluster.stack.owner, pods))
    if len(workloads) < 2 or not service.has_cluster_ip:
        return
    targets = [target_port(service, port) for port in service.ports]
    for workload in workloads:
        own = [pod for pod in pods if cluster.stack.owner(pod) == workload]
        ready = [pod.name for pod in own if pod.ready_since]
        for target in targets:
            serving = [pod for pod in pods if _has_port(pod, target)]
            if ready and serving and set(own).isdisjoint(serving):
                is_harmful = (
                    isinstance(target, int)
                    and not any(_has_port(own[0], other) for other in targets)
                    and not _may_listen(own[0], target, serving)
                )
                cause = _too_wide(cluster, service, workload, target)
                yield StrayPods(cause, first_few(ready), is_harmful)
                break


def _has_port(pod: Pod, port: int | str) -> bool:
    ports = declared_ports([pod])
    return port in ports or port in ports.values()


def _may_listen(pod: Pod, port: int, serving: list[Pod]) -> bool:
    """Return True if a pod runs the program of a server, or if its command has the port."""
    servers = (item for item in serving[0].pod.containers if item.ports)
    programs = [(item.image_name, item.words, item.env) for item in servers]
    for container in pod.containers:
        # After a host name, the port belongs to another pod.
        has_port = re.search(rf"(?<![a-z]:)\b{port}\b", " ".join(container.words))
        if has_port or (container.image_name, container.words, container.env) in programs:
            return True
    return False


def _too_wide(cluster: Cluster, service: Service, workload: Object, port: int | str) -> Diagnosis:
    sentence = (
        f"the service {cluster.called(service)} also selects the pods of {workload.name}, "
        f"which have no port {port}"
    )
    advice = f"then add a label to the selector; if these pods do listen on {port}, declare it"
    return cluster.blame(CauseKind.SELECTOR, service, sentence, advice, "get pods --show-labels")


def _listed_ports(ports: Mapping[int, str]) -> str:
    if not ports:
        return "no named ports"
    return listed(f"{port} ({name})" if name else port for port, name in ports.items())


def not_listening(cluster: Cluster, pod: Pod, port: int | None = None) -> Diagnosis:
    """Return the cause that a pod is ready, but refuses connections to `port`, if known."""
    workload = cluster.stack.owner(pod)
    where = f"its port {port}" if port else "its port"
    sentence = f"{cluster.called(workload)} runs, but refuses connections to {where}"
    advice = [f"check that it listens on {where}, and on 0.0.0.0 rather than 127.0.0.1"]
    if port and not declared_ports([pod]):
        # Only the Service claims that the pod has this port.
        advice.append("if it uses another port, correct the targetPort of its Service")
    if has_readiness_probe(pod):
        advice.append(ASK_AGAIN)
    else:
        advice.append("if it is only slow, give it a readiness probe")
    command = cluster.logs_command(container_at(pod, port))
    return Diagnosis(CauseKind.PORT, sentence, (workload.reference,), command, "; ".join(advice))


def has_readiness_probe(pod: Pod) -> bool:
    """Return True if one of a pod's main containers has a readiness probe."""
    return any(container.readiness_probe for container in pod.pod.containers)
