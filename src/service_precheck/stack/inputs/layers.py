"""Load a kustomize folder with everything that it refers to.

kustomize downloads a URL in any field that takes a path. So it never gets the user's paths: a
`Layer` contains the files themselves, under new names. The fields are described at
https://kubectl.docs.kubernetes.io/references/kustomize/.
"""

from __future__ import annotations

import os
import re
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import dataclass, field
from pathlib import Path

from service_precheck.kubernetes.objects import Json

from .documents import InvalidYaml, dump, listed, load
from .gaps import Gap, Unseen
from .manifests import Content, Files, git_root, kustomization_in, read_text, real, walk

# kustomize ignores the case of field names, so we use lower case.
GENERATORS = ("configmapgenerator", "secretgenerator")
_PLUGINS = ("generators", "transformers", "validators")
_CHARTS = ("helmcharts", "helmchartinflationgenerator")
# The fields that name files, in a kustomization or in the configuration of a built-in plugin.
_PATCH_FILES = ("patchesstrategicmerge", "paths")
_FILES = (*_PATCH_FILES, "configurations", "crds", "env", "envs", "files", "path", "targetfilepath")
# The fields whose items have such fields.
_NESTED = (*GENERATORS, "openapi", "patches", "patchesjson6902", "replacements")
_BUILT_IN = re.compile(r"builtin/(\w+Transformer|ConfigMapGenerator|SecretGenerator)")
_REMOTE = re.compile(r"://|^git::|^[\w.-]+@|^[\w-]+(\.[\w-]+)+[:/]")


@dataclass(eq=False)
class Layer:
    """A kustomization. `fields` refers only to the names in `files`, and lacks the `children`.

    A child is a folder, a file, or a URL that the user lets kustomize download. `raw` is the
    content of all children before rendering.
    """

    folder: Path
    source: str
    fields: Json = field(default_factory=dict)
    files: dict[str, bytes] = field(default_factory=dict)
    children: dict[str, list[Layer | Content | str]] = field(default_factory=dict)
    raw: Content = field(default_factory=Content)

    @property
    def is_plain(self) -> bool:
        """True if the layer only lists files, so that rendering would change nothing."""
        return self.fields.keys() <= {"apiversion", "kind", "metadata"} and all(
            child.is_plain if isinstance(child, Layer) else isinstance(child, Content)
            for children in self.children.values()
            for child in children
        )

    def attach(self, data: bytes) -> str:
        """Add a file, and return its name."""
        name = f"file{len(self.files)}"
        self.files[name] = data
        return name

    def leave_out(self, kind: Unseen, entry: object) -> _LeftOut:
        """Record a gap, and return the exception that drops its entry."""
        self.raw.gaps.add(Gap(kind, self.source, str(entry)))
        return _LeftOut()


class _LeftOut(Exception):
    """Raised for an entry of a kustomization that kustomize must not get."""


