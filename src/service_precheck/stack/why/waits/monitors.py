"""Find out from the log of `precheck monitor` which required dependencies are down."""

from collections.abc import Iterator
from dataclasses import dataclass, replace

from service_precheck.core.causes import Cause
from service_precheck.stack.model.api.sources import SourceKind
from service_precheck.stack.model.containers import gate_log
from service_precheck.stack.model.containers.discovered import guessed_targets, is_inferred
from service_precheck.stack.model.containers.gate_log import GateLine
from service_precheck.stack.model.containers.gates import GateCall, read_arguments
from service_precheck.stack.model.names.hosts import LOCAL
from service_precheck.stack.model.objects.pods import Pod
from service_precheck.stack.model.objects.stack import Stack
from service_precheck.stack.why.answer.cause_kinds import CauseKind
from service_precheck.stack.why.answer.steps import Diagnosis, Edit, Step
from service_precheck.stack.why.answer.words import described
from service_precheck.stack.why.clients.waiter import LiveWaiter
from service_precheck.stack.why.fetching.cluster import Cluster
from service_precheck.stack.why.fetching.containers import (
    LiveContainer,
    ProbeKind,
    container_at,
    containers_of,
)
from service_precheck.stack.why.pods import settings
from service_precheck.stack.why.pods.explainer import ASK_AGAIN
from service_precheck.stack.why.pods.started import StartedContainer
from service_precheck.targets.common_options import ON_LOST, OPTIONAL
from service_precheck.targets.groups import Node, leaves
from service_precheck.targets.target import Target

from . import gates, programs


@dataclass(frozen=True)
class _Outage:
    """A line about a dependency that is down. `declared` is its target in the spec, or None."""

    line: GateLine
    declared: Node | None

    @property
    def node(self) -> Node | None:
        if self.declared is None:
            return gates.node_in(self.line)
        return self.declared

    @property
    def is_local(self) -> bool:
        if self.node is None:
            return False
        return any(target.host in LOCAL for target in leaves(self.node))

    @property
    def makes_pod_leave(self) -> bool:
        if self.declared is None:
            return self.is_local
        return self.declared[ON_LOST] == "leave"


def not_ready(cluster: Cluster, container: LiveContainer, log: str) -> list[Step]:
    """Return what keeps a monitor from passing its probe. For another program, this is empty."""
    if not _is_monitor(container) or container.probed_path(ProbeKind.READINESS) != "/readyz":
        return []
    outages = _outages(_lines_that_fail_probe(cluster, container, log), container, cluster.stack)
    words = "is not ready, and its monitor reports that {} is down"
    steps = _remote_steps(cluster, container, outages, words)
    if steps:
        return steps
    # The application may need its dependencies before it answers, so it comes last.
    for target, cause in _local_failures(outages):
        steps += _application(cluster, container, target, cause)
    return steps


def while_ready(cluster: Cluster, pod: Pod) -> list[Step]:
    """Return the steps to the required dependencies that the monitor of a ready pod has lost."""
    steps = []
    for monitor in filter(_is_monitor, containers_of(pod)):
        log = cluster.requests.log(monitor)
        lines = [outage.line for outage in _required_outages(cluster, monitor, log)]
        lines += _severe_guesses(cluster, monitor, log)
        outages = _outages(lines, monitor, cluster.stack)
        words = "is ready, but its monitor reports that {} is down"
        steps += _remote_steps(cluster, monitor, outages, words)
        for target, cause in _local_failures(outages):
            server = container_at(pod, target.port)
            reason = _unusable(LiveWaiter(cluster, monitor), target, cause, server)
            name = described(target)
            steps.append(Step(cluster.subject(pod), words.format(name), reason, target=name))
    return [replace(step, waits=False) for step in steps]


def _remote_steps(
    cluster: Cluster, monitor: LiveContainer, outages: list[_Outage], words: str
) -> list[Step]:
    remote = [outage for outage in outages if not outage.is_local]
    nodes = [outage.declared for outage in remote if outage.declared]
    return gates.follow(cluster, monitor, nodes, [outage.line for outage in remote], words)


def _local_failures(outages: list[_Outage]) -> Iterator[tuple[Target, Cause]]:
    for outage in outages:
        if outage.is_local and isinstance(outage.node, Target) and outage.line.cause:
            yield outage.node, outage.line.cause


def _is_monitor(container: LiveContainer) -> bool:
    match container.spec.words:
        case [program, "monitor", *_]:
            return program.rpartition("/")[2] == "precheck"
        case _:
            return False


