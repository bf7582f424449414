"""Find folders by the conventions of Flux's repositories."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path, PurePosixPath

from service_precheck.core.errors import similar
from service_precheck.kubernetes.objects import text
from service_precheck.stack.inputs.boundary import STDIN, Boundary, git_root
from service_precheck.stack.model.api.documents import Document

# `flux bootstrap` gives this name to its folder, and to the source for the repository itself.
BOOTSTRAP = "flux-system"


def cluster_folder(path: Path, boundary: Boundary) -> Path | None:
    """Return the folder of the cluster that a path belongs to, by Flux's conventions."""
    root = git_root(path)
    for folder in (path, *path.parents):
        if boundary.is_file(folder / BOOTSTRAP / "gotk-sync.yaml"):
            return folder
        if folder == root:
            break
        if folder.parent.name == "clusters" and boundary.is_folder(folder):
            return folder
    return None


def find_folder(path: PurePosixPath, entry: Path, boundary: Boundary) -> Path | None:
    """Return the folder that a path means for the Kustomizations that start at `entry`.

    Paths start at the top of the repository. But an artifact may contain only a subfolder, and a
    copy may lack `.git`, so we also try the other folders above the entry.
    """
    if entry == STDIN:
        return None
    root = git_root(entry)
    for top in _possible_tops(path, entry, root, boundary):
        if boundary.is_folder(top / path):
            folder = boundary.resolve(top / path)
            if folder.is_relative_to(root or top):
                return folder
    return None


def has_lookalike(path: PurePosixPath, top: Path, boundary: Boundary) -> bool:
    """Return True if a path exists below `top`, or its first missing name resembles a folder."""
    folder = top
    for name in path.parts:
        if not boundary.is_folder(folder / name):
            try:
                return bool(similar(name, boundary.entries(folder)[0]))
            except OSError:
                return False
        folder /= name
    return True


def _possible_tops(
    path: PurePosixPath, entry: Path, root: Path | None, boundary: Boundary
) -> Iterator[Path]:
    """Yield the folders in which a path may start, the most likely first."""
    if root:
        yield root
    if cluster := cluster_folder(entry, boundary):
        is_whole_artifact = not root and not path.parts
        yield cluster if is_whole_artifact else cluster.parent.parent
    yield from entry.parents[:-1]


def path_of(release: Document) -> PurePosixPath:
    """Return the path of a Kustomization within its source."""
    return PurePosixPath(text(release.manifest, "spec", "path").lstrip("/"))
