"""Read the folder `migrations` of a Django app, without executing its files.

The rules are those of `django.db.migrations.loader`. The functions raise UsageError.
"""

import ast
import os
import re
from collections.abc import Iterator

from service_precheck.core.errors import UsageError, invalid

from .listing import read_source
from .tools import DJANGO

_MIGRATION_CLASS = re.compile(r"^class Migration\(", re.MULTILINE)
_NUMBERED = re.compile(r"[0-9]{4}_")
# A squashed migration can be so long that its syntax tree would not fit into the gate's memory.
_REPLACES = re.compile(r"^[ \t]+replaces = \[([^\[\]]*)\]$", re.MULTILINE)
_PAIR = re.compile(r"""\(\s*['"](\w+)['"],\s*['"]([^'"]+)['"],?\s*\)""")


def has_migration_class(folder: str, paths: list[str]) -> bool:
    """Return True if one of these files in a folder shows that the tool is Django."""
    sources = (read_source(os.path.join(folder, path)) for path in _modules(paths))
    return any(map(_MIGRATION_CLASS.search, sources))


def read_package(folder: str, paths: list[str]) -> dict[str, tuple[str, ...]]:
    """Return the id of each migration, such as `shop.0002_notes`, with the ids that it replaces."""
    modules = _modules(paths)
    # A package with this name may contain only helper modules.
    if not any(map(_NUMBERED.match, modules)) and not has_migration_class(folder, paths):
        return {}
    label = _label(os.path.dirname(os.path.abspath(folder)))
    migrations = {}
    for path in modules:
        source = read_source(os.path.join(folder, path))
        migrations[f"{label}.{path.removesuffix('.py')}"] = _replaced(source)
    return migrations


def _modules(paths: list[str]) -> list[str]:
    # Django ignores the migrations in a folder that is not a regular package.
    if "__init__.py" not in paths:
        return []
    return [path for path in paths if re.fullmatch(DJANGO.files, path)]


def _replaced(source: str) -> tuple[str, ...]:
    """Return the ids in `replaces`, if it has the form that `squashmigrations` writes."""
    found = _REPLACES.search(source)
    items = found[1] if found else ""
    if _PAIR.sub("", items).strip(", \t\n"):
        return ()
    return tuple(f"{label}.{name}" for label, name in _PAIR.findall(items))


def _label(app: str) -> str:
    """Return the literal `label` in an app's `apps.py`, or else the name of its folder."""
    path = os.path.join(app, "apps.py")
    labels = _labels_in(path) if os.path.lexists(path) else set()
    if len(labels) > 1:
        raise _unknown_label(f"{path} has several labels")
    label = labels.pop() if labels else os.path.basename(app)
    if not label.isidentifier():
        advice = "keep the migrations inside the folder of their app, with its apps.py"
        raise invalid(f"the folder {app} is not a Django app", advice)
    return label


def _labels_in(path: str) -> set[str]:
    """Return the values of the attribute `label` in the outermost classes of a file."""
    source = read_source(path)
    if "label" not in source:
        return set()
    try:
        module = ast.parse(source)
    except SyntaxError, ValueError, RecursionError, MemoryError:
        raise _unknown_label(f"the gate cannot parse {path}") from None
    labels = set()
    for statement in _class_statements(module):
        match statement:
            case (
                ast.Assign(targets=[ast.Name("label")], value=value)
                | ast.AnnAssign(target=ast.Name("label"), value=value)
            ) if value:
                if not (isinstance(value, ast.Constant) and isinstance(value.value, str)):
                    raise _unknown_label(f"label is not a literal in {path}")
                labels.add(value.value)
    return labels


def _class_statements(node: ast.AST) -> Iterator[ast.stmt]:
    """Yield the statements of each class that is not inside another class."""
    for child in ast.iter_child_nodes(node):
        if isinstance(child, ast.ClassDef):
            yield from child.body
        elif isinstance(child, ast.If | ast.Try | ast.ExceptHandler):
            yield from _class_statements(child)


def _unknown_label(problem: str) -> UsageError:
    advice = (
        'write one label = "NAME" there, because the gate executes no file; '
        "or name this app's migration with #migration=LABEL.NAME instead of its folder"
    )
    return invalid(problem, advice)
