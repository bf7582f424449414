"""Run Python, OpenSSL, patchelf, strip and libdeflate from their unpacked packages.

Bytecode depends on the version of Python, and compressed data on that of libdeflate. The build uses
none of the machine's versions, so the same packages give the same digest on every machine.
"""

import platform
import subprocess
import tempfile
from pathlib import Path

from . import conda
from .packages import MACHINES, Archive, Failed

# The paths in conda-forge's package.
INTERPRETER = f"bin/python{conda.PYTHON_VERSION}"
STDLIB = f"lib/python{conda.PYTHON_VERSION}"
# These packages contain the shared libraries that the programs and the wheels need.
LIBRARY_PACKAGES = (
    *("libc6", "libexpat1", "libffi8", "libgcc-s1", "libsqlite3-0"),
    *("libssl3t64", "libstdc++6", "libzstd1", "zlib1g"),
)
# Debian's strip for all architectures, and its library.
STRIP_PACKAGES = ("binutils-multiarch", "libsframe1")
# libdeflate writes gzip files that are 3% smaller than zlib's best.
GZIP_PACKAGES = ("libdeflate-tools", "libdeflate0")
BYTECODE = Path(__file__).with_name("bytecode.py")


def native_architecture() -> str:
    """Return Debian's name for this machine's architecture."""
    for architecture, machine in MACHINES.items():
        if machine == platform.machine():
            return architecture
    raise Failed(f"cannot build on {platform.machine()}; use `docker build .`")


class Toolchain:
    """The programs in `archive`, which must have this machine's architecture."""

    def __init__(self, archive: Archive) -> None:
        self._archive = archive

    def compile(self, sources: dict[str, bytes], *, keep_docstrings: bool) -> dict[str, bytes]:
        """Return the .pyc file of each source. The keys are the sources' paths in the image."""
        with tempfile.TemporaryDirectory() as folder:
            for path, source in sources.items():
                Path(folder, path).parent.mkdir(parents=True, exist_ok=True)
                Path(folder, path).write_bytes(source)
            options = ["--keep-docstrings"] if keep_docstrings else []
            # Tracebacks in the image show no source, so the bytecode needs no columns.
            self._python("-X", "no_debug_ranges", BYTECODE, folder, *options)
            return {path: Path(folder, f"{path}c").read_bytes() for path in sources}

    def compress(self, data: bytes) -> bytes:
        """Return the data in gzip format."""
        gzip = self._archive.need(GZIP_PACKAGES[0]).folder / "usr/bin/libdeflate-gzip"
        return self._run(gzip, "-10", "-c", stdin=data)

    def rehash(self, folder: Path) -> None:
        """Create the links with which OpenSSL finds the certificates in a folder."""
        self._run(self._archive.need("openssl").folder / "usr/bin/openssl", "rehash", folder)

    def relocate(self, program: bytes, linker: Path) -> bytes:
        """Return a program that uses this dynamic linker, and the libraries next to it."""
        patchelf = self._archive.need("patchelf").folder / "usr/bin/patchelf"
        with tempfile.TemporaryDirectory() as folder:
            file = Path(folder, "program")
            file.write_bytes(program)
            # Unlike RUNPATH, RPATH wins over LD_LIBRARY_PATH, and applies to Python's modules, too.
            self._run(patchelf, "--force-rpath", "--set-rpath", linker.parent, file)
            # In one run, or in the other order, patchelf 0.18 writes a program that crashes.
            self._run(patchelf, "--set-interpreter", linker, file)
            return file.read_bytes()

    def strip(self, library: bytes) -> bytes:
        """Return a shared library without the symbols that only a debugger reads."""
        (strip,) = self._archive.need(STRIP_PACKAGES[0]).folder.glob("usr/bin/*-strip")
        with tempfile.TemporaryDirectory() as folder:
            file = Path(folder, "library")
            file.write_bytes(library)
            self._run(strip, "--strip-unneeded", file)
            return file.read_bytes()

    def _python(self, *arguments: str | Path) -> bytes:
        folder = conda.locked(self._archive.architecture)["python"].folder
        # Bytecode contains sets of strings. The order of their items depends on the seed.
        environment = {"PYTHONHOME": str(folder), "PYTHONHASHSEED": "0"}
        return self._run(folder / INTERPRETER, "-BPS", *arguments, environment=environment)

    def _run(
        self, *command: str | Path, stdin: bytes = b"", environment: dict[str, str] | None = None
    ) -> bytes:
        archive = self._archive
        packages = map(archive.need, (*LIBRARY_PACKAGES, *STRIP_PACKAGES, *GZIP_PACKAGES))
        libraries = [str(package.folder / archive.lib) for package in packages]
        linker = archive.need("libc6").folder / archive.dynamic_linker()
        result = subprocess.run(
            [linker, "--library-path", ":".join(libraries), *command],
            input=stdin,
            env=environment or {},
            capture_output=True,
        )
        if result.returncode != 0:
            output = (result.stdout + result.stderr).decode(errors="replace")
            raise Failed(f"{command[0]}: {output.strip()}")
        return result.stdout
