"""Run a program: start it, read its output, and end it together with everything it started.

The program starts without a shell. If its name contains no `/`, it is looked up in PATH.
It inherits the working directory, but has an empty standard input. It runs in
its own process group, and `Command.end` kills the whole group.

Inside an application, the child process is a supervisor, which does all this for us. See
`supervisor`. Windows needs no supervisor. There, `end` kills only the descendants of a program that
still runs.
"""

import errno
import os
import shutil
import signal
import socket
import subprocess
import sys
from collections.abc import Callable, Mapping
from contextlib import ExitStack, suppress
from pathlib import Path
from typing import IO
from urllib.parse import unquote

from service_precheck.core.causes import Cause
from service_precheck.core.errors import SHORTAGES, NotReady, blocked
from service_precheck.core.secret_names import may_be_secret
from service_precheck.core.secrets import keep_secret
from service_precheck.core.verdict import Verdict

from . import cleanup, clock, polling, signals, supervisor, threads
from .files import file_version, open_nonblocking

# Keep only this much of the end of the output.
MAX_OUTPUT_BYTES = 65_536
# The size of the largest pipe. After this much output, pause between reads, so that endless output
# does not use up the CPU.
MAX_PIPE_BYTES = 1 << 20
THROTTLE_SECONDS = 0.01
# A supervisor may outlast the deadline by this long.
GRACE_SECONDS = 1.0
# The supervisor's interpreter may need these variables of the application to start.
_LOADER_VARIABLES = ("LD_LIBRARY_PATH", "DYLD_LIBRARY_PATH")


def keep_variables(environment: Mapping[str, str]) -> None:
    """Mask the variables that contain secrets, because a program may print its environment.

    Only their names show that they contain secrets. Paths of files are not masked. In the URLs that
    any variable contains, the passwords are masked.
    """
    for name, value in environment.items():
        if may_be_secret(name):
            is_path = value.startswith("/") and file_version(value) is not None
            keep_secret("" if is_path else value)
        for url in value.split("://")[1:]:
            password = url.partition("/")[0].rpartition("@")[0].partition(":")[2]
            keep_secret(password)
            keep_secret(unquote(password))


class _Output:
    """The reading end of a pipe or a socket, and the last bytes that it has delivered."""

    def __init__(self, file: polling.Waitable) -> None:
        self.file = file
        self.tail = b""
        self.total_bytes = 0
        self.is_open = True
        if sys.platform != "win32":
            os.set_blocking(file.fileno(), False)

    def read(self) -> None:
        """Read everything that the pipe contains now."""
        limit = self.total_bytes + MAX_PIPE_BYTES
        with suppress(BlockingIOError):
            while self.is_open and self.total_bytes < limit:
                data = os.read(self.file.fileno(), MAX_OUTPUT_BYTES)
                self.is_open = bool(data)
                self.total_bytes += len(data)
                self.tail = (self.tail + data)[-MAX_OUTPUT_BYTES:]

    def lines(self) -> bytes:
        """Return `tail` without a cut line, in which nobody could recognise a secret."""
        return self.tail.partition(b"\n")[2] if self.total_bytes > MAX_OUTPUT_BYTES else self.tail


