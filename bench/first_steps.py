"""`auto` at PostgreSQL and Redis: its CPU time, and its delay."""

from collections.abc import Iterator

from .competitors import AUTO, GATE, WAIT4X, InstalledPrograms
from .cost import measured
from .launch import Launcher
from .results import Row
from .services import TITLES, delays, services

VARIABLES = {"postgresql": "DATABASE_URL", "redis": "REDIS_URL"}


def measure(installed: InstalledPrograms, *, quick: bool) -> Iterator[Row]:
    """Measure `auto`, and wait4x with the same URL."""
    rounds = 2 if quick else 25
    for name, variable in VARIABLES.items():
        service = services()[name]
        with service.server as server, Launcher() as launcher:
            service.prepare(server)
            usual = service.words(installed, server.port)
            gate, url = usual[GATE]
            commands = {AUTO: [gate, AUTO]}
            env = {AUTO: {variable: url}}
            if WAIT4X in usual:
                commands[WAIT4X] = usual[WAIT4X]
            cpu, _ = measured(launcher, commands, env, rounds)
            late = delays(service, server, launcher, commands, env, rounds)
        title = TITLES[name]
        yield Row(f"steps-cpu/{name}", f"CPU time to check {title}", "ms", cpu)
        yield Row(
            f"steps-delay/{name}", f"time to exit after {title} is ready", "ms", late, paired=False
        )
