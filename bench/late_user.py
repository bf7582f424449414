"""Measures how late programs exit if a server runs, but their user is created 10 to 110 s later.

The gate retries quickly at PostgreSQL. MariaDB can lock an account, so the gate logs in no faster
there than the kubelet restarts a container, unless its target has `#never-locks`.

All waits overlap. Each program has a user of its own in each wait, so the server's log shows its
refused logins.
"""

import random
import sched
import time
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass, field

from harness.protocols.mysql.mariadb import MariaDB
from harness.protocols.postgresql.server import PostgreSQL

from .competitors import GATE, WAIT4X, Programs
from .launch import Failed, Launcher, Run
from .results import Goal, Row
from .server_states import PASSWORD

MIN_WAIT_SECONDS, MAX_WAIT_SECONDS = 10.0, 110.0
# The waits end one after another, so that the programs do not compete for the CPU.
STAGGER_SECONDS = 1.5


@dataclass(frozen=True)
class Database:
    """A running server.

    name: the middle of the keys of its rows.
    checker: wait4x's name for its protocol.
    addresses: the address that each program needs, with `{}` in place of the user.
    create: creates users with one statement or transaction.
    refusals: returns how often the server has refused a user.
    """

    name: str
    checker: str
    addresses: dict[str, str]
    create: Callable[[Iterable[str]], object]
    refusals: Callable[[str], int]


@dataclass
class Wait:
    """Both programs wait at one server. `users` and `runs` have an entry for each program."""

    database: Database
    users: dict[str, str]
    runs: dict[str, Run] = field(default_factory=dict)
    created_at: float = 0.0

    def begin(self, launcher: Launcher, commands: dict[str, list[str]]) -> None:
        """Start the programs in a random order. Their commands still lack the address."""
        for name in random.sample(list(commands), len(commands)):
            address = self.database.addresses[name].format(self.users[name])
            self.runs[name] = launcher.start([*commands[name], address])

    def create_users(self) -> None:
        """End the wait."""
        if any(run.status is not None for run in self.runs.values()):
            raise Failed("a program ended before its user was created")
        self.database.create(self.users.values())
        self.created_at = time.monotonic()


def measure(programs: Programs, *, quick: bool) -> Iterator[Row]:
    """Let the gate and wait4x wait for their users at both servers at the same time."""
    gate, wait4x, count = programs.gate, programs.wait4x, 2 if quick else 24
    width = (MAX_WAIT_SECONDS - MIN_WAIT_SECONDS) / count
    with PostgreSQL() as postgresql, MariaDB() as mariadb, Launcher() as launcher:
        schedule = sched.scheduler()
        waits: dict[str, list[Wait]] = {}
        databases = _postgresql(postgresql), _mariadb(mariadb), _mariadb(mariadb, "#never-locks")
        for place, database in enumerate(databases):
            commands = {GATE: [gate], WAIT4X: [wait4x, database.checker, "--timeout=0"]}
            for number in range(count):
                suffix = f"{place}_{number}"
                wait = Wait(database, {GATE: f"ours_{suffix}", WAIT4X: f"theirs_{suffix}"})
                waits.setdefault(database.name, []).append(wait)
                # Together, the waits cover the range evenly.
                seconds = MIN_WAIT_SECONDS + width * (number + random.random())
                end = MAX_WAIT_SECONDS + number * STAGGER_SECONDS
                schedule.enter(end - seconds, 0, wait.begin, (launcher, commands))
                schedule.enter(end, 0, wait.create_users)
        schedule.run()
        for key, own in waits.items():
            late = {
                name: [launcher.good(wait.runs[name]).ended - wait.created_at for wait in own]
                for name in (GATE, WAIT4X)
            }
            refused = {
                name: [wait.database.refusals(wait.users[name]) for wait in own] for name in late
            }
            yield Row(f"late-user/{key}/delay", "s", late)
            goal = None if "#" in key else Goal(1, WAIT4X, "mean")
            yield Row(f"late-user/{key}/refused", "logins", refused, goal)


def _postgresql(server: PostgreSQL) -> Database:
    def create(users: Iterable[str]) -> None:
        server.sql(";".join(f"CREATE USER {user} PASSWORD '{PASSWORD}'" for user in users))

    def refusals(user: str) -> int:
        return server.log.count(f'password authentication failed for user "{user}"')

    url = f"postgres://{{}}:{PASSWORD}@{server.address}/postgres?sslmode=disable"
    return Database("postgresql", "postgresql", {GATE: url, WAIT4X: url}, create, refusals)


def _mariadb(server: MariaDB, option: str = "") -> Database:
    def create(users: Iterable[str]) -> None:
        accounts = ", ".join(f"{user}@'%' IDENTIFIED BY '{PASSWORD}'" for user in users)
        server.sql(f"CREATE USER {accounts}")

    def refusals(user: str) -> int:
        return server.log.count(f"Access denied for user '{user}'@")

    addresses = {
        GATE: f"mysql://{{}}:{PASSWORD}@{server.place}{option}",
        WAIT4X: f"{{}}:{PASSWORD}@tcp({server.place})/",
    }
    return Database(f"mysql{option}", "mysql", addresses, create, refusals)
