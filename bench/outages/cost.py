"""The time that `track` adds to a query, and the CPU time of the monitor's own threads."""

from __future__ import annotations

import random
import time
import timeit
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, closing
from statistics import median

import psycopg

from bench.monitor import cpu_of
from bench.results import Goal, Row
from service_precheck import Monitor
from tests.bed.pages import ScriptedHTTP, page
from tests.monitor.replicas import Replica
from tests.monitor.shop.scene import INTERVAL_SECONDS, PASSWORD, REQUESTS_PER_SECOND, WORKERS
from tests.protocols.postgresql.server import PostgreSQL
from tests.protocols.redis.server import Redis

from .trials import CALLS, PROBES

QUERIES_PER_ROUND = 10_000
# Each worker tracks as many calls as in the shop, but the calls do nothing.
EMPTY_CALLS = f"""
import threading, time

def call():
    while True:
        time.sleep({WORKERS / REQUESTS_PER_SECOND})
        with health.track("db"), health.track("cache"), health.track("api"):
            pass

os.register_at_fork(after_in_child=lambda: threading.Thread(target=call).start())
"""


def cost(rounds: int) -> Iterator[Row]:
    """Measure both costs, one after the other."""
    with PostgreSQL() as database, Redis() as redis, ScriptedHTTP() as api:
        database.sql(f"CREATE USER app PASSWORD '{PASSWORD}'")
        api.on("*", page(200))
        url = f"postgresql://app:{PASSWORD}@{database.address}/postgres"
        yield from tracking(url, rounds)
        targets = f"{url}#name=db", f"redis://{redis.place}#name=cache", f"{api.url}/#name=api"
        yield background(targets, rounds)


def tracking(url: str, rounds: int) -> Iterator[Row]:
    """Compare `SELECT 1` with and without `track`, while the monitor runs."""
    health = Monitor(f"{url}#name=db")
    with closing(health), psycopg.connect(url, autocommit=True) as connection:
        health.wait(timeout=30)

        def plain() -> None:
            connection.execute("SELECT 1").fetchone()

        def block() -> None:
            with health.track("db"):
                connection.execute("SELECT 1").fetchone()

        def ignoring() -> None:
            with health.track("db", ignore=psycopg.IntegrityError):
                connection.execute("SELECT 1").fetchone()

        ways = {
            "block": ('`with health.track("db"):`', block),
            "ignore": ("the same with `ignore=`", ignoring),
            "decorator": ('`@health.track("db")`', health.track("db")(plain)),
        }
        queries = [plain, *(query for _, query in ways.values())]
        times = [microseconds(queries) for _ in range(rounds)]
    title = "time of `SELECT 1` without `track`"
    yield Row("cost/query", title, "µs", {CALLS: [took[plain] for took in times]})
    # This understates the cost: next to a real query, the same code takes several times as long.
    loops = timeit.repeat('with health.track("db"): pass', globals={"health": health}, number=1000)
    title = "time of an empty `track` in a loop"
    yield Row("cost/loop", title, "µs", {CALLS: [seconds * 1000 for seconds in loops]})
    for key, (title, query) in ways.items():
        added = [100 * (took[query] / took[plain] - 1) for took in times]
        yield Row(f"cost/{key}", f"time added by {title}", "%", {CALLS: added}, Goal(5))


def microseconds(queries: Sequence[Callable[[], None]]) -> dict[Callable[[], None], float]:
    """Return the median time of each function. They take turns, so noise affects all alike."""
    times: dict[Callable[[], None], list[float]] = {query: [] for query in queries}
    for query in random.choices(queries, k=QUERIES_PER_ROUND * len(queries)):
        began = time.perf_counter()
        query()
        times[query].append(time.perf_counter() - began)
    return {query: median(samples) * 1e6 for query, samples in times.items()}


def background(targets: Sequence[str], rounds: int) -> Row:
    """Measure workers that run only the monitor, with and without tracked calls."""
    replicas = {
        name: Replica(*targets, workers=WORKERS, every=INTERVAL_SECONDS, code=code)
        for name, code in {CALLS: EMPTY_CALLS, PROBES: ""}.items()
    }
    samples: dict[str, list[float]] = {name: [] for name in replicas}
    with ExitStack() as stack:
        for replica in replicas.values():
            stack.enter_context(replica).wait_for("/readyz", "pass")
        # Let each worker fill its window of calls.
        time.sleep(INTERVAL_SECONDS)
        for _ in range(rounds):
            before = {name: cpu_of(replica.workers()) for name, replica in replicas.items()}
            time.sleep(INTERVAL_SECONDS)
            for name, replica in replicas.items():
                samples[name].append((cpu_of(replica.workers()) - before[name]) / INTERVAL_SECONDS)
    return Row("cost/cpu", f"CPU time per second, in all {WORKERS} workers", "ms", samples)
