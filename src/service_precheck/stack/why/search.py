"""Follow the waits from the workloads in question to their causes."""

from __future__ import annotations

import re
from collections import Counter
from dataclasses import replace

from ..names import Place
from ..objects import Service, Workload
from . import services
from .answer import STARTING, Answer, Cause, Finding, Step, Subject, immutable
from .cycles import cycles
from .merging import merged
from .pods import Pod
from .question import active, asked, everything
from .workloads import steps

TYPE_CHECKING = False
if TYPE_CHECKING:
    from .cluster import Cluster

Steps = dict[Subject, list[Step]]
# The note about other causes names at most this many.
MOST_OTHERS = 3


def why(cluster: Cluster, question: str) -> Answer:
    """Explain `KIND/NAME`, `NAME`, or the whole namespace if the question is "". Raises OperatorError."""
    found = asked(cluster, question) if question else everything(cluster)
    name = question.rpartition("/")[2]
    # In an answer, a Service takes the place of a workload.
    workloads = [Workload(found.thing)] if isinstance(found, Service) else found
    known = _search(cluster, found, name)
    down = [
        one
        for one in workloads
        if (known if one.kind == "Service" else not cluster.is_up(one, name))
    ]
    pods = ([] if one.kind == "Job" else cluster.pods_of(one) for one in down)
    ready = tuple(sum(pod.is_ready(cluster.now) for pod in own) for own in pods)
    findings = _findings(cluster, known) if known or not question else _of_clients(cluster, found)
    # If something is broken, leave out what is only slow.
    findings = [one for one in findings if one.cause.kind != STARTING] or findings
    notes = tuple(cluster.requests.notes())
    # A workload may stay ready although it has lost a dependency.
    if question and (not findings or any(_is_unexplained(one.cause) for one in findings)):
        notes = (*_other_causes(cluster, findings), *notes)
    if any(one.cause.kind == "unknown" for one in findings):
        notes = (*_switched_off(cluster, findings), *notes)
    return Answer(cluster.home, name, tuple(workloads), tuple(down), ready, tuple(findings), notes)


def _is_unexplained(cause: Cause) -> bool:
    """Return True for a failing probe or a crash that may only follow from another cause."""
    return cause.kind == "probe" or (cause.kind == "crash" and not cause.advice)


def _other_causes(cluster: Cluster, findings: list[Finding]) -> list[str]:
    """Return one sentence about the causes in the namespace that no known wait leads to, if there are any."""
    explained = {workload for one in findings for workload in one.workloads}
    others = [
        one.cause
        for one in _findings(cluster, _search(cluster, active(cluster)))
        if one.cause.kind != STARTING and explained.isdisjoint(one.workloads)
    ]
    sentences = [one.sentence for one in sorted(others, key=_is_unexplained)]
    return _note(f"{'Also broken' if findings else 'Broken'} in this namespace", sentences)


def _switched_off(cluster: Cluster, findings: list[Finding]) -> list[str]:
    """Return one sentence about the workloads that are switched off and not in the answer, if there are any."""
    explained = {workload for one in findings for workload in one.workloads}
    off = [
        one
        for one in cluster.stack.workloads
        if one.is_off and one.namespace == cluster.home and one not in explained
    ]
    # A suspended migration is a more likely cause than an unused server.
    off.sort(key=lambda one: one.kind != "Job")
    return _note("Switched off in this namespace", [f"{one} {one.is_off}" for one in off])


def _note(title: str, sentences: list[str]) -> list[str]:
    """Return one line with the first few sentences, if there are any."""
    if len(sentences) > MOST_OTHERS:
        sentences = [*sentences[:MOST_OTHERS], f"and {len(sentences) - MOST_OTHERS} more"]
    return [f"{title}: {'; '.join(sentences)}."] if sentences else []


def _search(cluster: Cluster, found: list[Workload] | Service, name: str = "") -> Steps:
    """Return all steps from the subjects in question. Repeat the search until it lacks nothing."""
    known = _walk(cluster, _first_steps(cluster, found, name))
    while cluster.fetch():
        known = _walk(cluster, _first_steps(cluster, found, name))
    return known


