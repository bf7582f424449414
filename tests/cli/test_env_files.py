"""`--env-file` sets variables for the gate and for its command."""

import json
import os
import re
import subprocess
import sys
from pathlib import Path
from unittest import mock

import pytest

from harness.editors import SAVED
from harness.ports import free_port
from harness.process import CLI, Gate, call, run
from harness.sockets import Server, answer
from service_precheck.cli import env_files

SHOW = (sys.executable, "-c", "import json, os; print(json.dumps(dict(os.environ)))")


@pytest.fixture(autouse=True)
def _folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


@pytest.mark.slow
def test_the_command_gets_the_variables():
    """A later file wins, and no file replaces a real variable, not even an empty one."""
    Path("a").write_text(
        "A=a\nB=a\nREAL=a\nEMPTY=a\nPRECHECK_TARGETS=localhost\nPRECHECK_QUIET=true"
    )
    Path("b").write_text("B=b\nBOTH=${A}${B}${REAL}\n")
    done = run("--env-file", "a", "--env-file=b", "--", *SHOW, env={"REAL": "real", "EMPTY": ""})
    expected = {"A": "a", "B": "b", "BOTH": "abreal", "REAL": "real", "EMPTY": ""}
    assert json.loads(done.stdout).items() >= expected.items()
    assert done.stderr == ""


def test_an_empty_variable_outranks_a_file():
    """That applies to the gate, to a reference, and to the variables that the command inherits."""
    Path("a").write_text("EMPTY=file\nCOPY=<${EMPTY}>")
    with mock.patch.dict(os.environ, {"EMPTY": ""}, clear=True):
        for variables in (env_files.load(["a"], {"EMPTY": ""}), os.environ):
            assert variables["EMPTY"] == ""
            assert variables["COPY"] == "<>"


def test_a_later_file_sees_an_earlier_one():
    """It can refer to those values and replace them. The others remain."""
    Path("a").write_text("A=a\nB=a")
    Path("b").write_text("B=b\nBOTH=${A}${B}")
    with mock.patch.dict(os.environ, clear=True):
        for variables in (env_files.load(["a", "b"], {}), os.environ):
            assert variables.items() >= {"A": "a", "B": "b", "BOTH": "ab"}.items()


@pytest.mark.slow
def test_a_locale_without_utf_8():
    """The command gets the bytes of the file."""
    Path(".env").write_text("A=tülip", encoding="utf-8")
    locale = {"LC_ALL": "C", "PYTHONUTF8": "0", "PYTHONCOERCECLOCALE": "0"}
    done = run("--env-file=.env", "-q", "localhost", "--", "printenv", "A", env=locale)
    assert done.stdout == "tülip\n"


@pytest.mark.slow
def test_a_pipe():
    """People decrypt a file into a pipe."""
    with Gate("--env-file=/dev/stdin", "env(HOST)", stdin=subprocess.PIPE) as gate:
        gate.stdin.write(b"HOST=localhost\n")
        gate.stdin.close()
        assert gate.wait().status == 0


@pytest.mark.slow
def test_the_monitor():
    """It takes its targets from the file, too."""
    Path(".env").write_text("PRECHECK_TARGETS=env(HOST)\nHOST=localhost")
    arguments = ("monitor", "--env-file=.env", f"--port=127.0.0.1:{free_port()}")
    with Gate(*arguments, command=CLI) as monitor:
        monitor.wait_output("watching 1 target")


@pytest.mark.parametrize("saved", SAVED)
def test_a_probe_gets_the_variables(saved):
    """`#password-env=` reads its variable at each attempt."""
    with Server(answer(b"\r\n", b"-NOAUTH Authentication required.\r\n")) as server:
        Path(".env").write_bytes(SAVED[saved](f"KV={server.address}\nSECRET=tülip  # old\n"))
        done = call("check", "--env-file", ".env", "redis://env(KV)#password-env=SECRET")
        assert "\r\ntülip\r\n".encode() in server.connections[-1].received
    assert "tülip" not in done.stdout + done.stderr


def test_a_missing_name():
    """The note names the variable in the file, because the reference may be part of a password."""
    Path(".env").write_text("REDIS_HOST=kv\nREDIS_PASSWORD=tu${lip7}")
    done = call("explain", "auto", env={"PRECHECK_ENV_FILE": ".env"})
    assert "REDIS_PASSWORD refers to a variable that is not set" in done.stderr
    assert "does not log in" in done.stdout
    assert "lip7" not in done.stdout + done.stderr


@pytest.mark.parametrize("option", ["--env-file=.env", "auto#file=.env"])
@pytest.mark.parametrize("target", ["redis://[::1]:1#password-env=PW", "redis://:env(PW)@[::1]:1"])
def test_a_missing_name_in_a_written_target(option, target):
    """The server must not get the reference as a password."""
    Path(".env").write_text("PW=${NOPE}")
    done = call("check", option, target)
    assert done.status == 2
    assert "variable PW refers to a variable that is not set" in done.stderr


@pytest.mark.parametrize(
    ("content", "problem"),
    [
        (None, "No such file or directory"),
        (b'A=1\nB="hunter2', "(--env-file, line 2: '.env')"),
        (b"B=hunter2\0", "NUL character"),
        (b"#" * 300_000, "larger than 256 KiB"),
        (b"".join(b"A%d=\n" % number for number in range(20_001)), "more than 20,000 values"),
    ],
    ids=["missing", "invalid", "binary", "large", "many"],
)
@pytest.mark.parametrize("subcommand", ["check", pytest.param("wait", marks=pytest.mark.slow)])
def test_an_unusable_file(content, problem, subcommand):
    """The status is 2, and the command does not start."""
    if content:
        Path(".env").write_bytes(content)
    if subcommand == "wait":
        done = run("--env-file=.env", "localhost", "--", *SHOW)
    else:
        done = call("check", "--env-file=.env", "localhost")
    assert (done.status, done.stdout) == (2, "")
    assert problem in done.stderr
    assert "hunter2" not in done.stderr


