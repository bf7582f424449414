"""The words, causes and steps that all explanations of a pod share."""

from __future__ import annotations

from service_precheck.kubernetes.objects import parts

from .answer import Advice, Diagnosis, Kind, Step, named
from .cluster import Cluster
from .pods import Container, Pod

# After this many seconds, something that Kubernetes usually does at once counts as stuck.
STUCK = 120
ASK_AGAIN = "if you have just fixed something, ask again"


class Explainer:
    """The base of the classes that explain one pod.

    Their methods return the last step on the way to a cause.
    """

    def __init__(self, cluster: Cluster, pod: Pod) -> None:
        self._cluster = cluster
        self._pod = pod
        self._subject = cluster.subject(pod)
        self._workload = self._subject.workload
        # The pods of an operator have no workload here, but they should share their causes.
        self._name = cluster.called(named("", pod.namespace, pod.owner[1] or pod.name))
        self._describe = cluster.command(pod.namespace, f"describe pod {pod.name}")

    @property
    def _starter(self) -> str:
        """The subject of "is starting". A workload that has a ready pod has started already."""
        pods = self._cluster.pods_of(self._workload)
        is_partly_up = any(pod.is_ready(self._cluster.now) for pod in pods)
        return f"{'a pod of ' * is_partly_up}{self._name}"

    def _cause(
        self,
        kind: Kind,
        sentence: str,
        advice: Advice = "",
        command: str = "",
        evidence: tuple[str, ...] = (),
    ) -> Diagnosis:
        objects = () if kind == Kind.STARTING else (self._workload,)
        return Diagnosis(kind, sentence, objects, command or self._describe, advice, evidence)

    def _step(self, words: str, cause: Diagnosis, *quotes: str, caption: str = "") -> Step:
        return Step(self._subject, words, cause, tuple(filter(None, quotes)), caption=caption)

    def _event(self, *reasons: str, start: str = "", container: str = "") -> str:
        """Return the last warning about the pod with one of these reasons, or ""."""
        events = (event for event in self._cluster.events(self._pod) if event.reason in reasons)
        messages = (event.message for event in events if container in ("", event.container))
        return next((message for message in messages if message.startswith(start)), "")

    def _which(self, container: Container) -> str:
        """Return the words that name a container, unless it is the only one of its kind."""
        if container.is_init:
            return f" ({'init container' if container.must_end else 'sidecar'} {container.name})"
        return (
            f" (container {container.name})" if len(parts(self._pod.pod, "containers")) > 1 else ""
        )

    def _logs(self, container: Container, option: str = "") -> str:
        """Return the command that shows the log of a container."""
        words = f"logs {self._pod.name} -c {container.name} {option}"
        return self._cluster.command(self._pod.namespace, words.strip())
