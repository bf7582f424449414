"""The guide's recipe with a real engine, and with both Debian's and the newest Compose."""

from __future__ import annotations

import itertools
import shutil
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest
import yaml

from image.variants import Variant
from tests.bed.guides import ROOT, commands, guide
from tests.bed.process import need_cached
from tests.docker.engine import Engine, Result, running_engine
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

    def compose(self, *words: str) -> Result:
        """Run Compose in the project's folder."""
        (self.folder / "compose.yaml").write_text(yaml.safe_dump(self._document))
        return self._engine.run("env", f"--chdir={self.folder}", *self._program, *words)

    def use_late_server(self, then: str = "exit 7") -> None:
        """Delay the database. The application tries to log in once, and then runs a command."""
        self.services["db"]["environment"]["DELAY"] = "4"
        command = ["sh", "-c", f"{LOGIN} && {then}"]
        self.services["app"] |= {"image": "postgres:17", "secrets": ["db"], "command": command}


@pytest.fixture(scope="module")
def engine(dist: Path) -> Iterator[Engine]:
    with running_engine() as engine:
        engine.load(dist / Variant.DEFAULT.archive, "service-precheck")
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


def test_the_guide(project: Project) -> None:
    """The unchanged example works with the guide's commands."""
    lines = [words[2:] for words in commands(guide("compose")) if words[1] == "compose"]
    results = [project.compose(*words) for words in lines]
    assert {done.returncode for done in results} == {0}, results
    assert "The database is ready." in results[0].stdout


@pytest.mark.parametrize("words", [RUN, TESTS], ids=" ".join)
def test_the_status_is_that_of_the_application(project: Project, words: tuple[str, ...]) -> None:
    """The application waits for a late server, and runs to its end."""
    project.use_late_server(then="sleep 1; exit 7")
    done = project.compose(*words)
    assert (done.returncode, "logged in" in done.stdout) == (7, True), done.stdout


def test_up(project: Project) -> None:
    """A plain `up` waits for a late server. It ends after the application has stopped that."""
    stop = "psql -h db -U app shop -c \"COPY (SELECT) TO PROGRAM 'kill -INT 1'\""
    project.use_late_server(then=f"PGPASSWORD=$$(cat /run/secrets/db) {stop}")
    output = project.compose(*UP).stdout
    assert output.index("[refused]") < output.index("logged in")


def test_wait_and_day_two(project: Project, engine: Engine) -> None:
    """`up --wait` waits for a late server. So does `run`, after a stop, a restart or an upgrade."""

    def can_log_in() -> None:
        done = project.compose(*RUN, "sh", "-c", LOGIN.replace("$$", "$"))
        assert (done.returncode, "logged in" in done.stdout) == (0, True), done.stdout

    project.use_late_server(then="sleep 600")
    assert project.compose(*WAIT).returncode == 0
    engine.until(lambda: "logged in" in project.compose("logs", "app").stdout)
    project.compose("stop", "db")
    engine.until(lambda: "ready" in project.compose("ps", "--status=exited", "--services").stdout)
    assert "db has stopped" in project.compose("logs", "ready").stdout
    can_log_in()
    project.compose("restart", "db")
    can_log_in()
    project.services["db"]["environment"]["VERSION"] = "2"
    can_log_in()


@pytest.mark.parametrize("words", [UP, WAIT, RUN, TESTS], ids=" ".join)
def test_a_wrong_password(project: Project, words: tuple[str, ...]) -> None:
    """Each command fails, the application never starts, and the gate's log has the reason."""
    project.services["db"]["environment"]["POSTGRES_PASSWORD"] = "another"
    project.services["ready"]["command"][1] = "--timeout=5s"
    done = project.compose(*words)
    assert done.returncode != 0, done.stdout
    assert "The database is ready." not in done.stdout + project.compose("logs", "app").stdout
    assert "`docker compose logs ready`" in guide("compose")
    assert "auth-refused" in project.compose("logs", "ready").stdout


def test_a_suggested_gate(project: Project) -> None:
    """The application fails without `suggest`'s override file, and logs in with it."""
    (project.folder / ".env").write_text("PASSWORD=canary\n")
    del project.services["ready"]
    project.services["db"]["environment"] |= {"POSTGRES_PASSWORD": "${PASSWORD}", "DELAY": "600"}
    project.services["app"] = {
        "image": "shop",
        "command": ["sh", "-c", 'psql "$$DATABASE_URL" -c SELECT'],
        "environment": {"DATABASE_URL": "postgres://app:${PASSWORD}@db/shop"},
        "depends_on": ["db"],
    }
    assert "Connection refused" in project.compose(*RUN).stdout
    tools = Path(need_cached("docker-compose")).parent
    suggest = [str(Path(sys.executable).with_name("precheck")), "suggest", "compose.yaml"]
    override = subprocess.check_output(suggest, cwd=project.folder, env={"PATH": tools}, text=True)
    assert "canary" not in override
    (project.folder / "compose.override.yaml").write_text(override)
    project.services["db"]["environment"]["DELAY"] = "4"
    assert "(1 row)" in project.compose(*RUN).stdout
    assert "ready: postgresql://app:***@db" in project.compose("logs", "app-ready").stdout
