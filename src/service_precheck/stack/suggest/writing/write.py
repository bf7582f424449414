"""Plan the edits, and render them before anything is written."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

from service_precheck.core.errors import invalid
from service_precheck.stack.inputs.boundary import Boundary
from service_precheck.stack.inputs.reader import Reader
from service_precheck.stack.inputs.repository import Inputs
from service_precheck.stack.model.objects.stack import Stack
from service_precheck.stack.model.objects.workloads import Workload
from service_precheck.stack.suggest.delivery import (
    Promise,
    patch_target_of,
    rejects_patch,
)
from service_precheck.stack.suggest.output.component import SIGNATURE, component_with, keys_in
from service_precheck.stack.suggest.reasons import Reason
from service_precheck.stack.suggest.suggestion import Suggestion, gates_in, share_cpu

from .edits import edited_files
from .placements import COMPONENT, Placement, Survey, find_placements
from .scope import Scope, file_of, home_of, used_paths
from .trial import Surprise, surprises

Planner = Callable[[Stack], list[Suggestion]]


@dataclass(frozen=True)
class Draft:
    """The new content of some files, and the gates that have arrived in a trial with it.

    earlier: the placements that already had a patch.
    has_failed: True if a gate has failed its trial. `files` is then empty.
    """

    files: dict[Path, bytes]
    promise: Promise
    earlier: list[Placement]
    has_failed: bool


def draft(reader: Reader, planner: Planner, image: str) -> Draft:
    """Return the edits for the paths of a reader. Raises UsageError."""
    scope = Scope(reader.boundary)
    reader = _with_other_users(reader, scope)
    current, bare = reader.read(), without_generated_gates(reader)
    survey = Survey(scope, current, bare, {stack: _plan(planner, stack) for stack in bare.stacks})
    share_cpu(survey.plans, _home_of_gate)

    components = _own_components(current, reader.boundary)
    places = [(file, key) for file, text in components.items() for key in keys_in(text)]
    everywhere = find_placements(survey.plans, image, places)
    placements = list(filter(survey.is_named, everywhere))
    for placement in placements:
        placement.refusal = survey.refusal(placement)
    # A run without some chart, or for only one of two clusters, must not remove their gates.
    kept = {
        placement.file
        for placement in everywhere
        if (placement.file, placement.key) in places
        and (placement.refusal or placement not in placements)
    }
    for placement in placements:
        if placement.file in kept and not placement.refusal:
            placement.refusal = Reason.COMPONENT_KEPT
    while found := _try(placements, survey, reader):
        for placement in _culprits(found, survey, reader):
            placement.refusal = Reason.FAILED_TRIAL
    has_failed = any(placement.refusal is Reason.FAILED_TRIAL for placement in placements)
    for placement in placements:
        if has_failed and not placement.refusal:
            placement.refusal = Reason.WITHHELD

    earlier = [placement for placement in placements if (placement.file, placement.key) in places]
    files = edited_files(placements, reader.boundary)
    return Draft(files, _promise(placements, survey), earlier, has_failed)


def without_generated_gates(reader: Reader) -> Inputs:
    """Return the stacks as if our Components had no patches. Raises UsageError."""
    components = _own_components(reader.read(), reader.boundary)
    return reader.read(dict.fromkeys(components, component_with("").encode()))


def _home_of_gate(workload: Workload, stack: Stack) -> Path:
    return home_of(patch_target_of(workload, stack) or workload)


def _plan(planner: Planner, stack: Stack) -> list[Suggestion]:
    """Return the suggestions, and leave out those whose patch a running cluster would reject."""
    suggestions = planner(stack)
    for workload, gate in gates_in(suggestions).items():
        if rejects_patch(workload, stack):
            for suggestion in gate:
                suggestion.reason = Reason.IMMUTABLE
    return suggestions


def _with_other_users(reader: Reader, scope: Scope) -> Reader:
    """Return a reader for the whole repository if another part of it applies the named files."""
    named = reader.read()
    surroundings = scope.surroundings(named)
    if not surroundings:
        return reader
    wider = reader.with_folders(surroundings)
    return wider if scope.is_used_elsewhere(named, wider.read()) else reader


def _own_components(inputs: Inputs, boundary: Boundary) -> dict[Path, str]:
    texts = {}
    for folder in filter(boundary.is_folder, sorted(used_paths(inputs))):
        try:
            text = boundary.read(folder / COMPONENT).decode()
        except (OSError, UnicodeDecodeError):
            continue
        if SIGNATURE.search(text):
            texts[folder / COMPONENT] = text
    return texts


def _try(placements: list[Placement], survey: Survey, reader: Reader) -> list[Surprise]:
    result = reader.read(edited_files(placements, reader.boundary))
    accepted = [placement for placement in placements if not placement.refusal]
    return list(surprises(accepted, survey, result))


def _culprits(found: list[Surprise], survey: Survey, reader: Reader) -> list[Placement]:
    """Return at least one placement to give up. Raises UsageError if none explains the result."""
    culprits = []
    for suspects in {surprise.suspects for surprise in found if surprise.suspects}:
        culprits += _narrowed(list(suspects), survey, reader)
    if not culprits:
        resource = found[0].resource
        problem = f"no file was written, because the gates would also change {resource}"
        remedy = "run without --write, and add the Component yourself"
        raise invalid(problem, remedy, resource.source)
    return culprits


def _narrowed(suspects: list[Placement], survey: Survey, reader: Reader) -> list[Placement]:
    """Return the suspects that also fail without the others, by bisection, or else all of them."""
    if len(suspects) == 1:
        return suspects
    middle = len(suspects) // 2
    culprits = []
    for half in (suspects[:middle], suspects[middle:]):
        if _try(half, survey, reader):
            culprits += _narrowed(half, survey, reader)
    return culprits or suspects


def _promise(placements: list[Placement], survey: Survey) -> Promise:
    """Return the outcome for the workloads that the user has named."""
    outcomes = {
        (use.stack, use.patch_target): placement.refusal
        for placement in placements
        for use in placement.uses
    }
    plans = {}
    refusals: dict[tuple[Stack, Workload], Reason] = {}
    for stack, suggestions in survey.plans.items():
        plans[stack] = [item for item in suggestions if _is_of_interest(item, stack, survey)]
        for workload in gates_in(plans[stack]):
            patch_target = patch_target_of(workload, stack)
            if patch_target is None:
                refusals[stack, workload] = Reason.NEEDS_ANNOTATION
            elif refusal := outcomes.get((stack, patch_target), Reason.IN_BASE):
                refusals[stack, workload] = refusal
    return Promise(plans, refusals)


def _is_of_interest(suggestion: Suggestion, stack: Stack, survey: Survey) -> bool:
    workload, scope = suggestion.workload, survey.scope
    return scope.includes(workload, stack, survey.bare) or scope.covers(file_of(workload))
