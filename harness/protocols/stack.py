"""Start the servers of `examples/stack` at random times, and measure when each is ready.

    with Stack() as stack:                          # creates the data; the end stops all servers
        targets = stack.targets(tmp_path)           # the example's targets, with these addresses
        stack.begin(random.Random())                # starts each server at a random time
        seen = stack.seen()                         # {"cache": FirstSuccess(...), ...}
        stack.stop()

For each service, a separate process calls the driver every few milliseconds until a call succeeds.
All times come from the monotonic clock, which is the same for all processes.
"""

import contextlib
import multiprocessing
import socket
import time
import urllib.request
import warnings
from collections.abc import Callable
from concurrent.futures import Future, ProcessPoolExecutor, ThreadPoolExecutor
from contextlib import closing
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple, Self

import pymysql
import pymysql.cursors
import redis
from kazoo.client import KazooClient
from redis.backoff import NoBackoff
from redis.retry import Retry

from harness.protocols.kafka.server import Kafka
from harness.protocols.mysql.mariadb import MariaDB
from harness.protocols.redis.server import Redis
from harness.protocols.zookeeper.server import Ensemble
from harness.webservers import Nginx

if TYPE_CHECKING:
    import random
    from types import TracebackType

TARGETS = Path(__file__).parents[2] / "examples" / "stack" / "targets"
PASSWORD = "geheim-of-the-stack"
# Each server starts at a random time within this number of seconds.
SPREAD = 4.0
PAUSE = 0.01


class FirstSuccess(NamedTuple):
    """The times of a driver's first successful attempt: when it began, and when it ended.

    `failed` is the time at which the last failed attempt began. It is 0 if no attempt has failed.
    """

    begun: float
    ended: float
    failed: float


class Stack:
    """The servers of the example `examples/stack`."""

    def __init__(self) -> None:
        self.primary = MariaDB("--log-bin=log", "--server-id=1")
        self.replica = MariaDB("--log-bin=log", "--server-id=2", "--read-only")
        self.cache = Redis("--requirepass", PASSWORD)
        self.ensemble = Ensemble(3)
        self.kafka = Kafka()
        self.web = Nginx("location = /healthz { return 200 fine; }")

    def __enter__(self) -> Self:
        with contextlib.ExitStack() as stack:
            servers = (
                *(self.primary, self.replica, self.cache),
                *(self.ensemble, self.kafka, self.web),
            )
            for server in servers:
                stack.enter_context(server)
            self._fill()
            self._drivers: dict[str, tuple[object, ...]] = {
                "primary": (_write_row, self.primary.port),
                "replica": (_check_replication, self.replica.port),
                "cache": (_set_key, self.cache.port),
                "quorum": (_keep_sessions, [s.place for s in self.ensemble.servers]),
                "topic": (_send_messages, self.kafka.place),
                "page": (_get_url, f"{self.web.url}/healthz"),
            }
            spawn = multiprocessing.get_context("spawn")
            self._watchers = stack.enter_context(ProcessPoolExecutor(len(self._drivers), spawn))
            self._threads = stack.enter_context(ThreadPoolExecutor(8))
            # Start the drivers' processes now, so that their start does not delay a measurement.
            self._watch()
            self.seen()
            self.stop()
            self._exit = stack.pop_all()
        return self

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        traceback: TracebackType | None,
    ) -> None:
        self._exit.close()

    def _fill(self) -> None:
        self.primary.sql(
            "CREATE DATABASE orders",
            "CREATE TABLE orders.customers (id INT PRIMARY KEY)",
            f"CREATE USER app@'%' IDENTIFIED BY '{PASSWORD}'",
            "GRANT ALL ON orders.* TO app@'%'",
            f"CREATE USER watch@'%' IDENTIFIED BY '{PASSWORD}'",
            "GRANT REPLICA MONITOR ON *.* TO watch@'%'",
        )
        self.replica.replicate(self.primary)
        known = "SELECT 1 FROM mysql.user WHERE user = 'watch'"
        self.replica.daemon.wait_until(lambda: bool(self.replica.sql(known)))
        self.kafka.create("orders", 3)

    def targets(self, folder: Path) -> Path:
        """Write a copy of the example's targets, with the addresses of these servers.

        Return the path of the copy.
        """
        secret = folder / "secret"
        secret.write_text(PASSWORD)
        text = TARGETS.read_text()
        hosts = ("zk-0.shop.svc", "zk-1.shop.svc", "zk-2.shop.svc")
        for name, replacement in {
            "mysql-0.shop.svc": self.primary.place,
            "mysql-read.shop.svc": self.replica.place,
            "cache.shop.svc": self.cache.place,
            "kafka.shop.svc": self.kafka.place,
            "catalogue.shop.svc": self.web.url.removeprefix("http://"),
            "/run/secrets/mysql": str(secret),
            "/run/secrets/redis": str(secret),
            **dict(zip(hosts, (server.place for server in self.ensemble.servers), strict=True)),
        }.items():
            assert name in text, name
            text = text.replace(name, replacement)
        path = folder / "targets"
        path.write_text(text)
        return path

    def begin(self, draw: random.Random) -> None:
        """Start each server at a random time within `SPREAD` seconds.

        Return after the last start.
        """
        starts: list[Callable[[], object]] = [
            *(self.primary.launch, self.replica.launch, self.cache.start),
            *(server.start for server in self.ensemble.servers),
            *(self.kafka.begin, self.web.daemon.start),
        ]
        self._watch()
        now = time.monotonic()
        moments = sorted((now + draw.uniform(0, SPREAD), number) for number in range(len(starts)))
        for moment, number in moments:
            time.sleep(max(0.0, moment - time.monotonic()))
            starts[number]()

    def _watch(self) -> None:
        self._watched: dict[str, Future[FirstSuccess]] = {
            name: self._watchers.submit(_first_success, *arguments)  # type: ignore[arg-type]
            for name, arguments in self._drivers.items()
        }

    def seen(self, timeout: float = 90) -> dict[str, FirstSuccess]:
        """Wait until every driver has succeeded.

        Return the times of each driver's first success, by the name of its service.
        """
        end = time.monotonic() + timeout
        return {
            name: future.result(end - time.monotonic()) for name, future in self._watched.items()
        }

    def stop(self) -> None:
        """Stop all servers at the same time."""
        stops: list[Callable[[], object]] = [
            *(self.primary.stop, self.replica.stop, self.cache.stop, self.kafka.stop),
            *(server.stop for server in self.ensemble.servers),
            self.web.daemon.stop,
        ]
        for future in [self._threads.submit(stop) for stop in stops]:
            future.result()


