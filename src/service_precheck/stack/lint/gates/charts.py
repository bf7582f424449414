"""Find the gates that a chart's upgrade has left without their Secret, key or volume.

A suggested gate uses only what its pod also uses. So the pod is the evidence, and the unread parts
of a stack do not matter.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass

from service_precheck.stack.lint.findings import Finding, Level, Rule
from service_precheck.stack.model.api.containers import Container
from service_precheck.stack.model.api.injection import is_injected
from service_precheck.stack.model.api.sources import Source
from service_precheck.stack.model.containers.gates import is_gate
from service_precheck.stack.model.containers.resolved import ResolvedContainer, resolved_containers
from service_precheck.stack.model.objects.stack import Stack
from service_precheck.stack.model.objects.workloads import Where, Workload

_REMEDY = "correct the gate, or remove it and run precheck suggest again"


@dataclass(frozen=True)
class _Loss:
    """Something that a gate uses. `cause` is the one that `sources` gives to the same error."""

    name: str
    is_sure: bool
    cause: str = ""


def check_chart_gates(workload: Workload, stack: Stack) -> Iterator[Finding]:
    """Yield a finding for each part that a gate uses, and that the workload's chart lacks."""
    chart = workload.chart
    if chart is None:
        return
    gates, others = [], []
    for container in resolved_containers(workload, stack):
        if container.where is not Where.INIT or not is_gate(container.spec):
            others.append(container)
        elif not is_injected(container.spec):
            gates.append(container.spec)

    for gate in gates:
        for loss in (*_lost_from_pod(gate, workload), *_lost_sources(gate, others)):
            level = Level.of(is_sure=loss.is_sure and chart.is_exact)
            problem = (
                f"the gate {gate.name} uses the {loss.name}, "
                f"which the chart {chart.name} {chart.version} does not have"
            )
            yield Finding(level, Rule.MISSING, workload, problem, _REMEDY, loss.cause)


def _lost_from_pod(gate: Container, workload: Workload) -> Iterator[_Loss]:
    names = {volume.name for volume in workload.pod.volumes}
    names |= {claim.metadata.name for claim in workload.spec.volume_claim_templates}
    for mount in gate.volume_mounts:
        if mount.name not in names:
            yield _Loss(f"volume {mount.name}", is_sure=True)
    for container in workload.pod.init_containers:
        # A patch names the containers before its gate. If the chart drops one, the name remains.
        if not container.image:
            yield _Loss(f"init container {container.name}", is_sure=True)


def _lost_sources(gate: Container, others: list[ResolvedContainer]) -> Iterator[_Loss]:
    for variable in gate.env:
        source = variable.source
        if source is None or not others or _may_exist(source, others):
            continue
        config = others[0].config(source)
        # Without one of these signs, somebody may have created the key by hand, only for the gate.
        has_moved = any(variable.name in other.declarations for other in others)
        is_rendered = config is not None and config.chart is not None
        is_sure = (has_moved or is_rendered) and not source.is_optional

        whole = f"{source.kind} {source.name}"
        if config or _used_keys(source, others):
            yield _Loss(f"key {source.key} of the {whole}", is_sure, f"{source} {source.key}")
        else:
            yield _Loss(whole, is_sure, whole)


def _may_exist(source: Source, others: list[ResolvedContainer]) -> bool:
    """Return True if the stack has a key, or if the application relies on it, too."""
    used = _used_keys(source, others)
    if source.key in used or source.key in others[0].values_from(source):
        return True
    all_keys = others[0].keys_of(source)
    if all_keys is None:
        return "" in used
    return source.key in all_keys


def _used_keys(source: Source, others: list[ResolvedContainer]) -> set[str]:
    """Return the keys that the application takes from the same object. "" means all of them."""
    uses = []
    for container in others:
        uses += container.spec.variable_sources
    for volume in others[0].workload.pod.volumes:
        uses += volume.sources
    return {use.key for use in uses if (use.kind, use.name) == (source.kind, source.name)}
