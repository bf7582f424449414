"""Run a program as process 1, or with limited memory, CPU time or processes.

| `inside=[...]` of a `Gate`  | effect                                                      |
|-----------------------------|-------------------------------------------------------------|
| `PID1`                      | the program is process 1 of a new PID namespace             |
| `Cgroup(memory=16 << 20)`   | the kernel kills the program if it uses more than 16 MiB    |
| `Cgroup(cpu=0.05)`          | the program gets at most 5% of one CPU                      |
| `Cgroup(pids=20)`           | the program has at most 20 processes and threads            |

Use a `Cgroup` as a context manager, and start the program within its `with` block. `group.peak` is
the group's highest memory use.

If process 1 does not handle a signal, the kernel drops the signal. If SIGKILL ends process 1, the
exit status is that of `unshare`, which is 1 instead of 137.
"""

import contextlib
import itertools
import os
import shlex
import signal
import time
from pathlib import Path
from typing import TYPE_CHECKING, Self

import pytest

from harness.process import need, need_root
from tools import cgroups

if TYPE_CHECKING:
    from types import TracebackType


class Pid1:
    """Run a program as process 1 of a new PID namespace, with its own /proc."""

    rank = 30
    new_pids = True

    @property
    def prefix(self) -> list[str]:
        """The first part of a command line that runs a program in this environment.

        The program's own command line follows.
        """
        need_root("a pid namespace")
        unshare = need("unshare", "util-linux")
        return [unshare, "--pid", "--fork", "--mount-proc", "--kill-child"]


PID1 = Pid1()


class Cgroup:
    """A cgroup that limits the memory (in bytes), the CPU time (in CPUs) and the number of
    processes."""

    rank = 20
    new_pids = False
    _numbers = itertools.count()

    def __init__(
        self, *, memory: int | None = None, cpu: float | None = None, pids: int | None = None
    ) -> None:
        self._memory, self._cpu, self._pids = memory, cpu, pids
        limits = {"memory": memory, "cpu": cpu, "pids": pids}
        self._controllers = [name for name, limit in limits.items() if limit is not None]
        self.name = f"bed-{os.getpid()}-{next(self._numbers)}"
        self.folders = sorted({cgroups.folder(name, self.name) for name in self._controllers})

    def __enter__(self) -> Self:
        need_root("a cgroup")
        for controller in self._controllers:
            if not cgroups.has(controller):
                pytest.skip(f"needs writable cgroups with the controller {controller}")
        cgroups.prepare()
        for folder in self.folders:
            # Remove cgroups that killed test processes have left behind.
            for orphan in folder.parent.glob("bed-*-*"):
                if not Path("/proc", orphan.name.split("-")[1]).exists():
                    with contextlib.suppress(OSError):
                        orphan.rmdir()
            folder.mkdir()
        if self._memory is not None:
            cgroups.limit_memory(self.name, self._memory)
        if self._cpu is not None:
            cgroups.limit_cpu(self.name, self._cpu)
        if self._pids is not None:
            (cgroups.folder("pids", self.name) / "pids.max").write_text(str(self._pids))
        return self

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        traceback: TracebackType | None,
    ) -> None:
        for folder in self.folders:
            end = time.monotonic() + 30
            while folder.exists():
                for pid in cgroups.processes(folder):
                    with contextlib.suppress(ProcessLookupError):
                        os.kill(pid, signal.SIGKILL)
                with contextlib.suppress(OSError):
                    folder.rmdir()
                assert time.monotonic() < end, f"{folder} stays busy"
                time.sleep(0.01)

    @property
    def prefix(self) -> list[str]:
        """The first part of a command line that runs a program in this environment.

        The program's own command line follows.
        """
        script = 'for f in {}; do echo $$ > "$f/cgroup.procs" || exit 125; done; exec "$@"'
        folders = " ".join(shlex.quote(str(folder)) for folder in self.folders)
        return ["/bin/sh", "-c", script.format(folders), "sh"]

    @property
    def peak(self) -> int:
        """The highest memory use of the group, in bytes."""
        return cgroups.peak_bytes(self.name)
