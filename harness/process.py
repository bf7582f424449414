"""Run the gate, or any other program, as a child process that never outlives its test.

`Gate(*arguments)` starts the gate and captures its output:

    with Gate("127.0.0.1:1", "--timeout", "1s") as gate:
        gate.wait_output("refused")
        done = gate.wait()                      # Finished(status, stdout, stderr, seconds, ...)

| argument of `Gate`         | effect                                                              |
|----------------------------|---------------------------------------------------------------------|
| `command=PIP`, `CLI`   | run pip's script, or `precheck`, instead of the fast start (`GATE`) |
| `command=[...]`            | run any program                                                     |
| `inside=[netns, cgroup]`   | run it in a namespace, with an `Etc`, in a `Cgroup`, or as `PID1`   |
| `env={...}`                | add variables; by default there are only PATH and LANG              |
| `stdin=`, `stdout=`, `...` | use this descriptor or file (default: no input, captured output)    |
| `tty=(80, 24)`             | make stdout and stderr a terminal of this size                      |
| `user=12345`               | use this user and group id                                          |
| `metered=True`             | measure CPU time and peak memory, for `Finished`                    |
| `defect=True`              | allow the gate to report a defect in itself                         |

| on a running gate                         | |
|-------------------------------------------|------------------------------------------------------|
| `gate.pid`, `gate.signal(SIGTERM)`        | work for the gate itself, even in a PID namespace    |
| `gate.stdout`, `gate.stderr`              | the output so far                                    |
| `wait_output(text)`, `wait(timeout)`      | fail after their timeout, and show all output        |
| `fds()`, `threads()`, `signals("SigIgn")` | descriptors, thread names and signals, from /proc    |

See `limits` and `netns` for what a program can run `inside`, and `daemon` for servers.
`need("knotd", "knot")` finds a program from Debian or skips the test. `need_cached("minio")` does
the same for conda-forge.
"""

import contextlib
import fcntl
import io
import os
import shlex
import shutil
import signal
import struct
import subprocess
import sys
import termios
import threading
import time
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import IO, TYPE_CHECKING, Protocol, Self
from unittest import mock

import pytest

from harness import suites
from harness.suites import Suite
from service_precheck.cli import dispatch
from tools.servers import debian
from tools.servers.paths import cache

if TYPE_CHECKING:
    from types import TracebackType

SOURCE = Path(__file__).parents[1] / "src"
START = (
    "import sys; sys.path.insert(0, {path!r}); sys.argv[0] = {name!r}; "
    "from service_precheck.{module} import main; sys.exit(main())"
)
GATE = shlex.split(os.environ.get("PRECHECK_TEST_GATE", "")) or [
    sys.executable,
    "-c",
    START.format(path=str(SOURCE), name="service-precheck", module="cli.start"),
]
# At its timeout, a gate waits only a moment for a first verdict. A busy machine needs longer.
MORE_GRACE = "import service_precheck.engine.gate as gate; gate.GRACE_SECONDS = 5"
PATIENT_GATE = [word.replace("sys.exit(", f"{MORE_GRACE}; sys.exit(") for word in GATE]
CLI = [
    sys.executable,
    "-c",
    START.format(path=str(SOURCE), name="precheck", module="cli.precheck"),
]
PIP = [str(Path(sys.executable).with_name("service-precheck"))]

# A child process starts with the peak memory of its parent. So a small process starts the program
# and measures it.
METER = """
import os, sys, _signal
report = int(sys.argv[1])
child = os.fork()
if not child:
    os.close(report)
    _signal.signal(_signal.SIGPIPE, _signal.SIG_DFL)
    _signal.signal(_signal.SIGXFSZ, _signal.SIG_DFL)
    os.execvp(sys.argv[2], sys.argv[2:])
_signal.signal(_signal.SIGTERM, lambda *_: os.kill(child, _signal.SIGKILL))
os.write(report, b"%d\\n" % child)
_, status, usage = os.wait4(child, 0)
line = "%d %f %d\\n" % (status, usage.ru_utime + usage.ru_stime, usage.ru_maxrss)
os.write(report, line.encode())
os._exit(0)
"""


Stream = int | IO[bytes]

# The beginning of the verdict on a target if its probe raises an unexpected exception.
DEFECT = "a defect in service-precheck"


