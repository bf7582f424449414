"""Read the documents of Kubernetes objects from files, folders and standard input."""

import json
import os
import re
import shlex
import sys
from collections import defaultdict
from collections.abc import Sequence
from pathlib import Path
from typing import BinaryIO

from service_precheck.core.errors import invalid
from service_precheck.formats.text import InvalidText, decoded
from service_precheck.kubernetes.objects import Json, part, text
from service_precheck.stack.model.api.documents import Document
from service_precheck.targets.masking import mask

from .documents import load
from .helm import Chart, templates_by_line
from .skipped_inputs import BrokenFile, SkipReason

STDIN = Path("-")
MAX_INPUT_BYTES = 256 << 20
# Below a folder, a larger file counts only if a manifest starts within this many bytes. Parsing
# needs ten times the size of a file in memory, and the file may be unrelated.
MAX_SEARCHED_BYTES = 4 << 20
_SUFFIXES = (".yaml", ".yml", ".json")
_SKIPPED_FOLDERS = (".git", ".terraform", ".venv", "node_modules")
# A folder with one of these files is the input of another tool.
_UNRENDERED = {
    "Chart.yaml": SkipReason.CHART,
    "kustomization.yaml": SkipReason.KUSTOMIZATION,
    "kustomization.yml": SkipReason.KUSTOMIZATION,
    "Kustomization": SkipReason.KUSTOMIZATION,
}
_RENDERERS = {SkipReason.CHART: "helm template", SkipReason.KUSTOMIZATION: "kustomize build"}
_COMPOSE_FILES = ("compose.yaml", "compose.yml", "docker-compose.yml", "docker-compose.yaml")
_MANIFEST = re.compile(r'^(apiVersion|kind):|^ {0,4}(\{ *"?|\t?")apiVersion"? *:', re.MULTILINE)
# The markup of Go templates, Jinja, ERB and envsubst.
_MARKUP = re.compile(r"\{[{%#]|<%|%\{|^ *\$", re.MULTILINE)
# How a value from SOPS starts, as text and in base64.
_CIPHERTEXT = ("ENC[AES256_GCM,", "RU5DW0FFUzI1Nl9HQ00s")
_TOO_LARGE = f"the input is larger than {MAX_INPUT_BYTES >> 20} MiB"
_SPLIT_IT = "split it into several files"


class _TooLarge(Exception):
    """Raised for a file or a pipe with more than MAX_INPUT_BYTES."""


