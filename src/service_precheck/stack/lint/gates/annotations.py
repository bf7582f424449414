"""Find the reasons why the pods of an annotated workload will not wait as intended."""

from collections.abc import Iterator

from service_precheck.arguments import OPEN, WAIT_FOR
from service_precheck.stack.lint.findings import Finding, Level, Rule
from service_precheck.stack.model.api import injection
from service_precheck.stack.model.api.containers import Container
from service_precheck.stack.model.api.injection import CONTAINER, INJECT
from service_precheck.stack.model.objects.base import IGNORE
from service_precheck.stack.model.objects.workloads import Workload

_KNOWN = (WAIT_FOR, OPEN, CONTAINER, IGNORE)

# The level, the problem and the remedy.
_Problem = tuple[Level, str, str]


def check_annotations(workload: Workload) -> Iterator[Finding]:
    """Yield the findings about a workload's annotations, and about the gate that reads them."""
    problems = list(_in_annotations(workload))
    if gate := injection.component_gate(workload.template):
        problems += _with_the_component(workload, gate)
    elif _has_wrong_label(workload):
        remedy = f'set it to "true" or first, in the metadata of the {workload.kind} itself'
        problems.append((Level.ERROR, f"the label {INJECT} has no effect", remedy))
    elif injection.annotated_targets(workload.template):
        problems += _with_the_policy(workload)
    for level, problem, remedy in problems:
        yield Finding(level, Rule.ANNOTATION, workload, problem, remedy)


def _has_wrong_label(workload: Workload) -> bool:
    if INJECT in workload.metadata.labels:
        return workload.metadata.labels[INJECT] not in ("true", "first")
    return INJECT in workload.template.metadata.labels


def _in_annotations(workload: Workload) -> Iterator[_Problem]:
    annotations = workload.template.metadata.annotations
    for key in annotations:
        if key.partition("/")[0] in injection.GATES and key not in _KNOWN:
            problem = f"the gate does not know the annotation {key}"
            yield Level.ERROR, problem, f"write {WAIT_FOR}, {CONTAINER} or {OPEN}"
    for key in (WAIT_FOR, OPEN):
        if key in workload.annotations and key not in annotations:
            problem = f"the annotation {key} is on the {workload.kind}, where it has no effect"
            remedy = f"move it to {'.'.join(workload.traits.template)}.metadata.annotations"
            yield Level.ERROR, problem, remedy
    if injection.is_opened(workload.template):
        problem = f"its pods start without waiting, because they have the annotation {OPEN}"
        yield Level.WARNING, problem, "remove the annotation when the incident is over"


def _with_the_component(workload: Workload, gate: Container) -> Iterator[_Problem]:
    if own := injection.own_gate(workload.template):
        problem = f"the pod has two gates, {own.name} and {gate.name}, and {OPEN} opens only one"
        remedy = f"move all targets into {WAIT_FOR}, or remove the label {INJECT}"
        yield Level.WARNING, problem, remedy
    if not workload.pod.containers:
        return
    first = workload.pod.containers[0]
    if workload.template.metadata.annotations.get(CONTAINER, first.name) != first.name:
        problem = f"{CONTAINER} has no effect, because the Component always copies {first.name}"
        yield Level.ERROR, problem, "remove the annotation, or use the admission policy"
    if set(gate.env) != set(first.env) or gate.env_from != first.env_from:
        problem = f"the gate {gate.name} has other variables than the container {first.name}"
        yield Level.ERROR, problem, "add the Component to a kustomization above all patches"


def _with_the_policy(workload: Workload) -> Iterator[_Problem]:
    if workload.pod.needs_windows:
        problem = f"{WAIT_FOR} has no effect, because the gate does not run in Windows pods"
        yield Level.WARNING, problem, "remove the annotation"
    elif own := injection.own_gate(workload.template):
        problem = f"{WAIT_FOR} has no effect, because the pod already has the gate {own.name}"
        remedy = "move all targets into the annotation, or into that init container"
        yield Level.ERROR, problem, remedy
    elif injection.chosen_container(workload.template) is None and workload.pod.containers:
        problem = f"Kubernetes rejects its pods, because {CONTAINER} names no container"
        names = ", ".join(container.name for container in workload.containers)
        yield Level.ERROR, problem, f"write one of {names}"
