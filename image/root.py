"""Collect the files of the image, and their packages.

The image has two layers. The lower layer contains files from Debian, and the upper layer contains our own.
So for a new release of service-precheck, a node usually downloads only the small upper layer. The image
contains no source files, no shell, and no files that its user can write to.
"""

from __future__ import annotations

import ast
import importlib.util
import marshal
import struct
import subprocess
import tempfile
from functools import cache
from pathlib import Path
from types import CodeType

from image import closure, loader
from image.packages import Archive, Failed, Package

# Debian's name of each architecture, and the name of the architecture's library folder.
TRIPLETS = {"amd64": "x86_64-linux-gnu", "arm64": "aarch64-linux-gnu"}
LIBRARY = "usr/lib/python3.11"
MODULES = "usr/lib/service-precheck/modules"
# The demo is not in the image, because it writes files.
INSTEAD = {
    "service_precheck.cli.demo": Path(__file__).with_name("demo.py"),
    "service_precheck.cli.demo_certificates": None,
}
# Only `wait_async` and a Python application's own checks need asyncio. Both commands in the image work without it.
UNCALLED = {
    ("service_precheck.library", "asyncio"),
    ("service_precheck.monitor.checks", "asyncio"),
}
CERTIFICATES = "etc/ssl/certs"
# libc loads this library only when a thread calls pthread_exit, so no ELF header mentions it. Without it,
# Python can abort if a daemon thread wakes up during the exit.
LOADED_LATER = {"libc.so.6": ["libgcc_s.so.1"]}
DOCUMENTED = (ast.Module, ast.ClassDef, ast.FunctionDef, ast.AsyncFunctionDef)

# The longest part of the file that a gate reads at once. libc returns the memory of larger blocks to the kernel, and
# getting it back takes longer.
MOST_TOGETHER = 120_000

COMMANDS = {"service-precheck": "start", "precheck": "toolbox"}
# Python compiles a script at each start. So the scripts are short, and load code that is already compiled.
SCRIPT = """\
#!/usr/bin/python3 -IS
import marshal

file = open("/{path}", "rb", buffering=0)
loader, *rest = marshal.loads(file.read({head}))
exec(loader)
run("{module}", file, *rest)
"""


class File:
    """A file, or a symbolic link if `link` is set."""

    __slots__ = ("data", "executable", "link", "package")

    def __init__(
        self,
        data: bytes = b"",
        *,
        package: Package | None = None,
        executable: bool = False,
        link: str = "",
    ) -> None:
        self.data = data
        self.package = package
        self.executable = executable
        self.link = link


Layer = dict[str, File]


def build(archive: Archive, source: Path, licence: Path, openssl: list[str]) -> tuple[Layer, Layer]:
    """Return the lower layer and the upper layer. The paths of their files have no leading slash.

    `source` is the folder of the package `service_precheck`. `openssl` is a command for this machine.
    """
    minimal = archive.need("python3.11-minimal")
    base = archive.need("libpython3.11-minimal")
    rest = archive.need("libpython3.11-stdlib")
    library = closure.Library(
        [package.folder / LIBRARY for package in (base, rest)],
        [package.folder / LIBRARY / "lib-dynload" for package in (base, rest)],
    )
    modules = closure.modules(source, library, instead=INSTEAD, uncalled=UNCALLED)
    for command, module in COMMANDS.items():
        if f"{source.name}.{module}" not in modules:
            raise Failed(f"{source} has no module {module}, which the command {command} needs")

    debian: Layer = {
        "lib": File(link="usr/lib"),
        "usr/bin/python3": File(link="python3.11", package=minimal),
    }
    binaries = [(_put(debian, minimal, "usr/bin/python3.11"), minimal)]
    for name, path in modules.items():
        if _is_ours(name, source):
            continue
        package = next(p for p in (base, rest) if path.is_relative_to(p.folder))
        target = str(path.relative_to(package.folder))
        if path.suffix == ".so":
            binaries.append((_put(debian, package, target), package))
        else:
            debian[f"{target}c"] = File(_compiled(path.read_bytes(), f"/{target}"), package=package)
    _loader(debian, archive, binaries[0][0])
    _shared_libraries(debian, archive, binaries)
    _certificates(debian, archive, openssl)
    _about(debian, archive)

    return debian, _ours(source, modules, licence)


