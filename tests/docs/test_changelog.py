"""Tests of the change log: users can paste the commands and targets of its upgrade notes."""

import os
import re
import shlex
from pathlib import Path

import pytest
import yaml

from harness.command_line import understand
from harness.guides import ROOT, blocks
from harness.process import call
from tests.stack.kubectl import install_kubectl

CHANGES = (ROOT / "CHANGELOG.md").read_text()
NOTES = re.findall(r"^### Upgrade from .*?(?=^##)", CHANGES, re.MULTILINE | re.DOTALL)
SCRIPT = "".join(blocks(NOTES[0], "sh"))


def test_the_newest_notes_begin_with_commands() -> None:
    """One path for all users comes before the table of symptoms."""
    path, table, _ = NOTES[0].partition("\n| what you see after the upgrade | what to do |\n")
    assert table
    assert blocks(path, "sh")


def test_the_path_sets_values_that_the_chart_has() -> None:
    """The chart's schema would reject any other value."""
    values = yaml.safe_load((ROOT / "deploy/chart/values.yaml").read_text())
    names = set(re.findall(r"--set (\w+)=", SCRIPT))
    assert names
    assert names <= values.keys()


@pytest.mark.slow
@pytest.mark.parametrize(
    "line", sorted(set(re.findall(r"(?m)(?:^|&& )precheck ([^|>\n]+)", SCRIPT)))
)
def test_the_path_accepts_a_healthy_cluster(tmp_path: Path, line: str) -> None:
    """Each of our commands in the path exits with 0 if everything is up."""
    install_kubectl(tmp_path, "all-is-up")
    done = call(*shlex.split(line), env={"PATH": f"{tmp_path}:{os.environ['PATH']}"})
    assert done.status == 0, done.stdout + done.stderr


@pytest.mark.parametrize("target", sorted(set(re.findall(r"`(auto#[^`]*[^`=])`", "".join(NOTES)))))
def test_advised_targets_are_valid(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, target: str
) -> None:
    """The gate accepts each form of `auto` that the notes advise."""
    (tmp_path / ".env").touch()
    monkeypatch.chdir(tmp_path)
    assert understand([target], {"DB_HOST": "db", "DB_PORT": "5432"}).root.members
