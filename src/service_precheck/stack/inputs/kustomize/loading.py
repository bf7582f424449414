"""Load a kustomize folder with everything that it refers to."""

from __future__ import annotations

from pathlib import Path

from service_precheck.kubernetes.objects import Json, part
from service_precheck.stack.inputs.documents import InvalidYaml, listed, load_first, lowered
from service_precheck.stack.inputs.manifests import KUSTOMIZATIONS, Content, ManifestFiles, decoded
from service_precheck.stack.inputs.skipped_inputs import BrokenFile

from .attachments import Attacher
from .charts import move_charts
from .layer import Child, Layer, LeftOut, only_lists_files
from .paths import PathFinder

# The longest chain of folders that include each other.
MAX_DEPTH = 50


class Layers:
    """Loads each kustomize folder once."""

    def __init__(self, files: ManifestFiles, *, may_download: bool) -> None:
        self.files = files
        self._boundary = files.boundary
        self._paths = PathFinder(files, may_download=may_download)
        self._loaded: dict[tuple[Path, str], Layer] = {}
        self._loading: list[Path] = []

    def load(self, folder: Path, settings: Json | None = None) -> Layer:
        """Return a folder's layer. Texts in `settings` replace its fields, and others extend them.

        As in Flux, a folder without a kustomization lists all that it contains.
        """
        settings = settings or {}
        key = folder, str(settings)
        if key not in self._loaded:
            self._loading.append(folder)
            self._loaded[key] = self._new_layer(folder, settings)
            self._loading.pop()
        return self._loaded[key]

    def around(self, content: Content, steps: list[Json], source: str) -> Layer:
        """Return a layer that applies the fields of each step in turn. They must name no file."""
        layer = Layer(Path(), source, children={"resources": [content]}, raw=content)
        for fields in steps[:MAX_DEPTH]:
            inner, layer = layer, Layer(Path(), source, children={"resources": [layer]})
            layer.include(inner)
            Attacher(layer, self._paths, self._child).add_fields(fields)
        return layer

    def _new_layer(self, folder: Path, settings: Json) -> Layer:
        file = self.files.kustomization_in(folder)
        layer = Layer(folder, self.files.name(file or folder), raw=Content(paths={folder}))
        layer.has_file = file is not None
        fields = self._fields(file, layer) if file else self._listing(layer)
        for name, value in settings.items():
            if isinstance(value, list):
                fields[name] = listed(fields.get(name)) + value
            elif isinstance(value, dict):
                fields[name] = part(fields, name) | value
            else:
                fields[name] = value
        resources = listed(fields.pop("resources", None)) + listed(fields.pop("bases", None))
        self._add_children(layer, "resources", resources)
        self._add_children(layer, "components", listed(fields.pop("components", None)))
        move_charts(fields, layer, self.files)
        Attacher(layer, self._paths, self._child).add_fields(fields)
        layer.is_plain = only_lists_files(layer)
        # Bases that share a base must not double the list at each level.
        layer.raw.documents = list(dict.fromkeys(layer.raw.documents))
        return layer

    def _fields(self, file: Path, layer: Layer) -> Json:
        present = [name for name in KUSTOMIZATIONS if self._boundary.is_file(layer.folder / name)]
        if len(present) > 1:
            layer.reject("its folder has several kustomization files", "keep one of them")
        source = ""
        try:
            source = decoded(self._paths.read(file))
            return _kustomization(source)
        except (OSError, InvalidYaml) as error:
            layer.raw.skipped_inputs.add(self.files.broken(file, error, source))
            return {}

    def _listing(self, layer: Layer) -> Json:
        folders = (layer.folder, *layer.folder.parents)
        if any(self._boundary.has_entry(folder, ".sourceignore") for folder in folders):
            layer.may_list_too_much = True
        paths = self.files.walk(layer.folder, layer.raw.skipped_inputs, enters_kustomizations=False)
        return {"resources": list(filter(self._may_have_objects, paths))}

    def _may_have_objects(self, path: Path) -> bool:
        return self._boundary.is_folder(path) or bool(self.files.read(path).paths)

    def _add_children(self, layer: Layer, name: str, entries: list[object]) -> None:
        layer.children[name] = []
        for entry in filter(None, entries):
            try:
                child = self._child(layer, str(entry))
            except LeftOut:
                if name == "components":
                    layer.lacks_changes = True
                continue
            layer.children[name].append(child)
            layer.include(child)

    def _child(self, layer: Layer, entry: str) -> Child:
        path = self._paths.find(layer, entry)
        if isinstance(path, str):
            return path
        if self._boundary.is_file(path):
            return self._resources(layer, path)
        return self._base(layer, path)

    def _resources(self, layer: Layer, file: Path) -> Content:
        content = self.files.read(file, is_manifest=True)
        if rejections := self.files.rejections.get(file):
            first, remedy = rejections[0], "correct it, because kustomize rejects it"
            layer.raw.skipped_inputs.add(
                BrokenFile(self.files.name(file), first.line, str(first), remedy)
            )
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


def _kustomization(source: str) -> Json:
    """Return the fields of a kustomization. Raises InvalidYaml for errors that our copy hides."""
    document = load_first(source)
    if document and not isinstance(document, dict):
        raise InvalidYaml("this document is not a mapping", 1)
    fields = lowered(part(document))
    for name in ("bases", "components", "resources"):
        if not isinstance(fields.get(name, []), list):
            raise InvalidYaml(f"the field {name} is not a list", 1)
    return fields
