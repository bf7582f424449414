"""Find the apps in a Django project, and read their migrations without executing the files.

The rules are those of `django.db.migrations.loader`. The functions raise UsageError.
"""

import os
import re
from collections import defaultdict
from collections.abc import Iterator
from typing import NamedTuple

from service_precheck.migrations.migration import Migration
from service_precheck.migrations.tools import DJANGO

from .django_labels import label_of
from .listing import Folder

PACKAGE = "migrations"
TESTS = ("test", "tests")
_MIGRATION_CLASS = re.compile(r"^class Migration\(", re.MULTILINE)
# A file may also import the class. A compiled file contains only its name.
_MAY_HAVE_CLASS = re.compile(r"Migration|import \*")
_NUMBERED = re.compile(r"[0-9]{4}_")
# A squashed migration can be so long that its syntax tree would not fit into the gate's memory.
_REPLACES = re.compile(r"^[ \t]+replaces = \[([^\[\]]*)\]$", re.MULTILINE)
_PAIR = re.compile(r"""\(\s*['"](\w+)['"],\s*['"]([^'"]+)['"],?\s*\)""")


class Module(NamedTuple):
    """What the gate needs from one file.

    has_class: True if it surely defines a migration.
    mentions: the label and the name of each migration that it depends on.
    """

    name: str
    has_class: bool
    may_have_class: bool
    replaces: tuple[str, ...]
    mentions: list[tuple[str, str]]

    @property
    def names(self) -> set[str]:
        """The names by which other migrations may depend on this one."""
        return {self.name, *(replaced.partition(".")[2] for replaced in self.replaces)}


class App(NamedTuple):
    """The folder of an app, and the modules in its package of migrations."""

    path: str
    modules: list[Module]

    @property
    def shows_django(self) -> bool:
        """True if the files cannot be those of Alembic, whose names may look the same."""
        return any(module.has_class for module in self.modules)


def find_apps(folder: Folder) -> Iterator[App]:
    """Yield the app whose migrations are in this folder, and all apps below it."""
    for package, names in _packages(folder).items():
        modules = [_read_module(name, file, folder) for name, file in names.items()]
        # A package with this name may contain only helper modules, or belong to another tool.
        if any(module.has_class or module.may_have_class for module in modules):
            path = os.path.abspath(os.path.join(folder.path, package))
            yield App(os.path.dirname(path), modules)


def _packages(folder: Folder) -> dict[str, dict[str, str]]:
    """Return the file of each module, by its name, for each package that may have migrations."""
    packages: defaultdict[str, dict[str, str]] = defaultdict(dict)
    for found in filter(None, map(re.compile(DJANGO.files).fullmatch, folder.files)):
        package = os.path.dirname(found[0])
        *parents, name = package.split("/")
        if not package or (name == PACKAGE and set(parents).isdisjoint(TESTS)):
            # The names are sorted, so a source file comes before its compiled form.
            packages[package].setdefault(found["id"], found[0])
    regular = {
        package: names for package, names in packages.items() if _is_regular(package, folder)
    }
    # With apps below it, the folder itself contains the project's other modules.
    return {package: names for package, names in regular.items() if package} or regular


def _is_regular(package: str, folder: Folder) -> bool:
    """Return False for a folder without `__init__.py`, in which Django ignores all migrations."""
    prefix = f"{package}/" if package else ""
    return any(f"{prefix}__init__.{suffix}" in folder.files for suffix in ("py", "pyc"))


def _read_module(name: str, file: str, folder: Folder) -> Module:
    source = folder.read(file)
    may_have_class = bool(_NUMBERED.match(name) and _MAY_HAVE_CLASS.search(source))
    if file.endswith(".pyc"):
        return Module(name, may_have_class, may_have_class, (), [])
    has_class = bool(_MIGRATION_CLASS.search(source))
    return Module(
        name, has_class, may_have_class, _replaced(source), _PAIR.findall(_REPLACES.sub("", source))
    )


def _replaced(source: str) -> tuple[str, ...]:
    """Return the ids in `replaces`, if it has the form that `squashmigrations` writes."""
    found = _REPLACES.search(source)
    items = found[1] if found else ""
    if _PAIR.sub("", items).strip(", \t\n"):
        return ()
    return tuple(f"{label}.{name}" for label, name in _PAIR.findall(items))


def read_migrations(app: App) -> list[Migration]:
    """Return the migrations of an app, with ids such as `shop.0002_notes`."""
    names = set[str]().union(*(module.names for module in app.modules))
    mentioned: list[str] = []
    for module in app.modules:
        own = module.names
        mentioned += {label for label, name in module.mentions if name in names and name not in own}
    label = label_of(app.path, mentioned)
    return [Migration(f"{label}.{module.name}", replaces=module.replaces) for module in app.modules]


def label_in(migration: str) -> str:
    """Return the label of the app in the id of a migration."""
    return migration.partition(".")[0]
