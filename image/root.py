"""Collect the files of the image.

    python -m image.root DIR [--architecture arm64] [--variant full]    # for the Dockerfile

Everything that runs is in `/precheck`, even libc. So people can copy this folder into any image.

There are three layers: Debian's files, our dependencies, and our own wheel. So for a new release, a
node usually downloads only the last one. Each module is a .pyc file in the place of its source.
Python imports such files itself, and never has to compile or write anything.

The image `full` has the same three layers, and two more below our wheel.
"""

import argparse
import fnmatch
import io
import re
import subprocess
import sys
import tempfile
from collections.abc import Iterable
from dataclasses import replace
from functools import cache, partial
from pathlib import Path

from elftools.elf.dynamic import DynamicSegment
from elftools.elf.elffile import ELFFile

from . import wheels
from .layout import File, Layer, tar_of
from .packages import MACHINES, Archive, Failed, Package
from .toolchain import (
    INTERPRETER,
    INTERPRETER_PACKAGE,
    LIBRARY_PACKAGES,
    PYTHON_VERSION,
    STDLIB,
    STDLIB_PACKAGES,
    Toolchain,
    native_architecture,
)
from .variants import Variant

# This is not in `bin`, so that it never hides the application's Python on PATH.
PYTHON = "precheck/libexec/python3"
LIB = "precheck/lib"
SITE_PACKAGES = f"{LIB}/python3/dist-packages"
CERTIFICATES = "precheck/share/certs"

# Patterns for the modules of the standard library that are not in the image.
OMITTED_MODULES = (
    # tests and development tools
    *("test", "unittest", "doctest", "pdb", "pydoc*", "venv", "_*test*", "_xx*", "xx*"),
    *("bdb", "cProfile", "profile", "pstats", "trace", "pickletools", "modulefinder", "pyclbr"),
    *("_lsprof", "_remote_debugging"),
    # javaproperties imports only the other parts of `xml`
    "xml/dom",
    # interactive use, graphics and sound
    *("curses", "_curses*", "readline", "turtle", "_pyrepl", "wave"),
    # databases and mailboxes
    *("dbm", "_dbm", "mailbox", "xmlrpc"),
    # modules that need further shared libraries
    *("bz2", "_bz2", "lzma", "_lzma", "_uuid"),
    # Python versions of C modules
    *("_pydatetime", "_pydecimal", "_pyio"),
)
# Only the image `full` has SQLite and East Asian encodings, for databases.
FULL_MODULES = ("sqlite3", "_sqlite3", "_codecs_*", "_multibytecodec")
# Patterns for the files of wheels that are not in the image.
OMITTED_FILES = (
    r"[^/]+\.data/scripts/",
    # the descriptions of all AWS services that provide no credentials (17 MB)
    r"botocore/data/(?!(signin|sso|sso-oidc|sts)/).+/",
    # These generate bindings for C. cryptography's bindings need only `_cffi_backend` to run.
    r"(cffi|pycparser)/",
)
# None of our ELF headers may name these libraries, but another image's copies would not fit our
# libc. It loads the first when a thread ends. An older library in LD_PRELOAD needs the others.
IMPLICIT_LIBRARIES = ("libgcc_s.so.1", "libdl.so.2", "libpthread.so.0", "librt.so.1")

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
        project: wheels.Wheel,
        *,
        offline: bool = False,
    ) -> None:
        self._archive, self._toolchain = archive, toolchain
        self.wheels = cache(
            partial(wheels.download, architecture=archive.architecture, offline=offline)
        )
        self._libraries = _strip(_unpack(self.wheels(Variant.DEFAULT)), toolchain)
        python = _standard_library(archive, (*OMITTED_MODULES, *FULL_MODULES))
        self._debian = self._complete(python, self._libraries)
        self._bottom = {
            "files from Debian 14": _compile(self._debian, toolchain),
            Variant.DEFAULT.lock_file: _compile(self._libraries, toolchain),
        }
        self._top = {project.filename: _compile(_unpack([project]) | _scripts(project), toolchain)}

    def of(self, variant: Variant) -> dict[str, Layer]:
        """Return the layers of an image by their descriptions, lowest first."""
        if variant is Variant.DEFAULT:
            return self._bottom | self._top
        libraries = _unpack(self.wheels(variant))
        debian = _standard_library(self._archive, OMITTED_MODULES) | _character_sets(self._archive)
        middle = {
            "more files from Debian 14": self._added(self._complete(debian, libraries)),
            variant.lock_file: self._added(libraries),
        }
        return self._bottom | middle | self._top

    def _complete(self, debian: Layer, libraries: Layer) -> Layer:
        """Add the other files from Debian that Python and the libraries need. Return `debian`."""
        debian |= _interpreter(self._archive, self._toolchain)
        _add_shared_libraries(debian, self._archive, debian | libraries)
        _add_certificates(debian, self._archive, self._toolchain)
        _add_package_data(debian, self._archive)
        return debian

    def _added(self, files: Layer) -> Layer:
        """Return a layer with those files that the default image lacks."""
        paths = files.keys() - self._debian.keys() - self._libraries.keys()
        added = {path: files[path] for path in sorted(paths)}
        # Parts of SQLAlchemy parse their own docstrings when a dialect imports them.
        return _compile(added, self._toolchain, keep_docstrings=True)


def _interpreter(archive: Archive, toolchain: Toolchain) -> Layer:
    """Return the dynamic linker, and a Python that uses it."""
    linker = f"{LIB}/{Path(archive.dynamic_linker()).name}"
    python = _read(archive.need(INTERPRETER_PACKAGE), INTERPRETER)
    return {
        linker: _read(archive.need("libc6"), archive.dynamic_linker()),
        PYTHON: replace(python, data=toolchain.relocate(python.data, Path("/", linker))),
    }


