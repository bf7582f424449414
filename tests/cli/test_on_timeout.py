"""The output of the commands and the library for a target with `#on-timeout=start`."""

import asyncio
from pathlib import Path

import pytest

import service_precheck
from harness.process import CLI, run
from tests.report.reading import events

pytestmark = pytest.mark.slow

ABSENT = "file:///no/such/file#name=cache#timeout=200ms#on-timeout=start"
UNSET = "env(NO_SUCH_URL)#timeout=1h#on-timeout=start"


def test_plain_lines(tmp_path: Path) -> None:
    """The gate warns, and runs the command. It leaves the termination log to the application."""
    file = tmp_path / "termination-log"
    file.touch()
    done = run(ABSENT, f"--termination-log={file}", "--", "echo", "running")
    assert (done.status, done.stdout, file.read_text()) == (0, "running\n", "")
    assert " warning: cache: " in done.stderr
    assert done.stderr.endswith(": started without cache\n")
    assert "ready" not in done.stderr


def test_unusable_targets_need_no_wait() -> None:
    """A variable cannot change, so the gate skips it at once, whatever the other options are."""
    done = run(UNSET, f"not({UNSET})", "--keep-waiting")
    assert done.status == 0
    assert "warning: env(NO_SUCH_URL): the environment variable NO_SUCH_URL is not" in done.stderr


def test_json() -> None:
    """The events match the schema, and none calls a skipped target ready."""
    *earlier, last = events(run(ABSENT, UNSET, "--output=json").stdout)
    assert not any(event.get("ready") for event in earlier)
    assert (last["result"], last["ready_count"], last["blocking"]) == ("open", 0, [])
    assert [entry["name"] for entry in last["started_without"]] == ["cache", "env(NO_SUCH_URL)"]
    assert "started without" in last["seen"]


@pytest.mark.parametrize("output", ["plain", "json"])
def test_quiet(output: str) -> None:
    """The status is 0, so only this line shows that a dependency is missing."""
    done = run(ABSENT, "--quiet", f"--output={output}")
    (line,) = (done.stdout + done.stderr).splitlines()
    assert "started without cache" in line


def test_live_table() -> None:
    """The summary on a terminal has the warning and the last sentence."""
    done = run(ABSENT, tty=(80, 80), env={"TERM": "xterm", "NO_COLOR": "1"})
    shown = done.stdout + done.stderr
    assert "! warning cache" in shown
    assert "started without cache" in shown


@pytest.mark.parametrize(
    ("subcommand", "target", "status"),
    [("check", ABSENT, 1), ("check", UNSET, 2), ("monitor", UNSET, 2)],
)
def test_subcommands_that_ignore_the_option(subcommand: str, target: str, status: int) -> None:
    """They end as they would without it."""
    assert run(subcommand, target, command=CLI).status == status


def test_explain() -> None:
    """`explain` shows the option, and the warning that the gate would give."""
    shown = run("explain", ABSENT, UNSET, command=CLI).stdout
    assert "on-timeout=start: " in shown
    assert "NO_SUCH_URL is not set" in shown


def test_library(caplog: pytest.LogCaptureFixture) -> None:
    """Both ways to wait return the skipped targets, and log a warning."""
    outcome = service_precheck.wait(ABSENT, UNSET, "file:///")
    assert [state.name for state in outcome.started_without] == ["cache", "env(NO_SUCH_URL)"]
    assert "started without cache" in caplog.text
    assert asyncio.run(service_precheck.wait_async(UNSET)).started_without
