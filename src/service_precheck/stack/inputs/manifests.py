"""Read the documents of Kubernetes objects from files and standard input."""

from __future__ import annotations

import codecs
import json
import os
import re
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field, replace
from pathlib import Path

from service_precheck.kubernetes.objects import part, text
from service_precheck.stack.model.api.documents import Document
from service_precheck.stack.model.containers.resolved import MAX_VARIABLE_LENGTH
from service_precheck.stack.model.objects.base import Object
from service_precheck.stack.model.objects.workloads import Workload

from .boundary import STDIN, BeyondBoundary, Boundary
from .documents import InvalidYaml, load
from .skipped_inputs import BrokenFile, SkippedInput, SkippedInputs, SkipReason

SUFFIXES = (".yaml", ".yml", ".json")
KUSTOMIZATIONS = ("kustomization.yaml", "kustomization.yml", "Kustomization")
CHART_FILE = "Chart.yaml"
COMPOSE_FILES = ("compose.yaml", "compose.yml", "docker-compose.yml", "docker-compose.yaml")
SKIPPED_FOLDERS = {".terraform", ".venv", "node_modules"}
_CHART_FOLDERS = {"charts", "ci", "crds", "files", "templates", "tests"}
_MANIFEST = re.compile(r'^(apiVersion|kind):|^ {0,4}(\{ *"?|\t?")apiVersion"? *:', re.MULTILINE)
_HELMFILE = re.compile(r"/helmfile(\.d/[^/]+|[^/]*)\.ya?ml(\.gotmpl)?$")
# The markup of Go templates, Jinja, ERB and envsubst.
_MARKUP = re.compile(r"\{[{%#]|<%|%\{|^ *\$", re.MULTILINE)
# How a value from SOPS starts, as text and in base64.
_CIPHERTEXT = ("ENC[AES256_GCM,", "RU5DW0FFUzI1Nl9HQ00s")


@dataclass
class Content:
    """Documents, the files and folders that they come from, and the parts that are missing."""

    documents: list[Document] = field(default_factory=list)
    paths: set[Path] = field(default_factory=set)
    skipped_inputs: SkippedInputs = field(default_factory=set)

    def add(self, *others: Content) -> Content:
        """Add other contents to this one, and return it."""
        for other in others:
            self.documents += other.documents
            self.paths |= other.paths
            self.skipped_inputs |= other.skipped_inputs
        return self


