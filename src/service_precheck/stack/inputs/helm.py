"""Find the template from which Helm has rendered an object.

Helm starts each document with a comment such as `# Source: shop/charts/db/templates/db.yaml`. Its
first part is the name of the chart, which may differ from that of the chart's folder. The lines of
the output do not correspond to those of the template.
"""

import os
import re
from dataclasses import dataclass
from pathlib import Path

from service_precheck.core.errors import invalid
from service_precheck.formats.text import InvalidText, decoded
from service_precheck.kubernetes.objects import text
from service_precheck.targets.masking import mask

from .documents import load

# The parser counts each of these as the end of a line.
_LINE_BREAK = re.compile("[\n\r\x85\u2028\u2029]")
_SOURCE = re.compile(r"# Source: ([\w.-]+/(?:charts/[\w.-]+/)*templates/.+)")


def templates_by_line(source: str) -> dict[int, str]:
    """Return the template of each line that has one. The first line is 1."""
    if "# Source: " not in source:
        return {}

    templates = {}
    template = ""
    for number, line in enumerate(_LINE_BREAK.split(source), 1):
        if line.startswith("---"):
            template = ""
        elif not template and (comment := _SOURCE.fullmatch(line)):
            template = comment[1]
        elif template:
            templates[number] = template
    return templates


@dataclass(frozen=True)
class Chart:
    """The chart from which the user has rendered the input."""

    name: str
    folder: Path

    @classmethod
    def read(cls, folder: str) -> Chart:
        """Return the chart in a folder. Raises UsageError."""
        try:
            ((fields, _),) = load(decoded(Path(folder, "Chart.yaml").read_bytes()))
        except OSError, ValueError, InvalidText:
            problem = "the folder of --chart has no readable Chart.yaml"
            advice = "name the folder that you pass to helm template"
            raise invalid(problem, advice, given=mask(folder)) from None
        return cls(text(fields, "name"), Path(folder))

    def file_of(self, template: str) -> str:
        """Return a template's file, or "" if it belongs to another chart or a packed subchart."""
        name, _, path = template.partition("/")
        file = self.folder / path
        return str(file) if name == self.name and os.path.isfile(file) else ""
