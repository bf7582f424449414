"""The monitor in the workers of gunicorn, with a real Redis."""

import os
import signal
import sqlite3
import sys
from contextlib import closing
from pathlib import Path
from tempfile import NamedTemporaryFile

import pytest

from harness.monitor.replicas import Replica, ready_all_the_time
from harness.ports import free_port
from harness.process import need_root
from harness.protocols.redis.server import Redis

APP = """
import os
from service_precheck import Monitor

health = Monitor(every=float(os.environ["EVERY"]))

{check}
if os.path.exists("with-check"):
    @health.check
    def pool():
        with open("callers", "a") as callers:
            print(os.getpid(), file=callers)
        return os.path.exists("connected")

def app(environ, start_response):
    start_response("200 OK", [])
    return [str(health["cache"]).encode()]

def start():
    health.serve(int(os.environ["PORT"]))
    return health.wrap(app)
"""
GEVENT = ("--worker-class", "gevent")
# Each call of this check notes whether it runs in the main thread, and whether gevent has patched
# the sockets.
GREENLET = """
from gevent import monkey

get_ident = monkey.get_original("_thread", "get_ident")
main = get_ident()

@health.check
def pool():
    with open("calls", "a") as calls:
        print(os.getpid(), get_ident() == main, monkey.is_module_patched("socket"), file=calls)
"""
# This check fails while the file in BROKEN exists. Each call logs its user.
AS_USER = """
@health.check
def pool():
    os.write(2, b"called by %d.\\n" % os.geteuid())
    return not os.path.exists(os.environ["BROKEN"])
"""
# Like psycopg2, SQLite waits without letting other greenlets run.
BLOCKING = """
import gevent, sqlite3

def query():
    connection = sqlite3.connect("orders.db", timeout=100)
    try:
        connection.execute("SELECT * FROM sqlite_master")
    finally:
        connection.close()

@health.check
def orders():
    return gevent.get_hub().threadpool.apply(query)
"""


class Gunicorn(Replica):
    """gunicorn with four workers.

    The application listens on the port `app`, and shows what it knows about the cache.
    """

    def __init__(
        self,
        folder: Path,
        target: str,
        *options: str,
        in_pod: bool = True,
        check: str = "",
    ) -> None:
        (folder / "shop.py").write_text(APP.format(check=check))
        self.app = free_port()
        options += ("shop:start()",)
        program = str(Path(sys.executable).with_name("gunicorn"))
        bind = ("--bind", f"127.0.0.1:{self.app}", "--chdir", str(folder))
        outside = () if in_pod else ("env", "-u", "KUBERNETES_SERVICE_HOST")
        super().__init__(target, workers=4, argv=(*outside, program, *bind, *options))

    def kill_workers(self) -> None:
        """Kill all workers at the same moment, as gunicorn's timeout does when a database
        freezes."""
        self.wait_until(lambda: len(self.workers()) == 4)
        before = self.workers()
        os.kill(self.pid, signal.SIGSTOP)
        for worker in before:
            os.kill(worker, signal.SIGKILL)
        os.kill(self.pid, signal.SIGCONT)
        self.wait_until(lambda: not {*before} & {*self.workers()})


@pytest.mark.smoke
@pytest.mark.parametrize("options", [(), ("--preload",)])
def test_recycled(tmp_path: Path, options: tuple[str, ...]) -> None:
    """If all workers are replaced during an outage, every request still gets status 200."""
    with (
        Redis() as redis,
        Gunicorn(tmp_path, f"redis://{redis.place}#name=cache", *options) as server,
    ):
        server.wait_for("/readyz", "pass")
        redis.kill()
        server.wait_for("/healthz", '"down"')
        before = server.workers()
        with ready_all_the_time(server, port=server.app):
            os.kill(server.pid, signal.SIGHUP)
            server.wait_until(lambda: not {*before} & {*server.workers()})
            assert len(server.workers()) == 4
        server.wait_for("/readyz", "warn")
        # The results expire if the new workers take longer than three intervals to start.
        server.wait_for("/", "False", port=server.app)


def test_the_master_runs_no_checks(tmp_path: Path) -> None:
    """A check in the master would open a connection that all workers inherit."""
    (tmp_path / "with-check").touch()
    with Gunicorn(tmp_path, "file:///etc#name=cache", "--preload") as server:
        server.wait_for("/healthz", "pool returned False")
        assert server.ask("/readyz") == (503, "fail\n")
        (tmp_path / "connected").touch()
        server.wait_for("/readyz", "pass")
        assert str(server.pid) not in (tmp_path / "callers").read_text().split()


@pytest.mark.parametrize("in_pod", [True, False])
def test_workers_with_another_user(tmp_path: Path, in_pod: bool) -> None:
    """The monitor starts after the change of the user, so no check runs as root."""
    need_root("only root can act as another user")
    options: tuple[str, ...] = ("--preload", "--user", "65534", "--group", "65534")
    # The workers cannot enter `tmp_path`.
    with NamedTemporaryFile(dir="/tmp") as broken:
        options += ("--env", f"BROKEN={broken.name}")
        target = "file:///etc#name=cache"
        with Gunicorn(tmp_path, target, *options, in_pod=in_pod, check=AS_USER) as server:
            server.wait_for("/healthz", "pool returned False")
            assert server.ask("/readyz") == (503, "fail\n")
            broken.close()
            server.wait_for("/readyz", "pass", timeout=10)
            server.wait_for("/", "True", port=server.app)
            server.kill_workers()
            server.wait_for("/healthz", "pool")
            server.wait_for("/readyz", "pass")
            assert "called by 65534." in server.log
            assert "called by 0." not in server.log
            assert len(list(server.pod.shared.glob("service-precheck-*"))) == 1


@pytest.mark.parametrize("options", [(), ("--preload",)])
def test_checks_are_greenlets(tmp_path: Path, options: tuple[str, ...]) -> None:
    """In a gevent worker, even the first call is a greenlet of the main thread, and comes after
    gunicorn's patches. Other threads cannot use the application's connections."""
    calls = tmp_path / "calls"
    calls.touch()
    with Gunicorn(tmp_path, "file:///etc#name=cache", *GEVENT, *options, check=GREENLET) as server:
        server.wait_for("/readyz", "pass")
        server.wait_until(lambda: len(set(calls.read_text().splitlines())) >= 4)
        expected = {f"{worker} True True" for worker in server.workers()}
        assert set(calls.read_text().splitlines()) == expected


@pytest.mark.parametrize("options", [(), ("--preload",)])
def test_a_blocking_driver_in_the_threadpool(tmp_path: Path, options: tuple[str, ...]) -> None:
    """As the documentation advises, a check passes a blocking driver to gevent's threads.

    While the driver waits, the check fails, and the workers answer requests.
    """
    with (
        closing(sqlite3.connect(tmp_path / "orders.db")) as database,
        Gunicorn(tmp_path, "file:///etc#name=cache", *GEVENT, *options, check=BLOCKING) as server,
    ):
        server.wait_for("/readyz", "pass")
        database.execute("BEGIN EXCLUSIVE")
        server.wait_for("/healthz", "orders has not returned")
        for _ in range(8):
            assert server.ask("/", server.app) == (200, "True")
        database.rollback()
        server.wait_until(lambda: "has not returned" not in server.ask("/healthz")[1])
        server.wait_for("/readyz", "pass")
