"""Read and renew the `console` blocks of a page, which show commands with their output."""

import os
import re
import shlex
from typing import NamedTuple

from harness.guides import ROOT, blocks

# The examples show a terminal of this width.
COLUMNS = 80


class Step(NamedTuple):
    """The words of a command, and the output that a page shows. `...` stands for any lines."""

    words: list[str]
    output: str


def steps(page: str) -> list[Step]:
    """Return each command in the page's `console` blocks."""
    parts = (part for block in blocks(page, "console") for part in re.split(r"(?m)^\$ ", block)[1:])
    lines = (part.partition("\n") for part in parts)
    return [Step(shlex.split(command), output) for command, _, output in lines]


def check_transcript(page: str, mark: str, command: str, output: str) -> None:
    """Assert that the block after `<!-- MARK -->` shows exactly this command and output.

    `page` is a path in the repository. With `PRECHECK_SNAPSHOTS=write`, renew the block.
    """
    path = ROOT / page
    start = f"<!-- {mark} -->\n```console\n"
    real = f"{start}$ {command}\n{output}```"
    (shown,) = re.findall(f"(?s){re.escape(start)}.*?```", path.read_text())
    if os.environ.get("PRECHECK_SNAPSHOTS") == "write":
        path.write_text(path.read_text().replace(shown, real))
    else:
        assert shown == real, f"to accept this, set PRECHECK_SNAPSHOTS=write:\n{real}"
