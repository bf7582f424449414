"""Tests for the gate's command line: exit statuses, options, environment variables, and all ways to
list targets."""

import os
import re
import shlex
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

from harness.command_line import understand
from harness.fixtures import Enter
from harness.process import CLI, PATIENT_GATE, SOURCE, Finished, Gate, run
from harness.sockets import Server, hang, say
from service_precheck.arguments import GATE_OPTIONS, variable
from service_precheck.core.errors import UsageError
from service_precheck.core.project import VERSION
from service_precheck.targets.advice.foreign_syntax import _FOREIGN_OPTIONS
from service_precheck.targets.option import AnyOption
from service_precheck.targets.values import FLAG

READY = "localhost"


@pytest.fixture
def closed() -> Iterator[str]:
    """Return a port that refuses connections."""
    with Server(hang, opened=False) as server:
        yield f"127.0.0.1:{server.port}"


def error_for(*arguments: str) -> str:
    """Return the errors in a command line, without starting a process."""
    with pytest.raises(UsageError) as error:
        understand(list(arguments), {})
    return str(error.value)


@pytest.mark.parametrize(
    "line",
    [
        "--password hunter2_!",
        "--password=hunter2",
        "--password --hunter2",
        "-phunter2",
        "-thunter2",
        "-t9hunter2",
        "-token hunter2_!",
        "-token=hunter2",
        "-H 'Authorization: hunter2'",
        "-u app:hunter2",
        "-t mysql://app:hunter2@db",
        "-vphunter2",
        "-vp hunter2_!",
        "-v=hunter2",
        "'--password hunter2'",
        "--timeout mysql://app:hunter2@db",
        "--quiet=mysql://app:hunter2@db",
        "--from mysql://app:hunter2@db",
        "--timeout -phunter2",
    ],
)
def test_wrong_options_reveal_no_secret(line: str) -> None:
    """The messages of argparse repeat the input, so the gate never shows them."""
    assert "hunter2" not in error_for("db:1", *shlex.split(line))


@pytest.mark.slow
def test_an_open_gate_exits_with_0() -> None:
    """When the gate opens, standard error says what the gate has proven.

    Standard output stays empty.
    """
    done = run(READY)
    assert done.status == 0
    assert "127.0.0.1" in done.stderr
    assert done.stdout == ""


@pytest.mark.slow
def test_a_note_about_a_command_without_dashes(tmp_path: Path) -> None:
    """If a name does not resolve and is a program, one note suggests `--`."""
    for name in ("run.invalid", "test.invalid"):
        (tmp_path / name).touch(0o755)

    def log(*words: str) -> str:
        return run(
            "--timeout=500ms", *words, command=PATIENT_GATE, env={"PATH": str(tmp_path)}
        ).stderr

    text = log(READY, "run.invalid", "test.invalid")
    assert "note: run.invalid: this is also a program" in text
    assert text.count("put -- before it") == 1
    assert "put --" in log("run.invalid", "other.invalid")
    assert "put --" not in log(READY, "run.invalid", "--", "true")


@pytest.mark.slow
def test_a_timeout_exits_with_124(closed: str) -> None:
    """When the timeout passes, the exit status is 124.

    The output names the dependency that is not ready, and the cause.
    """
    done = run(closed, "--timeout", "2s")
    assert done.status == 124
    assert closed in done.stderr
    assert "[refused]" in done.stderr


@pytest.mark.slow
@pytest.mark.parametrize("limit", ["--timeout=1s", "#timeout=1s"])
def test_a_timeout_during_the_first_attempt(limit: str) -> None:
    """The output says how far the first attempt got before the timeout."""
    with Server(hang) as server:
        target = f"http://{server.address}/"
        words = (target, limit) if limit.startswith("--") else (target + limit,)
        done = run(*words, command=PATIENT_GATE)
    assert done.status == 124
    seen = (
        f"{re.escape(server.address)} accepted the connection, then sent nothing for (1|0[.][0-9]) "
        "s"
    )
    assert re.search(seen, done.stderr), done.stderr
    assert "[no-reply]" in done.stderr


