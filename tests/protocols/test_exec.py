"""Tests of `exec:` targets with real programs that succeed, fail, crash or hang."""

import os
import resource
import signal
import sys
import threading
import time
from pathlib import Path

import pytest

from harness.attempts import Ask
from harness.errors import reports
from service_precheck import reading
from service_precheck.core.errors import UsageError
from service_precheck.system import cleanup, signals, supervisor, threads
from tests.protocols.commands import alive, command, python, shell, wait_until


@pytest.fixture(autouse=True, params=["gate", "application"])
def _host(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> None:
    """Run each test with a direct child process, and with a supervisor."""
    monkeypatch.setattr(signals, "owns_children", request.param == "gate")


def descriptors() -> int:
    return len(os.listdir("/proc/self/fd"))


def own_children() -> list[str]:
    """Return the process ids of this test's child processes, zombies included."""
    return [
        child
        for task in Path("/proc/self/task").iterdir()
        for child in (task / "children").read_text().split()
    ]


@pytest.mark.slow
def test_exit_status_0_is_ready(ask: Ask) -> None:
    """A command that exits with status 0 is ready.

    The verdict contains the last line of its output.
    """
    assert ask("exec:///bin/true").seen == "/bin/true exited with status 0"
    verdict = ask(shell("echo starting; echo; echo 'accepting connections' >&2; echo"))
    assert verdict.ready
    assert verdict.seen == "/bin/sh exited with status 0: accepting connections"


@pytest.mark.slow
@pytest.mark.parametrize("status", [1, 255])
def test_another_exit_status_is_not_ready(status: int, ask: Ask) -> None:
    """If a command fails, the verdict contains its exit status and the last line of its output.

    A long line is shortened, and control characters are escaped.
    """
    verdict = ask(shell(f"echo one; printf 'no \\033[31mroute'; exit {status}"))
    assert verdict.cause == "not-ready"
    assert verdict.seen == rf"/bin/sh exited with status {status}: no \x1b[31mroute"
    verdict = ask(shell(f"head -c 5000 /dev/zero | tr '\\0' x; exit {status}"))
    assert len(verdict.seen) < 600


@pytest.mark.slow
def test_a_crash_is_reported_with_its_signal(ask: Ask) -> None:
    """If a command crashes, the verdict names the signal.

    This distinguishes a crash from a normal failure.
    """
    verdict = ask(shell("kill -SEGV $$"))
    assert verdict.cause == "not-ready"
    assert verdict.seen == "/bin/sh was killed by signal 11 (Segmentation fault)"


@pytest.mark.slow
def test_arguments_are_passed_on_unchanged(ask: Ask) -> None:
    """The gate passes a command's arguments on unchanged.

    It uses no shell, which would split or expand them.
    """
    words = ["a b", "$HOME", "*", "x;y", "#,)%", "ü", "'\"", "-h"]
    script = "import sys; print(sys.argv[1:])"
    verdict = ask(command(sys.executable, "-c", script, *words))
    assert verdict.ready
    assert verdict.seen.endswith(f": {words}")


@pytest.mark.slow
def test_the_command_inherits_environment_and_working_directory(
    ask: Ask, monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    """A command runs in the gate's environment and working directory, so a script finds its
    settings."""
    monkeypatch.setenv("SOMETHING", "to know")
    monkeypatch.chdir(tmp_path)
    assert ask(shell('echo "$SOMETHING in $PWD"')).seen.endswith(f": to know in {tmp_path}")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "value"),
    [
        ("MYSQL_PWD", "canary-1"),
        ("DATABASE_URL", "postgresql://app:canary-2@db/shop"),
        ("PRECHECK_TARGETS", "db:5432\nhttp://a:canary%2D3@b/#name=x\nredis://:canary-4@c"),
        ("URL", "postgresql://db/shop?password=canary-5&sslmode=require"),
        ("URL", "jdbc:postgresql://db/shop?user=app&password=canary-6"),
        ("URL", "app:canary-7@tcp(db:3306)/shop"),
        ("URL", "jdbc:sqlserver://db;user=app;password=canary-8;encrypt=true"),
        ("URL", "jdbc:oracle:thin:app/canary-9@//db:1521/shop"),
        ("URL", "postgresql://app:canary/canary@db/shop"),
        ("URL", "host=db sslmode=require password=canary-10 user=app"),
    ],
)
def test_secrets_in_the_environment_are_masked(
    name: str, value: str, ask: Ask, monkeypatch: pytest.MonkeyPatch
) -> None:
    """If a command prints a variable that contains passwords, the verdict masks them."""
    monkeypatch.setenv(name, value)
    seen = ask(shell(f'echo "is:" ${name}; exit 1')).seen
    assert "***" in seen
    assert "canary" not in seen


