"""The packages that a plain installation lacks, and the command that installs them.

The parser works without them, so `lint` and `why` can read every target on every machine.
"""

import os
import sys
from collections.abc import Iterable
from enum import Enum, auto
from importlib.util import find_spec
from typing import NamedTuple

from service_precheck.core.project import IMAGE

_CLI = "service-precheck[cli]"
FULL_IMAGE = f"{IMAGE}:full"
_OTHER_DRIVER = f" (the image {FULL_IMAGE} has only pymssql and oracledb)"


class Images(Enum):
    """The images that contain a package."""

    BOTH = auto()
    FULL = auto()
    NONE = auto()


class Requirement(NamedTuple):
    """A package: its name for pip, its top-level module, and the images that contain it.

    `purpose` explains the need, if the target's text does not show it.
    """

    name: str
    module: str
    images: Images
    purpose: str = ""

    def __str__(self) -> str:
        return f"{self.module} ({self.purpose})" if self.purpose else self.module


class Missing(NamedTuple):
    """The two parts of an error about packages that are not installed."""

    problem: str
    remedy: str


AWS = Requirement("service-precheck[aws]", "botocore", Images.FULL)
SQL = Requirement("service-precheck[sql]", "sqlalchemy", Images.FULL)
CRYPTO = Requirement("service-precheck[crypto]", "cryptography", Images.BOTH)
YAML = Requirement(_CLI, "yaml", Images.BOTH, "to read the kubeconfig file")
# The subcommands in the extra `cli` need these modules. Only the live table needs `rich`.
_CLI_MODULES = ("argcomplete", "cryptography", "msgspec", "tree_sitter", "tree_sitter_bash", "yaml")


def missing(subject: str, requirements: Iterable[Requirement]) -> Missing | None:
    """Return the error for the packages that are not installed, or None. This imports nothing.

    `subject` names the feature that needs the packages, such as "this target".
    """
    absent = [package for package in requirements if find_spec(package.module) is None]
    if not absent:
        return None
    modules = " and ".join(map(str, absent))
    verb = "is" if len(absent) == 1 else "are"
    remedy = f"run `{_install_command(*(package.name for package in absent))}`"
    images = {package.images for package in absent}
    if Images.NONE in images:
        remedy += _OTHER_DRIVER
    elif Images.FULL in images:
        remedy += f", or use the image {FULL_IMAGE}"
    return Missing(f"{subject} needs {modules}, which {verb} not installed", remedy)


def missing_cli() -> Missing | None:
    """Return the error for a subcommand in the extra `cli`, or None if the extra is installed."""
    if all(find_spec(module) for module in _CLI_MODULES):
        return None
    problem = "this subcommand needs the extra cli, which is not installed"
    return Missing(problem, f"run `{_install_command(_CLI)}`")


def dialect_remedy() -> str:
    """Return the remedy for a SQLAlchemy dialect whose packages we cannot name."""
    command = _install_command(SQL.name)
    return f"run `{command}` with the packages of the dialect and its driver{_OTHER_DRIVER}"


def _install_command(*names: str) -> str:
    """Return the shell command that adds packages to this installation.

    The `pip` on the user's PATH may belong to another Python, and pipx and uv have their own tools.
    """
    if os.path.exists(os.path.join(sys.prefix, "pipx_metadata.json")):
        words = ["pipx", "runpip", os.path.basename(sys.prefix), "install", *names]
    elif find_spec("pip"):
        words = [sys.executable, "-m", "pip", "install", *names]
    elif _is_from_uv(sys.prefix):
        words = ["uv", "pip", "install", *names, "--python", sys.prefix]
    else:
        words = ["pip", "install", *names]
    import shlex  # noqa: PLC0415 only advice needs it

    return shlex.join(words)


def _is_from_uv(environment: str) -> bool:
    try:
        with open(os.path.join(environment, "pyvenv.cfg"), "rb") as file:
            return b"\nuv = " in file.read()
    except OSError:
        return False
