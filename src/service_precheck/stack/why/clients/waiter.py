"""A container that waits, and its last attempt to use a target."""

from dataclasses import dataclass

from service_precheck.core.causes import Cause
from service_precheck.engine.schedule import RESTART_TIMES
from service_precheck.kubernetes.masking import without_values
from service_precheck.stack.model.containers.gates import gate
from service_precheck.stack.why.answer.cause_kinds import CauseKind
from service_precheck.stack.why.answer.steps import Advice, Diagnosis, is_job
from service_precheck.stack.why.fetching.cluster import Cluster
from service_precheck.stack.why.fetching.containers import LiveContainer
from service_precheck.targets.groups import Group, GroupKind, Node
from service_precheck.targets.target import Target

from .causes import meaning

# A gate retries within 5 s at first. After five minutes, it pauses for up to 30 s.
_EAGER_SECONDS = 300
_SHORT_PAUSE = 5
_LONG_PAUSE = 35
# The longest pause after a refused login, and some time for the next attempt.
_REFUSED_PAUSE = RESTART_TIMES[-1] + 15
# A program may take this many seconds to exit after its last attempt.
EXIT_SECONDS = 2


@dataclass(frozen=True)
class FailedAttempt:
    """What a log shows about a target. `cause` is None if unknown; `ip` is as in `GateLine`."""

    target: Target
    cause: Cause | None = None
    ip: str = ""


class LiveWaiter:
    """A container that needs a target. `name` is that of its workload in a sentence."""

    def __init__(self, cluster: Cluster, container: LiveContainer) -> None:
        self.cluster = cluster
        self.container = container
        self.pod = container.pod
        self.workload = cluster.stack.owner(self.pod)
        # The pods of an operator have no workload here, but they should share their causes.
        self.name = cluster.called(self.pod.owner or self.pod)

    def has_tried_since(self, time: float) -> bool:
        """Return True if the container has certainly tried its targets after a time."""
        started = self.container.running_since
        if not started:
            return time <= self.container.ended - EXIT_SECONDS
        now = self.cluster.now
        if now - started < _EAGER_SECONDS:
            return time <= now - _SHORT_PAUSE
        return time <= now - _LONG_PAUSE

    def refused_at(self) -> float:
        """Return a time since which a server has certainly refused the login of this gate.

        A gate reads a corrected Secret only when it starts, so only a restart proves that the
        refusal has lasted. But in a Job, that takes ten minutes, so each of its attempts counts.
        """
        started = self.container.running_since
        if not started:
            return self.container.ended
        call = gate(self.container.resolved(self.cluster.stack))
        if is_job(self.workload) and call.has_default_timing:
            return max(started, self.cluster.now - _REFUSED_PAUSE)
        return started

    def blame(self, kind: CauseKind, sentence: str, command: str, advice: Advice = "") -> Diagnosis:
        """Return a diagnosis that names the container's workload as the object to correct."""
        return Diagnosis(kind, sentence, (self.workload.reference,), command, advice)

    def just_ready(self, name: str) -> Diagnosis:
        """Return the cause that the container has not noticed yet that a dependency is ready."""
        command = self.cluster.command(self.pod.namespace, "get pods --watch")
        return Diagnosis(CauseKind.STARTING, f"{name} has just become ready", (), command)

    def reported(self, name: str, cause: Cause, node: Node | None) -> Diagnosis:
        """Return a diagnosis that only repeats the gate's cause for the dependency with a name.

        `node` is None if we know only the name.
        """
        sentence = self._sentence(name, cause, node)
        command = f"precheck help {cause} --in pod"
        if cause is Cause.STARTING:
            return Diagnosis(CauseKind.STARTING, sentence, (), command)
        return self.blame(CauseKind.DEPENDENCY, sentence, command)

    def repeated(self, attempt: FailedAttempt) -> Diagnosis | None:
        """Return a diagnosis that only repeats the cause of an attempt, or None without one."""
        if attempt.cause is None:
            return None
        return self.reported(attempt.target.name, attempt.cause, attempt.target)

    def _sentence(self, name: str, cause: Cause, node: Node | None) -> str:
        if isinstance(node, Group) and node.kind is GroupKind.NOT:
            negated = without_values(node.members[0].name)
            return f"{negated} is still there, but {self.name} waits for it to go away"
        is_document = isinstance(node, Target) and node.scheme.name in ("http", "https", "file")
        if cause is Cause.MISSING_OBJECT and is_document:
            return f"{name} does not exist"
        if cause is Cause.AUTH_REFUSED:
            return f"{name} {meaning(cause)} of {self.name}"
        return f"{name} {meaning(cause)}"
