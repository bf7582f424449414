"""Turn the steps of a search into explanations: one for each thing to fix."""

from contextlib import suppress
from dataclasses import replace
from graphlib import CycleError, TopologicalSorter

from service_precheck.stack.model.objects.base import Object
from service_precheck.stack.why.answer.answer import Explanation
from service_precheck.stack.why.answer.steps import Diagnosis, Edit, Named, Step, Subject
from service_precheck.stack.why.answer.troubles import Trouble
from service_precheck.stack.why.answer.words import first_few
from service_precheck.stack.why.reading.cluster import Cluster

from .cycles import cycles


def explanations_in(cluster: Cluster, steps: list[Step]) -> list[Explanation]:
    """Return each cause with the steps that lead to it, the one with the most workloads first."""
    known: dict[Subject, list[Step]] = {}
    for step in _merged(cluster, steps):
        known.setdefault(step.subject, []).append(step)
    order = {step: number for number, step in enumerate(_in_order(known))}
    arrivals: dict[Subject | Diagnosis, list[Step]] = {}
    for step in order:
        arrivals.setdefault(step.to, []).append(step)
    ends = {cause: last for cause, last in arrivals.items() if isinstance(cause, Diagnosis)}
    explanations = []
    for cause, last in (ends | cycles(cluster, known)).items():
        found, queue = set(last), list(last)
        for step in queue:
            new = [arrival for arrival in arrivals.get(step.subject, ()) if arrival not in found]
            found.update(new)
            queue += new
        explanations.append(Explanation(cause, tuple(sorted(found, key=order.__getitem__))))
    return sorted(explanations, key=lambda explanation: -len(explanation.resources))


def _in_order(known: dict[Subject, list[Step]]) -> list[Step]:
    """Return all steps, with those of waiters before those of their dependencies."""
    remaining = dict(known)
    ordered: list[Step] = []
    while remaining:
        sorter = TopologicalSorter[Subject](dict.fromkeys(remaining, ()))
        for step in (step for own in remaining.values() for step in own):
            if isinstance(step.to, Subject) and step.to in remaining:
                sorter.add(step.to, step.subject)
        with suppress(CycleError):
            sorter.prepare()
        while ready := sorter.get_ready():
            ordered += (step for subject in ready for step in remaining.pop(subject))
            sorter.done(*ready)
        if remaining:
            # In a cycle, go on with the subject that the search has found first.
            ordered += remaining.pop(next(iter(remaining)))
    return ordered


def _merged(cluster: Cluster, steps: list[Step]) -> list[Step]:
    """Return the steps, with one diagnosis for those that share a sentence or evidence."""
    keys: dict[Subject | Diagnosis, object] = {}
    groups: dict[object, dict[Step, Diagnosis]] = {}
    for step in steps:
        if isinstance(cause := step.to, Diagnosis):
            groups.setdefault(keys.setdefault(cause, _key(step, cause)), {})[step] = cause
    shared = {key: _shared(cluster, group) for key, group in groups.items()}
    return [replace(step, to=shared[keys[step.to]]) if step.kind else step for step in steps]


def _key(step: Step, cause: Diagnosis) -> object:
    """Return a value that is the same for causes that belong together."""
    if cause.kind == Trouble.STARTING and not step.target:
        # The pods of a workload are often at different stages of their start.
        return step.subject.resource
    return (cause.kind, cause.evidence) if cause.evidence else cause


def _shared(cluster: Cluster, group: dict[Step, Diagnosis]) -> Diagnosis:
    """Return one cause for a group of steps. It names all the objects to correct."""
    steps = sorted(group, key=lambda step: step.subject.name)
    first = group[steps[0]]
    sentence, advice = first.sentence, first.advice
    # The pods of an operator are workloads of their own, but they share their sentence.
    others = {group[step]: step.subject.resource for step in steps if group[step] != first}
    if others and first.kind != Trouble.STARTING:
        names = [*map(cluster.called, others.values())]
        sentence += f", and the same goes for {first_few(names)}"
    if isinstance(advice, Edit) and str(advice.resource) == str(steps[0].subject.resource):
        advice = replace(advice, sources=tuple(_source(step.subject.resource) for step in steps))
    objects = dict.fromkeys(resource for cause in group.values() for resource in cause.objects)
    return replace(first, sentence=sentence, advice=advice, objects=tuple(objects))


def _source(resource: Named) -> Named:
    """Return the object to edit. An operator or a CronJob would undo a change to its workload."""
    if not isinstance(resource, Object):
        return resource
    if resource.controller is None or resource.controller.kind == "node":
        return resource
    return resource.controller
