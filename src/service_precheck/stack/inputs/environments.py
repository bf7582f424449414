"""Tell environments apart: two files that define the same object cannot run together."""

import os
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from itertools import chain
from pathlib import Path

from service_precheck.stack.model.api.documents import Document
from service_precheck.stack.model.api.meta import Reference
from service_precheck.stack.model.objects.networking import Service
from service_precheck.stack.model.objects.operators.releases import Release
from service_precheck.stack.model.objects.parsing import class_for
from service_precheck.stack.model.objects.workloads import Workload

from .files import STDIN

# Keeps the cost linear in a collection of unrelated examples, where the rest is a stack of its own.
MAX_COPIES = 10

# The names of the variants on the way to a path, such as `("prod", "europe")`.
_Names = tuple[str, ...]
_Contents = Mapping[Path, list[Document]]


@dataclass(frozen=True)
class Environment:
    """Paths that run together. `top` is their first variant, or else their common folder.

    `is_partial` is True if it may need objects of another environment.
    """

    paths: list[Path]
    top: Path
    is_partial: bool


def environments(contents: _Contents) -> Iterator[Environment]:
    """Yield the environments among some files.

    If `db/dev/a.yaml` and `db/prod/a.yaml` define the same object, `db/dev` and `db/prod` are
    variants. Variants with the same name belong together, and all environments share the rest.
    """
    variants: set[Path] = set()
    contested: set[Reference] = set()
    for identity, first, second in _conflicts(contents):
        contested.add(identity)
        variants.update(_branch(first, second), _branch(second, first))

    groups: dict[_Names, list[Path]] = {}
    for path in contents:
        names = tuple(step.name for step in _steps_to(path) if step in variants)
        groups.setdefault(names, []).append(path)

    # Each group without further variants inside shares the paths of the groups around it.
    outer = {prefix for names in groups for prefix in _prefixes(names)}
    shared = {
        names: [groups.get(prefix, []) for prefix in _prefixes(names)]
        for names in sorted(groups.keys() - outer)
    }
    if sum(map(len, chain(*shared.values()))) > MAX_COPIES * len(contents):
        for _, own in sorted(groups.items()):
            yield Environment(own, _top(own, variants), is_partial=True)
        return
    for names, around in shared.items():
        paths = list(chain(*around, groups[names]))
        present = {document.reference for path in paths for document in contents[path]}
        yield Environment(paths, _top(groups[names], variants), is_partial=not contested <= present)


def _steps_to(path: Path) -> list[Path]:
    return [*reversed(path.parents), path]


def _branch(path: Path, other: Path) -> Iterator[Path]:
    """Yield the first step to a path that does not also lead to another path, if there is one."""
    for step in _steps_to(path):
        if not other.is_relative_to(step):
            yield step
            return


def _prefixes(names: _Names) -> list[_Names]:
    return [names[:length] for length in range(len(names))]


def _top(paths: list[Path], variants: set[Path]) -> Path:
    for step in reversed(_steps_to(min(paths))):
        if step in variants:
            return step
    files = [path for path in paths if path != STDIN]
    if not files:
        return STDIN
    common = os.path.commonpath([os.path.abspath(file) for file in files])
    return Path(common if files[0].is_absolute() else os.path.relpath(common))


def _conflicts(contents: _Contents) -> Iterator[tuple[Reference, Path, Path]]:
    """Yield each object that two paths define, with these paths."""
    last: dict[Reference, tuple[Path, Document]] = {}
    for path in sorted(contents):
        for document in contents[path]:
            other_path, other = last.get(document.reference, (path, document))
            last[document.reference] = path, document
            if other_path != path and not _may_repeat(document, other):
                yield document.reference, other_path, path


def _may_repeat(document: Document, other: Document) -> bool:
    """The applications of one environment often repeat a Namespace or a ConfigMap."""
    if issubclass(class_for(document.reference), (Release, Service, Workload)):
        return False
    return document.manifest.get("data") == other.manifest.get("data")
