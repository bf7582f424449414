"""Compare the rendered result of some edits with what they promise."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass

from service_precheck.stack.inputs.repository import Inputs
from service_precheck.stack.model.objects.base import Object
from service_precheck.stack.model.objects.stack import Stack
from service_precheck.stack.model.objects.workloads import Workload
from service_precheck.stack.suggest.output.container import gate_variables
from service_precheck.stack.suggest.output.patches import gate_list
from service_precheck.stack.suggest.position import gate_position
from service_precheck.stack.suggest.suggestion import Suggestion

from .placements import Placement, Survey, Use, counterpart
from .scope import home_of


@dataclass(frozen=True)
class Surprise:
    """An object that is not as promised, and the placements that may be the cause."""

    resource: Object
    suspects: tuple[Placement, ...]


def surprises(placements: list[Placement], survey: Survey, result: Inputs) -> Iterator[Surprise]:
    """Yield each object that lacks its gate, or that has changed in any other way."""
    renewed: dict[tuple[Stack, Object], tuple[Placement, Use]] = {}
    for placement in placements:
        for use in placement.uses:
            for member in use.members:
                renewed[use.stack, member] = placement, use

    for stack in survey.bare.stacks:
        for bare in stack.objects:
            new = counterpart(bare, stack, result)
            old = counterpart(bare, stack, survey.current)
            if (stack, bare) in renewed:
                placement, use = renewed[stack, bare]
                if new is None:
                    yield Surprise(bare, _neighbors(use.patch_target, placements))
                elif not _is_as_promised(new, bare, use):
                    yield Surprise(bare, (placement,))
            elif old and not (new and new.has_manifest_of(old)):
                yield Surprise(bare, _neighbors(bare, placements))

    for stack in result.stacks:
        for resource in stack.objects:
            if counterpart(resource, stack, survey.bare) is None:
                yield Surprise(resource, _neighbors(resource, placements))


def _neighbors(resource: Object, placements: list[Placement]) -> tuple[Placement, ...]:
    """Return the placements in an object's overlay, and those for other copies of the object."""
    home, found = home_of(resource), []
    for placement in placements:
        if placement.home == home or any(
            use.patch_target.source == resource.source for use in placement.uses
        ):
            found.append(placement)
    return tuple(found)


def _is_as_promised(new: Object, bare: Object, use: Use) -> bool:
    if not isinstance(bare, Workload) or not isinstance(new, Workload):
        # If a HelmRelease lost a post-renderer, the objects of its chart would differ.
        return new.has_manifest_of(bare, except_at=gate_list(bare))
    if bare not in use.gates:
        return new.has_manifest_of(bare)
    return _has_gate(new, bare, use.gates[bare])


def _has_gate(new: Workload, bare: Workload, gate: list[Suggestion]) -> bool:
    """Return True if the gate is the only difference, and follows all that it must follow."""
    names = {container.name for container in bare.pod.init_containers}
    targets = [suggestion.target for suggestion in gate]
    variables = {variable.name for variable in gate_variables(gate)}
    for index, container in enumerate(new.pod.init_containers):
        if container.name in names:
            continue
        if index < gate_position(gate) or list(container.args) != targets:
            return False
        if {variable.name for variable in container.env} != variables:
            return False
        return new.has_manifest_of(bare, except_at=(*gate_list(bare), container.name))
    return False
