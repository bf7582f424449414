"""Load the schemes that the catalogue lists, and those of other packages.

A module is loaded when a target needs it. Installed packages can add schemes with an entry point in
the group `service_precheck.schemes`. They are searched only for a scheme that is not built in.
"""

from collections.abc import Iterator
from functools import cache
from importlib import import_module
from types import ModuleType
from typing import TYPE_CHECKING

from service_precheck.catalogue.services import SERVICES
from service_precheck.connections import dialects
from service_precheck.connections.kinds import canonical, is_dialect

from .target import Form, Scheme

if TYPE_CHECKING:
    from importlib.metadata import EntryPoint


def _probe_modules() -> Iterator[tuple[str, str]]:
    for service in SERVICES:
        if service.probe:
            for scheme in service.schemes:
                yield scheme, service.probe


# The module under `protocols` for each scheme.
BUILT_IN = dict(_probe_modules())
ENTRY_POINTS = "service_precheck.schemes"


class Unusable(Exception):
    """Raised with the reason if the installed package that adds a scheme does not load."""


def _protocol(module: str) -> ModuleType:
    """Load a module under `protocols`, such as `redis.probe`, because a target needs its scheme."""
    return import_module(f"service_precheck.protocols.{module}")


def load(name: str) -> Scheme | None:
    """Return the scheme with this name, or None if there is none. Raises Unusable."""
    scheme = built_in(name) or _from_entry_points(name)
    if scheme is None and is_dialect(name):
        name = canonical(name)
        scheme = _protocol("sql.probe").SCHEME._replace(name=name, example=dialects.example(name))
    return scheme


def built_in(name: str) -> Scheme | None:
    """Return the built-in scheme with this name or alias, or None if there is none."""
    name = canonical(name)
    if name not in BUILT_IN:
        return None
    schemes: tuple[Scheme, ...] = _protocol(BUILT_IN[name]).SCHEMES
    return next(scheme for scheme in schemes if scheme.name == name)


def names() -> tuple[str, ...]:
    """Return the names of all schemes, those of installed packages included."""
    return (*BUILT_IN, "mssql", "oracle", *sorted(entry.name for entry in _entry_points()))


def package_of(name: str) -> str:
    """Return the name of the installed package that adds a scheme, or "" if it is our own."""
    entry = next((entry for entry in _entry_points() if entry.name == name), None)
    if entry is None or name in BUILT_IN:
        return ""
    return entry.dist.name if entry.dist is not None else entry.module


@cache
def _entry_points() -> tuple[EntryPoint, ...]:
    """Return the schemes of other packages. The search reads a file of each installed package."""
    from importlib.metadata import entry_points  # noqa: PLC0415 only for other packages

    return tuple(entry_points(group=ENTRY_POINTS))


def _from_entry_points(name: str) -> Scheme | None:
    entry = next((entry for entry in _entry_points() if entry.name == name), None)
    if entry is None:
        return None
    try:
        found = entry.load()
    except Exception as error:
        raise Unusable(f"{type(error).__name__}: {error}") from error
    if not isinstance(found, Scheme):
        raise Unusable(f"{entry.value} is not a Scheme")
    if found.form not in tuple(Form):
        raise Unusable(f"there is no form {found.form!r}; the forms are {', '.join(Form)}")
    return found._replace(form=Form(found.form))
