"""Trace the paths in an artifact of an ArtifactGenerator back to the repository."""

from __future__ import annotations

from dataclasses import dataclass
from pathlib import Path, PurePosixPath

from service_precheck.kubernetes.objects import Json, parts, text
from service_precheck.stack.inputs.boundary import Boundary


@dataclass(frozen=True)
class _Copy:
    """An item of `copy`, such as from `@repo/apps/**` to `@artifact/`."""

    origin: PurePosixPath
    target: PurePosixPath
    is_whole_folder: bool

    def may_provide(self, path: PurePosixPath, top: Path, boundary: Boundary) -> bool:
        if not self.is_whole_folder or not boundary.is_folder(top / self.origin):
            return True
        if self.target.is_relative_to(path):
            return True
        if not path.is_relative_to(self.target):
            return False
        if not self.origin.parts:
            # Nothing shows that this is our repository.
            return True
        return boundary.is_folder(top / self.origin / path.relative_to(self.target))


class GeneratedArtifact:
    """An item of an ArtifactGenerator's `artifacts`."""

    def __init__(self, fields: Json) -> None:
        self._copies = []
        for copy in parts(fields, "copy"):
            origin, target = text(copy, "from"), text(copy, "to")
            self._copies.append(_Copy(_folder(origin), _folder(target), origin.endswith("/**")))

    def origin_of(self, path: PurePosixPath) -> PurePosixPath | None:
        """Return the folder that becomes a path of the artifact. The last copy wins."""
        for copy in reversed(self._copies):
            if path.is_relative_to(copy.target):
                return copy.origin / path.relative_to(copy.target)
        return None

    def lacks(self, path: PurePosixPath, top: Path, boundary: Boundary) -> bool:
        """Return True if the artifact copies only whole folders from `top`, and none has a path."""
        if not self._copies:
            return False
        return not any(copy.may_provide(path, top, boundary) for copy in self._copies)


def _folder(pattern: str) -> PurePosixPath:
    """Return `apps` for `@repo/apps/**`."""
    return PurePosixPath(pattern.partition("/")[2].rstrip("*"))
