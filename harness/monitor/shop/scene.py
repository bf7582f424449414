"""`Shop(stack)`: the application with its servers and its users. All times are `monotonic()`."""

import json
import random
import sys
import threading
import time
from collections.abc import Callable
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import ExitStack
from http.client import HTTPException
from pathlib import Path
from typing import NamedTuple

from harness.http_servers import ScriptedHTTP, respond
from harness.monitor.replicas import Replica
from harness.ports import free_port
from harness.process import SOURCE
from harness.protocols.postgresql.server import PostgreSQL
from harness.protocols.redis.server import Redis
from service_precheck import CallLimits

ROOT = Path(__file__).resolve().parents[3]
PASSWORD = "kettle-of-fish"
WORKERS, POOL_SIZE = 3, 4
REQUESTS_PER_SECOND = 20
USER_ERROR_SHARE = 0.02
POLL_SECONDS = 0.1
SLOW_SECONDS = CallLimits().slow_seconds
# Enough that no request waits for an earlier one, which gives up after 10 s.
MAX_OPEN_REQUESTS = 15 * REQUESTS_PER_SECOND


class Report(NamedTuple):
    """The condition and the message of each dependency."""

    is_ready: bool
    conditions: dict[str, str]
    messages: dict[str, str]


class Series[Value]:
    """Calls a function at a fixed rate, in up to `threads` threads, until the stack closes."""

    def __init__(
        self, stack: ExitStack, function: Callable[[], Value], seconds: float, threads: int = 1
    ) -> None:
        self._calls: list[tuple[float, Future[Value]]] = []
        self._closed = threading.Event()
        self._pool = stack.enter_context(ThreadPoolExecutor(threads))
        self._calls.append((time.monotonic(), self._pool.submit(function)))
        thread = threading.Thread(target=self._repeat, args=(function, seconds))
        thread.start()
        stack.callback(thread.join)
        stack.callback(self._closed.set)

    def _repeat(self, function: Callable[[], Value], seconds: float) -> None:
        due = time.monotonic() + seconds
        while not self._closed.wait(due - time.monotonic()):
            self._calls.append((time.monotonic(), self._pool.submit(function)))
            due += seconds

    def between(self, began: float, ended: float) -> list[Value]:
        """Wait for the calls that began in this period, and return their results."""
        return [call.result() for at, call in self._calls.copy() if began <= at < ended]

    def latest(self) -> Value:
        """Wait for the newest call, and return its result."""
        return self._calls[-1][1].result()


class Servers:
    """PostgreSQL with these settings, Redis and an HTTP service, until the stack closes."""

    def __init__(self, stack: ExitStack, *settings: str) -> None:
        self.database = stack.enter_context(PostgreSQL(*settings))
        self.database.sql(f"CREATE USER app PASSWORD '{PASSWORD}'")
        self.redis = stack.enter_context(Redis())
        self.api = stack.enter_context(ScriptedHTTP())
        self.api.on("*", respond(200))
        self.targets = (
            f"postgresql://app:{PASSWORD}@{self.database.address}/postgres#name=db",
            f"redis://{self.redis.place}#name=cache",
            f"{self.api.url}/health#name=api",
        )


class Shop(Servers):
    """Runs until the stack closes.

    orders: True for each request that got the right reply within the slow limit.
    reports: what the application's monitor has reported.
    """

    def __init__(self, stack: ExitStack, *, every: float) -> None:
        super().__init__(stack)
        self.database.sql(
            "CREATE TABLE orders (quantity int CHECK (quantity > 0)); GRANT INSERT ON orders TO app"
        )
        self.port = free_port()
        self.is_leaking = False
        env = {
            "PYTHONPATH": f"{SOURCE}:{ROOT}",
            "PGHOST": "127.0.0.1",
            "PGPORT": str(self.database.port),
            "PGUSER": "app",
            "PGPASSWORD": PASSWORD,
            "POOL_SIZE": str(POOL_SIZE),
            "CACHE": f"redis://{self.redis.place}",
            "API": self.api.url,
        }
        options = "--threads=64", "--no-control-socket", f"--bind=127.0.0.1:{self.port}"
        module = "harness.monitor.shop.application"
        argv = sys.executable, "-m", "gunicorn", "--timeout=0", *options, module
        self.replica = stack.enter_context(
            Replica(*self.targets, workers=WORKERS, every=every, argv=argv, env=env)
        )
        self.replica.wait_until(lambda: self.replica.log.count("a worker is ready") == WORKERS, 90)
        self.reports = watch(stack, self.replica)
        self.orders = Series(stack, self._order, 1 / REQUESTS_PER_SECOND, MAX_OPEN_REQUESTS)

    def _order(self) -> bool:
        quantity, expected = (0, 400) if random.random() < USER_ERROR_SHARE else (1, 200)
        query = "?leak" if self.is_leaking else ""
        began = time.monotonic()
        try:
            status, _ = self.replica.ask(f"/order/{quantity}{query}", self.port)
        except OSError, HTTPException:
            return False
        return status == expected and time.monotonic() - began <= SLOW_SECONDS


def watch(stack: ExitStack, replica: Replica) -> Series[Report]:
    """Wait until a monitor is ready, and then keep reading its `/healthz`."""

    def read() -> Report:
        document = json.loads(replica.ask("/healthz")[1])
        checks = document["checks"].items()
        return Report(
            document["status"] != "fail",
            {name: check["condition"] for name, (check,) in checks},
            {name: check.get("output", "") for name, (check,) in checks},
        )

    replica.wait_for("/readyz", "pass")
    return Series(stack, read, POLL_SECONDS)
