"""Tell environments apart: two files that define the same object cannot run together."""

from __future__ import annotations

import os
from collections import defaultdict
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from pathlib import Path

from service_precheck.stack.model.api.documents import Document
from service_precheck.stack.model.api.meta import Reference
from service_precheck.stack.model.objects.networking import Service
from service_precheck.stack.model.objects.parsing import class_for
from service_precheck.stack.model.objects.releases import Release
from service_precheck.stack.model.objects.workloads import Workload

from .boundary import STDIN
from .manifests import Content

# Keeps the cost linear in a collection of unrelated examples, where the rest is a stack of its own.
MAX_COPIES = 10


@dataclass(frozen=True)
class Environment:
    """Paths that run together. `top` is their first variant, or else their common folder.

    `is_partial` is True if it may need objects of another environment.
    """

    paths: list[Path]
    top: Path
    is_partial: bool


def environments(contents: Mapping[Path, Content]) -> Iterator[Environment]:
    """Yield the environments among some files and folders.

    If `db/dev/a.yaml` and `db/prod/a.yaml` define the same object, `db/dev` and `db/prod` are
    variants. Variants with the same name belong together, and all environments share the rest.
    """
    variants: set[Path] = set()
    contested: set[Reference] = set()
    for resource, first, second in _conflicts(contents):
        contested.add(resource)
        for path, other in ((first, second), (second, first)):
            own = [folder for folder in (path, *path.parents) if not other.is_relative_to(folder)]
            variants.update(own[-1:])
    groups = defaultdict[tuple[str, ...], list[Path]](list)
    for path in contents:
        names = (step.name for step in (*reversed(path.parents), path) if step in variants)
        groups[tuple(names)].append(path)
    shared = {key[:length] for key in groups for length in range(len(key))}
    leaves = groups.keys() - shared
    copies = sum(len(groups.get(key[:length], [])) for key in leaves for length in range(len(key)))
    may_share = copies <= MAX_COPIES * len(contents)
    for key in sorted(leaves if may_share else groups):
        lengths = range(0 if may_share else len(key), len(key) + 1)
        paths = [path for length in lengths for path in groups.get(key[:length], [])]
        present = {resource.reference for path in paths for resource in contents[path].objects}
        first = min(groups[key])
        common = Path(os.path.commonpath([path for path in paths if path != STDIN] or paths))
        top = next((step for step in (first, *first.parents) if step in variants), common)
        yield Environment(paths, top, not (may_share and contested <= present))


def _conflicts(contents: Mapping[Path, Content]) -> Iterator[tuple[Reference, Path, Path]]:
    last: dict[Reference, tuple[Path, Document]] = {}
    for path in sorted(contents):
        for resource in contents[path].objects:
            other_path, other = last.get(resource.reference, (path, resource))
            last[resource.reference] = path, resource
            # The applications of one environment often repeat a Namespace or a ConfigMap.
            differs = resource.manifest.get("data") != other.manifest.get("data")
            is_unique = issubclass(class_for(resource.reference), (Release, Service, Workload))
            if other_path != path and (differs or is_unique):
                yield resource.reference, other_path, path
