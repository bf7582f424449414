"""`precheck` without a subcommand, with an unknown one, and with each subcommand's `--help`."""

import os
import subprocess
import sys
from pathlib import Path

import pytest

from harness.process import CLI, GATE, Finished, call, need_root, run
from service_precheck.arguments import SUBCOMMANDS, misplaced_subcommand, read_gate_arguments
from service_precheck.cli import dispatch
from service_precheck.core.project import VERSION
from service_precheck.core.runtime import Runtime


def precheck(*arguments: str) -> Finished:
    return run(*arguments, command=CLI)


@pytest.mark.slow
@pytest.mark.parametrize("word", ["--help", "-h", "help"])
def test_help_lists_every_subcommand(word: str) -> None:
    """The help goes to standard output and explains each subcommand."""
    done = precheck(word)
    assert (done.status, done.stderr) == (0, "")
    for subcommand, meaning in SUBCOMMANDS.items():
        assert f"  {subcommand:12}{meaning}\n" in done.stdout


@pytest.mark.slow
@pytest.mark.parametrize("word", ["--version", "version"])
def test_version_is_the_package_s(word: str) -> None:
    """`--version` prints the command and its version."""
    assert precheck(word).stdout == f"precheck {VERSION}\n"
    assert precheck(word, "db:5432").status == 2


@pytest.mark.slow
@pytest.mark.parametrize("subcommand", sorted(SUBCOMMANDS))
def test_every_subcommand_has_help(subcommand: str) -> None:
    """Each subcommand accepts `--help`, and its help fits into 80 columns."""
    done = precheck(subcommand, "--help")
    assert done.status == 0
    lines = done.stdout.splitlines()
    assert lines[0].startswith(f"usage: precheck {subcommand}")
    assert max(map(len, lines)) <= 80


@pytest.mark.slow
def test_no_subcommand_is_an_error_that_helps() -> None:
    """Without a subcommand, `precheck` prints its help to standard error, and exits with 2."""
    done = precheck()
    assert (done.status, done.stdout) == (2, "")
    assert done.stderr == precheck("--help").stdout


OR_THE_NAME = "To wait for a host with this name, write dns://"


@pytest.mark.parametrize(
    ("given", "message"),
    [
        ("chek", f"there is no subcommand 'chek'; did you mean check? {OR_THE_NAME}chek"),
        ("chcek", f"there is no subcommand 'chcek'; did you mean check? {OR_THE_NAME}chcek"),
        ("lintt", f"there is no subcommand 'lintt'; did you mean lint? {OR_THE_NAME}lintt"),
        ("Rbak", f"there is no subcommand 'Rbak'; did you mean rbac? {OR_THE_NAME}Rbak"),
    ],
)
def test_unknown_subcommand_names_the_nearest(
    given: str, message: str, capsys: pytest.CaptureFixture[str]
) -> None:
    """For a misspelled subcommand, the message suggests the right one. The exit status is 2."""
    assert dispatch.run([given, "localhost"], {}) == 2
    assert capsys.readouterr().err == f"precheck: {message}\n"


@pytest.mark.slow
@pytest.mark.parametrize(
    "words",
    [
        ("localhost",),
        ("wait", "localhost"),
        ("wait", "--quiet", "localhost", "--", "true"),
        ("--quiet", "localhost"),
        ("-v", "localhost"),
        ("any(localhost, x)",),
        ("localhost", "--", "true"),
    ],
)
def test_a_target_instead_of_a_subcommand_runs_the_gate(words: tuple[str, ...]) -> None:
    """People type the project's name first, so `precheck TARGET...` waits, as `service-precheck`
    does."""
    assert precheck(*words).status == 0


@pytest.mark.slow
@pytest.mark.parametrize("host", ["back", "cache", "graphql", "mongo", "monitoring"])
def test_a_host_that_resembles_a_subcommand_runs_the_gate(host: str) -> None:
    """A word is a misspelt subcommand only if its start and its length fit, too."""
    assert precheck(host, "x:99999").stderr.startswith("precheck: 1 error in the input")


