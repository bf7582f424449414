"""Choose the place for the gates of each workload and HelmRelease.

They go into a Component of the outermost overlay, which the fewest clusters share.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path

from service_precheck.stack.inputs.repository import Inputs
from service_precheck.stack.inputs.skipped_inputs import SkipReason
from service_precheck.stack.model.objects.base import Object
from service_precheck.stack.model.objects.operators.applications import Application
from service_precheck.stack.model.objects.stack import Stack
from service_precheck.stack.model.objects.workloads import Workload
from service_precheck.stack.suggest.delivery import patch_target_of
from service_precheck.stack.suggest.output.component import headed_patch, key_of
from service_precheck.stack.suggest.output.patches import (
    Gates,
    can_merge,
    gates_by_patch_target,
    patch_key,
)
from service_precheck.stack.suggest.reasons import Reason
from service_precheck.stack.suggest.suggestion import Plans, gates_in

from .scope import Scope, file_of, home_of

COMPONENT = Path("precheck", "kustomization.yaml")
# An earlier run may have seen these parts, with other options or with a network.
_PASSING_SKIPPED_INPUTS = {
    SkipReason.CHART,
    SkipReason.UNAVAILABLE,
    SkipReason.OTHER_VERSION,
    SkipReason.REMOTE,
}


@dataclass(frozen=True)
class Use:
    """A patch target as one stack sees it. `lines` is the patch that it needs there, or ""."""

    stack: Stack
    patch_target: Object
    gates: Gates
    lines: str

    @property
    def members(self) -> list[Object]:
        """The patch target, and the objects of its chart."""
        stack = self.stack
        return [item for item in stack.objects if patch_target_of(item, stack) == self.patch_target]


@dataclass(eq=False)
class Placement:
    """The place for one patch. It has no `uses` if its object is gone."""

    file: Path
    key: str
    uses: list[Use] = field(default_factory=list)
    refusal: Reason | None = None

    @property
    def is_in_component(self) -> bool:
        """False if no kustomization has the object. `file` is then its manifest."""
        return self.file.parts[-2:] == COMPONENT.parts

    @property
    def home(self) -> Path:
        """The overlay or the manifest."""
        return self.file.parent.parent if self.is_in_component else self.file

    @property
    def lines(self) -> str:
        """The new patch, or "" to remove the old one."""
        return self.uses[0].lines if self.uses else ""


def find_placements(plans: Plans, image: str, earlier: list[tuple[Path, str]]) -> list[Placement]:
    """Return a placement for each patch target with a gate, and for each old patch."""
    placements = {place: Placement(*place) for place in earlier}
    wanted = set(earlier)
    for stack in plans:
        for place, use in _uses(plans, image, stack):
            placements.setdefault(place, Placement(*place)).uses.append(use)
            if use.gates:
                wanted.add(place)
    return [placements[place] for place in sorted(wanted)]


def _uses(plans: Plans, image: str, stack: Stack) -> Iterator[tuple[tuple[Path, str], Use]]:
    patch_targets = gates_by_patch_target(plans[stack], stack)
    # Flux may apply one folder several times. Each of them is a build of its own.
    builds = {item: (item.applied_by, home_of(item), patch_key(item)) for item in patch_targets}
    namesakes = Counter(builds.values())
    for patch_target, gates in patch_targets.items():
        is_unique = namesakes[builds[patch_target]] == 1
        file = patch_target.overlay / COMPONENT if patch_target.overlay else file_of(patch_target)
        lines = (
            headed_patch(patch_target, gates, image, stack, is_unique=is_unique) if gates else ""
        )
        yield (
            (file, key_of(patch_target, is_unique=is_unique)),
            Use(stack, patch_target, gates, lines),
        )


@dataclass(frozen=True)
class Survey:
    """The repository as it is on the disk (`current`), and without our patches (`bare`)."""

    scope: Scope
    current: Inputs
    bare: Inputs
    plans: Plans

    def is_named(self, placement: Placement) -> bool:
        """Return True if a placement belongs to the paths on the command line."""
        if self.scope.covers(placement.home):
            return True
        return any(
            self.scope.includes(use.patch_target, use.stack, self.bare) for use in placement.uses
        )

    def refusal(self, placement: Placement) -> Reason | None:
        """Return the reason to leave a placement alone, or None."""
        if not placement.uses:
            return Reason.UNREAD if self._may_hide_patch_target(placement) else None
        if not placement.is_in_component:
            return Reason.NO_KUSTOMIZATION
        if placement.lines and self._is_unapplied(placement):
            return Reason.NOT_APPLIED
        for use in placement.uses:
            charts = [member.chart for member in use.members if member.chart]
            if any(chart.is_other_version for chart in charts):
                return Reason.OTHER_VERSION
            if not charts and not isinstance(use.patch_target, Workload):
                return Reason.UNREAD
        return Reason.SHARED if self._affects_others(placement) else None

    @property
    def _lacks_objects(self) -> bool:
        return bool(self.bare.broken) or not _PASSING_SKIPPED_INPUTS.isdisjoint(self.bare.unseen)

    def _may_hide_patch_target(self, placement: Placement) -> bool:
        """Return False if the patch target is surely gone. No HelmRelease's chart contains it."""
        if self.bare.broken:
            return True
        for stack, entries in self.bare.entries.items():
            if stack.has_unseen_parts and any(
                placement.home in paths for paths in entries.values()
            ):
                return self._lacks_objects
        return False

    def _is_unapplied(self, placement: Placement) -> bool:
        """Return True if Flux or Argo CD deploys this repository, but not a placement's folder."""
        if self.scope.is_operand(placement.home) or not any(map(_is_cluster, self.bare.stacks)):
            return False
        return not any(_is_cluster(use.stack) for use in placement.uses)

    def _affects_others(self, placement: Placement) -> bool:
        for use in placement.uses:
            if use.lines != placement.lines or not self.scope.includes(
                use.patch_target, use.stack, self.bare
            ):
                return True
        if self._is_base_of_another(placement):
            return True
        # This also finds a stack that does not build, and whose objects we therefore lack.
        known = {entry for use in placement.uses for entry in self.bare.entries[use.stack]}
        for entries in self.bare.entries.values():
            if any(placement.home in entries[entry] for entry in entries.keys() - known):
                return True
        return False

    def _is_base_of_another(self, placement: Placement) -> bool:
        """Return True if an overlay would inherit a gate that is not meant for it."""
        use = placement.uses[0]
        for stack in self.bare.stacks:
            for other in (*stack.template_users, *stack.releases):
                is_copy = (other.source, other.kind) == (
                    use.patch_target.source,
                    use.patch_target.kind,
                )
                inherits = other.overlay != placement.home and placement.home in other.overlay_paths
                if is_copy and inherits and not self._needs_same_gate(other, stack, use):
                    return True
        return False

    def _needs_same_gate(self, other: Object, stack: Stack, use: Use) -> bool:
        """Return True if the patch of a named object merges with an inherited one."""
        if not isinstance(other, Workload) or not can_merge(other):
            return False
        own = [item.target for item in gates_in(self.plans[stack]).get(other, [])]
        inherited = [item.target for gate in use.gates.values() for item in gate]
        return own == inherited and self.scope.includes(other, stack, self.bare)


def counterpart(resource: Object, stack: Stack, reading: Inputs) -> Object | None:
    """Return the same object in another reading of the repository, or None."""
    # A stack of sibling overlays may get another name if one of them does not build.
    namesakes = [other for other in reading.stacks if other.name == stack.name]
    for other in namesakes or reading.stacks:
        found = other.get(resource.reference)
        if found and found.overlay == resource.overlay:
            return found
    return None


def _is_cluster(stack: Stack) -> bool:
    return bool(stack.all(Application)) or any(r.kind == "Kustomization" for r in stack.releases)