@pytest.mark.parametrize("real", ["redis://:r0se@old", ""])
def test_explain_names_an_override(real):
    """A forgotten `export` hides the file's value. The note shows neither value."""
    Path(".env").write_text("REDIS_URL=redis://:tu1ip@new\nSAME=1\nONLY_HERE=1")
    done = call("explain", "--env-file=.env", env={"REDIS_URL": real, "SAME": "1"})
    (note,) = done.stderr.splitlines()
    assert "REDIS_URL overrides --env-file" in note
    assert "r0se" not in note
    assert "tu1ip" not in note


@pytest.mark.parametrize("subcommand", ["check", "explain"])
@pytest.mark.parametrize("target", ["auto", "auto#required"])
def test_the_advice(subcommand, target):
    """The gate never loads `.env` unasked. It shows the target that passes nothing to a command."""

    def output(*options):
        done = call(subcommand, target, *options)
        return done.stdout + done.stderr

    assert ".env" not in output()
    Path(".env").write_text("REDIS_HOST=unasked")
    assert "add the target auto#file=.env" in output()
    assert "--env-file" not in output()
    assert "unasked" not in output()
    assert ".env" not in output(f"--env-file={os.devnull}")


@pytest.mark.parametrize(
    "arguments", [["env(DATABASE_URL)"], ["redis://kv#password-env=PW"], ["--dotenv"]]
)
def test_the_advice_in_other_errors(arguments):
    """No hint leads to `--env-file`."""
    Path(".env").touch()
    done = call("check", *arguments)
    assert "auto#file=.env" in done.stderr
    assert "--env-file" not in done.stderr


@pytest.mark.parametrize("target", ["auto", "env(REDIS_HOST)", "auto#file=other.env"])
def test_the_advice_for_a_missing_password(target):
    """The application may have its host in a variable, and load its login from `.env`."""
    with Server(answer(b"\r\n", b"-NOAUTH Authentication required.\r\n")) as server:

        def output(*targets):
            done = call("check", target, *targets, env={"REDIS_HOST": server.address})
            assert "does not log in" in done.stdout
            return done.stdout

        Path("other.env").touch()
        assert "auto#file=.env" not in output()
        Path(".env").touch()
        assert "auto#file=.env" in output()
        assert "auto#file=.env" not in output("auto#file=./.env")


@pytest.mark.slow
def test_the_advice_leaves_the_command_its_own_files():
    """Tests that load `.env.test` must not get the development database from `.env`."""
    Path(".env").write_text("DATABASE_URL=sqlite:///development.db")
    (advice,) = re.findall(r"add the target (\S+)", run("--", *SHOW).stderr)
    assert "DATABASE_URL" not in json.loads(run(advice, "--", *SHOW).stdout)


@pytest.mark.parametrize(
    ("other", "warns"),
    [
        *((name, True) for name in (".env.test", ".env.local", ".env.testing", ".env.test.local")),
        *((name, True) for name in ("phpunit.xml", "phpunit.xml.dist", "phpunit.dist.xml")),
        *((name, False) for name in (".env.example", ".env.test.sample", ".env.dist", ".envrc")),
    ],
)
@pytest.mark.parametrize("folder", ["", "api/"])
def test_a_file_that_the_variables_outrank(other, warns, folder):
    """The warning names that file and the way out, unless the user has named it, too."""
    Path("api").mkdir()
    Path(f"{folder}.env").touch()
    Path(folder, other).touch()
    arguments = ("explain", "localhost", f"--env-file={folder}.env")
    warning = call(*arguments).stderr
    assert bool(warning) == warns
    assert (f"outrank {folder}{other};" in warning) == warns
    local = f"#file={folder}{other}" if other == ".env.local" else ""
    assert (f"auto#file={folder}.env{local} " in warning) == warns
    assert not call(*arguments, f"--env-file=./{folder}{other}").stderr


@pytest.mark.slow
def test_only_a_command_gets_the_warning():
    """Without one, no other file is in danger."""
    Path(".env").touch()
    Path(".env.test").touch()
    assert "outrank .env.test" in run("--env-file=.env", "localhost", "--", "true").stderr
    assert "outrank" not in run("--env-file=.env", "localhost").stderr


@pytest.mark.parametrize("saved", [way for way in SAVED if way != "empty lines"])
def test_the_other_files_of_a_command(saved):
    """A list of targets and a password may come from the same editor."""
    with Server(answer(b"\r\n", b"-NOAUTH Authentication required.\r\n")) as server:
        Path("targets").write_bytes(SAVED[saved](f"redis://{server.address}#password-file=pw\n"))
        Path("pw").write_bytes(SAVED[saved]("tülip\n"))
        call("check", "--from=targets")
        assert "$6\r\ntülip\r\n".encode() in server.connections[-1].received


def test_the_advice_for_a_local_file():
    """Symfony and Next.js keep the real password there."""
    Path(".env").touch()
    Path(".env.local").touch()
    assert "target auto#file=.env#file=.env.local" in call("check").stderr
    assert "target auto#file=.env.local" in call("check", "auto#file=.env").stderr
    assert "add the target" not in call("check", "auto#file=.env.local").stderr


def test_a_file_in_the_working_directory_is_outranked(monkeypatch):
    """The packages of a monorepo share one `.env`."""
    Path(".env").touch()
    Path("api").mkdir()
    Path("api/.env.test").touch()
    monkeypatch.chdir("api")
    assert "outrank .env.test;" in call("explain", "localhost", "--env-file=../.env").stderr
