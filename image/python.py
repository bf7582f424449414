"""Collect Python and its standard library from conda-forge, and cryptography from Debian."""

import fnmatch
from pathlib import Path

from . import conda
from .layout import LIB, File, Layer
from .packages import Archive
from .toolchain import INTERPRETER, STDLIB, Toolchain

# This is not in `bin`, so that it never hides the application's Python on PATH.
PYTHON = "precheck/libexec/python3"
SITE_PACKAGES = f"precheck/{STDLIB}/site-packages"

# Patterns for the modules of the standard library that are not in the image.
OMITTED_MODULES = (
    # tests and development tools
    *("test", "unittest", "doctest", "pdb", "pydoc*", "venv", "_*test*", "_xx*", "xx*"),
    *("bdb", "cProfile", "profile", "pstats", "trace", "pickletools", "modulefinder", "pyclbr"),
    *("_lsprof", "_remote_debugging", "profiling", "ensurepip", "config-*", "_sysconfig*conda*"),
    # subinterpreters
    "_interp*",
    # javaproperties imports only the other parts of `xml`
    "xml/dom",
    # interactive use, graphics and sound
    *("curses", "_curses*", "readline", "turtle*", "_pyrepl", "wave", "idlelib", "*tkinter"),
    # databases and mailboxes
    *("dbm", "_dbm", "mailbox", "xmlrpc"),
    # modules that need further shared libraries
    *("bz2", "_bz2", "lzma", "_lzma", "_uuid"),
    # Python versions of C modules
    *("_pydatetime", "_pydecimal", "_pyio"),
)
# Only the image `full` has SQLite and East Asian encodings, for databases.
FULL_MODULES = ("sqlite3", "_sqlite3", "_codecs_*", "_multibytecodec")
WITHOUT_LEGACY = Path(__file__).with_name("without_legacy.py")


def interpreter(python: conda.Package, archive: Archive, toolchain: Toolchain) -> Layer:
    """Return a Python that uses Debian's dynamic linker and libraries in `/precheck`."""
    linker = Path("/", LIB, Path(archive.dynamic_linker()).name)
    program = toolchain.strip((python.folder / INTERPRETER).read_bytes())
    return {PYTHON: File(toolchain.relocate(program, linker), package=python, executable=True)}


def standard_library(python: conda.Package, omitted_modules: tuple[str, ...]) -> Layer:
    """Return the modules that match none of the patterns."""
    layer = {}
    folder = python.folder / STDLIB
    for path in sorted([*folder.rglob("*.py"), *folder.rglob("*.so")]):
        relative = path.relative_to(folder)
        top_level = relative.name if path.suffix == ".so" else relative.parts[0]
        names = (top_level.partition(".")[0], str(relative.parent))
        if not any(fnmatch.filter(names, pattern) for pattern in omitted_modules):
            layer[f"precheck/{STDLIB}/{relative}"] = File(path.read_bytes(), package=python)
    return layer


def cryptography(archive: Archive) -> Layer:
    """Return Debian's build, which works with any Python, and shares the image's OpenSSL.

    It lacks its metadata, so that scanners do not take it for PyPI's, without Debian's fixes.
    """
    package = archive.need("python3-cryptography")
    folder = package.folder / "usr/lib/python3/dist-packages"
    layer = {
        f"{SITE_PACKAGES}/{path.relative_to(folder)}": File(path.read_bytes(), package=package)
        for path in sorted(folder.glob("cryptography/**/*"))
        if path.suffix in (".py", ".so")
    }
    bindings = f"{SITE_PACKAGES}/cryptography/hazmat/bindings/__init__.py"
    return layer | {bindings: File(WITHOUT_LEGACY.read_bytes())}
