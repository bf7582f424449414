"""Ten outages of the shop."""

import itertools
import re
import time
from collections.abc import Callable, Iterable, Iterator
from contextlib import AbstractContextManager, ExitStack, contextmanager, suppress
from dataclasses import dataclass

import psycopg

from harness.http_servers import respond
from harness.monitor.shop.scene import PASSWORD, POLL_SECONDS, Report, Servers, Shop

TIMEOUT_SECONDS = 60.0


@contextmanager
def kill_database(servers: Servers) -> Iterator[None]:
    servers.database.crash()
    yield
    servers.database.start()


@contextmanager
def freeze_database(servers: Servers) -> Iterator[None]:
    with servers.database.frozen():
        yield


@contextmanager
def forbid_writes(servers: Servers) -> Iterator[None]:
    servers.database.sql("ALTER SYSTEM SET default_transaction_read_only = on")
    servers.database.sql("SELECT pg_reload_conf()")
    yield
    servers.database.sql("ALTER SYSTEM RESET default_transaction_read_only")
    servers.database.sql("SELECT pg_reload_conf()")


@contextmanager
def take_all_connections(servers: Servers) -> Iterator[None]:
    with ExitStack() as connections:
        with suppress(psycopg.OperationalError):
            while True:
                connections.enter_context(servers.database.connect())
        yield


@contextmanager
def change_password(servers: Servers) -> Iterator[None]:
    servers.database.sql("ALTER USER app PASSWORD 'another'")
    yield
    servers.database.sql(f"ALTER USER app PASSWORD '{PASSWORD}'")


@contextmanager
def lock_table(shop: Shop) -> Iterator[None]:
    with shop.database.connect() as connection, connection.transaction():
        connection.execute("LOCK TABLE orders")
        yield


@contextmanager
def exhaust_pool(shop: Shop) -> Iterator[None]:
    shop.is_leaking = True
    yield
    shop.is_leaking = False


@contextmanager
def limit_redis(servers: Servers) -> Iterator[None]:
    servers.redis.tell("CONFIG", "SET", "maxmemory", 1)
    yield
    servers.redis.tell("CONFIG", "SET", "maxmemory", 0)


@contextmanager
def kill_redis(servers: Servers) -> Iterator[None]:
    servers.redis.kill()
    yield
    servers.redis.start()


@contextmanager
def break_api(servers: Servers) -> Iterator[None]:
    servers.api.on("/pay", respond(500), respond(200), cycle=True)
    yield
    servers.api.on("/pay", respond(200))


@dataclass(frozen=True)
class Outage:
    """How to cause and repair an outage, and the right report. `message` is a pattern."""

    name: str
    cause: Callable[[Shop], AbstractContextManager[None]]
    dependency: str
    condition: str
    message: str
    harms_users: bool = True

    def matches(self, report: Report) -> bool:
        """Return True if a report has the right condition and the right message."""
        has_message = re.search(self.message, report.messages[self.dependency]) is not None
        return has_message and report.conditions[self.dependency] == self.condition


FAILED = r"^\d+ of \d+ calls failed(, mostly)? with {}, but a new connection works$".format
REFUSED = "^open connections work, but new ones are refused: .*{}".format
OUTAGES = (
    Outage("database killed", kill_database, "db", "down", "refused the connection"),
    Outage("database frozen", freeze_database, "db", "down", "(sent nothing for|reply within) 5 s"),
    Outage("database read-only", forbid_writes, "db", "degraded", FAILED("ReadOnlySqlTransaction")),
    Outage(
        "database at its connection limit",
        take_all_connections,
        "db",
        "degraded",
        REFUSED("(too many clients|connection slots)"),
        harms_users=False,
    ),
    Outage(
        "password changed",
        change_password,
        "db",
        "degraded",
        REFUSED("password"),
        harms_users=False,
    ),
    Outage("table locked", lock_table, "db", "degraded", "calls hang, but a new connection works"),
    Outage("pool exhausted", exhaust_pool, "db", "degraded", FAILED("PoolTimeout")),
    Outage("Redis out of memory", limit_redis, "cache", "degraded", FAILED("OutOfMemoryError")),
    Outage("Redis killed", kill_redis, "cache", "down", "refused the connection"),
    Outage("API fails every second call", break_api, "api", "degraded", FAILED("HTTPError")),
)


def wait_for(condition: Callable[[], bool]) -> bool:
    """Poll a condition. Return False if it is still false after a minute."""
    deadline = time.monotonic() + TIMEOUT_SECONDS
    while not condition():
        if time.monotonic() > deadline:
            return False
        time.sleep(POLL_SECONDS)
    return True


def is_healthy(shop: Shop) -> bool:
    """Return True if all orders of the last second have succeeded, and everything is up."""
    now = time.monotonic()
    orders = shop.orders.between(now - 1, now)
    return all(orders) and set(shop.reports.latest().conditions.values()) == {"up"}


def is_alarm(condition: str) -> bool:
    """Return True unless a condition is `up`, or has not been confirmed."""
    return condition not in ("up", "doubtful", "unknown")


def changes(reports: Iterable[Report], dependency: str) -> list[str]:
    """Return the conditions of a dependency in their order, without repetitions."""
    conditions = (report.conditions[dependency] for report in reports)
    return [condition for condition, _ in itertools.groupby(conditions)]


def count_alarms(conditions: Iterable[str]) -> int:
    """Return how often an alarm begins."""
    return sum(alarm for alarm, _ in itertools.groupby(conditions, is_alarm))
