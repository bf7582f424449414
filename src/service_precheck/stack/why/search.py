"""Follow the waits from the workloads in question to their causes."""

from __future__ import annotations

from collections import Counter
from contextlib import suppress
from dataclasses import replace
from graphlib import CycleError, TopologicalSorter

from service_precheck.stack.model.objects import Ingress, Object, Release, Service, Workload

from . import calls, operators, releases, routes
from .answer import (
    Answer,
    Diagnosis,
    Finding,
    Kind,
    Step,
    Subject,
    times,
)
from .cluster import Cluster
from .cycles import cycles
from .flux import Flux
from .merging import merged
from .pods import STABLE_SECONDS, Pod
from .question import Absent, Topic, active, asked, empty_namespace
from .workloads import steps

Steps = dict[Subject, list[Step]]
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
    known = _search(cluster, found, name) if question else _search_namespace(cluster)
    if not found and not known:
        known = _search(cluster, empty_namespace(cluster))
    if isinstance(found, list):
        workloads = found
        down = [workload for workload in found if not cluster.is_up(workload, name)]
    else:
        workloads = [Subject.of(found).workload]
        down = workloads if known else []
    pods = ([] if workload.kind == "Job" else cluster.pods_of(workload) for workload in down)
    ready = tuple(sum(pod.is_ready(cluster.now) for pod in own) for own in pods)
    findings = _findings(cluster, known)
    if question and not down:
        causes = {finding.cause for finding in findings}
        findings += [other for other in _of_clients(cluster, found) if other.cause not in causes]
    # If something is broken, leave out what is only slow.
    findings = [finding for finding in findings if finding.cause.kind != Kind.STARTING] or findings
    notes = tuple(cluster.requests.notes())
    # A workload may stay ready although it has lost a dependency.
    if question and (not findings or any(_is_unexplained(finding.cause) for finding in findings)):
        notes = (*_other_causes(cluster, findings), *notes)
    if any(finding.cause.kind == Kind.UNKNOWN for finding in findings):
        notes = (*_switched_off(cluster, findings), *notes)
    examined: list[Object] = [*found] if isinstance(found, list) else [found]
    examined += _fronts(cluster, workloads) if question else cluster.home_services
    examined += [] if question else [*cluster.ingresses, *Flux(cluster).of_namespace(cluster.home)]
    examined += [release for item in workloads for release in cluster.releases.appliers(item)]
    if not question or any(finding.cause.missing_in for finding in findings):
        notes = (*_unplaced_causes(cluster, findings), *notes)
    if not findings:
        notes = (*_suspended(cluster, examined), *notes)
        ingresses = [resource for resource in examined if isinstance(resource, Ingress)]
        notes = (*_recent_restarts(cluster, workloads), *routes.notes(cluster, ingresses), *notes)
    return Answer(
        namespace=cluster.home,
        name=name,
        workloads=tuple(workloads),
        down=tuple(down),
        ready_pods=ready,
        findings=tuple(findings),
        notes=notes,
        checked=_checked(examined),
        exists=not isinstance(found, Absent),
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


def _is_unexplained(cause: Diagnosis) -> bool:
    """Return True for a failing probe or a crash that may only follow from another cause."""
    return cause.kind == Kind.PROBE or (cause.kind == Kind.CRASH and not cause.advice)


def _other_causes(cluster: Cluster, findings: list[Finding]) -> list[str]:
    """Return a sentence about any causes in the namespace that no known wait leads to."""
    explained = {workload for finding in findings for workload in finding.workloads}
    others = [
        finding.cause
        for finding in _findings(cluster, _search_namespace(cluster))
        if finding.cause.kind != Kind.STARTING and explained.isdisjoint(finding.workloads)
    ]
    sentences = [other.sentence for other in sorted(others, key=_is_unexplained)]
    return _note(f"{'Also broken' if findings else 'Broken'} in this namespace", sentences)


def _unplaced_causes(cluster: Cluster, findings: list[Finding]) -> list[str]:
    """Return a sentence about Flux's failures in releases whose namespace is unknown."""

    def search() -> Steps:
        flux = Flux(cluster)
        first = [step for release in flux.blocked_in(None) for step in flux.steps(release)]
        return _walk(cluster, flux, first)

    shown = {finding.cause for finding in findings}
    causes = (finding.cause for finding in _findings(cluster, cluster.settled(search)))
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


def _switched_off(cluster: Cluster, findings: list[Finding]) -> list[str]:
    """Return a sentence about any workloads that are switched off and not in the answer."""
    explained = {workload for finding in findings for workload in finding.workloads}
    off = [
        workload
        for workload in cluster.stack.workloads
        if workload.is_off and workload.namespace == cluster.home and workload not in explained
    ]
    # A suspended migration is a more likely cause than an unused server.
    off.sort(key=lambda workload: workload.kind != "Job")
    return _note(
        "Switched off in this namespace", [f"{workload} {workload.is_off}" for workload in off]
    )


def _note(title: str, sentences: list[str]) -> list[str]:
    """Return one line with the first few sentences, if there are any."""
    if len(sentences) > MAX_OTHERS:
        sentences = [*sentences[:MAX_OTHERS], f"and {len(sentences) - MAX_OTHERS} more"]
    return [f"{title}: {'; '.join(sentences)}."] if sentences else []


def _search(cluster: Cluster, found: Topic, name: str = "") -> Steps:
    """Return all steps from the subjects in question."""

    def search() -> Steps:
        flux = Flux(cluster)
        return _walk(cluster, flux, _first_steps(cluster, flux, found, name))

    return cluster.settled(search)


def _search_namespace(cluster: Cluster) -> Steps:
    """Return the steps from all workloads and releases, and from routes with mistakes."""

    def search() -> Steps:
        flux = Flux(cluster)
        first = _first_steps(cluster, flux, active(cluster), "") + flux.namespace_steps()
        causes = {step.to for step in first}
        for step in routes.faults(cluster):
            # A Service needs no step of its own if one of its clients leads to the same cause.
            if step.subject.workload.kind == "Ingress" or step.to not in causes:
                first.append(step)
                causes.add(step.to)
        return _walk(cluster, flux, first)

    return cluster.settled(search)


def _of_clients(cluster: Cluster, found: Topic) -> list[Finding]:
    """Return what keeps others from using workloads or a Service with ready pods."""
    if isinstance(found, Service):
        servers, fronts = cluster.behind(found), [found]
    elif isinstance(found, list):
        servers = [
            cluster.subject(finding).workload if isinstance(finding, Pod) else finding
            for finding in found
        ]
        servers = [server for server in servers if server.kind != "Job"]
        fronts = _fronts(cluster, servers)
    else:
        return []
    if not (up := [server for server in servers if cluster.is_up(server)]):
        return []

    has_working_front = not all(routes.service_steps(cluster, service) for service in fronts)

    def is_about_them(finding: Finding) -> bool:
        cause = finding.cause
        if has_working_front and all(subject.kind == "Service" for subject in finding.workloads):
            # Nobody waits for this Service. It may be a minor one, unless it has their name.
            return finding.workloads[0].name in (server.name for server in up)
        if any(resource in (*up, *fronts) for resource in (*cause.objects, *finding.workloads)):
            return True
        backends = {
            step.target for step in finding.steps if step.subject.workload.kind == "Ingress"
        }
        if any(service.name in backends for service in fronts):
            return True
        names = {
            (resource.namespace, resource.name)
            for resource in cause.objects
            if resource.kind == "Service"
        }
        return cause.kind == Kind.MISSING and any(
            (workload.namespace, workload.name) in names for workload in up
        )

    return list(filter(is_about_them, _findings(cluster, _search_namespace(cluster))))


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
    found = [
        step if step.subject == subject else replace(step, subject=subject)
        for step in steps(cluster, subject)
    ]
    if all(isinstance(step.to, Diagnosis) and _is_unexplained(step.to) for step in found):
        found = calls.steps(cluster, subject, is_asked=False) + found
    return found + flux.update_steps(subject)


def _walk(cluster: Cluster, flux: Flux, first: list[Step]) -> Steps:
    """Return the first steps, and those of all subjects that they lead to."""
    known: Steps = {}
    queue, seen = list(first), {step.subject for step in first if step.waits}
    for step in (better for found in queue for better in flux.redirected(found)):
        known.setdefault(step.subject, []).append(step)
        if isinstance(step.to, Subject) and step.to not in seen:
            seen.add(step.to)
            queue += _steps(cluster, flux, step.to)
    return {subject: list(dict.fromkeys(own)) for subject, own in known.items()}


def _findings(cluster: Cluster, known: Steps) -> list[Finding]:
    """Return each cause with the steps that lead to it, the one with the most workloads first."""
    known = merged(cluster, known)
    order = {step: number for number, step in enumerate(_in_order(known))}
    arrivals: dict[Subject | Diagnosis, list[Step]] = {}
    for step in order:
        arrivals.setdefault(step.to, []).append(step)
    ends = {cause: last for cause, last in arrivals.items() if isinstance(cause, Diagnosis)}
    findings = []
    for cause, last in (ends | cycles(cluster, known)).items():
        found, queue = set(last), list(last)
        for step in queue:
            new = [arrival for arrival in arrivals.get(step.subject, ()) if arrival not in found]
            found.update(new)
            queue += new
        findings.append(Finding(cause, tuple(sorted(found, key=order.__getitem__))))
    return sorted(findings, key=lambda finding: -len(finding.workloads))


def _in_order(known: Steps) -> list[Step]:
    """Return all steps, with those of waiters before those of their dependencies."""
    remaining = dict(known)
    ordered: list[Step] = []
    while remaining:
        sorter = TopologicalSorter[Subject](dict.fromkeys(remaining, ()))
        for subject, own in remaining.items():
            for step in own:
                if isinstance(step.to, Subject) and step.to in remaining:
                    sorter.add(step.to, subject)
        with suppress(CycleError):
            sorter.prepare()
        while ready := sorter.get_ready():
            ordered += (step for subject in ready for step in remaining.pop(subject))
            sorter.done(*ready)
        if remaining:
            # In a cycle, go on with the subject that the search has found first.
            ordered += remaining.pop(next(iter(remaining)))
    return ordered
