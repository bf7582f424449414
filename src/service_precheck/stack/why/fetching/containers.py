"""The states of pods and their containers.

Times are in seconds since 1970, and 0 if they are unknown.
"""

import re
from collections.abc import Iterable
from dataclasses import dataclass
from enum import StrEnum
from functools import cached_property

import msgspec

from service_precheck.kubernetes.masking import masked
from service_precheck.stack.model.api.containers import (
    Container,
    ContainerStatus,
    Probe,
    Terminated,
    Waiting,
)
from service_precheck.stack.model.api.sources import EnvVar
from service_precheck.stack.model.containers.commands import commands_run
from service_precheck.stack.model.containers.gates import is_gate
from service_precheck.stack.model.containers.known_secrets import without_known_secrets
from service_precheck.stack.model.containers.resolved import ResolvedContainer, resolved_container
from service_precheck.stack.model.objects.base import HOOK
from service_precheck.stack.model.objects.pods import Pod
from service_precheck.stack.model.objects.stack import Stack
from service_precheck.stack.model.objects.workload_kinds import (
    Lifetime,
    WorkloadKind,
    workload_kind,
)
from service_precheck.stack.model.objects.workloads import Where, Workload
from service_precheck.stack.model.routing.ports import backend_at, probed_port
from service_precheck.stack.shell.script import Command
from service_precheck.stack.shell.tools import INERT
from service_precheck.stack.shell.waits import is_waiting, waits_of

# A container that ran for longer than this before it ended is not in a crash loop.
LONG_RUN = 3600
# The kubelet forgets a container's back-off after it has run for this long.
STABLE_SECONDS = 600
# A node may need this many seconds to learn about a new endpoint.
SPREAD = 10
_NO_END = Terminated()


def reachable_since(pods: Iterable[Pod]) -> float:
    """Return the time from which clients should reach one of these pods, or 0 if none is ready.

    A connection that has failed before this time is not evidence against the pods.
    """
    return min((pod.ready_since + SPREAD for pod in pods if pod.ready_since), default=0)


def should_be_up(workload: Workload) -> bool:
    """Return False for a workload that matters only if something waits for it."""
    if workload.inactivity or "test" in workload.annotations.get(HOOK, ""):
        return False
    controller = controller_kind(workload)
    if controller and controller.lifetime is Lifetime.SCHEDULE:
        return False
    return not isinstance(workload, Pod) or workload.is_active


def controller_kind(workload: Workload) -> WorkloadKind | None:
    """Return the kind of the workload that manages another one, or None."""
    if workload.controller is None:
        return None
    return workload_kind(workload.controller)


def containers_of(pod: Pod) -> list[LiveContainer]:
    """Return all containers of a pod, in the order in which they start."""
    return [_with_status(pod, spec) for spec in pod.containers]


def _with_status(pod: Pod, spec: Container) -> LiveContainer:
    where = pod.containers.get(spec, Where.MAIN)
    for status in pod.state.init_container_statuses + pod.state.container_statuses:
        if status.name == spec.name:
            return LiveContainer(pod, spec, status, where)
    return LiveContainer(pod, spec, ContainerStatus(), where)


def main_containers(pod: Pod) -> list[LiveContainer]:
    """Return the containers that are neither init containers nor sidecars."""
    return [container for container in containers_of(pod) if not container.is_init]


def has_started(pod: Pod) -> bool:
    """Return True if one of a pod's main containers runs."""
    return any(container.running_since for container in main_containers(pod))


def container_at(pod: Pod, port: int | None) -> LiveContainer:
    """Return the container that declares a port, or else the first main one."""
    return _with_status(pod, backend_at(pod, port).container)


def passes_probe_on(pod: Pod, port: int | None) -> bool:
    """Return True if the kubelet reaches a port at the pod's address."""
    if port is None:
        return False
    for container in containers_of(pod):
        if container.is_ready and probed_port(pod, container.spec.readiness_probe) == port:
            return True
    return False


class ProbeKind(StrEnum):
    """The purpose of a container's probe."""

    STARTUP = "startup"
    READINESS = "readiness"
    LIVENESS = "liveness"


