"""The page "Replace a wait script": the gate's messages contain the same translations."""

import ast
import re
import shlex

import pytest

from harness.command_line import understand
from harness.guides import ROOT, guide, section
from harness.process import CLI, run
from harness.wait_scripts import LINES, starting
from service_precheck.core.errors import UsageError, suggestion

PAGE = section(guide("charts"), "Translate a command")
ROWS = [(line.old, line.new) for line in LINES]


@pytest.mark.parametrize(
    ("command", "targets"), [row for row in ROWS if "exec:" not in row[1] and "|" not in row[0]]
)
def test_the_message_contains_the_translation(command: str, targets: str) -> None:
    """For a known tool without a pipe, the gate suggests the tested targets."""
    for arguments in ([command], shlex.split(command)):
        with pytest.raises(UsageError) as caught:
            understand(arguments, {})
        translation, _, _ = str(caught.value).partition("; but in a long-running pod")
        assert translation.endswith(suggestion(*targets.split()))


@pytest.mark.slow
def test_the_gate_prints_what_the_page_shows() -> None:
    """The example on the page shows the gate's real output."""
    ((command, output),) = re.findall(r"```console\n\$ (.*?)\n(.*?)```", PAGE, re.DOTALL)
    assert run(*shlex.split(command)[1:], command=CLI).stderr == output


def test_each_line_runs_against_its_command() -> None:
    """Each line is a parameter of a test that runs both of its sides."""
    tested = set()
    for folder in ("tests/protocols/real", "tests/cluster"):
        for node in ast.walk(ast.parse((ROOT / folder / "test_wait_scripts.py").read_text())):
            if isinstance(node, ast.Call) and ast.unparse(node.func) in ("for_lines", "together"):
                tested.update(starting(*map(ast.literal_eval, node.args)))
    assert [line.old for line in LINES if line not in tested] == []