def _standard_library(archive: Archive, omitted_modules: tuple[str, ...]) -> Layer:
    layer = {}
    for package in map(archive.need, STDLIB_PACKAGES):
        folder = package.folder / STDLIB
        for path in sorted([*folder.rglob("*.py"), *folder.rglob("*.so")]):
            relative = path.relative_to(folder)
            top_level = relative.name if path.suffix == ".so" else relative.parts[0]
            module = top_level.partition(".")[0]
            names = (module, str(relative.parent))
            omitted = any(fnmatch.filter(names, pattern) for pattern in omitted_modules)
            if not omitted and not path.is_symlink():
                file = File(path.read_bytes(), package=package)
                layer[f"{LIB}/python{PYTHON_VERSION}/{relative}"] = file
    return layer


def _character_sets(archive: Archive) -> Layer:
    """Return the modules of iconv(3). Without them, pymssql cannot even connect."""
    libc = archive.need("libc6")
    folder = libc.folder / archive.lib
    paths = (path.relative_to(folder) for path in folder.glob("gconv/**/*") if path.is_file())
    return {f"{LIB}/{path}": _read(libc, f"{archive.lib}/{path}") for path in paths}


def _unpack(packages: Iterable[wheels.Wheel]) -> Layer:
    """Return the files of these wheels, in the folder where Python looks for them."""
    return {
        f"{SITE_PACKAGES}/{path}": File(data)
        for wheel in packages
        for path, data in wheel.files().items()
        if not any(re.match(pattern, path) for pattern in OMITTED_FILES)
    }


def _strip(layer: Layer, toolchain: Toolchain) -> Layer:
    """Return the layer without the debugging symbols of its compiled modules."""
    return {
        path: replace(file, data=toolchain.strip(file.data)) if path.endswith(".so") else file
        for path, file in layer.items()
    }


def _scripts(wheel: wheels.Wheel) -> Layer:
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


def _read(package: Package, path: str) -> File:
    """Return a file of a package. Follow symbolic links."""
    unpacked = package.folder / path
    if not unpacked.exists():
        raise Failed(f"{package.deb.name} does not contain {path}")
    executable = bool(unpacked.stat().st_mode & 0o100)
    return File(unpacked.read_bytes(), package=package, executable=executable)


def _add_shared_libraries(layer: Layer, archive: Archive, files: Layer) -> None:
    """Add the shared libraries that these files need, directly or indirectly."""
    packages = [archive.need(name) for name in LIBRARY_PACKAGES]
    needed = {name for file in files.values() for name in _needed_libraries(file)}
    # Some wheels bring their own libraries.
    pending = [*IMPLICIT_LIBRARIES, *(needed - {Path(path).name for path in files})]
    while pending:
        name = pending.pop()
        source, path = f"{archive.lib}/{name}", f"{LIB}/{name}"
        if path in layer:
            continue
        providers = [package for package in packages if (package.folder / source).exists()]
        if not providers:
            raise Failed(f"the image needs {name}; add its package to LIBRARY_PACKAGES")
        layer[path] = _read(providers[0], source)
        pending += _needed_libraries(layer[path])


def _needed_libraries(file: File) -> list[str]:
    """Return the names of the shared libraries in a file's ELF headers, if it has any."""
    if not file.data.startswith(b"\x7fELF"):
        return []
    return [
        tag.needed  # type: ignore[attr-defined]
        for segment in ELFFile(io.BytesIO(file.data)).iter_segments()
        if isinstance(segment, DynamicSegment)
        for tag in segment.iter_tags("DT_NEEDED")
    ]


def _add_certificates(layer: Layer, archive: Archive, toolchain: Toolchain) -> None:
    """Add Debian's public root certificates.

    The name of each file is the hash that OpenSSL looks up. So OpenSSL reads only the certificate
    that it needs. This takes a third as long as reading a single file with all certificates.
    """
    package = archive.need("ca-certificates")
    with tempfile.TemporaryDirectory() as scratch:
        folder = Path(scratch)
        for root in sorted((package.folder / "usr/share/ca-certificates").rglob("*.crt")):
            (folder / root.name).write_bytes(root.read_bytes())
        toolchain.rehash(folder)
        for link in sorted(folder.iterdir()):
            if link.is_symlink():
                layer[f"{CERTIFICATES}/{link.name}"] = File(link.read_bytes(), package=package)
    # In our own image, a volume in the usual place changes what OpenSSL trusts.
    layer["etc/ssl/certs"] = File(link=f"../../{CERTIFICATES}")
    layer["usr/lib/ssl/certs"] = File(link="/etc/ssl/certs")


def _add_package_data(layer: Layer, archive: Archive) -> None:
    """Add the licences, and the package data that security scanners read."""
    release = archive.need("base-files")
    layer["usr/lib/os-release"] = _read(release, "usr/lib/os-release")
    layer["etc/os-release"] = File(link="../usr/lib/os-release", package=release)
    for package in {file.package for file in layer.values() if file.package}:
        layer[f"var/lib/dpkg/status.d/{package.name}"] = File(
            package.control.encode(), package=package
        )
        path = f"precheck/share/doc/{package.name}/copyright"
        layer[path] = File(_copyright(archive, package).read_bytes(), package=package)


def _copyright(archive: Archive, package: Package) -> Path:
    for name in [package.name, *package.depends()]:
        candidate = archive.get(name)
        # This folder is often a link to the folder of another package from the same source.
        path = candidate and candidate.folder / f"usr/share/doc/{candidate.name}/copyright"
        if candidate and path and path.exists() and candidate.source == package.source:
            return path
    raise Failed(f"{package.deb.name} has no copyright file")


if __name__ == "__main__":
    main()
