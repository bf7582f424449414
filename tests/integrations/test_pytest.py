"""The pytest plugin, in real runs of pytest."""

import os
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path

import pytest

from harness.fixtures import Enter
from harness.http_servers import ScriptedHTTP, respond
from harness.lateness import as_if_punctual
from harness.sockets import Server, hang, say

pytestmark = pytest.mark.slow

Run = Callable[..., subprocess.CompletedProcess[str]]
MANY = """
import pytest

@pytest.mark.precheck({marker})
@pytest.mark.parametrize("number", range(6))
def test_marked(number): pass

def test_plain(): pass
"""


@pytest.fixture
def run(tmp_path: Path) -> Run:
    """Return a function that runs pytest on a test file, with warnings as errors."""

    def run_pytest(
        tests: str, *options: str, settings: tuple[str, str] = ("pytest.ini", "")
    ) -> subprocess.CompletedProcess[str]:
        (tmp_path / "test_it.py").write_text(tests)
        (tmp_path / settings[0]).write_text(settings[1])
        temporary = tmp_path / "tmp"
        temporary.mkdir(exist_ok=True)
        inherited = {name: value for name, value in os.environ.items() if "PYTEST" not in name}
        plugins = ("-p", "precheck", "-p", "xdist", "--disable-plugin-autoload")
        done = subprocess.run(
            [sys.executable, "-m", "pytest", *plugins, "-Werror", "--strict-markers", *options],
            cwd=tmp_path,
            env=inherited | {"TMPDIR": str(temporary), "PASSWORD": "hunter2hunter2"},
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
        )
        assert list(temporary.glob("precheck-*")) == []
        assert "hunter2" not in done.stdout
        return done

    return run_pytest


@pytest.mark.parametrize("workers", ["0", "2"])
def test_tests_wait_once(run: Run, web: ScriptedHTTP, workers: str) -> None:
    """All tests and workers share one visible wait, which ends before the first fixture."""
    web.on("/ready", respond(503), respond(503), respond(200))
    web.on("/fixture", respond(200))
    fixture = f"""
import urllib.request

@pytest.fixture(scope="session")
def client():
    urllib.request.urlopen("{web.url}/fixture").close()
"""
    tests = MANY.format(marker=repr(f"{web.url}/ready")).replace("(number)", "(number, client)")
    done = run(tests + fixture, "-n", workers)
    assert "7 passed" in done.stdout
    assert done.stdout.count(f"precheck: waiting up to 60 s for {web.url}/ready\n") == 1
    paths = [request.target for request in web.requests]
    assert paths[:3] == ["/ready"] * 3
    assert set(paths[3:]) == {"/fixture"}


@pytest.mark.parametrize("workers", ["0", "2"])
def test_a_failure_is_shared(run: Run, web: ScriptedHTTP, workers: str) -> None:
    """Each marked test reports the cause and the remedy. The server refuses only one login."""
    web.on("*", respond(401))
    target = f"{web.url}/#user=app#password-env=PASSWORD#on-auth-refused=fail"
    done = run(MANY.format(marker=repr(target)), "-n", workers, "--showlocals", "--tb=long")
    assert "1 passed, 6 errors" in done.stdout
    assert "[auth-refused]" in done.stdout
    assert "What to do: check that the account exists" in done.stdout
    assert "plugin.py" not in done.stdout
    assert len(web.requests) == 1


def test_each_target_has_its_own_result(run: Run, web: ScriptedHTTP, enter: Enter) -> None:
    """A target that is down fails only the tests that name it. A module's marker counts, too."""
    web.on("*", respond(200))
    closed = enter(Server(hang, opened=False)).address
    tests = f"""
import pytest
pytestmark = pytest.mark.precheck("{web.url}/a")

@pytest.mark.precheck("{web.url}/b", "{closed}", timeout=2)
def test_both(): pass

@pytest.mark.precheck("{web.url}/b", "{closed}#optional", timeout="2s")
def test_one(): pass

@pytest.mark.skip
@pytest.mark.precheck("{web.url}/skipped")
def test_skipped(): pass
"""
    assert run(tests, "--setup-plan").returncode == 0
    done = run(tests)
    assert "1 passed, 1 skipped, 1 error" in done.stdout
    assert f"gave up after 2 s: {closed} is not ready" in as_if_punctual(done.stdout, 2)
    assert [request.target for request in web.requests] == ["/b", "/a"]


@pytest.mark.parametrize(
    "settings",
    [
        ("pytest.ini", "[pytest]\nprecheck_timeout = 1s\nprecheck_targets =\n  TARGET\n"),
        ("setup.cfg", "[tool:pytest]\nprecheck_timeout = 1\nprecheck_targets = TARGET\n"),
        ("pyproject.toml", '[tool.pytest]\nprecheck_timeout="1s"\nprecheck_targets=["TARGET"]'),
    ],
    ids=lambda settings: settings[0],
)
def test_the_setting(run: Run, web: ScriptedHTTP, settings: tuple[str, str]) -> None:
    """If a target of all tests is not ready, the run stops. A `#` does not start a comment."""
    web.on("*", respond(200, b"down"))
    name, text = settings
    tests = "def test_one(): pass\ndef test_two(): pass"
    settings = name, text.replace("TARGET", f"{web.url}/#contains=up")
    done = run(tests, settings=settings)
    assert done.returncode == pytest.ExitCode.TESTS_FAILED
    assert "[unexpected-body]" in done.stdout
    assert " 1 error in " in done.stdout
    assert "2 passed" in run(tests, "-o", "precheck_targets=", settings=settings).stdout


