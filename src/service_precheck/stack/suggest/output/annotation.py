"""Print the annotation `service-precheck/wait-for`, to paste into the values of a chart."""

from __future__ import annotations

import json
from dataclasses import replace
from textwrap import indent

from service_precheck.command_line import WAIT_FOR
from service_precheck.stack.model.api.containers import Container
from service_precheck.stack.model.api.injection import (
    CONTAINER,
    chosen_container,
    is_injected,
    own_gate,
)
from service_precheck.stack.model.containers.resolved import resolved_container
from service_precheck.stack.model.objects.stack import Stack
from service_precheck.stack.model.objects.workloads import Where, Workload
from service_precheck.stack.suggest.delivery import Promise
from service_precheck.stack.suggest.reasons import Reason
from service_precheck.stack.suggest.suggestion import Plans, Suggestion, gates_in
from service_precheck.stack.suggest.targets.sharing import LIBPQ_VARIABLES

from .container import explanation, guessed_release
from .text import comment, nested, omissions, title_of

_USAGE = """\
# Add each annotation to the workload's pod template. Most charts call this value
# podAnnotations, but check `helm show values`. The annotation has no effect
# until you install the admission policy that `precheck policy` prints.
"""


def pod_annotations(plans: Plans) -> str:
    """Return one YAML document for each workload that needs a gate."""
    promise = promise_of_annotations(plans)
    documents = "".join(f"---\n{text}" for text in _documents(promise))
    return (_USAGE + documents if documents else "podAnnotations: {}\n") + omissions(promise)


def promise_of_annotations(plans: Plans) -> Promise:
    """Return the gates that an annotation can add, and the others."""
    refusals = {}
    for stack, suggestions in plans.items():
        for workload, gate in gates_in(suggestions).items():
            if own_gate(workload.template):
                refusals[stack, workload] = Reason.HAS_INIT_CONTAINER
            elif _container_for(gate, stack) is None:
                refusals[stack, workload] = Reason.NO_CONTAINER_FITS
    return Promise(plans, refusals)


def missing_annotations(promise: Promise) -> str:
    """Return the annotations for the pods that no patch can reach."""
    plans: dict[Stack, list[Suggestion]] = {stack: [] for stack in promise.plans}
    for stack, suggestion, reason in promise.left_out:
        if reason is Reason.NEEDS_ANNOTATION:
            plans[stack].append(suggestion)
    documents = "".join(_documents(promise_of_annotations(plans)))
    return _USAGE + documents if documents else ""


def _documents(promise: Promise) -> list[str]:
    return [
        comment(title_of(workload, stack, promise.plans)) + _values(workload, gate, stack)
        for (stack, workload), gate in promise.gates.items()
    ]


def _values(workload: Workload, gate: list[Suggestion], stack: Stack) -> str:
    chosen = _container_for(gate, stack)
    assert chosen is not None
    declared = resolved_container(chosen.name, workload, stack).declarations
    if not declared.keys().isdisjoint(LIBPQ_VARIABLES):
        gate = list(map(_without_libpq, gate))
    body = "".join(map(explanation, gate))
    if workload.chart and workload.chart.is_release_guessed:
        body += comment(guessed_release(workload.chart.release_name))
    clients = {suggestion.evidence.container for suggestion in gate}
    for container, where in workload.containers.items():
        if where is Where.INIT and container.name in clients:
            body += comment(f"The init container {container.name} runs before this gate.")
    if any(map(is_injected, workload.containers)):
        body += comment("Add these targets to the pod's existing annotation.")
    body += f"{WAIT_FOR}: |\n" + indent("".join(f"{item.target}\n" for item in gate), "  ")
    if chosen is not chosen_container(workload.template):
        body += f"{CONTAINER}: {json.dumps(chosen.name)}\n"
    return nested("podAnnotations", body)


def _without_libpq(suggestion: Suggestion) -> Suggestion:
    """Check only the port. libpq's variables may name a file in the application's image."""
    if suggestion.scheme != "postgresql":
        return suggestion
    checks = {address: check.port or check for address, check in suggestion.checks.items()}
    return replace(suggestion, checks=checks)


def _container_for(gate: list[Suggestion], stack: Stack) -> Container | None:
    """Return a container with all the variables and files that the targets need, or None."""
    workload = gate[0].workload
    candidates = [chosen_container(workload.template)]
    if not any(map(is_injected, workload.containers)):
        candidates += workload.pod.containers
    for container in filter(None, candidates):
        if all(_has_inputs_of(suggestion, container, stack) for suggestion in gate):
            return container
    return None


def _has_inputs_of(suggestion: Suggestion, container: Container, stack: Stack) -> bool:
    declared = resolved_container(container.name, suggestion.workload, stack).declarations
    mounted = {(mount.name, mount.mount_path) for mount in container.volume_mounts}
    return all(
        all(variable.name in declared for variable in check.variables)
        and all(source in container.env_from for source in check.env_from)
        and all((mount.name, mount.mount_path) in mounted for mount in check.mounts)
        for check in suggestion.checks.values()
    )