def _required_outages(cluster: Cluster, monitor: LiveContainer, log: str) -> list[_Outage]:
    """Return the outages with the options from ConfigMaps. An answer may quote only their lines."""
    lines = gate_log.read_monitor(log)
    if not lines:
        return []
    outages = _outages(lines, monitor, cluster.with_config_maps(monitor.pod))
    return [outage for outage in outages if not outage.line.is_optional]


def _severe_guesses(cluster: Cluster, monitor: LiveContainer, log: str) -> list[GateLine]:
    """Return the outages of servers from `auto`. They are optional only for the pod's readiness."""
    lines = [line for line in gate_log.read_monitor(log) if line.is_optional]
    if not lines:
        return []
    stack = cluster.with_config_maps(monitor.pod)
    call = _call(monitor, stack)
    if call.auto is None or call.auto[OPTIONAL] or not call.is_complete:
        return []
    guessed = guessed_targets(call.auto, (), monitor.resolved(stack))
    has_other_server = len(guessed) + len(call.targets) > 1
    return [
        outage.line
        for outage in _outages(lines, monitor, stack)
        if outage.declared is None
        and not gates.is_dispensable(outage.line, call, guessed, has_other_server=has_other_server)
    ]


def _call(monitor: LiveContainer, stack: Stack) -> GateCall:
    return read_arguments(_target_arguments(monitor.spec.words[2:]), monitor.resolved(stack))


def _lines_that_fail_probe(cluster: Cluster, monitor: LiveContainer, log: str) -> list[GateLine]:
    required = _required_outages(cluster, monitor, log)
    has_been_ready = monitor.pod.condition("Ready").last_transition_time > monitor.running_since
    if not has_been_ready:
        return [outage.line for outage in required]
    leaving = [outage.line for outage in required if outage.makes_pod_leave]
    if leaving:
        return leaving
    # The log does not show `#on-lost=leave`, so a target that the spec lacks may have it.
    return [outage.line for outage in required if outage.declared is None]


def _outages(lines: list[GateLine], monitor: LiveContainer, stack: Stack) -> list[_Outage]:
    spec = _call(monitor, stack)
    outages = []
    for line in lines:
        fitting = [node for node in (*spec.targets, *spec.partial) if _is_about(line, node)]
        closest = max(fitting, key=lambda node: len(node.name), default=None)
        outages.append(_Outage(line, closest))
    return outages


def _is_about(line: GateLine, node: Node) -> bool:
    """Hidden variables may change the name of `env(NAME)`, but not its server."""
    has_server = is_inferred(node) and any(target.where() in line.target for target in leaves(node))
    return has_server or line.is_about(node.name)


def _target_arguments(arguments: list[str]) -> list[str]:
    """Return the targets and `--from` options among the arguments of a monitor."""
    words = iter(arguments)
    kept = []
    for word in words:
        if not word.startswith("--") or word.partition("=")[0] == "--from":
            kept.append(word)
        elif "=" not in word:
            # Each option of the monitor takes a value.
            next(words, "")
    return kept


def _application(
    cluster: Cluster, monitor: LiveContainer, target: Target, cause: Cause
) -> list[Step]:
    """Return why a server in the monitor's own pod is down although its container is ready."""
    server = container_at(monitor.pod, target.port)
    others = [item for item in containers_of(monitor.pod) if item != monitor and not item.must_end]
    if not target.port or server not in others:
        return []
    for other in others:
        if not other.is_ready or other.is_crashing(cluster.now):
            # This container has a step of its own.
            return []
    # A sidecar starts before the application, whose image may take long to pull.
    youngest = max(monitor, server, key=lambda container: container.running_since)
    step = StartedContainer(cluster, youngest).not_ready()
    if step.kind is CauseKind.STARTING:
        return [step]
    # Without a readiness probe, a container is ready while its command still waits.
    if cause is Cause.REFUSED and (waits := programs.waiting(cluster, server)):
        return waits
    step = StartedContainer(cluster, monitor).not_ready()
    return [replace(step, to=_unusable(LiveWaiter(cluster, monitor), target, cause, server))]


def _unusable(
    monitor: LiveWaiter, target: Target, cause: Cause, server: LiveContainer
) -> Diagnosis:
    """Return the cause that a monitor cannot use a ready container in its own pod."""
    command = monitor.cluster.logs_command(server)
    if cause is not Cause.REFUSED:
        return replace(monitor.reported(target.name, cause, target), command=command)
    where = f"its port {target.port} at {target.host}"
    sentence = f"{monitor.name} runs, but refuses connections to {where}"
    advice = Edit("check the port and the address that it listens on,", monitor.workload)
    advice += f"{settings.or_sources(server, SourceKind.CONFIG_MAP)}; {ASK_AGAIN}"
    return monitor.blame(CauseKind.PORT, sentence, command, advice)
