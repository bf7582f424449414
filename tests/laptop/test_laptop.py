"""The installed package on Windows and macOS, with the lines from our guides.

TEST_SERVERS lists the URLs of running servers, each with a password. The first is PostgreSQL.
"""

import asyncio
import os
import shutil
import socket
import subprocess
import sys
import sysconfig
import threading
from collections.abc import Iterator
from contextlib import closing
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from urllib.parse import quote, urlsplit

import pytest

import service_precheck
from service_precheck.arguments import SUBCOMMANDS

ROOT = Path(__file__).parents[2]
SERVERS = os.environ["TEST_SERVERS"].split()
PRECHECK = str(shutil.which("precheck", path=sysconfig.get_path("scripts")))
IS_WINDOWS = sys.platform == "win32"


def run(*words: str, status: int = 0, stdin: str = "", **variables: str) -> str:
    """Return all output of a program, after checking its exit status."""
    done = subprocess.run(
        words, input=stdin, env=os.environ | variables, capture_output=True, encoding="utf-8"
    )
    output = done.stdout + done.stderr
    assert done.returncode == status, output
    assert "Traceback" not in output, output
    return output


def cause(target: str) -> str | None:
    (state,) = service_precheck.check(target).states
    assert state.ready or state.cause
    return state.cause


@pytest.fixture(autouse=True)
def _in_new_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


@pytest.fixture
def closed_port() -> int:
    with socket.create_server(("127.0.0.1", 0)) as server:
        return int(server.getsockname()[1])


@pytest.fixture
def site() -> Iterator[str]:
    """Return the URL of a server for the test's folder."""
    with ThreadingHTTPServer(("127.0.0.1", 0), SimpleHTTPRequestHandler) as server:
        threading.Thread(target=server.serve_forever).start()
        yield f"http://localhost:{server.server_port}"
        server.shutdown()


@pytest.mark.parametrize("url", SERVERS, ids=lambda url: url.partition(":")[0])
def test_a_server(url: str) -> None:
    """The library logs in, and notices a wrong password. The gate finds the server, too."""
    assert service_precheck.wait(url, timeout=30)
    assert asyncio.run(service_precheck.wait_async(url, timeout=30))
    assert cause(url.replace("@", "wrong@")) == "auth-refused"
    assert "in SHOP_URL" in run(PRECHECK, "--timeout=30s", "auto#ignore=TEST_*", SHOP_URL=url)


def test_a_port_that_opens_late(closed_port: int) -> None:
    """The gate reports the refusal, waits, and then returns its command's status."""
    words = [PRECHECK, f"localhost:{closed_port}", "--", sys.executable, "-c", "exit(7)"]
    with subprocess.Popen(words, stderr=subprocess.PIPE, text=True) as gate:
        assert gate.stderr
        assert any("[refused]" in line for line in gate.stderr)
        with socket.create_server(("127.0.0.1", closed_port)):
            assert gate.wait() == 7


def test_other_exit_statuses(closed_port: int) -> None:
    """They are the same as on Linux."""
    run(PRECHECK, "--timeout=1s", f"localhost:{closed_port}", status=124)
    run(PRECHECK, "localhost", "--", "no-such-program", status=127)
    run(PRECHECK, "check", f"localhost:{closed_port}", status=1)


def test_names() -> None:
    """The system provides addresses. Other records come from its DNS server."""
    assert "the system's resolver" in run(PRECHECK, "check", "localhost")
    for target in ("db.invalid", "dns://db.invalid#type=SRV"):
        assert cause(target) in ("name-not-found", "resolver-failure", "resolver-timeout")


def test_files_and_http(site: str) -> None:
    """A regular expression runs in a process of its own."""
    file = Path("a page").absolute()
    assert cause(file.as_uri()) == "missing-object"
    file.write_text("version 12")
    assert cause(f"{file.as_uri()}#contains=12#writable") is None
    assert cause(f"{site}/a%20page#matches=1[0-9]") is None
    assert cause(f"{site}/a%20page#matches=2[0-9]") == "unexpected-body"


@pytest.mark.parametrize(
    ("code", "expected"),
    [("pass", None), ("exit(1)", "not-ready"), ("import time; time.sleep(999)", "no-reply")],
)
def test_exec(code: str, expected: str | None) -> None:
    """The status of the program decides, and a program that hangs is ended."""
    program = Path(sys.executable).as_uri().replace("file:", "exec:")
    assert cause(f"{program}#arg=-c#arg={quote(code)}") == expected