def _ours(source: Path, modules: dict[str, Path], licence: Path) -> Layer:
    for path in source.rglob("*"):
        if path.parent.name == "__pycache__" or not path.is_file():
            continue
        if path.suffix != ".py" and path.name != "py.typed":
            raise Failed(f"{path} is not a Python module; the image can contain only modules")
    first, all_gates = (
        closure.loaded_with(f"{source.name}.{module}", modules) for module in ("start", "cli")
    )
    together = tuple((name, modules[name]) for name in all_gates if name not in first)
    parts = _together(together)
    codes = b"".join(parts)
    index: loader.Index = {}
    for name, path in modules.items():
        if _is_ours(name, source) and (name, path) not in together:
            code = _alone(name, path)
            index[name] = (len(codes), len(code), _is_package(path))
            codes += code
    names = {name: _is_package(path) for name, path in sorted(together)}
    start = _bare_code(Path(loader.__file__), "loader.py")
    head = marshal.dumps((start, index, names, [len(part) for part in parts]))
    layer: Layer = {MODULES: File(head + codes)}
    for command, module in COMMANDS.items():
        script = SCRIPT.format(path=MODULES, head=len(head), module=f"{source.name}.{module}")
        layer[f"usr/bin/{command}"] = File(script.encode(), executable=True)
    layer["usr/share/doc/service-precheck/copyright"] = File(licence.read_bytes())
    return layer


def _is_ours(name: str, source: Path) -> bool:
    return name.partition(".")[0] == source.name


def _is_package(path: Path) -> bool:
    return path.name == "__init__.py"


class Bare(ast.NodeTransformer):
    """Removes docstrings and annotations, which are a tenth of the code. So the gate starts faster."""

    def generic_visit(self, node: ast.AST) -> ast.AST:
        """Remove the docstring and the annotations."""
        if isinstance(node, DOCUMENTED) and ast.get_docstring(node, clean=False) is not None:
            node.body[0] = ast.copy_location(ast.Pass(), node.body[0])
        if isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef):
            node.returns = None
        elif isinstance(node, ast.arg):
            node.annotation = None
        return super().generic_visit(node)

    def visit_ClassDef(self, node: ast.ClassDef) -> ast.AST:
        """Keep the annotations of a named tuple or a dataclass, because they define its fields."""
        marks = (ast.unparse(one).partition("(")[0] for one in (*node.bases, *node.decorator_list))
        if {"NamedTuple", "dataclass"}.isdisjoint(marks):
            return self.generic_visit(node)
        fields = [each for each in node.body if isinstance(each, ast.AnnAssign)]
        rest = [each for each in node.body if not isinstance(each, ast.AnnAssign)]
        node.body = rest or [ast.copy_location(ast.Pass(), node)]
        self.generic_visit(node)
        node.body += fields
        return node

    def visit_AnnAssign(self, node: ast.AnnAssign) -> ast.AST:
        """Remove the annotation, but keep the assignment if there is one."""
        if node.value is None:
            return ast.copy_location(ast.Pass(), node)
        return ast.copy_location(ast.Assign([node.target], node.value), node)

    def visit_ImportFrom(self, node: ast.ImportFrom) -> ast.AST:
        """Remove `from __future__ import ...`, which reads a file. We pass a compiler flag instead."""
        return ast.copy_location(ast.Pass(), node) if node.module == "__future__" else node


def _bare_code(path: Path, shown: str) -> CodeType:
    tree = ast.fix_missing_locations(Bare().visit(ast.parse(path.read_bytes())))
    flags = annotations.compiler_flag
    code: CodeType = compile(tree, shown, "exec", flags, dont_inherit=True, optimize=0)
    return code


def _module_code(name: str, path: Path) -> CodeType:
    # Tracebacks show this path.
    return _bare_code(path, f"{name.replace('.', '/')}{'/__init__' * _is_package(path)}.py")


# `marshal` writes an object differently if other objects refer to it. So we compile each source only once.
# All architectures then get the same byte code, whether we build one of them or both.
@cache
def _alone(name: str, path: Path) -> bytes:
    return marshal.dumps(_module_code(name, path))


@cache
def _together(files: tuple[tuple[str, Path], ...]) -> list[bytes]:
    """Return the code of these modules in parts that are short enough for MOST_TOGETHER."""
    parts: list[dict[str, CodeType]] = [{}]
    size = 0
    for name, path in files:
        code = _module_code(name, path)
        size += len(marshal.dumps(code))
        if size > MOST_TOGETHER:
            parts.append({})
            size = len(marshal.dumps(code))
        parts[-1][name] = code
    return [marshal.dumps(part) for part in parts]


