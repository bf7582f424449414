"""Find the label under which Django records an app's migrations, without executing a file.

It is the attribute `label` of the app's `AppConfig`, which may inherit it. The default is the name
of the app's folder. See "Applications" in Django's documentation. The functions raise UsageError.

Each migration but the first depends on an earlier one, and so contains the label. Only if that
leaves a doubt does this module read the configuration.
"""

import ast
import os
import re
import warnings
from collections import Counter
from collections.abc import Iterator, Sequence
from functools import cache
from typing import NamedTuple

from service_precheck.core.errors import UsageError, invalid
from service_precheck.targets.app_image import behind_absolute_links

from .listing import entries, read_file, read_source

# The gate follows at most this many classes and imports from one class.
MAX_STEPS = 50
_OTHER_PLACES = re.compile(r"apps|(__init__|app|app_?config|config)\.py")
_MODULES = re.compile(r"\w+\.py")
# The application's Python may be newer than ours.
_LAZY = re.compile(r"^lazy (?=import|from)", re.MULTILINE)


class _Module(NamedTuple):
    """A file, with its outermost classes, and the dotted path of each name that it imports."""

    path: str
    classes: dict[str, ast.ClassDef]
    imports: dict[str, str]


class _Class(NamedTuple):
    """The definition of a class, and the file that contains it."""

    definition: ast.ClassDef
    module: _Module

    @property
    def bases(self) -> list[str]:
        """The dotted names of its base classes."""
        return [_dotted(base) for base in self.definition.bases]


def label_of(app: str, mentioned: Sequence[str]) -> str:
    """Return the label of the app in a folder.

    `mentioned` has a label for each migration that depends on one with a name like the app's own.
    Another app may have such a name, too, above all `0001_initial`.
    """
    match Counter(mentioned).most_common(2):
        case [(label, _)]:
            return label
        case [(label, most), (_, fewer)] if most > fewer + 1:
            return label
    label = _declared_label(app) or os.path.basename(app)
    if mentioned and label not in mentioned:
        raise _unknown_label(f"the gate finds no label for the app {app}")
    if not label.isidentifier():
        advice = "copy or mount the project's folder, and name it instead of its migrations"
        raise invalid(f"the folder {app} is not a Django app", advice)
    return label


def _declared_label(app: str) -> str:
    """Return the label of the app's configuration, or ""."""
    source = _Source()
    usual = behind_absolute_links(os.path.join(app, "apps.py"))
    if os.path.lexists(usual):
        lineages = source.lineages(usual)
    else:
        _reject_compiled_label(f"{usual}c")
        lineages = []
    if not (labels := _labels(lineages)):
        others = (each for path in _other_places(app) for each in source.lineages(path))
        labels = _labels(list(filter(_is_configuration, others)))
    if len(labels) > 1:
        raise _unknown_label(f"the app {app} has several labels")
    return labels.pop() if labels else ""


def _reject_compiled_label(path: str) -> None:
    # Each version of Python stores a short name after its length.
    if os.path.exists(path) and b"\x05label" in read_file(path):
        raise invalid(f"the gate cannot read the label in {path}", "keep apps.py in the image")


def _other_places(app: str) -> Iterator[str]:
    for entry in entries(app, _OTHER_PLACES):
        if entry.is_folder:
            yield from (inner.path for inner in entries(entry.path, _MODULES))
        else:
            yield entry.path


def _is_configuration(lineage: list[_Class]) -> bool:
    """Return False for forms and menus, which have labels, too."""
    return any(base.endswith("AppConfig") for each in lineage for base in each.bases)


def _labels(lineages: list[list[_Class]]) -> set[str]:
    """Return the labels of some classes, apart from those that a subclass replaces."""
    inherited = {base.definition for lineage in lineages for base in lineage[1:]}
    final = (lineage for lineage in lineages if lineage[0].definition not in inherited)
    return {next(filter(None, map(_own_label, lineage)), "") for lineage in final} - {""}


