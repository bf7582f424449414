"""Find the label under which Django records an app's migrations, without executing a file.

It is the attribute `label` of the app's `AppConfig`, which may inherit it. The default is the name
of the app's folder. See "Applications" in Django's documentation. The functions raise UsageError.
"""

import ast
import os
import re
from collections import Counter
from collections.abc import Iterator, Sequence
from typing import NamedTuple

from service_precheck.core.errors import UsageError, invalid
from service_precheck.targets.app_image import behind_absolute_links

from .listing import entries, read_file, read_source

# The gate follows at most this many classes and imports from one class.
MAX_STEPS = 50
_USUAL_PLACES = re.compile(r"apps|(__init__|\w*(app|config)\w*)\.py")
_MODULES = re.compile(r"\w+\.py")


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
        return [ast.unparse(base) for base in self.definition.bases]


def label_of(app: str, mentioned: Sequence[str]) -> str:
    """Return the label of the app in a folder.

    `mentioned` has a label for each dependency that may lead from one of the app's migrations to
    another. These decide if the app's own files set no label: it may come from somewhere else.
    """
    declared = _declared_labels(app)
    if len(declared) > 1:
        raise _unknown_label(f"the app {app} has several labels")
    if declared:
        return declared.pop()
    name = os.path.basename(app)
    if mentioned and name not in mentioned:
        return Counter(mentioned).most_common(1)[0][0]
    if not mentioned and _has_compiled_label(app):
        raise _unknown_label(f"the gate cannot read the label in {app}/apps.pyc")
    if not name.isidentifier():
        advice = "copy or mount the project's folder, and name it instead of its migrations"
        raise invalid(f"the folder {app} is not a Django app", advice)
    return name


def _has_compiled_label(app: str) -> bool:
    path = behind_absolute_links(os.path.join(app, "apps.pyc"))
    if not os.path.exists(path) or os.path.exists(path.removesuffix("c")):
        return False
    # Each version of Python stores a short name after its length.
    return b"\x05label" in read_file(path)


def _declared_labels(app: str) -> set[str]:
    """Return the labels of the app's configurations, apart from those that a subclass replaces."""
    lineages = []
    for module in map(_parse, _files_with_configurations(app)):
        for definition in module.classes.values():
            lineage = _lineage(_Class(definition, module))
            # Outside of this file, forms and menus have labels, too.
            is_usual = os.path.basename(module.path) == "apps.py"
            if is_usual or any(b.endswith("AppConfig") for each in lineage for b in each.bases):
                lineages.append(lineage)
    inherited = {_identity(base) for lineage in lineages for base in lineage[1:]}
    final = (lineage for lineage in lineages if _identity(lineage[0]) not in inherited)
    return {next(filter(None, map(_own_label, lineage)), "") for lineage in final} - {""}


def _identity(found: _Class) -> tuple[str, str]:
    return found.module.path, found.definition.name


def _files_with_configurations(app: str) -> Iterator[str]:
    for entry in entries(app, _USUAL_PLACES):
        if entry.is_folder:
            yield from (inner.path for inner in entries(entry.path, _MODULES))
        elif entry.name != "apps":
            yield entry.path


def _lineage(start: _Class) -> list[_Class]:
    """Return a class, and those of its ancestors whose files are nearby."""
    lineage: list[_Class] = []
    unvisited = [start]
    while unvisited and len(lineage) < MAX_STEPS:
        lineage.append(child := unvisited.pop())
        bases = (_base(child, name) for name in reversed(child.bases))
        unvisited += filter(None, bases)
    return lineage


def _base(child: _Class, name: str) -> _Class | None:
    module = child.module
    for _ in range(MAX_STEPS):
        definition = module.classes.get(name)
        if definition and definition is not child.definition:
            return _Class(definition, module)
        if not (imported := _imported(module, name)):
            break
        module, name = imported
    return None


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


def _imported(module: _Module, name: str) -> tuple[_Module, str] | None:
    """Return the module from which a dotted name comes, and its name there, if it is nearby."""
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
                return _parse(path), name
    return None


def _parents(path: str) -> Iterator[str]:
    while (parent := os.path.dirname(path)) != path:
        yield parent
        path = parent


def _parse(path: str) -> _Module:
    module = _Module(path, {}, {})
    source = read_source(path)
    try:
        tree = ast.parse(source)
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


def _outer_statements(node: ast.AST) -> Iterator[ast.AST]:
    """Yield the statements that are outside of classes and functions."""
    for child in ast.iter_child_nodes(node):
        if isinstance(child, ast.If | ast.Try | ast.ExceptHandler):
            yield from _outer_statements(child)
        else:
            yield child


def _unknown_label(problem: str) -> UsageError:
    advice = (
        'write one label = "NAME" there, because the gate executes no file; or leave out this '
        "app with #migration-ignore=FOLDER, and name its migration with #migration=LABEL.NAME"
    )
    return invalid(problem, advice)
