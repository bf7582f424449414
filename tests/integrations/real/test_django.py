"""A Django project with real databases, caches and web servers."""

from collections.abc import Iterator
from contextlib import closing, suppress
from http.client import HTTPConnection
from pathlib import Path
from typing import Any
from urllib.parse import quote, urlencode

import pytest

from harness.fixtures import Enter
from harness.ports import free_port
from harness.protocols.mysql.mariadb import MariaDB
from harness.protocols.postgresql.server import PostgreSQL
from harness.protocols.redis.server import NAME, Redis, Sentinel
from tests.integrations.django_project import DjangoProject
from tests.monitor.running import until

Config = dict[str, Any]
PASSWORD = "kettle $(HOME)#@:/?&%2C,;+"
CONNECTION = {"HOST": "127.0.0.1", "USER": "app", "PASSWORD": PASSWORD, "NAME": "shop"}
ENGINE = """
from django.db.backends.postgresql import base

class DatabaseWrapper(base.DatabaseWrapper):
    def get_connection_params(self):
        return super().get_connection_params() | {"password": open("token").read()}
"""


@pytest.fixture(scope="module")
def postgresql() -> Iterator[Config]:
    with PostgreSQL() as server:
        server.sql(f"CREATE ROLE app LOGIN PASSWORD '{PASSWORD}'")
        server.sql("CREATE DATABASE shop OWNER app")
        yield {"ENGINE": "django.db.backends.postgresql", "PORT": server.port, **CONNECTION}


@pytest.fixture(scope="module")
def mysql() -> Iterator[Config]:
    with MariaDB() as server:
        server.sql("CREATE DATABASE shop")
        server.sql(f"GRANT ALL ON shop.* TO app@'127.0.0.1' IDENTIFIED BY '{PASSWORD}'")
        yield {"ENGINE": "django.db.backends.mysql", "PORT": server.port, **CONNECTION}


def get(port: int, path: str) -> tuple[int, str]:
    """Return the status and the body of a response, or status 0 if the port is closed."""
    with suppress(ConnectionError), closing(HTTPConnection("127.0.0.1", port, 30)) as connection:
        connection.request("GET", path)
        reply = connection.getresponse()
        return reply.status, reply.read().decode()
    return 0, ""


@pytest.mark.smoke
def test_gate(tmp_path: Path, enter: Enter, postgresql: Config, mysql: Config) -> None:
    """The command logs in to each backend, waits for the migrations, and shows no password."""
    redis = enter(Redis("--requirepass", PASSWORD))
    sentinel = enter(Sentinel(redis, 1, f'sentinel auth-pass {NAME} "{PASSWORD}"'))
    cache = {"BACKEND": "django_redis.cache.RedisCache", "LOCATION": f"redis://{redis.place}/1"}
    project = DjangoProject(
        tmp_path,
        DATABASES={"default": postgresql | {"OPTIONS": {"pool": True}}, "legacy": mysql},
        CACHES={"default": cache | {"OPTIONS": {"PASSWORD": PASSWORD}}},
        CELERY_BROKER_URL=f"sentinel://:{quote(PASSWORD, '')}@{sentinel.place}",
        CELERY_BROKER_TRANSPORT_OPTIONS={"master_name": NAME},
    )
    gate = enter(project.python("manage.py", "precheck", "--migrations"))
    gate.wait_output("not applied: admin.0001_initial")
    assert "django_migrations" not in project.manage("inspectdb").stdout
    assert project.manage("migrate").status == 0
    assert gate.wait().status == 0
    assert "all 5 dependencies are ready" in gate.stdout + gate.stderr
    assert "kettle" not in gate.stdout + gate.stderr


def test_engine_with_its_own_credentials(tmp_path: Path, postgresql: Config) -> None:
    """If an engine fetches its password, each check uses the current one."""
    project = DjangoProject(tmp_path, DATABASES={"default": postgresql | {"ENGINE": "shop"}})
    project.append("base.py", ENGINE)
    (tmp_path / "token").write_text("expired")
    with project.python("manage.py", "precheck") as gate:
        gate.wait_output("Django's connection failed with OperationalError")
        (tmp_path / "token").write_text(PASSWORD)
        assert gate.wait().status == 0


