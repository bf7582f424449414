"""Follow the waits from the workloads in question to their causes."""

from collections import Counter
from collections.abc import Callable
from dataclasses import replace

from service_precheck.stack.model.api.meta import Reference
from service_precheck.stack.model.objects.base import Object
from service_precheck.stack.model.objects.networking import Ingress, Service
from service_precheck.stack.model.objects.pods import Pod
from service_precheck.stack.model.objects.releases import Release
from service_precheck.stack.model.objects.workloads import Workload
from service_precheck.stack.why.answer.answer import Answer, Explanation
from service_precheck.stack.why.answer.steps import Diagnosis, Named, Step, Subject, is_job
from service_precheck.stack.why.answer.troubles import Trouble
from service_precheck.stack.why.answer.words import times
from service_precheck.stack.why.producers import operators
from service_precheck.stack.why.producers.flux import Flux
from service_precheck.stack.why.reading.cluster import Cluster
from service_precheck.stack.why.reading.containers import STABLE_SECONDS, containers_of
from service_precheck.stack.why.reading.requests import only
from service_precheck.stack.why.traffic import entrances
from service_precheck.stack.why.waits import calls

from .blind_spots import blind_spots
from .explanations import explanations_in
from .question import Topic, active, asked, empty_namespace
from .workloads import workload_steps

# The note about other causes names at most this many.
MAX_OTHERS = 3
# The singular, the plural and the examined aspects of each kind of object.
_CHECKS = {
    Workload: ("workload", "workloads", "status, restarts"),
    Service: ("service", "services", "selector"),
    Ingress: ("ingress", "ingresses", "backends"),
    Release: ("Flux release", "Flux releases", "status, source"),
    Object: ("custom resource", "custom resources", "status"),
}


def why(cluster: Cluster, question: str) -> Answer:
    """Explain `KIND/NAME`, `NAME`, or the whole namespace for "". Raises OperatorError."""
    found = asked(cluster, question) if question else active(cluster)
    name = question.rpartition("/")[2]
    if question:
        explanations = _search(cluster, lambda flux: _first_steps(cluster, flux, found, name))
    elif not (explanations := _search_namespace(cluster)) and not found:
        namespace = empty_namespace(cluster)
        explanations = _search(cluster, lambda flux: flux.absent_steps(namespace))
    resources: list[Named] = [*found] if isinstance(found, list) else [found]
    examined = [resource for resource in resources if isinstance(resource, Object)]
    workloads = only(Workload, examined)
    appliers = [release for item in examined for release in cluster.releases.appliers(item)]
    down = resources if explanations else []
    if isinstance(found, list):
        down = [workload for workload in found if not cluster.is_up(workload, name)]
    if question and not down:
        causes = {explanation.cause for explanation in explanations}
        explanations += [
            other for other in _of_clients(cluster, found) if other.cause not in causes
        ]
    # If something is broken, leave out what is only slow.
    explanations = [
        explanation for explanation in explanations if explanation.cause.kind != Trouble.STARTING
    ] or explanations
    notes = list(cluster.requests.notes())
    # A workload may stay ready although it has lost a dependency.
    if question and (
        not explanations or any(_is_unexplained(explanation.cause) for explanation in explanations)
    ):
        notes = _other_causes(cluster, explanations) + notes
    examined += _fronts(cluster, workloads) if question else cluster.home_services
    examined += [] if question else [*cluster.ingresses, *Flux(cluster).of_namespace(cluster.home)]
    examined += appliers
    if not question or any(explanation.cause.missing_in for explanation in explanations):
        notes = _unplaced_causes(cluster, explanations) + notes
    unread = []
    if not explanations:
        ingresses = [resource for resource in examined if isinstance(resource, Ingress)]
        doubts = [*_recent_restarts(cluster, workloads), *entrances.notes(cluster, ingresses)]
        notes = doubts + _suspended(cluster, examined) + _unread_callees(cluster, examined) + notes
        unread = cluster.settled(lambda: blind_spots(cluster, found, examined))
    return Answer(
        namespace=cluster.home,
        name=name,
        resources=tuple(resources),
        down=tuple(down),
        ready_pods=tuple(_count_serving(cluster, item) for item in down),
        explanations=tuple(explanations),
        notes=tuple(notes),
        checked=_checked(examined),
        exists=not isinstance(found, Reference),
        blind_spots=tuple(unread),
    )


def _count_serving(cluster: Cluster, resource: Named) -> int:
    """Return the number of a server's ready pods, and 0 for any other object."""
    if not isinstance(resource, Workload) or is_job(resource):
        return 0
    return cluster.count_ready(resource)


