"""Choose the place of a gate among the init containers."""

from __future__ import annotations

import re

from service_precheck.stack.model.api.sources import SourceKind
from service_precheck.stack.model.containers.gates import has_gate_image, is_gate
from service_precheck.stack.model.containers.resolved import ResolvedContainer, resolved_container
from service_precheck.stack.model.containers.secrets import revealed
from service_precheck.stack.model.objects.stack import Stack
from service_precheck.stack.model.objects.workloads import Where
from service_precheck.stack.suggest.targets.check import Strength

from .suggestion import Suggestion

_SUBJECT = "(?:db|database|pg|postgres(?:ql)?|mysql|mariadb|mongo(?:db)?|user|role)s?"
_VERB = "(?:init(?:iali[sz]e)?|create|ensure|bootstrap|provision|setup|prepare)"
# The name of a container or an image, such as `init-db` or `postgres-init`.
_CREATOR = re.compile(rf"\b(?:{_VERB}-?{_SUBJECT}|{_SUBJECT}-?{_VERB})\b")
_CREATING_COMMAND = re.compile(
    r"(?i)\bcreate ?(?:user|role|database|db)\b|\balter (?:user|role)\b|\badd_user\b"
    r"|\b(?:db|database|ecto)[:.](?:create|prepare|setup)\b"
)
_ONLY_USES_CREDENTIALS = re.compile("migrat|flyway|liquibase|alembic|upgrade|wait")


def gate_position(gate: list[Suggestion]) -> int:
    """Return the number of init containers before a gate.

    It follows the containers that may create a user, and precedes the others that use its servers.
    It also follows the earlier sidecars, which may provide the network.
    """
    workload = gate[0].workload
    clients = {suggestion.evidence.container for suggestion in gate}
    earliest = position = max(suggestion.earliest_position for suggestion in gate)
    for index, container in enumerate(workload.pod.init_containers[earliest:], earliest):
        if container.name in clients:
            break
        if workload.containers[container] is Where.SIDECAR and not has_gate_image(container):
            position = index + 1
    return position


def earliest_position(suggestion: Suggestion, stack: Stack) -> int:
    """Return the number of init containers up to the last one that a target may need.

    Such a container may create the target's user, or copy its files into a shared volume.
    """
    workload = suggestion.workload
    position = 0
    if Strength.URL in suggestion.strengths:
        names = {mount.name for check in suggestion.checks.values() for mount in check.mounts}
        writable = {name for name in names if not workload.pod.volume(name).sources}
        for number, spec in enumerate(workload.pod.init_containers, 1):
            may_copy = any(mount.name in writable for mount in spec.volume_mounts)
            if may_copy or _may_create_user(resolved_container(spec.name, workload, stack)):
                position = number
    return position


def _may_create_user(container: ResolvedContainer) -> bool:
    """Return True if an init container's name or script says so, or if it gets a Secret."""
    spec = container.spec
    if container.where is not Where.INIT or is_gate(spec):
        return False
    names = f"{spec.name} {spec.image_name}"
    scripts = (*spec.words, *map(revealed, container.mounted.values()))
    if _CREATOR.search(names) or any(map(_CREATING_COMMAND.search, scripts)):
        return True
    if _ONLY_USES_CREDENTIALS.search(" ".join((names, *spec.words))):
        return False
    return any(source.kind is SourceKind.SECRET for source in spec.variable_sources)