@pytest.mark.slow
def test_errors_in_a_target_are_those_of_the_gate() -> None:
    """A word with a dot, colon or slash is never a subcommand, even if it is wrong."""
    done = precheck("check:x")
    assert done.status == 2
    assert done.stderr.startswith("precheck: 1 error in the input")


@pytest.mark.slow
def test_reader_that_leaves_is_no_error() -> None:
    """If the reader closes the pipe early, as in `precheck help | head -1`, there is no
    traceback."""
    reading, writing = os.pipe()
    os.close(reading)
    done = subprocess.run(
        [*CLI, "--help"], stdout=writing, stderr=subprocess.PIPE, timeout=50, check=False
    )
    os.close(writing)
    assert (done.returncode, done.stderr) == (141, b"")


STACK = str(Path(__file__).parents[1] / "stack/stacks/two-wait-for-each-other")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("redirection", "reason"),
    [(">/dev/full", "No space left on device"), (">&-", "Bad file descriptor")],
)
@pytest.mark.parametrize(
    ("words", "status"),
    [
        (["--help"], 2),
        (["help", "causes"], 2),
        (["version"], 2),
        (["completion", "bash"], 2),
        (["explain", "localhost"], 2),
        (["rbac", "kube://job/a"], 2),
        (["graph", STACK], 2),
        (["lint", "-o", "sarif", STACK], 2),
        (["check", "localhost"], 0),
        (["check", "file:///no"], 1),
    ],
)
def test_full_or_closed_output(
    words: list[str], status: int, redirection: str, reason: str
) -> None:
    """A subcommand fails if its result is lost. The result of `check` is its exit status."""
    done = run(*words, command=["/bin/sh", "-c", f'exec "$@" {redirection}', "sh", *CLI])
    assert done.status == status
    assert done.stderr == f"precheck: cannot write to standard output: {reason}\n"


@pytest.mark.slow
@pytest.mark.parametrize("unbuffered", ["", "1"])
def test_output_that_fits_only_in_part(tmp_path: Path, unbuffered: str) -> None:
    """A disk may fill up in the middle of the result. Unbuffered, Python would not notice that."""
    command = ["/bin/sh", "-c", f'ulimit -f 1; exec "$@" >{tmp_path}/out', "sh", *CLI]
    variables = {"PYTHONUNBUFFERED": unbuffered, "PYTHONDONTWRITEBYTECODE": "1"}
    done = run("help", "causes", command=command, env=variables)
    assert done.status == 2
    assert "cannot write to standard output" in done.stderr


@pytest.mark.slow
def test_a_host_after_h_is_an_error() -> None:
    """`-h HOST` belongs to another tool. A script must not take the help for a successful check."""
    done = precheck("check", "pg_isready", "-h", "db")
    assert (done.status, done.stdout) == (2, "")
    assert "; write postgresql://db" in done.stderr
    assert precheck("check", "db:5432", "-h", "db").status == 2
    assert precheck("-h", "db").status == 2
    assert precheck("check", "db:5432", "-h").stdout.startswith("usage: precheck check")


@pytest.mark.slow
def test_importing_changes_no_signal_handler() -> None:
    """Only calling an entry point installs the handlers."""
    code = (
        "import signal, service_precheck.cli.start, service_precheck.__main__; "
        "assert signal.getsignal(signal.SIGTERM) == signal.SIG_DFL"
    )
    subprocess.run([sys.executable, "-c", code], check=True)


@pytest.mark.slow
@pytest.mark.parametrize("redirection", ["2>&-", "2>/dev/full"])
@pytest.mark.parametrize(("target", "status"), [("db:x", 2), ("redis://127.0.0.1?with=note", 0)])
def test_unusable_standard_error_changes_no_status(
    redirection: str, target: str, status: int
) -> None:
    """An error or a note that cannot be printed does not crash a subcommand."""
    command = ["/bin/sh", "-c", f'exec "$@" {redirection}', "sh", *CLI]
    assert run("explain", target, command=command).status == status