def _checked_as(resource: Object) -> type[Object]:
    return next(kind for kind in type(resource).mro() if kind in _CHECKS)


def _checked(examined: list[Object]) -> tuple[str, ...]:
    """Return a phrase for each kind of object that the search has examined."""
    counts = Counter(map(_checked_as, set(examined)))
    return tuple(
        f"{counts[kind]} {singular if counts[kind] == 1 else plural} ({aspects})"
        for kind, (singular, plural, aspects) in _CHECKS.items()
        if counts[kind]
    )


def _recent_restarts(cluster: Cluster, workloads: list[Workload]) -> list[str]:
    """Return one sentence about the containers that have recovered only recently, if any."""
    sentences = [
        f"{pod.name} ({times(container.restarts)}, last {cluster.since(started)} ago)"
        for workload in workloads
        for pod in cluster.current_pods(workload)
        for container in containers_of(pod)
        if container.restarts
        and (started := container.running_since) > cluster.now - STABLE_SECONDS
    ]
    return _note("Restarted recently", sentences)


def _unread_callees(cluster: Cluster, examined: list[Object]) -> list[str]:
    """Return a sentence about the Services in unreadable namespaces that the workloads call."""
    workloads = [resource for resource in examined if isinstance(resource, Workload)]
    hosts = {host for workload in workloads for host in calls.unread_hosts(cluster, workload)}
    return _note("Not checked, because kubectl cannot read their namespaces", sorted(hosts))


def _is_unexplained(cause: Diagnosis) -> bool:
    """Return True for a failing probe or a crash that may only follow from another cause."""
    return cause.kind == Trouble.PROBE or (cause.kind == Trouble.CRASH and not cause.advice)


def _other_causes(cluster: Cluster, explanations: list[Explanation]) -> list[str]:
    """Return a sentence about any causes in the namespace that no known wait leads to."""
    explained = {workload for explanation in explanations for workload in explanation.resources}
    others = [
        explanation.cause
        for explanation in _search_namespace(cluster)
        if explanation.cause.kind != Trouble.STARTING
        and explained.isdisjoint(explanation.resources)
    ]
    sentences = [other.sentence for other in sorted(others, key=_is_unexplained)]
    return _note(f"{'Also broken' if explanations else 'Broken'} in this namespace", sentences)


def _unplaced_causes(cluster: Cluster, explanations: list[Explanation]) -> list[str]:
    """Return a sentence about Flux's failures in releases whose namespace is unknown."""

    def first(flux: Flux) -> list[Step]:
        return [step for release in flux.blocked_in(None) for step in flux.steps(release)]

    shown = {explanation.cause for explanation in explanations}
    causes = (explanation.cause for explanation in _search(cluster, first))
    others = [
        item.sentence for item in causes if item not in shown and item.kind != Trouble.STARTING
    ]
    return _note("Flux has failures that may not concern this namespace", others)


def _suspended(cluster: Cluster, examined: list[Object]) -> list[str]:
    """Return a sentence about the suspended releases among these objects, and their sources."""
    own = {resource for resource in examined if isinstance(resource, Release)}
    sources = {
        cluster.releases.source(source) for item in own for source in cluster.releases.sources(item)
    }
    names = (str(item) for item in own | sources if item and item.is_suspended)
    return _note("Flux applies no changes while these are suspended", sorted(names))


def _note(title: str, sentences: list[str]) -> list[str]:
    """Return one line with the first few sentences, if there are any."""
    if len(sentences) > MAX_OTHERS:
        sentences = [*sentences[:MAX_OTHERS], f"and {len(sentences) - MAX_OTHERS} more"]
    return [f"{title}: {'; '.join(sentences)}."] if sentences else []


def _search(cluster: Cluster, first: Callable[[Flux], list[Step]]) -> list[Explanation]:
    """Follow some first steps to their causes, until kubectl has returned all that this needs."""

    def walk() -> list[Step]:
        flux, found = Flux(cluster), []
        queue = list(first(flux))
        seen = {step.subject for step in queue if step.waits}
        for step in (better for queued in queue for better in flux.redirected(queued)):
            found.append(step)
            if isinstance(step.to, Subject) and step.to not in seen:
                seen.add(step.to)
                queue += _steps(cluster, flux, step.to)
        return list(dict.fromkeys(found))

    return explanations_in(cluster, cluster.settled(walk))


