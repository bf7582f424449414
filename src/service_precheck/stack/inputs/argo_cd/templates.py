"""Fill in the templates of an ApplicationSet. Argo CD treats each text in them as one template.

We look up plain parameters ourselves. Helm evaluates any other Go template, because it has the same
language and nearly the same functions.
"""

from __future__ import annotations

import json
import re
from collections.abc import Iterator, Mapping

from service_precheck.kubernetes.objects import Json, part
from service_precheck.stack.inputs.helm.render import Helm
from service_precheck.stack.inputs.helm.requests import ChartRequest
from service_precheck.stack.inputs.skipped_inputs import BrokenFile
from service_precheck.stack.model.api.charts import ChartOrigin, Installer
from service_precheck.stack.model.api.documents import Document

# All filled templates of one ApplicationSet may have this many characters.
MAX_LENGTH = 20_000_000
MAX_KEY_LENGTH = 400
_ACTION = re.compile(r"\{\{([^{}]*)\}\}")
# A call of one of the functions that Argo CD adds to those of Helm.
_OWN_FUNCTION = re.compile(r"((?:\{\{-?|[|(=]) *)(normalize|slugify)\b")
_CHART = b"{apiVersion: v2, name: application-set, version: 1.0.0}"
# The result has a key such as "2/0" for the third set of parameters and the first text.
_PROGRAM = """
{{- define "normalize" }}{{ regexReplaceAll "[^a-z0-9.-]" (lower .) "-" | trimAll "-." }}{{ end }}
{{- define "slugify" }}{{ regexReplaceAll "[^a-z0-9]+" (lower .) "-" | trimAll "-" }}{{ end }}
apiVersion: v1
kind: ConfigMap
metadata: {name: result}
data:
{{- range $row, $parameters := .Values.rows }}
{{- range $text := until (int $.Values.count) }}
  "{{ $row }}/{{ $text }}": {{ include (print "text" $text) $parameters | toJson }}
{{- end }}
{{- end }}
"""


class NotGenerated(Exception):
    """Raised if we cannot tell which Applications a generator creates."""


class Templates:
    """The template engine of one ApplicationSet. `errors` gets the absence of helm."""

    def __init__(self, owner: Document, helm: Helm) -> None:
        self._source = owner.source
        self._helm = helm
        self._length = 0
        self.errors: set[BrokenFile] = set()
        self.is_go = bool(part(owner.manifest, "spec").get("goTemplate"))

    def fill(self, template: Json, rows: list[Json]) -> list[Json]:
        """Return a copy of a template for each set of parameters. Raises NotGenerated."""
        self._count(len(str(template)) * len(rows))
        texts = list(dict.fromkeys(_texts_with_actions(template)))
        results = [self._look_up(texts, row) for row in rows]
        if self.is_go and any("{{" in item for result in results for item in result.values()):
            results = self._evaluate(texts, rows)
        return [part(self._replaced(template, result)) for result in results]

    def _look_up(self, texts: list[str], row: Json) -> dict[str, str]:
        values = dict(flattened(row, "." if self.is_go else ""))

        def value_of(action: re.Match[str]) -> str:
            value = values.get(action[1].strip(), action[0])
            self._count(len(value))
            return value

        return {item: _ACTION.sub(value_of, item) for item in texts}

    def _evaluate(self, texts: list[str], rows: list[Json]) -> list[dict[str, str]]:
        definitions = ""
        for index, item in enumerate(texts):
            body = _OWN_FUNCTION.sub(r'\1include "\2"', item)
            definitions += '{{ define "text' + str(index) + '" }}' + body + "{{ end }}"
        chart = {
            "Chart.yaml": _CHART,
            "templates/_texts.tpl": definitions.encode(errors="replace"),
            "templates/result.yaml": _PROGRAM.encode(),
        }
        origin = ChartOrigin(Installer.HELM, None, "application-set")
        values: Json = {"rows": rows, "count": len(texts)}
        request = ChartRequest(chart, origin, "default", self._source, (values,), is_applied=False)
        (content,) = self._helm.render([request])
        if not content.documents:
            self.errors.update(
                skipped_input
                for skipped_input in content.skipped_inputs
                if isinstance(skipped_input, BrokenFile)
            )
            raise NotGenerated
        data = part(content.documents[0].manifest, "data")
        return [
            {item: str(data.get(f"{row}/{index}", "")) for index, item in enumerate(texts)}
            for row in range(len(rows))
        ]

    def _replaced(self, value: object, texts: Mapping[str, str]) -> object:
        if isinstance(value, dict):
            return {texts.get(key, key): self._replaced(item, texts) for key, item in value.items()}
        if isinstance(value, list):
            return [self._replaced(item, texts) for item in value]
        if isinstance(value, str) and value in texts:
            self._count(len(texts[value]))
            # Go prints this for a missing parameter.
            return texts[value].replace("<no value>", "")
        return value

    def _count(self, length: int) -> None:
        self._length += length
        if self._length > MAX_LENGTH:
            raise NotGenerated


def merged(base: Json, changes: Json) -> Json:
    """Return a mapping with the fields of another one, at every level. Lists replace each other."""
    result = base | changes
    for key, value in changes.items():
        if isinstance(value, dict):
            result[key] = merged(part(base, key), value)
    return result


def _texts_with_actions(value: object) -> Iterator[str]:
    if isinstance(value, dict):
        value = [*value, *value.values()]
    if isinstance(value, list):
        for item in value:
            yield from _texts_with_actions(item)
    elif isinstance(value, str) and "{{" in value:
        yield value


def flattened(fields: Json, prefix: str) -> Iterator[tuple[str, str]]:
    """Yield each plain value as text, with a name such as `cluster.zones.0`."""
    for key, value in fields.items():
        name = (prefix + key)[:MAX_KEY_LENGTH]
        if isinstance(value, list):
            yield from flattened({str(at): item for at, item in enumerate(value)}, f"{name}.")
        elif isinstance(value, dict):
            yield from flattened(value, f"{name}.")
        elif value is not None:
            yield name, value if isinstance(value, str) else json.dumps(value)