class ManifestFiles:
    """The `documents` of each file that has some, and the inputs that are `broken` or `skipped`.

    `namespace` is for objects that do not name one. `program` is our command, for advice.
    An object from a template of the `chart` has that file as its source. Raises UsageError.
    """

    def __init__(
        self, paths: Sequence[str], namespace: str, program: str, chart: Chart | None
    ) -> None:
        self._chart = chart
        self._namespace = namespace
        self._program = program
        self._seen: set[str] = set()
        self.documents: dict[Path, list[Document]] = {}
        self.broken: set[BrokenFile] = set()
        self.skipped = defaultdict[SkipReason, set[str]](set)
        for path in paths:
            self._add(path)

    def _add(self, given: str) -> None:
        """Read a path that the user has named. `-` is standard input. Raises UsageError."""
        path = Path(given)
        try:
            if given == "-":
                self._parse(STDIN, _read_whole(sys.stdin.buffer))
            elif os.path.isdir(given):
                self._reject_unrendered(path, os.listdir(path))
                self._add_folder(path)
            else:
                with path.open("rb") as stream:
                    source = _read_whole(stream)
                self._reject_unrendered(path.parent, [path.name])
                self._parse(path, source)
        except OSError as error:
            raise invalid(f"cannot read the file: {error.strerror}", given=mask(given)) from error
        except _TooLarge:
            raise invalid(_TOO_LARGE, _SPLIT_IT, given=mask(given)) from None

    def _reject_unrendered(self, folder: Path, names: list[str]) -> None:
        if kind := _unrendered(names):
            pipe = f"{_RENDERERS[kind]} {shlex.quote(str(folder))} | {self._program} -"
            problem = f"this is a {kind.name.lower()}, not plain YAML"
            raise invalid(problem, f"render it: {pipe}", given=mask(str(folder)))

    def _add_folder(self, top: Path) -> None:
        """Read the manifests below a folder. Like kubectl, this enters no link to a folder."""
        for folder, subfolders, names in os.walk(top, onerror=self._add_unreadable):
            if kind := _unrendered(names):
                self._skip(kind, Path(folder))
                subfolders.clear()
                continue
            subfolders[:] = sorted(set(subfolders).difference(_SKIPPED_FOLDERS))
            for link in filter(os.path.islink, (Path(folder, name) for name in subfolders)):
                self._skip(SkipReason.LINK, link)
            for name in sorted(names):
                if name.endswith(_SUFFIXES):
                    self._add_if_manifest(Path(folder, name))

    def _add_if_manifest(self, file: Path) -> None:
        if file.name in _COMPOSE_FILES:
            self._skip(SkipReason.COMPOSE, file)
        elif os.path.islink(file):
            # In a pull request, a link could lead to any file of the CI runner.
            self._skip(SkipReason.LINK, file)
        elif os.path.isfile(file):
            try:
                self._search(file)
            except OSError as error:
                self._add_unreadable(error)
            except _TooLarge:
                self.broken.add(BrokenFile(str(file), 1, _TOO_LARGE, _SPLIT_IT))

    def _search(self, file: Path) -> None:
        """Parse a file if it looks like a manifest. Raises OSError and _TooLarge."""
        with file.open("rb") as stream:
            start = _decoded(stream.read(MAX_SEARCHED_BYTES))
            if not stream.read(1):
                if _looks_like_manifest(start):
                    self._parse(file, start)
            elif _MANIFEST.search(start):
                stream.seek(0)
                self._parse(file, _read_whole(stream))
            else:
                self._skip(SkipReason.LARGE, file)

    def _add_unreadable(self, error: OSError) -> None:
        problem = f"cannot read the file: {error.strerror}"
        self.broken.add(BrokenFile(str(error.filename), 1, problem, "check its permissions"))

    def _skip(self, kind: SkipReason, path: Path) -> None:
        self.skipped[kind].add(name_of(path))

    def _parse(self, path: Path, source: str) -> None:
        if os.path.abspath(path) in self._seen:
            return
        self._seen.add(os.path.abspath(path))
        if _is_helm_template(path, source):
            self._skip(SkipReason.TEMPLATE, path)
            return
        templates = templates_by_line(source)
        try:
            for manifest, line in load(source):
                self._add_document(manifest, path, line, templates.get(line, ""))
        except InvalidText as error:
            nearby = source.split("\n")[max(error.line - 2, 0) : error.line]
            if path != STDIN and any(map(_MARKUP.search, nearby)):
                self._skip(SkipReason.TEMPLATE, path)
            else:
                self.broken.add(BrokenFile(name_of(path), error.line, str(error)))

    def _add_document(self, manifest: Json, path: Path, line: int, template: str) -> None:
        readable = _without_ciphertext(manifest)
        if self._chart and (file := self._chart.file_of(template)):
            document = Document(readable, self._namespace, file)
        else:
            document = Document(readable, self._namespace, f"{name_of(path)}:{line}", template)
        is_opaque = document.kind.startswith(_CIPHERTEXT)
        if is_opaque or readable is not manifest or document.kind == "SealedSecret":
            self.skipped[SkipReason.ENCRYPTED].add(document.source)
        if is_opaque:
            return
        if "{{" in document.name + document.namespace:
            self._skip(SkipReason.TEMPLATE, path)
        elif document.kind and document.api_version:
            self.documents.setdefault(path, []).append(document)
        elif manifest.keys() >= {"apiVersion", "metadata", "spec"}:
            problem = "the object lacks its kind or apiVersion"
            self.broken.add(BrokenFile.at(document, problem, "add it"))
        elif part(manifest, "services"):
            self._skip(SkipReason.COMPOSE, path)


def name_of(path: Path) -> str:
    """Return a path as messages show it."""
    return "standard input" if path == STDIN else str(path)


def _unrendered(names: list[str]) -> SkipReason | None:
    return next((kind for name, kind in _UNRENDERED.items() if name in names), None)


def _is_helm_template(path: Path, source: str) -> bool:
    # `helm template --output-dir` writes rendered files to a folder with the same name.
    return "templates" in path.parts and "{{" in source and not source.startswith("---\n# Source:")


def _looks_like_manifest(source: str) -> bool:
    """Return False for the files of other tools, which need not even be valid."""
    try:
        return not part(json.loads(source)).keys().isdisjoint(("apiVersion", "kind"))
    except ValueError, RecursionError:
        return bool(_MANIFEST.search(source))


def _read_whole(stream: BinaryIO) -> str:
    """Return the text of a file or a pipe. Raises OSError and _TooLarge."""
    data = bytearray()
    # A single `read` would allocate the whole limit.
    while chunk := stream.read(1 << 20):
        data += chunk
        if len(data) > MAX_INPUT_BYTES:
            raise _TooLarge
    return _decoded(bytes(data))


def _decoded(data: bytes) -> str:
    """Return the text of a file. In a folder, one of another tool may have any encoding."""
    return decoded(data, "replace").replace("\r\n", "\n")


def _without_ciphertext(manifest: Json) -> Json:
    """Return a manifest with None for each value that SOPS has encrypted, or else itself."""
    for name in ("data", "stringData"):
        values = part(manifest, name)
        keys = [key for key in values if text(values, key).startswith(_CIPHERTEXT)]
        if keys:
            manifest = manifest | {name: values | dict.fromkeys(keys)}
    return manifest
