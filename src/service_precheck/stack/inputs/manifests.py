"""Read Kubernetes objects from files, folders and standard input."""

from __future__ import annotations

import json
import re
import sys
from collections.abc import Iterator
from pathlib import Path

import yaml

from service_precheck.core.errors import Masked, Mistake, OperatorError
from service_precheck.stack.model.objects import Object, Stack, classified
from service_precheck.targets.masking import mask

from .sizes import check_size

SUFFIXES = (".yaml", ".yml", ".json")
# JSON writes an emoji as two escapes, which libyaml rejects.
_SURROGATE_PAIR = re.compile(r"\\u[dD][89abAB][\da-fA-F]{2}\\u[dD][c-fC-F][\da-fA-F]{2}", re.ASCII)


# libyaml is about ten times as fast, but not every PyYAML has it.
class _Loader(getattr(yaml, "CSafeLoader", yaml.SafeLoader)):  # type: ignore[misc]
    """Reads values with unknown tags, dates and a bare `=` as text, as kubectl does."""

    def construct_text(self, node: yaml.Node) -> object:
        """Return the text of a scalar, or None for a collection."""
        return node.value if isinstance(node, yaml.ScalarNode) else None


_Loader.add_constructor(None, _Loader.construct_text)
_Loader.add_constructor("tag:yaml.org,2002:timestamp", _Loader.construct_text)


class Manifests:
    """The objects in files, and the names of the files that are Helm templates."""

    def __init__(self, paths: list[str], namespace: str) -> None:
        """Read files and folders. `-` is standard input. Raises OperatorError."""
        self.templates: list[str] = []
        self._namespace = namespace
        found = [resource for path in paths for resource in self._read(path)]
        if not found:
            problem = "there are no Kubernetes objects in the input"
            remedy = "check the path, or the command that renders the manifests"
            if self.templates:
                problem += ", only the templates of a Helm chart"
                remedy = "run helm template . | precheck lint -"
            raise OperatorError((Mistake(Masked(" ".join(map(mask, paths))), problem, remedy),))
        self.stack = Stack(found)

    def _read(self, path: str) -> Iterator[Object]:
        try:
            if path == "-":
                yield from self._objects(sys.stdin.buffer.read().decode(), "standard input")
                return
            files = [Path(path)]
            if files[0].is_dir():
                files = sorted(
                    f for f in files[0].rglob("*") if f.suffix in SUFFIXES and f.is_file()
                )
            for file in files:
                text = file.read_text("utf-8")
                # `helm template --output-dir` writes rendered files to a folder with the same name.
                is_rendered = text.startswith("---\n# Source:")
                if "{{" in text and "templates" in file.absolute().parts and not is_rendered:
                    self.templates.append(str(file))
                else:
                    yield from self._objects(text, str(file))
        except (OSError, UnicodeDecodeError) as error:
            why = getattr(error, "strerror", None) or "it is not UTF-8 text"
            raise OperatorError((Mistake(mask(path), f"cannot read the file: {why}"),)) from error

    def _objects(self, text: str, source: str) -> Iterator[Object]:
        text = _SURROGATE_PAIR.sub(lambda pair: json.loads(f'"{pair[0]}"'), text)
        try:
            check_size(yaml.parse(text, _Loader), source, len(text))
            loader = _Loader(text)
            while loader.check_node():
                node = loader.get_node()
                yield from self._objects_in(loader.construct_document(node), node, source)
        except (yaml.YAMLError, ValueError, LookupError) as error:
            mark = getattr(error, "problem_mark", None)
            place = f"{source}:{mark.line + 1}" if mark else source
            problem = (
                f"this is not valid YAML: {getattr(error, 'problem', 'it has an invalid value')}"
            )
            raise OperatorError((Mistake("", problem, "correct it", place),)) from error

    def _objects_in(self, manifest: object, node: yaml.Node, source: str) -> Iterator[Object]:
        """Yield the objects in a value. `node` is the value's YAML, which has the line numbers."""
        if not isinstance(manifest, dict):
            return
        if manifest.get("kind") == "List" and isinstance(manifest.get("items"), list):
            nodes = [value for key, value in node.value if key.value == "items"][-1].value
            for item, own in zip(manifest["items"], nodes, strict=True):
                yield from self._objects_in(item, own, source)
        elif "apiVersion" in manifest and manifest.get("kind", "List") != "List":
            yield classified(manifest, self._namespace, f"{source}:{node.start_mark.line + 1}")