@pytest.mark.slow
@pytest.mark.parametrize(
    "url",
    [
        "postgresql://db/shop?password=%63anary&sslmode=require",
        "jdbc:sqlserver://db;user=app;password=canary;encrypt=true",
        "jdbc:oracle:thin:app/canary@//db:1521/shop",
        "host=db sslmode=require password='canary' user=app",
        "host=db user=app password = canary",
        "host=db sslmode = require password\t= 'canary' user=app",
        "Server=db; Uid=app; Password = canary;",
        "Server=db;Passwd=canary",
        "jdbc:sqlserver://db;user=app;password = canary;encrypt=true",
    ],
)
def test_the_password_of_a_connection_string_is_masked_alone(
    url: str, ask: Ask, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A command may print only the password.

    Variables that merely resemble a login stay readable.
    """
    monkeypatch.setenv("URL", url)
    monkeypatch.setenv("FOLDERS", "/bin:/opt/python@3/bin")
    monkeypatch.setenv("WORD", "canary")
    seen = ask(shell("echo $WORD is wrong for app in shop $FOLDERS")).seen
    assert seen.endswith(": *** is wrong for app in shop /bin:/opt/python@3/bin")


@pytest.mark.slow
@pytest.mark.parametrize(
    "value",
    [
        os.fsdecode(b"canary\xe4\xffcanary"),
        "".join(f"canary-x-{n}-rest-" for n in range(4000)),
        "€" * 26_000 + "x",
    ],
    ids=["not UTF-8", "long", "cut in a character"],
)
def test_unusual_secrets_are_not_shown(
    value: str, ask: Ask, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A secret may be invalid UTF-8, or longer than the part of the output that the gate keeps."""
    monkeypatch.setenv("TOKEN", value)
    seen = ask(shell("echo $TOKEN")).seen
    assert seen.removesuffix(": ***") == "/bin/sh exited with status 0"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "value", "shown"),
    [
        ("DB_PASSWORD", "canary-1", "***"),
        ("DATABASE_URL", "postgresql://app:canary-2@db/shop", "postgresql://app:***@db/shop"),
        ("DB_HOST", "canary-3", "canary-3"),
        ("DSN", "host=db password = canary-4", "host=db password = ***"),
    ],
)
def test_a_secret_variable_in_an_argument_is_masked(
    name: str, value: str, shown: str, ask: Ask, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Kubernetes or the gate may have replaced `$(NAME)`.

    Neither the target's text nor the output shows it.
    """
    monkeypatch.setenv(name, value)
    target = command("/bin/echo", value)
    assert ask(target).seen.endswith(f": {shown}")
    assert str(reading.parse(target)) == command("/bin/echo", shown)


@pytest.mark.slow
def test_the_environment_is_unchanged(ask: Ask, monkeypatch: pytest.MonkeyPatch) -> None:
    """A command gets no further variables, such as the LC_CTYPE that Python sets for itself."""
    for name in tuple(os.environ):
        monkeypatch.delenv(name)
    monkeypatch.setenv("ONLY", "ü")
    assert ask(command("/usr/bin/env", "-0")).seen.endswith(r"status 0: ONLY=ü\x00")


@pytest.mark.slow
def test_standard_input_is_empty(ask: Ask) -> None:
    """The standard input of a command is empty.

    A command that reads it therefore does not wait for input from a terminal.
    """
    assert ask("exec:///bin/cat").seen == "/bin/cat exited with status 0"


@pytest.mark.slow
def test_the_command_inherits_no_descriptors(ask: Ask) -> None:
    """The command does not get the gate's open files, even if they are inheritable."""
    with open(os.devnull) as file:
        os.set_inheritable(file.fileno(), True)
        # The shell itself opens the folder.
        assert ask(shell("cd /proc/self/fd; echo *")).seen.endswith(": 0 1 2 3")


@pytest.mark.slow
def test_the_command_does_not_ignore_sigpipe(ask: Ask) -> None:
    """Python ignores SIGPIPE, but the pipelines of a script rely on it."""
    assert "killed by signal 13" in ask(shell("kill -PIPE $$")).seen


@pytest.mark.slow
def test_a_command_that_hangs_is_killed_at_the_deadline(ask: Ask, tmp_path: Path) -> None:
    """At the deadline, the gate kills the command and its whole process group, even if they ignore
    signals.

    The verdict contains the last line of output.
    """
    pids = tmp_path / "pids"
    script = (
        f"trap '' TERM INT HUP; sleep 1000 & echo $$ $! > {pids}; echo connecting to db; sleep 1000"
    )
    verdict = ask(shell(script), timeout=3)
    assert verdict.cause == "no-reply"
    assert verdict.seen == "/bin/sh was still running after 3 s; its last output: connecting to db"
    for pid in pids.read_text().split():
        wait_until(lambda pid=pid: not alive(int(pid)))  # type: ignore[misc]
    assert not cleanup.registry.commands


@pytest.mark.slow
def test_a_stopped_command_is_killed_too(ask: Ask, tmp_path: Path) -> None:
    """At the deadline, the gate kills the command even if SIGSTOP has stopped it."""
    verdict = ask(shell(f"echo $$ > {tmp_path}/pid; kill -STOP $$"), timeout=3)
    assert verdict.cause == "no-reply"
    assert not alive(int((tmp_path / "pid").read_text()))


@pytest.mark.slow
def test_background_processes_of_a_command_are_killed(ask: Ask, tmp_path: Path) -> None:
    """When a command ends, the gate kills its background processes.

    It does not wait for them, although they keep the output open.
    """
    began = time.monotonic()
    verdict = ask(shell(f"sleep 1000 & echo $! > {tmp_path}/pid; echo done"), timeout=30)
    assert verdict.seen == "/bin/sh exited with status 0: done"
    assert time.monotonic() - began < 15
    wait_until(lambda: not alive(int((tmp_path / "pid").read_text())))


@pytest.mark.slow
def test_a_command_may_close_its_output(ask: Ask) -> None:
    """If a command closes its output, the gate still waits for its exit status.

    This costs almost no CPU time.
    """
    before = time.process_time()
    verdict = ask(shell("exec >&- 2>&-; sleep 1; exit 4"), timeout=30)
    assert verdict.seen == "/bin/sh exited with status 4"
    assert time.process_time() - before < 0.5


@pytest.mark.slow
def test_endless_output_is_harmless(ask: Ask) -> None:
    """Endless output of a command costs the gate little memory and CPU time."""
    peak = resource.getrusage(resource.RUSAGE_SELF).ru_maxrss
    before = time.process_time()
    # On a busy machine, the supervisor can need a second to start.
    verdict = ask("exec:///usr/bin/yes", timeout=3.0)
    assert verdict.cause == "no-reply"
    assert verdict.seen == "/usr/bin/yes was still running after 3 s; its last output: y"
    assert time.process_time() - before < 0.8 * 3
    assert resource.getrusage(resource.RUSAGE_SELF).ru_maxrss - peak < 8 << 10


@pytest.mark.slow
def test_long_output_does_not_block_the_command(ask: Ask) -> None:
    """A command can write more output than a pipe can hold.

    The gate reads all of it, but keeps only the end.
    """
    verdict = ask(shell("head -c 3000000 /dev/zero | tr '\\0' x; echo; echo the end"), timeout=30)
    assert verdict.seen == "/bin/sh exited with status 0: the end"


@pytest.mark.slow
def test_a_program_that_cannot_start_is_local(
    ask: Ask, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """If a program cannot start, the cause is `local`.

    The verdict contains the reason, such as a missing file or a missing interpreter.
    """
    text = tmp_path / "text"
    text.write_text("echo hi\n")
    lost = tmp_path / "lost"
    lost.write_text("#!/no/such/shell\n")
    lost.chmod(0o755)
    for path, problem in (
        (tmp_path / "none", "the program {} does not exist"),
        (text, "cannot run {}: Permission denied"),
        (lost, "the interpreter in the first line of {} does not exist"),
        (tmp_path, "cannot run {}: Permission denied"),
    ):
        verdict = ask(f"exec://{path}")
        assert (verdict.cause, verdict.seen) == ("local", problem.format(path))
    text.chmod(0o755)
    verdict = ask(f"exec://{text}")
    assert (verdict.cause, verdict.seen) == ("local", f"{text} is not a program")
    monkeypatch.setenv("TOO_MUCH", "x" * (1 << 18))
    assert "Argument list too long" in ask("exec:///bin/true").seen


@pytest.mark.slow
def test_no_file_descriptor_left_is_local(ask: Ask) -> None:
    """If no file descriptor is left, the command does not start, and the gate leaves no descriptor
    open."""
    limits = resource.getrlimit(resource.RLIMIT_NOFILE)
    before = descriptors()
    ask("exec:///bin/true")
    # Use all free descriptors up to the highest one, then set the limit to that number.
    highest = max(int(entry.name) for entry in Path("/proc/self/fd").iterdir())
    filled: list[int] = []
    while not filled or filled[-1] <= highest:
        filled.append(os.open("/dev/null", os.O_RDONLY))
    resource.setrlimit(resource.RLIMIT_NOFILE, (filled[-1] + 1, limits[1]))
    try:
        verdict = ask("exec:///bin/true")
    finally:
        resource.setrlimit(resource.RLIMIT_NOFILE, limits)
        for descriptor in filled:
            os.close(descriptor)
    assert verdict.cause == "local"
    assert "Too many open files" in verdict.seen
    assert descriptors() <= before


@pytest.mark.slow
def test_running_commands_are_killed_when_the_gate_exits(
    ask: Ask, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """When the gate exits, it kills the running commands.

    From then on, it starts no new commands, because nothing would kill them.
    """
    monkeypatch.setattr(cleanup.registry, "exiting", False)
    verdicts = []
    probing = threading.Thread(
        target=lambda: verdicts.append(ask(shell(f"echo $$ > {tmp_path}/pid; sleep 1000"), 60))
    )
    probing.start()
    wait_until(lambda: (tmp_path / "pid").exists() and bool((tmp_path / "pid").read_text()))
    cleanup.before_exit()
    probing.join(30)
    assert verdicts[0].seen == "/bin/sh was killed by signal 9 (Killed)"
    assert not cleanup.registry.commands
    assert (
        ask(shell(f"touch {tmp_path}/late")).seen == "/bin/sh was not started: the gate is exiting"
    )
    assert not (tmp_path / "late").exists()


@pytest.mark.slow
def test_an_unknown_exit_status_is_local(ask: Ask, monkeypatch: pytest.MonkeyPatch) -> None:
    """If an application ignores SIGCHLD, the kernel discards exit statuses.

    Only a supervisor can get them.

    A frozen application cannot start one. Then the cause is `local`.
    """
    monkeypatch.setattr(signals, "owns_children", False)
    before = signal.signal(signal.SIGCHLD, signal.SIG_IGN)
    try:
        assert ask(shell("exit 3")).seen == "/bin/sh exited with status 3"
        monkeypatch.setattr(sys, "frozen", True, raising=False)
        verdict = ask("exec:///bin/true")
    finally:
        signal.signal(signal.SIGCHLD, before)
    assert verdict.cause == "local"
    assert verdict.seen == "the exit status of /bin/true is unknown"
    assert "SIGCHLD" in verdict.hint


@pytest.mark.slow
def test_reaping_orphans_leaves_commands_alone(ask: Ask) -> None:
    """As PID 1, the gate reaps orphaned processes.

    It never reaps the commands of its own probes, not even while they start.
    """
    child = os.posix_spawn("/bin/true", ["true"], {})
    os.waitid(os.P_PID, child, os.WEXITED | os.WNOWAIT)
    with cleanup.registry.lock:
        threads.call(cleanup.reap_orphans, "test")
        cleanup.registry.commands[child] = lambda: None
    cleanup.reap_orphans()
    del cleanup.registry.commands[child]
    assert os.waitid(os.P_PID, child, os.WEXITED | os.WNOWAIT | os.WNOHANG) is not None
    cleanup.reap_orphans()
    with pytest.raises(ChildProcessError):
        os.waitpid(child, 0)


@pytest.mark.slow
def test_commands_leave_nothing_behind(ask: Ask) -> None:
    """However a command ends, it leaves no open descriptor and no zombie.

    The gate also forgets the command's process id.
    """
    ask("exec:///bin/true")
    before = descriptors(), own_children()
    for text in ("exec:///bin/true", "exec:///bin/false", "exec:///none", shell("kill -9 $$")):
        ask(text)
    ask(command("/bin/sleep", "100"), timeout=0.1)
    assert (descriptors(), own_children()) == before
    assert not cleanup.registry.commands


@pytest.mark.parametrize(
    ("text", "error"),
    [
        ("exec://bin/true", "not absolute"),
        ("exec:///bin/true#arg=", "empty"),
        ("exec:///bin/true#args=x", "no option #args"),
        ("exec:///bin/true#arg=a%00b", "NUL"),
    ],
)
def test_invalid_options_are_errors(text: str, error: str) -> None:
    """The gate reports invalid options before it starts the command."""
    with pytest.raises(UsageError) as caught:
        reading.parse(text)
    assert reports(caught.value, error)


@pytest.mark.slow
def test_a_supervisor_that_hangs_is_killed(
    ask: Ask, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The timeout also applies to the start of the supervisor, whose interpreter may hang."""
    monkeypatch.setattr(signals, "owns_children", False)
    script = tmp_path / "supervisor.py"
    script.write_text("import time; time.sleep(60)")
    monkeypatch.setattr(supervisor, "__file__", str(script))
    before = own_children()
    verdict = ask("exec:///bin/true", timeout=0.1)
    assert verdict.cause == "local"
    assert verdict.seen == "cannot run /bin/true: its supervisor process did not start in time"
    assert own_children() == before


@pytest.mark.slow
def test_the_command_inherits_no_blocked_signals(ask: Ask, monkeypatch: pytest.MonkeyPatch) -> None:
    """An application's signal mask does not reach the command, where it would break `timeout`."""
    monkeypatch.setattr(signals, "owns_children", False)
    before = signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGUSR1, signal.SIGTERM})
    try:
        verdict = ask(python("from signal import *; assert not pthread_sigmask(SIG_BLOCK, ())"))
    finally:
        signal.pthread_sigmask(signal.SIG_SETMASK, before)
    assert verdict.ready
