"""Replace each path in the fields of a kustomization by a file that is attached to its layer."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator
from contextlib import suppress
from pathlib import Path

from service_precheck.kubernetes.objects import Json, text
from service_precheck.stack.inputs.documents import InvalidYaml, dump, listed, load, load_values
from service_precheck.stack.inputs.manifests import Content, decoded
from service_precheck.stack.inputs.skipped_inputs import SkipReason

from .ksops import add_encrypted_files, is_ksops
from .layer import GENERATORS, Child, Layer, LeftOut
from .paths import PathFinder
from .replacements import MASK_PATCH, masked

_PLUGINS = ("generators", "transformers", "validators")
_CHANGES = ("patches", "patchesjson6902", "patchesstrategicmerge", "replacements", "transformers")
# The fields that name files, in a kustomization or in the configuration of a built-in plugin.
_PATCH_FILES = ("patchesstrategicmerge", "paths")
_DATA_FILES = ("env", "envs", "files")
_FILES = (*_PATCH_FILES, *_DATA_FILES, "configurations", "crds", "path", "targetfilepath")
# The fields that can contain a patch as text.
_PATCH_TEXTS = ("jsonop", "patch", "patches")
# The fields whose items have such fields.
_NESTED = (*GENERATORS, "openapi", "patches", "patchesjson6902", "replacements")
_BUILT_IN = re.compile(r"builtin/(\w+Transformer|ConfigMapGenerator|SecretGenerator)")


class Attacher:
    """Fills the `fields` and `files` of a layer. `load_child` loads an entry, or raises LeftOut.

    In the methods, `name` is that of a field. `owner` is the field or the kind of plugin that
    contains this field. Both are in lower case.
    """

    def __init__(
        self, layer: Layer, paths: PathFinder, load_child: Callable[[Layer, str], Child]
    ) -> None:
        self._layer = layer
        self._paths = paths
        self._load_child = load_child

    def add_fields(self, fields: Json) -> None:
        """Add the fields of a kustomization, without the parts that kustomize must not get."""
        layer = self._layer
        for name, value in fields.items():
            skipped_count = len(layer.raw.skipped_inputs)
            with suppress(LeftOut):
                layer.fields[name] = self._value(name, value, owner="")
            if name in _CHANGES and len(layer.raw.skipped_inputs) > skipped_count:
                layer.lacks_changes = True
        if layer.needs_mask:
            layer.fields["patches"] = [*listed(layer.fields.get("patches")), MASK_PATCH]

    def _value(self, name: str, value: object, owner: str) -> object:
        if isinstance(value, list):
            return self._items(name, value, owner)
        if name == "helmchartinflationgenerator":
            raise self._layer.leave_out(SkipReason.PLUGIN, value)
        if name in _PLUGINS:
            return self._layer.attach(dump(self._built_in_plugins(str(value))))
        if name in _PATCH_TEXTS and owner:
            self._check_inline(str(value))
            return value
        if name in ("replacements", "vars"):
            value = self._without_secret(value)
        if name in _NESTED:
            # Before kustomize 5, an item of `patches` could be a bare path.
            fields = value if isinstance(value, dict) else {"path": value}
            return self._mapping(fields, owner=name)
        if name in _FILES:
            return self._entry(name, str(value), owner)
        return value

    def _items(self, name: str, given: list[object], owner: str) -> list[object]:
        items = []
        for item in given:
            try:
                items.append(self._value(name, item, owner))
            except LeftOut:
                # With only some of its files, a generated object would seem to lack keys.
                if name in _DATA_FILES:
                    raise
        return items

    def _mapping(self, given: Json, owner: str) -> Json:
        fields = {name: value for name, value in given.items() if name.isascii()}
        for name, value in fields.items():
            if value:
                fields[name] = self._value(name.lower(), value, owner)
        return fields

    def _entry(self, name: str, entry: str, owner: str) -> str:
        """Return the new text for a path, for `KEY=PATH`, or for an inline patch."""
        if name in _PATCH_FILES and _is_inline(entry):
            self._check_inline(entry)
            return self._layer.attach(entry.encode())
        if name != "files":
            return self._file(name, entry, owner)
        key = Path(entry).name
        if "=" in entry:
            key, entry = entry.split("=", 1)
        return f"{key}={self._file(name, entry, owner)}"

    def _file(self, name: str, entry: str, owner: str) -> str:
        layer, files = self._layer, self._paths.files
        path = self._paths.find(layer, entry, is_secret=owner == "secretgenerator")
        if isinstance(path, str):
            return path
        if name not in _DATA_FILES:
            skipped_inputs = files.read(path, is_manifest=True).skipped_inputs
            if skipped_inputs:
                layer.raw.skipped_inputs |= skipped_inputs
                raise LeftOut
        try:
            data = self._paths.read(path)
        except OSError as error:
            layer.raw.skipped_inputs.add(files.broken(path, error))
            raise LeftOut from None
        if (owner, name) == ("replacements", "path"):
            data = dump(map(self._without_secret, load_values(decoded(data))))
        return layer.attach(data)

    def _built_in_plugins(self, entry: str) -> Iterator[Json]:
        for plugin in self._plugins(entry):
            if is_ksops(plugin):
                add_encrypted_files(plugin, self._layer, self._paths)
                continue
            with suppress(LeftOut):
                if not _BUILT_IN.fullmatch(f"{plugin.get('apiVersion')}/{plugin.get('kind')}"):
                    raise self._layer.leave_out(SkipReason.PLUGIN, entry)
                yield self._mapping(plugin, owner=text(plugin, "kind").lower())

    def _plugins(self, entry: str) -> list[Json]:
        """Return the configurations of plugins in a text, a file or a folder."""
        if not entry:
            return []
        if _is_inline(entry):
            self._check_inline(entry)
            return [manifest for manifest, _ in load(entry)]
        child = self._load_child(self._layer, entry)
        if isinstance(child, str):
            raise self._layer.leave_out(SkipReason.PLUGIN, entry)
        content = child.raw if isinstance(child, Layer) else child
        self._layer.raw.add(Content([], content.paths, content.skipped_inputs))
        return [document.manifest for document in content.documents]

    def _without_secret(self, value: object) -> object:
        """Return replacements or vars that copy no value of a Secret."""
        if isinstance(value, list):
            return list(map(self._without_secret, value))
        safe = masked(value)
        if safe is None:
            return value
        self._layer.needs_mask = True
        return safe

    def _check_inline(self, source: str) -> None:
        """Drop YAML in a text field if it is invalid. kustomize does not limit its aliases."""
        try:
            load_values(source)
        except InvalidYaml as error:
            if "{{" in source:
                raise self._layer.leave_out(SkipReason.TEMPLATE, source) from None
            problem = f"in line {error.line} of an inline patch or plugin, {error}"
            raise self._layer.reject(problem, "correct it") from None


def _is_inline(entry: str) -> bool:
    return "\n" in entry or entry.startswith("{")
