"""The tutorial's commands print what its page shows, with a real PostgreSQL."""

import os
import re
import subprocess
import tempfile
from functools import partial
from pathlib import Path

import pytest

from harness.guides import DOCS, blocks
from harness.ports import free_port
from harness.process import PIP, Gate
from harness.protocols.postgresql.server import hand_over, program, unprivileged
from tests.examples.console import COLUMNS, ROWS, is_shown, wait_for_table


@pytest.mark.smoke
def test_tutorial() -> None:
    """After each step, the gate reports the next cause. At last, the application works."""
    page = re.sub(r"\b5433\b", str(free_port()), (DOCS / "tutorial.md").read_text())
    first_terminal, *steps, clean_up = blocks(page, "sh")
    folders = Path(PIP[0]).parent, Path(program("initdb")).parent, os.environ["PATH"]
    env = {"PATH": ":".join(map(str, folders))}
    with (
        tempfile.TemporaryDirectory() as folder,
        Gate("-ec", first_terminal, command=["sh"], env=env, tty=(COLUMNS, ROWS)) as gate,
    ):
        hand_over(Path(folder))

        def second_terminal(script: str) -> None:
            words = [*unprivileged(), "sh", "-ec", script]
            subprocess.run(words, cwd=folder, env=env, stdout=subprocess.DEVNULL, check=True)

        *rows, result = map(str.strip, blocks(page, "text"))
        try:
            for row, step in zip(rows, steps, strict=True):
                wait_for_table(gate, partial(is_shown, shown=f"...\n{row}\n..."))
                second_terminal(step)
            done = gate.wait()
        finally:
            if Path(folder, "data/postmaster.pid").exists():
                second_terminal(clean_up)
    assert done.status == 0
    assert result in done.stdout