@pytest.mark.slow
def test_all_errors_are_reported_together() -> None:
    """The output lists all errors, and shows where each of them is.

    The gate probes no target, and exits with status 2.
    """
    done = run(
        "--timeot=5s",
        "--interval",
        "soon",
        "htp://web",
        "db:99999",
        "$(DB_HOST)",
        "a#succeses=3",
        "--from",
        "/nonexistent/list",
        "--output=xml",
    )
    assert done.status == 2
    for text in (
        *("--timeot", "did you mean --timeout?", "argument 1", "'soon'", "--interval"),
        *("write http://", "argument 4", "the port is not valid", "argument 5"),
        *("DB_HOST is not set", "did you mean #successes=N?"),
        *("/nonexistent/list", "No such file", "use plain, json, live or auto"),
    ):
        assert text in done.stderr, text
    assert "8 errors" in done.stderr
    assert done.stdout == ""


@pytest.mark.slow
@pytest.mark.parametrize(
    "arguments", [("--",), ("--timeout",), ("--timeout=0", READY), ("-x", READY)]
)
def test_errors_on_the_command_line(arguments: tuple[str, ...]) -> None:
    """The exit status is 2 if a command or a value is missing, if the timeout is zero, or if an
    option does not exist."""
    assert run(*arguments).status == 2


@pytest.mark.parametrize(
    ("arguments", "right"),
    [
        (("--wait", "30", READY), "write --timeout DURATION"),
        (("http://a", "--status", "204"), "write 'URL#status=200'"),
        (("http://a", "-H", "Host: b"), "write 'URL#header=NAME: VALUE'"),
        (("-k", "https://a"), "write 'URL#insecure'"),
        (("--json", "db:1"), "write --output json, or 'URL#json="),
        (("--reverse", "db:1"), "write 'not(TARGET)'"),
        (("--any", "a:1", "b:1"), "write 'any(TARGET, TARGET)'"),
        (("--once", "db:1"), "write precheck check TARGET"),
        (("postgres://db", "--query", "select 1"), "#query=SELECT 1'"),
        (("--log-format", "json", "db:1"), "write --output plain|json"),
        (("exec", "true"), "write exec:///PATH#arg="),
        (("exec", "./check.sh --fast"), "write exec:///PATH#arg="),
        (("exec", "pg_isready", "-h", "db"), "write postgresql://db"),
        (("http", "http://a", "--expect-header", "A=b"), "http://a#expect-header=A:b"),
        (("http", "http://a", "--expect-body-regex", "o.k"), "http://a#matches=o.k"),
        (("nc -zu statsd 8125",), "the gate cannot check a UDP port"),
        (("nc", "-z", "-u", "statsd", "8125"), "the gate cannot check a UDP port"),
        (
            ("nc -zu statsd 8125 && nc -z db 1",),
            "write db:1 (this suggestion leaves out a UDP port",
        ),
        (("--timeout 30", "db:1"), "did you mean --timeout?"),
        (("db:1", "gunicorn", "-k", "gevent"), "put -- before the command"),
        (("wait-for-it.sh", "db:1", "-t", "30"), "db:1#timeout=30s"),
        (("-timeout", "30s", "-wait", "tcp://db:1"), "db:1#timeout=30s"),
        ((READY, "--strict", "--", "true"), "the gate is always strict"),
        (("--host=db", "--port=3306"), "write HOST:PORT"),
        # Other tools expect a host after -h. The gate must not open.
        (("-h", "db", "-p", "3306"), "write HOST:PORT"),
        (("nc", "-z", "db", "5432"), "write db:5432"),
        (("getent", "hosts", "db"), "write db"),
        (("-wait", "tcp://db:1"), "write db:1"),
        (("-wait", "tcp://db:1", "serve"), "dockerize's flags; write db:1 -- COMMAND"),
        (("-wait", "tcp://db:1", "-wait-retry-interval", "5s"), "db:1#interval=5s"),
        (("-wait", "http://a", "-wait-http-header", "A: b"), "out the option -wait-http-header)"),
        (("http-get://a",), "write http://"),
        # dockerize needs no -- before the command.
        (("db:1", "/app/start.sh"), "put -- before it; to wait for the file, write file:///app/"),
        (("db:1", "sh", "-c", "./start"), "put -- before the command"),
    ],
)
def test_options_of_similar_tools(arguments: tuple[str, ...], right: str) -> None:
    """If you use an option of a similar tool, like wait-for-it, the error message suggests our
    option for the same purpose."""
    assert right in error_for(*arguments)


