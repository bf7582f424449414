"""Find the sets of parameters that the generators of an ApplicationSet produce.

See "Generators" in Argo CD's documentation of ApplicationSets.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator
from pathlib import Path, PurePosixPath

from service_precheck.kubernetes.objects import Json, part, parts, text
from service_precheck.stack.inputs.documents import InvalidYaml, listed, load_first
from service_precheck.stack.inputs.manifests import ManifestFiles, decoded
from service_precheck.stack.inputs.skipped_inputs import SkippedInput, SkippedInputs, SkipReason
from service_precheck.stack.model.api.conversion import convert
from service_precheck.stack.model.api.documents import Document
from service_precheck.stack.model.api.meta import LabelSelector, matches
from service_precheck.stack.model.api.unknown import MARK

from .checkouts import Checkouts
from .patterns import matches_file, matches_folder, tree
from .templates import NotGenerated, Templates, flattened, merged

# Limits the runs of generators and their results together, because matrices multiply both.
MAX_STEPS = 10_000


def kind_of(generator: Json) -> str:
    """Return a word such as `list` or `git`."""
    return next((key for key in generator if key != "selector"), "")


class Generators:
    """The generators of one ApplicationSet. `skipped_inputs` gets the parts that are not read."""

    def __init__(
        self, owner: Document, checkouts: Checkouts, files: ManifestFiles, templates: Templates
    ) -> None:
        self._owner = owner
        self._checkouts = checkouts
        self._files = files
        self._templates = templates
        self._steps = 0
        self.skipped_inputs: SkippedInputs = set()
        # True if a stand-in has taken the place of a generator.
        self.has_guessed = False

    def rows(self, generator: Json) -> list[Json]:
        """Return the sets of parameters of a generator. Raises NotGenerated and InvalidYaml."""
        readers = {
            "list": self._list,
            "git": self._git,
            "matrix": self._matrix,
            "clusters": self._clusters,
            "merge": self._merge,
        }
        kind = kind_of(generator)
        if kind not in readers:
            self.leave_out(kind)
            return []
        self._take_step()
        rows = []
        for row in readers[kind](part(generator, kind)):
            rows.append(row)
            self._take_step()
        if values := part(generator, kind, "values"):
            rows = list(map(merged, rows, self._templates.fill({"values": values}, rows)))
        return [row for row in rows if _is_selected(row, part(generator, "selector"))]

    def leave_out(self, kind: str) -> None:
        """Record that a generator is not read."""
        name = kind if re.fullmatch("[a-zA-Z]{1,30}", kind) else "unknown"
        self.skipped_inputs.add(
            SkippedInput(SkipReason.GENERATOR, f"{self._owner.source} ({name})")
        )

    def _take_step(self) -> None:
        self._steps += 1
        if self._steps > MAX_STEPS:
            raise NotGenerated

    def _list(self, fields: Json) -> Iterator[Json]:
        yield from parts(fields, "elements")
        yield from _mappings_in(text(fields, "elementsYaml"))

    def _clusters(self, _fields: Json) -> Iterator[Json]:
        """Yield the cluster of Argo CD itself, as a stand-in for all that it knows."""
        self.leave_out("clusters")
        self.has_guessed = True
        # The template may ask for any label or annotation.
        pattern = r'metadata\.(?:labels|annotations)(?:\.| +")([\w./-]+)'
        keys = dict.fromkeys(re.findall(pattern, str(self._owner.manifest)), MARK)
        yield {
            "name": "in-cluster",
            "nameNormalized": "in-cluster",
            "server": "https://kubernetes.default.svc",
            "metadata": {"labels": keys, "annotations": keys},
        }

    def _merge(self, fields: Json) -> Iterator[Json]:
        """Yield the parameters of the first generator, as a stand-in. The others override some."""
        self.leave_out("merge")
        self.has_guessed = True
        for base in parts(fields, "generators")[:1]:
            yield from self.rows(base)

    def _matrix(self, fields: Json) -> Iterator[Json]:
        if len(parts(fields, "generators")) != 2:
            raise NotGenerated
        first, second = parts(fields, "generators")
        rows = self.rows(first)
        # The second generator may use the parameters of the first. Its values also use its own.
        kind = kind_of(second)
        own = part(second, kind)
        templated = {name: value for name, value in own.items() if name != "values"}
        for row, filled in zip(rows, self._templates.fill(templated, rows), strict=True):
            for other in self.rows(second | {kind: own | filled}):
                yield merged(other, row)

    def _git(self, fields: Json) -> Iterator[Json]:
        top = self._checkouts.top(text(fields, "repoURL"), self._owner)
        if top is None:
            raise NotGenerated
        prefix = text(fields, "pathParamPrefix")
        for folder, names in tree(top, self._files, self.skipped_inputs):
            is_hidden = any(name.startswith(".") for name in folder.parts)
            if not is_hidden and _is_chosen(folder, parts(fields, "directories"), matches_folder):
                yield self._path_parameters(folder, "", prefix)
            for name in names:
                if _is_chosen(folder / name, parts(fields, "files"), matches_file):
                    for row in self._read(top / folder / name):
                        yield row | self._path_parameters(folder, name, prefix)

    def _read(self, file: Path) -> list[Json]:
        try:
            return _mappings_in(decoded(self._files.boundary.read(file))) or [{}]
        except (OSError, InvalidYaml) as error:
            self.skipped_inputs.add(self._files.broken(file, error))
            return []

    def _path_parameters(self, folder: PurePosixPath, filename: str, prefix: str) -> Json:
        names = {
            "basename": folder.name,
            "basenameNormalized": _normalized(folder.name),
            "filename": filename,
            "filenameNormalized": _normalized(filename),
        }
        row: Json
        if self._templates.is_go:
            row = {"path": {"path": str(folder), "segments": list(folder.parts), **names}}
        else:
            row = {"path": str(folder)}
            row |= {f"path.{key}": name for key, name in names.items()}
            row |= {f"path[{index}]": name for index, name in enumerate(folder.parts)}
        return {prefix: row} if prefix else row


def _is_chosen(
    path: PurePosixPath, rules: list[Json], fits: Callable[[PurePosixPath, str], bool]
) -> bool:
    matching = [rule for rule in rules if fits(path, text(rule, "path"))]
    return bool(matching) and not any(rule.get("exclude") for rule in matching)


def _is_selected(row: Json, selector: Json) -> bool:
    wanted = convert(selector, LabelSelector, "selector", [])
    return wanted is None or matches(wanted, dict(flattened(row, "")))


def _mappings_in(source: str) -> list[Json]:
    """Return the mapping in a text, or those of its list. Raises InvalidYaml."""
    return list(map(part, listed(load_first(source))))


def _normalized(name: str) -> str:
    return re.sub("[^a-z0-9.-]", "-", name.lower()).strip("-.")
