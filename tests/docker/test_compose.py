"""The guide's examples with a real engine, and with three versions of Compose."""

import itertools
import re
import shutil
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
import yaml

from harness.docker.engine import Engine, Result, running_engine
from harness.guides import ROOT, blocks, commands, guide, section
from harness.process import need_cached
from image.variants import Variant
from service_precheck.core.project import DEFAULT_IMAGE
from tools.servers import chroot

pytestmark = pytest.mark.timeout(300)

LOGIN = (
    "PGPASSWORD=$$(cat /run/secrets/db) psql -h db -U app shop -Atc \"SELECT 'logged ' || 'in'\""
)
UP = ("up",)
WAIT = ("up", "--wait")
RUN = ("run", "--rm", "app")
ALL_TESTS = ("up", "--exit-code-from", "app")
# If Compose 5.8 follows the gate, too, and sees it exit, it waits for ever for the application.
TESTS = (*ALL_TESTS, "app")
HEALTHCHECK, PRE_START, SERVICE = "healthcheck.yaml", "pre-start.yaml", "compose.yaml"
STARTED = "The application has started."
PAGE = section(guide("compose"), "Compose")
# Debian's Compose 2 has no `pre_start`. In 5.5, a hook cannot have an `entrypoint`.
OLDER = ("debian", "5.5")
EVERY_GATE = [(PRE_START, "newest"), *((SERVICE, version) for version in (*OLDER, "newest"))]
_numbers = itertools.count()


class Project:
    """A copy of an example. A test may change `services` before each command."""

    def __init__(self, engine: Engine, example: str, *program: str) -> None:
        self.folder = engine.work / f"shop{next(_numbers)}"
        shutil.copytree(ROOT / "examples/compose", self.folder)
        self._engine, self._program = engine, program
        self.document = yaml.safe_load((self.folder / example).read_text())
        self.services = self.document["services"]
        self.services["db"]["volumes"] = [".:/late"]
        # The database does not start while this file exists.
        self.hold = self.folder / "hold"

    def run(self, *words: str) -> Result:
        """Run Compose in the project's folder, with exactly these arguments."""
        return self._engine.run("env", f"--chdir={self.folder}", *self._program, *words)

    def compose(self, *words: str) -> Result:
        """Run Compose on the changed example."""
        (self.folder / "changed.yaml").write_text(yaml.safe_dump(self.document))
        return self.run("--file=changed.yaml", *words)

    def late(self, *words: str) -> Result:
        """Run Compose. A database that starts meanwhile is late, until a check has noticed."""
        start = time.time()
        self.hold.touch()
        with ThreadPoolExecutor() as pool:
            running = pool.submit(self.compose, *words)
            try:
                self._engine.until(lambda: running.done() or self._has_check_failed(start))
            finally:
                self.hold.unlink()
            return running.result()

    def _has_check_failed(self, since: float) -> bool:
        run, name = self._engine.run, self.folder.name
        if "healthcheck" in self.services["db"]:
            return "no response" in run("docker", "inspect", f"{name}-db-1").stdout
        filters = (f"-flabel=com.docker.compose.project={name}", f"-fancestor={DEFAULT_IMAGE}")
        gates = self._engine.docker("ps", "--quiet", *filters).split()
        logs = (run("docker", "logs", f"--since={since}", gate).stdout for gate in gates)
        return any("[refused]" in log for log in logs)

    def stop_database(self) -> None:
        """Stop the database, and keep it from starting again."""
        self.hold.touch()
        self._engine.docker("stop", f"{self.folder.name}-db-1")

    def application(self, field: str) -> str:
        """Return a field of the state of the application's container."""
        template = f"--format={{{{.State.{field}}}}}"
        return self._engine.docker("inspect", template, f"{self.folder.name}-app-1")

    def log_in(self, then: str, host: str = "db") -> None:
        """Let the application try to log in once, and then run a command."""
        command = ["sh", "-c", f"{LOGIN.replace('-h db', f'-h {host}')} && {then}"]
        self.services["app"] |= {"image": "postgres:17", "secrets": ["db"], "command": command}


@pytest.fixture(scope="module")
def engine(dist: Path) -> Iterator[Engine]:
    with running_engine() as engine:
        engine.load(dist / Variant.DEFAULT.archive, DEFAULT_IMAGE)
        engine.import_root(chroot.OLDER)
        engine.build_stand_ins("alpine:3", "postgres:17")
        for program in ("docker-compose", "new-docker-compose"):
            shutil.copy(need_cached(program), engine.work / program)
        yield engine


@pytest.fixture
def project(engine: Engine, example: str, version: str) -> Iterator[Project]:
    programs = {
        "debian": ("docker", "compose"),
        "5.5": (f"{engine.work}/docker-compose",),
        "newest": (f"{engine.work}/new-docker-compose",),
    }
    project = Project(engine, example, *programs[version])
    yield project
    # All versions can read the default file.
    project.run("down", "--timeout=0", "--remove-orphans")


