"""Run a program: start it, read its output, and end it together with everything it started.

The program starts without a shell (posix_spawn(3)). If its name contains no `/`, it is looked up in PATH.
It inherits the working directory, but has an empty standard input and default signal handling. It runs in
its own process group, and `Command.end` kills the whole group.

Inside an application, the child process is a supervisor, which does all this for us. See `supervisor`.
"""

from __future__ import annotations

import _signal
import errno
import os
import sys
from collections.abc import Callable, Mapping

from service_precheck.core.causes import Cause
from service_precheck.core.errors import SHORTAGES, NotReady, blocked
from service_precheck.core.secrets import keep_secret
from service_precheck.core.text import percent_decoded
from service_precheck.core.verdict import Verdict

from . import clock, polling, signals
from .files import file_version

# Keep only the last KEPT bytes of the output. After MOST_QUICK bytes, pause for PAUSE seconds between reads,
# so that reading endless output does not use up the CPU.
KEPT = 65_536
MOST_QUICK, PAUSE = 1 << 20, 0.01
# Read at most this many pieces of KEPT bytes at once: 1 MiB in total, which is the size of the largest pipe.
MOST_PIECES = 16
# Without pidfd_open(2) (on macOS, before Linux 5.3, and in some sandboxes), check at this interval, in seconds,
# whether the program has ended.
LOOK = 0.02
# How many seconds to wait for a killed process to end. It ends at once, unless it is stuck in the kernel.
GRACE = 1.0
# The value of a variable is a secret if its name contains one of these words.
SECRET_WORDS = ("PASS", "_PW", "SECRET", "TOKEN", "KEY", "CREDENTIAL", "AUTH")


def keep_variables(environment: Mapping[str, str]) -> None:
    """Mask the environment variables that contain secrets, because a program may print its environment.

    Only their names show that they contain secrets. Paths of files are not masked. In the URLs that any
    variable contains, the passwords are masked.
    """
    for name, value in environment.items():
        # This must cover every name that is a secret in a target; see `targets.variables`.
        words = name.upper().replace("-", "_").replace(".", "_")
        if words == "PW" or any(word in words for word in SECRET_WORDS):
            is_path = value.startswith("/") and file_version(value) is not None
            keep_secret("" if is_path else value)
        for url in value.split("://")[1:]:
            password = url.partition("/")[0].rpartition("@")[0].partition(":")[2]
            keep_secret(password)
            keep_secret(percent_decoded(password))


class _Descriptor:
    """A file descriptor that `net.wait` accepts. You can close it more than once."""

    __slots__ = ("number",)

    def __init__(self, number: int) -> None:
        self.number = number

    def fileno(self) -> int:
        return self.number

    def close(self) -> None:
        number, self.number = self.number, -1
        if number >= 0:
            os.close(number)


class _Output(_Descriptor):
    """The reading end of a pipe.

    `tail` contains the last part of the output, and `total` counts all bytes of the output so far. `open` is
    False once the pipe has ended.
    """

    __slots__ = ("open", "tail", "total")

    def __init__(self, number: int) -> None:
        super().__init__(number)
        self.tail = b""
        self.total = 0
        self.open = True

    def read(self) -> None:
        """Read everything that the pipe contains now."""
        for _ in range(MOST_PIECES if self.open else 0):
            try:
                got = os.read(self.number, KEPT)
            except BlockingIOError:
                return
            self.open = bool(got)
            self.total += len(got)
            self.tail = (self.tail + got)[-KEPT:]

    def lines(self) -> bytes:
        """Return `tail` without a line whose start is lost. Nobody could recognise a secret in the rest of it."""
        return self.tail.partition(b"\n")[2] if self.total > KEPT else self.tail


