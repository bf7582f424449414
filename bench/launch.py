"""Starts programs from a small parent process, and measures their CPU time, peak memory and end
time.

A child inherits the peak memory of its parent, and the benchmark itself is large. So a small
process starts the programs. It uses `fork`, because a child of `vfork` or `posix_spawn` would
inherit the whole peak.

If the path of a program contains `/./`, as in `/tmp/x/./precheck/bin/service-precheck`, the part
before it is the program's root folder. The program then runs as in a container of this image.

All times come from the monotonic clock, which is the same for all processes of a machine.
"""

import contextlib
import os
import shutil
import signal
import subprocess
import tempfile
import threading
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING, Self

if TYPE_CHECKING:
    from types import TracebackType

PYTHON = "/usr/bin/python3"

# The function that replaces a process with a program, in its root folder if it has one. The image
# sets only this PATH.
ENTER = """
import os

def enter(argv, env):
    root, _, program = argv[0].rpartition("/./")
    if root:
        os.chroot(root)
        os.chdir("/")
        program = "/" + program
        env = {"PATH": "/usr/bin", **env}
    else:
        env = {**os.environ, **env}
    os.execve(program, [program, *argv[1:]], env)
"""

PARENT = r"""
import signal, os, select, time
log = os.open(os.environ.pop("LOG"), os.O_WRONLY | os.O_APPEND)
null = os.open("/dev/null", os.O_RDONLY)
wake, waker = os.pipe()
os.set_blocking(wake, False)
os.set_blocking(waker, False)
signal.set_wakeup_fd(waker)
signal.signal(signal.SIGCHLD, lambda *_: None)
tokens = {}

def start(token, argv, env, groups):
    began = time.monotonic()
    pid = os.fork()
    if not pid:
        try:
            for number in (signal.SIGPIPE, signal.SIGXFSZ):
                signal.signal(number, signal.SIG_DFL)
            for group in groups:
                with open(group, "w") as file:
                    file.write(str(os.getpid()))
            os.dup2(null, 0)
            os.dup2(log, 1)
            os.dup2(log, 2)
            enter(argv, env)
        finally:
            os._exit(127)
    tokens[pid] = token
    os.write(1, b"start %d %d %.6f\n" % (token, pid, began))

os.write(1, b"ready\n")
poll = select.poll()
poll.register(0, select.POLLIN)
poll.register(wake, select.POLLIN)
buffer = b""
while True:
    ready = [fd for fd, _ in poll.poll()]
    if wake in ready:
        now = time.monotonic()
        os.read(wake, 4096)
        while tokens:
            pid, status, usage = os.wait4(-1, os.WNOHANG)
            if not pid:
                break
            cpu = usage.ru_utime + usage.ru_stime
            line = b"end %d %d %.6f %d %.6f\n"
            os.write(1, line % (tokens.pop(pid), status, cpu, usage.ru_maxrss, now))
    if 0 in ready:
        data = os.read(0, 1 << 20)
        if not data:
            os._exit(0)
        *lines, buffer = (buffer + data).split(b"\n")
        for line in lines:
            start(*eval(line))
"""

# Mounts the files that a container runtime adds to a root folder. Temporary files, such as
# certificates, have the same path there.
MOUNT = """
cd "$1" && mkdir -p proc dev etc "./$2" && touch etc/hosts etc/resolv.conf || exit
for path in /proc /dev /dev/shm /etc/hosts /etc/resolv.conf "$2"; do
    mount --bind "$path" "./$path" || exit
done
"""


class Failed(Exception):
    """Raised if a measurement fails. The message says why."""


@dataclass(eq=False)
class Run:
    """A started program: `cpu` in seconds, `peak` in bytes, `began` and `ended` by the monotonic
    clock."""

    argv: Sequence[str]
    pid: int = 0
    began: float = 0.0
    status: int | None = None
    cpu: float = 0.0
    peak: int = 0
    ended: float = 0.0