class Command:
    """A running program. The caller must call `end`, at `deadline` at the latest.

    Only one thread at a time may use the object. If the program cannot be started, the constructor
    raises NotReady (`local`). `hint` is the advice to show if the program does not exist. With
    `separate_errors`, standard error is kept separate from standard output.
    """

    _may_lose_status = True

    def __init__(
        self,
        path: str,
        arguments: tuple[str, ...],
        environment: Mapping[str, str],
        deadline: float,
        hint: str = "",
        *,
        separate_errors: bool = False,
    ) -> None:
        self._path = path
        self._status: int | None = None
        self._has_ended = False
        self._files = ExitStack()
        # Our end of the supervisor's socket, and the lines from it. None without a supervisor.
        self._channel: socket.socket | None = None
        self._report: _Output | None = None
        deadline += GRACE_SECONDS
        words = [path, *arguments]
        try:
            _preload(path)
            needs_supervisor = self._may_lose_status and not signals.owns_children
            if not needs_supervisor or not (interpreter := find_interpreter()):
                self._start(words, environment, subprocess.DEVNULL, separate_errors)
                return
            self._channel, other_end = socket.socketpair()
            self._report = _Output(self._files.enter_context(self._channel))
            with other_end:
                words, environment = _supervised(interpreter, words, environment, deadline)
                self._start(words, environment, other_end.fileno(), separate_errors)
            self._await_start(self._report, deadline)
        except BaseException as error:
            self._files.close()
            if isinstance(error, OSError | ValueError):
                raise _start_error(path, error, hint) from error
            raise

    @property
    def output(self) -> bytes:
        """The last part of the program's standard output so far."""
        return self._outputs[0].lines()

    @property
    def errors(self) -> bytes:
        """The last part of the program's standard error so far."""
        return self._outputs[-1].lines()

    def wait(self, deadline: float, is_abandoned: Callable[[], bool] = lambda: False) -> bool:
        """Read the output until the program ends. Return False if the wait ends first."""
        while (now := clock.monotonic()) < deadline and not is_abandoned():
            pipes = [output.file for output in self._outputs if output.is_open]
            polling.wait(pipes, (), min(deadline, now + supervisor.POLL_SECONDS))
            # Check this first: once the program has ended, the pipes contain all that it wrote.
            has_ended = self._poll()
            for output in self._outputs:
                output.read()
            if has_ended:
                return True
            if any(output.total_bytes > MAX_PIPE_BYTES for output in self._outputs):
                clock.sleep(THROTTLE_SECONDS)
        return False

    def end(self) -> int | None:
        """Kill the process group. Return the exit status (-N for a signal), or None if unknown."""
        with self._files:
            self._kill()
            deadline = clock.monotonic() + cleanup.KILL_TIMEOUT_SECONDS
            while not self._poll() and clock.monotonic() < deadline:
                clock.sleep(0.001)
            cleanup.registry.commands.pop(self._process.pid, None)
            if self._report is None:
                return self._status
            self._report.read()
            lines = self._report.tail.split()
            return int(lines[1]) if len(lines) > 1 else None

    def _start(
        self, words: list[str], environment: Mapping[str, str], stdin: int, separate_errors: bool
    ) -> None:
        with cleanup.registry.lock:
            if cleanup.registry.exiting:
                raise blocked(Cause.LOCAL, f"{self._path} was not started: the gate is exiting")
            self._process = subprocess.Popen(
                words,
                env=environment,
                bufsize=0,
                stdin=stdin,
                stdout=subprocess.PIPE,
                stderr=subprocess.PIPE if separate_errors else subprocess.STDOUT,
                process_group=0,
            )
            cleanup.registry.commands[self._process.pid] = self._kill
        pipes = (self._process.stdout, self._process.stderr)
        self._outputs = [self._watch(pipe) for pipe in pipes if pipe]

    def _watch(self, pipe: IO[bytes]) -> _Output:
        return _Output(self._files.enter_context(pipe))

    def _await_start(self, report: _Output, deadline: float) -> None:
        """Wait until the supervisor has started the program. Raises NotReady or OSError."""
        try:
            if not polling.wait((report.file,), (), deadline):
                self._process.kill()
                raise _shortage(self._path, "its supervisor process did not start in time")
            report.read()
            if not report.tail:
                # An interpreter that lacks memory or descriptors ends like this.
                raise _shortage(self._path, "its supervisor process has failed")
            if code := int(report.tail.split()[0]):
                raise OSError(code, os.strerror(code))
        except BaseException:
            self.end()
            raise

    def _kill(self) -> None:
        """Kill the program and its process group. Any thread may call this."""
        if self._channel is not None:
            # Unlike `close`, this also works if a fork of the application has a copy of the socket.
            with suppress(OSError):
                self._channel.shutdown(socket.SHUT_WR)
            return
        with suppress(OSError):
            os.killpg(self._process.pid, signal.SIGKILL)
        if not self._has_ended:
            # The program may have left its group.
            with suppress(OSError):
                os.kill(self._process.pid, signal.SIGKILL)

    def _poll(self) -> bool:
        """Return True if the child process has ended, and collect its status."""
        if self._channel is not None:
            return self._process.poll() is not None
        if not self._has_ended:
            # `Popen.poll` returns 0 if the status is lost, and the target would count as ready.
            with suppress(ChildProcessError):
                pid, status = os.waitpid(self._process.pid, os.WNOHANG)
                if not pid:
                    return False
                self._status = os.waitstatus_to_exitcode(status)
            self._has_ended = True
            self._process.returncode = self._status or 0
        return True