class Command:
    """A running program. The caller must call `end` when it no longer needs the program.

    Only one thread at a time may use the object. If the program cannot be started, the constructor raises
    NotReady (`local`). `hint` is the advice to show if the program does not exist. With `separate_errors`, standard
    error is kept separate from standard output. `deadline` is the latest time at which the caller calls `end`. If
    it does not, a supervisor kills the program shortly afterwards.
    """

    __slots__ = ("_child", "_outputs", "_process", "_report", "_status")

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
        self._outputs: list[_Output] = []
        # The supervisor's pipe, or None without a supervisor.
        self._report: _Output | None = None
        # The status that waitpid(2) has returned, once it has.
        self._status: int | None = None
        self._process = _Descriptor(-1)
        words = (path, *arguments)
        writing: list[int] = []
        try:
            for _ in range(2 if separate_errors else 1):
                self._outputs.append(_open_pipe(writing))
            output, errors, report = writing[0], writing[-1], None
            if not signals.owns_children:
                from .supervisor import find_interpreter, supervised

                if interpreter := find_interpreter():
                    limit = deadline + GRACE - clock.monotonic()
                    words, environment = supervised(interpreter, words, environment, limit)
                    self._report = _open_pipe(writing)
                    report = writing[-1]
            self._child = _spawn(path, words, environment, (report, output, errors))
        except (OSError, ValueError) as error:
            self._close()
            raise _start_error(path, error, hint) from error
        except BaseException:
            self._close()
            raise
        finally:
            for writer in writing:
                os.close(writer)
        if self._report is not None:
            self._await_start(self._report, path, hint, deadline + GRACE)
        if sys.platform == "linux":
            try:
                self._process.number = os.pidfd_open(self._child)
            except (OSError, AttributeError):
                return

    @property
    def output(self) -> bytes:
        """The last part of the program's standard output so far."""
        return self._outputs[0].lines()

    @property
    def errors(self) -> bytes:
        """The last part of the program's standard error so far."""
        return self._outputs[-1].lines()

    def wait(self, deadline: float) -> bool:
        """Read the output until the program ends. Return False if the deadline passes first."""
        while (now := clock.monotonic()) < deadline:
            pipes = [pipe for pipe in self._outputs if pipe.open]
            watched: list[_Descriptor] = [*pipes]
            if self._process.number >= 0:
                watched.append(self._process)
            next_check = deadline if self._process.number >= 0 else min(deadline, now + LOOK)
            polling.wait(watched, (), next_check)
            ended = self._has_ended()
            # If the program has ended, the pipes contain all that it wrote. Its children may still write
            # more.
            for pipe in pipes:
                pipe.read()
            if ended:
                return True
            if any(pipe.total > MOST_QUICK for pipe in pipes):
                clock.sleep(PAUSE)
        return False

    def end(self) -> int | None:
        """Kill the process group. Return the program's exit status, or None if it is unknown.

        The group must be killed before the status is collected. Afterwards, another process may get the same
        process id. On macOS, `wait` may have collected the status already, but such a process is very unlikely.
        """
        try:
            self._kill()
            until = clock.monotonic() + GRACE
            while not self._has_ended() and clock.monotonic() < until:
                clock.sleep(0.001)
            self._collect()
            status = self._status
            if self._report is not None:
                self._report.read()
                lines = self._report.tail.split()
                status = int(lines[1]) if len(lines) > 1 else None
            return None if status is None else os.waitstatus_to_exitcode(status)
        finally:
            signals.children.discard(self._child)
            signals.supervisors.discard(self._child)
            self._process.close()
            self._close()

    def _await_start(self, report: _Output, path: str, hint: str, deadline: float) -> None:
        """Wait until the supervisor has started the program. Raise NotReady if it cannot."""
        try:
            while report.open and not report.tail and not self._has_ended():
                if clock.monotonic() >= deadline:
                    # It cannot handle SIGTERM yet.
                    self._send(os.kill, _signal.SIGKILL)
                    raise _shortage(path, "its supervisor process did not start in time")
                polling.wait((report,), (), clock.monotonic() + LOOK)
                report.read()
            report.read()
            if not report.tail:
                # The program has not run yet. An interpreter that lacks memory or descriptors ends like this.
                raise _shortage(path, "its supervisor process has failed")
            if code := int(report.tail.split()[0]):
                raise _start_error(path, OSError(code, os.strerror(code)), hint)
        except BaseException:
            self.end()
            raise

    def _kill(self) -> None:
        kills: tuple[Callable[[int, int], None], ...]
        kills = (os.killpg, os.kill) if self._status is None else (os.killpg,)
        if self._report is not None:
            # The application may have reaped the supervisor, and then its process id is free.
            kills = () if self._has_ended() else (os.kill,)
        for kill in kills:
            self._send(kill, signals.stop_signal(self._child))

    def _send(self, kill: Callable[[int, int], None], number: int) -> None:
        try:
            kill(self._child, number)
        except OSError:
            return

    def _has_ended(self) -> bool:
        if sys.platform == "darwin":
            # There, Python 3.12 cannot look at a process without collecting its status.
            return self._collect()
        try:
            options = os.WEXITED | os.WNOHANG | os.WNOWAIT
            return os.waitid(os.P_PID, self._child, options) is not None
        except OSError:
            return True

    def _collect(self) -> bool:
        """Collect the status if the program has ended. Return False if it still runs."""
        if self._status is None:
            try:
                collected, status = os.waitpid(self._child, os.WNOHANG)
            except OSError:
                # This can happen only in a program that uses service-precheck as a library.
                return True
            if not collected:
                return False
            self._status = status
        return True

    def _close(self) -> None:
        for output in self._outputs:
            output.close()
        if self._report is not None:
            self._report.close()


