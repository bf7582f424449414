"""The states of pods and their containers, and events.

Times are in seconds since 1970, and 0 if they are unknown.
"""

from __future__ import annotations

import re
from collections.abc import Iterable
from dataclasses import dataclass
from datetime import datetime
from functools import cached_property

from service_precheck.kubernetes.masking import SECRET_NAME, masked
from service_precheck.kubernetes.objects import Json, number, part, parts, text
from service_precheck.stack.model.containers import commands_run
from service_precheck.stack.model.gates import is_gate
from service_precheck.stack.model.objects import HOOK, Object, Stack, Workload
from service_precheck.stack.shell.script import Command
from service_precheck.stack.shell.tools import INERT
from service_precheck.stack.shell.waits import is_waiting, waits_of

# A container that ran for longer than this before it ended is not in a crash loop.
LONG_RUN = 3600
# The kubelet forgets a container's back-off after it has run for this long.
STABLE_SECONDS = 600
# A node may need this many seconds to learn about a new endpoint.
SPREAD = 10


def time_of(manifest: Json, *names: str) -> float:
    """Return the time at the path `names`."""
    try:
        return datetime.fromisoformat(text(manifest, *names)).timestamp()
    except ValueError:
        return 0.0


def created(resource: Object) -> float:
    """Return the time of an object's creation."""
    return time_of(resource.manifest, "metadata", "creationTimestamp")


def reachable_since(pods: Iterable[Pod]) -> float:
    """Return the time from which clients should reach one of these pods, or 0 if none is ready.

    A connection that has failed before this time is not evidence against the pods.
    """
    return min((pod.ready_since + SPREAD for pod in pods if pod.ready_since), default=0)


def controller_of(manifest: Json) -> tuple[str, str]:
    """Return the kind and the name of the object that controls another one, or two empty texts."""
    for owner in parts(manifest, "metadata", "ownerReferences"):
        if owner.get("controller"):
            return text(owner, "kind"), text(owner, "name")
    return "", ""


def should_be_up(workload: Workload) -> bool:
    """Return False for a workload that matters only if something waits for it."""
    return not (
        workload.is_off
        or controller_of(workload.manifest)[0] == "CronJob"
        or "test" in str(workload.annotations.get(HOOK, ""))
        or (isinstance(workload, Pod) and not workload.is_active)
    )


@dataclass(frozen=True)
class Event:
    """An event about a `container` or another object. `time` is that of its last repetition."""

    reason: str
    message: str
    container: str
    time: float

    @classmethod
    def of(cls, manifest: Json) -> Event:
        """Read an event of the API."""
        field = text(manifest, "involvedObject", "fieldPath")
        container = field.partition("{")[2].removesuffix("}")
        paths = (("lastTimestamp",), ("eventTime",), ("series", "lastObservedTime"))
        time = max(time_of(manifest, *path) for path in paths)
        return cls(text(manifest, "reason"), text(manifest, "message").strip(), container, time)


class Pod(Workload):
    """A pod in a cluster."""

    @cached_property
    def owner(self) -> tuple[str, str]:
        """The kind and the name of the workload that the pod belongs to, or two empty texts."""
        kind, name = controller_of(self.manifest)
        # A Deployment names each of its ReplicaSets after itself, so nobody has to request these.
        suffix = f"-{self.labels.get('pod-template-hash')}"
        if kind == "ReplicaSet" and name.endswith(suffix):
            return "Deployment", name.removesuffix(suffix)
        return kind, name

    @cached_property
    def containers(self) -> list[Container]:
        """All containers, in the order in which they start."""
        found = []
        for field, is_init in (("initContainer", True), ("container", False)):
            statuses = parts(self.manifest, "status", f"{field}Statuses")
            states = {text(status, "name"): status for status in statuses}
            for spec in parts(self.pod, f"{field}s"):
                status = states.get(text(spec, "name"), {})
                found.append(Container(self, spec, status, is_init))
        return found

    @property
    def main(self) -> list[Container]:
        """The containers that are not init containers."""
        return [container for container in self.containers if not container.is_init]

    @property
    def phase(self) -> str:
        """`Pending`, `Running`, `Succeeded` or `Failed`."""
        return text(self.manifest, "status", "phase")

    @property
    def node(self) -> str:
        """The name of the pod's node, or "" if it has none yet."""
        return text(self.pod, "nodeName")

    @property
    def deleted(self) -> float:
        """The time at which a deleted pod should be gone, or 0 if nobody has deleted it."""
        return time_of(self.manifest, "metadata", "deletionTimestamp")

    @property
    def is_active(self) -> bool:
        """True unless the pod has ended or is being deleted."""
        return not self.deleted and self.phase not in ("Succeeded", "Failed")

    @property
    def was_stopped(self) -> bool:
        """True if Kubernetes itself has stopped the pod, for example by an eviction."""
        return bool(text(self.manifest, "status", "reason"))

    @property
    def ready_since(self) -> float:
        """The time at which the pod became ready, or 0 if it is not ready."""
        ready = self.condition("Ready")
        return time_of(ready, "lastTransitionTime") if text(ready, "status") == "True" else 0.0

    @property
    def revision(self) -> object:
        """A value that is the same for all pods of a workload that have the same template."""
        return self.labels.get("pod-template-hash") or self.labels.get("controller-revision-hash")

    def is_ready(self, now: float) -> bool:
        """Return True if the pod is ready, and not only for a moment between two crashes."""
        crashes = any(container.is_crashing(now) for container in self.containers)
        return self.is_active and bool(self.ready_since) and not crashes

    def port_number(self, port: object) -> object:
        """Return the number of a named port. Any other value stays as it is."""
        return next((key for key, name in self.ports().items() if name and name == port), port)

    def passes_probe_on(self, port: object) -> bool:
        """Return True if the kubelet reaches the port with this number at the pod's address."""
        probes = (part(item.spec, "readinessProbe") for item in self.containers if item.is_ready)
        actions = (part(action) for probe in probes for action in probe.values())
        probed = (action.get("port") for action in actions if not action.get("host"))
        return port in map(self.port_number, probed)

    def server(self, port: object) -> Container:
        """Return the container that declares the port with this number, or else the first one."""
        return next((item for item in self.containers if port in item.ports), self.main[0])

    def ports(self) -> dict[int, str]:
        """Return the declared ports and those of readiness probes, with their names."""
        found: dict[int, str] = {}
        for container in self.containers:
            actions = part(container.spec, "readinessProbe").values()
            found |= {number(action, "port"): "" for action in actions} | container.ports
        return {port: name for port, name in found.items() if port}


