"""The monitor of an application whose database fails.

Each test is one of the scenarios that the monitor is for.
"""

import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack, closing
from http.client import HTTPConnection
from pathlib import Path
from typing import Self

import pytest

from harness.fixtures import Enter
from harness.monitor.replicas import Replica
from harness.ports import free_port
from harness.protocols.postgresql.server import PostgreSQL
from harness.protocols.redis.server import Redis
from harness.sockets import Server
from service_precheck import Event, Monitor
from tests.monitor.running import until

pytestmark = pytest.mark.xdist_group("monitor")

OLD, NEW = "kettle-of-fish", "barrel-of-monkeys"


@pytest.fixture(scope="module")
def database() -> Iterator[PostgreSQL]:
    """A PostgreSQL server with a user `app`."""
    with PostgreSQL() as made:
        made.sql(f"CREATE ROLE app LOGIN PASSWORD '{OLD}'")
        yield made


def get(port: int, path: str) -> tuple[int, str]:
    """Return the status and the body of a response."""
    with closing(HTTPConnection("127.0.0.1", port, timeout=10)) as connection:
        connection.request("GET", path)
        reply = connection.getresponse()
        return reply.status, reply.read().decode()


class Application:
    """An application that uses the monitor.

    `changes` contains each event that its listener received.
    """

    def __init__(self, *targets: str) -> None:
        self.port = free_port()
        self.changes: list[Event] = []
        self.health = Monitor(*targets, every=0.5)
        self.health.listen(self.changes.append)

    def __enter__(self) -> Self:
        self.health.serve(self.port)
        until(lambda: self.health.status() == "pass")
        return self

    def __exit__(self, *_: object) -> None:
        self.health.close()

    def usable(self) -> tuple[int, bool | None]:
        """Return how many probes of the first dependency have failed, and whether the application
        can use it."""
        known = self.health.health().dependencies[0]
        return sum(count for _, count in known.failures), known.usable


def target(database: PostgreSQL, password: Path, options: str = "") -> str:
    """Return the target for a database, with its password in a file."""
    password.write_text(OLD)
    return f"postgresql://app@{database.address}/postgres#password-file={password}#name=db{options}"


def test_dies(database: PostgreSQL, tmp_path: Path) -> None:
    """When the database is killed, the replica stays ready.

    The application learns of the loss after three failures, and of the return after one success.
    """
    with Application(target(database, tmp_path / "password")) as application:
        health = application.health
        database.crash()
        seen = [application.usable()]
        while seen[-1][1]:
            seen.append(application.usable())
            time.sleep(0.01)
        assert all(usable is (failures < 3) for failures, usable in seen)
        assert get(application.port, "/readyz") == (200, "warn\n")
        assert get(application.port, "/livez")[0] == 200
        database.start()
        until(lambda: health["db"] is True)
        assert get(application.port, "/readyz") == (200, "pass\n")
        until(lambda: len(application.changes) == 2)
        assert [event.condition for event in application.changes] == ["down", "up"]


def test_silent(database: PostgreSQL, tmp_path: Path) -> None:
    """While the database is frozen, the endpoints answer at once, and other targets are probed
    on time."""
    frozen = target(database, tmp_path / "password")
    with Server() as other, Replica(frozen, f"{other.address}#name=other") as replica:
        replica.wait_for("/readyz", "pass")
        database.pause()
        try:
            replica.wait_for("/readyz", "warn")
            times = []
            begun, count = time.monotonic(), len(other.connections)
            while len(other.connections) < count + 12:
                asked = time.monotonic()
                assert replica.ask("/readyz") == (200, "warn\n")
                times.append(time.monotonic() - asked)
                time.sleep(0.02)
            # Twelve intervals of half a second. An attempt on the database takes 5 s.
            assert time.monotonic() - begun < 20
            assert min(times) < 0.05
            assert max(times) < 4
        finally:
            database.resume()
        replica.wait_for("/readyz", "pass")


def test_rotated(database: PostgreSQL, tmp_path: Path) -> None:
    """The password changes in the server, and later in its file.

    The monitor then uses it within a second. Neither password appears anywhere.
    """
    password = tmp_path / "password"
    with Replica(target(database, password)) as replica:
        replica.wait_for("/readyz", "pass")
        database.sql(f"ALTER ROLE app PASSWORD '{NEW}'")
        try:
            replica.wait_for("/metrics", 'result="auth-refused"} 4')
            begun = time.monotonic()
            password.write_text(NEW)
            replica.wait_for("/readyz", "pass")
            assert time.monotonic() - begun < 5
        finally:
            database.sql(f"ALTER ROLE app PASSWORD '{OLD}'")
        bodies = [replica.ask(path)[1] for path in ("/", "/healthz", "/metrics")]
        files = [
            path.read_bytes().decode("latin-1")
            for path in replica.pod.shared.rglob("*")
            if path.is_file()
        ]
        assert files
        for text in (*bodies, *files, replica.log):
            assert OLD not in text
            assert NEW not in text


def read_only_postgresql(database: PostgreSQL, value: str) -> None:
    database.sql(f"ALTER SYSTEM SET default_transaction_read_only = {value}")
    database.sql("SELECT pg_reload_conf()")


def test_demoted(database: PostgreSQL, tmp_path: Path) -> None:
    """When a primary becomes read-only, `#role=primary` reports it.

    The server still accepts logins.
    """
    with Redis() as redis:
        demotions: list[tuple[Callable[[], object], Callable[[], object]]] = [
            (
                lambda: read_only_postgresql(database, "on"),
                lambda: read_only_postgresql(database, "off"),
            ),
            (
                lambda: redis.tell("REPLICAOF", "127.0.0.1", database.port),
                lambda: redis.tell("REPLICAOF", "NO", "ONE"),
            ),
        ]
        with Application(
            target(database, tmp_path / "password", "#role=primary"),
            f"redis://{redis.place}#role=primary#name=cache",
        ) as application:
            health = application.health
            for name, (demote, promote) in zip(("db", "cache"), demotions, strict=True):
                demote()
                until(lambda name=name: health[name] is False)  # type: ignore[misc]
                (state,) = (state for state in health.states() if state.name == name)
                assert state.cause == "read-only"
                promote()
                until(lambda name=name: health[name] is True)  # type: ignore[misc]


@pytest.mark.parametrize("address", [":{}@{}", "{1}#password-env=PASSWORD"])
def test_other_password(monkeypatch: pytest.MonkeyPatch, enter: Enter, address: str) -> None:
    """A monitor with a wrong password does not use the results of one with the right password."""
    redis = enter(Redis("--requirepass", "right-one"))
    with ExitStack() as stack:
        for password, status in (("right-one", "pass"), ("wrong-one", "fail")):
            monkeypatch.setenv("PASSWORD", password)
            health = Monitor(f"redis://{address.format(password, redis.place)}")
            stack.callback(health.close)
            health.start()
            until(lambda: any(state.verdict for state in health.states()))  # noqa: B023
            until(lambda: health.status() == status)  # noqa: B023