def _open_pipe(writing: list[int]) -> _Output:
    """Return the reading end of a new pipe, and append its writing end to `writing`."""
    reader, writer = os.pipe()
    writing.append(writer)
    os.set_blocking(reader, False)
    return _Output(reader)


def _spawn(
    path: str,
    words: tuple[str, ...],
    environment: Mapping[str, str],
    pipes: tuple[int | None, int, int],
) -> int:
    """Start a program and return its process id, which is also the id of its process group.

    `words` is the command line of the program `path`, or of its supervisor. `pipes` become the descriptors 0
    to 2. Only a supervisor has the first one.
    """
    _touch(path)
    report, output, errors = pipes
    actions = (
        (os.POSIX_SPAWN_OPEN, 0, "/dev/null", os.O_RDONLY, 0)
        if report is None
        else (os.POSIX_SPAWN_DUP2, report, 0),
        (os.POSIX_SPAWN_DUP2, output, 1),
        (os.POSIX_SPAWN_DUP2, errors, 2),
    )
    try:
        if not signals.begin_spawn():
            raise blocked(Cause.LOCAL, f"{path} was not started: the gate is exiting")
        child = os.posix_spawnp(
            words[0],
            words,
            environment,
            file_actions=actions,
            setpgroup=0,
            setsigmask=() if report is None else _signal.valid_signals(),
            # Restore the default actions. Python ignores SIGPIPE and SIGXFSZ, and a parent process may have
            # ignored the other signals.
            setsigdef=(
                _signal.SIGPIPE,
                _signal.SIGXFSZ,
                _signal.SIGHUP,
                _signal.SIGINT,
                _signal.SIGQUIT,
                _signal.SIGTERM,
                _signal.SIGCHLD,
            ),
        )
        if report is not None:
            signals.supervisors.add(child)
        signals.children.add(child)
    finally:
        signals.end_spawn()
    return child


def _touch(path: str) -> None:
    """Read the first byte of a program.

    While the kernel loads a program, posix_spawn(3) blocks all threads of the interpreter. If the program is on
    a file system that hangs, this function blocks first, but only its own thread.
    """
    search = "" if "/" in path else os.environ.get("PATH", "")
    flags = os.O_RDONLY | os.O_CLOEXEC | os.O_NONBLOCK
    for folder in search.split(":"):
        try:
            descriptor = os.open(f"{folder}/{path}" if folder else path, flags)
        except (OSError, ValueError):
            continue
        try:
            os.read(descriptor, 1)
        except OSError:
            pass
        finally:
            os.close(descriptor)
        return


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
