"""Measures how soon programs notice that a target is ready, and how much load they cause until
then."""

import dataclasses
import gc
import heapq
import itertools
import random
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from functools import partial

from .competitors import (
    GATE,
    GETADDRINFO,
    NAME,
    NSLOOKUP,
    PORT,
    WAIT4X,
    WAIT_FOR_IT,
    InstalledPrograms,
)
from .launch import Failed, Run
from .pod import Ports, simulated_pod
from .results import MILLI, Goal, Row

NAMED = (GATE, WAIT4X, NSLOOKUP, GETADDRINFO)
PORTED = (GATE, WAIT4X, WAIT_FOR_IT)
# How many processes of each program wait for a closed port.
COPIES = 3
# Programs start one after another, so that they do not compete for the CPU.
STAGGER_SECONDS = 0.35

Steps = list[tuple[float, Callable[[], None]]]
Command = Callable[[str], list[str]]


@dataclasses.dataclass(frozen=True)
class Period:
    """A range of waits in seconds, their number, and the values of `--interval` to try."""

    shortest: int
    longest: int
    waits: int
    intervals: tuple[str, ...]


# 25 ms is the gate's shortest interval.
SHORT = Period(2, 8, 40, ("250ms", "25ms"))
# All long waits overlap, so short intervals would overload the scripted DNS servers.
LONG = Period(60, 120, 24, ())


def run_steps(steps: Steps) -> None:
    """Run each step at its time, which is a number of seconds from now."""
    origin = time.monotonic()
    queue = [(at, index, step) for index, (at, step) in enumerate(steps)]
    heapq.heapify(queue)
    while queue:
        at, _, step = heapq.heappop(queue)
        time.sleep(max(0.0, origin + at - time.monotonic()))
        step()


@dataclasses.dataclass
class Wait:
    """One run of a program, whose target becomes ready after `seconds`."""

    seconds: float
    run: Run
    ready_at: float = 0.0

    @property
    def began_on_time(self) -> bool:
        """False if the machine was too busy to start the program when we asked it to."""
        return self.ready_at - self.run.began > 0.9 * self.seconds


class Waiter:
    """A program that waits for several names or ports, each in a process of its own.

    It has its own network, so that we can count its queries or connections.
    """

    def __init__(self, stack: ExitStack, kind: str, command: Command, targets: int) -> None:
        self._kind, self._command = kind, command
        self._pod = stack.enter_context(simulated_pod())
        self._ports = stack.enter_context(Ports(self._pod.netns, targets))
        self._waits: dict[int, Wait] = {}

    def begin(self, index: int, seconds: float) -> None:
        """Start to wait for one target."""
        target = f"db-{index}.db.shop" if self._kind == NAME else self._ports.address(index)
        self._waits[index] = Wait(seconds, self._pod.launcher.start(self._command(target)))

    def make_ready(self, index: int) -> None:
        """Publish the name, or open the port."""
        if self._kind == NAME:
            self._waits[index].ready_at = self._pod.publish(f"db-{index}.db.shop")
        else:
            self._waits[index].ready_at = self._ports.open(index)

    def delays(self) -> list[float]:
        """Wait for all processes, and return the milliseconds by which each was late."""
        waits = self._waits.values()
        for wait in waits:
            self._pod.launcher.good(wait.run)
        return [(wait.run.ended - wait.ready_at) * MILLI for wait in waits if wait.began_on_time]

    def cost(self) -> float:
        """Return the mean number of queries or connections of a wait."""
        total = len(self._pod.dns.asked()) if self._kind == NAME else self._pod.connections()
        return total / len(self._waits)


