"""Decide whether a container with the gate's own image lacks a program or the extras."""

from __future__ import annotations

import posixpath
import re

from service_precheck.kubernetes.objects import Json, parts, text
from service_precheck.stack.model.containers import may_set
from service_precheck.stack.model.objects import Stack, Workload

# Another name, or a tag such as `1.0-psql`, may belong to an image with more programs.
_OWN_IMAGE = re.compile(
    r"(?:.*/)?service-precheck(?::(?P<tag>latest|full|v?\d[\d.]*(?:-full)?))?(?P<digest>@.*)?"
)
# The programs of the image, and the folders with its libraries or with files of the container
# runtime.
_PRESENT = (
    *(f"/usr/bin/{name}" for name in ("precheck", "python3", "python3.11", "service-precheck")),
    *("/dev", "/lib", "/lib64", "/proc", "/usr/lib", "/usr/lib64"),
)


def lacks(program: str, container: Json, workload: Workload, stack: Stack) -> bool:
    """Return True if a container with the gate's own image cannot have a program."""
    if not _OWN_IMAGE.fullmatch(text(container, "image")) or not program or "$(" in program:
        return False
    if "/" not in program and may_set("PATH", container, workload, stack):
        return False
    folder = text(container, "workingDir") if "/" in program else "/usr/bin"
    path = posixpath.join(folder, program)
    if ".." in path.split("/"):
        # The path may lead through a link in a volume.
        return False
    mounts = (text(mount, "mountPath") for mount in parts(container, "volumeMounts"))
    return not any(_folder(path).startswith(_folder(present)) for present in (*_PRESENT, *mounts))


def lacks_extras(container: Json) -> bool:
    """Return True if a container has the default image. A mere digest may be that of `full`."""
    image = _OWN_IMAGE.fullmatch(text(container, "image"))
    if not image:
        return False
    if image["tag"]:
        return not image["tag"].endswith("full")
    return not image["digest"]


def _folder(path: str) -> str:
    """Return a path with one slash before and after each name."""
    return "/" + "".join(f"{name}/" for name in path.split("/") if name not in ("", "."))
