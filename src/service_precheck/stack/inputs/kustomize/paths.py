"""Resolve the paths and URLs in a kustomization."""

from __future__ import annotations

import re
from functools import cache
from pathlib import Path

from service_precheck.stack.inputs.boundary import BeyondBoundary
from service_precheck.stack.inputs.manifests import ManifestFiles
from service_precheck.stack.inputs.skipped_inputs import SkipReason, shown_path

from .layer import Layer

_REMOTE = re.compile(r"[\w+]+://|git::|[\w.-]+@|([\w-]+\.)+[a-zA-Z]{2,}[:/]")
# With these, kustomize would "download" files of this machine.
_LOCAL_URL = re.compile(r"file:|[/\\]\.\.|::[/.]", re.IGNORECASE)


class PathFinder:
    """Decides which entries kustomize may get. `read` returns a file's bytes, and keeps them."""

    def __init__(self, files: ManifestFiles, *, may_download: bool) -> None:
        self.files = files
        self.read = cache(files.boundary.read)
        self._boundary = files.boundary
        self._may_download = may_download

    def find(self, layer: Layer, entry: str, *, is_secret: bool = False) -> Path | str:
        """Return a file or a kustomize folder of the repository, or a URL. Raises LeftOut."""
        try:
            path = self._boundary.resolve(layer.folder / entry)
        except BeyondBoundary:
            raise layer.leave_out(SkipReason.OUTSIDE, entry) from None
        if self._boundary.is_file(path) or self.files.kustomization_in(path):
            layer.raw.paths.add(path)
            return path
        first_folder = entry.partition("/")[0]
        if _REMOTE.match(entry) and not self._boundary.has_entry(layer.folder, first_folder):
            if not self._may_download:
                raise layer.leave_out(SkipReason.REMOTE, entry)
            if _LOCAL_URL.search(entry):
                raise layer.leave_out(SkipReason.OUTSIDE, entry)
            return entry
        if has_placeholder(entry):
            raise layer.leave_out(SkipReason.TEMPLATE, entry)
        if is_secret:
            # People keep such files out of git on purpose.
            raise layer.leave_out(SkipReason.ABSENT, entry)
        if self._boundary.is_folder(path):
            raise layer.reject(f"{shown_path(entry)} has no kustomization.yaml", "add one")
        raise layer.reject(f"{shown_path(entry)} does not exist", "correct or remove the entry")


def repository_name(url: str) -> str:
    """Return the owner and the name of a Git repository, which its URLs for SSH and HTTPS share."""
    words = re.split("[:/]", url.lower().rstrip("/").removesuffix(".git"))
    return "/".join(words[-2:])


def has_placeholder(path: str) -> bool:
    """Return True if Flux or a template engine must complete a path."""
    return "$" in path or "{{" in path
