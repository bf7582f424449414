"""Read `.precheck.yaml`, which contains the user's decisions. The file is untrusted input.

docs/schemas/settings-v1.json describes the same format for editors.
"""

from __future__ import annotations

import os
import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from fnmatch import fnmatchcase
from pathlib import Path

import yaml

from service_precheck.core.errors import UsageError, closest, invalid
from service_precheck.stack.model.objects.workloads import Workload
from service_precheck.targets.groups import leaves
from service_precheck.targets.parsing.grammar import parse_all
from service_precheck.targets.parsing.variables import REFERENCE

from .boundary import STDIN, Boundary, git_root
from .documents import InvalidYaml, load_values
from .helm.requests import MAX_RELEASE_NAME, ChartSettings, ValuesFile
from .manifests import CHART_FILE, decoded

FILE_NAME = ".precheck.yaml"
MAX_FILE_BYTES = 256 << 10
RELEASE_NAME = re.compile(rf"(?!.{{{MAX_RELEASE_NAME}}}.)[a-z0-9](?:[a-z0-9.-]*[a-z0-9])?")
RELEASE_ADVICE = f"use up to {MAX_RELEASE_NAME} lower-case letters, digits, hyphens and dots"
# Messages show only such names. Any other text may be a misplaced secret.
_NAME = re.compile(r"[\w./*?\[\]-]{1,200}")
_PASSWORD = re.compile(r"://[^/@:]*:[^/@]+@|(?i:password|pwd)=[^#&;,) ]")
_TIMEOUT_OPTION = re.compile("#(?:on-)?timeout=[^#,)]*")


@dataclass(frozen=True)
class Pattern:
    """A name that may have wildcards. `source` is the file and the line."""

    text: str
    source: str

    def matches(self, name: str) -> bool:
        """Return True if a name fits. Upper and lower case count as equal."""
        return fnmatchcase(name.lower(), self.text.lower())


@dataclass(frozen=True)
class WrittenTarget:
    """An item of `wait-for`. `hosts` contains those of its hosts that are not variables."""

    text: str = field(repr=False)
    hosts: frozenset[str]
    source: str


@dataclass(frozen=True)
class WorkloadSettings:
    """The decisions for the workloads whose `NAMESPACE/KIND/NAME` fits a pattern."""

    workloads: Pattern
    require: Sequence[Pattern] = ()
    ignore: Sequence[Pattern] = ()
    wait_for: Sequence[WrittenTarget] = ()

    def applies_to(self, workload: Workload) -> bool:
        """Return True if the pattern fits a workload."""
        return self.workloads.matches(f"{workload.namespace}/{workload}")


@dataclass(frozen=True)
class Settings:
    """The content of the file. The keys of `charts` are the absolute paths of folders."""

    image: str = ""
    charts: Mapping[Path, ChartSettings] = field(default_factory=dict)
    workloads: Sequence[WorkloadSettings] = ()

    def unmatched(self, workloads: Sequence[Workload], charts: set[Path]) -> Iterator[str]:
        """Yield a warning for each entry that has no effect. `charts` has the rendered folders."""
        for folder, chart in self.charts.items():
            if folder not in charts:
                yield f"{chart.source}: warning: the input has no folder with a {CHART_FILE} here"
        for entry in self.workloads:
            if not any(map(entry.applies_to, workloads)):
                pattern = entry.workloads
                yield f"{pattern.source}: warning: {pattern.text} matches no workload in the input"


def read_settings(operands: Boundary) -> Settings:
    """Return the settings for the first path in the input. Raises UsageError.

    The file is at the root of the Git repository. Without one, it is in the path's own folder.
    """
    start = operands.operands[0]
    if start == STDIN:
        start = Path.cwd()
    elif not operands.is_folder(start):
        start = start.parent
    root = git_root(start) or start
    boundary, file = Boundary([str(root)]), root / FILE_NAME
    if not boundary.has_entry(root, FILE_NAME):
        return Settings()
    name = os.path.relpath(file)
    try:
        data = boundary.read(file)
    except OSError as error:
        raise invalid(f"cannot read the file: {error.strerror}", "replace it", name) from None
    if len(data) > MAX_FILE_BYTES:
        raise invalid(f"the file exceeds {MAX_FILE_BYTES >> 10} KiB", "use wildcards", name)
    return _Reader(name, root).settings(decoded(data))