class Wrapper(Protocol):
    """An environment in which a program can run.

    If there are several, the one with the lowest rank is the outermost.
    """

    rank: int
    new_pids: bool  # True if the program gets a new PID namespace, and so other process ids

    @property
    def prefix(self) -> list[str]:
        """The first part of a command line that runs a program in this environment.

        The program's own command line follows.
        """
        ...


def need(program: str, package: str) -> str:
    """Return the path of a program. If it is missing, skip the test and name its Debian package.

    Fail if the test's suite does not install the package, even if this machine has it. For a
    program that is not from Debian, use `need_cached`.
    """
    suites.require_system(program)
    if suites.current.get() is Suite.SYSTEM and package not in debian.BASE:
        pytest.fail(
            f"the suite `system` does not install {package}; move this test to a folder named real,"
            " or add the package to BASE in tools/servers/debian.py"
        )
    path = shutil.which(program, path=f"{os.environ.get('PATH', '')}:/usr/sbin:/sbin")
    if path is None:
        pytest.skip(f"needs {program} (Debian package {package})")
    return path


def need_cached(program: str) -> str:
    """Return the path of a server that `tools.servers` installs from conda-forge or builds with Go.
    If it is missing, skip the test."""
    suites.require_system(program)
    path = cache() / "bin" / program
    if not path.exists():
        pytest.skip(f"needs {program} (python -m tools.install base services)")
    return str(path)


def need_root(why: str) -> None:
    """Skip the test unless it runs as root."""
    suites.require_system("root")
    if os.geteuid() != 0:
        pytest.skip(f"needs root ({why})")


def dies_with_parent(signal_name: str) -> list[str]:
    """Return the start of a command line whose program gets this signal if the tests are killed."""
    setpriv = shutil.which("setpriv")
    return [setpriv, "--pdeathsig", signal_name] if setpriv else []


@dataclass(frozen=True)
class Finished:
    """The result of a program that has ended.

    `status` is the exit status as a shell reports it. After signal N, that is 128+N.

    `seconds` is the run time. `cpu` (seconds) and `peak` (bytes) are measured only with
    `metered=True`.
    """

    status: int
    stdout: str
    stderr: str
    seconds: float
    cpu: float = 0.0
    peak: int = 0


def shell_status(code: int) -> int:
    """Convert `Popen.returncode` to the exit status that a shell reports."""
    return 128 - code if code < 0 else code


