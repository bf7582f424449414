"""The log has a line for each change, and the result is `why`'s answer."""

import os
import re
from pathlib import Path

import pytest

from service_precheck.stack.rollout.release import Release
from service_precheck.stack.rollout.show import Lines
from tests.stack.rollout.simulation import rollout
from tests.stack.snapshot import STACKS, Snapshot
from tests.stack.why.situations import with_log

GUIDE = Path(__file__).parents[3] / "docs/guides/rollout.md"


def test_a_line_each_minute():
    """Otherwise, a CI system may take the job for dead. Growing durations are not changes."""
    run = rollout(Snapshot.of("job-still-running"), "--timeout=150s")
    times = [line.split()[0] for line in run.log.strip().splitlines()]
    assert times == ["0:00", "0:00", "1:00", "2:00", "2:30"]


def test_the_answer_is_that_of_why():
    """For one workload, even the headline is the same."""
    snapshot = Snapshot.of("name-misspelt")
    run = rollout(snapshot, "cart", "--output=text")
    assert run.stdout == snapshot.text("cart")


def test_a_log_cannot_command_the_ci_system():
    """The output quotes logs, which anybody may influence."""
    snapshot = with_log(Snapshot.of("crash-with-last-words"), "search", "::error::x\x1b[2J\r")
    run = rollout(snapshot, "--timeout=1s", "--output=text")
    assert "error::x" in run.stdout
    assert not re.search(r"(?m)^\s*::|[\r\x1b]", run.stdout + run.log)


@pytest.mark.parametrize("is_terminal", [True, False])
def test_the_live_line(is_terminal):
    """Only a terminal gets it, and it leaves nothing behind."""
    written = []
    lines = Lines(written.append, is_terminal=is_terminal)
    lines.begin(Release())
    for elapsed in (1, 1.5, 2):
        lines.tick(elapsed)
    lines.close()
    assert [text.strip() for text in written] == ["0:01", "0:02", ""] * is_terminal


def test_the_example_in_the_guide():
    """It is a real run. With `PRECHECK_SNAPSHOTS=write`, this renews it."""
    manifests = str(STACKS / "secret-missing")
    run = rollout(Snapshot.of("secret-missing"), "-f", manifests, "--output=text")
    example = f"```console\n$ precheck rollout -f app.yaml\n{run.log}{run.stdout}```"
    if os.environ.get("PRECHECK_SNAPSHOTS") == "write":
        GUIDE.write_text(re.sub(r"(?s)```console.*?```", lambda _: example, GUIDE.read_text()))
    assert example in GUIDE.read_text()
