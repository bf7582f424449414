"""What it costs to watch dependencies while an application runs, and how soon a program reports a
loss.

`precheck monitor` and blackbox_exporter watch ports. A Django application watches its own
PostgreSQL and Redis with our monitor, with django-health-check, or not at all. All programs run at
the same time, in one network. Every 10 s, a client requests their endpoints, like Prometheus or the
kubelet.
"""

import contextlib
import http.client
import json
import random
import sys
import time
from collections.abc import Callable, Iterator
from compileall import compile_dir
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from bench.competitors import BLACKBOX, GATE, HEALTH_CHECK, PACKAGE, WATCH, InstalledPrograms
from bench.launch import Failed, Launcher, Run
from bench.pod import HOST, SILENT, Ports
from bench.results import MILLI, Goal, Row
from bench.services import PASSWORD, SCRAM
from harness.netns import NetworkNamespace, Pod
from harness.ports import free_port
from harness.protocols.postgresql.server import PostgreSQL
from harness.protocols.redis.server import Redis

ROOT = Path(__file__).resolve().parents[1]
# The time between two requests for an endpoint, and between two probes of our monitor.
INTERVAL_SECONDS = 10.0
# Measure the CPU time and the load on PostgreSQL for this many intervals, which is a minute.
TURNS = 6
# The timeout of each request, which Prometheus also tells blackbox_exporter. This is
# Prometheus's default.
TIMEOUT_SECONDS = 10.0
NOBODY = "no checks"
FEW, MANY = 10, 100
KIBI = 1 / 1024


def cpu_of(pids: list[int]) -> float:
    """Return the CPU time of these processes so far, in milliseconds."""
    # clock_getcpuclockid(3) computes the number of a process's clock in this way.
    return sum(time.clock_gettime((~pid << 3) | 2) for pid in pids) * MILLI


class Program:
    """A running program, and the paths that a client requests from it every 10 s."""

    def __init__(self, run: Run, port: int, *paths: str) -> None:
        self.port = port
        self.paths = paths
        self.run = run

    def get(self, path: str) -> bytes:
        """Return the body of a response. Raises OSError or HTTPException."""
        connection = http.client.HTTPConnection("127.0.0.1", self.port, timeout=TIMEOUT_SECONDS)
        with contextlib.closing(connection):
            limit = {"X-Prometheus-Scrape-Timeout-Seconds": str(TIMEOUT_SECONDS)}
            connection.request("GET", path, headers=limit)
            return connection.getresponse().read()

    def took(self, path: str) -> float:
        """Return how long the reply to a request takes, in milliseconds.

        The client gives up after TIMEOUT_SECONDS.
        """
        began = time.monotonic()
        with contextlib.suppress(OSError, http.client.HTTPException):
            self.get(path)
        return (time.monotonic() - began) * MILLI

    def _processes(self) -> list[int]:
        children = Path(f"/proc/{self.run.pid}/task/{self.run.pid}/children").read_text()
        return [self.run.pid, *map(int, children.split())]

    def cpu(self) -> float:
        """Return the CPU time of the program and its workers so far, in milliseconds."""
        return cpu_of(self._processes())

    def memory(self) -> float:
        """Return the peak memory of the largest process, in MiB."""
        peaks = []
        for pid in self._processes():
            lines = Path(f"/proc/{pid}/status").read_text().splitlines()
            peaks += [int(line.split()[1]) * KIBI for line in lines if line.startswith("VmHWM:")]
        return max(peaks)