def using(*examples: str) -> pytest.MarkDecorator:
    """Run a test with these examples, and with the oldest and newest Compose that read them."""
    pairs = [(example, "newest") for example in examples]
    pairs += [(example, "debian") for example in examples if example != PRE_START]
    return pytest.mark.parametrize(("example", "version"), pairs)


@pytest.mark.smoke
@using(HEALTHCHECK, PRE_START, SERVICE)
def test_the_guide(project: Project, example: str) -> None:
    """Each example, without a change, passes the commands in the guide."""
    lines = commands(PAGE)
    assert lines[0][-2:] == list(WAIT)
    for docker, compose, *words in lines:
        assert (docker, compose) == ("docker", "compose")
        done = project.run(f"--file={example}", *words)
        assert done.returncode == 0, done.stdout
        assert "down" in words or project.application("Status") == "running"


def test_the_guide_shows_the_hook_of_the_example() -> None:
    """The other tests run the example."""
    _, hook = map(yaml.safe_load, blocks(PAGE, "yaml"))
    example = yaml.safe_load((ROOT / "examples/compose" / PRE_START).read_text())
    assert hook == {"pre_start": example["services"]["app"]["pre_start"]}


@pytest.mark.parametrize(("example", "version"), EVERY_GATE)
def test_a_service_with_an_entrypoint(project: Project) -> None:
    """The gate runs its own program, whatever the application's entry point and PATH are."""
    project.log_in(then="exit 7")
    app = project.services["app"]
    *app["entrypoint"], script = app["command"]
    app["command"] = [script]
    # The service `ready` shares this mapping, so it gets the variable, too.
    app["environment"]["PATH"] = "/usr/lib/postgresql/15/bin:/usr/bin:/bin"
    done = project.late(*TESTS)
    assert (done.returncode, "logged in" in done.stdout) == (7, True), done.stdout


@pytest.mark.parametrize(("example", "version"), EVERY_GATE)
def test_extra_hosts(project: Project) -> None:
    """The hook inherits them. The gate as a service needs its own copy."""
    project.document["networks"] = {"default": {"ipam": {"config": [{"subnet": "10.9.0.0/24"}]}}}
    project.services["db"]["networks"] = {"default": {"ipv4_address": "10.9.0.99"}}
    project.services["app"]["environment"]["DB_HOST"] = "outside"
    for name in project.services.keys() - {"db"}:
        project.services[name]["extra_hosts"] = ["outside:10.9.0.99"]
    project.log_in(then="exit 7", host="outside")
    done = project.late(*TESTS)
    assert (done.returncode, "logged in" in done.stdout) == (7, True), done.stdout


@using(HEALTHCHECK, SERVICE)
@pytest.mark.parametrize("words", [RUN, TESTS, ALL_TESTS], ids=" ".join)
def test_the_status_is_that_of_the_application(project: Project, words: tuple[str, ...]) -> None:
    """The application waits for a late server, and runs to its end."""
    project.log_in(then="sleep 1; exit 7")
    done = project.late(*words)
    assert (done.returncode, "logged in" in done.stdout) == (7, True), done.stdout


@using(SERVICE)
def test_up(project: Project) -> None:
    """A plain `up` waits for a late server. It ends after the application has stopped that."""
    stop = "psql -h db -U app shop -c \"COPY (SELECT) TO PROGRAM 'kill -INT 1'\""
    project.log_in(then=f"PGPASSWORD=$$(cat /run/secrets/db) {stop}")
    output = project.late(*UP).stdout
    assert output.index("[refused]") < output.index("logged in")


@using(SERVICE)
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


@using(SERVICE)
@pytest.mark.parametrize("words", [UP, WAIT, RUN, TESTS], ids=" ".join)
def test_a_wrong_password(project: Project, words: tuple[str, ...]) -> None:
    """Each command fails, the application never starts, and the gate's log has the reason."""
    project.services["db"]["environment"]["POSTGRES_PASSWORD"] = "another"
    project.services["ready"]["command"][1] = "--timeout=5s"
    project.services["app"]["command"] = ["echo", STARTED]
    assert project.compose("run", "--rm", "ready", "postgres://db").returncode == 0
    done = project.compose(*words)
    assert done.returncode != 0, done.stdout
    assert STARTED not in done.stdout + project.compose("logs", "app").stdout
    assert "auth-refused" in project.compose("logs", "ready").stdout


@using(HEALTHCHECK, PRE_START, SERVICE)
def test_a_restart_does_not_wait(project: Project, engine: Engine) -> None:
    """Both Compose and Docker restart the application while its database is down."""
    assert project.compose(*WAIT).returncode == 0
    project.stop_database()
    starts = {project.application("StartedAt")}
    assert project.compose("restart", "app").returncode == 0
    starts.add(project.application("StartedAt"))
    engine.docker("restart", f"{project.folder.name}-app-1")
    starts.add(project.application("StartedAt"))
    assert len(starts) == 3