@dataclass(frozen=True, eq=False)
class Container:
    """A container of a pod, with its spec and its status."""

    pod: Pod
    spec: Json
    status: Json
    is_init: bool

    @property
    def name(self) -> str:
        """The name of the container."""
        return text(self.spec, "name")

    @property
    def image(self) -> str:
        """The image, as the spec names it."""
        return text(self.spec, "image")

    @property
    def which(self) -> str:
        """The words that name the container, or "" if it is the only main container."""
        if self.is_init:
            return f" ({'init container' if self.must_end else 'sidecar'} {self.name})"
        return f" (container {self.name})" if len(self.pod.main) > 1 else ""

    @property
    def ports(self) -> dict[int, str]:
        """The declared ports, with their names."""
        declared = parts(self.spec, "ports")
        return {number(port, "containerPort"): text(port, "name") for port in declared}

    @property
    def probe(self) -> str:
        """The probe that the running container must pass next: `startup` or `readiness`."""
        is_starting = "startupProbe" in self.spec and not self.status.get("started")
        return "startup" if is_starting else "readiness"

    @property
    def must_end(self) -> bool:
        """True for an init container, except for a sidecar."""
        return self.is_init and text(self.spec, "restartPolicy") != "Always"

    @property
    def is_gate(self) -> bool:
        """True if the container runs the gate."""
        return is_gate(self.spec)

    @cached_property
    def commands(self) -> list[Command]:
        """The commands that the container runs, as far as its own spec shows them."""
        return commands_run(self.spec, self.pod, Stack(()))

    @cached_property
    def messages(self) -> str:
        """The lines that the container's script prints, with `${NAME}` for its variables."""
        names = [{"name": text(variable, "name")} for variable in parts(self.spec, "env")]
        commands = commands_run({**self.spec, "env": names}, self.pod, Stack(()))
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
        return self.status.get("ready") is True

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
        return number(self.status, "state", "terminated", "exitCode", default=1) == 0

    @property
    def holds_back(self) -> bool:
        """True if the pod's next container cannot start because of this one."""
        if self.must_end:
            return not self.has_succeeded
        return self.is_init and self.status.get("started") is not True

    @property
    def running_since(self) -> float:
        """The time at which the container started, or 0 if it does not run."""
        return time_of(self.status, "state", "running", "startedAt")

    @property
    def waiting(self) -> Json:
        """The `reason` and the `message` for which the container does not run."""
        return part(self.status, "state", "waiting")

    @property
    def end(self) -> Json:
        """How the container ended the last time: its `exitCode`, `reason`, `message` and times."""
        state = part(self.status, "state", "terminated")
        return state or part(self.status, "lastState", "terminated")

    @property
    def ended(self) -> float:
        """The time of the container's last end."""
        return time_of(self.end, "finishedAt")

    @property
    def exit_code(self) -> int:
        """The status with which the container last ended, or 0."""
        return number(self.end, "exitCode")

    @property
    def restarts(self) -> int:
        """How often the kubelet has started the container again."""
        return number(self.status, "restartCount")

    def is_crashing(self, now: float) -> bool:
        """Return True if the container has ended unexpectedly, and has not recovered."""
        if not self.end:
            return False
        is_task = not self.is_init and text(self.pod.pod, "restartPolicy") != "Always"
        if (self.must_end or is_task) and self.exit_code == 0:
            return False
        if not self.running_since:
            return text(self.waiting, "reason") in ("", "CrashLoopBackOff", "RunContainerError")
        # A container can be ready between two crashes, but one crash is not a loop.
        if self.is_ready and self.restarts < 2:
            return False
        lasted = self.ended - time_of(self.end, "startedAt")
        # The reason is `Unknown` after a restart of the node.
        is_loop = lasted < LONG_RUN and text(self.end, "reason") != "Unknown"
        needed = lasted + 5
        if self.is_ready:
            # The runs of a loop differ in length, so only a much longer run shows a recovery.
            average = (self.running_since - created(self.pod)) / self.restarts
            needed = min(2 * max(lasted, average) + 10, STABLE_SECONDS * (self.restarts - 1))
        return is_loop and now - self.running_since < needed

    def quoted(self, lines: Iterable[str]) -> tuple[str, ...]:
        """Return lines that the container has printed, without secrets."""
        variables = parts(self.spec, "env")
        secret = (variable for variable in variables if SECRET_NAME.search(text(variable, "name")))
        values = (text(variable, "value") for variable in secret)
        # A path or a URL only shows where a secret is.
        known = [value for value in values if len(value) > 5 and not re.match(r"/|\w+://", value)]
        return tuple(masked(line, known) for line in lines)
