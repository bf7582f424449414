"""The tutorial's commands print what its page shows, with a real PostgreSQL."""

import os
import re
import subprocess
import tempfile
from pathlib import Path

import pytest

from harness.guides import DOCS, blocks
from harness.ports import free_port
from harness.process import PIP, Gate
from harness.protocols.postgresql.server import hand_over, program, unprivileged


@pytest.mark.smoke
def test_tutorial() -> None:
    """After each step, the gate reports the next cause. At last, the application works."""
    page = re.sub(r"\b5433\b", str(free_port()), (DOCS / "tutorial.md").read_text())
    first_terminal, *steps, clean_up = blocks(page, "sh")
    folders = Path(PIP[0]).parent, Path(program("initdb")).parent, os.environ["PATH"]
    env = {"PATH": ":".join(map(str, folders))}
    with (
        tempfile.TemporaryDirectory() as folder,
        Gate("-ec", first_terminal, command=["sh"], env=env) as gate,
    ):
        hand_over(Path(folder))

        def second_terminal(script: str) -> None:
            words = [*unprivileged(), "sh", "-ec", script]
            subprocess.run(words, cwd=folder, env=env, stdout=subprocess.DEVNULL, check=True)

        *causes, result = map(str.strip, blocks(page, "text"))
        try:
            for cause, step in zip(causes, steps, strict=True):
                gate.wait_output(cause)
                second_terminal(step)
            done = gate.wait()
        finally:
            if Path(folder, "data/postmaster.pid").exists():
                second_terminal(clean_up)
    assert done.status == 0
    assert result in done.stdout
