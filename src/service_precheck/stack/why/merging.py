"""Turn the causes of several workloads into one, if the workloads fail for the same thing."""

from __future__ import annotations

from dataclasses import replace

from service_precheck.stack.model.objects import Object, Workload

from .answer import (
    Diagnosis,
    Edit,
    Kind,
    Step,
    Subject,
    first_few,
    named,
)
from .cluster import Cluster
from .pods import controller_of


def merged(cluster: Cluster, known: dict[Subject, list[Step]]) -> dict[Subject, list[Step]]:
    """Return the steps, with one diagnosis for those that share a sentence or evidence."""
    keys: dict[Diagnosis, object] = {}
    groups: dict[object, dict[Step, Diagnosis]] = {}
    for step in (step for own in known.values() for step in own):
        if isinstance(cause := step.to, Diagnosis):
            key = keys.setdefault(cause, _key(step, cause))
            groups.setdefault(key, {})[step] = cause
    shared = {key: _shared(cluster, group) for key, group in groups.items()}
    return {
        subject: [
            replace(step, to=shared[keys[step.to]]) if isinstance(step.to, Diagnosis) else step
            for step in own
        ]
        for subject, own in known.items()
    }


def _key(step: Step, cause: Diagnosis) -> object:
    """Return a value that is the same for causes that belong together."""
    if cause.kind == Kind.STARTING and not step.target:
        # The pods of a workload are often at different stages of their start.
        return step.subject.workload
    return (cause.kind, cause.evidence) if cause.evidence else cause


def _shared(cluster: Cluster, group: dict[Step, Diagnosis]) -> Diagnosis:
    """Return one cause for a group of steps.

    Its objects and its advice include all that must be corrected.
    """
    steps = sorted(group, key=lambda step: step.subject.name)
    first = group[steps[0]]
    sentence = first.sentence
    # The pods of an operator are workloads of their own, but they share their sentence.
    others = {group[step]: step.subject.workload for step in steps if group[step] != first}
    if others and first.kind != Kind.STARTING:
        names = [*map(cluster.called, others.values())]
        sentence += f", and the same goes for {first_few(names)}"
    advice = first.advice
    if isinstance(advice, Edit) and str(advice.resource) == str(steps[0].subject.workload):
        advice = replace(advice, sources=tuple(_source(step.subject.workload) for step in steps))
    objects = tuple(
        dict.fromkeys(resource for cause in group.values() for resource in cause.objects)
    )
    return replace(first, sentence=sentence, advice=advice, objects=objects)


def _source(workload: Workload) -> Object:
    """Return the object to edit. An operator or a CronJob would undo a change to its workload."""
    kind, name = controller_of(workload.manifest)
    return workload if kind in ("", "Node") else named(kind, workload.namespace, name)
