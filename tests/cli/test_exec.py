"""With `-- COMMAND`, the gate replaces itself with the command and leaves nothing of its own
behind.

Each test compares the command's environment after the gate with its environment without the gate.
"""

import os
import signal
import sys
import time
from pathlib import Path

import pytest

from harness.limits import PID1
from harness.process import CLI, GATE, PIP, Gate, run
from harness.sockets import Server, hang
from harness.tls import TLS, Authority

pytestmark = pytest.mark.slow

# Start the gate directly, as in the image, without a wrapper program.
START = [sys.executable, "-IS", "-c", GATE[-1]]
FIELDS = (
    *("Umask", "Uid", "Gid", "Groups", "Threads", "SigPnd", "ShdPnd", "SigBlk", "SigIgn", "SigCgt"),
    *("CapInh", "CapPrm", "CapEff", "CapBnd", "CapAmb", "NoNewPrivs", "Seccomp"),
)


def both(
    *command: str, start: list[str] = GATE, env: dict[str, str] | None = None
) -> tuple[str, str]:
    """Run a command without the gate, then run it after the gate. Return both outputs."""
    alone = run(command=command, env=env)
    gated = run("-q", "localhost", "--", *command, command=start, env=env)
    assert (alone.status, gated.status) == (0, 0), gated.stderr
    return alone.stdout, gated.stdout


def fields(text: str) -> dict[str, str]:
    lines = (line.partition(":") for line in text.splitlines())
    return {name: value.strip() for name, _, value in lines if name in FIELDS}


@pytest.mark.parametrize("start", [START, PIP], ids=["lean", "pip"])
def test_signals_threads_and_permissions_are_unchanged(start: list[str]) -> None:
    """The command has one thread and default signal handling.

    Its umask, ids and capabilities are the same as without the gate.
    """
    alone, gated = both("cat", "/proc/self/status", start=start)
    assert fields(gated) == fields(alone)
    assert fields(gated)["Threads"] == "1"
    assert len(fields(gated)) == len(FIELDS)


@pytest.mark.parametrize("start", [START, PIP], ids=["lean", "pip"])
def test_the_environment_is_unchanged(start: list[str]) -> None:
    """The command gets all variables unchanged, even empty ones and invalid UTF-8. Python does not
    add LC_CTYPE."""
    env = {"LANG": "C", "EMPTY": "", "ODD": os.fsdecode(b"\xff\xfe=x"), "PRECHECK_QUIET": "true"}
    alone, gated = both("cat", "/proc/self/environ", env=env, start=start)
    assert gated == alone
    assert "LC_CTYPE" not in gated
    assert "EMPTY=\0" in gated


@pytest.mark.parametrize("start", [START, PIP], ids=["lean", "pip"])
@pytest.mark.parametrize("locale", [{}, {"LC_CTYPE": "C"}, {"LC_CTYPE": "C.UTF-8"}])
def test_a_check_gets_the_same_environment(
    start: list[str], locale: dict[str, str], tmp_path: Path
) -> None:
    """The program of an `exec:` target gets the same variables as the command after `--`."""
    env = {"LANG": "C", "ODD": os.fsdecode(b"\xff\xfe=x"), **locale}
    copy = tmp_path / "environ"
    check = f"exec:///bin/cp#arg=/proc/self/environ#arg={copy}"
    done = run("-q", check, "--", "cmp", "/proc/self/environ", str(copy), command=start, env=env)
    assert done.status == 0, done.stdout + done.stderr
    found = [pair for pair in copy.read_bytes().split(b"\0") if pair.startswith(b"LC_CTYPE=")]
    assert found == [f"{name}={value}".encode() for name, value in locale.items()]


@pytest.mark.parametrize(
    "file", ["limits", "oom_score_adj", "personality", "timerslack_ns", "coredump_filter", "cgroup"]
)
def test_other_properties_are_unchanged(file: str) -> None:
    """With and without the gate, the command has the same resource limits, OOM score and so on."""
    alone, gated = both("cat", f"/proc/self/{file}")
    assert gated == alone


def test_the_gate_closes_its_descriptors() -> None:
    """The command inherits no socket, file or pipe of the gate."""
    with Server(hang) as server, Server(hang, opened=False) as other:
        targets = [
            (
                f"any(127.0.0.1:{server.port}, http://127.0.0.1:{server.port}/, "
                f"127.0.0.1:{other.port})"
            ),
            "any(localhost, exec:///bin/sleep#arg=9)",
        ]
        done = run("-q", *targets, "--", "ls", "/proc/self/fd")
    assert done.stdout == run(command=["ls", "/proc/self/fd"]).stdout


def test_inherited_descriptors_stay_open(tmp_path: Path) -> None:
    """The command inherits the descriptors that the gate got from its parent, such as a lock or a
    socket."""
    script = f'exec 7>{tmp_path}/lock; exec "$@"'
    done = run(command=["sh", "-c", script, "sh", *GATE, "localhost", "--", "ls", "/proc/self/fd"])
    assert "7" in done.stdout.split()


def test_the_working_directory_and_umask_are_unchanged(tmp_path: Path) -> None:
    """The command starts in the gate's working directory, with the same umask."""
    script = 'umask 027; exec "$@"'
    words = [*GATE, "localhost", "--", "sh", "-c", "pwd; umask"]
    done = run(command=["sh", "-c", script, "sh", *words], cwd=tmp_path)
    assert done.stdout.split() == [str(tmp_path), "0027"]


