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
from .question import asked, everything
from .workloads import steps

TYPE_CHECKING = False
if TYPE_CHECKING:
    from .cluster import Cluster

Steps = dict[Subject, list[Step]]


def why(cluster: Cluster, question: str) -> Answer:
    """Explain `KIND/NAME`, `NAME`, or the whole namespace if the question is "". Raises OperatorError."""
    found = asked(cluster, question) if question else everything(cluster)
    name = question.rpartition("/")[2]
    # In an answer, a Service takes the place of a workload.
    workloads = [Workload(found.thing)] if isinstance(found, Service) else found
    known = _walk(cluster, _first_steps(cluster, found, name))
    while cluster.fetch():
        known = _walk(cluster, _first_steps(cluster, found, name))
    down = [
        one
        for one in workloads
        if (known if one.kind == "Service" else not cluster.is_up(one, name))
    ]
    pods = ([] if one.kind == "Job" else cluster.pods_of(one) for one in down)
    ready = tuple(sum(pod.is_ready(cluster.now) for pod in own) for own in pods)
    notes = tuple(cluster.requests.notes())
    return Answer(
        cluster.home, name, tuple(workloads), tuple(down), ready, _findings(cluster, known), notes
    )


def _first_steps(cluster: Cluster, found: list[Workload] | Service, name: str) -> Steps:
    """Return the steps of the subjects in question that are not up."""
    if isinstance(found, Service):
        subject, place = Subject(Workload(found.thing)), Place(found.name, found.namespace)
        ports = found.ports or (services.ANY_PORT,)
        blockers = (
            one
            for port in ports
            for one in services.blockers(cluster, place, port, subject.workload)
        )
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


def _findings(cluster: Cluster, known: Steps) -> tuple[Finding, ...]:
    """Return each cause with the steps that lead to it. Leave out what is only slow if something is broken."""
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
    broken = [one for one in findings if one.cause.kind != STARTING]
    return tuple(sorted(broken or findings, key=lambda one: -len(one.workloads)))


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
