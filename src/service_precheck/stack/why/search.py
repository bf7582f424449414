"""Follow the waits from the workloads in question to their causes."""

from __future__ import annotations

from collections import Counter
from contextlib import suppress
from dataclasses import replace
from graphlib import CycleError, TopologicalSorter

from service_precheck.stack.model.objects import Ingress, Object, Service, Workload

from . import operators, routes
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
from .merging import merged
from .pods import STABLE_SECONDS, Pod
from .question import Topic, active, asked, empty_namespace
from .workloads import steps

Steps = dict[Subject, list[Step]]
# The note about other causes names at most this many.
MAX_OTHERS = 3
# The singular, the plural and the examined aspects of each kind of object.
_CHECKS = {
    Workload: ("workload", "workloads", "status, restarts"),
    Service: ("service", "services", "selector"),
    Ingress: ("ingress", "ingresses", "backends"),
    Object: ("custom resource", "custom resources", "status"),
}


def why(cluster: Cluster, question: str) -> Answer:
    """Explain `KIND/NAME`, `NAME`, or the whole namespace for "". Raises OperatorError."""
    found = asked(cluster, question) if question else active(cluster)
    name = question.rpartition("/")[2]
    known = _search(cluster, found, name) if question else _search_namespace(cluster)
    if isinstance(found, list):
        workloads = found
        down = [workload for workload in found if not cluster.is_up(workload, name)]
    else:
        workloads = [Subject.of(found).workload]
        down = workloads if known else []
    if not workloads and not known:
        raise empty_namespace(cluster)
    pods = ([] if workload.kind == "Job" else cluster.pods_of(workload) for workload in down)
    ready = tuple(sum(pod.is_ready(cluster.now) for pod in own) for own in pods)
    findings = _findings(cluster, known) if known or not question else _of_clients(cluster, found)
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
    examined += [] if question else cluster.ingresses
    if not findings:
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
    return cluster.settled(lambda: _walk(cluster, _first_steps(cluster, found, name)))


def _search_namespace(cluster: Cluster) -> Steps:
    """Return the steps from all workloads, and from the Services and Ingresses with mistakes."""
    known = _search(cluster, active(cluster))
    causes = {step.to for own in known.values() for step in own}
    for step in cluster.settled(lambda: routes.faults(cluster)):
        # A Service needs no step of its own if one of its clients leads to the same cause.
        if step.subject.workload.kind == "Ingress" or step.to not in causes:
            known.setdefault(step.subject, []).append(step)
            causes.add(step.to)
    return known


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


def _first_steps(cluster: Cluster, found: Topic, name: str) -> Steps:
    """Return the steps of the subjects in question that are not up."""
    if not isinstance(found, list):
        own = _resource_steps(cluster, found)
        return {Subject.of(found): own} if own else {}
    first: Steps = {}
    for workload in (finding for finding in found if not cluster.is_up(finding, name)):
        subjects = cluster.subjects(workload)
        if isinstance(workload, Pod) and subjects[0].workload != workload:
            # The question is about this pod, and not about the others of its workload.
            subjects = [Subject(subjects[0].workload, workload.name)]
        first |= {subject: _steps(cluster, subject) for subject in subjects}
    return first


def _resource_steps(cluster: Cluster, resource: Object) -> list[Step]:
    match resource:
        case Service():
            return routes.service_steps(cluster, resource)
        case Ingress():
            return routes.ingress_steps(cluster, resource)
        case _:
            return operators.steps(cluster, resource)


def _steps(cluster: Cluster, subject: Subject) -> list[Step]:
    found = (
        step if step.subject == subject else replace(step, subject=subject)
        for step in steps(cluster, subject)
    )
    return list(dict.fromkeys(found))


def _walk(cluster: Cluster, known: Steps) -> Steps:
    """Add the steps of all subjects that the known steps lead to."""
    queue = [step for own in known.values() for step in own]
    for step in queue:
        if isinstance(step.to, Subject) and step.to not in known:
            known[step.to] = _steps(cluster, step.to)
            queue += known[step.to]
    return known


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
