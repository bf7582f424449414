"""Build the container images for amd64 and arm64, and their bills of materials.

    python -m image.build [--output dist] [--offline]

The build needs Debian 12 or later, because it uses the machine's mirrors. It does not need root,
and installs nothing.
"""

import argparse
import json
import os
import shutil
import sys
from collections.abc import Callable
from datetime import UTC, datetime
from functools import cache
from pathlib import Path

from service_precheck.core.project import REPOSITORY

from . import bom, layout, root, wheels
from .packages import MACHINES, Archive, Failed
from .toolchain import Toolchain, native_architecture
from .variants import Variant


def main() -> None:
    """Build the container images and their bills of materials."""
    parser = argparse.ArgumentParser(description=main.__doc__)
    parser.add_argument("--output", type=Path, default=wheels.PROJECT / "dist", metavar="DIR")
    parser.add_argument(
        "--offline", action="store_true", help="use the package lists and wheels of the last build"
    )
    options = parser.parse_args()
    try:
        build(options.output, offline=options.offline)
    except Failed as error:
        sys.exit(f"image: {error}")


def build(output: Path, *, offline: bool) -> None:
    """Write both images to the folder `output`."""
    archives = {name: Archive(name, update=not offline) for name in MACHINES}
    toolchain = Toolchain(archives[native_architecture()])
    project = wheels.build()
    sources = {
        architecture: root.Layers(archive, toolchain, project, offline=offline)
        for architecture, archive in archives.items()
    }
    # The images have layers in common.
    compress = cache(toolchain.compress)
    for variant in Variant:
        _write(variant, output, project, sources, compress)


def _write(
    variant: Variant,
    output: Path,
    project: wheels.Wheel,
    sources: dict[str, root.Layers],
    compress: Callable[[bytes], bytes],
) -> None:
    """Write the OCI layout of an image, its archive and its bill of materials."""
    metadata = project.distribution.metadata
    name, version = metadata["Name"], metadata["Version"]
    created = datetime.fromtimestamp(int(os.environ.get("SOURCE_DATE_EPOCH", "0")), UTC)
    labels: layout.Json = {
        "org.opencontainers.image.title": name,
        "org.opencontainers.image.description": metadata["Summary"],
        "org.opencontainers.image.licenses": metadata["License-Expression"],
        "org.opencontainers.image.source": f"https://github.com/{REPOSITORY}",
        "org.opencontainers.image.version": version,
    }

    partial = output / "image.partial"
    shutil.rmtree(partial, ignore_errors=True)
    image = layout.Layout(partial, created, compress)
    descriptors = []
    contents = []
    for architecture, source in sources.items():
        layers = source.of(variant)
        descriptors.append(image.image(architecture, layers, labels))
        print(f"{architecture}: {_sizes(partial, descriptors[-1])}")
        files = (file for layer in layers.values() for file in layer.values())
        packages = {file.package for file in files if file.package}
        contents += [bom.package_entry(package, architecture) for package in packages]
        contents += [bom.wheel_entry(wheel, architecture) for wheel in source.wheels(variant)]
    digest = image.finish(descriptors, f"localhost/{name}:{variant.suffixed(version)}", labels)
    image.archive(output / variant.archive)
    bom.write(output / variant.bill, project, digest, created, contents)
    shutil.rmtree(output / variant.folder, ignore_errors=True)
    partial.rename(output / variant.folder)
    print(f"{output / variant.folder}: {digest}")


def _sizes(folder: Path, descriptor: layout.Json) -> str:
    """Return a line with the compressed size of an image and its layers."""
    digest = str(descriptor["digest"]).removeprefix("sha256:")
    manifest = json.loads((folder / "blobs/sha256" / digest).read_text())
    sizes = [blob["size"] / 1e6 for blob in manifest["layers"]]
    parts = " + ".join(f"{size:.2f}" for size in sizes)
    return f"{sum(sizes):.2f} MB compressed ({parts})"


if __name__ == "__main__":
    main()
