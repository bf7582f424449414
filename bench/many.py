"""Measures delay, CPU time and peak memory of programs that wait for up to a thousand targets."""

import functools
import random
import time
from collections.abc import Iterator

from .competitors import GATE, PORT, WAIT4X, InstalledPrograms
from .lateness import Steps, run_steps
from .launch import Run
from .pod import Pod, Ports, simulated_pod
from .results import MEBI, MILLI, Goal, Row

FIRST_OPENING_SECONDS, LAST_OPENING_SECONDS = 1.0, 4.0


def many(installed: InstalledPrograms, *, quick: bool) -> Iterator[Row]:
    """Measure programs that wait for many ports, which open one after another."""
    rounds = 1 if quick else 5
    competitors = installed.of(PORT, GATE, WAIT4X)
    yield closed(installed, quick=quick)
    for count in (100, 1000):
        late: dict[str, list[float]] = {competitor: [] for competitor in competitors}
        after: dict[str, list[float]] = {competitor: [] for competitor in competitors}
        cpu: dict[str, list[float]] = {competitor: [] for competitor in competitors}
        peak: dict[str, list[float]] = {competitor: [] for competitor in competitors}
        for turn in range(rounds):
            times = opening_times(count, turn, rounds)
            for competitor, command in competitors.items():
                with simulated_pod() as pod, Ports(pod.netns, count) as ports:
                    targets = [ports.address(index) for index in range(count)]
                    up, seen, run = _run_round(pod, ports, command(*targets), times)
                    late[competitor].append((run.ended - up) * MILLI)
                    after[competitor].append((run.ended - seen) * MILLI)
                    cpu[competitor].append(run.cpu * MILLI)
                    peak[competitor].append(run.peak * MEBI)
        key, text = f"many/{count}", f"{count} ports"
        yield Row(f"{key}/late", f"time to exit after the last port opens, with {text}", "ms", late)
        # The gate watches the last connection for 100 ms, and then checks the other ports again.
        goals = [Goal(300.0, subject=GATE)] if count == 100 else []
        title = f"time to exit after the first connection to the last port, with {text}"
        yield Row(f"{key}/exit", title, "ms", after, *goals)
        yield Row(f"{key}/cpu", f"CPU time to wait for {text}", "ms", cpu)
        yield Row(f"{key}/memory", f"peak memory to wait for {text}", "MiB", peak)


def opening_times(count: int, turn: int, rounds: int) -> list[float]:
    """Return the seconds after which the ports of one round open.

    wait4x checks its targets once a second. So its delay depends on the moment within this second
    at which the last port opens. This moment is random, but spread evenly over all rounds.
    """
    last = LAST_OPENING_SECONDS + (turn + random.random()) / rounds
    return [*sorted(random.uniform(FIRST_OPENING_SECONDS, last) for _ in range(count - 1)), last]


def closed(installed: InstalledPrograms, *, quick: bool) -> Row:
    """Measure the CPU time to wait for ports that never open.

    All programs wait at the same time.
    """
    rounds, seconds, count = 1 if quick else 5, 10, 100
    competitors = installed.of(PORT, GATE, WAIT4X)
    spent: dict[str, list[float]] = {competitor: [] for competitor in competitors}
    with simulated_pod() as pod, Ports(pod.netns, count) as ports:
        targets = [ports.address(index) for index in range(count)]
        for _ in range(rounds):
            runs = {
                competitor: pod.launcher.start(command(*targets))
                for competitor, command in competitors.items()
            }
            time.sleep(seconds)
            for competitor, run in runs.items():
                spent[competitor].append(pod.launcher.stop(run).cpu * MILLI)
    title = f"CPU time to wait for {count} closed ports for {seconds} s"
    return Row("many/closed", title, "ms", spent)


def _run_round(
    pod: Pod, ports: Ports, words: list[str], times: list[float]
) -> tuple[float, float, Run]:
    """Run the command line `words`, and open each port after its time.

    Return the time at which the last port opened, the time of the first connection to it, and the
    run.
    """
    last = [0.0]

    def up(index: int) -> None:
        last[0] = ports.open(index)

    run = pod.launcher.start(words)
    steps: Steps = [(at, functools.partial(up, index)) for index, at in enumerate(times)]
    run_steps(steps)
    seen = ports.first_connection(len(times) - 1)
    pod.launcher.good(run, 300)
    return last[0], seen, run
