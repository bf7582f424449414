"""Turn the steps of a search into explanations: one for each thing to fix."""

from collections import defaultdict
from collections.abc import Hashable, Mapping
from contextlib import suppress
from dataclasses import replace
from graphlib import CycleError, TopologicalSorter
from itertools import chain

from service_precheck.stack.model.api.meta import Reference
from service_precheck.stack.model.objects.base import Object
from service_precheck.stack.model.objects.pods import Pod
from service_precheck.stack.why.answer.answer import Explanation
from service_precheck.stack.why.answer.cause_kinds import CauseKind
from service_precheck.stack.why.answer.steps import Advice, Diagnosis, Edit, Named, Step, Subject
from service_precheck.stack.why.answer.words import first_few
from service_precheck.stack.why.fetching.cluster import Cluster

from .cycles import cycles


def explanations_in(cluster: Cluster, steps: list[Step]) -> list[Explanation]:
    """Return each cause with the steps that lead to it, the one with the most workloads first."""
    departures = defaultdict(list)
    for step in _merged(cluster, steps):
        departures[step.subject].append(step)
    position = {step: number for number, step in enumerate(_in_order(departures))}
    arrivals = defaultdict(list)
    for step in position:
        arrivals[step.to].append(step)
    last_steps = {end: own for end, own in arrivals.items() if isinstance(end, Diagnosis)}
    last_steps |= cycles(cluster, departures)
    explanations = []
    for cause, last in last_steps.items():
        way = sorted(_with_predecessors(last, arrivals), key=position.__getitem__)
        explanations.append(Explanation(cause, tuple(way)))
    return sorted(explanations, key=lambda explanation: -len(explanation.resources))


def _with_predecessors(
    last: list[Step], arrivals: Mapping[Subject | Diagnosis, list[Step]]
) -> set[Step]:
    """Return some steps, and all those that lead to them."""
    found = set(last)
    queue = list(last)
    for step in queue:
        new = set(arrivals.get(step.subject, ())) - found
        found |= new
        queue += new
    return found


def _in_order(departures: Mapping[Subject, list[Step]]) -> list[Step]:
    """Return all steps, with those of waiters before those of their dependencies."""
    remaining = dict(departures)
    ordered: list[Step] = []
    while remaining:
        subjects = _sorted_up_to_a_cycle(remaining)
        if not subjects:
            # In a cycle, go on with the subject that the search has found first.
            subjects = [next(iter(remaining))]
        for subject in subjects:
            ordered += remaining.pop(subject)
    return ordered


def _sorted_up_to_a_cycle(departures: Mapping[Subject, list[Step]]) -> list[Subject]:
    """Return the subjects that no cycle leads to, the waiters first."""
    sorter = TopologicalSorter[Subject](dict.fromkeys(departures, ()))
    for step in chain.from_iterable(departures.values()):
        if isinstance(step.to, Subject) and step.to in departures:
            sorter.add(step.to, step.subject)
    with suppress(CycleError):
        sorter.prepare()
    subjects: list[Subject] = []
    while ready := sorter.get_ready():
        subjects += ready
        sorter.done(*ready)
    return subjects


def _merged(cluster: Cluster, steps: list[Step]) -> list[Step]:
    """Return the steps, with one diagnosis for those that share a sentence or evidence."""
    keys: dict[Diagnosis, Hashable] = {}
    groups: dict[Hashable, dict[Step, Diagnosis]] = defaultdict(dict)
    for step in steps:
        if isinstance(step.to, Diagnosis):
            key = keys.setdefault(step.to, _key(step, step.to))
            groups[key][step] = step.to
    merged = {}
    for group in groups.values():
        cause = _shared(cluster, group)
        for step in group:
            merged[step] = replace(step, to=cause)
    return [merged.get(step, step) for step in steps]


def _key(step: Step, cause: Diagnosis) -> Hashable:
    """Return a value that is the same for causes that belong together."""
    if cause.kind is CauseKind.STARTING and not step.target:
        # The pods of a workload are often at different stages of their start.
        return step.subject.resource
    if cause.evidence:
        return cause.kind, cause.evidence
    return cause


def _shared(cluster: Cluster, group: dict[Step, Diagnosis]) -> Diagnosis:
    """Return one cause for a group of steps. It names all the objects to correct."""
    steps = sorted(group, key=lambda step: step.subject.name)
    first = group[steps[0]]
    sentence = first.sentence
    # The pods of an operator are workloads of their own, but they share their sentence.
    others = {group[step]: step.subject.resource for step in steps if group[step] != first}
    if others and first.kind is not CauseKind.STARTING:
        sentence += f", and the same goes for {first_few(map(cluster.called, others.values()))}"
    objects: dict[Reference, None] = {}
    for cause in group.values():
        objects |= dict.fromkeys(cause.objects)
    advice = _advice_for_all(first.advice, [step.subject.resource for step in steps])
    return replace(first, sentence=sentence, advice=advice, objects=tuple(objects))


def _advice_for_all(advice: Advice, resources: list[Named]) -> Advice:
    """If the advice is to edit the first of these objects, extend it to all of them."""
    if isinstance(advice, Edit) and str(advice.resource) == str(resources[0]):
        return replace(advice, sources=tuple(map(_source, resources)))
    return advice


def _source(resource: Named) -> Named:
    """Return the object to edit. An operator or a CronJob would undo a change to its workload."""
    if not isinstance(resource, Object):
        return resource
    if resource.controller is None or resource.controller.kind == "node":
        return resource
    if isinstance(resource, Pod) and resource.owner:
        return resource.owner
    return resource.controller
