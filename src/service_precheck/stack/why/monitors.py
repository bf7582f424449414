"""Find out from its log which dependencies keep `precheck monitor` from passing its probe."""

from collections.abc import Iterable
from dataclasses import replace

from service_precheck.core.causes import Cause
from service_precheck.kubernetes.objects import text
from service_precheck.stack.model.containers import command
from service_precheck.stack.model.gates import read_arguments
from service_precheck.stack.model.names import LOCAL
from service_precheck.stack.model.objects import Stack
from service_precheck.targets.groups import Node, leaves
from service_precheck.targets.target import Target

from . import gate_log, gates, programs
from .answer import Kind, Step
from .client_errors import ClientErrors
from .cluster import Cluster
from .gate_log import Line
from .pods import Container, time_of
from .started_pods import StartedContainer


def not_ready(cluster: Cluster, container: Container, log: str) -> list[Step]:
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


def _application(cluster: Cluster, monitor: Container, line: Line, target: Target) -> list[Step]:
    """Return why a server in the monitor's own pod is down although its container is ready."""
    server = monitor.pod.server(target.port)
    others = [item for item in monitor.pod.containers if item is not monitor and not item.must_end]
    # A container that crashes or fails its own probe has a step of its own.
    has_step = any(not other.is_ready or other.is_crashing(cluster.now) for other in others)
    if has_step or not target.port or server not in others:
        return []
    # A sidecar starts before the application, whose image may take long to pull.
    youngest = max(monitor, server, key=lambda container: container.running_since)
    if (early := StartedContainer(cluster, youngest).not_ready()).kind == Kind.STARTING:
        return [early]
    # Without a readiness probe, a container is ready while its command still waits.
    if line.cause == Cause.REFUSED and (found := programs.waiting(cluster, server)):
        return found
    step = StartedContainer(cluster, monitor).not_ready()
    return [replace(step, to=ClientErrors(cluster, monitor).in_own_pod(target, line.cause, server))]


def _down(cluster: Cluster, container: Container, log: str) -> dict[Line, Node | None]:
    """Return the lines about what fails a monitor's probe. For another program, this is empty."""
    words = command(container.spec)
    is_monitor = [word.rpartition("/")[2] for word in words[:2]] == ["precheck", "monitor"]
    if not is_monitor or text(container.spec, "readinessProbe", "httpGet", "path") != "/readyz":
        return {}
    # The options may come from a ConfigMap, but the answer must not quote its values.
    nodes = _nodes(gate_log.read_monitor(log), container, cluster.with_config_maps(container.pod))
    down = {line: node for line, node in nodes.items() if not (node and node.option("optional"))}
    local = [line for line, node in down.items() if _is_local(node or gates.node_in(line))]
    if time_of(container.pod.condition("Ready"), "lastTransitionTime") > container.running_since:
        # The pod has been ready, so only a target with `#on-lost=leave` can fail the probe. The log
        # does not show this option, so an unknown target counts only if no other one explains it.
        leaving = {
            line: node
            for line, node in down.items()
            if (node.option("on-lost") == "leave" if node else line in local)
        }
        down = leaving or {line: node for line, node in down.items() if node is None}
    return _nodes(down, container, cluster.stack)


def _nodes(lines: Iterable[Line], monitor: Container, stack: Stack) -> dict[Line, Node | None]:
    """Return the target of each line. It is None if it comes from an object outside `stack`."""
    arguments = _target_arguments(command(monitor.spec)[2:])
    spec = read_arguments(arguments, monitor.spec, monitor.pod, stack)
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
