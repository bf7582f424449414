"""Follow the waits from the workloads in question to their causes."""

from collections import Counter
from collections.abc import Callable
from dataclasses import replace

from service_precheck.stack.model.objects import Ingress, Object, Release, Service, Workload

from . import calls, operators, releases, routes
from .answer import Answer, Diagnosis, Finding, Kind, Step, Subject, named, times
from .blind_spots import blind_spots
from .cluster import Cluster
from .findings import findings_in
from .flux import Flux
from .pods import STABLE_SECONDS, Pod
from .question import Absent, Topic, active, asked, empty_namespace
from .workloads import steps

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
        findings = _search(cluster, lambda flux: _first_steps(cluster, flux, found, name))
    elif not (findings := _search_namespace(cluster)) and not found:
        namespace = empty_namespace(cluster)
        findings = _search(cluster, lambda flux: flux.absent_steps(namespace))
    examined: list[Object]
    if isinstance(found, list):
        workloads, examined = found, [*found]
        down = [workload for workload in found if not cluster.is_up(workload, name)]
    else:
        workloads, examined = [Subject.of(found).workload], [found]
        down = workloads if findings else []
    if question and not down:
        causes = {finding.cause for finding in findings}
        findings += [other for other in _of_clients(cluster, found) if other.cause not in causes]
    # If something is broken, leave out what is only slow.
    findings = [finding for finding in findings if finding.cause.kind != Kind.STARTING] or findings
    notes = list(cluster.requests.notes())
    # A workload may stay ready although it has lost a dependency.
    if question and (not findings or any(_is_unexplained(finding.cause) for finding in findings)):
        notes = _other_causes(cluster, findings) + notes
    examined += _fronts(cluster, workloads) if question else cluster.home_services
    examined += [] if question else [*cluster.ingresses, *Flux(cluster).of_namespace(cluster.home)]
    examined += [release for item in workloads for release in cluster.releases.appliers(item)]
    if not question or any(finding.cause.missing_in for finding in findings):
        notes = _unplaced_causes(cluster, findings) + notes
    unread = []
    if not findings:
        ingresses = [resource for resource in examined if isinstance(resource, Ingress)]
        doubts = [*_recent_restarts(cluster, workloads), *routes.notes(cluster, ingresses)]
        notes = doubts + _suspended(cluster, examined) + _unread_callees(cluster, examined) + notes
        unread = cluster.settled(lambda: blind_spots(cluster, found, examined))
    return Answer(
        namespace=cluster.home,
        name=name,
        workloads=tuple(workloads),
        down=tuple(down),
        ready_pods=tuple(0 if item.kind == "Job" else cluster.count_ready(item) for item in down),
        findings=tuple(findings),
        notes=tuple(notes),
        checked=_checked(examined),
        exists=not isinstance(found, Absent),
        blind_spots=tuple(unread),
    )


def _checked(examined: list[Object]) -> tuple[str, ...]:
    """Return a phrase for each kind of object that the search has examined."""
    counts = Counter(Workload if isinstance(item, Pod) else type(item) for item in set(examined))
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
        for container in pod.containers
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
    return cause.kind == Kind.PROBE or (cause.kind == Kind.CRASH and not cause.advice)


def _other_causes(cluster: Cluster, findings: list[Finding]) -> list[str]:
    """Return a sentence about any causes in the namespace that no known wait leads to."""
    explained = {workload for finding in findings for workload in finding.workloads}
    others = [
        finding.cause
        for finding in _search_namespace(cluster)
        if finding.cause.kind != Kind.STARTING and explained.isdisjoint(finding.workloads)
    ]
    sentences = [other.sentence for other in sorted(others, key=_is_unexplained)]
    return _note(f"{'Also broken' if findings else 'Broken'} in this namespace", sentences)


def _unplaced_causes(cluster: Cluster, findings: list[Finding]) -> list[str]:
    """Return a sentence about Flux's failures in releases whose namespace is unknown."""

    def first(flux: Flux) -> list[Step]:
        return [step for release in flux.blocked_in(None) for step in flux.steps(release)]

    shown = {finding.cause for finding in findings}
    causes = (finding.cause for finding in _search(cluster, first))
    others = [item.sentence for item in causes if item not in shown and item.kind != Kind.STARTING]
    return _note("Flux has failures that may not concern this namespace", others)


