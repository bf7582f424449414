"""Follow the targets of one container to whatever is in their way.

The objects of the cluster come first, because they lead to the next workload. The gate's log
explains the rest.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, replace

from service_precheck.core.causes import Cause
from service_precheck.kubernetes.masking import without_values
from service_precheck.kubernetes.objects import number, parts
from service_precheck.net.addresses import is_address
from service_precheck.protocols.kube.options import Spec
from service_precheck.stack.model.names import LOCAL, place_of
from service_precheck.stack.model.waits import late_listener
from service_precheck.targets.groups import Node
from service_precheck.targets.target import Target

from . import kube_targets, services
from .answer import Diagnosis, Kind, Step, Subject
from .client_errors import WRONG_ANSWERS, ClientErrors, described, is_on_gates_side
from .cluster import Cluster
from .gate_log import Line
from .lookups import NO_NAME
from .pods import Container, time_of

# With these causes, the server needs more of its pods.
_TOO_FEW = (Cause.TOO_FEW, Cause.NO_LEADER, Cause.NO_QUORUM)
# These kinds of causes explain why a connection to a ready Service fails.
_DIAGNOSES = (Kind.LOOKUP, Kind.POLICY, Kind.PORT)


def is_diagnosis(found: Subject | Diagnosis) -> bool:
    """Return True if the cluster itself shows why a connection to a ready Service fails."""
    return isinstance(found, Diagnosis) and found.kind in _DIAGNOSES


def _quotes(found: Subject | Diagnosis) -> tuple[str, ...]:
    return found.quotes if isinstance(found, Diagnosis) else ()


@dataclass(frozen=True)
class Lead:
    """Something in the way of a target.

    `group` is the kind of the target's group if it needs only some members.

    `cause` is the gate's cause, if the lead comes from its log. See `Step` for the other fields.
    """

    target: str
    to: Subject | Diagnosis
    quotes: tuple[str, ...] = ()
    choice: str = ""
    group: str = ""
    cause: str = ""


class Dependencies:
    """Follows the targets of one container.

    `lines` contains what its gate has reported, if it has one.
    """

    def __init__(self, cluster: Cluster, container: Container, lines: Sequence[Line] = ()) -> None:
        self._cluster = cluster
        self._container = container
        self._lines = lines
        self._waiter = cluster.subject(container.pod).workload
        self._client_errors = ClientErrors(cluster, container)

    def follow(self, node: Node, line: Line | None = None) -> list[Lead]:
        """Return what is in the way of a target or a group.

        `line` is the gate's latest line about it, if known.
        """
        line = line or self._line_about(node.name)
        if node.option("optional") or (line and not line.cause):
            return []
        if isinstance(node, Target):
            return self._target(node, line)
        results = [] if node.kind == "not" else [self.follow(member) for member in node.members]
        if results and sum(not leads for leads in results) < node.need:
            leads = [lead for leads in results for lead in leads]
            is_choice = node.need < len(results)
            return (
                [replace(lead, choice=node.name, group=node.kind) for lead in leads]
                if is_choice
                else leads
            )
        return [self.reported(line)] if line else []

    def _line_about(self, name: str) -> Line | None:
        lines = [line for line in self._lines if line.is_about(name)]
        return next((line for line in lines if line.name == name), lines[-1] if lines else None)

    def follow_all(self, nodes: Iterable[Node]) -> list[Lead]:
        """Return what is in the way of several targets or groups."""
        return [lead for node in nodes for lead in self.follow(node)]

    def steps(self, leads: Iterable[Lead], words: str = "") -> list[Step]:
        """Return the container's step for each lead. `words` has a `{}` for the target."""
        cluster, container = self._cluster, self._container
        if not words:
            since = time_of(container.pod.manifest, "status", "startTime")
            waited = cluster.since(since if container.restarts else container.running_since)
            where = (
                ""
                if container.is_gate or not container.is_init
                else f" (container {container.name})"
            )
            state = f"has waited {waited}" if container.running_since else "gave up waiting"
            words = f"{state} for {{}}{where}"
        subject = cluster.subject(container.pod)
        found = []
        for lead in leads:
            target = f"{lead.target}{lead.group and f' in {lead.group}(...)'}"
            found.append(
                Step(subject, words.format(target), lead.to, lead.quotes, lead.choice, lead.target)
            )
        return found

    def reported(self, line: Line) -> Lead:
        """Return a lead that only repeats the gate's words."""
        name = without_values(line.name)
        return self._lead(name, self._client_errors.reported(name, line.cause), line)

    def suspected(self, target: Target) -> list[Lead]:
        """Return the likely reason why a silent program waits for a target without blockers."""
        cluster = self._cluster
        place = cluster.place(target.host, self._waiter.namespace) if target.port else None
        service = cluster.service(place)
        # Such a Service also leads to pods that are not ready. Peers may use each other before they
        # are ready.
        if (
            place
            and service
            and service.publishes_early
            and not service.selects(self._container.pod)
        ):
            pods = cluster.selected(service, place.pod)
            if pods and not any(pod.is_ready(cluster.now) for pod in pods):
                return [Lead(described(target), member) for member in cluster.down_behind(service)]
        found = self._client_errors.explain(target, "")
        return [Lead(described(target), found)] if found else []

    def failed(self, target: Target, cause: str) -> list[Lead]:
        """Return why a connection to a target without blockers has failed, if that is known."""
        found = self._client_errors.explain(target, cause)
        # The other causes only repeat the log, and would hide that the application fails.
        if found is None or (isinstance(found, Diagnosis) and found.kind not in _DIAGNOSES):
            return []
        return [Lead(self._name(target), found)]

    def recovered(self, target: Target) -> Lead:
        """Return the lead that a target has just become ready."""
        service = self._cluster.service(self._cluster.place(target.host, self._waiter.namespace))
        name = self._cluster.called(service) if service else target.host
        return Lead(self._name(target), self._client_errors.recovered(name))

    def _name(self, target: Target) -> str:
        # A log may show only the address of a Service.
        place = self._cluster.place(target.host, "") if is_address(target.host) else None
        return f"{place.service}:{target.port}" if place else described(target)

    def _target(self, target: Target, line: Line | None) -> list[Lead]:
        name = self._name(target)
        found = self._blockers(target, line)
        # A Service needs only one of its workloads, but a selector needs all of its objects.
        is_choice = len(found) > 1 and (target.scheme.name != "kube" or "service" in target.path)
        leads = [Lead(name, to, _quotes(to), name * is_choice) for to in found]
        if line and (not leads or is_on_gates_side(target, line.cause)):
            symptom = self._client_errors.explain(target, line.cause, line.text)
            assert symptom is not None
            leads.append(self._lead(name, symptom, line))
        return leads

    def _lead(self, name: str, to: Subject | Diagnosis, line: Line) -> Lead:
        is_news = isinstance(to, Diagnosis) and (
            to.kind != Kind.STARTING or line.cause == Cause.STARTING
        )
        is_news |= isinstance(to, Subject) and line.cause in WRONG_ANSWERS
        # The gate masks only its own secrets, but it may quote a server or a command.
        # In a line about Kubernetes, a name follows the word "secret".
        words = line.text.removeprefix(f"{line.name}: ").removesuffix(f" [{line.cause}]")
        (words,) = [words] if line.name.startswith("kube:") else self._container.quoted([words])
        quotes = (f"{words} [{line.cause}]", *_quotes(to))
        return Lead(name, to, quotes if is_news else (), cause=line.cause)

    def _blockers(self, target: Target, line: Line | None) -> list[Subject | Diagnosis]:
        if target.scheme.name == "kube":
            return kube_targets.blockers(
                self._cluster, Spec.from_target(target), self._waiter, waits=bool(line)
            )
        # Other programs may connect to a host although nobody can see the port.
        is_gate = self._container.is_gate or self._lines
        port = services.NAME if is_gate or self._container.only_looks_up else services.ANY_PORT
        hosts = target.hosts or ([(target.host, port)] if target.host else [])
        results = [self._host(host, port, line.cause if line else "") for host, port in hosts]
        # One of several hosts is enough, unless the gate reports that it is not.
        is_blocked = all(results) or line
        return (
            list(dict.fromkeys(blocker for found in results for blocker in found))
            if is_blocked
            else []
        )

    def _host(self, host: str, port: int, cause: str) -> list[Subject | Diagnosis]:
        cluster, pod = self._cluster, self._container.pod
        name, host = host, pod.aliases.get(host, host)
        if host in LOCAL:
            hidden = cluster.service(cluster.place(name, pod.namespace)) if name != host else None
            if hidden and (hidden.is_external or not hidden.selects(pod)):
                # The wait is for another workload, so the alias is the mistake. `ClientErrors`
                # reports it.
                return []
            if late := late_listener(pod, self._container.name, port):
                waiter, (problem, remedy) = self._waiter, late
                command = cluster.command(pod.namespace, f"get {waiter} -o yaml")
                sentence = f"in {cluster.called(waiter)}, {problem}"
                return [Diagnosis(Kind.CYCLE, sentence, (waiter,), command, f"then {remedy}")]
            # The main containers start only after the init containers. So only a sidecar or the
            # node can listen.
            can_listen = pod.pod.get("hostNetwork") or any(
                container.is_init and not container.must_end for container in pod.containers
            )
            ports = (
                number(declared, "containerPort")
                for container in pod.main
                for declared in parts(container.spec, "ports")
            )
            return (
                [cluster.subject(pod)]
                if self._container.must_end and (port in ports or not can_listen)
                else []
            )
        place = cluster.place(host, pod.namespace)
        if place is None or not cluster.requests.can_read(place.namespace):
            return []
        service = cluster.service(place)
        if service is None and cause not in ("", *NO_NAME):
            # The search domains of the node have completed the name.
            return []
        alias = cluster.service(place_of(host, pod.namespace, cluster.stack))
        if alias and (broken := services.broken_alias(cluster, alias)):
            return [broken]
        found = services.blockers(cluster, place, port, self._waiter)
        if found or service is None:
            return found
        # Such a Service also leads to pods that are not ready.
        is_early = service.publishes_early and cause not in ("", *NO_NAME)
        return cluster.down_behind(service) if is_early or cause in _TOO_FEW else []
