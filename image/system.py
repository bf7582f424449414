"""Collect the shared libraries, the root certificates and the package data."""

import io
import tempfile
from collections.abc import Iterable
from pathlib import Path

from elftools.elf.dynamic import DynamicSegment
from elftools.elf.elffile import ELFFile

from . import conda
from .layout import LIB, File, Layer
from .packages import Archive, Failed, Package
from .toolchain import LIBRARY_PACKAGES, Toolchain

CERTIFICATES = "precheck/share/certs"
# None of our ELF headers may name these libraries, but another image's copies would not fit our
# libc. It loads the first when a thread ends. An older library in LD_PRELOAD needs the others.
IMPLICIT_LIBRARIES = ("libgcc_s.so.1", "libdl.so.2", "libpthread.so.0", "librt.so.1")


def shared_libraries(files: Layer, archive: Archive, others: Iterable[conda.Package]) -> Layer:
    """Return the dynamic linker, and the libraries that these files need, also indirectly.

    A library comes from `others` only if Debian lacks it.
    """
    folders: dict[Package | conda.Package, str] = {
        **dict.fromkeys(map(archive.need, LIBRARY_PACKAGES), archive.lib),
        **dict.fromkeys(others, "lib"),
    }
    needed = {name for file in files.values() for name in _needed_libraries(file)}
    # Some wheels bring their own libraries.
    needed -= {Path(path).name for path in files}
    pending = [Path(archive.dynamic_linker()).name, *IMPLICIT_LIBRARIES, *needed]
    layer: Layer = {}
    while pending:
        name = pending.pop()
        if (path := f"{LIB}/{name}") in layer:
            continue
        providers = [
            package for package, lib in folders.items() if (package.folder / lib / name).exists()
        ]
        if not providers:
            raise Failed(f"the image needs {name}; add its package to LIBRARY_PACKAGES")
        layer[path] = _read(providers[0], f"{folders[providers[0]]}/{name}")
        pending += _needed_libraries(layer[path])
    return layer


def character_sets(archive: Archive) -> Layer:
    """Return the modules of iconv(3). Without them, pymssql cannot even connect."""
    libc = archive.need("libc6")
    folder = libc.folder / archive.lib
    paths = (path.relative_to(folder) for path in folder.glob("gconv/**/*") if path.is_file())
    return {f"{LIB}/{path}": _read(libc, f"{archive.lib}/{path}") for path in paths}


def certificates(archive: Archive, toolchain: Toolchain) -> Layer:
    """Return Debian's public root certificates.

    The name of each file is the hash that OpenSSL looks up. So OpenSSL reads only the certificate
    that it needs. This takes a third as long as reading a single file with all certificates.
    """
    layer = {}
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
    return layer


def package_data(files: Layer, archive: Archive) -> Layer:
    """Return the licences of these files, and the package data that security scanners read."""
    release = archive.need("base-files")
    layer = {
        "usr/lib/os-release": _read(release, "usr/lib/os-release"),
        "etc/os-release": File(link="../usr/lib/os-release", package=release),
    }
    for package in {release, *(file.package for file in files.values() if file.package)}:
        if isinstance(package, Package):
            path, data = f"var/lib/dpkg/status.d/{package.name}", package.control.encode()
            licence = _copyright(archive, package)
        else:
            path, data = f"precheck/conda-meta/{Path(package.path).stem}.json", package.index
            (licence,) = package.folder.glob("info/licenses/*")
        layer[path] = File(data, package=package)
        layer[f"precheck/share/doc/{package.name}/copyright"] = File(
            licence.read_bytes(), package=package
        )
    return layer


def _copyright(archive: Archive, package: Package) -> Path:
    for name in [package.name, *package.depends()]:
        candidate = archive.get(name)
        # This folder is often a link to the folder of another package from the same source.
        path = candidate and candidate.folder / f"usr/share/doc/{candidate.name}/copyright"
        if candidate and path and path.exists() and candidate.source == package.source:
            return path
    raise Failed(f"{package.deb.name} has no copyright file")


def _read(package: Package | conda.Package, path: str) -> File:
    """Return a file of a package. Follow symbolic links."""
    unpacked = package.folder / path
    executable = bool(unpacked.stat().st_mode & 0o100)
    return File(unpacked.read_bytes(), package=package, executable=executable)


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
