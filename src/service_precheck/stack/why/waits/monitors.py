"""Find out from its log which dependencies keep `precheck monitor` from passing its probe."""

from collections.abc import Iterable
from dataclasses import replace

from service_precheck.core.causes import Cause
from service_precheck.stack.model.containers.gates import read_arguments
from service_precheck.stack.model.names.hosts import LOCAL
from service_precheck.stack.model.objects.stack import Stack
from service_precheck.stack.why.answer.steps import Step
from service_precheck.stack.why.answer.troubles import Trouble
from service_precheck.stack.why.logs import gate_log
from service_precheck.stack.why.logs.gate_log import GateLine
from service_precheck.stack.why.pods.started import StartedContainer
from service_precheck.stack.why.reading.cluster import Cluster
from service_precheck.stack.why.reading.containers import (
    LiveContainer,
    ProbeKind,
    container_at,
    containers_of,
)
from service_precheck.stack.why.traffic.client_errors import ClientErrors
from service_precheck.targets.groups import Node, leaves
from service_precheck.targets.target import Target

from . import gates, programs


def not_ready(cluster: Cluster, container: LiveContainer, log: str) -> list[Step]:
    """Return what keeps a monitor from passing its probe. For another program, this is empty."""
    down = _down(cluster, container, log)
    nodes = {line: node or gates.node_in(line) for line, node in down.items()}
    lines = [line for line, node in nodes.items() if not _is_local(node)]
    state = "is not ready, and its monitor reports that {} is down"
    found = gates.follow(cluster, container, list(filter(None, map(down.get, lines))), lines, state)
    # The application may need its dependencies before it answers, so it comes last.
    return found or [
        step
        for line, node in nodes.items()
        if line not in lines and isinstance(node, Target)
        for step in _application(cluster, container, line, node)
    ]


def _application(
    cluster: Cluster, monitor: LiveContainer, line: GateLine, target: Target
) -> list[Step]:
    """Return why a server in the monitor's own pod is down although its container is ready."""
    server = container_at(monitor.pod, target.port)
    others = [item for item in containers_of(monitor.pod) if item != monitor and not item.must_end]
    # A container that crashes or fails its own probe has a step of its own.
    has_step = any(not other.is_ready or other.is_crashing(cluster.now) for other in others)
    if has_step or not target.port or server not in others:
        return []
    # A sidecar starts before the application, whose image may take long to pull.
    youngest = max(monitor, server, key=lambda container: container.running_since)
    if (early := StartedContainer(cluster, youngest).not_ready()).kind == Trouble.STARTING:
        return [early]
    # Without a readiness probe, a container is ready while its command still waits.
    if line.cause == Cause.REFUSED and (found := programs.waiting(cluster, server)):
        return found
    step = StartedContainer(cluster, monitor).not_ready()
    return [replace(step, to=ClientErrors(cluster, monitor).in_own_pod(target, line.cause, server))]


def _down(cluster: Cluster, container: LiveContainer, log: str) -> dict[GateLine, Node | None]:
    """Return the lines about what fails a monitor's probe. For another program, this is empty."""
    words = container.spec.words
    is_monitor = [word.rpartition("/")[2] for word in words[:2]] == ["precheck", "monitor"]
    if not is_monitor or container.probed_path(ProbeKind.READINESS) != "/readyz":
        return {}
    # The options may come from a ConfigMap, but the answer must not quote its values.
    nodes = _nodes(gate_log.read_monitor(log), container, cluster.with_config_maps(container.pod))
    down = {line: node for line, node in nodes.items() if not (node and node.option("optional"))}
    local = [line for line, node in down.items() if _is_local(node or gates.node_in(line))]
    if container.pod.condition("Ready").last_transition_time > container.running_since:
        # The pod has been ready, so only a target with `#on-lost=leave` can fail the probe. The log
        # does not show this option, so an unknown target counts only if no other one explains it.
        leaving = {
            line: node
            for line, node in down.items()
            if (node.option("on-lost") == "leave" if node else line in local)
        }
        down = leaving or {line: node for line, node in down.items() if node is None}
    return _nodes(down, container, cluster.stack)


def _nodes(
    lines: Iterable[GateLine], monitor: LiveContainer, stack: Stack
) -> dict[GateLine, Node | None]:
    """Return the target of each line. It is None if it comes from an object outside `stack`."""
    arguments = _target_arguments(monitor.spec.words[2:])
    spec = read_arguments(arguments, monitor.resolved(stack))
    nodes = sorted([*spec.targets, *spec.partial], key=lambda node: -len(node.name))
    return {
        line: next((node for node in nodes if line.is_about(node.name)), None) for line in lines
    }


def _target_arguments(arguments: list[str]) -> list[str]:
    """Return the targets and `--from` options among the arguments of a monitor."""
    words, kept = iter(arguments), []
    for word in words:
        if not word.startswith("--") or word.partition("=")[0] == "--from":
            kept.append(word)
        elif "=" not in word:
            # Each option of the monitor takes a value.
            next(words, "")
    return kept


def _is_local(node: Node | None) -> bool:
    return node is not None and any(target.host in LOCAL for target in leaves(node))
