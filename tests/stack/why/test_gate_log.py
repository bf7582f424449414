"""`why` reads what a real gate writes, in each of its formats."""

from __future__ import annotations

from pathlib import Path

import pytest

from service_precheck.stack.why import gate_log
from tests.bed.ports import free_port
from tests.bed.process import run
from tests.bed.sockets import Server, hang


@pytest.mark.parametrize("source", ["plain", "verbose", "quiet", "json", "termination log"])
def test_formats(tmp_path: Path, source: str) -> None:
    """Each format shows the dependencies that block the gate, and no ready or optional ones."""
    closed, other = f"127.0.0.1:{free_port()}", f"127.0.0.1:{free_port()}"
    file = tmp_path / "termination-log"
    file.touch()
    option = {"verbose": "-v", "quiet": "-q", "json": "--output=json"}.get(source, "--output=plain")
    with Server(hang) as server:
        targets = (
            server.address,
            closed,
            f"{other}#optional",
            f"http://{closed}/health#name=main%20api",
        )
        done = run(*targets, option, "--timeout=2s", f"--termination-log={file}")
    lines = gate_log.read(done.stdout + done.stderr)
    if source == "termination log":
        lines = gate_log.read_termination_log(file.read_text())
    blocking = {line.name: line.cause for line in lines if line.cause}
    assert blocking == {closed: "refused", "main api": "refused"}


def test_the_documented_lines() -> None:
    """The last word on a dependency counts.

    After a long time, only the reminders are left in the log's tail.
    """
    page = (Path(__file__).parents[3] / "docs/reference/output.md").read_text()
    lines = page.partition("## Plain lines\n\n```text\n")[2].partition("```")[0].splitlines()
    causes = {line.name: line.cause for line in gate_log.read("\n".join(lines))}
    assert (causes["db.shop.example"], causes["cache"]) == ("", "too-few")
    (reminder,) = (line for line in lines if "still waiting" in line)
    assert [(line.name, line.cause) for line in gate_log.read(reminder)] == [("cache", "too-few")]


def test_other_programs() -> None:
    """The log of another program contains no lines of a gate."""
    assert (
        gate_log.read('waiting: db\n{"v":1,"event":\n2026-01-01 ready: yes\nstep one [starting]\n')
        == []
    )
