"""The benchmark measures correctly, and its tables show the right figures."""

import json
import os
import re
import shutil
import subprocess
import sys
import time
from dataclasses import replace
from pathlib import Path

import pytest

from bench.competitors import PORT, USUAL, WAIT4X, InstalledPrograms
from bench.launch import BASELINE, PYTHON, Failed, Launcher
from bench.many import opening_times
from bench.monitor import Program
from bench.results import Goal, Row, as_json, from_json, table
from bench.server_states import http_states
from bench.verdicts import PORT_CHECK, Group, exit_status, judged
from harness.netns import Etc
from harness.process import need, need_root

pytestmark = pytest.mark.system

ROOT = Path(__file__).parents[2]
BURN = "import time\nwhile time.process_time() < {}: pass"
MIB = 1 << 20


@pytest.fixture(autouse=True)
def _interpreter() -> None:
    need(PYTHON, "python3")


def python(program: str) -> list[str]:
    return [PYTHON, "-IS", "-c", program]


def test_cpu_is_the_programs_own() -> None:
    """The benchmark reports a lot of CPU time for a busy program, and hardly any for a sleeping
    one."""
    with Launcher() as launcher:
        burner = launcher.run(python(BURN.format(0.3)))
        sleeper = launcher.run(["sleep", "0.3"])
    assert burner.cpu >= 0.3
    assert sleeper.cpu < 0.1
    assert sleeper.ended - sleeper.began >= 0.3


def test_cpu_includes_children() -> None:
    """The CPU time of a shell includes the CPU time of the programs that it runs."""
    inner = f"{PYTHON} -IS -c '{BURN.format(0.1)}'"
    with Launcher() as launcher:
        run = launcher.run(["/bin/sh", "-c", f"{inner}; {inner}; true"])
    assert run.cpu >= 0.2


def test_cpu_of_a_program_that_never_ends() -> None:
    """The benchmark can stop a program and then knows its CPU time."""
    with Launcher() as launcher:
        words = python(f"{BURN.format(0.1)}\nprint('waits', flush=True)\ntime.sleep(1000)")
        run = launcher.started(launcher.start(words))
        end = time.monotonic() + 30
        while "waits" not in launcher.tail():
            assert time.monotonic() < end
            time.sleep(0.01)
        assert launcher.stop(run).cpu >= 0.1


def test_a_running_program_and_its_workers() -> None:
    """While a program runs, the benchmark knows the CPU time of all its processes, and the peak of
    the largest."""
    with Launcher() as launcher:
        worker = (
            f"x = bytearray({48 * MIB})\n{BURN.format(0.1)}\nprint('waits', flush=True)\n"
            "time.sleep(99)"
        )
        words = ["/bin/sh", "-c", '"$@" & wait', "sh", *python(worker)]
        run = launcher.started(launcher.start(words))
        end = time.monotonic() + 30
        while "waits" not in launcher.tail():
            assert time.monotonic() < end
            time.sleep(0.01)
        program = Program(run, 1)
        assert 100 <= program.cpu() < 10_000
        assert 48 < program.memory() < 80


def test_peak_is_the_programs_own() -> None:
    """A program's peak memory includes all memory that it used, but none of the benchmark's own
    memory."""
    ballast = bytearray(64 * MIB)
    with Launcher() as launcher:
        large = launcher.run(python(f"x = bytearray({48 * MIB})"))
        small = launcher.run(python("pass"))
        baseline = launcher.run(BASELINE)
    assert ballast.count(0) == 64 * MIB
    assert 48 * MIB < large.peak < 80 * MIB
    assert baseline.peak <= small.peak < 32 * MIB


def test_end_has_the_right_time() -> None:
    """The measured end of `sleep 0.2` is at least 0.2 s after its start."""
    with Launcher() as launcher:
        began = time.monotonic()
        run = launcher.run(["sleep", "0.2"])
        after = time.monotonic()
    assert began + 0.2 <= run.ended <= after