class Scene:
    """All programs, by name, and the servers that they watch."""

    def __init__(self, installed: InstalledPrograms, stack: contextlib.ExitStack) -> None:
        self.netns = stack.enter_context(NetworkNamespace(HOST, SILENT))
        self.ports = stack.enter_context(Ports(self.netns, MANY))
        self.silent = stack.enter_context(Ports(self.netns, 1, SILENT))
        for ports in (self.ports, self.silent):
            for index in range(len(ports.ports)):
                ports.open(index)
        settings = "log_connections = on", "log_statement = all", "log_line_prefix = '%d '"
        self.postgres = stack.enter_context(
            PostgreSQL(*settings, "max_connections = 60", hba=SCRAM, inside=(self.netns,))
        )
        self.postgres.sql(f"CREATE USER app PASSWORD '{PASSWORD}'")
        self.redis = stack.enter_context(Redis(inside=(self.netns,)))
        # The processes of an application find each other in its pod's /dev/shm.
        self._launcher = stack.enter_context(Launcher(self.netns, stack.enter_context(Pod())))
        commands = installed.of(WATCH, GATE, BLACKBOX)
        self.few = {name: self._watch(name, commands[name], FEW) for name in commands}
        self.many = {name: self._watch(name, commands[name], MANY) for name in commands}
        # Like pip, compile our package before it runs. Otherwise, this would count as memory of the
        # application.
        compile_dir(ROOT / "src", quiet=1)
        packages = installed.of(PACKAGE, HEALTH_CHECK)
        self.apps = {GATE: self._application(GATE, ROOT / "src")}
        for name, package in packages.items():
            self.apps[name] = self._application(name, *package())
        self.apps[NOBODY] = self._application(NOBODY)

    def targets(self, count: int) -> list[str]:
        """Return the ports to watch.

        The last one is at another address, which can become silent.
        """
        return [*map(self.ports.address, range(count - 1)), self.silent.address(0)]

    def _watch(self, name: str, command: Callable[..., list[str]], count: int) -> Program:
        port, targets = free_port(), self.targets(count)
        run = self._launcher.started(self._launcher.start(command(str(port), *targets)))
        if name == GATE:
            return Program(run, port, "/metrics")
        return Program(
            run, port, *(f"/probe?module=tcp_connect&target={target}" for target in targets)
        )

    def _application(self, name: str, *packages: object) -> Program:
        """Start the application with four workers."""
        port, monitor_port, database = free_port(), free_port(), name.replace(" ", "-")
        self.postgres.sql(f'CREATE DATABASE "{database}"')
        env = {
            "PYTHONPATH": ":".join(map(str, (ROOT, *packages))),
            "WATCHED_BY": name,
            "POSTGRESQL": self.postgres.address,
            "DATABASE": database,
            "PASSWORD": PASSWORD,
            "CACHE": f"redis://{self.redis.place}",
            "MONITOR_PORT": str(monitor_port),
        }
        words = [sys.executable, "-m", "gunicorn", "bench.application", "--workers=4"]
        words.append("--no-control-socket")
        words.append(f"--bind=127.0.0.1:{port}")
        run = self._launcher.started(self._launcher.start(words, env=env))
        if name == GATE:
            return Program(run, monitor_port, "/readyz")
        return Program(run, port, *(["/health/?format=json"] if name == HEALTH_CHECK else []))

    def programs(self) -> list[Program]:
        """Return all programs."""
        return [*self.few.values(), *self.many.values(), *self.apps.values()]

    def wait(self) -> None:
        """Wait until all programs answer requests."""
        end = time.monotonic() + 120
        for program in self.programs():
            while True:
                try:
                    program.get("/")
                    break
                except OSError as error:
                    if time.monotonic() > end or program.run.status is not None:
                        words = " ".join(program.run.argv)[:200]
                        raise Failed(f"{words} does not answer: {error}") from error
                    time.sleep(0.1)

    def logged(self) -> dict[str, tuple[int, int]]:
        """Return the number of logins and queries that PostgreSQL has logged for each
        application."""
        log = self.postgres.log
        found = {}
        for name in self.apps:
            start = f"\n{name.replace(' ', '-')} LOG:  "
            queries = log.count(f"{start}statement: ") + log.count(f"{start}execute ")
            found[name] = log.count(f"{start}connection authorized: "), queries
        return found