def test_what_windows_lacks() -> None:
    """Nobody waits for ever for something that cannot work."""
    run(PRECHECK, "--timeout=1s", "unix:///a.sock", status=2 if IS_WINDOWS else 124)
    for name in SUBCOMMANDS:
        run(PRECHECK, name, "--help", status=2 if IS_WINDOWS and name == "monitor" else 0)


def test_subcommands() -> None:
    """The demo also covers a login. Pipes contain UTF-8."""
    run(PRECHECK, "demo")
    run(PRECHECK, "explain", SERVERS[0])
    run(PRECHECK, "graph", str(ROOT / "examples/kubernetes"))
    pod = (
        "{apiVersion: v1, kind: Pod, metadata: {name: ショップ},"
        " spec: {initContainers: [{image: service-precheck, args: ['db:80']}]}}"
    )
    assert "pod/ショップ: it waits for db:80" in run(PRECHECK, "lint", "-", stdin=pod)


KUBECTL_PROJECT = """
build-system = {requires = [], build-backend = "flit_core.buildapi"}
project = {name = "replay", version = "1", description = "x", scripts = {kubectl = "replay:main"}}
"""
KUBECTL = """
from tests.stack import kubectl

def main():
    kubectl.main("crash-with-last-words")
"""


def test_why(tmp_path: Path) -> None:
    """It runs a kubectl that answers from a snapshot. Only pip can make a kubectl.exe of it."""
    Path("pyproject.toml").write_text(KUBECTL_PROJECT)
    Path("replay.py").write_text(KUBECTL)
    run(sys.executable, "-m", "pip", "install", "--no-build-isolation", "--target=made", ".")
    programs = os.pathsep.join((str(tmp_path / "made/bin"), os.environ["PATH"]))
    modules = os.pathsep.join(map(str, (ROOT, tmp_path)))
    answer = run(PRECHECK, "why", "web", status=1, PATH=programs, PYTHONPATH=modules)
    assert "its log ends with" in answer


TESTS = """
import pytest

@pytest.mark.parametrize("number", range(4))
@pytest.mark.precheck({ready!r})
def test_ready(number): ...

@pytest.mark.parametrize("number", range(4))
@pytest.mark.precheck("localhost:{port}", timeout="10s")
def test_blocked(number): ...
"""


def test_the_pytest_plugin(closed_port: int) -> None:
    """Two processes share their waits."""
    Path("test_shop.py").write_text(TESTS.format(ready=SERVERS[0], port=closed_port))
    output = run(sys.executable, "-m", "pytest", "-n2", "-pno:hypothesispytest", status=1)
    assert "4 passed, 4 errors" in output, output
    assert "[refused]" in output
    assert "OSError" not in output


def test_the_monitor(closed_port: int, caplog: pytest.LogCaptureFixture) -> None:
    """The application uses its dependency. On Windows, it gets one warning."""
    with closing(service_precheck.Monitor(f"{SERVERS[0]}#name=db")) as health:
        health.serve(closed_port)
        assert health.wait(30)
        with health.track("db"):
            assert health["db"] is True
        assert health.status() != "fail"
    assert len(caplog.records) == IS_WINDOWS


SETTINGS = """
INSTALLED_APPS += ("service_precheck.integrations.django",)
DATABASES["default"] = dict(
    ENGINE="django.db.backends.postgresql", NAME="postgres", HOST={url.hostname!r},
    PORT={url.port}, USER={url.username!r}, PASSWORD={url.password!r},
)
"""
WSGI = """
from service_precheck.integrations.django.monitor import health

health.serve(8081)
"""


def test_django(closed_port: int) -> None:
    """A new project waits for its database, and `runserver` answers."""
    run(sys.executable, "-m", "django", "startproject", "shop", ".")
    for name, lines in (("settings", SETTINGS.format(url=urlsplit(SERVERS[0]))), ("wsgi", WSGI)):
        with Path(f"shop/{name}.py").open("a") as file:
            file.write(lines)
    manage = sys.executable, "manage.py"
    run(*manage, "precheck", "--timeout", "60s")
    with subprocess.Popen([*manage, "runserver", "--noreload", str(closed_port)]) as server:
        try:
            assert service_precheck.wait(f"http://127.0.0.1:{closed_port}/", timeout=120)
        finally:
            server.kill()