class Gate:
    """The gate, or another program, during a test. See the tables in the module's docstring."""

    def __init__(
        self,
        *arguments: str,
        command: Sequence[str] = GATE,
        inside: Sequence[Wrapper] = (),
        env: Mapping[str, str] | None = None,
        cwd: Path | str | None = None,
        stdin: Stream = subprocess.DEVNULL,
        stdout: Stream = subprocess.PIPE,
        stderr: Stream = subprocess.PIPE,
        tty: tuple[int, int] | None = None,
        user: int | None = None,
        metered: bool = False,
        defect: bool = False,
    ) -> None:
        self.argv = [*command, *arguments]
        self._inside = sorted(inside, key=lambda wrapper: wrapper.rank)
        self._env = {"PATH": os.environ["PATH"], "LANG": "C.UTF-8"}
        self._env |= {key: value for key, value in os.environ.items() if "COVERAGE" in key}
        self._env |= env or {}
        self._cwd = cwd
        self._streams: tuple[Stream, Stream, Stream] = (stdin, stdout, stderr)
        self._tty = tty
        self._user = user
        self._metered = metered
        self._defect = defect
        self._written = {"stdout": bytearray(), "stderr": bytearray()}
        self._changed = threading.Condition()
        self._readers: list[threading.Thread] = []
        self.pid = 0

    def __enter__(self) -> Self:
        # The script `METER` starts the program and measures it. If the tests are killed, the kernel
        # sends SIGTERM to this script, which then kills the program.
        death_signal = "TERM" if self._metered else "KILL"
        new_pids = any(wrapper.new_pids for wrapper in self._inside)
        assert not (new_pids and self._metered), "the meter would be process 1, not the program"
        words = dies_with_parent(death_signal)
        for wrapper in self._inside:
            words += wrapper.prefix
        if self._user is not None:
            need_root("another user")
            words += ["setpriv", f"--reuid={self._user}", f"--regid={self._user}"]
            words += ["--clear-groups", "--pdeathsig", death_signal]
            # The interpreter may be in a folder that only root can read, such as root's home
            # folder.
            words += ["--inh-caps=+dac_read_search", "--ambient-caps=+dac_read_search"]
        report, pass_fds = -1, []
        if self._metered:
            report, writer = os.pipe()
            pass_fds = [writer]
            words += [sys.executable, "-I", "-S", "-c", METER, str(writer)]
        stdin, stdout, stderr = self._streams
        ours, theirs = {}, list(pass_fds)
        if self._tty is not None:
            ours["stdout"], terminal = self._open_terminal(*self._tty)
            stdout = stderr = terminal
            theirs.append(terminal)
        self.started_at = time.monotonic()
        self._popen: subprocess.Popen[bytes] = subprocess.Popen(
            [*words, *self.argv],
            stdin=stdin,
            stdout=stdout,
            stderr=stderr,
            env=self._env,
            cwd=self._cwd,
            pass_fds=pass_fds,
            start_new_session=True,
        )
        for fd in theirs:
            os.close(fd)
        self._report = os.fdopen(report) if self._metered else None
        ours |= {
            name: pipe.fileno()
            for name, pipe in (("stdout", self._popen.stdout), ("stderr", self._popen.stderr))
            if pipe is not None
        }
        self._ours = ours
        for name, fd in ours.items():
            reader = threading.Thread(target=self._read, args=(name, fd), daemon=True)
            reader.start()
            self._readers.append(reader)
        self.pid = self._find_pid()
        return self

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        traceback: TracebackType | None,
    ) -> None:
        # On macOS, the error for a process that has ended is PermissionError.
        with contextlib.suppress(ProcessLookupError, PermissionError):
            os.killpg(self._popen.pid, signal.SIGKILL)
        self._popen.wait(30)
        for reader in self._readers:
            reader.join(30)
        for stream in (self._popen.stdin, self._popen.stdout, self._popen.stderr, self._report):
            # The gate may have ended before it read all of its input.
            with contextlib.suppress(BrokenPipeError):
                if stream is not None:
                    stream.close()
        if self._tty is not None:
            os.close(self._ours["stdout"])
        # A defect does not end the gate, so a test could miss it.
        if kind is None and not self._defect:
            assert DEFECT not in self.stdout + self.stderr, self._output()

    def _open_terminal(self, columns: int, lines: int) -> tuple[int, int]:
        ours, theirs = os.openpty()
        fcntl.ioctl(theirs, termios.TIOCSWINSZ, struct.pack("HHHH", lines, columns, 0, 0))
        self._env.setdefault("TERM", "xterm-256color")
        return ours, theirs

    def _find_pid(self) -> int:
        pid = self._popen.pid
        if any(wrapper.new_pids for wrapper in self._inside):
            while self._popen.poll() is None and pid == self._popen.pid:
                pid = self._child_in_namespace() or pid
                time.sleep(0.001)
        if self._report is None:
            return pid
        line = self._report.readline()
        assert line, f"it did not start: {self._popen.wait(30)} {self._output()}"
        return int(line)

    def _child_in_namespace(self) -> int | None:
        """Return the process id that the program has outside its PID namespace.

        The program is the child process whose id inside the namespace is 1.
        """
        with contextlib.suppress(OSError):
            children = Path(f"/proc/{self._popen.pid}/task/{self._popen.pid}/children")
            for child in children.read_text().split():
                status = Path(f"/proc/{child}/status").read_text()
                numbers = status.partition("\nNSpid:")[2].partition("\n")[0].split()
                if len(numbers) > 1 and numbers[-1] == "1":
                    return int(child)
        return None

    def _read(self, name: str, fd: int) -> None:
        # Reading a terminal fails with EIO after the program has closed its end.
        with contextlib.suppress(OSError):
            while data := os.read(fd, 65536):
                with self._changed:
                    self._written[name] += data
                    self._changed.notify_all()

    @property
    def stdout(self) -> str:
        """The program's standard output so far."""
        with self._changed:
            return self._written["stdout"].decode("utf-8", "backslashreplace")

    @property
    def stderr(self) -> str:
        """The program's standard error so far."""
        with self._changed:
            return self._written["stderr"].decode("utf-8", "backslashreplace")

    @property
    def stdin(self) -> IO[bytes]:
        """The program's standard input, if you set `stdin=subprocess.PIPE`."""
        assert self._popen.stdin is not None
        return self._popen.stdin

    def running(self) -> bool:
        """Return True if the program has not ended yet."""
        return self._popen.poll() is None

    def signal(self, number: int) -> None:
        """Send a signal to the program."""
        assert self.running(), f"it has ended: {self._output()}"
        os.kill(self.pid, number)

    def _output(self) -> str:
        return f"{shlex.join(self.argv)}\nstdout:\n{self.stdout}\nstderr:\n{self.stderr}"

    def wait_output(self, text: str, timeout: float = 30.0, *, after: int = 0) -> None:
        """Wait until the program has written `text`.

        Ignore the first `after` characters of its output. Fail after `timeout` seconds.
        """
        with self._changed:
            found = self._changed.wait_for(
                lambda: text in self.stdout[after:] or text in self.stderr[after:], timeout
            )
        assert found, f"no {text!r} within {timeout} s from {self._output()}"

    def wait(self, timeout: float = 50.0) -> Finished:
        """Wait until the program ends, and return its result. Fail after `timeout` seconds."""
        try:
            code = self._popen.wait(timeout)
        except subprocess.TimeoutExpired:
            raise AssertionError(f"it still runs after {timeout} s: {self._output()}") from None
        seconds = time.monotonic() - self.started_at
        for reader in self._readers:
            reader.join(30)
        if self._report is None:
            return Finished(shell_status(code), self.stdout, self.stderr, seconds)
        status, cpu, peak = self._report.readline().split()
        code = os.waitstatus_to_exitcode(int(status))
        return Finished(
            shell_status(code), self.stdout, self.stderr, seconds, float(cpu), int(peak) * 1024
        )

    def proc(self, name: str) -> Path:
        """Return the path of a file in the program's /proc folder."""
        return Path(f"/proc/{self.pid}/{name}")

    def fds(self) -> dict[int, str]:
        """Return the program's open descriptors, each with the path of its file."""
        found = {}
        for link in self.proc("fd").iterdir():
            with contextlib.suppress(FileNotFoundError):
                found[int(link.name)] = str(link.readlink())
        return found

    def threads(self) -> list[str]:
        """Return the names of the program's threads."""
        names = []
        for task in self.proc("task").iterdir():
            with contextlib.suppress(OSError):
                names.append((task / "comm").read_text().rstrip("\n"))
        return names

    def status_line(self, field: str) -> str:
        """Return a field of the program's /proc/PID/status, like `VmHWM`."""
        lines = self.proc("status").read_text().splitlines()
        return next(line.partition(":")[2].strip() for line in lines if line.startswith(field))

    def signals(self, field: str) -> set[int]:
        """Return the signals that the program blocks (`SigBlk`), ignores (`SigIgn`) or handles
        (`SigCgt`).

        The result leaves out signals 32 and 33, which belong to the C library. Every program that
        GNU make starts ignores these two, because make uses posix_spawn(3).
        """
        mask = int(self.status_line(field), 16)
        return {number for number in range(1, 65) if mask >> (number - 1) & 1} - {32, 33}


# The threads that were running when the current test began. They may end at any time.
earlier_threads: list[threading.Thread] = []


def own_threads() -> list[str]:
    """Return the names of the running threads that the package has started during this test."""
    names = (thread.name for thread in threading.enumerate() if thread not in earlier_threads)
    return [name for name in names if name.startswith("precheck-")]


def run(*arguments: str, timeout: float = 50.0, **options: object) -> Finished:
    """Run the gate and return its result. The arguments are those of `Gate`."""
    with Gate(*arguments, **options) as gate:  # type: ignore[arg-type]
        return gate.wait(timeout)


def call(*arguments: str, env: Mapping[str, str] | None = None) -> Finished:
    """Run `precheck` in this process, which is much cheaper than `run`, and return its result.

    This is only for subcommands that return: the gate and `monitor` end their process.
    """
    variables = {"PATH": os.environ["PATH"], **(env or {})}
    with (
        mock.patch.dict(os.environ, variables, clear=True),
        contextlib.redirect_stdout(io.StringIO()) as stdout,
        contextlib.redirect_stderr(io.StringIO()) as stderr,
    ):
        status = dispatch.run(list(arguments), os.environ)
    return Finished(status, stdout.getvalue(), stderr.getvalue(), seconds=0.0)
