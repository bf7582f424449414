"""The words, causes and steps that the explanations of pods and containers share."""

import re

from service_precheck.stack.model.objects.events import Event
from service_precheck.stack.model.objects.pods import Pod
from service_precheck.stack.why.answer.cause_kinds import CauseKind
from service_precheck.stack.why.answer.outlook import Reason
from service_precheck.stack.why.answer.steps import Advice, Diagnosis, Edit, Step
from service_precheck.stack.why.fetching.cluster import Cluster
from service_precheck.stack.why.fetching.containers import LiveContainer, ProbeKind

# After this many seconds, something that Kubernetes usually does at once counts as stuck.
STUCK = 120
# Kubernetes may need this many seconds to react to a change.
MOMENT = 10
# The kubelet's words for a probe that gets a status from 400 to 499.
CLIENT_ERROR = "statuscode: 4"
WRONG_PROBE = re.compile(rf"{CLIENT_ERROR}|executable file not found|: not found")
# The words of containerd and CRI-O for a command that does not exist.
NO_COMMAND = re.compile(r'(exec: "|executable file `).*(not found|no such file|permission denied)')
ASK_AGAIN = "if you have just fixed something, run precheck why again"


class Explainer:
    """The base of the classes that explain one pod, or one of its containers."""

    def __init__(self, cluster: Cluster, pod: Pod) -> None:
        self._cluster = cluster
        self._pod = pod
        self._subject = cluster.subject(pod)
        self._workload = cluster.stack.owner(pod)
        # The pods of an operator have no workload here, but they should share their causes.
        self._name = cluster.called(pod.owner or pod)

    def _kubectl(self, words: str) -> str:
        return self._cluster.command(self._pod.namespace, words)

    def _edit(self, action: str, rest: str = "") -> Edit:
        return Edit(action, self._workload, rest)

    def _cause(
        self,
        kind: CauseKind,
        sentence: str,
        advice: Advice = "",
        command: str = "",
        evidence: tuple[str, ...] = (),
    ) -> Diagnosis:
        objects = () if kind == CauseKind.STARTING else (self._workload.reference,)
        if not command:
            command = self._kubectl(f"describe pod {self._pod.name}")
        return Diagnosis(kind, sentence, objects, command, advice, evidence)

    def _starting(self, state: str = "is starting", command: str = "") -> Diagnosis:
        # A workload that has a ready pod has started already.
        who = f"a pod of {self._name}" if self._cluster.count_ready(self._workload) else self._name
        return self._cause(CauseKind.STARTING, f"{who} {state}", command=command)

    def _step(self, words: str, cause: Diagnosis, *quotes: str, caption: str = "") -> Step:
        return Step(self._subject, words, cause, tuple(filter(None, quotes)), caption=caption)

    def _event(self, *reasons: str, start: str = "", container: str = "") -> str:
        """Return the last warning about the pod with one of these reasons, or ""."""
        event = self._last_event(*reasons, start=start, container=container)
        return event.message if event else ""

    def _last_event(self, *reasons: str, start: str = "", container: str = "") -> Event | None:
        for event in self._cluster.events(self._pod):
            is_wanted = event.reason in reasons and container in ("", event.container)
            if is_wanted and event.message.startswith(start):
                return event
        return None


class ContainerExplainer(Explainer):
    """The base of the classes that explain a container which has started at least once."""

    def __init__(self, cluster: Cluster, container: LiveContainer) -> None:
        super().__init__(cluster, container.pod)
        self._container = container
        self._which = container.which
        self._logs = cluster.logs_command(container)
        self._runs = cluster.now - container.running_since

    def last_log(self) -> str:
        """Return the log of the last run that has ended, or else its termination message."""
        container = self._container
        log = self._cluster.requests.log(container, previous=bool(container.running_since))
        if not log:
            return container.end.message
        return log

    def _with_log(self, words: str, cause: Diagnosis, quotes: tuple[str, ...]) -> Step:
        return self._step(f"{words}{self._which}", cause, *quotes, caption="its log ends with")

    def _failure_of(self, probe: ProbeKind) -> str:
        """Return the last failure of a `readiness`, `liveness` or `startup` probe, or ""."""
        container = self._container
        message = self._event("Unhealthy", start=f"{probe.title()} probe", container=container.name)
        # The message contains the output of the probe's command, or the reason why the command
        # cannot run.
        message = re.sub(r"rpc error: .*process: ", "", message[:2000])
        return " ".join(container.quoted(message.splitlines()[:3])).removesuffix(":")

    def _probe_fails(self, probe: ProbeKind) -> str:
        """Return a sentence such as "the liveness probe of shop fails at /healthz"."""
        path = re.split("[?;]", self._container.probed_path(probe))[0]
        return f"the {probe} probe of {self._name} fails{f' at {path}' if path else ''}"

    def _cannot_run(
        self, words: str, what: str, message: str, reason: Reason, command: str = ""
    ) -> Step:
        advice = self._edit("then correct the command or the image")
        evidence = (self._container.image, message)
        cause = self._cause(CauseKind.CONTAINER, f"{what} cannot run", advice, command, evidence)
        quotes = self._container.quoted([message])
        return self._step(f"{words}{self._which}", cause.with_reason(reason), *quotes)


def refused_port(message: str) -> int | None:
    """Return the port that has refused a probe, according to the kubelet's message; or None."""
    found = re.search(r":(\d{1,5}): connect: connection refused", message)
    return int(found[1]) if found else None
