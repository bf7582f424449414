"""Find out what keeps a Service from being used, from the objects of the cluster alone.

`waiter` is always the workload that waits for the Service.
"""

from __future__ import annotations

import re
from dataclasses import replace
from functools import cache

from service_precheck.core.errors import similar
from service_precheck.kubernetes.objects import Json, number, part, parts, text
from service_precheck.stack.model.containers import command as command_of
from service_precheck.stack.model.names import Place, place_of
from service_precheck.stack.model.objects import Service, Workload, as_selector
from service_precheck.stack.model.waits import containers

from .answer import (
    Advice,
    Diagnosis,
    Edit,
    Kind,
    Subject,
    create_again,
    listed,
    named,
)
from .cluster import Cluster
from .pods import Pod

# Each round of the search asks again, and comparing names is slow.
_cached_similar = cache(similar)
# In place of a port: the waiter needs only the name of a Service, or any port of it.
NAME, ANY_PORT = 0, -1


def blockers(
    cluster: Cluster, place: Place, port: int, waiter: Workload
) -> list[Subject | Diagnosis]:
    """Return what keeps a Service, or one pod of it, from being used.

    Removing one of these is enough.
    """
    service = cluster.service(place)
    if service is None:
        return [no_service(cluster, place, waiter)]
    if port > 0 and service.has_cluster_ip and port not in service.ports:
        return [_no_port(cluster, service, port, waiter)]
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


def target_port(service: Service, port: int) -> int | str:
    """Return the number or the name of the pods' port behind a port of a Service."""
    for declared in parts(service.manifest, "spec", "ports"):
        if number(declared, "port") == port and not service.is_headless:
            return text(declared, "targetPort") or number(declared, "targetPort", default=port)
    return port


def no_object(
    cluster: Cluster, kind: str, namespace: str, name: str, waiter: Workload
) -> Diagnosis:
    """Return the cause that a Service, a workload or a claim does not exist.

    `kind` is in lower case.
    """
    sentence = f"there is no {kind} {cluster.called(named(kind, namespace, name))}"
    advice = _edit_name(cluster, waiter, name, "then create it, or correct the name")
    if near := similar_names(cluster, kind, namespace, name):
        sentence += f", but there is {near}"
        advice = _edit_name(cluster, waiter, name, "then correct the name")
    elif kind == "job" and (time := cluster.completed(namespace, name)):
        job = cluster.called(named(kind, namespace, name))
        sentence = f"the job {job} succeeded {cluster.since(time)} ago, but no longer exists"
        advice = Edit(
            "then remove the wait", waiter, ", or run the job again without ttlSecondsAfterFinished"
        )
    elif kind == "job":
        advice = "then create it; if it has run already, remove its ttlSecondsAfterFinished"
    return Diagnosis(
        Kind.MISSING,
        sentence,
        (waiter,),
        cluster.command(namespace, f"get {kind}s"),
        advice,
        missing_in=namespace,
    )


def similar_names(cluster: Cluster, kind: str, namespace: str, name: str) -> str:
    """Return the names that a misspelt name probably means, joined by "or"; or ""."""
    others = (
        resource
        for resource in (*cluster.stack.objects, *cluster.pods)
        if resource.namespace == namespace
    )
    names = tuple(other.name for other in others if other.kind.lower() == kind)
    return " or ".join(_cached_similar(name, names))


def no_service(cluster: Cluster, place: Place, waiter: Workload) -> Diagnosis:
    """Return the cause that the Service of a place does not exist."""
    name, namespace = place.service, place.namespace
    cause = no_object(cluster, "service", namespace, name, waiter)
    for candidate in cluster.stack.workloads:
        governing = text(candidate.manifest, "spec", "serviceName")
        if candidate.namespace == namespace and governing and name in candidate.pods:
            advice = _edit_name(cluster, waiter, name, f"then write {name}.{governing}")
            return replace(
                cause, sentence=f"{name} is a pod, not a service", advice=advice, missing_in=""
            )
    if similar_names(cluster, "service", namespace, name):
        return cause
    for candidate in cluster.stack.workloads:
        if (candidate.namespace, candidate.name) == (namespace, name) and candidate != waiter:
            sentence, advice = (
                f"{cause.sentence}, only {candidate}",
                f"then create a Service for {candidate}",
            )
            objects = (named("Service", namespace, name),)
            return replace(cause, sentence=sentence, objects=objects, advice=advice)
    known = (*cluster.stack.objects, *cluster.pods)
    if not any(candidate.namespace == namespace for candidate in known):
        sentence = f"{cause.sentence}, which has no workloads or does not exist"
        cause = replace(cause, sentence=sentence, command=cluster.command("", "get namespaces"))
    found = cluster.requests.get(
        "services", "", "--all-namespaces", f"--field-selector=metadata.name={name}"
    )
    if not 0 < len(found) <= 3:
        return cause
    others = [text(candidate, "metadata", "namespace") for candidate in found]
    hosts = listed((f"{name}.{other}.svc" for other in others), "or")
    return replace(
        cause, advice=_edit_name(cluster, waiter, name, f"then create it, or write {hosts}")
    )


