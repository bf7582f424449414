"""Measures how late programs exit if a port opens after 10 to 110 s, as a database's does."""

import contextlib
import random
import time
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field
from functools import partial
from statistics import mean, stdev

from harness.http_servers import ScriptedHTTP, respond

from .competitors import GATE, HTTP, PORT, WAIT4X, InstalledPrograms
from .lateness import Steps, run_steps
from .launch import Failed, Launcher, Run
from .results import MILLI, Goal, Row
from .services import Watch, services

MIN_WAIT_SECONDS, MAX_WAIT_SECONDS = 10.0, 110.0
# Servers start one after another, so that they do not compete for the CPU.
STAGGER_SECONDS = 1.5
TITLES = {PORT: "a port", HTTP: "an HTTP endpoint", "postgresql": "PostgreSQL", "mysql": "MariaDB"}


@dataclass(eq=False)
class Start:
    """One start of a server, and the programs that wait for it.

    `commands` contains the command line of each program. `launch` starts the server, and returns
    the `monotonic()` time at which it became ready.
    """

    commands: dict[str, list[str]]
    launch: Callable[[], float]
    ready_at: float = 0.0
    runs: list[tuple[str, Launcher, Run]] = field(default_factory=list)

    def steps(self, at: float, waits: Sequence[float], launcher: Callable[[], Launcher]) -> Steps:
        """Return steps that start the server at second `at`, and the programs `waits` earlier."""

        def begin() -> None:
            for name in random.sample(list(self.commands), len(self.commands)):
                parent = launcher()
                self.runs.append((name, parent, parent.start(self.commands[name])))

        def rise() -> None:
            if any(run.status is not None for _, _, run in self.runs):
                raise Failed("a program ended before its server started")
            self.ready_at = self.launch()

        return [*((at - wait, begin) for wait in waits), (at, rise)]


def draw_waits(servers: int, each: int) -> list[list[float]]:
    """Return `each` random waits for each server. Together, they cover the range evenly."""
    count = servers * each
    width = (MAX_WAIT_SECONDS - MIN_WAIT_SECONDS) / count
    waits = [MIN_WAIT_SECONDS + width * (index + random.random()) for index in range(count)]
    return [waits[first::servers] for first in range(servers)]


def rows(kind: str, title: str, starts: Sequence[Start]) -> Iterator[Row]:
    """Wait for the programs to end, and yield the rows for their lateness and their CPU time."""
    late: dict[str, list[float]] = {name: [] for name in starts[0].commands}
    cpu: dict[str, list[float]] = {name: [] for name in late}
    for start in starts:
        for name, launcher, run in start.runs:
            launcher.good(run)
            late[name].append((run.ended - start.ready_at) * MILLI)
            cpu[name].append(run.cpu * MILLI / ((run.ended - run.began) / 60))
    means = ", ".join(
        f"{mean(values):.0f} ± {stdev(values) / len(values) ** 0.5:.0f} ms for {name}"
        for name, values in late.items()
    )
    yield Row(
        f"slow-start/{kind}",
        f"time to exit after {title} is ready, following a wait of 10 to 110 s",
        "ms",
        late,
        paired=False,
        note=f"Means and standard errors for {title}: {means}.",
    )
    title = f"CPU time for each minute of a wait for {title}, including the program's start"
    yield Row(f"slow-start-cpu/{kind}", title, "ms", cpu, Goal(4.0, WAIT4X), paired=False)


def measure(installed: InstalledPrograms, *, quick: bool) -> Iterator[Row]:
    """Measure ports, HTTP, PostgreSQL and MariaDB, with four waits for each start of a server."""
    servers = 2 if quick else 16
    with contextlib.ExitStack() as stack:
        launcher = stack.enter_context(Launcher())
        starts = {
            kind: [stack.enter_context(_stopped(installed, kind)) for _ in range(servers)]
            for kind in TITLES
        }
        steps: Steps = []
        at = MAX_WAIT_SECONDS
        for of_kind in starts.values():
            for start, waits in zip(of_kind, draw_waits(servers, 4), strict=True):
                steps += start.steps(at, waits, lambda: launcher)
                at += STAGGER_SECONDS
        run_steps(steps)
        for kind, title in TITLES.items():
            yield from rows(kind, title, starts[kind])


@contextlib.contextmanager
def _stopped(installed: InstalledPrograms, kind: str) -> Iterator[Start]:
    """Set up a server that refuses connections until its launch."""
    if kind in (PORT, HTTP):
        with ScriptedHTTP(opened=False) as web:
            web.on("*", respond(200))
            target = web.address if kind == PORT else f"{web.url}/"
            programs = installed.of(kind, GATE, WAIT4X)
            commands = {name: command(target) for name, command in programs.items()}
            yield Start(commands, partial(_open, web))
        return
    service = services()[kind]
    with service.server as server:
        service.prepare(server)
        service.stop(server)

        def launch() -> float:
            watch = Watch(service.watching(server.port))
            service.launch(server)
            return watch.seen()

        commands = service.words(installed, server.port)
        yield Start({name: commands[name] for name in (GATE, WAIT4X) if name in commands}, launch)


def _open(web: ScriptedHTTP) -> float:
    now = time.monotonic()
    web.open()
    return now
