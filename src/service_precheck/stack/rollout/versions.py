"""Decide whether the cluster has the release's version of each object.

For a file, the images show that. A deployer that we run changes the objects after our start, so
their times show it, even if only a setting differs.
"""

import math
from collections.abc import Iterable, Mapping
from typing import NamedTuple

from service_precheck.core.errors import UsageError, closest, invalid
from service_precheck.stack.model.api.meta import Reference
from service_precheck.stack.model.objects.base import Object
from service_precheck.stack.model.objects.workloads import Workload

# A tool pauses at most this many seconds between two objects of one release.
_APPLY_SECONDS = 10
# A change this many seconds before the command belongs to an earlier release.
_MAX_AGE_SECONDS = 300


class Image(NamedTuple):
    """The parts of an image's name. `path` lacks the registry. Each of the others may be ""."""

    path: str
    tag: str
    digest: str

    @classmethod
    def of(cls, text: str) -> Image:
        """Parse a name, as in the "distribution reference" grammar."""
        name, _, digest = text.partition("@")
        *folders, last = name.split("/")
        if folders and ({".", ":"} & set(folders[0]) or folders[0] == "localhost"):
            del folders[0]
        last, _, tag = last.partition(":")
        path = "/".join((*folders, last)).removeprefix("library/")
        return cls(f"/{path}", tag or ("" if digest else "latest"), digest)

    def is_met_by(self, live: Image) -> bool:
        """Return True if the cluster's image is this one, perhaps from a mirror or pinned."""
        if self.digest:
            return live.digest == self.digest
        is_same_path = live.path.endswith(self.path) or self.path.endswith(live.path)
        return is_same_path and live.tag in (self.tag, "")


def other_image(manifest: Object | None, live: Object) -> str:
    """Return a clause that names an image which is not the manifest's, or ""."""
    for name, (wanted, found) in _images(manifest, live).items():
        if not found:
            return f"has no container {name}"
        if not Image.of(wanted).is_met_by(Image.of(found)):
            return f"has the image {found}, not {wanted}"
    return ""


def doubts(manifest: Object | None, live: Object) -> list[str]:
    """Return a note for each image that the cluster names only by its digest."""
    return [
        f"{live} names {wanted} only by a digest, which may belong to another version."
        for wanted, found in _images(manifest, live).values()
        if not Image.of(wanted).digest and not Image.of(found).tag
    ]


def _images(manifest: Object | None, live: Object) -> Mapping[str, tuple[str, str]]:
    """Return the image of each container in the manifest, and in the cluster or ""."""
    if not isinstance(manifest, Workload) or not isinstance(live, Workload):
        return {}
    found = {item.name: item.image for item in (*live.pod.init_containers, *live.pod.containers)}
    own = (*manifest.pod.init_containers, *manifest.pod.containers)
    # A webhook or a controller fills in such an image.
    named = (item for item in own if item.image.strip() not in ("", "auto"))
    return {item.name: (item.image, found.get(item.name, "")) for item in named}


def start_of(objects: Iterable[Object], now: float) -> float:
    """Return when the release began that has last changed some objects."""
    start = math.inf
    for time in sorted((item.last_applied for item in objects), reverse=True):
        if time < start < math.inf:
            break
        start = time - _APPLY_SECONDS
    return max(min(start, now), now - _MAX_AGE_SECONDS)


def absent(wanted: Reference, present: Iterable[Reference]) -> UsageError:
    """Return the error for an object that does not exist."""
    by_name = {item.name: item for item in present if item.namespace == wanted.namespace}
    remedy = "apply it first, or choose another namespace with -n"
    if meant := by_name.get(closest(wanted.name, by_name)):
        remedy = f"did you mean {meant}? Otherwise, {remedy}"
    problem = f"there is no {wanted.kind} {wanted.name} in the namespace {wanted.namespace}"
    return invalid(problem, remedy)