def _edit_name(cluster: Cluster, waiter: Workload, name: str, action: str) -> Advice:
    """Return advice to correct a name in a workload, a ConfigMap or a Secret."""
    specs = [waiter_spec for waiter_spec, _ in containers(waiter)]
    words = [word for spec in specs for word in command_of(spec)]
    words += [text(variable, "value") for spec in specs for variable in parts(spec, "env")]
    sources = variable_sources(specs, ("configMap", "secret"))
    if not sources or name in re.findall(r"[\w-]+", " ".join(words)):
        return Edit(action, waiter)
    where = f"where {waiter} gets this name, probably in {listed(sources, 'or')}"
    return f"{action} {where}{restart_advice(cluster, [waiter])}"


def variable_sources(specs: list[Json], kinds: tuple[str, ...]) -> list[str]:
    """Return the objects that containers get variables from.

    `kinds` contains "configMap", "secret" or both.
    """
    references = [source for spec in specs for source in parts(spec, "envFrom")]
    references += [part(variable, "valueFrom") for spec in specs for variable in parts(spec, "env")]
    sources = (
        f"{kind.lower()}/{found}"
        for kind in kinds
        for reference in references
        if (
            found := text(reference, f"{kind}Ref", "name")
            or text(reference, f"{kind}KeyRef", "name")
        )
    )
    return list(dict.fromkeys(sources))


def restart_advice(cluster: Cluster, users: list[Workload]) -> str:
    """Return the end of advice to change a source of the variables of `users`, or ""."""
    ways = [
        cluster.command(user.namespace, f"rollout restart {user}")
        if user.kind in ("DaemonSet", "Deployment", "StatefulSet")
        else f"recreate {user}"
        for user in dict.fromkeys(users)
    ]
    if not ways:
        return ""
    return f"; variables keep their old values until the pods restart: {listed(ways, 'or')}"


def broken_alias(cluster: Cluster, service: Service) -> Diagnosis | None:
    """Return the cause if a Service is another name for a Service that does not exist."""
    host = service.external_name
    place = place_of(host, service.namespace, cluster.stack) if ".svc" in host else None
    if place is None or not cluster.requests.can_read(place.namespace) or cluster.service(place):
        return None
    sentence = (
        f"the service {cluster.called(service)} is another name for {host}, which does not exist"
    )
    advice = Edit("then create it, or correct externalName", service)
    if near := similar_names(cluster, "service", place.namespace, place.service):
        sentence += f" (but there is {near})"
        advice = Edit("then correct externalName", service)
    command = cluster.command(place.namespace, "get services")
    if not any(service.namespace == place.namespace for service in cluster.stack.services.values()):
        # That list would be empty, and the Service may have moved.
        command = cluster.command("", "get services -A")
    return Diagnosis(
        Kind.MISSING, sentence, (service,), command, advice, missing_in=place.namespace
    )


def _no_port(cluster: Cluster, service: Service, port: int, waiter: Workload) -> Diagnosis:
    ports = listed(service.ports)
    sentence = f"the service {cluster.called(service)} has no port {port}, only {ports}"
    command = cluster.command(service.namespace, f"get service {service.name}")
    return Diagnosis(Kind.PORT, sentence, (waiter,), command, Edit("then correct the port", waiter))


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
    ports = cluster.selected(service)[0].ports()
    command = cluster.command(service.namespace, f"describe service {service.name}")
    if service.is_headless:
        sentence = (
            f"the pods of the headless service {name} have no port {port}, only {listed(ports)}"
        )
        return Diagnosis(
            Kind.PORT, sentence, (waiter,), command, Edit("then correct the port", waiter)
        )
    own = [
        f"{declared} ({ports[declared] or 'no name'})" if isinstance(goal, str) else declared
        for declared in ports
    ]
    sentence = f"the service {name} has the targetPort {goal}, but its pods have "
    sentence += listed(own) if own else "no named ports"
    return Diagnosis(Kind.PORT, sentence, (service,), command, "then correct targetPort")