@cache
def _compiled(source: bytes, shown: str) -> bytes:
    """Return the .pyc file of a module. Python never compares it with a source file (PEP 552)."""
    header = importlib.util.MAGIC_NUMBER + struct.pack("<I", 1)
    code = compile(source, shown, "exec", dont_inherit=True, optimize=0)
    return header + importlib.util.source_hash(source) + marshal.dumps(code)


def _put(layer: Layer, package: Package, path: str) -> Path:
    """Add a file from a package to the layer. Return the unpacked file."""
    found = package.find(path)
    if found is None:
        raise Failed(f"{package.deb.name} does not contain {path}")
    executable = bool(found.stat().st_mode & 0o100)
    layer[path] = File(found.read_bytes(), package=package, executable=executable)
    return found


def _loader(layer: Layer, archive: Archive, python: Path) -> None:
    """Add the dynamic loader, and a link at the path where programs expect it."""
    libc = archive.need("libc6")
    path = closure.Binary(python).interpreter().lstrip("/")
    link = libc.find(path)
    if link is None:
        raise Failed(f"{libc.deb.name} does not contain {path}")
    real = f"usr/lib/{TRIPLETS[archive.architecture]}/{link.readlink().name}"
    _put(layer, libc, real)
    folder, _, name = path.partition("/")
    if folder != "lib":
        layer[folder] = File(link=f"usr/{folder}")
    layer[f"usr/{folder}/{name}"] = File(link=f"/{real}", package=libc)


def _shared_libraries(layer: Layer, archive: Archive, binaries: list[tuple[Path, Package]]) -> None:
    """Add all shared libraries that the binaries need. They come from the dependencies of their packages."""
    folder = f"usr/lib/{TRIPLETS[archive.architecture]}"
    todo = list(binaries)
    while todo:
        binary, owner = todo.pop()
        needed = closure.Binary(binary).needed()
        for name in [*needed, *(late for n in needed for late in LOADED_LATER.get(n, []))]:
            if f"{folder}/{name}" in layer or name.startswith("ld-linux"):
                continue
            provider = _provider(archive, owner, f"{folder}/{name}")
            todo.append((_put(layer, provider, f"{folder}/{name}"), provider))


def _provider(archive: Archive, owner: Package, path: str) -> Package:
    seen = [owner.name]
    for name in seen:
        package = archive.get(name)
        if package and package.find(path):
            return package
        if package and len(seen) < 100:
            seen += [depended for depended in package.depends() if depended not in seen]
    raise Failed(f"no dependency of {owner.name} contains {path}")


def _certificates(layer: Layer, archive: Archive, openssl: list[str]) -> None:
    """Add Debian's public root certificates.

    The name of each file is the hash that OpenSSL looks up. So OpenSSL reads only the certificate that it
    needs. This takes a third as long as reading a single file with all certificates.
    """
    package = archive.need("ca-certificates")
    with tempfile.TemporaryDirectory() as scratch:
        folder = Path(scratch)
        for root in sorted((package.folder / "usr/share/ca-certificates").rglob("*.crt")):
            (folder / root.name).write_bytes(root.read_bytes())
        subprocess.run([*openssl, "rehash", folder], check=True)
        for link in sorted(folder.iterdir()):
            if link.is_symlink():
                layer[f"{CERTIFICATES}/{link.name}"] = File(link.read_bytes(), package=package)
    # OpenSSL's default folder.
    layer["usr/lib/ssl/certs"] = File(link=f"/{CERTIFICATES}")


def _about(layer: Layer, archive: Archive) -> None:
    """Add the licences, and the package data that security scanners read."""
    release = archive.need("base-files")
    _put(layer, release, "usr/lib/os-release")
    layer["etc/os-release"] = File(link="../usr/lib/os-release", package=release)
    for package in {file.package for file in layer.values() if file.package}:
        layer[f"var/lib/dpkg/status.d/{package.name}"] = File(
            package.control.encode(), package=package
        )
        path = f"usr/share/doc/{package.name}/copyright"
        layer[path] = File(_copyright(archive, package).read_bytes(), package=package)


def _copyright(archive: Archive, package: Package) -> Path:
    for name in [package.name, *package.depends()]:
        candidate = archive.get(name)
        # This folder is often a link to the folder of another package from the same source.
        path = candidate and candidate.folder / f"usr/share/doc/{candidate.name}/copyright"
        if candidate and path and path.exists() and candidate.source == package.source:
            return path
    raise Failed(f"{package.deb.name} has no copyright file")
