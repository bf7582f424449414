"""Measures how late programs exit if PostgreSQL runs, but their user is created 10 to 110 s later.

Each program has a user of its own in each wait, so the server's log shows its number of logins.
"""

from __future__ import annotations

import time
from collections.abc import Iterator

from harness.protocols.postgresql.server import PostgreSQL
from service_precheck.engine.schedule import MAX_LATE_USER_DELAY_SECONDS

from .competitors import GATE, WAIT4X, InstalledPrograms
from .lateness import Steps, run_steps
from .launch import Launcher
from .results import Goal, Row
from .services import PASSWORD
from .slow_start import MAX_WAIT_SECONDS, STAGGER_SECONDS, Start, draw_waits

# With the gate's pause, wait4x logs in as rarely as the gate does.
SAME_INTERVAL = f"--interval={MAX_LATE_USER_DELAY_SECONDS}s"
SLOWER_WAIT4X = f"{WAIT4X} {SAME_INTERVAL}"


def measure(installed: InstalledPrograms, *, quick: bool) -> Iterator[Row]:
    """Let the gate and wait4x wait for their users at the same time."""
    waits = draw_waits(2 if quick else 24, 1)
    late: dict[str, list[float]] = {}
    logins: dict[str, list[float]] = {}
    with PostgreSQL("log_connections = on") as server, Launcher() as launcher:
        starts = [_start(installed, server, number) for number in range(len(waits))]
        steps: Steps = []
        for number, start in enumerate(starts):
            at = MAX_WAIT_SECONDS + number * STAGGER_SECONDS
            steps += start.steps(at, waits[number], lambda: launcher)
        run_steps(steps)
        for number, start in enumerate(starts):
            runs = {name: launcher.good(run) for name, _, run in start.runs}
            for name in start.commands:
                late.setdefault(name, []).append(runs[name].ended - start.ready_at)
                logins.setdefault(name, []).append(_logins(server, _user(name, number)))
    soon, fewer = Goal(3.0, figure="mean"), Goal(1.0, WAIT4X, figure="mean")
    yield Row("late-user/delay", "time to exit after the user is created", "s", late, soon)
    yield Row("late-user/logins", "logins in one wait", "logins", logins, fewer)


def _user(program: str, number: int) -> str:
    """Return the user of a program in one wait."""
    return f"app_{(GATE, WAIT4X, SLOWER_WAIT4X).index(program)}_{number}"


def _start(installed: InstalledPrograms, server: PostgreSQL, number: int) -> Start:
    """Return one wait of all programs. Its launch creates their users in one transaction."""

    def url(program: str) -> str:
        login = f"{_user(program, number)}:{PASSWORD}"
        return f"postgres://{login}@{server.address}/postgres?sslmode=disable"

    programs = installed.of("postgresql", GATE, WAIT4X)
    commands = {name: command(url(name)) for name, command in programs.items()}
    if WAIT4X in programs:
        commands[SLOWER_WAIT4X] = [*programs[WAIT4X](url(SLOWER_WAIT4X)), SAME_INTERVAL]

    def create_users() -> float:
        users = (_user(name, number) for name in commands)
        server.sql(";".join(f"CREATE USER {user} PASSWORD '{PASSWORD}'" for user in users))
        return time.monotonic()

    return Start(commands, create_users)


def _logins(server: PostgreSQL, user: str) -> int:
    """Return how often the server has refused or accepted a user."""
    refused = server.log.count(f'password authentication failed for user "{user}"')
    accepted = server.log.count(f"connection authorized: user={user} ")
    return refused + accepted
