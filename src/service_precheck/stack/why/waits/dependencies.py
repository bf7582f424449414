"""Follow the targets of one container to whatever is in their way.

The objects of the cluster come first, because they lead to the next workload. The gate's log
explains the rest.
"""

from collections.abc import Iterable, Sequence
from dataclasses import replace

from service_precheck.core.causes import Cause
from service_precheck.kubernetes.masking import without_values
from service_precheck.net.addresses import is_address
from service_precheck.stack.model.names.hosts import LOCAL, place_of
from service_precheck.stack.model.routing.faults import NoService
from service_precheck.stack.model.routing.localhost import late_listener
from service_precheck.stack.model.routing.route import Route
from service_precheck.stack.model.routing.selectors import selects
from service_precheck.stack.why.answer.steps import Blockers, Diagnosis, Step, Subject
from service_precheck.stack.why.answer.troubles import Trouble
from service_precheck.stack.why.answer.words import described
from service_precheck.stack.why.logs.gate_log import GateLine
from service_precheck.stack.why.reading.cluster import Cluster
from service_precheck.stack.why.reading.containers import (
    LiveContainer,
    containers_of,
    main_containers,
)
from service_precheck.stack.why.reading.destinations import leads_to, service_in
from service_precheck.stack.why.traffic import services
from service_precheck.stack.why.traffic.client_errors import NO_NAME, WRONG_ANSWERS, ClientErrors
from service_precheck.targets.groups import Node
from service_precheck.targets.target import Target

from .kube_targets import OF_OBJECTS, KubeTarget

# With these causes, the server needs more of its pods.
_TOO_FEW = (Cause.TOO_FEW, Cause.NO_LEADER, Cause.NO_QUORUM)
# These kinds of causes explain why a connection to a ready Service fails.
_OBSTACLES = (Trouble.LOOKUP, Trouble.POLICY, Trouble.PORT)


class Dependencies:
    """Follows the targets of one container, and returns its steps.

    `words` is the text of a step, with `{}` for the target. `lines` contains what the container's
    gate has reported, if it has one.
    """

    def __init__(
        self,
        cluster: Cluster,
        container: LiveContainer,
        words: str = "",
        lines: Sequence[GateLine] = (),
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

    def follow(self, node: Node, line: GateLine | None = None) -> list[Step]:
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

    def _line_about(self, name: str) -> GateLine | None:
        lines = [line for line in self._lines if line.is_about(name)]
        return next((line for line in lines if line.name == name), lines[-1] if lines else None)

    def reported(self, line: GateLine) -> Step:
        """Return a step that only repeats the gate's words."""
        name = without_values(line.name)
        return self._from_line(name, self._client_errors.reported(name, line.cause), line)

    def suspected(self, target: Target) -> list[Step]:
        """Return the likely reason why a silent program waits for a target without blockers."""
        cluster, pod = self._cluster, self._container.pod
        route = cluster.route(pod, target.host) if target.port else None
        # Such a Service also leads to pods that are not ready. Peers may use each other before they
        # are ready.
        if isinstance(route, Route) and route.service.publishes_early and not leads_to(route, pod):
            service, pods = route.service, route.pods
            if pods and not any(cluster.is_ready(pod) for pod in pods):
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
        place = place_of(target.host, "", self._cluster.stack) if is_address(target.host) else None
        return f"{place.service}:{target.port}" if place else described(target)

    def _step(self, name: str, to: Subject | Diagnosis, choice: str = "") -> Step:
        quotes = to.quotes if isinstance(to, Diagnosis) else ()
        return Step(self._subject, self._words.format(name), to, quotes, choice, name)

    def _from_line(self, name: str, to: Subject | Diagnosis, line: GateLine) -> Step:
        step = replace(self._step(name, to), reported=line.cause)
        is_news = (
            line.cause in WRONG_ANSWERS if step.kind is None else step.kind != Trouble.STARTING
        )
        if not is_news and line.cause != Cause.STARTING:
            return step
        # The gate masks only its own secrets, but it may quote a server or a command.
        # In a line about Kubernetes, a name follows the word "secret".
        quote = line.quote
        if not line.target.startswith("kube:"):
            (quote,) = self._container.quoted([quote])
        return replace(step, quotes=(f"{quote} [{line.written_cause}]",))

    def _target(self, target: Target, line: GateLine | None) -> list[Step]:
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
        hosts: Sequence[tuple[str, int | None]] = target.hosts
        if not hosts and target.host:
            hosts = [(target.host, None)]
        results = [self._host(host, port, cause) for host, port in hosts]
        # One of several hosts is enough, unless the gate reports that it is not.
        if not cause and not all(results):
            return []
        return list(dict.fromkeys(blocker for found in results for blocker in found))

    def _host(self, host: str, port: int | None, cause: str) -> Blockers:
        cluster, pod = self._cluster, self._container.pod
        if pod.aliases.get(host, host) in LOCAL:
            hidden = cluster.hidden_by_alias(pod, host)
            # If the wait is for another workload, `ClientErrors` blames the alias.
            is_other = hidden and not selects(hidden, pod)
            return [] if is_other else self._own_pod(port)
        destination = cluster.route(pod, host)
        has_resolved = cause not in ("", *NO_NAME)
        if isinstance(destination, NoService) and has_resolved:
            # The search domains of the node have completed the name.
            return []
        if port is None and self._shows_its_ports():
            found = services.name_blockers(cluster, pod, host)
        else:
            found = services.blockers(cluster, pod, host, port)
        service = service_in(destination)
        # Such a Service also leads to pods that are not ready.
        is_early = service and service.publishes_early and has_resolved
        return found or (cluster.down_behind(service) if is_early or cause in _TOO_FEW else [])

    def _shows_its_ports(self) -> bool:
        """Return False if the program may connect to a host although nobody can see the port."""
        return self._container.is_gate or bool(self._lines) or self._container.only_looks_up

    def _own_pod(self, port: int | None) -> Blockers:
        """Return why a port in the container's own pod cannot open while the container waits."""
        cluster, pod = self._cluster, self._container.pod
        waiter = cluster.stack.owner(pod)
        if late := late_listener(pod, self._container.name, port):
            problem, remedy = late
            command = cluster.command(pod.namespace, f"get {waiter} -o yaml")
            sentence = f"in {cluster.called(waiter)}, {problem}"
            return [
                Diagnosis(Trouble.CYCLE, sentence, (waiter.reference,), command, f"then {remedy}")
            ]
        # The main containers start only after the init containers. So only a sidecar or the node
        # can listen.
        has_sidecar = any(other.is_init and not other.must_end for other in containers_of(pod))
        can_listen = has_sidecar or pod.pod.host_network
        is_late = not can_listen or any(port in other.ports for other in main_containers(pod))
        return [self._subject] if self._container.must_end and is_late else []


def _waiting(cluster: Cluster, container: LiveContainer) -> str:
    """Return the text for the steps of a container that waits, with `{}` for the target."""
    since = container.pod.state.start_time
    waited = cluster.since(since if container.restarts else container.running_since)
    state = f"has waited {waited}" if container.running_since else "gave up waiting"
    is_named = container.is_init and not container.is_gate
    return f"{state} for {{}} (container {container.name})" if is_named else f"{state} for {{}}"
