"""Measures how soon programs notice that a target is ready, and how much load they cause until
then."""

from __future__ import annotations

import contextlib
import dataclasses
import heapq
import random
import time
from collections.abc import Callable, Iterator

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
from .launch import Failed, Launcher, Run
from .pod import Ports, simulated_pod
from .results import MILLI, Goal, Row

NAMED = (GATE, WAIT4X, NSLOOKUP, GETADDRINFO)
PORTED = (GATE, WAIT4X, WAIT_FOR_IT)
# How many processes of each program wait for a closed port.
COPIES = 3
# The programs for one moment need almost a second of CPU time to start on a slow machine.
STAGGER_SECONDS = 2.0

Steps = list[tuple[float, Callable[[], None]]]


def run_steps(steps: Steps) -> None:
    """Run each step at its time, which is a number of seconds from now."""
    origin = time.monotonic()
    queue = [(at, index, step) for index, (at, step) in enumerate(steps)]
    heapq.heapify(queue)
    while queue:
        at, _, step = heapq.heappop(queue)
        time.sleep(max(0.0, origin + at - time.monotonic()))
        step()


@dataclasses.dataclass(eq=False)
class Moment:
    """A target that becomes ready after `after` seconds, and the runs of the programs that wait for
    it."""

    after: float
    at: float = 0.0
    runs: dict[str, Run] = dataclasses.field(default_factory=dict)

    def was_waited_for(self) -> bool:
        """Return whether all programs started roughly on time, and before the target was ready."""
        return all(self.at - run.began > 0.9 * self.after for run in self.runs.values())


def lateness(installed: InstalledPrograms, *, quick: bool) -> Iterator[Row]:
    """Measure how long programs take to exit after a name or port is ready, for waits of 2 s to 5
    minutes."""
    draw = random.Random()
    short = [draw.uniform(2, 8) for _ in range(10 if quick else 40)]
    middle = [] if quick else [draw.uniform(8, 60) for _ in range(16)]
    long = [] if quick else [draw.uniform(60, 299) for _ in range(24)]
    kinds = {NAME: installed.of(NAME, *NAMED), PORT: installed.of(PORT, *PORTED)}
    found: dict[str, list[Moment]] = {NAME: [], PORT: []}
    with contextlib.ExitStack() as stack:
        pod = stack.enter_context(simulated_pod())
        count = len(short) + len(middle) + len(long)
        ports = stack.enter_context(Ports(pod.netns, count))
        steps: Steps = []
        # The launcher notices no exit while it starts programs, so few programs must start at once.
        for index, after in enumerate([*long, *middle, *short]):
            begins = STAGGER_SECONDS * index + draw.uniform(0, 0.2)
            name = f"db-{index}.db.shop"
            for kind, target, up in (
                (NAME, name, lambda name=name: pod.publish(name)),
                (PORT, ports.address(index), lambda index=index: ports.open(index)),
            ):
                moment = Moment(after)
                found[kind].append(moment)
                steps += _moment(pod.launcher, kinds[kind], target, moment, begins, up, draw)
        installed.set_up()
        run_steps(steps)
        for moments in found.values():
            for moment in moments:
                for run in moment.runs.values():
                    pod.launcher.good(run)
    # A port is ready only after a connection has stayed open for 100 ms.
    goals_of = {
        NAME: (Goal(0.15, WAIT4X), 1000.0),
        PORT: (Goal(0.3, WAIT4X, figure="mean"), 1100.0),
    }
    for kind, moments in found.items():
        early, max_ms = goals_of[kind]
        for low, high, text in ((2, 8, "2 to 8 s"), (8, 60, "8 to 60 s"), (60, 300, "60 to 299 s")):
            drawn = [moment for moment in moments if low <= moment.after < high]
            chosen = [moment for moment in drawn if moment.was_waited_for()]
            late = len(drawn) - len(chosen)
            note = (
                f"In the row for a {kind} and a wait of {text}, {late} of {len(drawn)} runs do not "
                "count: the machine was too busy to start them on time."
            )
            if chosen:
                goals = [early] if low == 2 else []
                if kind == NAME and low == 60:
                    goals.append(Goal(0.7, WAIT4X, figure="mean"))
                goals.append(Goal(max_ms, subject=GATE, figure="max"))
                yield Row(
                    f"lateness/{kind}/{low}",
                    f"time to exit after a {kind} becomes ready, following a wait of {text}",
                    "ms",
                    {
                        competitor: [(m.runs[competitor].ended - m.at) * MILLI for m in chosen]
                        for competitor in kinds[kind]
                    },
                    *goals,
                    paired=False,
                    note=note if late else "",
                )


def _moment(
    launcher: Launcher,
    competitors: dict[str, Callable[[str], list[str]]],
    target: str,
    moment: Moment,
    begins: float,
    up: Callable[[], float],
    draw: random.Random,
) -> Steps:
    def begin() -> None:
        names = list(competitors)
        draw.shuffle(names)
        for name in names:
            moment.runs[name] = launcher.start(competitors[name](target))

    def rise() -> None:
        moment.at = up()

    return [(begins, begin), (begins + moment.after, rise)]


def queries(installed: InstalledPrograms, *, quick: bool) -> Iterator[Row]:
    """Count the DNS queries and connections of programs whose target never becomes ready."""
    seconds = 30 if quick else 300
    goals = [] if quick else [Goal(1.0, WAIT4X)]
    names = {"a.b.c": "db-0.db.shop", "a.b": "db.shop"}
    asked: dict[str, dict[str, list[float]]] = {text: {} for text in names}
    connected: dict[str, list[float]] = {}
    spent: dict[str, list[float]] = {}
    with contextlib.ExitStack() as stack:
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
                connected[competitor] = [connections(on_ports[0].pid) / COPIES]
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


def connections(pid: int) -> int:
    """Return how many TCP connections were started in the network namespace of a process."""
    with open(f"/proc/{pid}/net/snmp") as file:
        head, values = (line.split() for line in file if line.startswith("Tcp:"))
    return int(values[head.index("ActiveOpens")])