class Layers:
    """Loads each kustomize folder once."""

    def __init__(self, files: Files, *, may_download: bool) -> None:
        self.files = files
        self._may_download = may_download
        self._loaded: dict[tuple[Path, str], Layer] = {}
        self._loading: list[Path] = []

    def load(self, folder: Path, settings: Json | None = None) -> Layer:
        """Return a folder's layer. Lists in `settings` extend its fields, and texts replace them.

        As in Flux, a folder without a kustomization lists all that it contains.
        """
        key = folder, str(settings or "")
        if key not in self._loaded:
            file = kustomization_in(folder)
            layer = Layer(folder, self.files.name(file or folder), raw=Content(paths={folder}))
            fields = self._fields(file, layer) if file else self._listing(folder)
            for name, value in (settings or {}).items():
                own = listed(fields.get(name))
                fields[name] = own + value if isinstance(value, list) else value
            self._loading.append(folder)
            self._fill(layer, fields)
            self._loading.pop()
            self._loaded[key] = layer
        return self._loaded[key]

    def _fields(self, file: Path, layer: Layer) -> Json:
        source = ""
        try:
            source = read_text(file)
            return next((_lowered(fields) for fields, _ in load(source)), {})
        except (OSError, InvalidYaml) as error:
            layer.raw.gaps.add(self.files.broken(file, error, source))
            return {}

    def _listing(self, folder: Path) -> Json:
        paths = walk(folder, enters_kustomizations=False)
        return {"resources": [p for p in paths if p.is_dir() or self.files.read(p).paths]}

    def _fill(self, layer: Layer, fields: Json) -> None:
        fields["resources"] = listed(fields.get("resources")) + listed(fields.pop("bases", None))
        for name in ("resources", "components"):
            layer.children[name] = list(self._children(layer, fields.pop(name, None)))
            for child in layer.children[name]:
                if not isinstance(child, str):
                    layer.raw.add(child.raw if isinstance(child, Layer) else child)
        # Bases that share a base must not double the list at each level.
        layer.raw.objects = list({id(item): item for item in layer.raw.objects}.values())
        for name, value in fields.items():
            with suppress(_LeftOut):
                layer.fields[name] = self._local(layer, name, value)

    def _children(self, layer: Layer, entries: object) -> Iterator[Layer | Content | str]:
        for entry in filter(None, listed(entries)):
            with suppress(_LeftOut):
                path = self._find(layer, str(entry))
                if isinstance(path, str):
                    yield path
                elif path.is_file():
                    yield self.files.read(path, is_manifest=True)
                else:
                    yield self.load(path)

    def _find(self, layer: Layer, entry: str) -> Path | str:
        """Return a file or a kustomize folder of the repository, or a URL to download."""
        path = real(layer.folder / entry)
        if path in self._loading:
            raise layer.leave_out(Unseen.UNBUILT, "")
        is_inside = path.is_relative_to(git_root(layer.folder) or path)
        if is_inside and (os.path.isfile(path) or kustomization_in(path)):
            layer.raw.paths.add(path)
            return path
        if _REMOTE.search(entry) and self._may_download:
            return entry
        raise layer.leave_out(Unseen.REMOTE if _REMOTE.search(entry) else Unseen.ABSENT, entry)

    def _local(self, layer: Layer, name: str, value: object) -> object:
        """Return the value of a field with attached files in the place of paths."""
        if isinstance(value, list):
            items = []
            for item in value:
                try:
                    items.append(self._local(layer, name, item))
                except _LeftOut:
                    # With only some of its files, a generated object would seem to lack keys.
                    if name in ("envs", "files"):
                        raise
            return items
        if name in _CHARTS:
            raise layer.leave_out(Unseen.CHART, value)
        if name in _PLUGINS:
            return layer.attach(dump(self._built_in_plugins(layer, str(value))))
        if name in _NESTED:
            # Before kustomize 5, an item of `patches` could be a bare path.
            return self._local_fields(layer, value if isinstance(value, dict) else {"path": value})
        return self._attach(layer, name, str(value)) if name in _FILES else value

    def _local_fields(self, layer: Layer, fields: Json) -> Json:
        return {
            name: value and self._local(layer, name.lower(), value)
            for name, value in fields.items()
            if name.isascii()
        }

    def _attach(self, layer: Layer, name: str, entry: str) -> str:
        if name in _PATCH_FILES and _is_inline(entry):
            return layer.attach(entry.encode())
        prefix = ""
        if name == "files":
            key, entry = entry.split("=", 1) if "=" in entry else (Path(entry).name, entry)
            prefix = f"{key}="
        path = self._find(layer, entry)
        if isinstance(path, str):
            return prefix + path
        if name in ("path", *_PATCH_FILES) and path.is_file():
            gaps = self.files.read(path, is_manifest=True).gaps
            layer.raw.gaps |= gaps
            if gaps:
                raise _LeftOut
        try:
            return prefix + layer.attach(path.read_bytes())
        except OSError:
            raise layer.leave_out(Unseen.ABSENT, entry) from None

    def _built_in_plugins(self, layer: Layer, entry: str) -> Iterator[Json]:
        configurations: list[Json] = []
        if _is_inline(entry):
            with suppress(InvalidYaml):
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
                yield self._local_fields(layer, plugin)


def _lowered(fields: Json) -> Json:
    return {name.lower(): value for name, value in fields.items() if value and name.isascii()}


def _is_inline(entry: str) -> bool:
    return "\n" in entry or entry.startswith("{")