def monitor(installed: InstalledPrograms, *, quick: bool) -> Iterator[Row]:  # noqa: ARG001 it always takes two minutes
    """Measure programs that watch ports, and applications that watch their own servers."""
    with contextlib.ExitStack() as stack:
        scene = Scene(installed, stack)
        scene.netns.inside(scene.wait)
        # The first probes follow each other more quickly than later ones.
        time.sleep(INTERVAL_SECONDS)
        before = scene.logged()
        cpu = scene.netns.inside(lambda: spent(scene.programs()))
        after = scene.logged()
        memory = {program: program.memory() for program in scene.programs()}
        noticed = scene.netns.inside(lambda: notice(scene))
        silence = scene.netns.inside(lambda: in_silence(scene))
    for count, programs in ((FEW, scene.few), (MANY, scene.many)):
        yield Row(
            f"monitor/memory-{count}",
            f"peak memory to watch {count} ports",
            "MiB",
            {name: [memory[program]] for name, program in programs.items()},
        )
        yield Row(
            f"monitor/cpu-{count}",
            f"CPU time per second to watch {count} ports",
            "ms",
            {name: cpu[program] for name, program in programs.items()},
        )
    idle = scene.apps.pop(NOBODY)
    yield Row(
        "monitor/memory-app",
        "memory added to an application",
        "MiB",
        {name: [memory[app] - memory[idle]] for name, app in scene.apps.items()},
    )
    yield Row(
        "monitor/cpu-app",
        "CPU time per second added to an application",
        "ms",
        {
            name: [ours - none for ours, none in zip(cpu[app], cpu[idle], strict=True)]
            for name, app in scene.apps.items()
        },
    )
    # One for each interval, and perhaps another one at the edge of the minute.
    goal = Goal(TURNS + 1)
    for index, (unit, goals) in enumerate({"logins": [goal], "queries": []}.items()):
        yield Row(
            f"monitor/{unit}",
            f"{unit} of an application's checks to PostgreSQL per minute",
            unit,
            {name: [after[name][index] - before[name][index]] for name in scene.apps},
            *goals,
        )
    yield Row("monitor/notice", "time until a program reports that a port is closed", "s", noticed)
    yield Row(
        "monitor/silent",
        "time to get a page while one dependency is silent",
        "ms",
        silence,
        Goal(50.0, figure="max"),
        paired=False,
    )


def spent(programs: list[Program]) -> dict[Program, list[float]]:
    """Return the CPU time of each program in milliseconds per second, for each interval."""
    found: dict[Program, list[float]] = {program: [] for program in programs}
    for _ in range(TURNS):
        end = time.monotonic() + INTERVAL_SECONDS
        before = {program: program.cpu() for program in programs}
        for program in programs:
            for path in program.paths:
                program.get(path)
        time.sleep(max(0.0, end - time.monotonic()))
        for program in programs:
            found[program].append((program.cpu() - before[program]) / INTERVAL_SECONDS)
    return found


def notice(scene: Scene) -> dict[str, list[float]]:
    """Close ports at random moments. Return the seconds until each program reports them.

    Our monitor probes on its own. blackbox_exporter probes a port when Prometheus requests its path
    for it, which happens every 10 s, at a different moment for each port.
    """
    began = time.monotonic()
    names = scene.targets(FEW)[:-1]
    closes = {name: began + random.uniform(0, INTERVAL_SECONDS) for name in names}
    closed: dict[str, float] = {}
    requests = {name: began + random.uniform(0, INTERVAL_SECONDS) for name in names}
    found: dict[str, dict[str, float]] = {name: {} for name in scene.few}
    while any(len(times) < len(names) for times in found.values()):
        now = time.monotonic()
        if now > began + 6 * INTERVAL_SECONDS:
            raise Failed(f"some closed ports were never reported: {found}")
        for index, name in enumerate(names):
            if closes[name] < now and name not in closed:
                closed[name] = scene.ports.close(index)
        if GATE in found:
            checks = json.loads(scene.few[GATE].get("/healthz"))["checks"]
            for name, at in closed.items():
                if checks[name][0]["status"] != "pass":
                    found[GATE].setdefault(name, time.monotonic() - at)
        if BLACKBOX in found:
            program = scene.few[BLACKBOX]
            for path, name in zip(program.paths, names, strict=False):
                if requests[name] < now:
                    requests[name] += INTERVAL_SECONDS
                    if b"probe_success 0" in program.get(path) and name in closed:
                        found[BLACKBOX].setdefault(name, time.monotonic() - closed[name])
        time.sleep(0.05)
    return {program: list(times.values()) for program, times in found.items()}


def in_silence(scene: Scene) -> dict[str, list[float]]:
    """Let one port and PostgreSQL become silent.

    Return how long each program needs for its endpoints, in milliseconds.
    """

    def ask(program: Program) -> list[float]:
        end = time.monotonic() + 15
        times = []
        while time.monotonic() < end:
            # The last path of blackbox_exporter is about the silent port.
            times.append(program.took(program.paths[-1]))
            time.sleep(0.2)
        return times

    scene.netns.drop(SILENT)
    scene.postgres.pause()
    watching = [*scene.few.items(), *((name, app) for name, app in scene.apps.items() if app.paths)]
    found: dict[str, list[float]] = {}
    with ThreadPoolExecutor(len(watching)) as pool:
        asked = [(name, pool.submit(ask, program)) for name, program in watching]
        for name, times in asked:
            found.setdefault(name, []).extend(times.result())
    scene.postgres.resume()
    return found
