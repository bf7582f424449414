"""Starts the two applications, each with servers of its own."""

import json
import signal
import subprocess
import time
from collections.abc import Mapping
from contextlib import ExitStack, closing
from dataclasses import dataclass
from http.client import HTTPConnection, HTTPException
from pathlib import Path
from urllib.request import urlopen

from bench.launch import Failed
from harness.http_servers import respond
from harness.monitor.replicas import Replica
from harness.monitor.shop.scene import PASSWORD, ROOT, Servers
from harness.ports import free_port
from harness.process import SOURCE
from harness.protocols.postgresql.server import program
from harness.protocols.redis.server import Redis

ENVIRONMENT = ROOT / ".venv/outages"
PYTHON = str(ENVIRONMENT / "bin/python")
START_SECONDS = 180
WITHOUT_MONITOR = {"WITHOUT_MONITOR": "1"}


@dataclass(frozen=True)
class Application:
    """A public application. `page` is one of its own pages, which reads `table`."""

    name: str
    server: str
    workers: int
    page: str
    table: str


WAGTAIL = Application(
    "Wagtail",
    "gunicorn bench.outages.wagtail_site.wsgi --bind=127.0.0.1:{port}",
    workers=2,
    page="/",
    table="wagtailcore_page",
)
HORIZON = Application(
    "Horizon",
    "uvicorn bench.outages.horizon_api.asgi:app --port={port}",
    workers=1,
    page="/v1/namespaces/",
    table="namespace",
)


@dataclass(frozen=True)
class Reply:
    """The result of a request. The times are `monotonic()`. Without a reply, `status` is None."""

    sent: float
    ended: float
    status: int | None
    body: bytes = b""

    @property
    def has_failed(self) -> bool:
        """True for 5xx, or if there was no reply."""
        return self.status is None or self.status >= 500


def get(port: int, path: str, timeout: float, headers: Mapping[str, str] | None = None) -> Reply:
    """Request a path on a new connection."""
    sent = time.monotonic()
    with closing(HTTPConnection("127.0.0.1", port, timeout=timeout)) as connection:
        try:
            connection.request("GET", path, headers=headers or {})
            response = connection.getresponse()
            body = response.read()
        except OSError, HTTPException:
            return Reply(sent, time.monotonic(), None)
    return Reply(sent, time.monotonic(), response.status, body)


class Deployment(Servers):
    """The servers and the pods of an application. `folder` is the one that `install` fills."""

    def __init__(self, stack: ExitStack, application: Application, folder: Path) -> None:
        # This is PostgreSQL's default. The tests use less.
        super().__init__(stack, "max_connections = 100")
        self.application = application
        self.dump = folder / f"{application.name}.sql"
        self.broker = stack.enter_context(Redis())
        self.api.on("/missing", respond(404))
        self.api.on("/poll", [8.0, respond(200)])
        self.database.sql("GRANT ALL ON SCHEMA public TO app")
        self.url = f"postgresql://app:{PASSWORD}@{self.database.address}/postgres"
        self.env = {
            "PYTHONPATH": f"{SOURCE}:{ROOT}:{folder}",
            "API_URL": self.api.url,
            "BROKER_URL": f"redis://{self.broker.place}",
            "CACHE_URL": f"redis://{self.redis.place}",
            "DATABASE_PASSWORD": PASSWORD,
            "DATABASE_PORT": str(self.database.port),
            "DJANGO_SETTINGS_MODULE": "bench.outages.wagtail_site.settings",
            "HORIZON__AUTH__ACCESS_TOKEN__SECRET_KEY": "benchmark" * 4,
            "HORIZON__DATABASE__URL": self.url.replace("postgresql", "postgresql+asyncpg"),
            # The default folder is not in its package.
            "HORIZON__SERVER__STATIC_FILES__ENABLED": "false",
            # gunicorn puts its control socket here, and each pod has its own.
            "HOME": "/dev/shm",
        }
        self._stack = stack
        self._pods: list[Replica] = []

    def restore(self) -> None:
        """Fill the database. This is much faster than the migrations."""
        run(program("psql"), "--set=ON_ERROR_STOP=1", f"--file={self.dump}", self.url)

    def start(self, command: str, env: Mapping[str, str], *targets: str) -> Replica:
        """Run `python -m COMMAND` in a pod of its own."""
        argv = PYTHON, "-m", *command.split()
        workers = self.application.workers
        pod = Replica(*targets, workers=workers, argv=argv, env={**self.env, **env})
        self._pods.append(self._stack.enter_context(pod))
        return pod

    def start_worker(self, options: str, env: Mapping[str, str]) -> Replica:
        """Start Celery, and wait for it."""
        command = f"celery --app=bench.outages.wagtail_site.worker worker --loglevel=info {options}"
        pod = self.start(command, env)
        pod.wait_until(lambda: " ready." in pod.log, START_SECONDS)
        return pod

    def kill_pods(self) -> None:
        """Kill all pods, which also ends the requests that hang."""
        for pod in self._pods:
            pod.stop(signal.SIGKILL)


class Website:
    """The web server of a deployment, and a user who has logged in if that is necessary."""

    def __init__(self, deployment: Deployment, env: Mapping[str, str], options: str = "") -> None:
        application = deployment.application
        self.port = free_port()
        self._headers: dict[str, str] = {}
        address = f"127.0.0.1:{self.port}"
        command = f"{application.server.format(port=self.port)} {options}"
        self.pod = deployment.start(command, {**env, "ADDRESS": address})
        self.pod.wait_until(lambda: self.get(application.page).status is not None, START_SECONDS)
        if application is HORIZON:
            with urlopen(f"http://{address}/v1/auth/token", b"username=ann&password=any") as reply:
                self._headers["Authorization"] = f"Bearer {json.load(reply)['access_token']}"
        if self.get(application.page).status != 200:
            raise Failed(f"{application.name} does not work: {self.pod.log[-4000:]}")

    def get(self, path: str) -> Reply:
        """Request a path. Give up after a minute, as many proxies do."""
        return get(self.port, path, 60, self._headers)


def install(folder: Path) -> None:
    """Create Wagtail's project, and a dump of each application's migrated database."""
    run(str(ENVIRONMENT / "bin/wagtail"), "start", "mysite", str(folder))
    steps = {
        WAGTAIL: ("django migrate", "django collectstatic"),
        HORIZON: ("horizon.backend.db.migrations upgrade head",),
    }
    for application, commands in steps.items():
        with ExitStack() as stack:
            deployment = Deployment(stack, application, folder)
            for command in commands:
                run(PYTHON, "-m", *command.split(), env=deployment.env)
            run(program("pg_dump"), "--no-acl", f"--file={deployment.dump}", deployment.url)


def run(*argv: str, env: Mapping[str, str] | None = None) -> None:
    """Run a program. Raise `Failed` with its output if it fails."""
    done = subprocess.run(argv, env=env, capture_output=True, text=True)
    if done.returncode != 0:
        raise Failed(f"{' '.join(argv)}: {done.stderr[-4000:]}")
