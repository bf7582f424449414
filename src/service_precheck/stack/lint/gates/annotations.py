"""Find the annotations for which the admission policy adds no gate."""

from __future__ import annotations

from collections.abc import Iterator

from service_precheck.command_line import WAIT_FOR
from service_precheck.stack.lint.findings import Finding, Level, Rule
from service_precheck.stack.model.api import injection
from service_precheck.stack.model.objects.base import IGNORE, OWN_SCHEMA, PATCH_NAME
from service_precheck.stack.model.objects.workloads import Workload


def check_annotations(workload: Workload) -> Iterator[Finding]:
    """Yield an error if the pods of an annotated workload will not wait for the targets."""
    template = workload.template
    unknown = [key for key in template.metadata.annotations if _is_misspelled(key)]
    if unknown:
        problem = f"the admission policy does not know the annotation {unknown[0]}"
        remedy = f"write {WAIT_FOR} or {injection.CONTAINER}"
    elif WAIT_FOR in workload.annotations and WAIT_FOR not in template.metadata.annotations:
        problem = f"the annotation {WAIT_FOR} is on the {workload.kind}, where it has no effect"
        remedy = f"move it to {'.'.join(workload.traits.template)}.metadata.annotations"
    elif not injection.has_targets(template):
        return
    elif own := injection.own_gate(template):
        problem = f"{WAIT_FOR} has no effect, because the pod already has the gate {own.name}"
        remedy = "move all targets into the annotation, or into that init container"
    elif injection.chosen_container(template) is None and workload.pod.containers:
        problem = f"Kubernetes rejects its pods, because {injection.CONTAINER} names no container"
        remedy = f"write one of {', '.join(item.name for item in workload.pod.containers)}"
    else:
        return
    yield Finding(Level.ERROR, Rule.ANNOTATION, workload, problem, remedy)


def _is_misspelled(key: str) -> bool:
    is_ours = key.partition("/")[0] in injection.GATES
    return is_ours and key not in (WAIT_FOR, injection.CONTAINER, IGNORE, OWN_SCHEMA, PATCH_NAME)