@pytest.mark.parametrize("form", re.findall("'(.*?)'", " ".join(_FOREIGN_OPTIONS.values())))
def test_our_forms_of_foreign_options_are_valid(form: str) -> None:
    """The gate accepts each target that its advice shows."""
    target = re.sub(r"\bURL|TARGET", "https://api", form)
    assert understand([target], {"DATABASE_URL": "postgres://db"}).root.members


@pytest.mark.parametrize("line", ["-t 30", "-t30", "-t=30s", "-timeout 30s", "-qt 30", "'-t 30'"])
def test_short_timeout(line: str) -> None:
    """`-t` means the same as in wait-for-it and wait4x."""
    assert understand([READY, *shlex.split(line)], {}).options["timeout"] == 30


@pytest.mark.slow
def test_foreign_options_of_a_subcommand() -> None:
    """The advice names only what this subcommand accepts."""
    assert "#attempt-timeout=" in run("check", "-t", "5", READY, command=CLI).stderr
    advice = run("lint", "--json", "-k", ".", command=CLI).stderr
    assert "write --output json" in advice
    assert "URL" not in advice


@pytest.mark.slow
@pytest.mark.parametrize(
    ("value", "why"),
    [
        (None, "is not set, or empty"),
        ("", "is not set, or empty"),
        ("\udcff", "is not valid UTF-8"),
    ],
)
@pytest.mark.parametrize("words", [(), ("check",)], ids=["gate", "check"])
def test_a_missing_variable_is_an_error(
    words: tuple[str, ...], value: str | None, why: str
) -> None:
    """If a target needs an environment variable that is missing or unusable, the gate does not
    wait, because the variable cannot change. `precheck explain` does not need the variable."""
    env = {} if value is None else {"DB_WORD": value}
    with Server(hang) as server:
        target = f"mysql://app@{server.address}#password-env=DB_WORD"
        start = {"command": CLI} if words else {}
        done = run(*words, target, "a:0", env=env, **start)  # type: ignore[arg-type]
        assert done.status == 2
        assert f"the environment variable DB_WORD {why}" in done.stderr
        assert "the port is not valid" in done.stderr
        assert not server.connections
        assert run("explain", target, env=env, command=CLI).status == 0


@pytest.mark.slow
def test_no_targets_at_all(tmp_path: Path) -> None:
    """Without a server or a target, the exit status is 2. The output lists the empty lists."""
    done = run()
    assert done.status == 2
    assert "auto found no database" in done.stderr
    empty = tmp_path / "targets"
    empty.write_text("# nothing yet\n\n")
    done = run("--from", str(empty), "--from", "-", env={"PRECHECK_TARGETS": " "})
    assert done.status == 2
    for source in ("the command line", str(empty), "standard input", "PRECHECK_TARGETS"):
        assert source in done.stderr


@pytest.mark.slow
def test_allow_empty() -> None:
    """With `--allow-empty`, the gate opens without targets. This is useful for templates that may
    render an empty list."""
    assert run("--allow-empty").status == 0
    assert run(env={"PRECHECK_ALLOW_EMPTY": "true"}).status == 0


@pytest.mark.slow
def test_thousands_of_errors() -> None:
    """If there are thousands of errors, the gate shows only the first hundred, and still ends
    quickly."""
    done = run(*(f"h{number}:xy" for number in range(3000)))
    assert done.status == 2
    assert "100 errors" in done.stderr
    assert "the port is not valid" in done.stderr


