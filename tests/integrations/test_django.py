"""A new Django project, without any server."""

import signal
from pathlib import Path

import pytest

from harness.sockets import Server, hang
from tests.integrations.django_project import DjangoProject
from tests.monitor.running import until

pytestmark = pytest.mark.slow


def test_migrations(tmp_path: Path) -> None:
    """The command names the missing migrations, writes nothing, and ends after `migrate`."""
    project = DjangoProject(tmp_path, CELERY_BROKER_URL="sqs://")
    with project.python("manage.py", "precheck", "--migrations") as gate:
        gate.wait_output("not applied: admin.0001_initial, ")
        assert not (tmp_path / "db.sqlite3").exists()
        assert project.manage("migrate").status == 0
        assert gate.wait().status == 0
        assert "CELERY_BROKER_URL is not checked" in gate.stderr


def test_broken_sqlite_file(tmp_path: Path) -> None:
    """A file that is not a database keeps the gate closed."""
    (tmp_path / "db.sqlite3").write_text("garbage" * 100)
    with DjangoProject(tmp_path).python("manage.py", "precheck") as gate:
        gate.wait_output("connection failed with DatabaseError")


def test_start_before_a_fork(tmp_path: Path) -> None:
    """A worker joins the monitor at its first query."""
    script = """
import os, threading
from django.db import connection
health.wait()
if not os.fork():
    before = threading.active_count()
    connection.cursor().execute("SELECT 1")
    print("joined:", threading.active_count() > before, flush=True)
    os._exit(0)
os.wait()
"""
    assert "joined: True" in DjangoProject(tmp_path).shell(script).stdout


def test_silent_database(tmp_path: Path) -> None:
    """The deadline and signals work while the driver hangs."""
    with Server(hang) as server:
        config = {"ENGINE": "django.db.backends.mysql", "HOST": "127.0.0.1", "PORT": server.port}
        project = DjangoProject(tmp_path, DATABASES={"default": config})
        project.append("urls.py", "raise SystemExit('the system checks have run')")
        with project.python("manage.py", "precheck", "--migrations") as gate:
            until(lambda: bool(server.connections))
            gate.signal(signal.SIGINT)
            assert gate.wait().status == 130
            assert "Traceback" not in gate.stderr
        assert project.manage("precheck", "--migrations", "--timeout", "300ms").status == 124


def test_error(tmp_path: Path) -> None:
    """An error stops the gate and the monitor, but no other command that imports the views."""
    project = DjangoProject(tmp_path, PRECHECK={"skip": ["redis"]})
    assert project.manage("check").status == 0
    done = project.manage("precheck")
    assert (done.status, "Traceback" in done.stderr) == (2, False)
    assert "use one of db, cache, broker" in done.stderr
    assert "use one of db, cache, broker" in project.shell("health.start()").stderr


def test_wrappers(tmp_path: Path) -> None:
    """Nothing runs before the start. Then each query counts once, whatever opens the connection."""
    script = """
import threading
from contextlib import suppress
from django.core.management import call_command
from django.db import OperationalError, connection
import shop.urls

connection.cursor().execute("SELECT 1")
assert (threading.active_count(), connection.execute_wrappers) == (1, [])
call_command("precheck", verbosity=0)
health.wait()
seen = []

def own(execute, sql, *rest):
    seen.append(sql)
    return execute(sql, *rest)

def work():
    with connection.execute_wrapper(own):
        connection.cursor().execute("SELECT 2")
    connection.close()
    with suppress(OperationalError):
        connection.cursor().execute("SELEKT 1")

connection.cursor().execute("SELECT 1")
thread = threading.Thread(target=work)
thread.start()
thread.join()
results = [call.result for call in health.recorder("db").tally().recent]
print(*seen, *results, health.status(), health["cache"])
"""
    done = DjangoProject(tmp_path).shell(script)
    assert done.stdout == "SELECT 2 ok ok ignored pass True\n", done.stderr


def test_skipped_targets(tmp_path: Path) -> None:
    """`on-timeout` works for a backend, and for a target whose variable is missing."""
    (tmp_path / "db.sqlite3").write_text("garbage" * 100)
    config = {
        "options": {"db": {"timeout": "100ms", "on-timeout": "start"}},
        "targets": ["env(NO_SUCH_URL)#timeout=1h#on-timeout=start"],
    }
    done = DjangoProject(tmp_path, PRECHECK=config).manage("precheck")
    assert done.status == 0
    assert "started without db and env(NO_SUCH_URL)" in done.stderr


def test_a_timeout_fails_auto(tmp_path: Path) -> None:
    """With `--timeout`, the command fails instead of starting without a server."""
    project = DjangoProject(tmp_path, PRECHECK={"targets": ["auto"]})
    project.append(
        "settings.py",
        """
import os
os.environ["REDIS_URL"] = "redis://:pw@127.0.0.1:1"
""",
    )
    assert project.manage("precheck", "--timeout=500ms").status == 124


def test_requests_count_once(tmp_path: Path) -> None:
    """Requests count under WSGI and ASGI, with or without `wrap`. Probes do not."""
    script = """
import asyncio, httpx
from shop import asgi, wsgi
health.start()
for wrap in (lambda app: app, health.wrap):
    for url in ("http://shop/missing", "http://shop/?alias=missing", "http://shop/ht/"):
        httpx.Client(transport=httpx.WSGITransport(wrap(wsgi.application))).get(url)
        transport = httpx.ASGITransport(wrap(asgi.application))
        asyncio.run(httpx.AsyncClient(transport=transport).get(url))
print(*(request.result for request in health.request_recorder().tally().recent))
"""
    done = DjangoProject(tmp_path).shell(script)
    assert done.stdout.split() == 2 * ["ok", "ok", "failed", "failed"], done.stderr


def test_a_required_server_that_is_missing(tmp_path: Path) -> None:
    """The command exits with status 2. The monitor raises the error only when it starts."""
    project = DjangoProject(tmp_path, PRECHECK={"targets": ["auto#required"]})
    done = project.manage("precheck")
    assert done.status == 2
    assert "auto#required found no database" in done.stderr
    done = project.shell("health.states()\nprint('imported', flush=True)\nhealth.start()")
    assert "imported" in done.stdout
    assert "auto#required found no database" in done.stderr
