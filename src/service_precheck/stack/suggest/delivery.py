"""Decide how a gate reaches a workload."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from enum import StrEnum

from service_precheck.stack.model.api.charts import Installer
from service_precheck.stack.model.api.injection import annotated_targets
from service_precheck.stack.model.api.unknown import has_unknown_part
from service_precheck.stack.model.objects.base import HOOK, Object
from service_precheck.stack.model.objects.stack import Stack
from service_precheck.stack.model.objects.workloads import Workload
from service_precheck.stack.model.start.replacement import is_immutable
from service_precheck.stack.suggest.reasons import Reason
from service_precheck.stack.suggest.targets.sharing import has_stable_source

from .suggestion import Plans, Suggestion, gates_in


class Delivery(StrEnum):
    """How a gate gets into a pod. The values appear in the JSON output."""

    PATCH = "patch"
    POST_RENDERER = "post-renderer"
    ANNOTATION = "annotation"
    NONE = "none"


Refusals = Mapping[tuple[Stack, Workload], Reason]


@dataclass(frozen=True)
class Promise:
    """The plans of a run, and the gates among them that it does not deliver."""

    plans: Plans
    refusals: Refusals

    @property
    def gates(self) -> dict[tuple[Stack, Workload], list[Suggestion]]:
        """The gates that the run delivers."""
        delivered = {}
        for stack, suggestions in self.plans.items():
            for workload, gate in gates_in(suggestions).items():
                if (stack, workload) not in self.refusals:
                    delivered[stack, workload] = gate
        return delivered

    @property
    def left_out(self) -> list[tuple[Stack, Suggestion, Reason]]:
        """The other suggestions, each with the reason."""
        omitted = []
        for stack, suggestions in self.plans.items():
            for suggestion in suggestions:
                refusal = self.refusals.get((stack, suggestion.workload.template_owner))
                if suggestion.reason:
                    omitted.append((stack, suggestion, suggestion.reason))
                elif refusal:
                    omitted.append((stack, suggestion, refusal))
        return omitted


def delivery_of(workload: Workload, stack: Stack) -> Delivery:
    """Return the way by which a gate reaches a workload."""
    if workload.chart and HOOK in workload.annotations:
        # Helm 3 does not pass hooks to a post-renderer, and they run in an order of their own.
        return Delivery.NONE
    patch_target = patch_target_of(workload, stack)
    if patch_target is None:
        return Delivery.ANNOTATION
    return Delivery.PATCH if patch_target is workload else Delivery.POST_RENDERER


def patch_target_of(resource: Object, stack: Stack) -> Object | None:
    """Return the object to patch in order to change another: itself, its HelmRelease, or None."""
    if isinstance(resource, Workload) and annotated_targets(resource.template):
        # A gate from a patch would make the policy ignore the annotation.
        return None
    if _is_patchable(resource):
        return resource
    if resource.chart and resource.chart.installer is Installer.FLUX:
        release = stack.get(resource.chart.release)
        if release and _is_patchable(release):
            return release
    return None


def _is_patchable(resource: Object) -> bool:
    return resource.chart is None or resource.chart.installer is Installer.KUSTOMIZE


def rejects_patch(workload: Workload, stack: Stack) -> bool:
    """Return True if a cluster that already has a workload would reject the patch with its gate."""
    return patch_target_of(workload, stack) is not None and is_immutable(workload, stack)


def why_undeliverable(suggestion: Suggestion, stack: Stack) -> Reason | None:
    """Return the reason why no output can contain a suggestion, or None."""
    workload = suggestion.workload
    if delivery_of(workload.template_owner, stack) is Delivery.NONE:
        return Reason.HELM_HOOK
    if has_unknown_part(workload.name):
        return Reason.RANDOM_NAME
    if not all(has_stable_source(item, workload, stack) for item in suggestion.variables):
        return Reason.UNSTABLE_SOURCE
    return None