# This script starts the gate with an additional scheme. The test inserts the body of the scheme's
# probe.
SCHEME = """
import sys
sys.path.insert(0, {source!r})
from service_precheck.cli import start
from service_precheck.targets import schemes
from service_precheck.plugin import Verdict
from service_precheck.plugin import Scheme
def probe(target, attempt):
    {body}
scheme = Scheme("odd", "name", probe, proves="", not_proves="", example="")
load = schemes.load
schemes.load = lambda name: scheme if name == "odd" else load(name)
start.main()
"""


def with_probe(body: str, *arguments: str) -> Finished:
    script = SCHEME.format(source=str(SOURCE), body=body)
    return run(*arguments, command=[sys.executable, "-I", "-c", script])


@pytest.mark.slow
def test_a_failed_dependency_exits_with_1(closed: str) -> None:
    """A dependency that can never become ready ends the gate at once, except with
    `--keep-waiting`."""
    body = "return Verdict('failed', 'the job has failed', 'look at its log', final=True)"
    done = with_probe(body, "odd://x", closed)
    assert done.status == 1
    assert "the job has failed [failed]" in done.stderr
    assert "look at its log" in done.stderr
    assert with_probe(body, "--keep-waiting", "--timeout=300ms", "odd://x").status == 124


@pytest.mark.slow
@pytest.mark.parametrize("output", ["plain", "json"])
def test_a_defect_in_a_probe(closed: str, output: str) -> None:
    """An unexpected exception in a probe is a verdict on one target.

    The log contains the traceback once, and the gate keeps waiting.
    """
    words = ("odd://x", closed, "--timeout=2s", "--interval=50ms", f"--output={output}")
    done = with_probe("1 / 0", *words)
    assert done.status == 124
    assert done.stderr.count("Traceback") == 1
    assert done.stderr.count("ZeroDivisionError: division by zero") == 1
    report = done.stderr if output == "plain" else done.stdout
    assert "a defect in the scheme odd://: ZeroDivisionError in <string>, line " in report
    assert f"{closed} refused the connection" in report


@pytest.mark.slow
def test_a_defect_in_the_gate_exits_with_70() -> None:
    """If the gate itself crashes, the exit status is 70 and the output contains the traceback."""
    broken = (
        "import service_precheck.engine.gate as g; g.Gate._judge = lambda *_: 1 / 0; start.main()"
    )
    script = SCHEME.format(source=str(SOURCE), body="pass").replace("start.main()", broken)
    done = run("localhost", command=[sys.executable, "-I", "-c", script])
    assert done.status == 70
    assert "ZeroDivisionError" in done.stderr


@pytest.mark.slow
def test_a_scheme_without_its_driver() -> None:
    """If a scheme needs a Python module that is missing, the verdict names the module, and the gate
    retries."""
    done = with_probe("import no_such_driver", "odd://x", "--timeout", "1s")
    assert done.status == 124
    assert (
        "odd:// needs a module that is not installed: No module named 'no_such_driver'"
        in done.stderr
    )
    assert "[local]" in done.stderr


@pytest.mark.slow
@pytest.mark.parametrize("page", ['{"status": "U', '{"status" "UP"}', '{"status": "\\x"}'])
def test_invalid_json_is_not_a_crash(enter: Enter, page: str) -> None:
    """If a server returns invalid JSON, the dependency is not ready. The gate does not crash."""
    head = f"HTTP/1.1 200 OK\r\nContent-Length: {len(page)}\r\n\r\n"
    server = enter(Server(say((head + page).encode())))
    done = run(f"http://{server.address}/#json=status:UP", "--timeout", "1s")
    assert done.status == 124, done.stderr
    assert "but the body is not JSON" in done.stderr


@pytest.mark.slow
def test_a_command_that_cannot_start() -> None:
    """As in a shell, the status is 127 if the program does not exist, and 126 if it cannot run."""
    done = run(READY, "--", "no-such-program-here")
    assert (done.status, "no-such-program-here: No such file" in done.stderr) == (127, True)
    assert run(READY, "--", "/nonexistent/program").status == 127
    assert run(READY, "--", "/etc/passwd").status == 126
    assert run(READY, "--", "/etc").status == 126


