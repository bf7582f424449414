"""Read from a pod's status without which servers its gate has opened."""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass

from service_precheck.stack.model.objects.pods import Pod
from service_precheck.targets.waivers import SkipReason

from .gate_log import GateLine, read_termination_log
from .gates import is_gate

# A sentence names at most this many servers.
MAX_SERVERS = 4


@dataclass(frozen=True)
class IncompleteStart:
    """A start of a pod without some targets. `time` is in seconds since 1970."""

    pod: Pod
    time: float
    skipped: tuple[GateLine, ...]

    @property
    def servers(self) -> str:
        """The targets with their causes, such as `redis://cache:6379 (refused)`."""
        names = [f"{line.name} ({line.written_cause}{_reason(line)})" for line in self.skipped]
        if len(names) > MAX_SERVERS:
            names[MAX_SERVERS:] = [f"{len(names) - MAX_SERVERS} more"]
        return ", ".join(names)


def _reason(line: GateLine) -> str:
    """Return why the gate has gone on without a timeout, or "". It never quotes unknown text."""
    known = (reason for reason in SkipReason if line.quote.endswith(reason))
    return next((f"; skipped because {reason}" for reason in known), "")


def incomplete_starts(pods: Iterable[Pod]) -> list[IncompleteStart]:
    """Return one start for each of these pods whose gate has skipped a target, the latest first."""
    starts = (start for pod in pods for start in _of_pod(pod))
    return sorted(starts, key=lambda start: -start.time)


def _of_pod(pod: Pod) -> Iterator[IncompleteStart]:
    specs = {container.name: container for container in pod.pod.init_containers}
    skipped: list[GateLine] = []
    time = 0.0
    for status in pod.state.init_container_statuses:
        end = status.state.terminated
        if end is None or end.exit_code != 0 or status.name not in specs:
            continue
        lines = read_termination_log(end.message)
        if lines and is_gate(specs[status.name]):
            skipped += lines
            time = end.finished_at
    if skipped:
        yield IncompleteStart(pod, time, tuple(skipped))
