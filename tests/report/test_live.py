"""Tests for the live table on real terminals. The gate redraws it in place, and always restores the
terminal."""

import fcntl
import os
import re
import signal
import struct
import sys
import termios
from collections.abc import Callable
from pathlib import Path

import pytest

from harness.lateness import as_if_punctual
from harness.process import GATE, SOURCE, Gate
from harness.screen import Screen
from harness.sockets import Server, echo, hang
from service_precheck.report.display import WRAP

pytestmark = pytest.mark.slow

START = Callable[..., Gate]
END_OF_FRAME = f"{WRAP}\r"


def next_frame(waiting: Gate) -> str:
    """Wait for one more frame. Return all output up to the end of the last whole one.

    Never wait for a certain second. On a slow machine, the table skips some to save CPU time.
    """
    waiting.wait_output(END_OF_FRAME, after=len(waiting.stdout))
    written, end, _ = waiting.stdout.rpartition(END_OF_FRAME)
    return written + end


def screen_of(text: str, columns: int, rows: int) -> Screen:
    """Return the screen of a terminal after this output."""
    screen = Screen(columns, rows)
    screen.feed(text)
    return screen


def seconds_on(screen: Screen) -> int:
    """Return the time at the end of the table's first line."""
    *_, number, unit = screen.lines[0].split()
    assert unit == "s"
    return int(number)


@pytest.mark.parametrize(("columns", "rows"), [(80, 24), (20, 24)])
def test_table_is_redrawn_in_place_and_leaves_a_summary(
    gate: START, columns: int, rows: int
) -> None:
    """The table never scrolls while the gate waits, and each line fits.

    In the end, a summary stays and the cursor is visible again.
    """
    with Server(hang, opened=False) as late, Server(hang) as up:
        waiting = gate(f"{late.address}#name=late", f"{up.address}#name=up", tty=(columns, rows))
        during = screen_of(next_frame(waiting), columns, rows)
        first_second = seconds_on(during)
        while seconds_on(during) < first_second + 2:
            during = screen_of(next_frame(waiting), columns, rows)
        late.open()
        done = waiting.wait()
    assert done.status == 0
    assert not during.cursor
    assert (during.scrolled, during.folded) == (0, 0)
    assert len(during.frames) >= 2
    assert any("late" in line and "waiting" in line for line in during.lines)
    after = screen_of(done.stdout, columns, rows)
    assert after.cursor
    assert after.wraps
    assert (after.scrolled, after.folded) == (0, 0)
    text = " ".join(" ".join(after.lines).split())
    assert "• waiting" not in text
    assert text.count("✓ ready") == 2
    assert "both dependencies are ready" in text


def test_table_fits_a_screen_with_too_few_rows(gate: START) -> None:
    """The screen has 24 rows for 40 dependencies.

    So the table only counts the ready ones, and those that do not fit.
    """
    with Server(hang, opened=False) as late, Server(hang) as up:
        targets = [f"{late.address}#name=late-{number}" for number in range(30)]
        targets += [f"{up.address}#name=up-{number}" for number in range(10)]
        waiting = gate(*targets, tty=(80, 24))
        waiting.wait_output("10 others")
        screen = screen_of(next_frame(waiting), 80, 24)
        waiting.signal(signal.SIGTERM)
        done = waiting.wait()
    assert (screen.scrolled, screen.folded) == (0, 0)
    shown = sum("waiting" in line for line in screen.lines)
    assert f"  and {30 - shown} more not ready" in screen.lines
    assert "✓ ready   10 others" in screen.lines
    assert len(screen.lines) <= 24
    # The summary lists all 30 dependencies that are not ready.
    assert done.stdout.rpartition("\x1b[J")[2].count("late-") == 30


@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGINT, signal.SIGHUP])
def test_signal_restores_the_terminal(gate: START, number: int) -> None:
    """After a signal the cursor is visible, and the last line names the signal."""
    with Server(hang, opened=False) as late:
        waiting = gate(late.address, tty=(80, 24))
        waiting.wait_output("waiting")
        waiting.signal(number)
        done = waiting.wait()
    screen = screen_of(done.stdout, 80, 24)
    assert (done.status, screen.cursor, screen.wraps) == (128 + number, True, True)
    assert screen.lines[-1].startswith(f"ended by {signal.Signals(number).name} after ")


def test_failure_is_explained_in_full(gate: START) -> None:
    """After a failure, the output contains the whole reason, the exit status, and the command that
    explains the cause."""
    # A closed port of 127.0.0.1 gets a hint if the tests run in a container.
    with Server(hang, opened=False, host="127.0.0.2") as late:
        waiting = gate(late.address, "--timeout", "1s", tty=(40, 24))
        done = waiting.wait()
    screen = screen_of(done.stdout, 40, 24)
    text = " ".join(" ".join(screen.lines).split())
    assert as_if_punctual(text, 1) == (
        f"• waiting {late.address} 1 s refused the connection [refused] "
        f"gave up after 1 s: {late.address} is not ready "
        "service-precheck exits with status 124. What to do: precheck help refused"
    )


