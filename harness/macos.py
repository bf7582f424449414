"""Run the package as on macOS, in a process on this machine.

The line of code that `pretend` returns must come first in the process. Then the process lacks
everything that Python has only on Linux, by the type checker's description of the standard library.
`pretend_macos` also imitates how the kernel of macOS differs. This finds calls that fail on a Mac.
It does not prove that everything works there.
"""

import ast
import sys
from collections.abc import Iterator
from pathlib import Path
from types import SimpleNamespace

import mypy

STUBS = Path(mypy.__file__).parent / "typeshed/stdlib"
MODULES = ("_socket", "errno", "os/__init__", "select", "signal", "time")
# The oldest version of Python that the project supports. Later ones have more of these names on
# macOS.
OLDEST = (3, 14)
PRETEND = Path(__file__).with_name("pretend_macos.py")


def defined(statements: list[ast.stmt], platform: str) -> Iterator[str]:
    """Yield the names that a module has on a platform."""
    for statement in statements:
        match statement:
            case ast.If(test=test):
                known = {"sys": SimpleNamespace(platform=platform, version_info=OLDEST)}
                chosen = eval(compile(ast.Expression(test), "", "eval"), known)
                yield from defined(statement.body if chosen else statement.orelse, platform)
            case ast.FunctionDef(name=name) | ast.ClassDef(name=name):
                yield name
            case ast.AnnAssign(target=ast.Name(id=name)):
                yield name


def only_on_linux() -> list[str]:
    """Return the names in the standard library that exist on Linux, but not on macOS."""
    found: set[str] = set()
    for module in MODULES:
        tree = ast.parse((STUBS / f"{module}.pyi").read_text()).body
        found |= set(defined(tree, "linux")) - set(defined(tree, "darwin"))
    return sorted(found)


def pretend(folder: Path) -> str:
    """Return a line of Python code that makes the rest of a script run as on macOS. It needs a file
    in this folder.

    On a Mac, return an empty text.
    """
    if sys.platform == "darwin":
        return ""
    path = folder / "pretend_macos.py"
    path.write_text(f"{PRETEND.read_text()}\npretend({only_on_linux()})\n")
    return f"exec(open({str(path)!r}).read())\n"
