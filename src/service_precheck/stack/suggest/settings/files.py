"""The files of a container, and which of them a gate can mount."""

from __future__ import annotations

import re

import msgspec

from service_precheck.stack.model.api.containers import Container
from service_precheck.stack.model.api.sources import VolumeMount
from service_precheck.stack.model.containers.resolved import ResolvedContainer
from service_precheck.stack.model.containers.secrets import revealed

_COMMENT_LINE = re.compile(r"(?m)^[ \t]*#.*")


def file_contents(container: ResolvedContainer) -> list[str]:
    """Return the texts of the files from ConfigMaps and Secrets. They must reach no output."""
    return [revealed(content) for content in container.mounted.values()]


def without_comments(content: str) -> str:
    """Return a script or a configuration without the lines that start with `#`."""
    return _COMMENT_LINE.sub("", content)


def mount_for(path: str, container: ResolvedContainer) -> VolumeMount | None:
    """Return the mount that gives a gate a container's file, or None."""
    mount = _read_only_mount(path, container.spec)
    if mount is None or mount.sub_path_expr:
        return None
    # One gate serves all containers, so each path can have only one source.
    for other in container.workload.containers:
        if _read_only_mount(path, other) not in (None, mount):
            return None
    volume = container.workload.pod.volume(mount.name)
    # The gate runs before any container that could fill a volume, and as a user of its own.
    if volume.sources and volume.is_readable_by_all:
        return mount
    return None


def _read_only_mount(path: str, container: Container) -> VolumeMount | None:
    mount = container.mount_at(path)
    if mount is None:
        return None
    return msgspec.structs.replace(mount, read_only=True)
