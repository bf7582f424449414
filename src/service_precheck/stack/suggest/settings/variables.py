"""The variables of a container, and which of them a gate can share.

Their values may be passwords. They serve for comparisons, and must not reach any output.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from hashlib import sha256

from service_precheck.stack.model.api.charts import Installer
from service_precheck.stack.model.api.sources import EnvVar, Source, SourceKind, ValueFrom
from service_precheck.stack.model.containers.gates import is_gate
from service_precheck.stack.model.containers.resolved import (
    MASKED,
    ResolvedContainer,
    resolved_containers,
)
from service_precheck.stack.model.containers.secrets import SecretValue, revealed
from service_precheck.stack.model.containers.settings import Meaning, key_named
from service_precheck.stack.model.objects.stack import Stack, once_per_instance
from service_precheck.stack.model.objects.workloads import Where, Workload


@dataclass(frozen=True)
class Variable:
    """A variable that is certain to have a value.

    value: for `NAME_FILE`, this is the content of the file at `path`. If the variable `is_hidden`,
        this is a hash of its source, so that two uses of one key are still equal.
    value_from: the reference that provides the same value, or None for a literal.
    """

    value: str = field(repr=False)
    value_from: ValueFrom | None = None
    path: str = ""
    is_hidden: bool = False


@once_per_instance
def variables_of(container: ResolvedContainer) -> Mapping[str, Variable]:
    """Return the variables of a container that are certain to have a value."""
    found = {}
    in_env = {declaration.name for declaration in container.spec.env}
    for name, declaration in container.declarations.items():
        if name not in in_env and name not in container.environment:
            # An operator should create this key, but with `envFrom`, the pod starts without it.
            continue
        variable = _variable(declaration, container)
        if variable.value:
            found[name] = variable
    return found


def _variable(declaration: EnvVar, container: ResolvedContainer) -> Variable:
    source = declaration.source
    if source and _is_hidden(source, container):
        identity = ascii((container.workload.namespace, source.name, source.key))
        digest = sha256(identity.encode()).hexdigest()
        return Variable(digest, declaration.value_from, is_hidden=True)
    value = container.environment.get(declaration.name, "")
    if declaration.name.endswith("_FILE") and isinstance(value, str):
        content = container.mounted.get(value, "")
        return Variable(revealed(content), declaration.value_from, path=value)
    return Variable(revealed(value), declaration.value_from)


def _is_hidden(source: Source, container: ResolvedContainer) -> bool:
    """Return True for a Secret's key that is encrypted, or required but not in the input."""
    if source.kind is not SourceKind.SECRET:
        return False
    value = container.values_from(source).get(source.key)
    if isinstance(value, SecretValue):
        return value.is_encrypted
    return not source.is_optional


@once_per_instance
def shared_variables(container: ResolvedContainer) -> Mapping[str, ValueFrom]:
    """Return the variables that a gate can get by reference.

    One gate serves all containers of a pod, so each name can have only one source.
    """
    shared = {}
    for name, value_from in _references(container).items():
        if has_stable_source(container.declarations[name], container.workload, container.stack):
            shared[name] = value_from
    for other in application_containers(container):
        for name, value_from in _references(other).items():
            if shared.get(name) != value_from:
                shared.pop(name, None)
    return shared


def has_stable_source(variable: EnvVar, workload: Workload, stack: Stack) -> bool:
    """Return False if a gate cannot know or follow the name of a variable's Secret or ConfigMap."""
    source = variable.source
    if source is None:
        return True
    if MASKED in source.name:
        return False
    if workload.chart is None or workload.chart.installer is Installer.KUSTOMIZE:
        return True
    # kustomize updates a generated name in pods, but not in a post-renderer or a policy.
    config = stack.named(source.kind.lower(), workload.namespace, source.name)
    return config is None or config.patch_name == config.name


def application_containers(container: ResolvedContainer) -> list[ResolvedContainer]:
    """Return all containers in the pod of a container, except the gates from earlier runs."""
    found = resolved_containers(container.workload, container.stack)
    return [other for other in found if other.where is Where.MAIN or not is_gate(other.spec)]


def _references(container: ResolvedContainer) -> dict[str, ValueFrom]:
    variables = variables_of(container)
    return {name: found.value_from for name, found in variables.items() if found.value_from}


def port_variable(name: str, container: ResolvedContainer) -> str:
    """Return `DB_PORT` for `DB_HOST` if a container has it, or else ""."""
    for other in container.declarations:
        key = key_named(other)
        if key.meaning is Meaning.PORT and key.stem and key.stem == key_named(name).stem:
            return other
    return ""