def _own_label(found: _Class) -> str:
    for statement in reversed(found.definition.body):
        match statement:
            case (
                ast.Assign(targets=[ast.Name("label")], value=value)
                | ast.AnnAssign(target=ast.Name("label"), value=value)
            ) if value:
                if not (isinstance(value, ast.Constant) and isinstance(value.value, str)):
                    raise _unknown_label(f"label is not a literal in {found.module.path}")
                return value.value
    return ""


class _Source:
    """Follows classes to their bases through a project's files, and parses each file once."""

    def __init__(self) -> None:
        self._module = cache(_parse)

    def lineages(self, path: str) -> list[list[_Class]]:
        """Return each class in a file, followed by those of its ancestors that are nearby."""
        module = self._module(path)
        return [self._lineage(_Class(each, module)) for each in module.classes.values()]

    def _lineage(self, start: _Class) -> list[_Class]:
        lineage: list[_Class] = []
        unvisited = [start]
        while unvisited and len(lineage) < MAX_STEPS:
            lineage.append(child := unvisited.pop())
            unvisited += filter(None, (self._base(child, name) for name in reversed(child.bases)))
        return lineage

    def _base(self, child: _Class, name: str) -> _Class | None:
        module = child.module
        for _ in range(MAX_STEPS):
            definition = module.classes.get(name)
            if definition and definition is not child.definition:
                return _Class(definition, module)
            if not (imported := _imported(module, name)):
                break
            path, name = imported
            module = self._module(path)
        return None


def _imported(module: _Module, name: str) -> tuple[str, str] | None:
    """Return the file from which a dotted name comes, and its name there, if it is nearby."""
    first, dot, rest = name.partition(".")
    if first not in module.imports:
        return None
    dotted = module.imports[first] + dot + rest
    *packages, name = dotted.lstrip(".").split(".")
    level = len(dotted) - len(dotted.lstrip("."))
    parents = list(_parents(module.path))
    # We do not know `sys.path`, but it contains one of the folders around the file.
    for root in parents[level - 1 : level] if level else parents[1:]:
        base = os.path.join(root, *packages)
        for path in map(behind_absolute_links, (f"{base}/__init__.py", f"{base}.py")):
            if os.path.isfile(path):
                return path, name
    return None


def _parents(path: str) -> Iterator[str]:
    while (parent := os.path.dirname(path)) != path:
        yield parent
        path = parent


def _parse(path: str) -> _Module:
    module = _Module(path, {}, {})
    source = read_source(path)
    try:
        with warnings.catch_warnings(action="ignore"):
            tree = ast.parse(_LAZY.sub("", source))
    except SyntaxError, ValueError, RecursionError, MemoryError:
        if "label" in source and "Config" in source:
            raise _unknown_label(f"the gate cannot parse {path}") from None
        return module
    for statement in _outer_statements(tree):
        match statement:
            case ast.ClassDef(name=name):
                module.classes[name] = statement
            case ast.ImportFrom(module=package, names=aliases, level=level):
                prefix = "." * level + (f"{package}." if package else "")
                module.imports.update({a.asname or a.name: prefix + a.name for a in aliases})
            case ast.Import(names=aliases):
                for alias in aliases:
                    first = alias.name.partition(".")[0]
                    module.imports[alias.asname or first] = alias.name if alias.asname else first
    return module


def _outer_statements(tree: ast.AST) -> Iterator[ast.AST]:
    """Yield the statements that are outside of classes and functions, in their order."""
    unvisited = [tree]
    while unvisited:
        node = unvisited.pop()
        if isinstance(node, ast.Module | ast.If | ast.Try | ast.ExceptHandler):
            unvisited += reversed(list(ast.iter_child_nodes(node)))
        else:
            yield node


def _dotted(node: ast.expr) -> str:
    """Return a name such as `apps.AppConfig`, or "" for another expression."""
    parts = []
    while isinstance(node, ast.Attribute):
        parts.append(node.attr)
        node = node.value
    return ".".join([node.id, *reversed(parts)]) if isinstance(node, ast.Name) else ""


def _unknown_label(problem: str) -> UsageError:
    advice = (
        'write one label = "NAME" in its apps.py, because the gate executes no file; or replace '
        "this app with #migration-ignore=FOLDER/ and #migration=LABEL.NAME"
    )
    return invalid(problem, advice)
