"""`Daemon(*argv)`: a server program that runs during a test.

`log` contains the server's output. `pause()` makes the server hang, and `resume()` lets it
continue. `stop()` ends the server, and `start()` starts it again. `wait_until(check)` waits until
`check()` is true. It fails if the program ends, or after a timeout.
"""

import contextlib
import os
import shlex
import signal
import subprocess
import tempfile
import time
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Self

from harness.process import Wrapper, dies_with_parent

if TYPE_CHECKING:
    from types import TracebackType


class Daemon:
    """A server program. When it ends, its child processes end too."""

    def __init__(
        self,
        *argv: str,
        inside: Sequence[Wrapper] = (),
        env: Mapping[str, str] | None = None,
    ) -> None:
        self.argv = argv
        self._inside = sorted(inside, key=lambda wrapper: wrapper.rank)
        self._env = {"PATH": os.environ["PATH"], "LANG": "C.UTF-8"} | dict(env or {})
        self._popen: subprocess.Popen[bytes] | None = None
        self._guard: subprocess.Popen[bytes] | None = None

    def __enter__(self) -> Self:
        self._log = tempfile.TemporaryFile(prefix="test-log-")
        self.start()
        return self

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        traceback: TracebackType | None,
    ) -> None:
        self.stop()
        self._log.close()

    def start(self) -> None:
        """Start the program, or start it again after `stop`."""
        words = dies_with_parent("KILL")
        for wrapper in self._inside:
            words += wrapper.prefix
        self._popen = subprocess.Popen(
            [*words, *self.argv],
            env=self._env,
            stdin=subprocess.DEVNULL,
            stdout=self._log,
            stderr=self._log,
            start_new_session=True,
        )
        # The kernel clears the death signal if the server changes its user, and children do not
        # inherit it. So a guard kills the whole group when its input closes, which happens when
        # this process dies.
        self._end_guard()
        self._guard = subprocess.Popen(
            ["/bin/sh", "-c", f"read _; kill -KILL -{self._popen.pid}"],
            stdin=subprocess.PIPE,
            stdout=subprocess.DEVNULL,
            stderr=subprocess.DEVNULL,
            start_new_session=True,
        )

    def _end_guard(self) -> None:
        guard, self._guard = self._guard, None
        if guard is not None:
            guard.kill()
            guard.communicate()

    def wait_end(self, timeout: float = 30.0) -> None:
        """Wait until the program ends on its own."""
        assert self._popen is not None, "not started"
        self._popen.wait(timeout)

    def stop(self, number: int = signal.SIGTERM) -> None:
        """End the program. Kill it if it does not end within 10 s."""
        popen, self._popen = self._popen, None
        if popen is None:
            return
        for sent in (number, signal.SIGCONT):
            with contextlib.suppress(ProcessLookupError):
                os.killpg(popen.pid, sent)
        with contextlib.suppress(subprocess.TimeoutExpired):
            popen.wait(10)
        with contextlib.suppress(ProcessLookupError):
            os.killpg(popen.pid, signal.SIGKILL)
        self._end_guard()
        popen.wait(30)

    def signal(self, number: int) -> None:
        """Send a signal to the program and its children."""
        assert self._popen is not None, "not started"
        os.killpg(self._popen.pid, number)

    def pause(self) -> None:
        """Suspend all threads of the program.

        When this method returns, the program no longer accepts connections or sends replies.
        """
        self.signal(signal.SIGSTOP)
        # The kernel suspends one thread after the other. Until the last one is suspended, the
        # server may still send a reply.
        self.wait_until(lambda: self._states() == {"T"})

    def resume(self) -> None:
        """Let the program continue after `pause`."""
        self.signal(signal.SIGCONT)

    def _states(self) -> set[str]:
        assert self._popen is not None, "not started"
        states = set()
        # Reading all threads of a busy machine can take longer than the election of a new leader.
        for pid in filter(str.isdigit, os.listdir("/proc")):
            with contextlib.suppress(OSError):
                if os.getpgid(int(pid)) == self._popen.pid:
                    for path in Path("/proc", pid).glob("task/*/stat"):
                        states.add(path.read_text().rpartition(")")[2].split()[0])
        return states

    @property
    def pid(self) -> int:
        """The program's process ID."""
        assert self._popen is not None, "not started"
        return self._popen.pid

    @property
    def log(self) -> str:
        """The program's output so far."""
        size = os.fstat(self._log.fileno()).st_size
        return os.pread(self._log.fileno(), size, 0).decode("utf-8", "backslashreplace")

    def wait_until(self, check: Callable[[], bool], timeout: float = 30.0) -> None:
        """Wait until `check()` is true. Fail if the program ends, or after `timeout` seconds."""
        end = time.monotonic() + timeout
        while not check():
            ended = None if self._popen is None else self._popen.poll()
            output = f"{shlex.join(self.argv)}: {self.log[-4000:]}"
            assert ended is None, f"ended with status {ended}: {output}"
            assert time.monotonic() < end, f"not ready within {timeout} s: {output}"
            time.sleep(0.01)
