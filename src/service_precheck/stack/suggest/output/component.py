"""Print one kustomize Component for all stacks of the input."""

from __future__ import annotations

from collections import Counter, defaultdict
from dataclasses import replace
from itertools import chain
from textwrap import indent

from service_precheck.stack.model.objects.stack import Stack
from service_precheck.stack.model.objects.workloads import Workload
from service_precheck.stack.suggest.suggestion import Plans, Suggestion, gates_in

from .patches import patch
from .text import as_yaml, list_item, nested, omissions

_HEADER = """\
# Save this as precheck/kustomization.yaml, and add `components: [precheck]` to
# the kustomization that contains these workloads.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
"""
_DIFFERS = "the gate differs between the stacks; run suggest on only one of them"

# The kind and the name by which a patch finds its workloads.
_PatchKey = tuple[str, str]


def component(plans: Plans, image: str) -> str:
    """Return one Component that fits each stack. It leaves out the gates in which they differ."""
    variants = defaultdict(set)
    for stack, suggestions in plans.items():
        for key, patches in _patches(suggestions, image, stack).items():
            variants[key].add(patches)
    agreed = {key: texts.pop() for key, texts in variants.items() if len(texts) == 1}

    outcomes = []
    for suggestion in chain(*plans.values()):
        if not suggestion.reason and _key(suggestion.workload.template_owner) not in agreed:
            suggestion = replace(suggestion, reason=_DIFFERS)
        outcomes.append(suggestion)

    items = "".join(agreed.values())
    body = nested("patches", items) if items else "patches: []\n"
    return _HEADER + body + omissions(outcomes)


def _key(workload: Workload) -> _PatchKey:
    return workload.kind, workload.patch_name


def _patches(suggestions: list[Suggestion], image: str, stack: Stack) -> dict[_PatchKey, str]:
    """Return the items of `patches` for each workload of a stack, or "" if it gets no gate."""
    # A patch would also find a namesake that has no template of its own.
    namesakes = Counter(map(_key, dict.fromkeys((*stack.workloads, *stack.template_users))))
    patches = dict.fromkeys(namesakes, "")
    for workload, gate in gates_in(suggestions).items():
        key = _key(workload)
        target = as_yaml(_target(workload, is_unique=namesakes[key] == 1))
        body = indent(patch(workload, gate, image, stack), "  ")
        patches[key] += list_item(f"target: {target}patch: |\n{body}")
    return patches


def _target(workload: Workload, *, is_unique: bool) -> dict[str, str]:
    """Return a patch's selector. An overlay sets its prefix and namespace after its patches."""
    names = dict.fromkeys((workload.patch_name, workload.name))
    pattern = "|".join(names).replace(".", r"\.")
    target = {"kind": workload.kind, "name": pattern}
    if workload.traits.is_custom:
        # Other operators may use the same name for a kind.
        target["group"] = workload.traits.group
    if not is_unique:
        target["namespace"] = workload.namespace
    return target