class ManifestFiles:
    """Reads each file once. `namespace` is for objects that do not name one."""

    def __init__(self, boundary: Boundary, namespace: str, *, has_relative_names: bool) -> None:
        self.boundary = boundary
        self.namespace = namespace
        self._has_relative_names = has_relative_names
        self._contents: dict[Path, Content] = {}
        self._likely_manifests: set[Path] = set()
        # For each file that `read` has parsed, the reasons why kustomize rejects it as a resource.
        self.rejections: dict[Path, list[InvalidYaml]] = {}

    def name(self, path: Path) -> str:
        """Return a path as messages show it."""
        if path == STDIN:
            return "standard input"
        return os.path.relpath(path) if self._has_relative_names else str(path)

    def path_of(self, document: Document) -> Path:
        """Return the file that a document comes from."""
        return Path(os.path.abspath(document.source.rpartition(":")[0]))

    def read(self, path: Path, *, is_manifest: bool = False) -> Content:
        """Return a file's content. It can be broken only if it `is_manifest`, or looks like one."""
        if path not in self._contents:
            try:
                source = decoded(self.boundary.read(path))
            except OSError as error:
                return Content([], {path}, {self.broken(path, error)})
            if _HELMFILE.search(path.as_posix()) and not _MANIFEST.search(source):
                return Content(skipped_inputs={SkippedInput(SkipReason.HELMFILE, self.name(path))})
            if not is_manifest and _is_unrelated(path, source):
                return Content()
            content = self._contents[path] = self._parse(source, path)
            if content.documents or _is_chart(path, source) or _MANIFEST.search(source):
                self._likely_manifests.add(path)
        if is_manifest or path in self._likely_manifests:
            return self._contents[path]
        return Content()

    def documents(self) -> Iterator[Document]:
        """Yield the documents of all files so far, including patches."""
        for content in self._contents.values():
            yield from content.documents

    def kustomization_in(self, folder: Path) -> Path | None:
        """Return the kustomization file of a folder."""
        for name in KUSTOMIZATIONS:
            if self.boundary.has_entry(folder, name) and not self.boundary.is_folder(folder / name):
                return folder / name
        return None

    def walk(
        self, top: Path, skipped_inputs: SkippedInputs, *, enters_kustomizations: bool
    ) -> Iterator[Path]:
        """Yield the kustomize folders in a folder, and the files that may be manifests.

        Add unreadable folders and links to outside to `skipped_inputs`. Like Flux and kubectl, this
        enters no link to a folder.
        """
        pending = [top]
        while pending:
            folder = pending.pop()
            if self.kustomization_in(folder):
                yield folder
                if not enters_kustomizations:
                    continue
            try:
                folders, names = self.boundary.entries(folder)
            except OSError as error:
                skipped_inputs.add(self.broken(folder, error))
                continue
            skipped = SKIPPED_FOLDERS | _CHART_FOLDERS if CHART_FILE in names else SKIPPED_FOLDERS
            pending += (folder / name for name in reversed(folders) if name not in skipped)
            for name in names:
                if name in KUSTOMIZATIONS:
                    continue
                file = folder / name
                is_wanted = file.suffix in SUFFIXES or _HELMFILE.search(file.as_posix())
                if is_wanted and self.boundary.is_file(file):
                    yield self.boundary.resolve(file)
                elif file.suffix in (*SUFFIXES, "") and not self.boundary.contains(file):
                    skipped_inputs.add(SkippedInput(SkipReason.OUTSIDE, self.name(file)))

    def broken(
        self, path: Path, error: OSError | InvalidYaml, source: str = ""
    ) -> SkippedInput | BrokenFile:
        """Return why a file is skipped. With markup next to the error, the file is a template."""
        name = self.name(path)
        if isinstance(error, BeyondBoundary):
            return SkippedInput(SkipReason.OUTSIDE, name)
        if isinstance(error, OSError):
            return BrokenFile(
                name, 1, f"cannot read the file: {error.strerror}", "check its permissions"
            )
        nearby = source.split("\n")[max(error.line - 2, 0) : error.line]
        if path != STDIN and any(map(_MARKUP.search, nearby)):
            return SkippedInput(SkipReason.TEMPLATE, name)
        return BrokenFile(name, error.line, str(error))

    def _parse(self, source: str, path: Path) -> Content:
        name = self.name(path)
        if _is_chart(path, source):
            return Content([], {path}, {SkippedInput(SkipReason.TEMPLATE, name)})
        content = Content(paths={path})
        rejections = self.rejections.setdefault(path, [])
        try:
            for manifest, line in load(source, rejections):
                document = Document(manifest, self.namespace, f"{name}:{line}")
                if document.kind.startswith(_CIPHERTEXT):
                    content.skipped_inputs.add(SkippedInput(SkipReason.ENCRYPTED, document.source))
                elif "{{" in document.name + document.namespace:
                    content.skipped_inputs.add(SkippedInput(SkipReason.TEMPLATE, name))
                elif document.kind and document.api_version:
                    content.documents.append(document)
                elif manifest.keys() >= {"apiVersion", "metadata", "spec"}:
                    problem = "the object lacks its kind or apiVersion"
                    content.skipped_inputs.add(BrokenFile(name, line, problem, "add it"))
                elif manifest and not document.kind:
                    if part(manifest, "services"):
                        content.skipped_inputs.add(SkippedInput(SkipReason.COMPOSE, name))
                    rejections.append(InvalidYaml("this resource has no kind", line))
        except InvalidYaml as error:
            content.skipped_inputs.add(self.broken(path, error, source))
        return content


def _is_chart(path: Path, source: str) -> bool:
    # `helm template --output-dir` writes rendered files to a folder with the same name.
    return "templates" in path.parts and "{{" in source and not source.startswith("---\n# Source:")


def _is_unrelated(path: Path, source: str) -> bool:
    """Return True if a file has no objects. This is much faster than parsing it as YAML."""
    if _is_chart(path, source):
        return False
    if "apiVersion" not in source and "\nkind:" not in f"\n{source}":
        return True
    try:
        return part(json.loads(source)).keys().isdisjoint(("apiVersion", "kind"))
    except (ValueError, RecursionError):
        return False


def decoded(data: bytes) -> str:
    """Return the text of a file. Windows PowerShell writes UTF-16."""
    encoding = "utf-16" if data.startswith(codecs.BOM_UTF16) else "utf-8-sig"
    return data.decode(encoding, "replace").replace("\r\n", "\n")


def without_ciphertext(document: Document) -> Document:
    """Return an object with None for each value that SOPS has encrypted, or else itself."""
    manifest = document.manifest
    for name in ("data", "stringData"):
        values = part(manifest, name)
        keys = [key for key in values if text(values, key).startswith(_CIPHERTEXT)]
        if keys:
            manifest = manifest | {name: values | dict.fromkeys(keys)}
    if manifest is document.manifest:
        return document
    return replace(document, manifest=manifest)


def opaque(documents: Iterable[Document]) -> Iterator[SkippedInput]:
    """Yield a skipped input for each object whose content only the cluster can see."""
    for document in documents:
        if document.kind == "SealedSecret" or without_ciphertext(document) is not document:
            yield SkippedInput(SkipReason.ENCRYPTED, document.source, document.name)


def oversized(resource: Object) -> BrokenFile | None:
    """Return an error for a workload with an argument or a variable that Linux rejects."""
    if not isinstance(resource, Workload):
        return None
    for container in resource.containers:
        variables = (item.name + item.value for item in container.env if item.value)
        if any(len(word) > MAX_VARIABLE_LENGTH for word in (*container.words, *variables)):
            problem = f"an argument or a variable exceeds Linux's {MAX_VARIABLE_LENGTH >> 10} KiB"
            return BrokenFile.at(resource.source, problem, "move the value to a file")
    return None
