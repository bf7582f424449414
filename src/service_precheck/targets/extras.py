"""The packages that only some targets need.

The parser works without them, so `lint` and `why` can read every target on every machine.
"""

from collections.abc import Iterable, Iterator
from importlib.util import find_spec
from typing import NamedTuple

from service_precheck.core.project import IMAGE

from .problems import Problem

FULL_IMAGE = f"{IMAGE}:full"
_OTHER_DRIVER = f" (the image {FULL_IMAGE} has only pymssql and oracledb)"
INSTALL_DIALECT = (
    "run `pip install 'service-precheck[sql]'` with the packages of the dialect and its driver"
    + _OTHER_DRIVER
)


class Requirement(NamedTuple):
    """A package: its name for pip, its top-level module, and whether the image `full` has it."""

    name: str
    module: str
    in_full_image: bool = True


AWS = Requirement("service-precheck[aws]", "botocore")
SQL = Requirement("service-precheck[sql]", "sqlalchemy")


def missing(requirements: Iterable[Requirement]) -> Iterator[Problem]:
    """Yield one problem for all packages that are not installed. This imports none of them."""
    absent = [package for package in requirements if find_spec(package.module) is None]
    if not absent:
        return
    # Shells treat brackets as a pattern.
    names = (f"'{package.name}'" if "[" in package.name else package.name for package in absent)
    modules = " and ".join(package.module for package in absent)
    is_in_image = all(package.in_full_image for package in absent)
    image = f", or use the image {FULL_IMAGE}" if is_in_image else _OTHER_DRIVER
    verb = "is" if len(absent) == 1 else "are"
    yield Problem(
        f"this target needs {modules}, which {verb} not installed",
        f"run `pip install {' '.join(names)}`{image}",
    )