def lateness(installed: InstalledPrograms, *, quick: bool) -> Iterator[Row]:
    """Measure the delay from a name or a port becoming ready to the exit, and what it costs."""
    periods = [dataclasses.replace(SHORT, waits=10)] if quick else [LONG, SHORT]
    waiters: dict[tuple[Period, str], dict[str, Waiter]] = {}
    steps: Steps = []
    begins = 0.0
    with ExitStack() as stack:
        for period, kind in itertools.product(periods, (PORT, NAME)):
            waiters[period, kind] = {
                name: Waiter(stack, kind, command, period.waits)
                for name, command in _commands(installed, kind, period.intervals).items()
            }
            for index in range(period.waits):
                seconds = random.uniform(period.shortest, period.longest)
                for waiter in waiters[period, kind].values():
                    begins += STAGGER_SECONDS
                    steps.append((begins, partial(waiter.begin, index, seconds)))
                    steps.append((begins + seconds, partial(waiter.make_ready, index)))
        # The DNS servers run in this process, and must not pause for the garbage collector.
        gc.disable()
        stack.callback(gc.enable)
        installed.set_up()
        run_steps(steps)
        for (period, kind), programs in waiters.items():
            key = f"{kind}/{period.shortest}"
            wait = f"a wait of {period.shortest} to {period.longest} s for a {kind}"
            delays = {name: waiter.delays() for name, waiter in programs.items()}
            yield Row(f"lateness/{key}", f"delay after {wait}", "ms", delays, paired=False)
            unit = "queries" if kind == NAME else "connections"
            costs = {name: [waiter.cost()] for name, waiter in programs.items()}
            yield Row(f"lateness-cost/{key}", f"{unit} in {wait}", unit, costs, paired=False)


def _commands(
    installed: InstalledPrograms, kind: str, intervals: tuple[str, ...]
) -> dict[str, Command]:
    """Return each program with its defaults, and the gate and wait4x with each interval."""

    def with_interval(command: Command, interval: str) -> Command:
        return lambda target: [*command(target), f"--interval={interval}"]

    commands: dict[str, Command] = installed.of(kind, GATE, WAIT4X)
    for interval in intervals:
        for name, command in installed.of(kind, GATE, WAIT4X).items():
            commands[f"{name}, interval {interval}"] = with_interval(command, interval)
    return commands | installed.of(kind, WAIT_FOR_IT, NSLOOKUP)


def queries(installed: InstalledPrograms, *, quick: bool) -> Iterator[Row]:
    """Count the DNS queries and connections of programs whose target never becomes ready."""
    seconds = 30 if quick else 300
    goals = [] if quick else [Goal(1.0, WAIT4X)]
    names = {"a.b.c": "db-0.db.shop", "a.b": "db.shop"}
    asked: dict[str, dict[str, list[float]]] = {text: {} for text in names}
    connected: dict[str, list[float]] = {}
    spent: dict[str, list[float]] = {}
    with ExitStack() as stack:
        pods = {
            competitor: stack.enter_context(simulated_pod())
            for competitor in dict.fromkeys((*NAMED, *PORTED))
            if installed.of(NAME, competitor) or installed.of(PORT, competitor)
        }
        installed.set_up()
        waiting = []
        for competitor, pod in pods.items():
            ports = stack.enter_context(Ports(pod.netns, COPIES))
            on_names = [
                pod.launcher.start(command(name))
                for command in installed.of(NAME, competitor).values()
                for name in names.values()
            ]
            on_ports = [
                pod.launcher.start(command(ports.address(index)))
                for command in installed.of(PORT, competitor).values()
                for index in range(COPIES)
            ]
            waiting.append((competitor, pod, on_names, on_ports))
        time.sleep(seconds)
        for competitor, pod, on_names, on_ports in waiting:
            for run in on_names + on_ports:
                if run.status is not None:
                    raise Failed(f"{' '.join(run.argv)} ended: {pod.launcher.tail()}")
            if on_names:
                for text, name in names.items():
                    asked[text][competitor] = [float(pod.queries(name))]
            if on_ports:
                connected[competitor] = [pod.connections() / COPIES]
                spent[competitor] = [pod.launcher.stop(run).cpu * MILLI for run in on_ports]
    period = f"{seconds / 60:g} min" if seconds >= 60 else f"{seconds} s"
    for text, counts in asked.items():
        yield Row(
            f"queries/{text}",
            f"DNS queries in {period} for a missing name of the form {text}",
            "queries",
            counts,
            *goals,
            paired=False,
        )
    yield Row(
        "connects",
        f"connections in {period} to a closed port",
        "connections",
        connected,
        paired=False,
    )
    yield Row(
        "waiting-cpu",
        f"CPU time to wait for a closed port for {period}",
        "ms",
        spent,
        paired=False,
    )
