"""The guide's recipe with a real engine, and with both Debian's and the newest Compose."""

from __future__ import annotations

import itertools
import shutil
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
import yaml

from image.variants import Variant
from service_precheck.core.project import DEFAULT_IMAGE, IMAGE
from tests.docker.engine import Engine, Result, running_engine
from tests.helpers.guides import ROOT, commands, guide
from tests.helpers.process import need_cached
from tools.servers import chroot

pytestmark = pytest.mark.timeout(300)

LOGIN = (
    "PGPASSWORD=$$(cat /run/secrets/db) psql -h db -U app shop -Atc \"SELECT 'logged ' || 'in'\""
)
UP = ("up",)
WAIT = ("up", "--wait")
RUN = ("run", "--rm", "app")
TESTS = ("up", "--exit-code-from", "app")
_numbers = itertools.count()


class Project:
    """A copy of the example. A test may change `services` before each command."""

    def __init__(self, engine: Engine, *program: str) -> None:
        self.folder = engine.work / f"shop{next(_numbers)}"
        shutil.copytree(ROOT / "examples/compose", self.folder)
        self._engine, self._program = engine, program
        self._document = yaml.safe_load((self.folder / "compose.yaml").read_text())
        self.services = self._document["services"]
        self.services["db"]["volumes"] = [".:/late"]
        self.hold = self.folder / "hold"

    def compose(self, *words: str) -> Result:
        """Run Compose in the project's folder."""
        (self.folder / "compose.yaml").write_text(yaml.safe_dump(self._document))
        return self._engine.run("env", f"--chdir={self.folder}", *self._program, *words)

    def late(self, *words: str, gate: str = "ready") -> Result:
        """Run Compose. A database that starts meanwhile is late, until the gate has noticed."""
        logs = ("docker", "logs", f"--since={time.time()}", f"{self.folder.name}-{gate}-1")
        self.hold.touch()
        with ThreadPoolExecutor() as pool:
            running = pool.submit(self.compose, *words)
            try:
                self._engine.until(
                    lambda: running.done() or "[refused]" in self._engine.run(*logs).stdout
                )
            finally:
                self.hold.unlink()
            return running.result()

    def log_in(self, then: str) -> None:
        """Let the application try to log in once, and then run a command."""
        command = ["sh", "-c", f"{LOGIN} && {then}"]
        self.services["app"] |= {"image": "postgres:17", "secrets": ["db"], "command": command}


@pytest.fixture(scope="module")
def engine(dist: Path) -> Iterator[Engine]:
    with running_engine() as engine:
        engine.load(dist / Variant.DEFAULT.archive, IMAGE)
        engine.docker("tag", IMAGE, DEFAULT_IMAGE)
        engine.import_root(chroot.OLDER)
        engine.build_stand_ins("alpine:3", "postgres:17")
        engine.docker("tag", "postgres:17", "shop")
        shutil.copy(need_cached("docker-compose"), engine.work)
        yield engine


@pytest.fixture(params=["debian", "newest"])
def project(request: pytest.FixtureRequest, engine: Engine) -> Iterator[Project]:
    programs = {"debian": ("docker", "compose"), "newest": (f"{engine.work}/docker-compose",)}
    project = Project(engine, *programs[request.param])
    yield project
    project.compose("down", "--timeout=0", "--remove-orphans")


@pytest.mark.smoke
def test_the_guide(project: Project) -> None:
    """The example works with the guide's commands."""
    lines = [words[2:] for words in commands(guide("compose")) if words[1] == "compose"]
    results = [project.compose(*words) for words in lines]
    assert {done.returncode for done in results} == {0}, results
    assert "The database is ready." in results[0].stdout


@pytest.mark.parametrize("words", [RUN, TESTS], ids=" ".join)
def test_the_status_is_that_of_the_application(project: Project, words: tuple[str, ...]) -> None:
    """The application waits for a late server, and runs to its end."""
    project.log_in(then="sleep 1; exit 7")
    done = project.late(*words)
    assert (done.returncode, "logged in" in done.stdout) == (7, True), done.stdout


def test_up(project: Project) -> None:
    """A plain `up` waits for a late server. It ends after the application has stopped that."""
    stop = "psql -h db -U app shop -c \"COPY (SELECT) TO PROGRAM 'kill -INT 1'\""
    project.log_in(then=f"PGPASSWORD=$$(cat /run/secrets/db) {stop}")
    output = project.late(*UP).stdout
    assert output.index("[refused]") < output.index("logged in")


def test_wait_and_day_two(project: Project, engine: Engine) -> None:
    """`up --wait` waits for a late server. So does `run`, after a stop, a restart or an upgrade."""

    def can_log_in() -> None:
        done = project.late(*RUN, "sh", "-c", LOGIN.replace("$$", "$"))
        assert (done.returncode, "logged in" in done.stdout) == (0, True), done.stdout

    project.log_in(then="sleep 600")
    assert project.late(*WAIT).returncode == 0
    engine.until(lambda: "logged in" in project.compose("logs", "app").stdout)
    for subcommand in ("stop", "kill", "restart"):
        project.hold.touch()
        engine.docker(subcommand, f"{project.folder.name}-db-1")
        assert engine.docker("wait", f"{project.folder.name}-ready-1") == "1"
        can_log_in()
    project.services["db"]["environment"]["VERSION"] = "2"
    can_log_in()


@pytest.mark.parametrize("words", [UP, WAIT, RUN, TESTS], ids=" ".join)
def test_a_wrong_password(project: Project, words: tuple[str, ...]) -> None:
    """Each command fails, the application never starts, and the gate's log has the reason."""
    project.services["db"]["environment"]["POSTGRES_PASSWORD"] = "another"
    project.services["ready"]["command"][1] = "--timeout=5s"
    assert project.compose("run", "--rm", "ready", "postgres://db").returncode == 0
    done = project.compose(*words)
    assert done.returncode != 0, done.stdout
    assert "The database is ready." not in done.stdout + project.compose("logs", "app").stdout
    assert "auth-refused" in project.compose("logs", "ready").stdout
