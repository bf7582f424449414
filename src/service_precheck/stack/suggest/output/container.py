"""Write the container of a gate."""

from __future__ import annotations

import json
from collections.abc import Iterator
from dataclasses import replace

import yaml

from service_precheck.core.project import documentation
from service_precheck.stack.inputs.settings import FILE_NAME
from service_precheck.stack.model.api.containers import Container
from service_precheck.stack.model.api.sources import EnvVar, VolumeMount
from service_precheck.stack.model.containers.gates import has_gate_image
from service_precheck.stack.model.objects.workloads import Workload
from service_precheck.stack.suggest.resources import GateResources
from service_precheck.stack.suggest.suggestion import Suggestion
from service_precheck.stack.suggest.targets.check import TargetCheck

from .text import as_yaml, comment, nested

_HARDENING = """\
securityContext:
  runAsNonRoot: true
  runAsUser: 65532
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
  seccompProfile: {type: RuntimeDefault}
"""


def gate_container(gate: list[Suggestion], image: str, variables: list[EnvVar]) -> str:
    """Return the fields of the container that waits for the suggestions of one workload."""
    workload = gate[0].workload
    text = f"name: {_free_name(workload)}\n"
    if workload.chart and workload.chart.is_release_guessed:
        text += comment(guessed_release(workload.chart.release_name))
    text += yaml.safe_dump({"image": image, "imagePullPolicy": "IfNotPresent"})
    if not has_gate_image(Container(image=image)):
        text += "command: [service-precheck]\n"
    text += nested("args", "".join(map(_argument, gate)))
    if variables:
        text += nested("env", as_yaml(variables))
    if env_from := dict.fromkeys(item for check in _checks(gate) for item in check.env_from):
        text += nested("envFrom", as_yaml(list(env_from)))
    if mounts := gate_mounts(gate):
        text += nested("volumeMounts", as_yaml(mounts))
    return text + _resources(gate[0].resources) + _HARDENING


def guessed_release(name: str) -> str:
    """Return the warning that hosts and Secrets may contain a wrong release name."""
    return f"This assumes the release name {name}; set yours with --release or in {FILE_NAME}."


def _resources(resources: GateResources) -> str:
    fields = {}
    for name, cpu in (("requests", resources.cpu.request), ("limits", resources.cpu.limit)):
        fields[name] = {"cpu": cpu} if cpu else {}
        fields[name]["memory"] = resources.memory
    return nested("resources", as_yaml(fields))


def gate_variables(gate: list[Suggestion]) -> list[EnvVar]:
    """Return the variables that a gate shares with the application.

    Only an unlimited wait requires its keys. Kubernetes does not start a container without them.
    """
    by_name: dict[str, EnvVar] = {}
    for suggestion in gate:
        for variable in suggestion.variables:
            if suggestion.has_timeout:
                by_name.setdefault(variable.name, _optional(variable))
            else:
                by_name[variable.name] = variable
    return list(by_name.values())


def _optional(variable: EnvVar) -> EnvVar:
    source = variable.source
    if source is None:
        return variable
    return EnvVar.from_key(variable.name, replace(source, is_optional=True), source.key)


def gate_mounts(gate: list[Suggestion]) -> list[VolumeMount]:
    """Return the mounts that a gate shares with the application."""
    by_path = {}
    for check in _checks(gate):
        for mount in check.mounts:
            by_path[mount.mount_path] = mount
    return list(by_path.values())


def _checks(gate: list[Suggestion]) -> Iterator[TargetCheck]:
    for suggestion in gate:
        yield from suggestion.checks.values()


def _free_name(workload: Workload) -> str:
    taken = {container.name for container in workload.containers}
    name, number = "precheck", 1
    while name in taken:
        number += 1
        name = f"precheck-{number}"
    return name


def _argument(suggestion: Suggestion) -> str:
    """Return a target as an item of a list, after the comments that explain it."""
    return f"{explanation(suggestion)}- {json.dumps(suggestion.target)}\n"


def explanation(suggestion: Suggestion) -> str:
    """Return the comments with the evidence for a target, and with its caveats."""
    checks = list(suggestion.checks.values())
    text = comment(_origin(suggestion))
    if checks[0].caveat:
        text += comment(checks[0].caveat)
    if suggestion.migration:
        text += comment(_migration_advice(suggestion.migration))
    return text


def _origin(suggestion: Suggestion) -> str:
    evidence = str(suggestion.evidence)
    if suggestion.is_hidden or suggestion.name == evidence:
        return evidence
    return f"{suggestion.name}: {evidence}"


def _migration_advice(job: Workload) -> str:
    advice = f"add a target with #migration=VERSION to wait-for in {FILE_NAME}"
    guide = documentation("guides/migrations")
    return f"{job} migrates this database. To wait for the migration, {advice}; see {guide}"