class _WindowsCommand(Command):
    """Windows can neither poll a pipe, nor kill a process group."""

    _may_lose_status = False

    def wait(self, deadline: float, is_abandoned: Callable[[], bool] = lambda: False) -> bool:
        while not self._poll():
            if clock.monotonic() >= deadline or is_abandoned():
                return False
            clock.sleep(THROTTLE_SECONDS)
        # A child of the program may keep the pipes open.
        limit = clock.monotonic() + GRACE_SECONDS
        while any(output.is_open for output in self._outputs) and clock.monotonic() < limit:
            clock.sleep(THROTTLE_SECONDS)
        return True

    def _start(
        self, words: list[str], environment: Mapping[str, str], stdin: int, separate_errors: bool
    ) -> None:
        # CreateProcess itself finds only .exe files, but `az` is az.cmd.
        program = shutil.which(words[0]) or words[0]
        super()._start([program, *words[1:]], environment, stdin, separate_errors)

    def _watch(self, pipe: IO[bytes]) -> _Output:
        output = _Output(pipe)

        def read_all() -> None:
            with pipe:
                while output.is_open:
                    output.read()

        threads.spawn(read_all, "output")
        return output

    def _kill(self) -> None:
        if not self._poll():
            with suppress(KeyError, OSError, subprocess.TimeoutExpired):
                taskkill = Path(os.environ["SYSTEMROOT"], "System32/taskkill.exe")
                words = [str(taskkill), "/F", "/T", "/PID", str(self._process.pid)]
                subprocess.run(words, capture_output=True, check=False, timeout=5)
            self._process.kill()

    def _poll(self) -> bool:
        self._status = self._process.poll()
        return self._status is not None


start_command: type[Command] = _WindowsCommand if sys.platform == "win32" else Command


def find_interpreter(prefix: str = sys.base_exec_prefix) -> str | None:
    """Return a Python that can run the supervisor. A frozen or zipped application has none."""
    if getattr(sys, "frozen", False) or not Path(supervisor.__file__).is_file():
        return None
    name = f"python{sys.version_info.major}.{sys.version_info.minor}"
    # In an embedded Python, such as that of uWSGI, `sys.executable` can be the server.
    for path in (Path(prefix, "bin", name), Path(sys.executable or "")):
        if path.name.startswith("python") and os.access(path, os.X_OK):
            return str(path)
    return None


def _supervised(
    interpreter: str, words: list[str], environment: Mapping[str, str], deadline: float
) -> tuple[list[str], dict[str, str]]:
    """Return the command line and the environment of a supervisor for a command."""
    variables = {name: os.environ[name] for name in _LOADER_VARIABLES if name in os.environ}
    variables |= {supervisor.VARIABLE_PREFIX + name: value for name, value in environment.items()}
    limits = str(os.getpid()), str(deadline - clock.monotonic())
    return [interpreter, "-ISB", supervisor.__file__, *limits, *words], variables


def _preload(path: str) -> None:
    """Read the first byte of a program, so that a file system that hangs blocks only this thread.

    A start that hangs would block all other commands.
    """
    with suppress(OSError), open_nonblocking(shutil.which(path) or path) as file:
        file.read(1)


def _start_error(path: str, error: Exception, hint: str) -> NotReady:
    code = error.errno or 0 if isinstance(error, OSError) else 0
    if code == errno.ENOENT and "/" in path and os.access(path, os.F_OK):
        return blocked(Cause.LOCAL, f"the interpreter in the first line of {path} does not exist")
    if code == errno.ENOENT:
        return blocked(Cause.LOCAL, f"the program {path} does not exist", hint)
    if code == errno.ENOEXEC:
        hint = "a script must begin with a line like #!/bin/sh"
        return blocked(Cause.LOCAL, f"{path} is not a program", hint)
    reason = os.strerror(code) if code else str(error)
    if code in SHORTAGES or code == errno.EAGAIN:
        return _shortage(path, reason)
    return blocked(Cause.LOCAL, f"cannot run {path}: {reason}")


def _shortage(path: str, reason: str) -> NotReady:
    return NotReady(Verdict(Cause.LOCAL, f"cannot run {path}: {reason}", shortage=True))