def _of_clients(cluster: Cluster, found: list[Workload] | Service) -> list[Finding]:
    """Return what keeps others from using workloads that are up, or a Service that leads to a ready pod."""
    if isinstance(found, Service):
        servers, fronts = cluster.behind(found), [found]
    else:
        servers = [cluster.subject(x).workload if isinstance(x, Pod) else x for x in found]
        servers = [one for one in servers if one.kind != "Job"]
        fronts = [x for x in cluster.stack.services.values() if _is_front(cluster, x, servers)]
    if not (up := [one for one in servers if cluster.is_up(one)]):
        return []

    def is_about_them(finding: Finding) -> bool:
        cause = finding.cause
        if any(one in (*up, *fronts) for one in (*cause.objects, *finding.workloads)):
            return True
        names = {(one.namespace, one.name) for one in cause.objects if one.kind == "Service"}
        return cause.kind == "missing" and any((one.namespace, one.name) in names for one in up)

    findings = _findings(cluster, _search(cluster, active(cluster)))
    if own := list(filter(is_about_them, findings)):
        return own
    # Nobody waits, so a broken port may be unused. It counts only if no other port works.
    if fronts and all(all(_blockers(cluster, one)) for one in fronts):
        return _findings(cluster, _search(cluster, fronts[0]))
    return []


def _is_front(cluster: Cluster, service: Service, workloads: list[Workload]) -> bool:
    """Return True if a Service leads to one of the workloads, or has its name and leads to nobody."""
    if behind := cluster.behind(service):
        return any(one in behind for one in workloads)
    return any((one.namespace, one.name) == (service.namespace, service.name) for one in workloads)


def _blockers(cluster: Cluster, service: Service) -> list[list[Subject | Cause]]:
    """Return what is in the way of each port of a Service."""
    place, waiter = Place(service.name, service.namespace), Workload(service.thing)
    ports = service.ports or (services.ANY_PORT,)
    return [services.blockers(cluster, place, port, waiter) for port in ports]


def _first_steps(cluster: Cluster, found: list[Workload] | Service, name: str) -> Steps:
    """Return the steps of the subjects in question that are not up."""
    if isinstance(found, Service):
        subject = Subject(Workload(found.thing))
        blockers = (one for own in _blockers(cluster, found) for one in own)
        own = [
            Step(subject, "leads to no ready pod", one, choice="pods")
            for one in dict.fromkeys(blockers)
        ]
        return {subject: own} if own else {}
    first: Steps = {}
    for workload in (one for one in found if not cluster.is_up(one, name)):
        subjects = cluster.subjects(workload)
        if isinstance(workload, Pod) and subjects[0].workload != workload:
            # The question is about this pod, and not about the others of its workload.
            subjects = [Subject(subjects[0].workload, workload.name)]
        first |= {subject: _steps(cluster, subject) for subject in subjects}
    return first


def _steps(cluster: Cluster, subject: Subject) -> list[Step]:
    found = (
        one if one.subject == subject else replace(one, subject=subject)
        for one in steps(cluster, subject)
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
    arrivals: dict[Subject | Cause, list[Step]] = {}
    for step in order:
        arrivals.setdefault(step.to, []).append(step)
    ends = {cause: last for cause, last in arrivals.items() if isinstance(cause, Cause)}
    findings = []
    for cause, last in (ends | cycles(cluster, known)).items():
        found, queue = set(last), list(last)
        for step in queue:
            new = [one for one in arrivals.get(step.subject, ()) if one not in found]
            found.update(new)
            queue += new
        findings.append(
            Finding(_with_immutables(cause), tuple(sorted(found, key=order.__getitem__)))
        )
    return sorted(findings, key=lambda one: -len(one.workloads))


def _with_immutables(cause: Cause) -> Cause:
    """Mark each Job and each pod that the advice asks to change. Kubernetes rejects almost all such updates."""
    advice = re.sub(r"(?<= )(?:job|pod)/[\w.-]+", lambda found: immutable(found[0]), cause.advice)
    return replace(cause, advice=advice)


def _in_order(known: Steps) -> list[Step]:
    """Return all steps, so that those of a subject come before those of the subjects that it waits for."""
    waiters = Counter(step.to for own in known.values() for step in own)
    done: dict[Subject, None] = {}
    # Start with the subjects that nobody waits for. In a cycle, go on with the one that the search has found first.
    for queue in ([one for one in known if not waiters[one]], *([one] for one in known)):
        for subject in queue:
            if subject not in done:
                done[subject] = None
                for step in known[subject]:
                    waiters[step.to] -= 1
                    queue += (
                        [step.to] if isinstance(step.to, Subject) and not waiters[step.to] else []
                    )
    return [step for subject in done for step in known[subject]]