def test_the_setting_stops_all_workers(run: Run, enter: Enter) -> None:
    """With xdist, too, no test runs without the targets of all tests."""
    closed = enter(Server(hang, opened=False)).address
    options = "-n2", f"-oprecheck_targets={closed}", "-oprecheck_timeout=1"
    done = run("\n".join(f"def test_{number}(): pass" for number in range(50)), *options)
    assert done.returncode != 0
    assert "passed" not in done.stdout
    assert 1 <= done.stdout.count("ERROR at setup") <= 2


def test_xfail_does_not_hide_the_reason(run: Run, enter: Enter) -> None:
    """The last line names the target, even if the first test may fail."""
    closed = enter(Server(hang, opened=False)).address
    tests = "import pytest\n@pytest.mark.xfail\ndef test_it(): pass"
    done = run(tests, f"-oprecheck_targets={closed}", "-oprecheck_timeout=200ms")
    assert done.returncode == pytest.ExitCode.TESTS_FAILED
    assert f"{closed} is not ready" in done.stdout


def test_a_class_whose_first_test_is_skipped(run: Run, web: ScriptedHTTP) -> None:
    """pytest runs `setUpClass` even for a test that unittest skips, so the wait comes first."""
    web.on("/ready", respond(200))
    web.on("/use", respond(200))
    tests = f"""
import pytest, unittest, urllib.request

@pytest.mark.precheck("{web.url}/ready")
class Tests(unittest.TestCase):
    @classmethod
    def setUpClass(cls): urllib.request.urlopen("{web.url}/use").close()
    @unittest.skip("no")
    def test_a(self): pass
    def test_b(self): pass
"""
    assert "1 passed, 1 skipped" in run(tests).stdout
    assert [request.target for request in web.requests] == ["/ready", "/use"]


def test_a_frozen_clock(run: Run, enter: Enter) -> None:
    """The timeout ends even if freezegun has stopped the time before the gate is loaded."""
    closed = enter(Server(hang, opened=False)).address
    freeze = "import freezegun; freezegun.freeze_time('2020-01-01').start()"
    assert "6 errors" in run(MANY.format(marker=f"'{closed}', timeout=0.2") + freeze).stdout


def test_another_timeout_has_its_own_result(run: Run, tmp_path: Path) -> None:
    """A short wait that has failed does not decide a longer one."""
    tests = f"""
import pathlib, pytest

@pytest.mark.precheck("file://{tmp_path}/done", timeout=0.1)
def test_short(): pass

def test_create(): pathlib.Path("done").write_text("yes")

@pytest.mark.precheck("file://{tmp_path}/done", timeout=30)
def test_long(): pass
"""
    assert "2 passed, 1 error" in run(tests).stdout


def test_another_value_has_its_own_result(run: Run, web: ScriptedHTTP) -> None:
    """After a variable has changed, the same text means another target."""
    web.on("*", respond(200))
    tests = f"""
import os, pytest
os.environ["PAGE"] = "a"
pytestmark = pytest.mark.precheck("{web.url}/$(PAGE)#user=app#password-env=PASSWORD")

def test_first(): os.environ["PAGE"] = "b"
def test_other_page(): os.environ["PASSWORD"] = "another"
def test_other_password(): os.environ["UNRELATED"] = "1"
def test_same(): pass
"""
    assert "4 passed" in run(tests).stdout
    assert [request.target for request in web.requests] == ["/a", "/b", "/b"]


def test_an_interrupted_wait(run: Run, enter: Enter) -> None:
    """The traceback of pytest-timeout shows no password."""
    closed = enter(Server(hang, opened=False)).address
    tests = f'import pytest\n@pytest.mark.precheck("redis://:hunter2@{closed}")\ndef test(): pass'
    done = run(tests, "-p", "timeout", "--timeout=1", "--showlocals", "--full-trace")
    assert "Failed: Timeout" in done.stdout
    assert "hunter2" not in done.stdout


@pytest.mark.parametrize("workers", ["0", "2"])
def test_skip_on_request(run: Run, enter: Enter, workers: str) -> None:
    """With --precheck-skip, only the marked tests are skipped. The report has the cause."""
    closed = enter(Server(hang, opened=False)).address
    tests = MANY.format(marker=f"'redis://:hunter2@{closed}', timeout=1")
    done = run(tests, "--precheck-skip", "-rs", "-n", workers)
    assert done.returncode == 0
    assert "1 passed, 6 skipped" in done.stdout
    assert "[refused]" in done.stdout