@using(HEALTHCHECK)
def test_a_health_check_misses_a_wrong_password(project: Project) -> None:
    """`pg_isready` succeeds, so the application starts and fails."""
    project.services["db"]["environment"]["POSTGRES_PASSWORD"] = "another"
    project.log_in(then="true")
    assert "password authentication failed" in project.compose(*RUN).stdout


@using(SERVICE)
def test_localhost_is_not_the_server(project: Project) -> None:
    """A published port does not lead to the server from the gate's container, but its name does."""
    project.services["db"]["ports"] = ["5432:5432"]
    project.services["ready"]["environment"] = {"DATABASE_URL": "postgres://db:5432"}
    assert project.compose("run", "--rm", "ready", "env(DATABASE_URL)").returncode == 0
    check = ("run", "--rm", "--entrypoint=precheck", "ready", "check")
    assert "refused" in project.compose(*check, "localhost:5432#attempt-timeout=60s").stdout


@using(PRE_START)
def test_pre_start_waits(project: Project) -> None:
    """The gate gets the application's network, variables and secret. It runs again after a stop."""
    app = project.services["app"]
    project.services["db"]["networks"] = app["networks"] = ["backend"]
    project.document["networks"] = {"backend": {}}
    project.log_in(then="sleep 1; exit 7")
    for _ in range(2):
        done = project.late(*TESTS)
        assert (done.returncode, "logged in" in done.stdout) == (7, True), done.stdout


@using(PRE_START)
def test_commands_that_skip_pre_start(project: Project) -> None:
    """`run` does not wait. Neither does `up`, while the application is running."""
    assert project.compose(*WAIT).returncode == 0
    project.stop_database()
    assert project.compose(*WAIT).returncode == 0
    assert project.compose("stop", "app").returncode == 0
    done = project.compose(*RUN, "echo", STARTED)
    assert (done.returncode, STARTED in done.stdout) == (0, True), done.stdout


@using(PRE_START)
@pytest.mark.parametrize("words", [UP, WAIT, TESTS], ids=" ".join)
def test_pre_start_times_out(project: Project, words: tuple[str, ...]) -> None:
    """Compose starts no application, and its error contains the gate's reason."""
    project.hold.touch()
    project.services["app"]["pre_start"][0]["command"][0] = "--timeout=1s"
    done = project.compose(*words)
    assert done.returncode != 0
    assert "gave up" in done.stdout.partition("exited with code 124")[2], done.stdout
    assert project.application("Status") == "created"


@using(PRE_START)
def test_start_fails_with_pre_start(project: Project) -> None:
    """After `stop`, only `up` starts the application again."""
    assert project.compose(*WAIT).returncode == 0
    assert project.compose("stop", "app").returncode == 0
    done = project.compose("start", "app")
    assert done.returncode != 0, done.stdout
    assert project.compose(*WAIT).returncode == 0
    assert project.application("Status") == "running"


@pytest.mark.parametrize(("example", "version"), [(PRE_START, version) for version in OLDER])
def test_an_older_compose_rejects_pre_start(project: Project) -> None:
    """It does not silently start the application without the gate."""
    done = project.compose(*WAIT)
    assert done.returncode != 0
    assert re.search("pre_start.* not allowed", done.stdout), done.stdout


@pytest.mark.parametrize(("example", "version"), [(SERVICE, "newest")])
def test_auto_in_miniflux(project: Project, engine: Engine) -> None:
    """With the lines from the guide, Miniflux waits for a late database. Without, it restarts."""
    folder = engine.folder()
    shutil.copy(need_cached("miniflux"), folder)
    lines = blocks(section(guide("compose"), "Your own image"), "dockerfile")[0]
    (folder / "Dockerfile").write_text(f"FROM alpine:3\nCOPY miniflux /bin/my-app\n{lines}")
    engine.docker("build", "--tag=miniflux", folder)
    password = (project.folder / "db-password").read_text().strip()
    url = f"postgres://app:{password}@db/shop?sslmode=disable"
    app = {"image": "miniflux", "restart": "always", "environment": [f"DATABASE_URL={url}"]}
    project.services["control"] = app | {"entrypoint": ["my-app"]}
    project.services["app"] = app | {"command": ["env", "RUN_MIGRATIONS=1", "my-app"]}
    del project.services["ready"]

    def restarts(service: str) -> str:
        name = f"{project.folder.name}-{service}-1"
        return engine.docker("inspect", "--format={{.RestartCount}}", name)

    project.hold.touch()
    assert project.compose("up", "--detach").returncode == 0
    engine.until(lambda: restarts("control") != "0")
    engine.until(lambda: "[refused]" in project.compose("logs", "app").stdout)
    project.hold.unlink()
    engine.until(lambda: "Starting HTTP server" in project.compose("logs", "app").stdout)
    assert restarts("app") == "0"
