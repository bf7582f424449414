"""Decide how a gate reaches a workload."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from enum import StrEnum

from service_precheck.stack.model.api.charts import Installer
from service_precheck.stack.model.containers.resolved import MASKED
from service_precheck.stack.model.objects.base import HOOK, Object
from service_precheck.stack.model.objects.stack import Stack
from service_precheck.stack.model.objects.workloads import Workload
from service_precheck.stack.model.start.replacement import is_immutable
from service_precheck.stack.suggest.settings.variables import has_stable_source

from .suggestion import Plans, Suggestion, gates_in

HOOKS_NOT_GATED = "Helm's hooks are not gated"
IMMUTABLE = (
    "Jobs and Pods are immutable, so the next sync would fail; let Argo CD or Flux replace them"
    " with a hook or force annotation, or paste the gate from --output helm"
)


class Delivery(StrEnum):
    """How a gate gets into a pod. The values appear in the JSON output."""

    PATCH = "patch"
    POST_RENDERER = "post-renderer"
    POLICY = "policy"
    NONE = "none"


class Refusal(StrEnum):
    """Why a run does not deliver a gate that it has planned, and what would help."""

    NEEDS_POLICY = "no patch can reach these pods; use --output policy or --output helm"
    NEEDS_PATCH = "a patch can reach these pods, so they need no policy; use --write"
    DIFFERS = "the gate differs between the stacks or overlays; use --write, or name only one"
    POLICY_DIFFERS = "the policy differs between the stacks; name only one of them"
    UNKNOWN_NAME = "a policy needs a fixed and valid name of the workload; use --output helm"
    SHARED = "the gate would also change another cluster or overlay; give each its own overlay"
    IN_BASE = "an overlay includes these files; name that overlay"
    OTHER_VERSION = "the chart was rendered from another version; use --download"
    UNREAD = "the gate may depend on a chart or file that was not read; try --download"
    ENCRYPTED = "SOPS has encrypted the file; list it in a kustomization.yaml"
    FOREIGN = "a file or folder named precheck is in the way; rename or remove it"
    LINKED = "the file is a link, or belongs to another repository; add an overlay"
    NOT_EDITABLE = "the file would need reformatting; use YAML's block style, or add an overlay"
    WITHHELD = "another gate failed its trial; fix that, or name only the other folders"
    FAILED_TRIAL = (
        "in a trial, the gate did not arrive or changed something else; look for a later patch of"
        " initContainers or postRenderers, or paste the gate from --output helm"
    )


Refusals = Mapping[tuple[Stack, Workload], Refusal]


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
    def left_out(self) -> list[tuple[Stack, Suggestion, str]]:
        """The other suggestions, each with the reason."""
        omitted = []
        for stack, suggestions in self.plans.items():
            for suggestion in suggestions:
                refusal = self.refusals.get((stack, suggestion.workload.template_owner))
                if suggestion.reason:
                    omitted.append((stack, suggestion, suggestion.reason))
                elif refusal:
                    omitted.append((stack, suggestion, refusal.value))
        return omitted


def delivery_of(workload: Workload, stack: Stack) -> Delivery:
    """Return the way by which a gate reaches a workload."""
    if workload.chart and HOOK in workload.annotations:
        # Helm 3 does not pass hooks to a post-renderer, and they run in an order of their own.
        return Delivery.NONE
    carrier = carrier_of(workload, stack)
    if carrier is None:
        return Delivery.POLICY
    return Delivery.PATCH if carrier is workload else Delivery.POST_RENDERER


def carrier_of(resource: Object, stack: Stack) -> Object | None:
    """Return the object to patch in order to change another: itself, its HelmRelease, or None."""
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
    return carrier_of(workload, stack) is not None and is_immutable(workload, stack)


def why_undeliverable(suggestion: Suggestion, stack: Stack) -> str:
    """Return the reason why no output can contain a suggestion, or ""."""
    delivery = delivery_of(suggestion.workload.template_owner, stack)
    if delivery is Delivery.NONE:
        return HOOKS_NOT_GATED
    if MASKED in suggestion.workload.name:
        return "the chart gives the workload a random name"
    if not all(
        has_stable_source(item, suggestion.workload, stack) for item in suggestion.variables
    ):
        return "the gate would need a Secret or ConfigMap whose name changes, or is unknown"
    return ""
