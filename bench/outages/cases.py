"""The outages and the healthy cases."""

from collections.abc import Callable, Iterator, Mapping
from contextlib import AbstractContextManager, contextmanager, nullcontext
from dataclasses import dataclass, field
from functools import partial

from harness.http_servers import HOLD, Answer, respond
from harness.monitor.shop.outages import (
    break_api,
    change_password,
    forbid_writes,
    freeze_database,
    kill_database,
    kill_redis,
    limit_redis,
    take_all_connections,
)
from harness.ports import free_port

from .deployments import HORIZON, WAGTAIL, Application, Deployment

# Prometheus watches the cases of this length.
ALERT_SECONDS = 420
# In a list of paths, these mean the application's own page, and no request.
PAGE, PAUSE = "page", "pause"
USUAL = PAGE, "/order"


@dataclass(frozen=True)
class Case:
    """A fault, or unusual requests, in a new deployment.

    culprit: the only dependency that the monitor may blame.
    before, paths: the requests before and during the case, two a second. Each list repeats.
    options, env: additions for the web server, if the case is about them.
    subject: the pod whose monitor must report the outage.
    autoscales: True if Celery scales down to no process, and has a sidecar as the guide recommends.
    """

    application: Application
    title: str
    fault: Callable[[Deployment], AbstractContextManager[object]] = nullcontext
    culprit: str | None = None
    seconds: int = 60
    before: tuple[str, ...] = USUAL
    paths: tuple[str, ...] = USUAL
    options: str = ""
    env: Mapping[str, str] = field(default_factory=dict)
    subject: str = "web"
    autoscales: bool = False
    is_healthy: bool = False

    @property
    def name(self) -> str:
        """The label in tables."""
        return f"{self.application.name}: {self.title}"

    @property
    def has_competitor(self) -> bool:
        """True if we poll django-health-check.

        Under gevent, it returns errors even without an outage. In a healthy case, its successful
        queries would make a quiet site easier for our monitor.
        """
        return self.application is WAGTAIL and not self.is_healthy and "gevent" not in self.options


@contextmanager
def lock_table(deployment: Deployment) -> Iterator[None]:
    with deployment.database.connect() as connection, connection.transaction():
        connection.execute(f"LOCK TABLE {deployment.application.table}")
        yield


@contextmanager
def lock_table_with_timeout(deployment: Deployment) -> Iterator[None]:
    with lock_table(deployment):
        deployment.database.sql("ALTER SYSTEM SET lock_timeout = '1s'")
        deployment.database.sql("SELECT pg_reload_conf()")
        yield


@contextmanager
def drop_column(deployment: Deployment) -> Iterator[None]:
    deployment.database.sql("ALTER TABLE wagtailcore_page DROP COLUMN seo_title")
    yield


@contextmanager
def demote_redis(deployment: Deployment) -> Iterator[None]:
    deployment.redis.tell("REPLICAOF", "127.0.0.1", free_port())
    yield


@contextmanager
def limit_broker(deployment: Deployment) -> Iterator[None]:
    deployment.broker.tell("CONFIG", "SET", "maxmemory", 1)
    yield


@contextmanager
def answer_with(answer: Answer, deployment: Deployment) -> Iterator[None]:
    """Change the API's answer to calls. Its health endpoint still works."""
    deployment.api.on("/pay", answer)
    yield


def every(seconds: int, path: str) -> tuple[str, ...]:
    """Return requests for the application's page, with one for `path` in each period."""
    return path, *[PAGE] * (2 * seconds - 1)


RARE_WRITES = every(20, "/order")
LEAKS = PAGE, "/leak"
HANGS = PAGE, "/hang"
healthy = partial(Case, seconds=ALERT_SECONDS, is_healthy=True)

CASES = (
    Case(WAGTAIL, "database killed", kill_database, "db"),
    Case(WAGTAIL, "database frozen", freeze_database, "db", ALERT_SECONDS),
    Case(WAGTAIL, "database read-only", forbid_writes, "db"),
    Case(
        WAGTAIL,
        "read-only, three writes a minute",
        forbid_writes,
        "db",
        before=RARE_WRITES,
        paths=RARE_WRITES,
    ),
    Case(WAGTAIL, "connection limit", take_all_connections, "db"),
    Case(WAGTAIL, "password changed", change_password, "db"),
    Case(WAGTAIL, "table locked", lock_table, "db"),
    Case(
        WAGTAIL,
        "table locked, gevent with psycopg2",
        lock_table,
        "db",
        ALERT_SECONDS,
        options="--worker-class=gevent",
        env={"WITH_PSYCOPG2": "1"},
    ),
    Case(WAGTAIL, "column missing", drop_column, "db"),
    Case(WAGTAIL, "pool leaks", culprit="db", paths=LEAKS, env={"WITH_POOL": "1"}),
    Case(WAGTAIL, "cache killed", kill_redis, "cache"),
    Case(WAGTAIL, "cache out of memory", limit_redis, "cache"),
    Case(WAGTAIL, "cache is a replica", demote_redis, "cache"),
    Case(WAGTAIL, "broker out of memory", limit_broker, "broker"),
    Case(WAGTAIL, "API fails every second call", break_api, "api"),
    Case(WAGTAIL, "all threads hang", seconds=ALERT_SECONDS, paths=HANGS, options="--threads=4"),
    Case(WAGTAIL, "tasks crash", paths=(PAGE, "/queue_crash"), subject="worker"),
    Case(HORIZON, "connection limit", take_all_connections, "db"),
    Case(HORIZON, "password changed", change_password, "db"),
    Case(HORIZON, "table locked", lock_table, "db"),
    Case(HORIZON, "lock timeouts", lock_table_with_timeout, "db"),
    Case(HORIZON, "pool leaks", culprit="db", paths=LEAKS),
    Case(HORIZON, "API returns 401", partial(answer_with, respond(401))),
    Case(HORIZON, "API returns 429", partial(answer_with, respond(429)), "api"),
    Case(HORIZON, "API hangs, timeout of 3 s", partial(answer_with, [HOLD]), "api"),
    Case(HORIZON, "event loop blocked", seconds=ALERT_SECONDS, paths=HANGS),
    healthy(WAGTAIL, "tasks of 7 s", before=(PAGE,), paths=every(7, "/queue_report")),
    healthy(
        WAGTAIL,
        "two reports of 8 s, quiet site",
        before=(PAUSE,),
        paths=("/report", "/report", *[PAUSE] * 2 * ALERT_SECONDS),
    ),
    healthy(
        WAGTAIL,
        "idle autoscaling worker, sidecar",
        before=(PAUSE,),
        paths=(PAUSE,),
        autoscales=True,
    ),
    healthy(HORIZON, "long polls of 8 s", paths=(PAGE, "/poll")),
    healthy(
        HORIZON,
        "long polls of 8 s, with slow_seconds",
        paths=(PAGE, "/poll"),
        env={"WITH_LONG_POLLS": "1"},
    ),
    healthy(HORIZON, "404s and BRPOP", paths=(PAGE, "/missing", "/v1/namespaces/7", "/pop")),
)
