"""Find out which dependencies keep `precheck monitor` from passing its probe.

Its log names their causes.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from service_precheck.core.causes import Cause
from service_precheck.kubernetes.objects import parts, text
from service_precheck.stack.model.containers import command
from service_precheck.stack.model.names import LOCAL
from service_precheck.targets.groups import Node, leaves
from service_precheck.targets.target import Target

from . import gate_log, gates, programs
from .answer import Diagnosis, Kind, Step
from .client_errors import ClientErrors
from .cluster import Cluster
from .dependencies import Dependencies
from .gate_log import Line
from .pods import Container, time_of
from .started_pods import StartedPod


def not_ready(cluster: Cluster, container: Container, log: str) -> list[Step]:
    """Return what is in the way of a monitor's dependencies.

    For another program, the list is empty.
    """
    words = command(container.spec)
    is_monitor = [word.rpartition("/")[2] for word in words[:2]] == ["precheck", "monitor"]
    if not is_monitor or text(container.spec, "readinessProbe", "httpGet", "path") != "/readyz":
        return []
    nodes = gates.nodes_for(cluster, container, _target_arguments(words[2:]))
    down = {line: _source(line, nodes) for line in gate_log.read_monitor(log)}
    if _was_ready(container):
        # Now only a target with `#on-lost=leave` can fail the probe. The log does not show this
        # option, so the targets from Secrets and files count only if no other target explains the
        # failure.
        leaving = {
            line: node
            for line, node in down.items()
            if (node.option("on-lost") == "leave" if node else _is_local(line, node))
        }
        down = leaving or {line: node for line, node in down.items() if node is None}
    local = {line: node for line, node in down.items() if _is_local(line, node)}
    down = {line: node for line, node in down.items() if line not in local}
    leads = gates.follow(cluster, container, [node for node in down.values() if node], list(down))
    state = "is not ready, and its monitor reports that {} is down"
    if steps := Dependencies(cluster, container).steps(leads, state):
        return steps
    # The application may need its dependencies before it answers, so it comes last.
    return [
        step
        for line, node in local.items()
        for step in _application(cluster, container, line, node or gates.node_in(line))
    ]


def _application(cluster: Cluster, monitor: Container, line: Line, node: Node | None) -> list[Step]:
    """Return why a server in the monitor's own pod is down although its container is ready."""
    if not isinstance(node, Target) or not node.port or node.option("optional"):
        return []
    pod = monitor.pod
    server = pod.server(node.port)
    others = [other for other in pod.containers if other is not monitor and not other.must_end]
    # A container that crashes or fails its own probe has a step of its own.
    if server not in others or any(
        not other.is_ready or other.is_crashing(cluster.now) for other in others
    ):
        return []
    step = StartedPod(cluster, pod).not_ready(monitor)
    if isinstance(step.to, Diagnosis) and step.to.kind == Kind.STARTING:
        return [step]
    # Without a readiness probe, a container is ready while its command still waits.
    if line.cause == Cause.REFUSED and (found := programs.waiting(cluster, server)):
        return found
    cause = ClientErrors(cluster, monitor).in_own_pod(node, line.cause, server)
    return [replace(step, to=cause, quotes=(*step.quotes, *cause.quotes))]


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


def _source(line: Line, nodes: Sequence[Node]) -> Node | None:
    """Return the node in the spec that a line is about, or None if only the log has it."""
    about = [node for node in nodes if line.is_about(node.name)]
    return max(about, key=lambda node: len(node.name), default=None)


def _is_local(line: Line, node: Node | None) -> bool:
    """Return True if a line is about a server in the monitor's own pod."""
    node = node or gates.node_in(line)
    return node is not None and any(target.host in LOCAL for target in leaves(node))


def _was_ready(container: Container) -> bool:
    """Return True if the unready pod has been ready since the container started."""
    return any(
        text(condition, "type") == "Ready"
        and time_of(condition, "lastTransitionTime") > container.running_since
        for condition in parts(container.pod.manifest, "status", "conditions")
    )
