"""The time that the monitor adds to a request for an application's own page.

Three servers share a database: one with the monitor, and two without. In each turn, all get one
request, in a random order. So a slow moment of the machine affects all alike. The difference
between the two plain servers shows the error of the method. Each round starts new processes,
because two processes of one program differ a little in speed.

All of Horizon's servers create spans, so the figure does not include OpenTelemetry's own cost.
"""

import os
import random
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path
from statistics import median

from bench.launch import Failed
from bench.results import MILLI, Goal, Row

from .deployments import HORIZON, WAGTAIL, WITHOUT_MONITOR, Application, Deployment, Website
from .scores import MONITOR

PLAIN, CONTROL = "plain", "control"
SERVERS = {MONITOR: {}, PLAIN: WITHOUT_MONITOR, CONTROL: WITHOUT_MONITOR}
TURNS, WARM_UP_TURNS = 300, 20


def cost(folder: Path, rounds: int) -> Iterator[Row]:
    """Yield the time of a request, and the added share. Each round gives one sample."""
    for application in WAGTAIL, HORIZON:
        name = application.name
        results = [measure(application, folder) for _ in range(rounds)]
        times = {server: [MILLI * median(each[server]) for each in results] for server in SERVERS}
        yield Row(f"request-time/{name}", f"{name}: time of a request", "ms", times)
        shares = {
            server: [added(each[server], each[PLAIN]) for each in results]
            for server in (MONITOR, CONTROL)
        }
        yield Row(f"monitor-goal/{name}", f"{name}: time added to a request", "%", shares, Goal(2))


def added(times: list[float], plain: list[float]) -> float:
    """Return the median of the percentages that each turn adds."""
    return median(100 * (ours / theirs - 1) for ours, theirs in zip(times, plain, strict=True))


def measure(application: Application, folder: Path) -> dict[str, list[float]]:
    """Return the seconds of each server's request in each turn."""
    times: dict[str, list[float]] = {name: [] for name in SERVERS}
    with ExitStack() as stack:
        # All processes inherit one core, so the scheduler cannot give one server a better place.
        cores = os.sched_getaffinity(0)
        stack.callback(os.sched_setaffinity, 0, cores)
        os.sched_setaffinity(0, {max(cores)})
        deployment = Deployment(stack, application, folder)
        deployment.env["PYTHONHASHSEED"] = str(random.randrange(1 << 32))
        deployment.restore()
        sites = [(name, Website(deployment, env, "--workers=1")) for name, env in SERVERS.items()]
        for _ in range(WARM_UP_TURNS + TURNS):
            random.shuffle(sites)
            for name, site in sites:
                reply = site.get(application.page)
                if reply.status != 200:
                    raise Failed(f"{application.name} returned {reply.status}")
                times[name].append(reply.ended - reply.sent)
        deployment.kill_pods()
    return {name: seconds[WARM_UP_TURNS:] for name, seconds in times.items()}