def test_failed_runs_raise_an_error() -> None:
    """The error message contains the name of a missing program, or the output of a failed
    program."""
    with Launcher() as launcher, pytest.raises(Failed, match="no luck"):
        launcher.run(["/bin/sh", "-c", "echo no luck; exit 3"])
    with Launcher() as launcher, pytest.raises(Failed, match="no-such-program"):
        launcher.run(["no-such-program"])


def test_programs_run_inside_their_own_root(tmp_path: Path) -> None:
    """A program with its own root sees the network settings, /proc and temporary files, as in a
    container.

    These mounts are private to the launcher.
    """
    need_root("a mount namespace")
    root, note = tmp_path / "root", tmp_path / "note"
    note.write_text("a temporary file")
    cat = shutil.which("cat")
    libraries = re.findall(r"/\S+", subprocess.check_output(["ldd", str(cat)], text=True))
    for file in (cat, *libraries):
        Path(f"{root}{file}").parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(str(file), f"{root}{file}")
    with Etc("nameserver 192.0.2.7\n") as etc, Launcher(etc) as launcher:
        launcher.run([f"{root}/.{cat}", "/etc/resolv.conf", "/proc/self/comm", str(note)])
        assert launcher.tail() == "nameserver 192.0.2.7\ncat\na temporary file"
        assert str(root) not in Path("/proc/self/mountinfo").read_text()


def test_programs_end_with_the_launcher() -> None:
    """When a launcher ends, the programs that it started end, too."""
    with Launcher() as launcher:
        run = launcher.started(launcher.start(["sleep", "1000"]))
        assert Path(f"/proc/{run.pid}").exists()
    end = time.monotonic() + 30
    while Path(f"/proc/{run.pid}").exists():
        assert time.monotonic() < end
        time.sleep(0.01)


def test_ratio_compares_pairs() -> None:
    """If the samples of two programs are paired, their ratio is the median of the ratios of all
    pairs.

    Otherwise, it is the ratio of the two programs' medians.
    """
    samples = {"ours": [1.0, 10.0, 3.0], "theirs": [2.0, 20.0, 6.0]}
    assert Row("k", "t", "ms", samples).ratio("ours", "theirs") == 0.5
    skewed = {"ours": [1.0, 10.0, 3.0], "theirs": [20.0, 2.0, 6.0]}
    assert Row("k", "t", "ms", skewed, paired=False).ratio("ours", "theirs") == 0.5
    assert Row("k", "t", "ms", {"ours": [1.0]}).ratio("ours", "theirs") is None


def test_a_goal_can_compare_means() -> None:
    """One very late run counts in a mean, although the median hides it."""
    row = Row("k", "t", "ms", {"ours": [1.0, 1.0, 10.0], "theirs": [4.0, 4.0, 4.0]})
    assert row.result(Goal(0.5, "theirs")) == (0.25, True)
    assert row.result(Goal(0.5, "theirs", figure="mean")) == (1.0, False)


def test_goals_have_the_right_result() -> None:
    """A goal is an upper limit for a ratio, or for a figure such as the maximum.

    The result of each goal is "met", "missed" or "not measured".
    """
    row = Row(
        "k",
        "t",
        "ms",
        {"ours": [1.0, 2.0, 9.0], "theirs": [2.0, 2.0, 2.0]},
        Goal(1.0, "theirs"),
        Goal(8.0, subject="ours", figure="max"),
        Goal(1.0, "nobody"),
    )
    met, missed, absent = row.verdicts()
    assert met.endswith("; met")
    assert missed.endswith("**missed**")
    assert absent.endswith("not measured")
    assert "**missed**" in table([row])


def test_rounding_does_not_hide_why_a_goal_is_missed() -> None:
    """Otherwise, the page would show the same figure for the goal and the result, and then
    "missed"."""
    row = Row("k", "t", "ms", {"ours": [1.001], "theirs": [1.0]}, Goal(1.0, "theirs"))
    assert row.verdicts()[0].endswith("measured: just above the goal; **missed**")