def test_gate_that_opens_at_once_leaves_one_line(gate: START) -> None:
    """If the gate opens at once, it writes only one line.

    No table appears, not even for a moment.
    """
    with Server(hang) as up:
        done = gate(up.address, tty=(80, 24)).wait()
    assert done.status == 0
    (row,) = screen_of(done.stdout, 80, 24).lines
    assert row.startswith(f"✓ ready   {up.address} ")
    assert "\x1b[?25l" not in done.stdout


def test_table_follows_a_narrower_window(gate: START) -> None:
    """When you make the terminal's window narrower, the table fits the new width."""
    with Server(hang, opened=False) as late:
        waiting = gate(late.address, tty=(100, 24))
        next_frame(waiting)
        terminal = waiting._ours["stdout"]
        fcntl.ioctl(terminal, termios.TIOCSWINSZ, struct.pack("HHHH", 24, 30, 0, 0))
        waiting.wait_output("0 of 1 ready, ")
        tail = waiting.stdout.rpartition("0 of 1 ready, ")[2]
        waiting.signal(signal.SIGTERM)
        waiting.wait()
    rest = Screen(30, 24)
    rest.feed(tail)
    assert rest.folded <= 1


def test_table_continues_after_ctrl_z(gate: START) -> None:
    """The cursor is visible while the gate is suspended with Ctrl-Z. When the gate continues, it
    draws a new table below."""
    with Server(hang, opened=False) as late:
        waiting = gate(late.address, tty=(80, 24))
        waiting.wait_output("waiting")
        waiting.signal(signal.SIGTSTP)
        waiting.wait_output("\x1b[?25h")
        while waiting.status_line("State")[0] != "T":
            os.sched_yield()
        stopped = screen_of(waiting.stdout, 80, 24)
        so_far = len(waiting.stdout)
        waiting.signal(signal.SIGCONT)
        waiting.wait_output("\x1b[?25l\r\x1b[?7l", after=so_far)
        late.open()
        done = waiting.wait()
    assert stopped.cursor
    assert done.status == 0
    assert screen_of(done.stdout, 80, 24).cursor


def test_suspended_terminal_does_not_delay_the_gate(gate: START) -> None:
    """The gate opens even if Ctrl-S suspends its terminal."""
    with Server(hang, opened=False) as late:
        waiting = gate(late.address, tty=(80, 24))
        waiting.wait_output("waiting")
        os.write(waiting._ours["stdout"], b"\x13")
        late.open()
        assert waiting.wait().status == 0


@pytest.mark.parametrize(
    ("env", "shown", "missing"),
    [
        ({}, "\x1b[33m• waiting", ""),
        ({"NO_COLOR": "1"}, "• waiting", "\x1b[33m"),
        ({"LC_ALL": "de_DE.ISO-8859-1"}, ". waiting", "•"),
    ],
)
def test_colours_and_marks_suit_the_terminal(
    gate: START, env: dict[str, str], shown: str, missing: str
) -> None:
    """With NO_COLOR, the table has no colours.

    If the terminal's encoding lacks our marks, the table has ASCII characters instead.
    """
    with Server(hang, opened=False) as late:
        waiting = gate(late.address, tty=(80, 24), env=env)
        waiting.wait_output("waiting")
        waiting.signal(signal.SIGTERM)
        done = waiting.wait()
    assert shown in done.stdout
    assert not missing or missing not in done.stdout


def test_dumb_terminal_gets_lines(gate: START) -> None:
    """With TERM=dumb, the output is plain lines without escape sequences."""
    with Server(hang) as up:
        done = gate(up.address, tty=(80, 24), env={"TERM": "dumb"}).wait()
    assert "\x1b" not in done.stdout
    assert f"ready: {up.address} accepts connections" in done.stdout


def test_table_in_a_file_keeps_the_old_content(gate: START, tmp_path: Path) -> None:
    """With `--output live` and a file instead of a terminal, the gate appends a summary of 80
    columns."""
    log = tmp_path / "log"
    log.write_text("before\n")
    with Server(hang) as up, log.open("ab") as file:
        done = gate(up.address, "--output", "live", stderr=file).wait()
    assert done.status == 0
    text = log.read_text()
    assert text.startswith("before\n")
    assert re.search(f"ready   \x1b\\[0m{up.address}  .* m?s  accepts connections\n", text)


def test_table_without_standard_error_is_not_drawn(gate: START) -> None:
    """If standard error is closed, a probe's socket may get its descriptor number.

    The gate must not draw the table there.
    """
    with Server(echo) as up:
        shell = ["sh", "-c", 'exec "$@" 2>&-', "sh", *GATE]
        done = gate(up.address, "--output", "live", command=shell).wait()
        assert done.status == 0
        assert all(connection.received == b"" for connection in up.connections)


