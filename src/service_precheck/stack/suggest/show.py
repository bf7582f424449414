"""Print suggestions as a kustomize Component, or as plain `initContainers`."""

from __future__ import annotations

import json
import math
from collections import Counter, defaultdict
from collections.abc import Iterator
from dataclasses import replace
from itertools import count
from textwrap import indent, wrap

import yaml

from service_precheck.core.text import escaped
from service_precheck.kubernetes.objects import Json, part, text
from service_precheck.stack.model.containers import Where, containers
from service_precheck.stack.model.gates import has_gate_image
from service_precheck.stack.model.objects import TEMPLATES, Stack, Workload

from .plan import Suggestion, any_of

Plans = dict[Stack, list[Suggestion]]

_HEADER = """\
# Save this as precheck/kustomization.yaml, and add `components: [precheck]` to
# the kustomization that contains these workloads.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:"""
_HARDENING = """\
resources:
  requests: {cpu: 10m, memory: 48Mi}
  limits: {memory: 64Mi}
securityContext:
  runAsNonRoot: true
  runAsUser: 65532
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
  seccompProfile: {type: RuntimeDefault}
"""


def component(plans: Plans, image: str) -> str:
    """Return one Component that fits each stack. It leaves out the gates in which they differ."""
    variants = defaultdict[tuple[str, str], dict[Stack, str]](dict)
    for stack, suggestions in plans.items():
        gates = _gates(suggestions)
        namesakes = Counter(map(_key, stack.workloads))
        for workload in stack.workloads:
            patches = variants[_key(workload)]
            patches.setdefault(stack, "")
            if workload in gates:
                patches[stack] += _selector(workload, is_unique=namesakes[_key(workload)] == 1)
                patches[stack] += indent(_patch(gates[workload], image, stack), " " * 6)
    agreed = {key: set(v.values()).pop() for key, v in variants.items() if len({*v.values()}) == 1}
    differs = "the gate differs between the stacks; run suggest on only one of them"
    outcomes = [
        found if _key(found.workload) in agreed else replace(found, reason=found.reason or differs)
        for suggestions in plans.values()
        for found in suggestions
    ]
    body = "".join(agreed.values())
    return _HEADER + (f"\n{body}" if body else " []\n") + "".join(_left_out(outcomes))


def init_containers(plans: Plans, image: str) -> str:
    """Return one YAML document for each workload that needs a gate."""
    documents = (
        "---\n"
        + _comment(f"{workload.namespace}/{workload}" + f" in {stack.name}" * (len(plans) > 1))
        + f"initContainers:\n{indent(_container(gate, image, Stack([])), '  ')}"
        for stack, suggestions in plans.items()
        for workload, gate in _gates(suggestions).items()
    )
    notes = _left_out([found for suggestions in plans.values() for found in suggestions])
    return ("".join(documents) or "initContainers: []\n") + "".join(notes)


def _key(workload: Workload) -> tuple[str, str]:
    return workload.kind, workload.patch_name


def _gates(suggestions: list[Suggestion]) -> dict[Workload, list[Suggestion]]:
    gates = defaultdict(list)
    for suggestion in (found for found in suggestions if not found.reason):
        gates[suggestion.workload].append(suggestion)
    return gates


def _left_out(suggestions: list[Suggestion]) -> Iterator[str]:
    if not suggestions:
        yield "\n# No workload in the input has the address of a server in its settings.\n"
    names = defaultdict[str, dict[str, set[str]]](lambda: defaultdict(set))
    for found in (suggestion for suggestion in suggestions if suggestion.reason):
        names[found.reason][f"{found.workload.namespace}/{found.workload}"].add(found.name)
    for reason, clients in names.items():
        yield "\n" + _comment(f"Left out: {reason}")
        for client, servers in clients.items():
            yield _comment(f"  {client} -> {', '.join(sorted(servers))}")


def _selector(workload: Workload, *, is_unique: bool) -> str:
    """Return the start of a patch. An overlay sets its prefix and namespace after its patches."""
    names = "|".join(dict.fromkeys((workload.patch_name, workload.name))).replace(".", r"\.")
    target: Json = {"kind": workload.kind, "name": names}
    if not is_unique:
        target["namespace"] = workload.namespace
    return f"  - target: {_yaml(target)}    patch: |\n"


def _patch(gate: list[Suggestion], image: str, stack: Stack) -> str:
    workload = gate[0].workload
    # kustomize puts the containers of a patch first, in their order.
    body = "".join(f"- {_yaml({'name': name})}" for name in _before(gate))
    body += _container(gate, image, stack)
    for field in reversed((*TEMPLATES[workload.kind], "spec", "initContainers")):
        body = f"{field}:\n{indent(body, '  ')}"
    head = {"apiVersion": text(workload.manifest, "apiVersion"), "kind": workload.kind}
    return _yaml(head | {"metadata": {"name": workload.patch_name}}) + body


def _before(gate: list[Suggestion]) -> list[str]:
    """Return the containers before a gate. A sidecar may provide the network that it needs."""
    workload, users = gate[0].workload, {suggestion.evidence.container for suggestion in gate}
    names, end = [], 0
    for container, where in containers(workload):
        if text(container, "name") in users:
            break
        if container is not workload.injected_gate:
            names.append(text(container, "name"))
        if where is Where.SIDECAR and not has_gate_image(container):
            end = len(names)
    return names[:end]


def _container(gate: list[Suggestion], image: str, stack: Stack) -> str:
    """Return a gate as an item of a list. kustomize resolves its references into `stack`."""
    workload = gate[0].workload
    taken = {text(container, "name") for container, _ in containers(workload)}
    names = (f"precheck-{number}".removesuffix("-1") for number in count(1))
    body = yaml.safe_dump({"image": image, "imagePullPolicy": "IfNotPresent"})
    if not has_gate_image({"image": image}):
        body += "command: [service-precheck]\n"
    body += "args:\n"
    for suggestion in gate:
        checks = list(suggestion.checks.values())
        target = any_of([check.target for check in checks])
        notes = filter(None, (f"{suggestion.name}: {suggestion.evidence}", checks[0].limit))
        body += indent(f"{''.join(map(_comment, notes))}- {json.dumps(target)}\n", "  ")
    checks = [check for suggestion in gate for check in suggestion.checks.values()]
    sources = {name: source for check in checks for name, source in check.sources.items()}
    env = [{"name": n, "valueFrom": _reference(s, workload, stack)} for n, s in sources.items()]
    mounts = {text(mount, "mountPath"): mount for check in checks for mount in check.mounts}
    for field, items in (("env", env), ("volumeMounts", list(mounts.values()))):
        if items:
            body += f"{field}:\n{indent(_yaml(items), '  ')}"
    return f"- name: {next(n for n in names if n not in taken)}\n{indent(body + _HARDENING, '  ')}"


def _reference(source: Json, workload: Workload, stack: Stack) -> Json:
    """Return a `valueFrom` without the hash of a generated name, which changes with the data."""
    field = next(iter(source))
    kind = field.removesuffix("KeyRef").lower()
    found = stack.named(kind, workload.namespace, text(source, field, "name"))
    return {field: part(source, field) | ({"name": found.patch_name} if found else {})}


def _comment(sentence: str) -> str:
    lines = wrap(escaped(sentence, 10_000), 78, subsequent_indent="    ", break_on_hyphens=False)
    return "".join(f"# {line}\n" for line in lines)


def _yaml(value: object) -> str:
    return yaml.safe_dump(value, default_flow_style=None, sort_keys=False, width=math.inf)