def test_skip_all_tests(run: Run, enter: Enter) -> None:
    """If a target of all tests is not ready, --precheck-skip skips them all after one wait."""
    closed = enter(Server(hang, opened=False)).address
    options = "--precheck-skip", f"-oprecheck_targets={closed}", "-oprecheck_timeout=200ms"
    done = run("def test_one(): pass\ndef test_two(): pass", *options)
    assert done.returncode == 0
    assert "2 skipped" in done.stdout
    assert done.stdout.count("precheck: waiting") == 1


@pytest.mark.parametrize("options", [[], ["--precheck-skip"]])
def test_errors(run: Run, options: list[str]) -> None:
    """An error fails the test without a traceback, and says what to write."""
    remedies = {
        "": "write @pytest.mark.precheck(",
        '"db:1", time=3': "write @pytest.mark.precheck(",
        '["db:1"]': "write *targets",
        '"db:1", timeout="soon"': "use a value like 500ms",
        '"db:1", "postgresq://app:hunter2@db"': "target 2 of the marker precheck",
    }
    tests = "import pytest\n" + "".join(
        f"@pytest.mark.precheck({marker})\ndef test_{number}(): pass\n"
        for number, marker in enumerate(remedies)
    )
    done = run(tests, "--showlocals", *options)
    reports = done.stdout.split("ERROR at setup")[1:]
    for report, remedy in zip(reports, remedies.values(), strict=True):
        assert remedy in report
    assert "plugin.py" not in done.stdout


def test_a_setting_of_the_wrong_type(run: Run) -> None:
    """pytest's own error would show the password."""
    settings = "pyproject.toml", '[tool.pytest]\nprecheck_targets = "redis://:hunter2@cache"'
    done = run("def test_it(): pass", settings=settings)
    assert "precheck_targets must be a list of strings" in done.stdout


def test_unused(tmp_path: Path) -> None:
    """pytest finds the plugin, which loads nothing else. A program may import the package first."""
    (tmp_path / "test_it.py").write_text(
        "import sys\n"
        "def test_it():\n"
        "    print(*sorted(name for name in sys.modules if name.startswith('service_precheck.')))"
    )
    script = "import sys, pytest, service_precheck; sys.exit(pytest.main(['-qs', '-Werror']))"
    output = subprocess.check_output([sys.executable, "-c", script], cwd=tmp_path, text=True)
    modules = [name.removeprefix("service_precheck.") for name in output.splitlines()[0].split()]
    assert modules == ["integrations", "integrations.pytest", "integrations.pytest.plugin"]


def test_a_test_removes_a_variable(run: Run, web: ScriptedHTTP) -> None:
    """The targets of all tests need their variables only before the first test."""
    web.on("/", respond(200))
    tests = "import os\ndef test_first(): del os.environ['PASSWORD']\ndef test_second(): pass"
    target = web.url.replace("://", "://app:env(PASSWORD)@")
    assert "2 passed" in run(tests, "-o", f"precheck_targets={target}").stdout


def test_skipped_targets(run: Run) -> None:
    """With `#on-timeout=start`, the test runs without its targets."""
    tests = """
import pytest
START = "#timeout=100ms#on-timeout=start"

@pytest.mark.precheck("env(NO_SUCH_URL)" + START, "file:///no/such/file" + START)
def test_it(): pass
"""
    assert "1 passed" in run(tests).stdout


def test_auto(run: Run, enter: Enter, monkeypatch: pytest.MonkeyPatch) -> None:
    """The tests wait for the servers in the environment."""
    server = enter(Server(hang))
    monkeypatch.setenv("DB_HOST", server.address)
    done = run(MANY.format(marker='"auto"'))
    assert "7 passed" in done.stdout
    assert f"waiting up to 60 s for {server.address}" in done.stdout


@pytest.mark.parametrize("target", ["auto", "env(REDIS_HOST)"])
def test_logins(target: str, run: Run, enter: Enter, monkeypatch: pytest.MonkeyPatch) -> None:
    """The tests do not run while the server refuses the password in the environment."""
    server = enter(Server(say(b"-WRONGPASS invalid username-password pair\r\n")))
    monkeypatch.setenv("REDIS_HOST", server.address)
    monkeypatch.setenv("REDIS_PASSWORD", "hunter2")
    done = run(MANY.format(marker=f'"{target}", timeout=2'))
    assert "1 passed, 6 errors" in done.stdout
    assert "auth-refused" in done.stdout
    assert any(b"hunter2" in connection.received for connection in server.connections)


def test_auto_fails_after_the_timeout(run: Run, monkeypatch: pytest.MonkeyPatch) -> None:
    """No test runs without its server."""
    monkeypatch.setenv("REDIS_URL", "redis://:pw@127.0.0.1:1")
    done = run(MANY.format(marker='"auto", timeout=0.5'))
    assert "1 passed, 6 errors" in done.stdout


def test_a_target_that_is_skipped_at_once(run: Run) -> None:
    """The tests pass, but the output says that nothing was checked."""
    done = run(MANY.format(marker='"env(UNSET_HOST):80#timeout=6s#on-timeout=start"'))
    assert done.returncode == 0
    assert "precheck: skipping env(UNSET_HOST):80: " in done.stdout
