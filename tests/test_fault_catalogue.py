"""Each fault in the catalogue, docs/faults.md, has a test that refers to it.

A test refers to a fault with `fault 12` in its docstring or in the id of a parameter.
`faults 2, 67` and `faults 25 to 28` refer to several.
"""

from __future__ import annotations

import ast
import re
from functools import cache
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[1]
PAGE = ROOT / "docs" / "faults.md"

ROWS = (
    *("1", "2", "2b"),
    *map(str, range(3, 11)),
    "10b",
    *map(str, range(11, 37)),
    *("36b", "36c", "36d", "36e", "36f", "36g", "36h", "36i"),
    *map(str, range(37, 47)),
    *("46b", "46c", "46d", "46e", "46f"),
    *map(str, range(47, 53)),
    *map(str, range(58, 61)),
    "60b",
    *map(str, range(61, 66)),
    *("65b", "65c", "65d", "65e", "67", "68"),
)

_NUMBER = r"\d+[b-i]?\b"
_REFERENCE = re.compile(
    rf"\bfaults?\s+({_NUMBER}(?:\s*(?:,|and|to)\s*(?:and\s+)?(?:fault\s+)?{_NUMBER})*)",
    re.IGNORECASE,
)


def rows_in(text: str) -> set[str]:
    """Return the numbers of the faults that a text refers to."""
    found = set()
    for reference in _REFERENCE.findall(text):
        words = re.findall(rf"{_NUMBER}|to", reference)
        for index, word in enumerate(words):
            if word == "to":
                first, last = int(words[index - 1]), int(words[index + 1])
                found |= {str(number) for number in range(first, last + 1)}
            else:
                found.add(word)
    return found


def _is_left_out(function: ast.FunctionDef) -> bool:
    """Return True if a test is always skipped, or is allowed to fail."""
    decorators = " ".join(ast.unparse(decorator) for decorator in function.decorator_list)
    return "mark.skip(" in decorators or "mark.xfail" in decorators or "skipif(True" in decorators


def _can_fail(function: ast.FunctionDef) -> bool:
    """Return True if a test contains an assertion, or expects an exception."""
    return any(
        isinstance(node, ast.Assert)
        or (isinstance(node, ast.Call) and ast.unparse(node.func).endswith("raises"))
        for node in ast.walk(function)
    )


@cache
def referring_tests() -> dict[str, set[str]]:
    """Return the tests that refer to each fault, as `path::name`."""
    found: dict[str, set[str]] = {}
    for path in sorted(ROOT.glob("tests/**/test_*.py")):
        if path.is_relative_to(ROOT / "tests" / "bed"):
            # These tests prove that the test bed can cause a fault, not how the gate reacts to it.
            continue
        tree = ast.parse(path.read_text())
        ids = {
            name.id: rows_in(ast.unparse(node.value))
            for node in tree.body
            if isinstance(node, ast.Assign)
            for name in node.targets
            if isinstance(name, ast.Name) and "pytest.param" in ast.unparse(node.value)
        }
        for node in tree.body:
            if not (isinstance(node, ast.FunctionDef) and node.name.startswith("test_")):
                continue
            if _is_left_out(node) or not _can_fail(node):
                continue
            text = f"{node.name.replace('_', ' ')} {ast.get_docstring(node) or ''}"
            rows = rows_in(text)
            for decorator in node.decorator_list:
                shown = ast.unparse(decorator)
                rows |= rows_in(shown)
                for name, faults in ids.items():
                    if re.search(rf"\b{name}\b", shown):
                        rows |= faults
            for row in rows:
                found.setdefault(row, set()).add(f"{path.relative_to(ROOT)}::{node.name}")
    return found


@cache
def page() -> dict[str, tuple[str, str, set[str]]]:
    """Return the rows of docs/faults.md by the fault's number.

    Each has the event, the verdict and the linked test files.
    """
    found = {}
    for line in PAGE.read_text().splitlines():
        cells = [cell.strip() for cell in line.strip("|").split("|")]
        if len(cells) == 4 and re.fullmatch(_NUMBER, cells[0]):
            files = {
                str((PAGE.parent / link).resolve().relative_to(ROOT))
                for link in re.findall(r"\]\(([^)]+)\)", cells[3])
            }
            assert cells[0] not in found, f"fault {cells[0]} has two rows"
            found[cells[0]] = cells[1], cells[2], files
    return found


@pytest.mark.parametrize("row", ROWS)
def test_fault_has_a_test(row: str) -> None:
    """At least one test refers to each fault. It must be a test that runs and that can fail."""
    assert referring_tests().get(row), f"no test refers to fault {row}"


@pytest.mark.parametrize("row", ROWS)
def test_fault_is_on_the_page(row: str) -> None:
    """The page describes each fault and its verdict, and links to tests that refer to the fault."""
    event, verdict, files = page()[row]
    assert event
    assert verdict
    referring = {test.partition("::")[0] for test in referring_tests().get(row, ())}
    assert files, f"the row of fault {row} has no link to a test"
    assert files <= referring, f"no test in {files - referring} refers to fault {row}"


def test_page_has_no_other_rows() -> None:
    """The page lists exactly the faults in `ROWS`, in the same order."""
    assert tuple(page()) == ROWS


def test_tests_refer_to_existing_faults() -> None:
    """No test refers to a fault that is not in the catalogue."""
    assert set(referring_tests()) <= set(ROWS)


def test_references_are_understood() -> None:
    """A docstring can refer to single faults, lists and ranges, and the numbers may end in a
    letter."""
    assert rows_in(
        "Fault 2: x, faults 25 to 27 and 36b; faults 3, 4 and 5, fault 20, fault 21"
    ) == {
        *("2", "25", "26", "27", "36b", "3", "4", "5", "20", "21"),
    }
    assert not rows_in("whose fault it is, default 3")
