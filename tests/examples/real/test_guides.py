"""The steps of the guides succeed with real servers."""

import shutil
import sys
from pathlib import Path

import yaml

from harness.action import Runner
from harness.fixtures import Enter
from harness.guides import ROOT, blocks, commands, guide, section
from harness.netns import NetworkNamespace
from harness.process import Gate, need
from harness.protocols.postgresql.server import PostgreSQL
from tests.examples.shop import APP, Shop

DATABASES = """
DATABASES["default"] = {
    "ENGINE": "django.db.backends.postgresql", "HOST": "db.shop.svc", "NAME": "blog", "USER": "app"
}
"""


def append(path: Path, text: str) -> None:
    path.write_text(f"{path.read_text()}\n{text}")


def test_django(shop: Shop, tmp_path: Path) -> None:
    """A new project waits for its database and its migrations, and then serves the endpoints."""
    page = section(guide("monitor"), "Django")
    in_settings, in_wsgi, _ = blocks(page, "python")
    (script,) = blocks(page, "sh")
    wait, migrate, wait_for_migrations = script.replace(" && ", "\n").splitlines()
    with shop.run(tmp_path, "django-admin startproject blog .") as program:
        assert program.wait().status == 0
    append(tmp_path / "blog/settings.py", DATABASES + in_settings)
    append(tmp_path / "blog/wsgi.py", in_wsgi)
    with shop.run(tmp_path, wait) as gate:
        gate.wait_output("[no-such-database]")
        shop.database.sql("CREATE DATABASE blog OWNER app")
        assert gate.wait().status == 0
    with shop.run(tmp_path, wait_for_migrations) as gate:
        gate.wait_output("waiting: migrations")
        with shop.run(tmp_path, migrate) as program:
            assert program.wait().status == 0
        assert gate.wait().status == 0
    with shop.run(tmp_path, "python manage.py runserver") as server:
        shop.wait_for(server, lambda: shop.get("/readyz") == (200, "pass\n"))
        shop.wait_for(server, lambda: shop.get("/", APP, "localhost")[0] == 200)
        assert shop.get("/")[0] == 200


def test_django_settings(shop: Shop, tmp_path: Path) -> None:
    """The app accepts the setting `PRECHECK` as the guide shows it."""
    *_, setting = blocks(section(guide("monitor"), "Django"), "python")
    example = (ROOT / "examples/python/django/shop/settings.py").read_text()
    broker = 'CELERY_BROKER_URL = "redis://queue.shop.svc"'
    (tmp_path / "settings.py").write_text(f"{example}\n{broker}\n{setting}")
    with shop.run(tmp_path, "python -m django precheck --settings=settings") as gate:
        gate.wait_output("waiting: payments")
        gate.wait_output("takes writes")


def test_fastapi(shop: Shop, tmp_path: Path) -> None:
    """The application starts after its database, and stays in service when it loses it."""
    page = section(guide("monitor"), "FastAPI")
    (tmp_path / "main.py").write_text(*blocks(page, "python"))
    variables = {"DATABASE_URL": "postgresql://app:secret@localhost/orders"}
    shop.database.crash()
    with shop.run(tmp_path, "uvicorn main:app", variables=variables) as server:
        try:
            shop.wait_for(server, lambda: "refused" in shop.get("/")[1])
            assert shop.get("/readyz")[0] == 503
            assert "startup complete" not in server.stderr
        finally:
            shop.database.start()
        shop.wait_for(server, lambda: shop.get("/readyz") == (200, "pass\n"))
        assert shop.get("/", APP) == (200, '{"database":true}')
        shop.database.crash()
        try:
            shop.wait_for(server, lambda: shop.get("/", APP) == (200, '{"database":false}'))
            assert shop.get("/readyz") == (200, "warn\n")
        finally:
            shop.database.start()


def test_pytest(enter: Enter, tmp_path: Path) -> None:
    """The example's test waits for both servers. Without one, it fails as the guide shows."""
    shutil.copytree(ROOT / "examples/pytest", tmp_path, dirs_exist_ok=True)
    assert (tmp_path / "test_shop.py").exists()
    netns = enter(NetworkNamespace())
    page = section(guide("compose"), "pytest")
    (*redis, _), (_, *web, _), _ = commands(page)

    def start(*command: str) -> Gate:
        return enter(Gate(command=command, inside=[netns], cwd=tmp_path))

    failing = start(sys.executable, "-m", "pytest")
    start(need(redis[0], "redis-server"), *redis[1:])
    (shown,) = blocks(page, "text")
    assert shown.removesuffix("...\n") in failing.wait().stdout
    passing = start(sys.executable, "-m", "pytest")
    start(sys.executable, *web)
    assert "1 passed" in passing.wait().stdout


def test_ci(tmp_path: Path) -> None:
    """The step in the guide for CI waits until PostgreSQL accepts its credentials."""
    workflow, *_ = map(yaml.safe_load, blocks(section(guide("compose"), "CI"), "yaml"))
    job = workflow["jobs"]["test"]
    password = job["services"]["db"]["env"]["POSTGRES_PASSWORD"]
    hba = "local all all trust", "host all all 127.0.0.1/32 scram-sha-256"
    with NetworkNamespace() as netns, PostgreSQL(hba=hba, inside=[netns], port=5432) as database:
        database.sql(f"ALTER ROLE postgres PASSWORD '{password}'")
        runner = Runner(tmp_path)
        # The installation needs the machine's own network.
        assert runner.run({"targets": "localhost"}, tmp_path)[0] == 0
        status, log = netns.inside(lambda: runner.run(job["steps"][1]["with"], tmp_path))
    assert status == 0, log
    assert "answers queries" in log
