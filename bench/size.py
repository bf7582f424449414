"""The compressed size of our images, and of wait4x.

The benchmark pulls no images. So wait4x counts without the base image on which it is published,
which favours wait4x.
"""

import gzip
import json
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from .competitors import GATE, ROOT, WAIT4X, Programs
from .launch import Failed
from .results import Goal, Row

MEGA = 1e6


def measure(programs: Programs, *, quick: bool) -> Iterator[Row]:  # noqa: ARG001 it takes only seconds
    """Measure the images that `make image` built, and wait4x."""
    sizes = {
        GATE: [image_bytes(ROOT / "dist/image") / MEGA],
        WAIT4X: [len(gzip.compress(Path(programs.wait4x).read_bytes())) / MEGA],
    }
    yield Row("size/default", "MB", sizes, Goal(16.5))
    yield Row("size/full", "MB", {GATE: [image_bytes(ROOT / "dist/image-full") / MEGA]})


def image_bytes(layout: Path) -> int:
    """Return the compressed size of the image for amd64 in an OCI layout."""
    if not layout.exists():
        raise Failed(f"{layout} is missing; build it with `make image`")

    def blob(descriptor: dict[str, Any]) -> dict[str, Any]:
        return dict(json.loads(Path(layout, "blobs", *descriptor["digest"].split(":")).read_text()))

    (index,) = json.loads((layout / "index.json").read_text())["manifests"]
    images = {image["platform"]["architecture"]: image for image in blob(index)["manifests"]}
    return sum(layer["size"] for layer in blob(images["amd64"])["layers"])
