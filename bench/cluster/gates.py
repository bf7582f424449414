"""The CPU time and peak memory of the gates' containers, from their control groups.

A control group disappears with its container, so a thread reads all groups again and again. It
misses the CPU time that a container uses after the last reading. It also misses containers that end
before the first reading.

Both figures include what runc uses in the group before it starts the program. The peak memory also
includes cached pages of the files that the container was the first to read.
"""

import os
import threading
from collections.abc import Iterable
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple, Self

from tools import cgroups
from tools.cluster.settings import NODES, control_group

if TYPE_CHECKING:
    from types import TracebackType

INTERVAL_SECONDS = 0.025
# The folders in which the kubelet creates the pods' control groups, one for each quality-of-service
# class.
KINDS = ("", "besteffort", "burstable")


class Used(NamedTuple):
    """A container's CPU time in seconds and peak memory in bytes."""

    cpu: float
    peak: int


class Sampler:
    """Reads the control groups of all containers, until the context ends."""

    def __init__(self, group: str = "") -> None:
        group = group or control_group()
        self._cpu = cgroups.folder("cpuacct")
        self._roots = [Path(group, node, "kubepods") for node in NODES]
        self._seen: dict[str, Used] = {}
        self._stop = threading.Event()
        self._thread = threading.Thread(target=self._run, daemon=True)

    def __enter__(self) -> Self:
        self._thread.start()
        return self

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        traceback: TracebackType | None,
    ) -> None:
        self._stop.set()
        self._thread.join()

    def used(self, containers: Iterable[str]) -> list[Used]:
        """Return the figures of these containers, except those that the thread missed."""
        return [self._seen[container] for container in containers if container in self._seen]

    def look(self) -> None:
        """Read all groups once."""
        for root in self._roots:
            for kind in KINDS:
                for pod in folders(self._cpu / root / kind, "pod"):
                    for container in folders(pod):
                        self._look_at(container)

    def _look_at(self, container: Path) -> None:
        group = str(container.relative_to(self._cpu))
        try:
            self._seen[container.name] = Used(cgroups.cpu_seconds(group), cgroups.peak_bytes(group))
        except OSError:
            # The container ended in the meantime.
            return

    def _run(self) -> None:
        while not self._stop.wait(INTERVAL_SECONDS):
            self.look()


def folders(parent: Path, prefix: str = "") -> list[Path]:
    """Return the folders in `parent` whose names start with `prefix`, or none if `parent` is
    missing."""
    try:
        with os.scandir(parent) as entries:
            return [
                parent / entry.name
                for entry in entries
                if entry.name.startswith(prefix) and entry.is_dir()
            ]
    except OSError:
        return []