def test_the_process_id_is_unchanged(tmp_path: Path) -> None:
    """The command has the gate's process id, so a supervisor still watches the right process."""
    with Gate("localhost", "--", "sleep", "1000") as gate:
        end = time.monotonic() + 30
        while gate.status_line("Name") != "sleep":
            assert time.monotonic() < end
            time.sleep(0.001)
        assert gate.threads() == ["sleep"]
        # While the command starts, it has its libraries open for a moment.
        while set(gate.fds()) != {0, 1, 2}:
            assert time.monotonic() < end, gate.fds()
            time.sleep(0.001)


def test_standard_output_belongs_to_the_command() -> None:
    """The gate writes only to standard error, so standard output contains only the command's
    text."""
    done = run("localhost", "--", "echo", "mine")
    assert done.stdout == "mine\n"
    assert "127.0.0.1" in done.stderr


def test_ignored_signals_stay_ignored() -> None:
    """The command ignores the signals that the gate's parent ignores.

    So `nohup service-precheck ... -- COMMAND` works.
    """
    script = 'trap "" HUP INT QUIT; exec "$@"'
    command = ["cat", "/proc/self/status"]
    alone = run(command=["sh", "-c", script, "sh", *command])
    gated = run(command=["sh", "-c", script, "sh", *GATE, "localhost", "--", *command])
    assert fields(gated.stdout)["SigIgn"] == fields(alone.stdout)["SigIgn"]
    mask = int(fields(gated.stdout)["SigIgn"], 16)
    assert all(
        mask >> (number - 1) & 1 for number in (signal.SIGHUP, signal.SIGINT, signal.SIGQUIT)
    )


def test_parent_ignores_sigchld() -> None:
    """The gate and the CLI still get the exit status of a program.

    The command ignores SIGCHLD again.
    """
    ignoring = ["env", "--ignore-signal=CHLD"]
    words = ["--timeout=5s", "exec:///bin/true", "--", "cat", "/proc/self/status"]
    gated = run(command=[*ignoring, *GATE, *words])
    assert gated.status == 0
    assert int(fields(gated.stdout)["SigIgn"], 16) >> (signal.SIGCHLD - 1) & 1
    assert run(command=[*ignoring, *CLI, "check", "exec:///bin/true"]).status == 0


@pytest.mark.system
@pytest.mark.parametrize("inside", [[], [PID1]], ids=["child", "process 1"])
def test_no_child_process_is_left(inside: list[object], tmp_path: Path) -> None:
    """If an `exec` target's program is still running when the gate opens, the gate kills and reaps
    it."""
    mark = tmp_path / "runs"
    child = f"exec:///bin/sh#arg=-c#arg=echo > {mark}; sleep 1000 & sleep 1000"
    script = 'read children < /proc/$$/task/$$/children; echo "[$children]"'
    target = f"any({child}, file://{mark})"
    done = run("-q", target, "--", "sh", "-c", script, inside=inside)
    assert (done.status, done.stdout) == (0, "[]\n")


def test_the_command_is_looked_up_in_path(tmp_path: Path) -> None:
    """The gate searches PATH like a shell.

    If a file is not executable, the gate uses the next one with this name.
    """
    first, second = tmp_path / "first", tmp_path / "second"
    for folder, mode in ((first, 0o644), (second, 0o755)):
        folder.mkdir()
        (folder / "tool").write_text("#!/bin/sh\necho found\n")
        (folder / "tool").chmod(mode)
    env = {"PATH": f"/nonexistent:{first}:{second}:{os.environ['PATH']}"}
    assert run("localhost", "--", "tool", env=env).stdout == "found\n"
    env = {"PATH": f"/nonexistent:{first}"}
    assert run("localhost", "--", "tool", env=env, command=START).status == 126


def test_without_path() -> None:
    """Without PATH, the gate searches the same default folders as execvp(3)."""
    done = run(command=["env", "-u", "PATH", *START, "localhost", "--", "echo", "here"])
    assert (done.status, done.stdout) == (0, "here\n")


def test_after_tls(authority: Authority) -> None:
    """Even if the gate has used TLS, the command has normal signal handling and permissions."""
    with Server(hang, tls=TLS(authority.issue())) as server:
        target = f"tls://localhost:{server.port}#ca={authority.file}"
        done = run("-q", target, "--", "cat", "/proc/self/status")
    assert done.status == 0, done.stderr
    assert fields(done.stdout) == fields(run(command=["cat", "/proc/self/status"]).stdout)


def test_a_shell_command_in_one_argument() -> None:
    """The gate starts no shell, so the message shows how to start one."""
    done = run("-q", "localhost", "--", "echo secret99 && echo b")
    assert done.status == 127
    assert "-- sh -c 'COMMAND'" in done.stderr
    assert "secret99" not in done.stderr


def test_an_assignment_before_the_command() -> None:
    """Only a shell understands `NAME=VALUE COMMAND`. The message shows the name, but not the
    value."""
    done = run("-q", "localhost", "--", "FOO=secret99", "env")
    assert done.status == 127
    assert done.stderr == (
        "service-precheck: FOO=***: No such file or directory; "
        "to set a variable, write -- env FOO=VALUE COMMAND\n"
    )
