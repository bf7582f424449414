"""Group Compose files into projects, as `docker compose` does."""

from __future__ import annotations

import re
from collections.abc import Iterable
from pathlib import Path

from service_precheck.stack.inputs.boundary import Boundary
from service_precheck.stack.inputs.manifests import decoded

# The files that Compose merges, in this order.
Project = list[Path]

# In a folder, Compose takes the first name of each list that exists.
MAIN_FILES = ("compose.yaml", "compose.yml", "docker-compose.yml", "docker-compose.yaml")
_OVERRIDES = (
    "compose.override.yml",
    "compose.override.yaml",
    "docker-compose.override.yml",
    "docker-compose.override.yaml",
)
_TOP_KEY = re.compile(r"""^\{?["']?(services|include)["']? *:""", re.MULTILINE)


def named_projects(files: Iterable[Path], boundary: Boundary) -> list[Project]:
    """Merge files as `-f` does. Only a name such as `compose.yaml` starts another project."""
    projects: list[Project] = []
    for file in files:
        if not _is_compose_file(file, boundary):
            continue
        if file.name in MAIN_FILES or not projects:
            projects.append([])
        projects[-1].append(file)
    return projects


def project_in(folder: Path, boundary: Boundary) -> Project:
    """Return the main file of a folder and its override file, or nothing."""
    project = []
    for names in (MAIN_FILES, _OVERRIDES):
        present = [name for name in names if boundary.is_file(folder / name)]
        if not present:
            break
        project.append(folder / present[0])
    return project


def _is_compose_file(file: Path, boundary: Boundary) -> bool:
    if not boundary.is_file(file):
        return False
    try:
        return bool(_TOP_KEY.search(decoded(boundary.read(file))))
    except OSError:
        return False
