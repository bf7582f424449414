"""Load a kustomize folder with everything that it refers to.

kustomize downloads a URL in any field that takes a path. So it never gets the user's paths: a
`Layer` contains the files themselves, under new names. The fields are described at
https://kubectl.docs.kubernetes.io/references/kustomize/.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import dataclass, field
from functools import cache
from pathlib import Path

from service_precheck.kubernetes.objects import Json, part, text

from .boundary import Outside
from .documents import InvalidYaml, dump, listed, load, load_values, lowered
from .gaps import BrokenFile, Gap, Unseen
from .manifests import KUSTOMIZATIONS, Content, Files, decoded
from .replacements import MASK_PATCH, masked

# The longest chain of folders that include each other.
MAX_DEPTH = 50
# kustomize ignores the case of field names, so we use lower case.
GENERATORS = ("configmapgenerator", "secretgenerator")
_PLUGINS = ("generators", "transformers", "validators")
_CHANGES = ("patches", "patchesjson6902", "patchesstrategicmerge", "replacements", "transformers")
_CHARTS = ("helmcharts", "helmchartinflationgenerator")
# The fields that name files, in a kustomization or in the configuration of a built-in plugin.
_PATCH_FILES = ("patchesstrategicmerge", "paths")
_DATA_FILES = ("env", "envs", "files")
_FILES = (*_PATCH_FILES, *_DATA_FILES, "configurations", "crds", "path", "targetfilepath")
# The fields that can contain a patch as text.
_PATCH_TEXTS = ("jsonop", "patch", "patches")
# The fields whose items have such fields.
_NESTED = (*GENERATORS, "openapi", "patches", "patchesjson6902", "replacements")
_BUILT_IN = re.compile(r"builtin/(\w+Transformer|ConfigMapGenerator|SecretGenerator)")
_REMOTE = re.compile(r"[\w+]+://|git::|[\w.-]+@|([\w-]+\.)+[a-zA-Z]{2,}[:/]")
# With these, kustomize would "download" files of this machine.
_LOCAL_URL = re.compile(r"file:|[/\\]\.\.|::[/.]", re.IGNORECASE)


@dataclass(eq=False)
class Layer:
    """A kustomization. `fields` refers only to the names in `files`, and lacks the `children`.

    A child is a folder, a file, or a URL that the user lets kustomize download. `raw` is the
    content of all children before rendering. `depth` counts the levels of folders. A layer
    `is_plain` if it only lists files, so that kustomize would neither change nor reject anything.
    """

    folder: Path
    source: str
    fields: Json = field(default_factory=dict)
    files: dict[str, bytes] = field(default_factory=dict)
    children: dict[str, list[Layer | Content | str]] = field(default_factory=dict)
    raw: Content = field(default_factory=Content)
    depth: int = 1
    is_plain: bool = False
    # True if a replacement or a var needs `MASK_PATCH`.
    needs_mask: bool = False
    # True if we have left out a patch, a component or a plugin, here or in a child.
    lacks_changes: bool = False
    # True if Flux would list the folder's files by the rules of a `.sourceignore`, unlike us.
    may_list_too_much: bool = False

    @property
    def is_component(self) -> bool:
        """True if the layer changes the objects of the layer that includes it."""
        return self.fields.get("kind") == "Component"

    def attach(self, data: bytes) -> str:
        """Add a file, and return its name."""
        name = f"file{len(self.files)}"
        self.files[name] = data
        return name

    def leave_out(self, kind: Unseen, entry: object) -> _LeftOut:
        """Record a gap, and return the exception that drops its entry."""
        self.raw.gaps.add(Gap(kind, self.source, str(entry)))
        return _LeftOut()

    def reject(self, problem: str, remedy: str) -> _LeftOut:
        """Record an error, and return the exception that drops its entry."""
        self.raw.gaps.add(BrokenFile(self.source, 1, problem, remedy))
        return _LeftOut()


class _LeftOut(Exception):
    """Raised for an entry of a kustomization that kustomize must not get."""


class Layers:
    """Loads each kustomize folder once."""

    def __init__(self, files: Files, *, may_download: bool) -> None:
        self.files = files
        self._boundary = files.boundary
        self._read = cache(files.boundary.read)
        self._may_download = may_download
        self._loaded: dict[tuple[Path, str], Layer] = {}
        self._loading: list[Path] = []

    def load(self, folder: Path, settings: Json | None = None) -> Layer:
        """Return a folder's layer. Lists in `settings` extend its fields, and texts replace them.

        As in Flux, a folder without a kustomization lists all that it contains.
        """
        key = folder, str(settings or "")
        if key not in self._loaded:
            file = self.files.kustomization_in(folder)
            layer = Layer(folder, self.files.name(file or folder), raw=Content(paths={folder}))
            fields = self._fields(file, layer) if file else self._listing(layer)
            for name, value in (settings or {}).items():
                own = listed(fields.get(name))
                fields[name] = own + value if isinstance(value, list) else value
            self._loading.append(folder)
            self._fill(layer, fields)
            self._loading.pop()
            self._loaded[key] = layer
        return self._loaded[key]

    def _fields(self, file: Path, layer: Layer) -> Json:
        if sum(self._boundary.is_file(layer.folder / name) for name in KUSTOMIZATIONS) > 1:
            layer.reject("its folder has several kustomization files", "keep one of them")
        source = ""
        try:
            source = decoded(self._read(file))
            return _kustomization(source)
        except (OSError, InvalidYaml) as error:
            layer.raw.gaps.add(self.files.broken(file, error, source))
            return {}

    def _listing(self, layer: Layer) -> Json:
        folders = (layer.folder, *layer.folder.parents)
        if any(self._boundary.has_entry(folder, ".sourceignore") for folder in folders):
            layer.may_list_too_much = True
        paths = self.files.walk(layer.folder, layer.raw.gaps, enters_kustomizations=False)
        wanted = [p for p in paths if self._boundary.is_folder(p) or self.files.read(p).paths]
        return {"resources": wanted}

    def _fill(self, layer: Layer, fields: Json) -> None:
        fields["resources"] = listed(fields.get("resources")) + listed(fields.pop("bases", None))
        for name in ("resources", "components"):
            entries = list(filter(None, listed(fields.pop(name, None))))
            layer.children[name] = list(self._children(layer, entries))
            if name == "components" and len(layer.children[name]) < len(entries):
                layer.lacks_changes = True
            for child in layer.children[name]:
                if isinstance(child, Layer):
                    layer.raw.add(child.raw)
                    layer.lacks_changes |= child.lacks_changes
                elif isinstance(child, Content):
                    layer.raw.add(child)
        for name, value in fields.items():
            gap_count = len(layer.raw.gaps)
            with suppress(_LeftOut):
                layer.fields[name] = self._local(layer, name, value)
            if name in _CHANGES and len(layer.raw.gaps) > gap_count:
                layer.lacks_changes = True
        if layer.needs_mask:
            layer.fields["patches"] = [*listed(layer.fields.get("patches")), MASK_PATCH]
        layer.is_plain = _is_plain(layer)
        # Bases that share a base must not double the list at each level.
        layer.raw.objects = list({id(item): item for item in layer.raw.objects}.values())

    def _children(self, layer: Layer, entries: object) -> Iterator[Layer | Content | str]:
        for entry in filter(None, listed(entries)):
            with suppress(_LeftOut):
                path = self._find(layer, str(entry))
                if isinstance(path, str):
                    yield path
                elif self._boundary.is_file(path):
                    yield self._resources(layer, path)
                else:
                    yield self._base(layer, path)

    def _resources(self, layer: Layer, file: Path) -> Content:
        content = self.files.read(file, is_manifest=True)
        if flaws := self.files.flaws.get(file):
            first, remedy = flaws[0], "correct it, because kustomize rejects it"
            layer.raw.gaps.add(BrokenFile(self.files.name(file), first.line, str(first), remedy))
        return content

    def _base(self, layer: Layer, folder: Path) -> Layer:
        if folder in self._loading:
            problem = f"it includes itself through {self.files.name(folder)}"
            raise layer.reject(problem, "remove this entry")
        if len(self._loading) < MAX_DEPTH:
            base = self.load(folder)
            if base.depth < MAX_DEPTH:
                layer.depth = max(layer.depth, base.depth + 1)
                return base
        raise layer.reject(f"it is in a chain of over {MAX_DEPTH} kustomizations", "merge some")

    def _find(self, layer: Layer, entry: str, *, is_secret: bool = False) -> Path | str:
        """Return a file or a kustomize folder of the repository, or a URL to download."""
        try:
            path = self._boundary.resolve(layer.folder / entry)
        except Outside:
            raise layer.leave_out(Unseen.OUTSIDE, entry) from None
        if self._boundary.is_file(path) or self.files.kustomization_in(path):
            layer.raw.paths.add(path)
            return path
        first_folder = entry.partition("/")[0]
        if _REMOTE.match(entry) and not self._boundary.has_entry(layer.folder, first_folder):
            if not self._may_download:
                raise layer.leave_out(Unseen.REMOTE, entry)
            if _LOCAL_URL.search(entry):
                raise layer.leave_out(Unseen.OUTSIDE, entry)
            return entry
        if has_placeholder(entry):
            raise layer.leave_out(Unseen.TEMPLATE, entry)
        if is_secret:
            # People keep such files out of git on purpose.
            raise layer.leave_out(Unseen.ABSENT, entry)
        if self._boundary.is_folder(path):
            raise layer.reject(f"{shown_path(entry)} has no kustomization.yaml", "add one")
        raise layer.reject(f"{shown_path(entry)} does not exist", "correct or remove the entry")

    def _local(self, layer: Layer, name: str, value: object, owner: str = "") -> object:
        """Return the value of a field with attached files in the place of paths.

        `owner` is the field or the kind of plugin that contains this field, in lower case.
        """
        if isinstance(value, list):
            items = []
            for item in value:
                try:
                    items.append(self._local(layer, name, item, owner))
                except _LeftOut:
                    # With only some of its files, a generated object would seem to lack keys.
                    if name in _DATA_FILES:
                        raise
            return items
        if name in _CHARTS:
            raise layer.leave_out(Unseen.CHART, value)
        if name in _PLUGINS:
            return layer.attach(dump(self._built_in_plugins(layer, str(value))))
        if name in _PATCH_TEXTS and owner:
            _check_inline(layer, str(value))
            return value
        if name in ("replacements", "vars"):
            value = _without_secret(layer, value)
        if name in _NESTED:
            # Before kustomize 5, an item of `patches` could be a bare path.
            fields = value if isinstance(value, dict) else {"path": value}
            return self._local_fields(layer, fields, name)
        return self._attach(layer, name, str(value), owner) if name in _FILES else value

    def _local_fields(self, layer: Layer, fields: Json, owner: str) -> Json:
        return {
            name: value and self._local(layer, name.lower(), value, owner)
            for name, value in fields.items()
            if name.isascii()
        }

    def _attach(self, layer: Layer, name: str, entry: str, owner: str) -> str:
        if name in _PATCH_FILES and _is_inline(entry):
            _check_inline(layer, entry)
            return layer.attach(entry.encode())
        prefix = ""
        if name == "files":
            key, entry = entry.split("=", 1) if "=" in entry else (Path(entry).name, entry)
            prefix = f"{key}="
        path = self._find(layer, entry, is_secret=owner == "secretgenerator")
        if isinstance(path, str):
            return prefix + path
        if name not in _DATA_FILES and (gaps := self.files.read(path, is_manifest=True).gaps):
            layer.raw.gaps |= gaps
            raise _LeftOut
        try:
            data = self._read(path)
        except OSError as error:
            layer.raw.gaps.add(self.files.broken(path, error))
            raise _LeftOut from None
        if (owner, name) == ("replacements", "path"):
            data = dump(_without_secret(layer, value) for value in load_values(decoded(data)))
        return prefix + layer.attach(data)

    def _built_in_plugins(self, layer: Layer, entry: str) -> Iterator[Json]:
        configurations: list[Json] = []
        if _is_inline(entry):
            _check_inline(layer, entry)
            configurations += (manifest for manifest, _ in load(entry))
        else:
            for child in self._children(layer, entry):
                if isinstance(child, str):
                    raise layer.leave_out(Unseen.PLUGIN, entry)
                content = child.raw if isinstance(child, Layer) else child
                layer.raw.add(Content([], content.paths, content.gaps))
                configurations += (resource.manifest for resource in content.objects)
        for plugin in configurations:
            with suppress(_LeftOut):
                if not _BUILT_IN.fullmatch(f"{plugin.get('apiVersion')}/{plugin.get('kind')}"):
                    raise layer.leave_out(Unseen.PLUGIN, entry)
                yield self._local_fields(layer, plugin, text(plugin, "kind").lower())


def has_placeholder(path: str) -> bool:
    """Return True if Flux or a template engine must complete a path."""
    return "$" in path or "{{" in path


def shown_path(entry: str) -> str:
    """Return a path for a message, unless it may be a misplaced URL or value, with a secret."""
    return entry if re.fullmatch(r"[\w./ -]{1,200}", entry) else "a path in it"


def _kustomization(source: str) -> Json:
    """Return the fields of a kustomization. Raises InvalidYaml for flaws that our copy hides."""
    document = next(filter(None, load_values(source)), None)
    if document and not isinstance(document, dict):
        raise InvalidYaml("this document is not a mapping", 1)
    fields = lowered(part(document))
    for name in ("bases", "components", "resources"):
        if not isinstance(fields.get(name, []), list):
            raise InvalidYaml(f"the field {name} is not a list", 1)
    return fields


def _is_plain(layer: Layer) -> bool:
    if not layer.fields.keys() <= {"apiversion", "kind", "metadata"}:
        return False
    if layer.fields.get("kind") not in (None, "Kustomization", "Component"):
        return False
    version = "v1alpha1" if layer.is_component else "v1beta1"
    if layer.fields.get("apiversion") not in (None, f"kustomize.config.k8s.io/{version}"):
        return False
    for name, children in layer.children.items():
        for child in children:
            if isinstance(child, str) or (isinstance(child, Layer) and not child.is_plain):
                return False
            is_component = isinstance(child, Layer) and child.is_component
            if is_component != (name == "components"):
                return False
    objects = layer.raw.objects
    named = {item.reference for item in objects if text(item.manifest, "metadata", "name")}
    return len(named) == len(objects) or layer.may_list_too_much


def _without_secret(layer: Layer, value: object) -> object:
    """Return replacements or vars that copy no value of a Secret."""
    if isinstance(value, list):
        return [_without_secret(layer, item) for item in value]
    if safe := masked(value):
        layer.needs_mask = True
    return safe or value


def _check_inline(layer: Layer, source: str) -> None:
    """Drop YAML in a text field if it is invalid. kustomize does not limit its aliases."""
    try:
        load_values(source)
    except InvalidYaml as error:
        if "{{" in source:
            raise layer.leave_out(Unseen.TEMPLATE, source) from None
        problem = f"in line {error.line} of an inline patch or plugin, {error}"
        raise layer.reject(problem, "correct it") from None


def _is_inline(entry: str) -> bool:
    return "\n" in entry or entry.startswith("{")
