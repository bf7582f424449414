"""The words, causes and steps that the explanations of pods and containers share."""

from service_precheck.stack.model.objects.pods import Pod
from service_precheck.stack.why.answer.steps import Advice, Diagnosis, Edit, Step
from service_precheck.stack.why.answer.troubles import Trouble
from service_precheck.stack.why.reading.cluster import Cluster

# After this many seconds, something that Kubernetes usually does at once counts as stuck.
STUCK = 120
ASK_AGAIN = "if you have just fixed something, ask again"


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
        kind: Trouble,
        sentence: str,
        advice: Advice = "",
        command: str = "",
        evidence: tuple[str, ...] = (),
    ) -> Diagnosis:
        objects = () if kind == Trouble.STARTING else (self._workload.reference,)
        command = command or self._kubectl(f"describe pod {self._pod.name}")
        return Diagnosis(kind, sentence, objects, command, advice, evidence)

    def _starting(self, state: str = "is starting", command: str = "") -> Diagnosis:
        # A workload that has a ready pod has started already.
        who = f"a pod of {self._name}" if self._cluster.count_ready(self._workload) else self._name
        return self._cause(Trouble.STARTING, f"{who} {state}", command=command)

    def _just_ready(self, name: str) -> Diagnosis:
        """Return the cause that the pod has not noticed yet that a dependency is ready."""
        command = self._kubectl("get pods --watch")
        return Diagnosis(Trouble.STARTING, f"{name} has just become ready", (), command)

    def _step(self, words: str, cause: Diagnosis, *quotes: str, caption: str = "") -> Step:
        return Step(self._subject, words, cause, tuple(filter(None, quotes)), caption=caption)

    def _event(self, *reasons: str, start: str = "", container: str = "") -> str:
        """Return the last warning about the pod with one of these reasons, or ""."""
        events = (event for event in self._cluster.events(self._pod) if event.reason in reasons)
        messages = (event.message for event in events if container in ("", event.container))
        return next((message for message in messages if message.startswith(start)), "")
