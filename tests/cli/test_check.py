"""`precheck check`: the results as text and as JSON, and the exit status."""

import json
import os
import signal
import subprocess
import time
from pathlib import Path

import pytest

from harness.fixtures import Enter
from harness.names import ScriptedDNS
from harness.process import CLI, Finished, Gate, call, run
from harness.sockets import Server, close, hang, say
from service_precheck.targets.spelling import quoted

# A server that speaks first is ready at once, so that no real time has to pass.
GREET = say(b"hello\n")


def check(*arguments: str, env: dict[str, str] | None = None) -> Finished:
    return call("check", *arguments, env=env)


def test_all_ready_is_exit_0(enter: Enter) -> None:
    """Each line says what was proven about a target. The last line counts the ready targets."""
    first, two = enter(Server(GREET)), enter(Server(GREET))
    done = check(first.address, f"{two.address}#name=second")
    assert done.status == 0, done.stderr
    lines = done.stdout.splitlines()
    assert lines[0].startswith(f"ready      {first.address}")
    assert lines[0].endswith(f"{first.address} accepts connections")
    assert lines[1].startswith("ready      second ")
    assert lines[2:] == ["2 of 2 ready"]
    assert done.stderr == ""


def test_one_that_is_not_ready_is_exit_1(enter: Enter) -> None:
    """If a target is not ready, its line ends with the cause, and a hint follows on the next line.

    The other targets are listed too.
    """
    good = enter(Server(GREET))
    closing = enter(Server(close))
    shut = enter(Server(hang, opened=False))
    done = check(shut.address, f"{closing.address}#settle=5s", good.address)
    assert done.status == 1
    lines = done.stdout.splitlines()
    assert lines[0].startswith("not ready ")
    assert lines[0].endswith("[refused]")
    assert lines[1].endswith("[closed-early]")
    assert lines[2].lstrip().startswith("hint: ")
    assert lines[3].startswith("ready ")
    assert lines[4] == "1 of 3 ready"


def test_optional_target_does_not_change_the_exit_status(enter: Enter) -> None:
    """An optional target that is not ready has a line with the reason, but the exit status is 0."""
    good = enter(Server(GREET))
    shut = enter(Server(hang, opened=False))
    done = check(good.address, f"{shut.address}#optional")
    assert done.status == 0
    _, cache, last = done.stdout.splitlines()
    assert cache.startswith(f"optional   {shut.address} ")
    assert cache.endswith("refused the connection [refused]")
    assert last == "1 of 2 ready; the rest is optional"
    assert check(f"{good.address}#optional", shut.address).stdout.endswith("1 of 2 ready\n")


def test_members_are_listed_below_their_group(enter: Enter) -> None:
    """The line of a group counts its ready members.

    Each member has a line below, with its own reason.
    """
    good = enter(Server(GREET))
    shut = enter(Server(hang, opened=False))
    done = check(f"all({good.address}, not({good.address}), {shut.address})#name=world")
    assert done.status == 1
    marks = [line[:15].rstrip() for line in done.stdout.splitlines()]
    assert marks[0] == "not ready  worl"
    assert [mark.split("  ")[0] for mark in marks[1:5]] == [
        "ready",
        "not ready",
        "ready",
        "not ready",
    ]
    assert "1 of 3 ready" in done.stdout
    assert "is still there" in done.stdout
    assert done.stdout.splitlines()[-1] == "0 of 1 ready"


def test_each_target_is_probed_once(names: ScriptedDNS) -> None:
    """`precheck check` makes one attempt on each target, even with `#successes=5`."""
    names.add("db.example.", "A", "192.0.2.1")
    done = check(f"dns://db.example#type=A#successes=5#server={names.host}:{names.port}")
    assert done.status == 0, done.stdout
    assert len(names.queries) == 1


def test_json_is_one_object(enter: Enter) -> None:
    """With `--output json`, the output is one object that lists each dependency with its members.

    The documentation describes all its fields.
    """
    good = enter(Server(GREET))
    shut = enter(Server(hang, opened=False))
    done = check("--output", "json", f"any({good.address}, {shut.address})", shut.address)
    assert done.status == 1
    document = json.loads(done.stdout)
    assert document["v"] == 1
    assert document["ready"] is False
    assert document["waited"] >= 0
    group, single = document["dependencies"]
    assert group["ready"] is True
    assert group["cause"] is None
    assert [member["cause"] for member in group["members"]] == [None, "refused"]
    assert single["name"] == single["target"] == shut.address
    assert single["seen"] == f"{shut.address} refused the connection"
    assert single["hint"] is None
    page = (Path(__file__).parents[2] / "docs/reference/commands.md").read_text()
    (row,) = [line for line in page.splitlines() if line.startswith("| `check` |")]
    for field in (document.keys() | single.keys()) - {"v"}:
        assert f"`{field}`" in row


