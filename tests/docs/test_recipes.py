"""The recipes in the folder `contributing` work if you follow them."""

import os
import re
import shlex
import shutil
import subprocess
import sys
import textwrap
from pathlib import Path

import pytest

from harness.daemon import Daemon
from harness.guides import ROOT
from harness.ports import free_port
from harness.process import need
from service_precheck import check

pytestmark = pytest.mark.system

CODE = ("bench", "docgen", "harness", "image", "src", "tests", "tools")
STEP = re.compile(
    r"^ *<!-- (file|add to): (\S+)(?: before: (.+?))? -->\n *(`{3,})\w+\n(.*?)\n *\4$",
    re.MULTILINE | re.DOTALL,
)


def follow(page: str, copy: Path) -> list[str]:
    """Copy the project, and make the edits that a page shows. Return the edited files."""
    for name in (*CODE, "contributing", "deploy", "docs", "examples"):
        shutil.copytree(ROOT / name, copy / name, ignore=shutil.ignore_patterns("__pycache__"))
    for pattern in ("*.md", "Makefile", "action.yml", "pyproject.toml"):
        for file in ROOT.glob(pattern):
            shutil.copy(file, copy)
    steps = STEP.findall(page)
    assert len(steps) == len(re.findall("<!-- (file|add to):", page))
    for kind, name, mark, _, block in steps:
        path = copy / name
        text = textwrap.dedent(f"{block}\n")
        if kind == "add to":
            old = path.read_text()
            line = re.search(rf"^( *){re.escape(mark)}", old, re.MULTILINE)
            assert line, mark
            text = old[: line.start()] + textwrap.indent(text, line[1]) + old[line.start() :]
        path.parent.mkdir(exist_ok=True)
        path.write_text(text)
    return sorted({name for _, name, *_ in steps})


def python_in(copy: Path, *words: str) -> str:
    """Run Python in the copy of the project, and return its output.

    Fail if the exit status is not 0.
    """
    # The coverage report is about the project, not about its copy.
    inherited = {name: value for name, value in os.environ.items() if "COVERAGE" not in name}
    done = subprocess.run(
        [sys.executable, *words],
        cwd=copy,
        env={**inherited, "PYTHONPATH": f"{copy / 'src'}:{copy}", "PYTHONDONTWRITEBYTECODE": "1"},
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
    )
    assert done.returncode == 0, done.stdout[-3000:]
    return done.stdout


def check_style(copy: Path, edited: list[str]) -> None:
    """Fail unless the edited code passes the linter, the formatter and the type checker."""
    files = [name for name in edited if name.endswith(".py")]
    python_in(copy, "-m", "ruff", "check", "--no-cache", *files)
    python_in(copy, "-m", "ruff", "format", "--no-cache", "--check", *files)
    python_in(copy, "-m", "mypy", "--cache-dir=/dev/null", *files)


def test_add_a_protocol(tmp_path: Path) -> None:
    """The new scheme passes its own tests and the shared tests, and appears in the manual."""
    page = (ROOT / "contributing/protocols.md").read_text()
    check_style(tmp_path, follow(page, tmp_path))
    (recording,) = re.findall(r"\$ \.venv/bin/python (-m harness\.recording .*):11300", page)
    port = free_port()
    words = ("-l", "127.0.0.1", "-p", str(port))
    with Daemon(need("beanstalkd", "beanstalkd"), *words) as server:
        server.wait_until(lambda: check(f"127.0.0.1:{port}").ready)
        python_in(tmp_path, *shlex.split(f"{recording}:{port}"))
    python_in(tmp_path, "-m", "bench.docs_tables")
    tests = (
        *("tests/protocols/beanstalk", "tests/protocols/test_hostile.py", "tests/docs"),
        *("tests/system/test_signals.py", "tests/fuzz", "tests/catalogue"),
    )
    options = ("-q", "-rpfE", "-p", "no:cacheprovider", "-m", "", "-k", "beanstalk", "--no-header")
    output = python_in(tmp_path, "-m", "pytest", *options, *tests)
    assert " skipped" not in output
    passed = re.search(r"(\d+) passed", output)
    assert passed
    assert int(passed[1]) > 20
    for command in ("graph", "auto"):
        assert f"PASSED tests/catalogue/test_rows.py::test_{command}[beanstalk]" in output
    assert "`#tube=" in (tmp_path / "docs/services/others.md").read_text()


@pytest.mark.smoke
def test_add_a_rule_of_lint(tmp_path: Path) -> None:
    """The new rule passes its test, and appears in the reference."""
    check_style(tmp_path, follow((ROOT / "contributing/lint-rules.md").read_text(), tmp_path))
    assert "1 passed" in python_in(
        tmp_path, "-m", "pytest", "tests/stack/test_lint_certificates.py"
    )
    python_in(tmp_path, "-m", "bench.docs_tables")
    assert "| `insecure` |" in (tmp_path / "docs/reference/commands.md").read_text()
