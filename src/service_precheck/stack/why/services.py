"""Find out what keeps a Service from being used, from the objects of the cluster alone.

`waiter` is always the workload that waits for the Service.
"""

from collections.abc import Mapping
from dataclasses import replace
from functools import cache

from service_precheck.core.errors import similar
from service_precheck.kubernetes.objects import number, parts, text
from service_precheck.stack.model.names import Place, place_of
from service_precheck.stack.model.objects import Service, Workload, as_selector
from service_precheck.stack.model.servers import service_port

from .answer import Blockers, Diagnosis, Edit, Kind, Subject, listed, named
from .cluster import Cluster
from .pods import Pod
from .settings import edit_name

# Each round of the search asks again, and comparing names is slow.
_cached_similar = cache(similar)
# In place of a port: the waiter needs only the name of a Service, or any port of it.
NAME, ANY_PORT = 0, -1


def blockers(cluster: Cluster, place: Place, port: int, waiter: Workload) -> Blockers:
    """Return what keeps a Service, or one pod of it, from being used. Removing one is enough."""
    service = cluster.service(place)
    if service is None:
        return [no_service(cluster, place, waiter)]
    if port > 0 and service.has_cluster_ip and port not in service.ports:
        return [no_port(cluster, service, port, waiter)]
    if service.is_external or (port == NAME and not service.is_headless):
        return []
    workloads = cluster.behind(service)
    if not workloads:
        return [_no_pods(cluster, service)]
    pods = cluster.selected(service, place.pod)
    if place.pod and (cause := _wrong_pod(cluster, service, place.pod, waiter)):
        return [cause]
    if any(pod.is_ready(cluster.now) for pod in pods):
        goal = target_port(service, port)
        exists = isinstance(goal, int) or any(goal in pod.ports().values() for pod in pods)
        return [] if exists else [wrong_port(cluster, service, port, waiter)]
    if service.publishes_early and any(_is_published(pod, port) for pod in pods):
        return []
    if owner := next((candidate for candidate in workloads if place.pod in candidate.pods), None):
        return [Subject(owner, place.pod if owner.kind == "StatefulSet" else "")]
    return [subject for candidate in workloads for subject in cluster.subjects(candidate)]


def _is_published(pod: Pod, port: int) -> bool:
    """Return True if an unready pod is enough for a Service that publishes such pods."""
    if port == NAME:
        return bool(text(pod.manifest, "status", "podIP"))
    return port != ANY_PORT and any(container.running_since for container in pod.main)


def target_port(service: Service, port: int | None) -> object:
    """Return the number or the name of the pods' port behind a port of a Service."""
    return port if service.is_headless else service_port(service, port).get("targetPort", port)


def ports_of(service: Service) -> dict[int, str]:
    """Return the ports of a Service, with their names."""
    declared = parts(service.manifest, "spec", "ports")
    return {number(port, "port"): text(port, "name") for port in declared}


def no_object(
    cluster: Cluster, kind: str, namespace: str, name: str, waiter: Workload
) -> Diagnosis:
    """Return the cause that a Service, a workload or a claim is missing. `kind` is lower case."""
    called = cluster.called(named(kind, namespace, name))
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
    return Diagnosis(Kind.MISSING, sentence, (waiter,), command, advice, missing_in=namespace)


def _similar_names(cluster: Cluster, kind: str, namespace: str, name: str) -> str:
    """Return the names that a misspelt name probably means, joined by "or"; or ""."""
    near = (item for item in (*cluster.stack.objects, *cluster.pods) if item.namespace == namespace)
    names = tuple(other.name for other in near if other.kind.lower() == kind)
    return " or ".join(_cached_similar(name, names))


def no_service(cluster: Cluster, place: Place, waiter: Workload) -> Diagnosis:
    """Return the cause that the Service of a place does not exist."""
    name, namespace = place.service, place.namespace
    cause = no_object(cluster, "service", namespace, name, waiter)
    workloads = [item for item in cluster.stack.workloads if item.namespace == namespace]
    for owner in workloads:
        if name in owner.pods and (governing := text(owner.manifest, "spec", "serviceName")):
            sentence = f"{name} is a pod, not a service"
            advice = edit_name(cluster, waiter, name, f"then write {name}.{governing}")
            return replace(cause, sentence=sentence, advice=advice, missing_in="")
    if _similar_names(cluster, "service", namespace, name):
        return cause
    if meant := next((item for item in workloads if item.name == name and item != waiter), None):
        sentence, remedy = f"{cause.sentence}, only {meant}", f"then create a Service for {meant}"
        objects = (named("Service", namespace, name),)
        return replace(cause, sentence=sentence, objects=objects, advice=remedy)
    everywhere = "--all-namespaces", f"--field-selector=metadata.name={name}"
    found = cluster.requests.get("services", "", *everywhere)
    if not 0 < len(found) <= 3:
        return cause
    hosts = listed((f"{name}.{text(item, 'metadata', 'namespace')}.svc" for item in found), "or")
    action = f"then create it, or write {hosts}"
    return replace(cause, advice=edit_name(cluster, waiter, name, action))


