"""The variables of a container, and how a gate can share them."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, field
from hashlib import sha256

from service_precheck.kubernetes.objects import Json, part, parts, text
from service_precheck.stack.model.containers import Source, environment, mounted, sources
from service_precheck.stack.model.objects import Stack, Workload, once_per_stack
from service_precheck.stack.model.secrets import SecretValue


@dataclass(frozen=True)
class Variable:
    """A variable. For `NAME_FILE`, the `value` is the content of the file at `path`.

    value: for comparisons only. If it `is_hidden`, a hash of its source replaces it.
    source: the `valueFrom` that provides the same value. It is empty for a literal.
    """

    value: str = field(repr=False)
    source: Json
    path: str = ""
    is_hidden: bool = False


@once_per_stack
def variables_of(container: Json, workload: Workload, stack: Stack) -> dict[str, Variable]:
    """Return the variables of a container that are certain to have a value."""
    values, files = environment(container, workload, stack), mounted(container, workload, stack)
    found = {}
    for name, source in _sources(container, workload, stack).items():
        value, path = values.get(name), ""
        if name.endswith("_FILE") and isinstance(value, str):
            path = value
            value = files.get(path)
        if hidden := next(_hidden(source, workload, stack), None):
            value = sha256(
                ascii((workload.namespace, hidden.name, hidden.key)).encode()
            ).hexdigest()
        if value and revealed(value):
            found[name] = Variable(revealed(value), source, path, bool(hidden))
    return found


def revealed(value: str | SecretValue) -> str:
    """Return the text of a variable or a file."""
    return value if isinstance(value, str) else value.reveal()


def _sources(container: Json, workload: Workload, stack: Stack) -> dict[str, Json]:
    found: dict[str, Json] = {}
    for entry in parts(container, "envFrom"):
        for source in sources(entry):
            for key in source.data(workload, stack):
                reference = {"name": source.name, "key": key}
                found[text(entry, "prefix") + key] = {f"{source.kind}KeyRef": reference}
    return found | {text(item, "name"): part(item, "valueFrom") for item in parts(container, "env")}


def _hidden(value_from: Json, workload: Workload, stack: Stack) -> Iterator[Source]:
    """Yield a required key of a Secret that is encrypted, or not in the input."""
    for source in sources(value_from):
        secret = source.resource(workload, stack)
        data = part(secret.manifest, "data") | part(secret.manifest, "stringData") if secret else {}
        if source.kind == "secret" and not source.is_optional and data.get(source.key) is None:
            yield source