def _search_namespace(cluster: Cluster) -> list[Explanation]:
    """Return the explanations for all workloads and releases, and for routes with mistakes."""

    def first(flux: Flux) -> list[Step]:
        found = _first_steps(cluster, flux, active(cluster), "") + flux.namespace_steps()
        causes = {step.to for step in found}
        for step in entrances.faults(cluster):
            # A Service needs no step of its own if one of its clients leads to the same cause.
            if isinstance(step.subject.resource, Ingress) or step.to not in causes:
                found.append(step)
                causes.add(step.to)
        return found

    return _search(cluster, first)


def _of_clients(cluster: Cluster, found: Topic) -> list[Explanation]:
    """Return what keeps others from using workloads or a Service with ready pods."""
    if isinstance(found, Service):
        servers, fronts = cluster.behind(found), [found]
    elif isinstance(found, list):
        servers = [owner for owner in map(cluster.stack.owner, found) if not is_job(owner)]
        fronts = _fronts(cluster, servers)
    else:
        return []
    if not (up := [server for server in servers if cluster.is_up(server)]):
        return []
    has_working_front = not all(entrances.service_steps(cluster, service) for service in fronts)
    # Others may wait for a Service with the name of a workload, which nobody has created.
    theirs = {Reference("", "service", server.namespace, server.name) for server in up}
    theirs |= {resource.reference for resource in (*up, *fronts)}

    def is_about_them(explanation: Explanation) -> bool:
        if has_working_front and all(
            isinstance(subject, Service) for subject in explanation.resources
        ):
            # Nobody waits for this Service. It may be a minor one, unless it has their name.
            return explanation.resources[0].name in (server.name for server in up)
        routed = {
            step.target for step in explanation.steps if isinstance(step.subject.resource, Ingress)
        }
        subjects = (step.subject.reference for step in explanation.steps)
        is_named = not theirs.isdisjoint((*explanation.cause.objects, *subjects))
        return is_named or any(service.name in routed for service in fronts)

    return list(filter(is_about_them, _search_namespace(cluster)))


def _fronts(cluster: Cluster, workloads: list[Workload]) -> list[Service]:
    """Return the Services that lead to the workloads, or lead to nobody and are meant for them."""
    return [
        service
        for service in cluster.home_services
        if set(workloads).intersection(cluster.behind(service) or [cluster.meant_by(service)])
    ]


def _first_steps(cluster: Cluster, flux: Flux, found: Topic, name: str) -> list[Step]:
    """Return the steps of the subjects in question."""
    if not isinstance(found, list):
        return _resource_steps(cluster, flux, found)
    first: list[Step] = []
    for workload in found:
        if cluster.is_up(workload, name):
            first += flux.update_steps(Subject(workload))
            if cluster.current_pods(workload):
                first += calls.steps(cluster, workload, is_asked=bool(name))
            continue
        subjects = cluster.subjects(workload)
        if isinstance(workload, Pod) and subjects[0].resource != workload:
            # The question is about this pod, and not about the others of its workload.
            subjects = [Subject(subjects[0].resource, workload.name)]
        first += [step for subject in subjects for step in _steps(cluster, flux, subject)]
    return first


def _resource_steps(cluster: Cluster, flux: Flux, resource: Named) -> list[Step]:
    match resource:
        case Reference():
            return flux.absent_steps(resource)
        case Release():
            return _release_steps(cluster, flux, resource)
        case Service():
            return entrances.service_steps(cluster, resource)
        case Ingress():
            return entrances.ingress_steps(cluster, resource)
        case _:
            return operators.steps(cluster, resource)


def _release_steps(cluster: Cluster, flux: Flux, root: Release) -> list[Step]:
    """Return what is wrong with a release, or with anything below it."""
    found = []
    for release in cluster.releases.tree(root):
        found += flux.deep_steps(release)
        for workload in flux.workloads_of(release):
            if cluster.is_up(workload) and cluster.current_pods(workload):
                found += calls.steps(cluster, workload, is_asked=False)
    if root.kind == "HelmRelease":
        found += flux.update_steps(Subject(root))
    return found


def _steps(cluster: Cluster, flux: Flux, subject: Subject) -> list[Step]:
    resource = subject.resource
    if isinstance(resource, Release):
        return flux.steps(resource)
    if not isinstance(resource, Workload):
        return _resource_steps(cluster, flux, resource)
    found = workload_steps(cluster, resource, subject.pod)
    if all(isinstance(step.to, Diagnosis) and _is_unexplained(step.to) for step in found):
        found = calls.steps(cluster, resource, is_asked=False) + found
    return [replace(step, subject=subject) for step in found] + flux.update_steps(subject)