def test_whose_fault(tmp_path: Path, postgresql: Config, mysql: Config) -> None:
    """Wrong queries and violated constraints are not failures, but a read-only database is."""
    script = """
from contextlib import suppress
from django.db import Error, connections
health.start()
for alias, name in (("default", "db"), ("legacy", "db-legacy")):
    insert = "INSERT INTO orders VALUES (1)"
    for sql in (
        "CREATE TABLE orders (id int PRIMARY KEY)", insert,
        "BEGIN", insert, "SELEKT 1", "ROLLBACK",
        "START TRANSACTION READ ONLY", insert,
    ):
        with suppress(Error):
            connections[alias].cursor().execute(sql)
    print(*(call.error or call.result for call in health.recorder(name).tally().recent[-8:]))
    assert len(health.recorder(name).tally().rejected) == 1
"""
    done = DjangoProject(tmp_path, DATABASES={"default": postgresql, "legacy": mysql}).shell(script)
    assert done.status == 0, done.stderr
    assert done.stdout.splitlines() == [
        "ok ok ok ignored ignored ok ok ReadOnlySqlTransaction",
        "ok ok ok ignored ignored ok ok OperationalError",
    ], done.stderr


@pytest.mark.parametrize(
    ("command", "alias"),
    [
        ("gunicorn shop.wsgi --threads 2 --bind 127.0.0.1:{}", "second"),
        ("uvicorn shop.asgi:application --port {}", "default"),
    ],
)
def test_requests(
    tmp_path: Path, enter: Enter, postgresql: Config, command: str, alias: str
) -> None:
    """A failed query and a pool's timeout each count once. The replica stays ready."""
    pool = {"min_size": 1, "max_size": 1, "timeout": 0.2}
    project = DjangoProject(
        tmp_path, DATABASES={"default": postgresql, alias: postgresql | {"OPTIONS": {"pool": pool}}}
    )
    names = ["db" if alias == "default" else f"db-{alias}", "requests"]
    limits = f"dict.fromkeys({names}, CallLimits(failures=3))"
    project.append("settings.py", f"PRECHECK = {{'limits': {limits}}}")
    # On a busy machine, the first connection may take longer than the pool's timeout.
    project.append("urls.py", f"connections[{alias!r}].pool.open(wait=True)")
    port, monitor = free_port(), free_port()
    project.serve_on(monitor)
    enter(project.python("-m", *command.format(port).split()))
    until(lambda: get(monitor, "/readyz") == (200, "pass\n") and get(port, "/none")[0] == 404)
    queries = ("SELECT pg_cancel_backend(pg_backend_pid()), pg_sleep(9)", "leak", "", "")
    statuses = [get(port, f"/?{urlencode({'alias': alias, 'sql': sql})}")[0] for sql in queries]
    assert statuses == [500, 200, 500, 500]
    until(lambda: "3 of 3 calls failed, mostly with PoolTimeout" in get(monitor, "/healthz")[1])
    assert get(monitor, "/readyz") == (200, "warn\n")
    until(lambda: "3 of 5 requests failed; db" in get(monitor, "/healthz")[1])


def test_rejected_writes(tmp_path: Path, enter: Enter) -> None:
    """Backends that reject writes are degraded without any call, and do not block the start."""
    database = enter(PostgreSQL())
    database.sql(f"CREATE ROLE app LOGIN PASSWORD '{PASSWORD}'")
    database.sql("CREATE DATABASE shop")
    database.sql("ALTER DATABASE shop SET default_transaction_read_only = on")
    cache, broker = enter(Redis()), enter(Redis())
    cache.tell("REPLICAOF", "127.0.0.1", "1")
    broker.tell("CONFIG", "SET", "maxmemory", "1")
    config = {"ENGINE": "django.db.backends.postgresql", "PORT": database.port, **CONNECTION}
    backend = {"BACKEND": "django_redis.cache.RedisCache", "LOCATION": f"redis://{cache.place}"}
    project = DjangoProject(
        tmp_path,
        DATABASES={"default": config, "replica": config},
        CACHES={"default": backend},
        CELERY_BROKER_URL=f"redis://{broker.place}",
        PRECHECK={"every": 0.2},
    )
    assert project.manage("precheck").status == 0
    monitor = free_port()
    project.serve_on(monitor)
    enter(project.python("-m", "gunicorn", "shop.wsgi", f"--bind=127.0.0.1:{free_port()}"))
    until(lambda: "3 of 4 dependencies are read-only" in get(monitor, "/healthz")[1])
    until(lambda: get(monitor, "/readyz") == (200, "warn\n"))
    database.sql("ALTER DATABASE shop RESET default_transaction_read_only")
    broker.tell("CONFIG", "SET", "maxmemory", "0")
    until(lambda: "cache is read-only" in get(monitor, "/healthz")[1])
    # Without the permission for INFO, the plain probe decides.
    cache.tell("ACL", "SETUSER", "default", "-info")
    until(lambda: get(monitor, "/readyz") == (200, "pass\n"))
