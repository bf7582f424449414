"""The same lines start the monitor in each worker of a server, and never in its parent."""

import os
import signal
from pathlib import Path

import pytest

from harness.monitor.servers import SERVERS, Server


@pytest.mark.smoke
@pytest.mark.parametrize("name", SERVERS)
def test_default_settings(tmp_path: Path, name: str) -> None:
    """Every worker answers, and the monitor reports. A reload keeps both true."""
    with Server(name, tmp_path) as server:
        workers = server.wait_for_workers()
        server.wait_for_monitor(workers)
        server.reload(workers)
        server.wait_for_monitor(server.wait_for_workers(old=workers))
        assert server.pid not in server.noted("check")
        assert "Traceback" not in server.log


DJANGO = """
from django.conf import settings
from django.core.wsgi import get_wsgi_application
from django.http import HttpResponse
from django.urls import path

health.close()
settings.configure(
    ROOT_URLCONF=__name__,
    ALLOWED_HOSTS=["*"],
    INSTALLED_APPS=["service_precheck.integrations.django"],
)
urlpatterns = [path("", lambda request: HttpResponse(work()))]
app = get_wsgi_application()

from service_precheck.integrations.django.monitor import health

health.check(name="own")(lambda: note("check"))
health.serve(int(os.environ["PORT"]))
"""


def test_django_under_uwsgi(tmp_path: Path) -> None:
    """With the manual's lines for Django, all four workers answer, also after a reload."""
    with Server("uWSGI", tmp_path, after=DJANGO) as server:
        workers = server.wait_for_workers()
        server.wait_for_monitor(workers)
        server.reload(workers)
        server.wait_for_monitor(server.wait_for_workers(old=workers))


UWSGI_HOOK = "import uwsgi; uwsgi.post_fork_hook = hook"
UWSGI_DECORATOR = "import uwsgidecorators; uwsgidecorators.postfork(hook)"
CELERY_HOOK = "from celery import signals; signals.worker_process_init.connect(hook)"
HOOK = """
import threading

def hook(**_):
    if not any(thread.name.startswith("precheck") for thread in threading.enumerate()):
        note("hook")
"""


@pytest.mark.parametrize(
    ("name", "before", "after"),
    [
        ("uWSGI", UWSGI_HOOK, ""),
        ("uWSGI", "", UWSGI_HOOK),
        ("uWSGI", UWSGI_DECORATOR, ""),
        ("uWSGI", "", UWSGI_DECORATOR),
        ("Celery", "", CELERY_HOOK),
        ("gunicorn --preload", "", ""),
    ],
)
def test_own_hook(tmp_path: Path, name: str, before: str, after: str) -> None:
    """The application's fork hook runs before the monitor starts, wherever it is set."""
    (tmp_path / "gunicorn.conf.py").write_text(
        "def post_fork(server, worker): import shop; shop.hook()"
    )
    with Server(name, tmp_path, before=HOOK + before, after=after) as server:
        workers = server.wait_for_workers()
        server.wait_for_monitor(workers)
        assert server.noted("hook") == workers


@pytest.mark.parametrize(
    ("name", "options"),
    [
        ("uWSGI without a master", ""),
        ("uWSGI without a master", "--lazy-apps"),
        ("uWSGI", "--lazy-apps"),
        ("uWSGI", "--threads 2"),
        ("uWSGI", "--mule --spooler ."),
        ("uWSGI", "--py-call-uwsgi-fork-hooks"),
    ],
)
def test_options_of_uwsgi(tmp_path: Path, name: str, options: str) -> None:
    """The workers run the monitor, and no other process does."""
    with Server(name, tmp_path, *options.replace(".", str(tmp_path / "spool")).split()) as server:
        workers = server.wait_for_workers()
        server.wait_for_monitor(workers)
        assert server.noted("check") == workers
        assert "Traceback" not in server.log


def test_respawned_workers(tmp_path: Path) -> None:
    """The workers that uWSGI forks later also run the monitor."""
    with Server("uWSGI", tmp_path) as server:
        workers = server.wait_for_workers()
        for worker in workers:
            os.kill(worker, signal.SIGKILL)
        server.wait_for_monitor(server.wait_for_workers(old=workers))


WAIT = """
import threading
from service_precheck import check

for call in (health.wait, lambda: check("file:///etc")):
    assert call().ready
    assert threading.active_count() == 1
"""


def test_wait_before_the_fork(tmp_path: Path) -> None:
    """The master waits for the targets, and has no thread left when it forks."""
    with Server("uWSGI", tmp_path, "--need-app", after=WAIT) as server:
        server.wait_for_monitor(server.wait_for_workers())


def test_restart_during_an_outage(tmp_path: Path) -> None:
    """If the replica has been ready, `wait` does not keep the master from starting its workers."""
    database = tmp_path / "orders"
    database.touch()
    env = {"PRECHECK_TARGETS": f"file://{database}"}
    after = "app = health.wrap(app); health.wait()"
    with Server("gunicorn --preload", tmp_path, after=after, env=env) as server:
        workers = server.wait_for_workers()
        server.wait_for("/readyz", "pass")
        server.stop()
        database.unlink()
        server.start()
        server.wait_for_monitor(server.wait_for_workers(old=workers))


def test_uwsgi_without_threads(tmp_path: Path) -> None:
    """The monitor starts no thread, and logs the remedy. The application still answers."""
    # Since 2.0.27, uWSGI has no option that restores the old default.
    with Server("uWSGI", tmp_path, before="import uwsgi; uwsgi.has_threads = 0") as server:
        for worker in server.wait_for_workers():
            assert len(list(Path(f"/proc/{worker}/task").iterdir())) == 1
        assert server.log.count("add --enable-threads") == 1


def test_an_error_after_the_fork(tmp_path: Path) -> None:
    """If the monitor cannot open its port, it logs the error, and the workers still answer."""
    after = "Monitor('file:///etc').serve(8081, host='192.0.2.1')"
    with Server("gunicorn --preload", tmp_path, after=after) as server:
        server.wait_for_workers()
        assert "the monitor cannot start in process" in server.log


@pytest.mark.parametrize("pool", ["solo", "threads", "gevent"])
def test_other_pools_of_celery(tmp_path: Path, pool: str) -> None:
    """If the pool does not fork, the worker's only process runs the monitor."""
    with Server("Celery", tmp_path, "--pool", pool) as server:
        server.wait_for_monitor({server.pid})


@pytest.mark.parametrize("name", ["gunicorn in a script", "uvicorn in a script"])
def test_a_server_that_starts_after_the_monitor(tmp_path: Path, name: str) -> None:
    """Its workers join the monitor without a hook."""
    with Server(name, tmp_path) as server:
        server.wait_for_monitor(server.wait_for_workers())


def test_a_dirty_worker(tmp_path: Path) -> None:
    """This process of gunicorn is not a parent, so the port opens."""
    with Server("gunicorn's dirty worker", tmp_path) as server:
        server.wait_for("/readyz", "warn")