def test_bug_of_ours_restores_the_terminal(gate: START) -> None:
    """If the gate crashes, the traceback appears below the table, and the cursor is visible.

    The exit status is 70.
    """
    with Server(hang, opened=False) as late:
        code = (
            f"import sys; sys.path.insert(0, {str(SOURCE)!r})\n"
            "from service_precheck.cli import start\nfrom service_precheck.engine import gate\n"
            "judge = gate.Gate._judge\n"
            "def broken(self, now):\n"
            "    if self.waited() > 1: raise ZeroDivisionError('ours')\n"
            "    return judge(self, now)\n"
            "gate.Gate._judge = broken\n"
            "start.main()\n"
        )
        # The traceback's height depends on the version of Python and on the checkout's path.
        done = gate(late.address, command=[sys.executable, "-c", code], tty=(80, 100)).wait()
    screen = screen_of(done.stdout.replace("\t", " "), 80, 100)
    assert (done.status, screen.cursor, screen.wraps) == (70, True, True)
    assert screen.lines[-1] == "ZeroDivisionError"
    assert any("waiting" in line for line in screen.lines)


def test_a_job_in_the_background_writes_plain_lines(gate: START) -> None:
    """A table would erase what other programs write to the terminal."""
    for ending, has_table in (("& wait", False), ("; true", True)):
        # A session that opens a terminal controls it. `-m` turns on the control of jobs.
        shell = ["sh", "-c", 'exec 3<>/dev/stdout bash -mc "$0" - "$@"', f'"$@" {ending}']
        done = gate(
            "localhost", command=[*shell, *GATE], tty=(80, 24), env={"TERM": "xterm"}
        ).wait()
        assert ("\x1b[" in done.stdout) == has_table, done.stdout


def in_shell(script: str, flags: str = "-c") -> list[str]:
    """Return a command that runs a script in a shell that controls the terminal.

    `"$@"` is the gate.
    """
    return ["sh", "-c", f'exec 3<>/dev/stdout bash {flags} "$0" - "$@"', script, *GATE]


@pytest.mark.parametrize(
    ("flags", "script", "has_table"),
    [
        ("-c", 'sleep 60 & "$@"; kill $!', False),
        ("-mc", 'sleep 60 & "$@"; kill $!', False),
        ("-c", '"$@" & wait', False),
        ("-c", 'sleep 60 &>/dev/null & "$@"; kill $!', True),
        ("-mc", 'sleep 60 & kill -STOP $!; "$@"; kill -KILL $!', True),
        ("-c", '("$@"; true); true', True),
        ("-mc", '"$@" | cat | cat', True),
        ("-mc", 'echo localhost | "$@" --from -', True),
    ],
)
def test_table_needs_the_terminal_to_itself(
    gate: START, flags: str, script: str, has_table: bool
) -> None:
    """If another program may write to the terminal while the gate waits, the gate writes plain
    lines."""
    done = gate("localhost", command=in_shell(script, flags), tty=(80, 24)).wait()
    assert "resolves to" in done.stdout
    assert ("\x1b[" in done.stdout) == has_table, done.stdout


@pytest.mark.parametrize(
    ("then", "last"), [("bg", "gave up after"), ("kill %1; bg", "ended by SIGTERM")]
)
def test_table_ends_in_the_background(gate: START, then: str, last: str) -> None:
    """After Ctrl-Z, a gate that continues in the background writes plain lines, which erase
    nothing."""
    with Server(hang, opened=False) as late:
        shell = in_shell(f'"$@"; echo MINE; {then}; read -t 5 <> <(:)', "-mc")
        waiting = gate(late.address, "--timeout=3s", command=shell, tty=(80, 24))
        waiting.wait_output("waiting")
        os.killpg(os.tcgetpgrp(waiting._ours["stdout"]), signal.SIGTSTP)
        waiting.wait_output(last)
    after = waiting.stdout.partition("MINE")[2]
    assert "\x1b" not in after
    assert f"waiting: {late.address} refused the connection" in after


def test_hints_that_do_not_fit(gate: START) -> None:
    """The last line says so, instead of ending in the middle of a sentence."""
    waiting = gate("postgres://127.0.0.1:1?typo=1", tty=(50, 6))
    waiting.wait_output("(more hints do not fit)")
    assert screen_of(next_frame(waiting), 50, 6).scrolled == 0


def test_hints_and_notes_appear_while_the_gate_waits(gate: START) -> None:
    """By default, the gate never ends. So the advice appears below the table."""
    waiting = gate("postgres://127.0.0.1:1?typo=1", tty=(80, 24))
    waiting.wait_output("hint for ")
    text = " ".join(screen_of(next_frame(waiting), 80, 24).lines)
    assert re.search(r"\[refused\] +hint for postgresql://127.0.0.1:1/: .* note: ", text)