@pytest.mark.slow
@pytest.mark.parametrize("status", [0, 255])
def test_the_exit_status_is_the_commands(status: int) -> None:
    """The gate replaces itself with the command, so the exit status is that of the command."""
    assert run(READY, "--", "sh", "-c", f"exit {status}").status == status


@pytest.mark.slow
def test_the_commands_arguments() -> None:
    """Everything after the first `--` belongs to the command, even another `--`."""
    done = run(READY, "--", "echo", "--timeout", "--", "-v")
    assert (done.status, done.stdout) == (0, "--timeout -- -v\n")


@pytest.mark.slow
def test_the_command_runs_only_if_the_gate_opens(closed: str) -> None:
    """The command does not run if the gate gives up."""
    done = run(closed, "--timeout", "200ms", "--", "echo", "never")
    assert (done.status, done.stdout) == (124, "")


@pytest.mark.slow
def test_help_and_version() -> None:
    """`--help` and `--version` write to standard output and exit with 0, even if other arguments
    are wrong."""
    done = run("--help", "--nonsense")
    assert (done.status, done.stderr) == (0, "")
    for option in GATE_OPTIONS:
        assert f"--{option.name}" in done.stdout
        assert variable(option) in done.stdout
    assert run("-h").stdout == done.stdout
    assert run("--version").stdout == f"service-precheck {VERSION}\n"


@pytest.mark.slow
@pytest.mark.parametrize(
    "line",
    [
        "db:1 node --version",
        "db:1 node --help",
        "db:1 df -h",
        "--version db:1",
        "--from /dev/null --allow-empty --version",
    ],
)
def test_help_and_version_with_targets(line: str) -> None:
    """Exit status 0 would look as if the targets were ready."""
    done = run(*line.split())
    assert (done.status, done.stdout) == (2, "")
    assert "1 error" in done.stderr
    assert "if it belongs to your command, put -- before that command" in done.stderr


@pytest.mark.slow
def test_help_for_the_command() -> None:
    """After `--`, the option `--help` belongs to the command."""
    assert run(READY, "--", "printf", "%s\n", "--help").stdout == "--help\n"


SAMPLES = {
    "env-file": "/dev/null",
    "timeout": "200ms",
    "interval": "100ms",
    "output": "json",
    "verbose": "true",
    "quiet": "true",
    "from": os.devnull,
    "annotations": ".",
    "allow-empty": "true",
    "keep-waiting": "true",
    "ready-file": "/dev/shm/ready",
    "termination-log": "log",
}


