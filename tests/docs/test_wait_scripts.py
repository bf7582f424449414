"""The page "Replace a wait script": the gate's messages contain the same translations."""

import ast
import re
import shlex

import pytest

from harness.command_line import understand
from harness.guides import ROOT
from harness.process import GATE, run
from harness.wait_scripts import LINES, PAGE, starting
from service_precheck.core.errors import UsageError, suggestion

ROWS = [(line.old, line.new) for line in LINES]


@pytest.mark.parametrize(
    ("command", "targets"), [row for row in ROWS if "exec:" not in row[1] and "|" not in row[0]]
)
def test_the_message_contains_the_translation(command: str, targets: str) -> None:
    """For a known tool without a pipe, the gate suggests what the page shows."""
    for arguments in ([command], shlex.split(command)):
        with pytest.raises(UsageError) as caught:
            understand(arguments, {})
        translation, _, _ = str(caught.value).partition("; but in a long-running pod")
        assert translation.endswith(suggestion(*targets.split()))


@pytest.mark.slow
def test_the_gate_prints_what_the_page_shows() -> None:
    """The example at the top of the page shows the gate's real output."""
    ((command, output),) = re.findall(
        r"```console\n\$ (.*?)\n(.*?)```", PAGE.read_text(), re.DOTALL
    )
    assert run(*shlex.split(command)[1:], command=GATE).stderr == output


def test_the_page_contains_all_tools() -> None:
    """The page has a line for each tool that people replace most often."""
    commands = {command.partition(" ")[0].partition("=")[0] for command, _ in ROWS}
    assert len(ROWS) >= 30
    assert commands >= {"nc", "nslookup", "wait-for-it.sh", "dockerize", "WAIT_HOSTS", "wait4x"}
    assert commands >= {"pg_isready", "mysqladmin", "redis-cli", "curl", "DEPENDENCY_SERVICE"}


def test_no_line_is_overlooked() -> None:
    """The tests can read each line in the tables of translations."""
    rows = [row for row in PAGE.read_text().splitlines() if row.startswith("|")]
    headings = ("| you have | you write |", "| --- | --- |")
    assert len([row for row in rows if row not in headings]) == len(LINES)


def test_each_line_runs_against_its_command() -> None:
    """Each line of the page is a parameter of a test that runs both of its sides."""
    tested = set()
    for folder in ("tests/protocols/real", "tests/cluster"):
        for node in ast.walk(ast.parse((ROOT / folder / "test_wait_scripts.py").read_text())):
            if isinstance(node, ast.Call) and ast.unparse(node.func) in ("for_lines", "together"):
                tested.update(starting(*map(ast.literal_eval, node.args)))
    assert [line.old for line in LINES if line not in tested] == []
