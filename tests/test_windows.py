"""The package on Windows. These tests run it on Linux, without everything that Windows lacks.

The job `windows` of the workflow runs it on a real Windows. See `tests.helpers.pretend_windows`.
"""

from __future__ import annotations

from pathlib import Path

import pytest

from service_precheck.cli.dispatch import WINDOWS_SUBCOMMANDS
from service_precheck.command_line import SUBCOMMANDS
from tests.helpers import macos
from tests.helpers.process import CLI, GATE, SOURCE, run
from tests.stack.snapshot import install_kubectl

pytestmark = pytest.mark.slow

ROOT = SOURCE.parent


@pytest.fixture(scope="module")
def start() -> str:
    """Return Python code that makes the rest of a script run as on Windows."""
    path = ROOT / "tests/helpers/pretend_windows.py"
    return f"exec(open({str(path)!r}).read()); pretend({macos.only_on_linux('win32')})\n"


@pytest.fixture(scope="module")
def precheck(start: str) -> list[str]:
    """Return the command for `precheck` as on Windows."""
    return [*CLI[:-1], start + CLI[-1]]


def test_the_list_contains_what_windows_lacks() -> None:
    """The type checker knows which names Windows lacks."""
    assert {"AF_UNIX", "O_CLOEXEC", "PIPE_BUF", "SIGHUP", "poll"} <= {*macos.only_on_linux("win32")}


@pytest.mark.parametrize("subcommand", SUBCOMMANDS)
def test_each_subcommand_loads_or_names_the_problem(precheck: list[str], subcommand: str) -> None:
    """A subcommand that needs Linux or macOS prints one line, and exits with status 2."""
    done = run(subcommand, "--help", command=precheck)
    refusal = f"precheck: {subcommand} does not run on Windows; run it in WSL\n"
    assert (done.status, done.stderr) == (
        (0, "") if subcommand in WINDOWS_SUBCOMMANDS else (2, refusal)
    )


def test_the_gate_names_the_problem(start: str, precheck: list[str]) -> None:
    """Under both of its names, the gate prints one line, and exits with status 2."""
    for command in (precheck, [*GATE[:-1], start + GATE[-1]]):
        done = run("localhost", command=command)
        refusal = "service-precheck: the gate does not run on Windows; run it in WSL\n"
        assert (done.status, done.stderr) == (2, refusal)


def test_lint_finds_the_same_errors(precheck: list[str]) -> None:
    """`lint` prints the same as on Linux."""
    words = ("lint", str(ROOT / "tests/stack/stacks"))
    there, here = (run(*words, command=command) for command in (precheck, CLI))
    assert (there.status, there.stdout, there.stderr) == (1, here.stdout, here.stderr)


def test_why_gives_the_same_answer(precheck: list[str], tmp_path: Path) -> None:
    """`why` runs kubectl, reads a log, and prints the same as on Linux."""
    install_kubectl(tmp_path, "09")
    env = {"PATH": str(tmp_path)}
    there, here = (run("why", "web", command=command, env=env) for command in (precheck, CLI))
    assert (there.status, there.stderr) == (1, "")
    assert there.stdout.splitlines()[-4:] == here.stdout.splitlines()[-4:]


def test_the_parser_knows_every_scheme(start: str) -> None:
    """Manifests can contain any target, so the modules of all protocols must load."""
    script = f"""{start}
import sys; sys.path.insert(0, {str(SOURCE)!r})
import pkgutil, service_precheck
for part in ("kubernetes", "protocols", "stack", "targets"):
    name = f"service_precheck.{{part}}"
    folder = f"{{service_precheck.__path__[0]}}/{{part}}"
    for module in pkgutil.walk_packages([folder], f"{{name}}."):
        __import__(module.name)
"""
    done = run(command=[*CLI[:-1], script])
    assert (done.status, done.stderr) == (0, "")


def test_pipes_contain_utf_8(precheck: list[str], tmp_path: Path) -> None:
    """`lint` reads and writes UTF-8, although the code page of Windows is another."""
    path = tmp_path / "pod.yaml"
    path.write_text(
        "{apiVersion: v1, kind: Pod, metadata: {name: ショップ},"
        " spec: {initContainers: [{image: service-precheck, args: ['db:80']}]}}"
    )
    with path.open("rb") as manifest:
        done = run("lint", "-", command=precheck, stdin=manifest)
    assert "warning: pod/ショップ: it waits for db:80" in done.stdout, done.stderr
