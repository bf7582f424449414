"""An application under gunicorn whose workers all wait for a silent database."""

import contextlib
import select
import sys
import time
from collections.abc import Iterator
from http.client import HTTPConnection
from pathlib import Path

import pytest

from harness.monitor.replicas import Replica
from harness.ports import free_port
from harness.protocols.postgresql.server import PostgreSQL

pytestmark = pytest.mark.xdist_group("monitor")

BUSY = """
import os
import psycopg
from service_precheck import Monitor

address = os.environ["BIND"]
Monitor().serve(int(os.environ["PORT"]), app=address)

def application(environ, start_response):
    with psycopg.connect(os.environ["DATABASE"]) as connection:
        connection.execute("SELECT 1")
    start_response("200 OK", [])
    return [b"done"]
"""


@pytest.fixture
def database() -> Iterator[PostgreSQL]:
    """A database without passwords."""
    with PostgreSQL(hba=("local all all trust", "host all all 127.0.0.1/32 trust")) as made:
        yield made


def test_busy(database: PostgreSQL, tmp_path: Path) -> None:
    """All workers of gunicorn wait for a silent database.

    Each probe still gets its reply within a second, so Kubernetes restarts nothing.
    """
    port = free_port()
    (tmp_path / "busy.py").write_text(BUSY)
    env = {
        "BIND": f"127.0.0.1:{port}",
        "DATABASE": f"host=127.0.0.1 port={database.port} user=postgres",
    }
    gunicorn = str(Path(sys.executable).with_name("gunicorn"))
    command = (gunicorn, "--chdir", str(tmp_path), "--bind", env["BIND"], "busy:application")
    place = f"postgresql://postgres@{database.address}"
    with Replica(place, workers=4, argv=command, env=env) as replica:
        replica.wait_for("/readyz", "pass")
        workers = replica.workers()
        assert len(workers) == 4
        assert replica.ask("/", port) == (200, "done")
        database.pause()
        requests = [HTTPConnection("127.0.0.1", port, timeout=60) for _ in workers]
        try:
            for request in requests:
                request.request("GET", "/")
            replica.wait_for("/readyz", "warn")
            for _ in range(20):
                for path in ("/livez", "/readyz"):
                    begun = time.monotonic()
                    assert replica.ask(path)[0] == 200
                    assert time.monotonic() - begun < 1
                time.sleep(0.1)
            # No worker has replied yet.
            sockets = [request.sock for request in requests]
            assert select.select(sockets, [], [], 0)[0] == []
        finally:
            database.resume()
        for request in requests:
            with contextlib.closing(request):
                assert request.getresponse().read() == b"done"
        assert replica.workers() == workers
        replica.wait_for("/readyz", "pass")
