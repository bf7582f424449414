"""Docker's published port without a server: its proxy accepts each connection, and closes it."""

from collections.abc import Iterator
from dataclasses import dataclass

from harness.docker.engine import running_engine
from tools.servers import chroot

from .competitors import GATE, PORT, WAIT4X, WAIT_FOR_IT, InstalledPrograms
from .launch import Failed, Launcher
from .results import Goal, Row

# At the default port of Redis, the gate would check the protocol, too.
ADDRESS = "127.0.0.1:16379"
# All three programs exit with this status after their timeout.
TIMED_OUT = 124
LIMITS = {GATE: "--timeout=3s", WAIT4X: "--timeout=3s", WAIT_FOR_IT: "--timeout=3"}


@dataclass
class Network:
    """Runs programs in the network namespace of a process."""

    pid: int
    rank = 0
    new_pids = False

    @property
    def prefix(self) -> list[str]:
        """The first part of a command line."""
        return ["nsenter", "--net", f"--target={self.pid}", "--"]


def measure(installed: InstalledPrograms, *, quick: bool) -> Iterator[Row]:
    """Count how often each program reports the port as ready. Then check it with a server."""
    programs = installed.of(PORT, *LIMITS)
    commands = {name: [*command(ADDRESS), LIMITS[name]] for name, command in programs.items()}
    wrong: dict[str, list[float]] = {name: [] for name in commands}
    with running_engine() as engine, Launcher(Network(engine.init)) as launcher:
        engine.import_root(chroot.OLDER)
        options = ("--detach", "--name=cache", f"--publish={ADDRESS}:6379")
        engine.docker("run", *options, chroot.OLDER.name, "busybox", "sleep", "3600")
        for name, words in list(commands.items()) * (2 if quick else 10):
            status = launcher.ended(launcher.start(words)).status
            if status not in (0, TIMED_OUT):
                raise Failed(f"{name} ended with {status}: {launcher.tail()}")
            wrong[name].append(float(status == 0))
        engine.docker("exec", "--detach", "cache", "redis-server", "--protected-mode", "no")
        for words in commands.values():
            launcher.run(words)
    title = "Docker's published port without a server"
    yield Row("published-port", title, "wrong verdicts", wrong, Goal(0, figure="max"))