def _wrong_pod(cluster: Cluster, service: Service, pod: str, waiter: Workload) -> Diagnosis | None:
    """Return the cause if a pod can never have its name under a Service."""
    workloads = cluster.behind(service)
    sets = {candidate.name: candidate for candidate in workloads if candidate.kind == "StatefulSet"}
    owner = sets.get(pod.rpartition("-")[0])
    advice = Edit("then correct the name", waiter)
    if owner is None:
        if cluster.selected(service, pod) or any(
            pod == text(candidate.pod, "hostname") for candidate in workloads
        ):
            return None
        sentence = f"the service {cluster.called(service)} has no pod {pod}"
    elif (name := text(owner.manifest, "spec", "serviceName")) != service.name:
        sentence = (
            f"the pods of {cluster.called(owner)} have no names under the service {service.name}"
        )
        advice = Edit(
            f"then set serviceName: {service.name}", owner, create_again("it and its pods")
        )
        if (service.namespace, name) in cluster.stack.services:
            advice = Edit(f"then write {pod}.{name}", waiter)
        sentence += f", because its serviceName is {name or 'empty'}"
    elif owner.pods and pod not in owner.pods and not owner.is_off:
        count = f"{owner.replicas} replica{'s' * (owner.replicas != 1)}"
        sentence = f"there is no pod {pod}, because {cluster.called(owner)} has only {count}"
    else:
        return _old_subdomain(cluster, service, pod)
    command = cluster.command(service.namespace, "get statefulsets,services")
    return Diagnosis(Kind.MISSING, sentence, (waiter,), command, advice)


def _old_subdomain(cluster: Cluster, service: Service, name: str) -> Diagnosis | None:
    """Return a diagnosis if a pod has outlived a StatefulSet with another serviceName."""
    for pod in cluster.selected(service, name):
        if (old := text(pod.pod, "subdomain")) != service.name:
            has = f"the subdomain {old}" if old else "no subdomain"
            sentence = (
                f"{cluster.called(pod)} still has {has}, although its serviceName is now "
                f"{service.name}"
            )
            return outdated(cluster, pod, sentence, "name")
    return None


def kept_old(cluster: Cluster, pods: list[Pod]) -> Diagnosis | None:
    """Return a diagnosis if an update strategy keeps all these pods on an old template."""
    owner = cluster.subject(pods[0]).workload
    newest = text(owner.manifest, "status", "updateRevision")
    strategy = part(owner.manifest, "spec", "updateStrategy")
    if text(strategy, "type") == "OnDelete":
        kept, setting = owner.pods, "the update strategy OnDelete"
        names = " ".join(sorted(pod.name for pod in pods))
        remedy = f"run {cluster.command(owner.namespace, f'delete pod {names}')}"
    else:
        partition = number(strategy, "rollingUpdate", "partition")
        kept, setting = owner.pods[:partition], f"partition: {partition}"
        remedy = f"lower the partition in {owner}"
    if not newest or any(pod.name not in kept or pod.revision == newest for pod in pods):
        return None
    who = f"{pods[0].name} runs" if len(pods) == 1 else f"{len(pods)} pods run"
    sentence = (
        f"{who} an old revision, because the StatefulSet {cluster.called(owner)} has {setting}"
    )
    command = cluster.command(owner.namespace, "get pods -L controller-revision-hash")
    advice: Advice = (
        f"if the client needs the revision {newest}, {remedy}; otherwise check its request"
    )
    return Diagnosis(Kind.OUTDATED, sentence, (owner,), command, advice)


def outdated(cluster: Cluster, pod: Pod, sentence: str, what: str) -> Diagnosis:
    """Return the cause that only a replacement of a pod gets the new `what` of its StatefulSet."""
    command = cluster.command(pod.namespace, f"describe pod {pod.name}")
    delete = cluster.command(pod.namespace, f"delete pod {pod.name}")
    advice = f"then run {delete} so that its replacement gets the new {what}"
    return Diagnosis(Kind.OUTDATED, sentence, (pod,), command, advice)