@dataclass(frozen=True)
class LiveContainer:
    """A container of a pod, with its spec and its status."""

    pod: Pod
    spec: Container
    status: ContainerStatus
    where: Where

    def resolved(self, stack: Stack) -> ResolvedContainer:
        """Return the container with the values that a stack has for it."""
        return resolved_container(self.name, self.pod, stack)

    @property
    def is_init(self) -> bool:
        """True for an init container or a sidecar."""
        return self.where is not Where.MAIN

    @property
    def name(self) -> str:
        """The name of the container."""
        return self.spec.name

    @property
    def image(self) -> str:
        """The image, as the spec names it."""
        return self.spec.image

    @property
    def which(self) -> str:
        """The words that name the container, or "" if it is the only main container."""
        if self.is_init or len(self.pod.pod.containers) > 1:
            return f" ({self.where} {self.name})"
        return ""

    @property
    def ports(self) -> dict[int, str]:
        """The declared ports, with their names."""
        return {port.container_port: port.name for port in self.spec.ports}

    @property
    def probe(self) -> ProbeKind:
        """The probe that the running container must pass next."""
        if self.spec.startup_probe and not self.status.started:
            return ProbeKind.STARTUP
        return ProbeKind.READINESS

    def probe_spec(self, kind: ProbeKind) -> Probe | None:
        """Return one of the container's probes, or None if it lacks it."""
        match kind:
            case ProbeKind.STARTUP:
                return self.spec.startup_probe
            case ProbeKind.READINESS:
                return self.spec.readiness_probe
            case ProbeKind.LIVENESS:
                return self.spec.liveness_probe

    def time_allowed(self, kind: ProbeKind) -> int:
        """Return the seconds after the start at which a probe has used up its attempts."""
        probe = self.probe_spec(kind) or Probe()
        return probe.initial_delay_seconds + probe.failure_threshold * probe.period_seconds

    def probed_path(self, kind: ProbeKind) -> str:
        """Return the path that an HTTP probe requests, or ""."""
        probe = self.probe_spec(kind)
        if probe is None or probe.http_get is None:
            return ""
        return probe.http_get.path

    @property
    def must_end(self) -> bool:
        """True for an init container, except for a sidecar."""
        return self.where is Where.INIT

    @property
    def is_gate(self) -> bool:
        """True if the container runs the gate."""
        return is_gate(self.spec)

    @cached_property
    def commands(self) -> list[Command]:
        """The commands that the container runs, as far as its own spec shows them."""
        return commands_run(self.resolved(Stack(())))

    @cached_property
    def messages(self) -> str:
        """The lines that the container's script prints, with `${NAME}` for its variables."""
        names = tuple(EnvVar(variable.name) for variable in self.spec.env)
        spec = msgspec.structs.replace(self.spec, env=names)
        commands = commands_run(ResolvedContainer(spec, self.where, self.pod, Stack(())))
        return "\n".join(" ".join(step.arguments) for step in commands if step.program in INERT)

    @property
    def _schemes(self) -> set[str]:
        return {wait.scheme for step in self.commands for wait in waits_of(step)}

    @property
    def is_looping(self) -> bool:
        """True if the container's name or command suggests that it waits for something."""
        if self.is_init and re.search(r"^wait|wait[-4]|dockerize", self.name):
            return True
        return any(map(is_waiting, self.commands))

    @property
    def only_looks_up(self) -> bool:
        """True if the container's command waits for names, and does not connect."""
        return "dns" in self._schemes

    @property
    def is_ready(self) -> bool:
        """True if the kubelet reports the container as ready."""
        return self.status.ready

    @property
    def only_connects(self) -> bool:
        """True if the container's command waits for an open port, and for nothing more."""
        return "tcp" in self._schemes and all(step.program != "grep" for step in self.commands)

    @property
    def uses_http(self) -> bool:
        """True if the container's command runs an HTTP client."""
        return not self._schemes.isdisjoint(("http", "https"))

    @property
    def has_succeeded(self) -> bool:
        """True if the container has ended with status 0, and is not running again."""
        end = self.status.state.terminated
        return end is not None and end.exit_code == 0

    @property
    def holds_back(self) -> bool:
        """True if the pod's next container cannot start because of this one."""
        if self.must_end:
            return not self.has_succeeded
        return self.is_init and not self.status.started

    @property
    def running_since(self) -> float:
        """The time at which the container started, or 0 if it does not run."""
        return self.status.state.running.started_at

    @property
    def waiting(self) -> Waiting:
        """The `reason` and the `message` for which the container does not run."""
        return self.status.state.waiting

    @property
    def end(self) -> Terminated:
        """How the container ended the last time. This is empty if it never has."""
        return self.status.state.terminated or self.status.last_state.terminated or _NO_END

    @property
    def ended(self) -> float:
        """The time of the container's last end."""
        return self.end.finished_at

    @property
    def exit_code(self) -> int:
        """The status with which the container last ended, or 0."""
        return self.end.exit_code

    @property
    def restarts(self) -> int:
        """How often the kubelet has started the container again."""
        return self.status.restart_count

    def is_crashing(self, now: float) -> bool:
        """Return True if the container has ended unexpectedly, and has not recovered."""
        if self.end is _NO_END:
            return False
        if self._may_end and self.exit_code == 0:
            return False
        if not self.running_since:
            return self.waiting.reason in ("", "CrashLoopBackOff", "RunContainerError")
        return not self._has_recovered(now)

    @property
    def _may_end(self) -> bool:
        if self.is_init:
            return self.must_end
        return self.pod.pod.restart_policy != "Always"

    def _has_recovered(self, now: float) -> bool:
        """Return True unless the present run is probably just one more round of a crash loop."""
        last_run = self.ended - self.end.started_at
        # The reason is `Unknown` after a restart of the node.
        if last_run >= LONG_RUN or self.end.reason == "Unknown":
            return True
        present_run = now - self.running_since
        if not self.is_ready:
            return present_run >= last_run + 5
        # A container can be ready between two crashes, but one crash is not a loop.
        if self.restarts < 2:
            return True
        # The runs of a loop differ in length, so only a much longer run shows a recovery.
        average_run = (self.running_since - self.pod.created) / self.restarts
        much_longer = 2 * max(last_run, average_run) + 10
        return present_run >= min(much_longer, STABLE_SECONDS * (self.restarts - 1))

    def quoted(self, lines: Iterable[str]) -> tuple[str, ...]:
        """Return lines that the container has printed, without secrets."""
        return tuple(masked(without_known_secrets(line, self.pod)) for line in lines)