@pytest.mark.slow
def test_output_that_is_not_utf_8() -> None:
    """A subcommand escapes the characters that the locale lacks."""
    done = run("check", "file:///etc#name=café", command=CLI, env={"PYTHONIOENCODING": "ascii"})
    assert (done.status, done.stderr) == (0, "")
    assert "caf\\xe9" in done.stdout


@pytest.mark.slow
@pytest.mark.parametrize(
    ("line", "subcommand"),
    [
        ("check localhost", "check"),
        ("version", "version"),
        ("--timeout 30 wait localhost", "wait"),
        ("monitor --port 8081 localhost", "monitor"),
        ("lint --help", "lint"),
    ],
)
def test_the_gate_runs_no_subcommand(line: str, subcommand: str) -> None:
    """Outside a pod, the gate shows both the subcommand's command and the host's target."""
    done = run(*line.split())
    assert (done.status, done.stdout) == (2, "")
    assert f"did you mean `precheck {subcommand}`?" in done.stderr
    assert f"dns://{subcommand}" in done.stderr


@pytest.mark.slow
@pytest.mark.parametrize(
    ("line", "replacement"),
    [
        ("status", "precheck check,"),
        ("doctor", "precheck why"),
    ],
)
def test_a_missing_subcommand(line: str, replacement: str) -> None:
    """A first guess gets the right command, and waits for no host."""
    done = precheck(*line.split())
    assert (done.status, done.stdout) == (2, "")
    assert replacement in done.stderr
    assert f"dns://{line.split(maxsplit=1)[0]}" in done.stderr


def test_a_subcommand_in_a_container() -> None:
    """The gate is the image's entry point, so the advice shows how to replace it."""
    error = misplaced_subcommand(read_gate_arguments(["check", "db:1"], {}), Runtime.CONTAINER)
    assert "docker run --entrypoint precheck IMAGE check" in str(error)


@pytest.mark.system
def test_a_host_with_the_name_of_a_subcommand(tmp_path: Path) -> None:
    """A pod's gate waits for such a host, with a note. The clear spellings need no note."""
    need_root("a mount")
    (tmp_path / "hosts").write_text("127.0.0.1 localhost monitor\n")
    script = 'mount --bind "$0" /etc/hosts && exec "$@"'
    inside = ["unshare", "--mount", "sh", "-c", script, str(tmp_path / "hosts")]
    done = run(*GATE, "monitor", command=inside, env={"KUBERNETES_SERVICE_HOST": "127.0.0.1"})
    assert done.status == 0
    assert "command: [precheck, monitor]" in done.stderr
    for words in (
        (*GATE, "dns://monitor"),
        (*GATE, "localhost", "monitor"),
        (*CLI, "wait", "monitor"),
    ):
        done = run(*words, command=inside)
        assert (done.status, "subcommand" in done.stderr) == (0, False)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("line", "advice"),
    [
        ("redis redis://localhost", "dns://redis"),
        ("postgresql postgres://app:hunter2@localhost -t 30", "dns://postgresql"),
        ("mysql app:hunter2@tcp(localhost)/shop", "dns://mysql"),
        ("tcp:8080", "write localhost:8080"),
    ],
)
def test_the_first_word_of_another_tool(line: str, advice: str) -> None:
    """The gate would wait for ever for such a host."""
    for done in (run(*line.split()), precheck("wait", *line.split())):
        assert (done.status, advice in done.stderr) == (2, True)
        assert "hunter2" not in done.stderr


def test_a_defect_is_not_a_verdict(monkeypatch: pytest.MonkeyPatch) -> None:
    """A pipeline may roll back after status 1. The exception's text may contain a secret."""

    def fail(*_: object) -> int:
        raise ValueError("s3" + "cret")

    monkeypatch.setattr("service_precheck.cli.rollout.run", fail)
    done = call("rollout", "shop")
    assert done.status == 70
    assert "s3cret" not in done.stderr
