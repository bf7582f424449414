"""The package without extras, as pip installs it in an environment of its own.

These tests need the package index.
"""

import re
import shlex
import subprocess
import sys
from pathlib import Path

import pytest

from harness.guides import ROOT
from harness.http_servers import ScriptedHTTP, respond
from harness.ports import free_port
from harness.process import Finished, run
from harness.sockets import Server

pytestmark = [pytest.mark.system, pytest.mark.smoke, pytest.mark.timeout(600)]

MAX_BYTES = 5_000_000
CLI = "run `pip install 'service-precheck[cli]'`"
CRYPTO = "run `pip install 'service-precheck[crypto]'`"
IMPORT_ALL = """
import importlib, pkgutil, service_precheck

for _, name, _ in pkgutil.walk_packages(service_precheck.__path__, "service_precheck."):
    if name.split(".")[1] not in ("__main__", "integrations", "stack"):
        try:
            importlib.import_module(name)
        except ImportError:
            print(name.partition(".")[2])
"""
MONITOR = """
import sys
from urllib.request import urlopen
from service_precheck import Monitor, wait

url, port = sys.argv[1:]
wait(url)
Monitor(url).serve(int(port), host="127.0.0.1")
wait(f"http://127.0.0.1:{port}/readyz")
for path in ("healthz", "", "metrics"):
    print(urlopen(f"http://127.0.0.1:{port}/{path}").headers.get_content_type())
"""


def pip(*arguments: str | Path) -> None:
    subprocess.run([sys.executable, "-m", "pip", "--quiet", *arguments], check=True)


class Environment:
    """A virtual environment that has only the package and its dependencies, not even pip."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        subprocess.run([sys.executable, "-m", "venv", "--without-pip", folder], check=True)
        self.install(ROOT)

    def install(self, *packages: str | Path) -> None:
        pip("--python", self.folder / "bin/python", "install", *packages)

    def run(self, program: str, *arguments: str, **options: object) -> Finished:
        return run(*arguments, command=[str(self.folder / "bin" / program)], **options)  # type: ignore[arg-type]


@pytest.fixture(scope="module")
def bare(tmp_path_factory: pytest.TempPathFactory) -> Environment:
    return Environment(tmp_path_factory.mktemp("bare"))


def test_other_packages_are_small(bare: Environment) -> None:
    """The dependencies need at most 5 MB, including their bytecode."""
    (packages,) = bare.folder.glob("lib/*/site-packages")
    others = [path for path in packages.iterdir() if not path.name.startswith("service_precheck")]
    files = [file for path in others for file in (path, *path.rglob("*")) if file.is_file()]
    assert 0 < sum(file.stat().st_size for file in files) <= MAX_BYTES


@pytest.mark.parametrize("machine", ["x86_64", "aarch64"])
def test_alpine_needs_no_compiler(machine: str, tmp_path: Path) -> None:
    """Each dependency has a wheel for musl, with each supported Python."""
    for python in ("3.14", "3.15"):
        platform = (f"--platform=musllinux_1_2_{machine}", f"--python-version={python}")
        pip("download", "--only-binary=:all:", *platform, f"--dest={tmp_path}", ROOT)
    assert list(tmp_path.glob(f"*musllinux*{machine}.whl"))


def test_modules_load(bare: Environment) -> None:
    """Only the modules of extras, and those for other frameworks or systems, need more."""
    done = bare.run("python", "-c", IMPORT_ALL)
    assert done.status == 0, done.stderr
    assert set(done.stdout.split()) == {
        *("cli.completion", "cli.rollout_run", "cli.stacks"),
        *("kubernetes.kubeconfig", "kubernetes.kubeconfig_fields", "formats.yaml"),
        *("report.display", "report.live", "report.table"),
        *("net.aws.chain", "protocols.mysql.rsa", "protocols.nats.nkeys", "protocols.sql.worker"),
        "system.windows",
    }


def test_a_terminal_gets_plain_lines(bare: Environment, web: ScriptedHTTP) -> None:
    """Without `rich`, the gate prints the same lines as in a log."""
    web.on("*", respond(200))
    for options in ((), ("--output", "live")):
        done = bare.run("service-precheck", *options, web.url, tty=(80, 24))
        assert done.status == 0
        assert "ready" in done.stdout
        assert "\x1b[?25l" not in done.stdout


def test_library_and_monitor(bare: Environment, web: ScriptedHTTP) -> None:
    """The library waits, and the monitor serves JSON, HTML and metrics."""
    web.on("*", respond(200))
    done = bare.run("python", "-c", MONITOR, web.url, str(free_port()))
    types = ["application/health+json", "text/html", "text/plain"]
    assert done.stdout.split() == types, done.stderr


def test_pytest_plugin(tmp_path: Path) -> None:
    """The plugin waits for the target of a marker."""
    environment = Environment(tmp_path / "environment")
    environment.install("pytest")
    with Server() as server:
        marker = f"@pytest.mark.precheck({server.address!r})"
        (tmp_path / "test_it.py").write_text(f"import pytest\n{marker}\ndef test(): pass\n")
        done = environment.run("pytest", "--strict-markers", "test_it.py", cwd=tmp_path)
        assert "1 passed" in done.stdout
        assert server.connections


def test_each_subcommand(bare: Environment) -> None:
    """A subcommand and its help work, or give status 2 and the command that installs the extra."""
    names = re.findall(r"^  ([a-z]+)  ", bare.run("precheck", "--help").stdout, re.MULTILINE)
    refused = set()
    for name in names:
        for arguments in ((name, "--help"), ("help", name)):
            done = bare.run("precheck", *arguments)
            if done.status != 0:
                assert (done.status, CLI in done.stderr) == (2, True), done.stderr
                refused.add(name)
    assert refused == {"completion", "graph", "lint", "rollout", "why"}


@pytest.mark.parametrize(
    ("target", "message"),
    [
        ("nats://127.0.0.1:1#creds-file=/run/nats.creds", CRYPTO),
        ("postgresql://app:secret@127.0.0.1:1/shop?channel_binding=require", CRYPTO),
        ("kube://service/db#kubeconfig=/etc/kubeconfig", CLI),
        ("job migrate", CLI),
        ("'until nc -z db 5432; do sleep 1; done'", "1 error in the input"),
    ],
)
def test_errors_come_before_waiting(bare: Environment, target: str, message: str) -> None:
    """A target that cannot work gives status 2 at once, without a traceback."""
    done = bare.run("service-precheck", *shlex.split(target))
    assert done.status == 2
    assert message in done.stderr