def test_targets_come_from_everywhere(enter: Enter, tmp_path: Path) -> None:
    """Targets come from arguments, files and the variable PRECHECK_TARGETS together.

    `precheck check` ignores the gate's other variables.
    """
    servers = [enter(Server(GREET)) for _ in range(3)]
    file = tmp_path / "targets"
    file.write_text(f"# needed\n{servers[1].address}\n")
    variables = {"PRECHECK_TARGETS": servers[2].address, "PRECHECK_OUTPUT": "live"}
    done = check(servers[0].address, "--from", str(file), env=variables)
    assert done.status == 0, done.stderr
    assert [server.address in done.stdout for server in servers] == [True] * 3


def test_a_variable_names_the_file_with_targets(enter: Enter, tmp_path: Path) -> None:
    """Like the gate, `precheck check` reads PRECHECK_FROM. Otherwise it is ready while the gate
    waits."""
    file = tmp_path / "targets"
    file.write_text(f"file://{tmp_path}/missing\n")
    done = check(enter(Server(GREET)).address, env={"PRECHECK_FROM": str(file)})
    assert done.status == 1, done.stderr
    assert "1 of 2 " in done.stdout


@pytest.mark.parametrize(
    ("arguments", "said"),
    [
        ((), "auto found no database"),
        (("db:0",), "the port is not valid"),
        (("--timeout", "1s", "db:1"), "unknown option"),
        (("db:1", "--", "true"), "use precheck [TARGET...] -- COMMAND"),
        (("--output", "live", "db:1"), "use text or json"),
    ],
)
def test_errors_are_exit_2(arguments: tuple[str, ...], said: str) -> None:
    """If there is an error, `precheck check` probes no target.

    The message goes to standard error.
    """
    done = check(*arguments)
    assert done.status == 2
    assert done.stdout == ""
    assert "precheck check: " in done.stderr
    assert done.stderr.startswith("precheck check: ")
    assert said in done.stderr


def test_secrets_are_masked(enter: Enter) -> None:
    """Neither the text nor the JSON contains the password of a target."""
    shut = enter(Server(hang, opened=False))
    target = f"http://user:hunter22@{shut.address}/?key=hunter33"
    for output in ("text", "json"):
        done = check("--output", output, target)
        assert done.status == 1
        assert "hunter" not in done.stdout + done.stderr
        assert "***" in done.stdout


@pytest.mark.slow
def test_closed_output_is_no_crash(enter: Enter) -> None:
    """If nobody reads the output any more, `precheck check` writes no traceback."""
    server = enter(Server(GREET))
    words = " ".join(f"'{word}'" for word in [*CLI, "check", server.address])
    done = subprocess.run(
        ["bash", "-c", f"{words} | true"], capture_output=True, text=True, timeout=50
    )
    assert "Traceback" not in done.stderr


def test_help_names_its_options() -> None:
    """`--help` lists the options and the exit statuses."""
    done = check("--help")
    assert done.status == 0
    for word in ("TARGET...", "--output text|json", "--from PATH", "exit status is 0"):
        assert word in done.stdout


@pytest.mark.slow
@pytest.mark.parametrize(("number", "status"), [(signal.SIGTERM, 143), (signal.SIGINT, 130)])
def test_a_signal_ends_the_commands_of_targets(tmp_path: Path, number: int, status: int) -> None:
    """When a signal ends `precheck check`, the program of an `exec://` target ends too."""
    script = quoted(f"echo $$ > {tmp_path}/new; mv {tmp_path}/new {tmp_path}/pid; sleep 1000")
    target = f"exec:///bin/sh#arg=-c#arg={script}#attempt-timeout=1h"
    with Gate("check", target, command=CLI) as gate:
        until = time.monotonic() + 20
        while not (tmp_path / "pid").exists():
            assert time.monotonic() < until
            time.sleep(0.01)
        gate.signal(number)
        assert gate.wait(20).status == status
    group = int((tmp_path / "pid").read_text())
    while True:
        try:
            os.killpg(group, 0)
        except ProcessLookupError:
            return
        assert time.monotonic() < until
        time.sleep(0.01)


@pytest.mark.slow
@pytest.mark.parametrize("target", ["localhost:1", "postgresql://app@localhost:1/orders"])
def test_a_narrow_terminal(target: str) -> None:
    """The lines fit, and have the same words as in a pipe."""
    shown = run("check", target, command=CLI, tty=(60, 24)).stdout
    assert max(map(len, shown.splitlines())) <= 60
    assert shown.split() == run("check", target, command=CLI).stdout.split()


@pytest.mark.slow
def test_notes_on_a_terminal(tmp_path: Path) -> None:
    """Notes wrap like errors. In a log, each stays on one line."""
    (tmp_path / ".env").write_text("DB_HOST=127.0.0.1\nDB_PORT=1\nLONG_SETTING=${MISSING}\n")
    arguments = ("check", "--env-file", str(tmp_path / ".env"), "postgres://127.0.0.1:1?colour=red")
    piped = run(*arguments, command=CLI)
    notes = piped.stderr.splitlines()
    assert len(notes) == 2
    assert all(": note: " in line and len(line) > 80 for line in notes)
    shown = run(*arguments, command=CLI, tty=(80, 24)).stdout
    assert max(map(len, shown.splitlines())) <= 80
    assert shown.split() == (piped.stderr + piped.stdout).split()
