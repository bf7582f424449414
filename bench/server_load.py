"""What waiting costs the server: its connections, and the CPU time that a migration then lacks."""

import contextlib
import os
import time
from collections.abc import Iterator
from typing import NamedTuple

from harness.protocols.postgresql.server import PostgreSQL
from tools import cgroups

from .competitors import GATE, WAIT4X, InstalledPrograms
from .launch import Launcher
from .results import Goal, Row
from .services import PASSWORD

NO_GATE = "no gate"
REPLICAS = 5
# A common chart for PostgreSQL has this limit by default.
CPUS = 0.15
# With this limit, the migration takes about ten seconds.
MIGRATION = """
    CREATE TABLE orders AS SELECT max(md5(i::text)) FROM (SELECT generate_series(1, 2250000) i) s;
    GRANT SELECT ON orders TO app
"""
SETTINGS = ("jit = off", "autovacuum = off", "log_connections = on")


class Cost(NamedTuple):
    """The seconds until all replicas can start, their logins, and the server's CPU seconds."""

    seconds: float
    logins: int
    cpu: float


def measure(installed: InstalledPrograms, *, quick: bool) -> Iterator[Row]:
    """Let the gate and wait4x wait for a table in PostgreSQL."""
    with PostgreSQL(*SETTINGS) as server, Launcher() as launcher:
        server.sql(f"CREATE USER app PASSWORD '{PASSWORD}'")
        commands = _commands(installed, server)
        yield _first_minute(server, launcher, commands, 5.0 if quick else 60.0)
        costs: dict[str, list[Cost]] = {name: [] for name in (*commands, NO_GATE)}
        with _limited(server) as group:
            for _ in range(1 if quick else 3):
                for name, runs in costs.items():
                    replicas = [commands[name]] * REPLICAS if name in commands else []
                    runs.append(_migrate(server, group, launcher, replicas))
    seconds = {name: [cost.seconds for cost in runs] for name, runs in costs.items()}
    logins = {name: [float(cost.logins) for cost in runs] for name, runs in costs.items()}
    cpu = {name: [cost.cpu for cost in runs] for name, runs in costs.items()}
    yield Row("server-load/time", "time until all replicas can start", "s", seconds, paired=False)
    yield Row("server-load/logins", "logins during the migration", "logins", logins, paired=False)
    yield Row("server-load/cpu", "the server's CPU time", "s", cpu, Goal(1.1, WAIT4X), paired=False)


def _commands(installed: InstalledPrograms, server: PostgreSQL) -> dict[str, list[str]]:
    """Return the command line with which each program waits for the table."""
    url = f"postgres://app:{PASSWORD}@{server.address}/postgres?sslmode=disable"
    programs = installed.of("postgresql", GATE, WAIT4X)
    return {
        name: command(f"{url}#table=orders")
        if name == GATE
        else [*command(url), "--expect-table=orders"]
        for name, command in programs.items()
    }


def _first_minute(
    server: PostgreSQL, launcher: Launcher, commands: dict[str, list[str]], seconds: float
) -> Row:
    """Count the logins of each program while the table is missing, and the server is idle."""
    logins = {}
    for name, words in commands.items():
        before = _logins(server)
        run = launcher.start(words)
        time.sleep(seconds)
        launcher.stop(run)
        logins[name] = [float(_logins(server) - before)]
    return Row(
        "server-load/minute", "logins in the first minute", "logins", logins, Goal(1.5, WAIT4X)
    )


@contextlib.contextmanager
def _limited(server: PostgreSQL) -> Iterator[str]:
    """Limit the CPU time of a server and of its later sessions. Provide the cgroup's name."""
    group = f"bench-server-load-{os.getpid()}"
    pid = int((server.data / "postmaster.pid").read_text().split()[0])
    cgroups.prepare()
    cgroups.create(group)
    try:
        cgroups.limit_cpu(group, CPUS)
        for controller in ("cpu", "cpuacct"):
            cgroups.move(pid, cgroups.folder(controller, group))
        yield group
    finally:
        server.stop()
        cgroups.remove(group)


def _migrate(server: PostgreSQL, group: str, launcher: Launcher, replicas: list[list[str]]) -> Cost:
    """Run the migration while some programs wait for it."""
    server.sql("DROP TABLE IF EXISTS orders")
    logins, cpu, began = _logins(server), cgroups.cpu_seconds(group), time.monotonic()
    runs = [launcher.start(words) for words in replicas]
    server.sql(MIGRATION)
    for run in runs:
        launcher.good(run)
    seconds, cpu = time.monotonic() - began, cgroups.cpu_seconds(group) - cpu
    return Cost(seconds, _logins(server) - logins, cpu)


def _logins(server: PostgreSQL) -> int:
    """Return how often the user `app` has logged in."""
    return server.log.count("connection authorized: user=app")
