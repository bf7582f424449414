"""Write small repositories to the current folder."""

from collections.abc import Mapping
from pathlib import Path

import yaml

from service_precheck.stack.inputs.manifests import Inputs, read_stacks


def read(files: Mapping[str, object], path: str = ".") -> Inputs:
    """Write files, and read a path."""
    write(files)
    return read_stacks([path])


def write(files: Mapping[str, object]) -> None:
    """Write texts, documents or lists of documents."""
    for name, content in files.items():
        file = Path(name)
        file.parent.mkdir(parents=True, exist_ok=True)
        documents = content if isinstance(content, list) else [content]
        file.write_text(content if isinstance(content, str) else yaml.safe_dump_all(documents))


def services(inputs: Inputs) -> dict[str, list[str]]:
    """Return the names of the Services in each stack."""
    return {stack.name: sorted(name for _, name in stack.services) for stack in inputs.stacks}


def manifest(kind: str, name: str, version: str = "v1", **fields: object) -> dict[str, object]:
    """Return an object."""
    return {"apiVersion": version, "kind": kind, "metadata": {"name": name}, **fields}


def flux(name: str, path: str, source: str = "flux-system", **spec: object) -> dict[str, object]:
    """Return a Kustomization of Flux."""
    spec = {"path": path, "sourceRef": {"kind": "GitRepository", "name": source}, **spec}
    return manifest("Kustomization", name, "kustomize.toolkit.fluxcd.io/v1", spec=spec)
