"""The benchmark measures correctly."""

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

from bench.competitors import DEFAULT_GATE, STRICT_GATE, USUAL, WAIT4X, Programs
from bench.launch import PYTHON, Failed, Launcher
from bench.server_states import http_states
from bench.verdicts import PORT_CHECK, Group, exit_status, judged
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


def test_peak_is_the_programs_own() -> None:
    """A program's peak memory includes all memory that it used, but none of the benchmark's own
    memory."""
    ballast = bytearray(64 * MIB)
    with Launcher() as launcher:
        large = launcher.run(python(f"x = bytearray({48 * MIB})"))
        small = launcher.run(python("pass"))
    assert ballast.count(0) == 64 * MIB
    assert 48 * MIB < large.peak < 80 * MIB
    assert small.peak < 32 * MIB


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
    with Launcher() as launcher:
        launcher.run([f"{root}/.{cat}", "/etc/hosts", "/proc/self/comm", str(note)])
        assert launcher.tail() == f"{Path('/etc/hosts').read_text()}cat\na temporary file"[-500:]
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


def false_wait4x(folder: Path, line: str) -> str:
    """Return a program that always prints this line and succeeds."""
    program = folder / "wait4x"
    program.write_text(f"#!/bin/sh\necho '{line}'\n")
    program.chmod(0o755)
    return str(program)


def test_only_the_full_build_of_wait4x_competes(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A build without a checker would get wrong verdicts that are not its fault."""
    for program in (false_wait4x(tmp_path, "  redis  Check Redis (disabled)"), "/no/such/program"):
        monkeypatch.setenv("WAIT4X", program)
        with pytest.raises(Failed, match=f"{program} is not the full build of wait4x"):
            _ = Programs(tmp_path).wait4x


def test_only_a_recent_wait4x_competes(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """An old release would get wrong verdicts that its authors have corrected since."""
    monkeypatch.setenv("WAIT4X", false_wait4x(tmp_path, "Version: v3.6.0"))
    with pytest.raises(Failed, match=r"is wait4x v3\.6\.0; get the newest one"):
        _ = Programs(tmp_path).wait4x
    program = false_wait4x(tmp_path, "Version: v3.10.0")
    assert Programs(tmp_path).wait4x == program


def test_the_client_must_confirm_each_state() -> None:
    """If a server is not in the intended state, the measure fails."""
    with Launcher() as launcher:
        for state in http_states():
            opposite = replace(state, is_usable=not state.is_usable)
            with pytest.raises(Failed, match="the client ended"):
                judged(Group.NGINX, opposite, {}, launcher)


def test_a_program_that_still_waits_has_no_exit_status() -> None:
    """The default has no timeout, so the benchmark stops it."""
    with Launcher() as launcher:
        assert exit_status(launcher, ["sleep", "1000"], "", 0.1) is None
        assert exit_status(launcher, ["sh", "-c", 'exit "$SERVER_URL"'], "2", 30) == 2


@pytest.mark.timeout(300)
def test_quick_run_writes_results(tmp_path: Path) -> None:
    """A quick run counts the wrong verdicts about nginx, and stores them in the given folder."""
    need_root("the gate's image")
    words = [sys.executable, "-m", "bench", "--quick", "--only=verdicts", f"--output={tmp_path}"]
    env = {**os.environ, "WAIT4X": false_wait4x(tmp_path, "Version: v9")}
    done = subprocess.run(words, cwd=ROOT, capture_output=True, text=True, env=env)
    assert done.returncode == 0, done.stdout + done.stderr
    section = json.loads((tmp_path / "local.json").read_text())["verdicts"]
    assert section["versions"] == {WAIT4X: "v9"}
    totals = section["rows"][-1]["samples"]
    assert [totals[name] for name in (STRICT_GATE, WAIT4X, USUAL, PORT_CHECK)] == [
        [0],
        [2],
        [1],
        [2],
    ]
    assert DEFAULT_GATE not in totals