class _Reader:
    """Reads YAML's nodes instead of values, because they know their lines."""

    def __init__(self, name: str, root: Path) -> None:
        self._name = name
        self._root = root

    def settings(self, text: str) -> Settings:
        try:
            # This limits the depth and the aliases, which `compose` does not.
            load_values(text)
            document = yaml.compose(text, yaml.SafeLoader)
        except InvalidYaml as error:
            raise invalid(str(error), "correct it", f"{self._name}:{error.line}") from None
        except yaml.YAMLError:
            raise invalid("this is not a single YAML document", "correct it", self._name) from None
        fields = self._fields(document, "image", "charts", "workloads")
        return Settings(
            self._text(fields["image"]) if "image" in fields else "",
            dict(self._chart(*entry) for entry in self._entries(fields.get("charts"))),
            [self._workload(*entry) for entry in self._entries(fields.get("workloads"))],
        )

    def _chart(self, key: yaml.Node, node: yaml.Node) -> tuple[Path, ChartSettings]:
        fields = self._fields(node, "values", "release")
        release = self._text(fields["release"]) if "release" in fields else ""
        if release and not RELEASE_NAME.fullmatch(release):
            raise self._error("this is not a release name", RELEASE_ADVICE, fields["release"])
        values = [ValuesFile(self._path(item)) for item in self._items(fields.get("values"))]
        folder = Path(os.path.normpath(self._root / self._path(key)))
        return folder, ChartSettings(tuple(values), release, self._source(key))

    def _workload(self, key: yaml.Node, node: yaml.Node) -> WorkloadSettings:
        workloads = self._pattern(key)
        if workloads.text.count("/") != 2:
            advice = 'write NAMESPACE/KIND/NAME, such as default/deployment/api or "*/*/api"'
            raise self._error(f"{workloads.text} does not name a workload", advice, key)
        fields = self._fields(node, "require", "ignore", "wait-for")
        return WorkloadSettings(
            workloads,
            [self._pattern(item) for item in self._items(fields.get("require"))],
            [self._pattern(item) for item in self._items(fields.get("ignore"))],
            [self._target(item) for item in self._items(fields.get("wait-for"))],
        )

    def _target(self, node: yaml.Node) -> WrittenTarget:
        text, source = self._text(node).strip(), self._source(node)
        if text.startswith("-"):
            raise self._error("this is an option, not a target", "write a target", node)
        if _PASSWORD.search(REFERENCE.sub("", text)) or "$(" in text:
            problem = "this would put a password or a variable into the gate's command line"
            raise self._error(problem, "write #password-env=NAME or env(NAME)", node)
        checked = text
        if REFERENCE.search(text):
            for option in _TIMEOUT_OPTION.findall(text):
                timeout = "" if option.startswith("#timeout") else "#timeout=1"
                parse_all([(f"host:1{timeout}{option}", source)], probed=False)
            # With these options, the parser reports only the errors that no value can correct.
            checked = f"{_TIMEOUT_OPTION.sub('', text)}#timeout=1#on-timeout=start"
        root = parse_all([(checked, source)], probed=False, allows_skipping=True)
        hosts = frozenset(leaf.host for leaf in leaves(root) if leaf.port)
        return WrittenTarget(text, hosts, source)

    def _pattern(self, node: yaml.Node) -> Pattern:
        text = self._text(node)
        if not _NAME.fullmatch(text):
            advice = "write a name without a port or a scheme; a whole target belongs in wait-for"
            raise self._error("this is not a name", advice, node)
        return Pattern(text, self._source(node))

    def _path(self, node: yaml.Node) -> Path:
        text = self._text(node)
        if os.path.isabs(text) or not text.isprintable():
            raise self._error("this is not a relative path", "write one like prod.yaml", node)
        return Path(text)

    def _fields(self, node: yaml.Node | None, *names: str) -> dict[str, yaml.Node]:
        fields = {}
        for key, value in self._entries(node):
            name = self._text(key)
            if name not in names:
                near = closest(name, names)
                advice = f"did you mean {near}?" if near else f"use {', '.join(names)}"
                shown = f" {name}" if _NAME.fullmatch(name) else ""
                raise self._error(f"unknown key{shown}", advice, key)
            fields[name] = value
        return fields

    def _entries(self, node: yaml.Node | None) -> list[tuple[yaml.Node, yaml.Node]]:
        if node is None or node.tag.endswith(":null"):
            return []
        if not isinstance(node, yaml.MappingNode):
            raise self._error("this is not a mapping", "write KEY: VALUE", node)
        seen = set()
        for key, _ in node.value:
            if self._text(key) in seen:
                raise self._error("this key appears twice", "merge both entries", key)
            seen.add(key.value)
        return list(node.value)

    def _items(self, node: yaml.Node | None) -> list[yaml.Node]:
        if node is None or node.tag.endswith(":null"):
            return []
        if not isinstance(node, yaml.SequenceNode):
            raise self._error("this is not a list", "write [ITEM, ITEM]", node)
        return list(node.value)

    def _text(self, node: yaml.Node) -> str:
        if not isinstance(node, yaml.ScalarNode) or not node.value:
            raise self._error("this is not a text", "write one in quotes", node)
        return str(node.value)

    def _source(self, node: yaml.Node) -> str:
        return f"{self._name}:{node.start_mark.line + 1}"

    def _error(self, problem: str, advice: str, node: yaml.Node) -> UsageError:
        return invalid(problem, advice, self._source(node))
