"""Follow the targets of one container to whatever is in their way.

The objects of the cluster come first, because they lead to the next workload. The gate's log
explains the rest.
"""

from collections.abc import Iterable, Sequence
from dataclasses import replace

from service_precheck.core.causes import Cause
from service_precheck.kubernetes.masking import without_values
from service_precheck.net.addresses import is_address
from service_precheck.stack.model.names import LOCAL, place_of
from service_precheck.stack.model.waits import late_listener
from service_precheck.targets.groups import Node
from service_precheck.targets.target import Target

from . import services
from .answer import Blockers, Diagnosis, Kind, Step, Subject, described
from .client_errors import NO_NAME, WRONG_ANSWERS, ClientErrors
from .cluster import Cluster
from .gate_log import Line
from .kube_targets import OF_OBJECTS, KubeTarget
from .pods import Container, time_of

# With these causes, the server needs more of its pods.
_TOO_FEW = (Cause.TOO_FEW, Cause.NO_LEADER, Cause.NO_QUORUM)
# These kinds of causes explain why a connection to a ready Service fails.
_OBSTACLES = (Kind.LOOKUP, Kind.POLICY, Kind.PORT)


class Dependencies:
    """Follows the targets of one container, and returns its steps.

    `words` is the text of a step, with `{}` for the target. `lines` contains what the container's
    gate has reported, if it has one.
    """

    def __init__(
        self, cluster: Cluster, container: Container, words: str = "", lines: Sequence[Line] = ()
    ) -> None:
        self._cluster = cluster
        self._container = container
        self._words = words or _waiting(cluster, container)
        self._lines = lines
        self._subject = cluster.subject(container.pod)
        self._client_errors = ClientErrors(cluster, container)

    def follow_all(self, nodes: Iterable[Node]) -> list[Step]:
        """Return what is in the way of several targets or groups."""
        return [step for node in nodes for step in self.follow(node)]

    def follow(self, node: Node, line: Line | None = None) -> list[Step]:
        """Return what is in the way of a target or a group. `line` is the gate's line about it."""
        line = line or self._line_about(node.name)
        if node.option("optional") or (line and not line.cause):
            return []
        if isinstance(node, Target):
            return self._target(node, line)
        results = [] if node.kind == "not" else [self.follow(member) for member in node.members]
        if not results or results.count([]) >= node.need:
            return [self.reported(line)] if line else []
        steps = [step for found in results for step in found]
        if node.need == len(results):
            return steps
        words = self._words.format(f"{{}} in {node.kind}(...)")
        return [replace(step, text=words.format(step.target), choice=node.name) for step in steps]

    def _line_about(self, name: str) -> Line | None:
        lines = [line for line in self._lines if line.is_about(name)]
        return next((line for line in lines if line.name == name), lines[-1] if lines else None)

    def reported(self, line: Line) -> Step:
        """Return a step that only repeats the gate's words."""
        name = without_values(line.name)
        return self._from_line(name, self._client_errors.reported(name, line.cause), line)

    def suspected(self, target: Target) -> list[Step]:
        """Return the likely reason why a silent program waits for a target without blockers."""
        cluster, pod = self._cluster, self._container.pod
        place = cluster.place(target.host, pod.namespace) if target.port else None
        service = cluster.service(place)
        # Such a Service also leads to pods that are not ready. Peers may use each other before they
        # are ready.
        if place and service and service.publishes_early and not service.selects(pod):
            pods = cluster.selected(service, place.pod)
            if pods and not any(pod.is_ready(cluster.now) for pod in pods):
                return [self._step(described(target), to) for to in cluster.down_behind(service)]
        found = None if target.scheme.name == "kube" else self._client_errors.explain(target, "")
        return [self._step(described(target), found)] if found else []

    def failed(self, target: Target, cause: str) -> list[Step]:
        """Return why a connection to a target without blockers has failed, if that is known."""
        found = self._client_errors.explain(target, cause) if cause else None
        # The other causes only repeat the log, and would hide that the application fails.
        if found is None or (isinstance(found, Diagnosis) and found.kind not in _OBSTACLES):
            return []
        return [self._step(self._name(target), found)]

    def recovered(self, target: Target) -> Step:
        """Return the step for a target that has just become ready."""
        return self._step(self._name(target), self._client_errors.recovered(target))

    def _name(self, target: Target) -> str:
        # A log may show only the address of a Service.
        place = self._cluster.place(target.host, "") if is_address(target.host) else None
        return f"{place.service}:{target.port}" if place else described(target)

    def _step(self, name: str, to: Subject | Diagnosis, choice: str = "") -> Step:
        quotes = to.quotes if isinstance(to, Diagnosis) else ()
        return Step(self._subject, self._words.format(name), to, quotes, choice, name)

    def _from_line(self, name: str, to: Subject | Diagnosis, line: Line) -> Step:
        step = replace(self._step(name, to), reported=line.cause)
        is_news = line.cause in WRONG_ANSWERS if step.kind is None else step.kind != Kind.STARTING
        if not is_news and line.cause != Cause.STARTING:
            return step
        # The gate masks only its own secrets, but it may quote a server or a command.
        # In a line about Kubernetes, a name follows the word "secret".
        quote = line.quote
        if not line.target.startswith("kube:"):
            (quote,) = self._container.quoted([quote])
        return replace(step, quotes=(f"{quote} [{line.written_cause}]",))

    def _target(self, target: Target, line: Line | None) -> list[Step]:
        name, cause = self._name(target), line.cause if line else ""
        symptom: Subject | Diagnosis | None
        # A cause on the gate's side would keep it waiting even if the dependency were ready.
        if target.scheme.name == "kube":
            objects = KubeTarget(self._cluster, self._container.pod, target)
            found = objects.blockers(waits=bool(line))
            needs_line = line and (not found or cause not in OF_OBJECTS)
            symptom = objects.explain(cause) if needs_line else None
        else:
            found = self._hosts(target, cause)
            # A server that is not ready may still be setting up its accounts and its certificate.
            needs_line = line and (not found or cause in (Cause.LOCAL, Cause.MESH))
            ip = line.ip if line else ""
            symptom = self._client_errors.explain(target, cause, ip) if needs_line else None
        # A Service needs only one of its workloads, but a selector needs all of its objects.
        is_choice = len(found) > 1 and (target.scheme.name != "kube" or "service" in target.path)
        steps = [self._step(name, to, name * is_choice) for to in found]
        return [*steps, self._from_line(name, symptom, line)] if line and symptom else steps

    def _hosts(self, target: Target, cause: str) -> Blockers:
        # Other programs may connect to a host although nobody can see the port.
        is_gate = self._container.is_gate or self._lines
        port = services.NAME if is_gate or self._container.only_looks_up else services.ANY_PORT
        hosts = target.hosts or ([(target.host, port)] if target.host else [])
        results = [self._host(host, port, cause) for host, port in hosts]
        # One of several hosts is enough, unless the gate reports that it is not.
        if not cause and not all(results):
            return []
        return list(dict.fromkeys(blocker for found in results for blocker in found))

    def _host(self, name: str, port: int, cause: str) -> Blockers:
        cluster, pod = self._cluster, self._container.pod
        if (host := pod.aliases.get(name, name)) in LOCAL:
            hidden = cluster.service(cluster.place(name, pod.namespace)) if name != host else None
            # If the wait is for another workload, `ClientErrors` blames the alias.
            is_other = hidden and (hidden.is_external or not hidden.selects(pod))
            return [] if is_other else self._own_pod(port)
        place = cluster.place(host, pod.namespace)
        if place is None or not cluster.requests.can_read(place.namespace):
            return []
        service, has_resolved = cluster.service(place), cause not in ("", *NO_NAME)
        if service is None and has_resolved:
            # The search domains of the node have completed the name.
            return []
        alias = cluster.service(place_of(host, pod.namespace, cluster.stack))
        if alias and (broken := services.broken_alias(cluster, alias)):
            return [broken]
        found = services.blockers(cluster, place, port, self._subject.workload)
        # Such a Service also leads to pods that are not ready.
        is_early = service and service.publishes_early and has_resolved
        return found or (cluster.down_behind(service) if is_early or cause in _TOO_FEW else [])

    def _own_pod(self, port: int) -> Blockers:
        """Return why a port in the container's own pod cannot open while the container waits."""
        cluster, pod, waiter = self._cluster, self._container.pod, self._subject.workload
        if late := late_listener(pod, self._container.name, port):
            problem, remedy = late
            command = cluster.command(pod.namespace, f"get {waiter} -o yaml")
            sentence = f"in {cluster.called(waiter)}, {problem}"
            return [Diagnosis(Kind.CYCLE, sentence, (waiter,), command, f"then {remedy}")]
        # The main containers start only after the init containers. So only a sidecar or the node
        # can listen.
        has_sidecar = any(other.is_init and not other.must_end for other in pod.containers)
        can_listen = has_sidecar or pod.pod.get("hostNetwork")
        is_late = not can_listen or any(port in other.ports for other in pod.main)
        return [self._subject] if self._container.must_end and is_late else []


def _waiting(cluster: Cluster, container: Container) -> str:
    """Return the text for the steps of a container that waits, with `{}` for the target."""
    since = time_of(container.pod.manifest, "status", "startTime")
    waited = cluster.since(since if container.restarts else container.running_since)
    state = f"has waited {waited}" if container.running_since else "gave up waiting"
    is_named = container.is_init and not container.is_gate
    return f"{state} for {{}} (container {container.name})" if is_named else f"{state} for {{}}"