@pytest.mark.parametrize("option", GATE_OPTIONS, ids=lambda option: option.name)
def test_every_option_and_its_variable(
    option: AnyOption, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Each option of the gate has an environment variable with the same effect."""
    monkeypatch.chdir(tmp_path)
    Path("wait-for").touch()
    text = SAMPLES[option.name]
    words = [f"--{option.name}"] if option.kind is FLAG else [f"--{option.name}", text]
    options = understand([*words, READY], {}).options
    assert options[option.name] != option.default
    assert understand([READY], {variable(option): text}).options == options
    assert understand([READY, f"--{option.name}={text}"], {}).options == options


@pytest.mark.slow
def test_options_override_variables(closed: str) -> None:
    """An option takes precedence over its environment variable. An empty variable has no effect."""
    done = run(
        closed,
        "--timeout",
        "300ms",
        "--output=plain",
        "--verbose=false",
        env={
            "PRECHECK_TIMEOUT": "1h",
            "PRECHECK_OUTPUT": "json",
            "PRECHECK_VERBOSE": "true",
            "PRECHECK_INTERVAL": "",
        },
    )
    assert (done.status, done.stdout) == (124, "")
    assert "attempt" not in done.stderr


@pytest.mark.slow
def test_an_error_in_a_variable() -> None:
    """A message about a wrong value names the variable that contains it."""
    done = run(READY, env={"PRECHECK_TIMEOUT": "soon", "PRECHECK_QUIET": "perhaps"})
    assert done.status == 2
    assert "PRECHECK_TIMEOUT" in done.stderr
    assert "PRECHECK_QUIET" in done.stderr


@pytest.mark.parametrize("text", ["0.3", "300ms", "0.3s", "0h0m0.3s", "300000us"])
def test_durations(text: str) -> None:
    """You write durations as in Kubernetes and Go. A number without a unit means seconds."""
    assert understand([READY, "--timeout", text], {}).options["timeout"] == 0.3


@pytest.mark.slow
def test_targets_from_all_sources(tmp_path: Path) -> None:
    """The gate combines the targets from arguments, files, standard input and the variable
    PRECHECK_TARGETS. It ignores comments."""
    with Server(hang) as server:
        port = f"127.0.0.1:{server.port}"
        first, second = tmp_path / "first", tmp_path / "second"
        first.write_text(
            f"# what the shop needs\n{port}#name=one  # the shop\n\n  {port}#name=two\n"
        )
        second.write_bytes(f"\ufeff{port}#name=three\r\n".encode())
        with Gate(
            *("--from", str(first), "--from", str(second), "--from", "-", f"{port}#name=five"),
            stdin=subprocess.PIPE,
            env={"PRECHECK_TARGETS": f"{port}#name=six\n#{port}#name=not"},
        ) as gate:
            gate.stdin.write(f"{port}#name=four\n".encode())
            gate.stdin.close()
            done = gate.wait()
    assert done.status == 0
    ready = {
        line.split("ready: ")[1].split(":")[0]
        for line in done.stderr.splitlines()
        if "ready: " in line
    }
    assert ready == {"one", "two", "three", "four", "five", "six"}
    assert "all 6" in done.stderr


@pytest.mark.slow
def test_errors_have_a_line_number(tmp_path: Path) -> None:
    """A message about a target from a file, from standard input or from the variable
    PRECHECK_TARGETS contains the number of its line."""
    listed = tmp_path / "listed"
    listed.write_text("localhost\n# a comment\nhtp://x\n")
    done = run("--from", str(listed), env={"PRECHECK_TARGETS": "\nftp//x"})
    assert done.status == 2
    assert f"{listed}:3: " in done.stderr
    assert "PRECHECK_TARGETS:2: " in done.stderr


@pytest.mark.slow
def test_unreadable_sources(tmp_path: Path) -> None:
    """If a file of targets is a folder, a binary file or too large, the gate reports an error."""
    binary = tmp_path / "binary"
    binary.write_bytes(b"\xff\xfe\x00")
    large = tmp_path / "large"
    with large.open("wb") as file:
        file.truncate(10 << 20)
    done = run("--from", str(tmp_path), "--from", str(binary), "--from", str(large))
    assert done.status == 2
    for text in ("Is a directory", "not valid UTF-8", "larger than"):
        assert text in done.stderr


@pytest.mark.slow
def test_ten_megabytes_of_targets() -> None:
    """If the list of targets is ten megabytes long, the gate reports a clear error and uses little
    memory."""
    with Gate("--from", "-", stdin=subprocess.PIPE, metered=True) as gate:
        try:
            for _ in range(160):
                gate.stdin.write(b"web.shop:80#name=x\n" * (65536 // 19))
            gate.stdin.close()
        except BrokenPipeError:
            pass
        done = gate.wait()
    assert done.status == 2
    assert "larger than" in done.stderr
    assert done.peak < 64 << 20


@pytest.mark.parametrize(
    "text",
    [
        "a\x1b[31mred.example:80",
        "a\u202eevil.example",
        "a\nb",
        "any(" * 200,
        "a" * 100_000,
        "http://[::1",
        "tcp://x:0",
        "b\u00fccher.example",
    ],
)
def test_strange_targets(text: str) -> None:
    """Control characters, deep nesting and very long texts in a target are errors.

    The output shows such a target escaped and shortened.
    """
    message = error_for(text)
    assert message.replace("\n", "").isprintable()
    assert len(message) < 20_000


@pytest.mark.slow
def test_an_argument_that_is_not_utf_8() -> None:
    """An argument that is not valid UTF-8 leads to an error message, not to a crash."""
    done = run(
        command=["sh", "-c", 'exec "$0" "$@" "$(printf "\\377\\376")"', *Gate("x").argv[:-1]]
    )
    assert done.status == 2


@pytest.mark.slow
def test_quiet(closed: str) -> None:
    """With `-q`, the gate writes nothing unless it fails."""
    assert run("-q", READY).stderr == ""
    assert "[refused]" in run("-q", closed, "--timeout=2s").stderr


@pytest.mark.slow
def test_verbose(closed: str) -> None:
    """With `-v`, the output shows every attempt with its number."""
    with Gate("-v", "--interval=25ms", closed) as gate:
        gate.wait_output("(attempt 5)")
    attempts = [line for line in gate.stderr.splitlines() if "(attempt " in line]
    assert len(attempts) >= 5
    assert "(attempt 1)" in attempts[0]


@pytest.mark.slow
def test_command_line_decides_between_verbose_and_quiet() -> None:
    """`-v` and `-q` each override the variable for the other option."""
    assert "(attempt 1)" in run("-v", READY, env={"PRECHECK_QUIET": "true"}).stderr
    assert run("-q", READY, env={"PRECHECK_VERBOSE": "true"}).stderr == ""


@pytest.mark.slow
def test_unknown_variables_are_ignored() -> None:
    """The gate ignores environment variables that it does not know, even if they are not valid
    UTF-8."""
    assert run(READY, env={"PRECHECK_NONSENSE": "1", "ODD": os.fsdecode(b"\xff")}).status == 0


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "meant"),
    [("TARGET", "TARGETS"), ("FORM", "FROM"), ("PORT", "")],
)
def test_a_misspelled_variable_gets_a_note(name: str, meant: str) -> None:
    """The variable may be somebody else's, so the gate still opens."""
    done = run("--quiet", READY, env={f"PRECHECK_{name}": "1"})
    note = f"the gate ignores the variable PRECHECK_{name}; did you mean PRECHECK_{meant}?"
    assert (done.status, done.stderr) == (0, meant and f"service-precheck: note: {note}\n")


@pytest.mark.slow
def test_a_script_without_its_first_line(tmp_path: Path) -> None:
    """A shell would run such a script, so the message shows what is missing."""
    script = tmp_path / "start"
    script.write_text("echo started\n")
    script.chmod(0o755)
    done = run(READY, "--", str(script))
    assert done.status == 126
    assert done.stderr.endswith("a script must begin with a line like #!/bin/sh\n")


@pytest.mark.slow
@pytest.mark.parametrize("command", ["./start", "start"])
@pytest.mark.parametrize("first", [b"#!/bin/sh\r\n", b"#!/no/such/shell\n"])
def test_a_script_without_its_interpreter(tmp_path: Path, command: str, first: bytes) -> None:
    """The kernel reports a missing file, but the script exists. So the status is 126, not 127."""
    script = tmp_path / "start"
    script.write_bytes(first)
    script.chmod(0o755)
    done = run(READY, "--", command, cwd=tmp_path, env={"PATH": f"{tmp_path}:{os.environ['PATH']}"})
    assert done.status == 126
    assert f"{command}: the file exists, but its interpreter does not; " in done.stderr
    assert "CRLF" in done.stderr


@pytest.mark.slow
def test_a_carriage_return_ends_a_comment() -> None:
    """Otherwise, the comment would hide the next target, and the gate would open without it."""
    done = run("--timeout=300ms", env={"PRECHECK_TARGETS": f"{READY} # first\r127.0.0.1:1\r"})
    assert done.status == 124


@pytest.mark.slow
def test_empty_command() -> None:
    """An empty command can never run, so the gate reports an error before it waits."""
    done = run(READY, "--", "", "serve")
    assert done.status == 2
    assert "the command after -- is empty" in done.stderr