def _first_success(call: Callable[..., object], *arguments: object) -> FirstSuccess:
    """Repeat a call until it succeeds. Return the times of the first success."""
    failed, end = 0.0, time.monotonic() + 90
    while True:
        begun = time.monotonic()
        try:
            call(*arguments)
        except Exception:
            if begun > end:
                raise
            failed = begun
            time.sleep(PAUSE)
        else:
            return FirstSuccess(begun, time.monotonic(), failed)


def _mysql(port: int, user: str) -> closing[pymysql.Connection[pymysql.cursors.DictCursor]]:
    return closing(
        pymysql.connect(
            host="127.0.0.1",
            port=port,
            user=user,
            password=PASSWORD,
            autocommit=True,
            ssl_disabled=True,
            connect_timeout=5,
            cursorclass=pymysql.cursors.DictCursor,
        )
    )


def _write_row(port: int) -> None:
    with _mysql(port, "app") as connection:
        connection.cursor().execute("REPLACE INTO orders.customers VALUES (1)")


def _check_replication(port: int) -> None:
    with _mysql(port, "watch") as connection, connection.cursor() as cursor:
        cursor.execute("SHOW REPLICA STATUS")
        row = cursor.fetchone() or {}
        assert row["Slave_IO_Running"] == row["Slave_SQL_Running"] == "Yes", row
        assert row["Seconds_Behind_Master"] <= 10, row


def _set_key(port: int) -> None:
    retry = Retry(NoBackoff(), 0)
    with redis.Redis("127.0.0.1", port, password=PASSWORD, retry=retry) as client:
        client.set("seen", 1)


def _keep_sessions(places: list[str]) -> None:
    assert sum(_keep_session(place) for place in places) >= 2


def _keep_session(place: str) -> bool:
    # Without a leader, the driver would fail only after a second. This check fails at once.
    host, port = place.split(":")
    reply = b""
    try:
        with socket.create_connection((host, int(port)), 1) as sock:
            sock.sendall(b"srvr")
            while b"\nMode: " not in reply:
                data = sock.recv(4096)
                if not data:
                    return False
                reply += data
    except OSError:
        return False
    client = KazooClient(place, timeout=5, connection_retry={"max_tries": 1})
    try:
        client.start(timeout=5)
        return client.exists("/") is not None
    finally:
        client.stop()
        client.close()


def _send_messages(place: str) -> None:
    # Import the driver only here, because the import takes a third of a second.
    from harness.protocols.kafka.driver import kafka  # noqa: PLC0415

    # If the broker is down, the driver would retry for a while. A plain connection fails at once.
    host, port = place.split(":")
    socket.create_connection((host, int(port)), 1).close()
    with warnings.catch_warnings():
        warnings.simplefilter("ignore")
        producer = kafka.KafkaProducer(
            bootstrap_servers=place,
            bootstrap_timeout_ms=500,
            reconnect_backoff_ms=10,
            retry_backoff_ms=10,
            max_block_ms=2000,
            request_timeout_ms=2000,
            delivery_timeout_ms=2100,
            enable_idempotence=False,
            retries=0,
            acks=1,
        )
    try:
        for partition in range(3):
            producer.send("orders", b"seen", partition=partition).get(2)
    finally:
        producer.close(0)


def _get_url(url: str) -> None:
    with urllib.request.urlopen(url, timeout=5) as response:
        assert response.status == 200