def _suspended(cluster: Cluster, examined: list[Object]) -> list[str]:
    """Return a sentence about the suspended releases among these objects, and their sources."""
    own = {resource for resource in examined if isinstance(resource, Release)}
    sources = {
        cluster.releases.get(source) for item in own for source in cluster.releases.sources(item)
    }
    names = (str(item) for item in own | sources if item and releases.is_suspended(item))
    return _note("Flux applies no changes while these are suspended", sorted(names))


def _note(title: str, sentences: list[str]) -> list[str]:
    """Return one line with the first few sentences, if there are any."""
    if len(sentences) > MAX_OTHERS:
        sentences = [*sentences[:MAX_OTHERS], f"and {len(sentences) - MAX_OTHERS} more"]
    return [f"{title}: {'; '.join(sentences)}."] if sentences else []


def _search(cluster: Cluster, first: Callable[[Flux], list[Step]]) -> list[Finding]:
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

    return findings_in(cluster, cluster.settled(walk))


def _search_namespace(cluster: Cluster) -> list[Finding]:
    """Return the findings for all workloads and releases, and for routes with mistakes."""

    def first(flux: Flux) -> list[Step]:
        found = _first_steps(cluster, flux, active(cluster), "") + flux.namespace_steps()
        causes = {step.to for step in found}
        for step in routes.faults(cluster):
            # A Service needs no step of its own if one of its clients leads to the same cause.
            if step.subject.workload.kind == "Ingress" or step.to not in causes:
                found.append(step)
                causes.add(step.to)
        return found

    return _search(cluster, first)


def _of_clients(cluster: Cluster, found: Topic) -> list[Finding]:
    """Return what keeps others from using workloads or a Service with ready pods."""
    if isinstance(found, Service):
        servers, fronts = cluster.behind(found), [found]
    elif isinstance(found, list):
        servers = [owner for owner in map(cluster.owner, found) if owner.kind != "Job"]
        fronts = _fronts(cluster, servers)
    else:
        return []
    if not (up := [server for server in servers if cluster.is_up(server)]):
        return []
    has_working_front = not all(routes.service_steps(cluster, service) for service in fronts)
    # Others may wait for a Service with the name of a workload, which nobody has created.
    theirs = {*up, *fronts, *(named("Service", server.namespace, server.name) for server in up)}

    def is_about_them(finding: Finding) -> bool:
        if has_working_front and all(subject.kind == "Service" for subject in finding.workloads):
            # Nobody waits for this Service. It may be a minor one, unless it has their name.
            return finding.workloads[0].name in (server.name for server in up)
        routed = {step.target for step in finding.steps if step.subject.workload.kind == "Ingress"}
        is_named = not theirs.isdisjoint((*finding.cause.objects, *finding.workloads))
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
                first += calls.steps(cluster, Subject(workload), is_asked=bool(name))
            continue
        subjects = cluster.subjects(workload)
        if isinstance(workload, Pod) and subjects[0].workload != workload:
            # The question is about this pod, and not about the others of its workload.
            subjects = [Subject(subjects[0].workload, workload.name)]
        first += [step for subject in subjects for step in _steps(cluster, flux, subject)]
    return first


def _resource_steps(cluster: Cluster, flux: Flux, resource: Object) -> list[Step]:
    match resource:
        case Absent():
            return flux.absent_steps(resource)
        case Release():
            found = flux.deep_steps(resource)
            is_chart = resource.kind == "HelmRelease"
            return found + (flux.update_steps(Subject.of(resource)) if is_chart else [])
        case Service():
            return routes.service_steps(cluster, resource)
        case Ingress():
            return routes.ingress_steps(cluster, resource)
        case _:
            return operators.steps(cluster, resource)


def _steps(cluster: Cluster, flux: Flux, subject: Subject) -> list[Step]:
    if releases.is_release(subject.workload):
        return flux.steps(Release(subject.workload.manifest))
    found = [replace(step, subject=subject) for step in steps(cluster, subject)]
    if all(isinstance(step.to, Diagnosis) and _is_unexplained(step.to) for step in found):
        found = calls.steps(cluster, subject, is_asked=False) + found
    return found + flux.update_steps(subject)
