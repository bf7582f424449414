"""Write a .pyc file next to each source in a folder.

    python bytecode.py ROOT [--keep-docstrings]

The image's own Python runs this file, so it imports nothing of ours.

The image has no `help()`, so it needs no docstrings. Python's option `-OO` would remove them, but
also all assertions. They stay strings, because some libraries append to them.
"""

import ast
import marshal
import sys
from importlib.util import MAGIC_NUMBER, source_hash
from pathlib import Path

# PEP 552: the header has the source's hash instead of its time, and Python does not check it.
UNCHECKED_HASH = (1).to_bytes(4, "little")


def bytecode(source: bytes, path: str, *, keep_docstrings: bool) -> bytes:
    """Return the .pyc file of a source. Tracebacks show `path`."""
    tree = ast.parse(source, path)
    if not keep_docstrings:
        _empty_docstrings(tree)
    if "/service_precheck/" in path:
        _drop_signatures(tree)
    code = compile(tree, path, "exec", dont_inherit=True)
    return MAGIC_NUMBER + UNCHECKED_HASH + source_hash(source) + marshal.dumps(code)


def _drop_signatures(tree: ast.Module) -> None:
    """Remove the annotations of our functions. Python would load them as one more function each."""
    for node in ast.walk(tree):
        # `monitor.records` reads the annotations of constructors.
        if isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef) and node.name != "__init__":
            node.returns = None
            for argument in ast.walk(node.args):
                if isinstance(argument, ast.arg):
                    argument.annotation = None


def _empty_docstrings(tree: ast.Module) -> None:
    for node in ast.walk(tree):
        if isinstance(node, ast.Module | ast.ClassDef | ast.FunctionDef | ast.AsyncFunctionDef):
            match node.body:
                case [ast.Expr(ast.Constant(str(text)) as docstring), *_]:
                    docstring.value = _first_line(text) if isinstance(node, ast.ClassDef) else ""


def _first_line(docstring: str) -> str:
    """Return what a class keeps. Without a docstring, `dataclass` takes the time to build one."""
    line, line_break, _ = docstring.lstrip().partition("\n")
    # The package `email` joins the docstrings of classes, and fails without the line break.
    return line + line_break


if __name__ == "__main__":
    root, keep = Path(sys.argv[1]), "--keep-docstrings" in sys.argv
    for file in sorted(root.rglob("*.py")):
        compiled = bytecode(file.read_bytes(), f"/{file.relative_to(root)}", keep_docstrings=keep)
        file.with_suffix(".pyc").write_bytes(compiled)
