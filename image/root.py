"""Collect the files of the image.

    python -m image.root DIR [--architecture arm64] [--variant full]    # for the Dockerfile

Everything that runs is in `/precheck`, even libc. So people can copy this folder into any image.

There are three layers: Python with libc, our dependencies, and our own wheel. So for a new release,
a node usually downloads only the last one. Each module is a .pyc file in the place of its source.
Python imports such files itself, and never has to compile or write anything.

The image `full` has the same three layers, and two more below our wheel.
"""

import argparse
import re
import subprocess
import sys
from collections.abc import Iterable
from dataclasses import replace
from functools import cache, partial
from pathlib import Path

from . import conda, python, system, wheels
from .layout import File, Layer, tar_of
from .packages import MACHINES, Archive, Failed, Package
from .python import FULL_MODULES, OMITTED_MODULES, PYTHON, SITE_PACKAGES
from .toolchain import Toolchain, native_architecture
from .variants import Variant
from .wheels import Wheel

# Patterns for the files of wheels that are not in the image.
OMITTED_FILES = (
    r"[^/]+\.data/scripts/",
    # the descriptions of all AWS services that provide no credentials (17 MB)
    r"botocore/data/(?!(signin|sso|sso-oidc|sts)/).+/",
    # These generate bindings for C. cryptography's bindings need only `_cffi_backend` to run.
    r"(cffi|pycparser)/",
)

# These options ignore the application's PYTHON* variables and the encoding of its locale.
SCRIPT = """\
#!/{python} -IXutf8
import sys
from {module} import {function}
sys.exit({function}())
"""


def main() -> None:
    """Write the files of the image for one architecture to a folder."""
    parser = argparse.ArgumentParser(description=main.__doc__)
    parser.add_argument("folder", type=Path)
    parser.add_argument("--architecture", choices=MACHINES, help="default: that of this machine")
    parser.add_argument("--variant", type=Variant, choices=Variant, default=Variant.DEFAULT)
    options = parser.parse_args()
    try:
        native = Archive(native_architecture())
        archive = Archive(options.architecture) if options.architecture else native
        layers = Layers(archive, Toolchain(native), wheels.build()).of(options.variant)
    except Failed as error:
        sys.exit(f"image: {error}")
    options.folder.mkdir(parents=True, exist_ok=True)
    for layer in layers.values():
        subprocess.run(["tar", "-xp"], cwd=options.folder, input=tar_of(layer, epoch=0), check=True)


class Layers:
    """Builds the layers for the architecture of `archive`, each of them once."""

    def __init__(
        self,
        archive: Archive,
        toolchain: Toolchain,
        project: Wheel,
        *,
        offline: bool = False,
    ) -> None:
        self._archive, self._toolchain = archive, toolchain
        self._download = cache(
            partial(wheels.download, architecture=archive.architecture, offline=offline)
        )
        self._conda = conda.locked(archive.architecture)
        self._libraries = _strip(_unpack(self.wheels(Variant.DEFAULT)), toolchain)
        self._base = self._base_for(self._libraries, (*OMITTED_MODULES, *FULL_MODULES))
        self._bottom = {
            "files from Debian 13 and conda-forge": _compile(self._base, toolchain),
            Variant.DEFAULT.lock_file: _compile(self._libraries, toolchain),
        }
        self._top = {project.filename: _compile(_unpack([project]) | _scripts(project), toolchain)}

    def of(self, variant: Variant) -> dict[str, Layer]:
        """Return the layers of an image by their descriptions, lowest first."""
        if variant is Variant.DEFAULT:
            return self._bottom | self._top
        libraries = _unpack(self.wheels(variant))
        base = self._base_for(libraries, OMITTED_MODULES) | system.character_sets(self._archive)
        middle = {
            "more files from Debian 13 and conda-forge": self._added(base),
            variant.lock_file: self._added(libraries),
        }
        return self._bottom | middle | self._top

    def wheels(self, variant: Variant) -> list[Wheel]:
        """Return an image's wheels. Its lock file also has cryptography, for the GitHub Action."""
        downloaded = self._download(variant)
        return [wheel for wheel in downloaded if not wheel.filename.startswith("cryptography-")]

    def _base_for(self, libraries: Layer, omitted_modules: tuple[str, ...]) -> Layer:
        """Return Python, and the files of the system that it and the libraries need."""
        archive, toolchain = self._archive, self._toolchain
        base = python.standard_library(self._conda["python"], omitted_modules)
        base |= python.cryptography(archive)
        base |= python.interpreter(self._conda["python"], archive, toolchain)
        base |= system.shared_libraries(base | libraries, archive, self._conda.values())
        base |= system.certificates(archive, toolchain)
        return _strip(base, toolchain) | system.package_data(base, archive)

    def _added(self, files: Layer) -> Layer:
        """Return a layer with those files that the default image lacks."""
        paths = files.keys() - self._base.keys() - self._libraries.keys()
        added = {path: files[path] for path in sorted(paths)}
        # Parts of SQLAlchemy parse their own docstrings when a dialect imports them.
        return _compile(added, self._toolchain, keep_docstrings=True)


def _unpack(packages: Iterable[Wheel]) -> Layer:
    """Return the files of these wheels, in the folder where Python looks for them."""
    return {
        f"{SITE_PACKAGES}/{path}": File(data)
        for wheel in packages
        for path, data in wheel.files().items()
        if not any(re.match(pattern, path) for pattern in OMITTED_FILES)
    }


def _strip(layer: Layer, toolchain: Toolchain) -> Layer:
    """Return the layer without the debugging symbols of its libraries. Debian's have none."""
    return layer | {
        path: replace(file, data=toolchain.strip(file.data))
        for path, file in layer.items()
        if re.search(r"\.so[.\d]*$", path) and not isinstance(file.package, Package)
    }


def _scripts(wheel: Wheel) -> Layer:
    """Return the commands that a wheel declares."""
    layer = {}
    for entry_point in wheel.distribution.entry_points.select(group="console_scripts"):
        script = SCRIPT.format(python=PYTHON, module=entry_point.module, function=entry_point.attr)
        layer[f"precheck/bin/{entry_point.name}"] = File(script.encode(), executable=True)
    return layer


def _compile(layer: Layer, toolchain: Toolchain, *, keep_docstrings: bool = False) -> Layer:
    """Return the layer with bytecode instead of each Python source."""
    sources = {path: file.data for path, file in layer.items() if path.endswith(".py")}
    compiled = {path: file for path, file in layer.items() if path not in sources}
    for path, bytecode in toolchain.compile(sources, keep_docstrings=keep_docstrings).items():
        compiled[f"{path}c"] = replace(layer[path], data=bytecode)
    return compiled


if __name__ == "__main__":
    main()