def broken_alias(cluster: Cluster, service: Service) -> Diagnosis | None:
    """Return the cause if a Service is another name for a Service that does not exist."""
    host = service.external_name
    place = place_of(host, service.namespace, cluster.stack) if ".svc" in host else None
    if place is None or not cluster.requests.can_read(place.namespace) or cluster.service(place):
        return None
    problem = f"is another name for {host}, which does not exist"
    sentence = f"the service {cluster.called(service)} {problem}"
    advice = Edit("then create it, or correct externalName", service)
    command, namespace = cluster.command("", "get services -A"), place.namespace
    return Diagnosis(Kind.MISSING, sentence, (service,), command, advice, missing_in=namespace)


def no_port(cluster: Cluster, service: Service, port: int | str, waiter: Workload) -> Diagnosis:
    """Return the cause that a Service lacks the port with this number or name."""
    ports = _listed_ports(ports_of(service))
    sentence = f"the service {cluster.called(service)} has no port {port}, only {ports or 'a name'}"
    command = cluster.command(service.namespace, f"get service {service.name}")
    return Diagnosis(Kind.PORT, sentence, (waiter,), command, Edit("then correct the port", waiter))


def _listed_ports(ports: Mapping[int, str]) -> str:
    return listed(f"{port} ({name})" if name else port for port, name in ports.items())


def _no_pods(cluster: Cluster, service: Service) -> Diagnosis:
    selector = as_selector(service.selector)
    sentence = f"the selector {selector} of the service {cluster.called(service)} matches no pod"
    advice = "then create the workload, or correct the selector"
    if near := cluster.meant_by(service):
        sentence += f" (the pods of {near.name} have {near.labels_for(service)})"
        advice = "then correct the selector"
    command = cluster.command(service.namespace, "get pods --show-labels")
    missing_in = "" if near else service.namespace
    return Diagnosis(Kind.SELECTOR, sentence, (service,), command, advice, missing_in=missing_in)


def wrong_port(cluster: Cluster, service: Service, port: int, waiter: Workload) -> Diagnosis:
    """Return the cause that a port of a Service leads to a port that its pods do not have."""
    name, goal = cluster.called(service), target_port(service, port)
    ports = _listed_ports(cluster.selected(service)[0].ports()) or "no named ports"
    command = cluster.command(service.namespace, f"describe service {service.name}")
    if service.is_headless:
        sentence = f"the pods of the headless service {name} have no port {port}, only {ports}"
        advice = Edit("then correct the port", waiter)
        return Diagnosis(Kind.PORT, sentence, (waiter,), command, advice)
    sentence = f"the service {name} has the targetPort {goal}, but its pods have {ports}"
    return Diagnosis(Kind.PORT, sentence, (service,), command, "then correct targetPort")


def _wrong_pod(cluster: Cluster, service: Service, pod: str, waiter: Workload) -> Diagnosis | None:
    """Return the cause if a pod can never have its name under a Service."""
    workloads = cluster.behind(service)
    sets = {candidate.name: candidate for candidate in workloads if candidate.kind == "StatefulSet"}
    owner = sets.get(pod.rpartition("-")[0])
    advice = Edit("then correct the name", waiter)
    if owner is None:
        hostnames = (text(candidate.pod, "hostname") for candidate in workloads)
        if cluster.selected(service, pod) or pod in hostnames:
            return None
        sentence = f"the service {cluster.called(service)} has no pod {pod}"
    elif (name := text(owner.manifest, "spec", "serviceName")) != service.name:
        sentence = (
            f"the pods of {cluster.called(owner)} have no names under the service {service.name}, "
            f"because its serviceName is {name or 'empty'}"
        )
        action = f"then set serviceName: {service.name}"
        advice = Edit(action, owner, " (create it and its pods again)")
        if (service.namespace, name) in cluster.stack.services:
            advice = Edit(f"then write {pod}.{name}", waiter)
    elif owner.pods and pod not in owner.pods and not owner.is_off:
        count = f"{owner.replicas} replica{'s' * (owner.replicas != 1)}"
        sentence = f"there is no pod {pod}, because {cluster.called(owner)} has only {count}"
    else:
        for old in cluster.selected(service, pod):
            # A StatefulSet with a new serviceName adopts the old pods, which keep their names.
            if (subdomain := text(old.pod, "subdomain")) != name:
                has = f"the subdomain {subdomain}" if subdomain else "no subdomain"
                state = f"still has {has}, although its serviceName is now {name}"
                return outdated(cluster, old, state, "name")
        return None
    command = cluster.command(service.namespace, "get statefulsets,services")
    return Diagnosis(Kind.MISSING, sentence, (waiter,), command, advice)


def outdated(cluster: Cluster, pod: Pod, state: str, what: str) -> Diagnosis:
    """Return the cause that only the replacement of a pod gets the new `what` of its workload."""
    command = cluster.command(pod.namespace, f"describe pod {pod.name}")
    delete = cluster.command(pod.namespace, f"delete pod {pod.name}")
    advice = f"then run {delete} so that its replacement gets the new {what}"
    return Diagnosis(Kind.OUTDATED, f"{cluster.called(pod)} {state}", (pod,), command, advice)
