"""`auto` beside wait4x: the cost of a start, and the delay after a server is ready.

Both programs log in with the same URL, and have their default pauses.
"""

import random
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor

import psycopg
import redis

from harness.limits import Cgroup
from harness.protocols.postgresql.server import PostgreSQL
from harness.protocols.redis.server import Redis

from .competitors import GATE, WAIT4X, Programs
from .launch import Failed, Launcher, in_turns
from .results import MEBI, MILLI, Row
from .server_states import PASSWORD

ROUNDS = 25
# PostgreSQL's default authentication methods.
SCRAM = "local all all trust", "host all all 127.0.0.1/32 scram-sha-256"
VARIABLES = {"postgresql": "DATABASE_URL", "redis": "REDIS_URL"}


def start(programs: Programs, *, quick: bool) -> Iterator[Row]:
    """Measure a check of a ready PostgreSQL, without a CPU limit and with one of 100m."""
    rounds = 5 if quick else ROUNDS
    with PostgreSQL(hba=SCRAM) as server, Launcher() as launcher:
        url = _create_user(server)
        commands, env = _commands(programs, url)
        runs = in_turns(launcher, commands, rounds, env)
        limited: dict[str, list[float]] = {name: [] for name in commands}
        for name in list(commands) * rounds:
            # In a shared group, one program's CPU time would count towards the limit of the next.
            with Cgroup(cpu=0.1) as group:
                run = launcher.run(commands[name], env=env, groups=group.folders)
            limited[name].append((run.ended - run.began) * MILLI)
    yield Row("start/cpu", "ms", {name: [run.cpu * MILLI for run in runs[name]] for name in runs})
    yield Row("start/limited", "ms", limited)
    peaks = {name: [run.peak * MEBI for run in runs[name]] for name in runs}
    yield Row("start/memory", "MiB", peaks)


def delay(programs: Programs, *, quick: bool) -> Iterator[Row]:
    """Measure the time from a driver's first success to the exit of each program."""
    rounds = 2 if quick else ROUNDS
    with PostgreSQL(hba=SCRAM) as database:
        url = _create_user(database)
        late = _delays(programs, database, url, lambda: psycopg.connect(url).close(), rounds)
    yield Row("delay/postgresql", "ms", late)
    with Redis("--requirepass", PASSWORD) as cache:
        url = f"redis://:{PASSWORD}@{cache.place}"
        late = _delays(programs, cache, url, lambda: _ping(url), rounds)
    yield Row("delay/redis", "ms", late)


def _create_user(server: PostgreSQL) -> str:
    """Create the application's user, and return its URL."""
    server.sql(f"CREATE USER app PASSWORD '{PASSWORD}'")
    return f"postgresql://app:{PASSWORD}@{server.address}/postgres?sslmode=disable"


def _ping(url: str) -> None:
    # A client from a URL does not retry on its own.
    with redis.Redis.from_url(url) as client:
        client.ping()


def _commands(programs: Programs, url: str) -> tuple[dict[str, list[str]], dict[str, str]]:
    """Return the command line of each program, and the variable in which `auto` finds the URL."""
    scheme = url.partition(":")[0]
    wait4x = [programs.wait4x, scheme, url, "--timeout=0"]
    return {GATE: [programs.gate, "auto"], WAIT4X: wait4x}, {VARIABLES[scheme]: url}


def _delays(
    programs: Programs,
    server: PostgreSQL | Redis,
    url: str,
    connect: Callable[[], object],
    rounds: int,
) -> dict[str, list[float]]:
    """Restart a server several times while the programs wait. Return their delays in ms."""
    commands, env = _commands(programs, url)
    late: dict[str, list[float]] = {name: [] for name in commands}
    with Launcher() as launcher, ThreadPoolExecutor(1) as pool:
        for _ in range(rounds):
            server.stop()
            runs = {name: launcher.start(words, env=env) for name, words in commands.items()}
            time.sleep(random.uniform(2, 6))
            ready = pool.submit(_first_success, connect)
            server.start()
            for name, run in runs.items():
                # If a program exits before the driver succeeds, its delay counts as zero.
                late[name].append(max(0.0, launcher.good(run).ended - ready.result()) * MILLI)
    return late


def _first_success(connect: Callable[[], object]) -> float:
    """Try a driver every few milliseconds. Return when its first successful attempt began."""
    deadline = time.monotonic() + 60
    while (began := time.monotonic()) < deadline:
        try:
            connect()
        except psycopg.OperationalError, redis.RedisError:
            time.sleep(0.005)
        else:
            return began
    raise Failed("the driver never succeeded")
