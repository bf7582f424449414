"""Measures how late programs exit if a server runs, but their user is created 10 to 110 s later.

The gate retries quickly at PostgreSQL. MariaDB can lock an account, so the gate logs in no faster
there than the kubelet restarts a container.

Each program has a user of its own in each wait, so the server's log shows its refused logins.
"""

import time
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass

from harness.protocols.mysql.mariadb import MariaDB
from harness.protocols.postgresql.server import PostgreSQL
from service_precheck.engine.schedule import MAX_LATE_USER_DELAY_SECONDS

from .competitors import GATE, WAIT4X, InstalledPrograms
from .lateness import Steps, run_steps
from .launch import Launcher
from .results import Goal, Row
from .services import PASSWORD
from .slow_start import MAX_WAIT_SECONDS, STAGGER_SECONDS, Start, draw_waits

# With this pause, wait4x logs in to PostgreSQL as rarely as the gate does.
SAME_INTERVAL = f"--interval={MAX_LATE_USER_DELAY_SECONDS}s"
SLOWER_WAIT4X = f"{WAIT4X} {SAME_INTERVAL}"
PROGRAMS = GATE, WAIT4X, SLOWER_WAIT4X


@dataclass(frozen=True)
class Database:
    """A running server.

    checker: wait4x's name for its protocol.
    address: returns the address that a program needs for a user.
    create: creates users with one statement or transaction.
    refusals: returns how often the server has refused a user.
    """

    title: str
    checker: str
    address: Callable[[str, str], str]
    create: Callable[[Iterable[str]], object]
    refusals: Callable[[str], int]
    delay_goals: tuple[Goal, ...] = ()


def measure(installed: InstalledPrograms, *, quick: bool) -> Iterator[Row]:
    """Let the gate and wait4x wait for their users at both servers at the same time."""
    waits = draw_waits(2 if quick else 24, 1)
    with PostgreSQL() as postgresql, MariaDB() as mariadb, Launcher() as launcher:
        starts = {
            database: [_start(installed, database, number) for number in range(len(waits))]
            for database in (_postgresql(postgresql), _mariadb(mariadb))
        }
        steps: Steps = []
        for of_database in starts.values():
            for number, start in enumerate(of_database):
                at = MAX_WAIT_SECONDS + number * STAGGER_SECONDS
                steps += start.steps(at, waits[number], lambda: launcher)
        run_steps(steps)
        for database, of_database in starts.items():
            yield from _rows(database, of_database)


def _postgresql(server: PostgreSQL) -> Database:
    def address(_program: str, user: str) -> str:
        return f"postgres://{user}:{PASSWORD}@{server.address}/postgres?sslmode=disable"

    def create(users: Iterable[str]) -> None:
        server.sql(";".join(f"CREATE USER {user} PASSWORD '{PASSWORD}'" for user in users))

    def refusals(user: str) -> int:
        return server.log.count(f'password authentication failed for user "{user}"')

    soon = Goal(3.0, figure="mean")
    return Database("PostgreSQL", "postgresql", address, create, refusals, (soon,))


def _mariadb(server: MariaDB) -> Database:
    def address(program: str, user: str) -> str:
        if program == GATE:
            return f"mysql://{user}:{PASSWORD}@{server.place}"
        return f"{user}:{PASSWORD}@tcp({server.place})/"

    def create(users: Iterable[str]) -> None:
        accounts = ", ".join(f"{user}@'%' IDENTIFIED BY '{PASSWORD}'" for user in users)
        server.sql(f"CREATE USER {accounts}")

    def refusals(user: str) -> int:
        return server.log.count(f"Access denied for user '{user}'@")

    return Database("MariaDB", "mysql", address, create, refusals)


def _user(program: str, number: int) -> str:
    """Return the user of a program in one wait."""
    return f"app_{PROGRAMS.index(program)}_{number}"


def _start(installed: InstalledPrograms, database: Database, number: int) -> Start:
    """Return one wait of all programs. Its launch creates their users."""

    def address(program: str) -> str:
        return database.address(program, _user(program, number))

    programs = installed.of(database.checker, GATE, WAIT4X)
    commands = {name: command(address(name)) for name, command in programs.items()}
    if WAIT4X in programs:
        commands[SLOWER_WAIT4X] = [*programs[WAIT4X](address(SLOWER_WAIT4X)), SAME_INTERVAL]

    def create_users() -> float:
        database.create(_user(name, number) for name in commands)
        return time.monotonic()

    return Start(commands, create_users)


def _rows(database: Database, starts: list[Start]) -> Iterator[Row]:
    """Wait for the programs to end, and yield the rows for their delays and refused logins."""
    late: dict[str, list[float]] = {name: [] for name in starts[0].commands}
    refused: dict[str, list[float]] = {name: [] for name in late}
    for number, start in enumerate(starts):
        for name, launcher, run in start.runs:
            late[name].append(launcher.good(run).ended - start.ready_at)
            refused[name].append(database.refusals(_user(name, number)))
    key, fewer = f"late-user/{database.checker}", Goal(1.0, WAIT4X, figure="mean")
    yield Row(f"{key}/delay", f"{database.title}: delay", "s", late, *database.delay_goals)
    yield Row(f"{key}/refused", f"{database.title}: refused logins", "logins", refused, fewer)