def test_rows_keep_their_samples_in_json() -> None:
    """A row of results does not change if you write it to JSON and read it back."""
    goal = Goal(3.0, subject="a", figure="max")
    row = Row("k", "t", "ms", {"a": [1, 2.5, 3]}, goal, paired=False, note="n")
    written = json.dumps(as_json(row))
    assert json.dumps(as_json(from_json(json.loads(written)))) == written


def test_the_last_port_opens_at_a_random_moment() -> None:
    """The last port of each round opens in another part of the same second, and after all other
    ports."""
    rounds = [opening_times(100, turn, 4) for turn in range(4)]
    assert [int(times[-1] * 4) for times in rounds] == [16, 17, 18, 19]
    assert all(times == sorted(times) and len(times) == 100 for times in rounds)
    assert len({opening_times(1, 0, 4)[0] for _ in range(9)}) > 1


def test_wait4x_reports_its_own_checkers(tmp_path: Path) -> None:
    """A build of wait4x takes part only where it has the checker. The results list the checkers."""
    program = tmp_path / "wait4x"
    lines = "Version: v9", "  redis  Check Redis (disabled)", "  tcp  Check a port"
    program.write_text("#!/bin/sh\n" + "".join(f"echo '{line}'\n" for line in lines))
    program.chmod(0o755)
    with InstalledPrograms([WAIT4X], str(program)) as installed:
        assert installed.competitors[WAIT4X].version == "v9 with the checkers tcp"
        assert set(installed.of(PORT)) == {WAIT4X}
        assert not installed.of("redis")


@pytest.mark.parametrize("program", ["/no/such/program", "/bin/true"])
def test_the_path_of_wait4x_is_wrong(program: str) -> None:
    """The benchmark ends at once if its option `--wait4x` has the wrong path."""
    words = [sys.executable, "-m", "bench", "--wait4x", program]
    done = subprocess.run(words, cwd=ROOT, capture_output=True, text=True, timeout=60)
    assert done.returncode == 2
    assert f"{Path(program).resolve()} is not a program of wait4x" in done.stderr


def test_verdicts_are_compared_with_the_real_state() -> None:
    """A verdict is wrong if it differs from the state, and the client must confirm the state."""
    wrong = []
    with InstalledPrograms([]) as installed, Launcher() as launcher:
        for state in http_states():
            row = judged(Group.NGINX, state, installed, launcher)
            wrong.append((row.figure(USUAL), row.figure(PORT_CHECK)))
            opposite = replace(state, is_usable=not state.is_usable)
            with pytest.raises(Failed, match="the client ended"):
                judged(Group.NGINX, opposite, installed, launcher)
    assert wrong == [(0, 0), (0, 1), (1, 1)]


def test_a_program_that_still_waits_has_no_exit_status() -> None:
    """The default has no timeout, so the benchmark stops it."""
    with Launcher() as launcher:
        assert exit_status(launcher, ["sleep", "1000"], "", 0.1) is None
        assert exit_status(launcher, ["sh", "-c", 'exit "$SERVER_URL"'], "2", 30) == 2


@pytest.mark.timeout(300)
def test_quick_run_writes_results(tmp_path: Path) -> None:
    """A quick run of the benchmark prints tables, and stores the samples in the given folder.

    This test measures only one program, so goals that compare two programs have no result.
    """
    need_root("a network namespace")
    words = [sys.executable, "-m", "bench", "--quick", "--only", "cost"]
    words += ["--competitor", "service-precheck", "--output", str(tmp_path)]
    done = subprocess.run(words, cwd=ROOT, capture_output=True, text=True, env=dict(os.environ))
    assert done.returncode == 0, done.stdout + done.stderr
    data = json.loads((tmp_path / "local.json").read_text())
    rows = {row["key"]: row for row in data["cost"]["rows"]}
    assert {"cpu/name", "cpu/port", "cpu/page"} <= set(rows)
    for row in rows.values():
        assert all(value > 0 for value in row["samples"]["service-precheck"])
        assert not any(goal["met"] for goal in row["goals"])
    assert "not measured" in done.stdout