class Launcher:
    """The small parent process. All programs that it started end with it."""

    def __init__(self) -> None:
        self._runs: list[Run] = []
        self._roots: set[str] = set()
        self._changed = threading.Condition()

    def __enter__(self) -> Self:
        self._log = tempfile.NamedTemporaryFile(prefix="bench-log-")
        words = []
        if os.geteuid() == 0:
            # Nobody else sees the mounts in the roots of the programs. They end with the parent
            # process.
            words += ["unshare", "--mount", "--propagation", "private"]
        self._popen = subprocess.Popen(
            [*words, PYTHON, "-I", "-S", "-c", ENTER + PARENT],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=self._log,
            env={"PATH": os.environ["PATH"], "LANG": "C.UTF-8", "LOG": self._log.name},
            start_new_session=True,
        )
        assert self._popen.stdout is not None
        # Wait for the parent process here, so that programs start without delay later.
        if not self._popen.stdout.readline():
            raise Failed(f"the parent process did not start: {self.tail()}")
        self._reader = threading.Thread(target=self._read, daemon=True)
        self._reader.start()
        return self

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        traceback: TracebackType | None,
    ) -> None:
        with contextlib.suppress(ProcessLookupError):
            os.killpg(self._popen.pid, signal.SIGKILL)
        self._popen.wait()
        self._reader.join()
        for pipe in (self._popen.stdin, self._popen.stdout):
            assert pipe is not None
            with contextlib.suppress(OSError):
                pipe.close()
        self._log.close()

    def start(
        self,
        argv: Sequence[str],
        *,
        env: Mapping[str, str] | None = None,
        groups: Sequence[Path] = (),
    ) -> Run:
        """Start a program. It enters the control groups in `groups` before it runs."""
        program = argv[0] if "/" in argv[0] else shutil.which(argv[0])
        if program is None:
            raise Failed(f"{argv[0]} is not installed")
        root = program.rpartition("/./")[0]
        if root and root not in self._roots:
            self._roots.add(root)
            self.run(["/bin/sh", "-c", MOUNT, "sh", root, tempfile.gettempdir()])
        words = [program, *argv[1:]]
        run = Run(words)
        files = [str(group / "cgroup.procs") for group in groups]
        with self._changed:
            token = len(self._runs)
            self._runs.append(run)
            request = (token, words, dict(env or {}), files)
            assert self._popen.stdin is not None
            self._popen.stdin.write(repr(request).encode() + b"\n")
            self._popen.stdin.flush()
        return run

    def started(self, run: Run, timeout: float = 60.0) -> Run:
        """Wait until the program has started."""
        return self._until(run, lambda: run.pid > 0, timeout)

    def ended(self, run: Run, timeout: float = 120.0) -> Run:
        """Wait until the program has ended."""
        return self._until(run, lambda: run.status is not None, timeout)

    def run(
        self,
        argv: Sequence[str],
        *,
        env: Mapping[str, str] | None = None,
        groups: Sequence[Path] = (),
        timeout: float = 120.0,
    ) -> Run:
        """Start a program and wait until it exits with status 0."""
        return self.good(self.start(argv, env=env, groups=groups), timeout)

    def good(self, run: Run, timeout: float = 120.0) -> Run:
        """Wait for the end of the program. Raise `Failed` if its exit status is not 0."""
        self.ended(run, timeout)
        if run.status != 0:
            raise Failed(f"{' '.join(run.argv)[:200]} ended with {run.status}: {self.tail()}")
        return run

    def stop(self, run: Run) -> Run:
        """Kill the program, and return its run with the CPU time and peak memory so far."""
        if run.status is None:
            with contextlib.suppress(ProcessLookupError):
                os.kill(run.pid, signal.SIGKILL)
        return self.ended(run)

    def tail(self) -> str:
        """Return the last lines that the programs wrote."""
        return Path(self._log.name).read_text(errors="replace")[-500:]

    def _until(self, run: Run, condition: Callable[[], bool], timeout: float) -> Run:
        with self._changed:
            if not self._changed.wait_for(condition, timeout):
                raise Failed(f"{' '.join(run.argv)[:200]}: still waiting after {timeout:.0f} s")
        return run

    def _read(self) -> None:
        assert self._popen.stdout is not None
        for line in self._popen.stdout:
            kind, token, *rest = line.split()
            run = self._runs[int(token)]
            with self._changed:
                if kind == b"start":
                    run.pid, run.began = int(rest[0]), float(rest[1])
                else:
                    run.cpu, run.peak = float(rest[1]), int(rest[2]) * 1024
                    run.ended = float(rest[3])
                    run.status = os.waitstatus_to_exitcode(int(rest[0]))
                self._changed.notify_all()


def in_turns(
    launcher: Launcher,
    commands: Mapping[str, Sequence[str]],
    rounds: int,
    env: Mapping[str, str] | None = None,
) -> dict[str, list[Run]]:
    """Run each command once to fill the caches, and then return its runs of all rounds."""
    runs: dict[str, list[Run]] = {name: [] for name in commands}
    for name in list(commands) * (1 + rounds):
        runs[name].append(launcher.run(commands[name], env=env))
    return {name: own[1:] for name, own in runs.items()}
