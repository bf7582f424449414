"""Give the gate the application's variables and mounts, without copying any secret."""

from __future__ import annotations

import re

import msgspec

from service_precheck.stack.model.api.charts import Installer
from service_precheck.stack.model.api.sources import EnvVar, VolumeMount
from service_precheck.stack.model.api.unknown import has_unknown_part
from service_precheck.stack.model.containers.gates import is_gate
from service_precheck.stack.model.containers.resolved import (
    VARIABLE,
    ResolvedContainer,
    as_started,
    resolved_containers,
)
from service_precheck.stack.model.objects.stack import Stack
from service_precheck.stack.model.objects.workloads import Where, Workload
from service_precheck.targets.drivers import libpq
from service_precheck.targets.masking import secrets_in
from service_precheck.targets.parsing.variables import is_secret

# The gate reads these itself for a PostgreSQL target, as psql does.
LIBPQ_VARIABLES = ("PGOPTIONS", "PGPASSWORD", *libpq.VARIABLES.values())
# An absolute path in an option or a parameter, or as a whole value.
_PATH = re.compile(r"(?:^|=|file://|unix://)(/[^#&,;) ]+)")


def shared_variables(name: str, container: ResolvedContainer) -> list[EnvVar] | None:
    """Return a variable after those that it uses as `$(NAME)`, or None if a gate cannot have it."""
    needed, pending = set(), [name]
    while pending:
        current = pending.pop()
        variable = container.declarations.get(current)
        if variable is None or not _can_share(variable, container):
            return None
        needed.add(current)
        pending += set(VARIABLE.findall(variable.value or "")) - needed
    variables = [item for item in container.declarations.values() if item.name in needed]
    return None if _reveal_secret(variables) else variables


def _can_share(variable: EnvVar, container: ResolvedContainer) -> bool:
    # One gate serves all containers of a pod, so each name can have only one value.
    for other in application_containers(container):
        if other.declarations.get(variable.name, variable) != variable:
            return False
    if variable.value_from is None:
        # Flux may not replace `${NAME}` in the gate as it does in the application.
        return "${" not in (variable.value or "")
    is_reference = bool(variable.source or variable.field_path)
    return is_reference and has_stable_source(variable, container.workload, container.stack)


def _reveal_secret(variables: list[EnvVar]) -> bool:
    """Return True if the literal values among some variables may contain a secret."""
    literals: dict[str, str] = {}
    for variable in variables:
        if variable.value:
            value = literals[variable.name] = as_started(variable.value, literals)
            suspects = [value] if is_secret(variable.name, "any") else secrets_in(value)
            if any(VARIABLE.sub("", suspect) for suspect in suspects):
                return True
    return False


def has_stable_source(variable: EnvVar, workload: Workload, stack: Stack) -> bool:
    """Return False if a gate cannot know or follow the name of a variable's Secret or ConfigMap."""
    source = variable.source
    if source is None:
        return True
    if has_unknown_part(source.name):
        return False
    if workload.chart is None or workload.chart.installer is Installer.KUSTOMIZE:
        return True
    # kustomize updates a generated name in pods, but not in a post-renderer.
    config = stack.named(source.kind.lower(), workload.namespace, source.name)
    return config is None or config.patch_name == config.name


def application_containers(container: ResolvedContainer) -> list[ResolvedContainer]:
    """Return all containers in the pod of a container, except its gates."""
    found = resolved_containers(container.workload, container.stack)
    return [other for other in found if other.where is Where.MAIN or not is_gate(other.spec)]


def paths_in(text: str) -> list[str]:
    """Return the files that a target, a URL or a variable names."""
    return _PATH.findall(text.replace("%2F", "/"))


def shared_mount(path: str, container: ResolvedContainer) -> VolumeMount | None:
    """Return the read-only mount that gives a gate one of the container's paths, or None."""
    mount = container.spec.mount_at(path)
    if mount is None or mount.sub_path_expr:
        return None
    return msgspec.structs.replace(mount, read_only=True)


def readable_mounts(texts: list[str], container: ResolvedContainer) -> list[VolumeMount] | None:
    """Return the mounts for all paths in some texts, or None if a gate may not be able to read one.

    The gate runs before any container that could fill a volume, and as a user of its own.
    """
    mounts = []
    for path in (path for text in texts for path in paths_in(text)):
        mount = shared_mount(path, container)
        if mount is None:
            return None
        volume = container.workload.pod.volume(mount.name)
        if not volume.sources or not volume.is_readable_by_all:
            return None
        mounts.append(mount)
    return mounts
