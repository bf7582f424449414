"""Explain a wait for a host that does not lead to any pods that the search can see."""

import shlex
from dataclasses import replace

from service_precheck.net.addresses import is_address
from service_precheck.stack.model.names.hosts import Place, namespace_in, set_of
from service_precheck.stack.model.objects.networking import Service
from service_precheck.stack.model.routing.faults import LacksSvc, NoService
from service_precheck.stack.model.routing.lookups import host_alias
from service_precheck.stack.model.routing.route import Destination
from service_precheck.stack.why.answer.cause_kinds import CauseKind
from service_precheck.stack.why.answer.steps import Diagnosis, Edit
from service_precheck.stack.why.fetching.cluster import Cluster
from service_precheck.stack.why.fetching.destinations import Unreadable, service_in
from service_precheck.stack.why.traffic.missing import no_service

from .causes import has_resolved, meaning
from .waiter import FailedAttempt, LiveWaiter


def explain_outside(
    waiter: LiveWaiter, attempt: FailedAttempt, destination: Destination | Unreadable
) -> Diagnosis:
    """Return where the host is, or the error in a name that is meant for the cluster."""
    cluster, host = waiter.cluster, attempt.target.host
    if alias := host_alias(waiter.pod, host, cluster.stack):
        return _elsewhere(waiter, attempt, f"which hostAliases maps to {alias.address}")
    if service := service_in(destination):
        return _external_service(cluster, attempt, service)
    if isinstance(destination, Unreadable):
        return _unreadable(cluster, attempt, destination.place)
    if isinstance(destination, NoService):
        return _elsewhere(waiter, attempt, "outside the cluster")
    if error := _wrong_name(waiter, attempt, destination):
        return replace(error, sentence=f"{_symptom(attempt)}, and {error.sentence}")
    namespace = namespace_in(host)
    if namespace and not cluster.requests.can_read(namespace):
        return _elsewhere(waiter, attempt, "outside this namespace")
    return _elsewhere(waiter, attempt, "outside the cluster")


def _symptom(attempt: FailedAttempt) -> str:
    return f"{attempt.target.where()} {meaning(attempt.cause)}"


def _elsewhere(waiter: LiveWaiter, attempt: FailedAttempt, where: str) -> Diagnosis:
    name = attempt.target.where()
    command = f"precheck check {shlex.quote(name)}"
    if attempt.cause:
        command = f"precheck help {attempt.cause} --in pod"
    return waiter.blame(CauseKind.OUTSIDE, f"{name}, {where}, {meaning(attempt.cause)}", command)


def _external_service(cluster: Cluster, attempt: FailedAttempt, service: Service) -> Diagnosis:
    other_name = service.external_name
    command = cluster.command(service.namespace, f"describe service {service.name}")
    if is_address(other_name.removesuffix(".")) and not has_resolved(attempt.cause):
        problem = f"must be a DNS name, but is the IP address {other_name}"
        sentence = f"the externalName of the service {cluster.called(service)} {problem}"
        advice = "then write a DNS name, or use a Service with an EndpointSlice"
        return Diagnosis(CauseKind.LOOKUP, sentence, (service.reference,), command, advice)
    what = f"an alias for {other_name}" if other_name else "a service without a selector"
    sentence = f"{attempt.target.where()}, {what}, {meaning(attempt.cause)}"
    return Diagnosis(CauseKind.OUTSIDE, sentence, (service.reference,), command)


def _unreadable(cluster: Cluster, attempt: FailedAttempt, place: Place) -> Diagnosis:
    reason = "kubectl could not read its namespace"
    if cluster.requests.is_forbidden(place.namespace):
        reason = "you are not allowed to read its namespace"
    sentence = f"{_symptom(attempt)}, and {reason}"
    command = cluster.command(place.namespace, f"precheck why service/{place.service}")
    return Diagnosis(
        CauseKind.OUTSIDE, sentence, (), command, "ask somebody with access to run this"
    )


def _wrong_name(
    waiter: LiveWaiter, attempt: FailedAttempt, destination: Destination
) -> Diagnosis | None:
    """Return what is wrong if a host that does not resolve is meant to be in the cluster."""
    if has_resolved(attempt.cause):
        return None
    if isinstance(destination, LacksSvc):
        command = waiter.cluster.command(destination.place.namespace, "get services")
        advice = Edit(f"then write {destination.place.host}", waiter.workload)
        return waiter.blame(CauseKind.MISSING, "the name lacks .svc", command, advice)
    place = _guessed_place(waiter, attempt.target.host)
    if place is None:
        return None
    return no_service(waiter.cluster, place, waiter.workload)


def _guessed_place(waiter: LiveWaiter, host: str) -> Place | None:
    """Return the place for `db-0.db`, `db.shop` or `db-0.db.shop`, although nothing is there."""
    if not namespace_in(host):
        return None
    can_read = waiter.cluster.requests.can_read
    match host.split("."):
        case [pod, service] if set_of(pod):
            return Place(service, waiter.pod.namespace, pod)
        case [service, namespace] if can_read(namespace):
            return Place(service, namespace)
        case [pod, service, namespace] if set_of(pod) and can_read(namespace):
            return Place(service, namespace, pod)
        case _:
            return None
