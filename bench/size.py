"""The compressed size of our images, and of the programs that people use instead.

The benchmark pulls no images. So a competitor counts without the base image on which it is
published, which favours the competitor.
"""

import gzip
import json
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from .competitors import GATE, PORT, ROOT, WAIT4X, InstalledPrograms, debian_package
from .launch import Failed
from .results import Goal, Row

BUSYBOX = "busybox"
MEGA = 1e6


def size(installed: InstalledPrograms, *, quick: bool) -> Iterator[Row]:  # noqa: ARG001 it takes only seconds
    """Measure the images that `make image` built, wait4x, and a shell with `nc` and `nslookup`."""
    programs = {
        name: Path(command("x:1")[0]) for name, command in installed.of(PORT, WAIT4X).items()
    }
    programs[BUSYBOX] = debian_package("busybox-static")[0] / "bin/busybox"
    sizes = {GATE: [image_bytes(ROOT / "dist/image") / MEGA]}
    for name, program in programs.items():
        sizes[name] = [len(gzip.compress(program.read_bytes())) / MEGA]
    yield Row("size/default", "compressed size", "MB", sizes, Goal(19, figure="max"))
    full = {GATE: [image_bytes(ROOT / "dist/image-full") / MEGA]}
    yield Row("size/full", "compressed size of the image `full`", "MB", full)


def image_bytes(layout: Path) -> int:
    """Return the compressed size of the image for amd64 in an OCI layout."""
    if not layout.exists():
        raise Failed(f"{layout} is missing; build it with `make image`")

    def blob(descriptor: dict[str, Any]) -> dict[str, Any]:
        return dict(json.loads(Path(layout, "blobs", *descriptor["digest"].split(":")).read_text()))

    (index,) = json.loads((layout / "index.json").read_text())["manifests"]
    images = {image["platform"]["architecture"]: image for image in blob(index)["manifests"]}
    return sum(layer["size"] for layer in blob(images["amd64"])["layers"])
