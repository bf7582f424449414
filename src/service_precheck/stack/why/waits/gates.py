"""Find out what a gate waits for.

The pod's spec shows most targets, and costs no request. The gate's log also shows those that come
from a Secret or a file, and it is the only source for causes such as a refused login.
"""

import re
from collections.abc import Sequence

from service_precheck.core.causes import Cause
from service_precheck.engine.state import ExitStatus
from service_precheck.kubernetes.masking import without_values
from service_precheck.stack.model.containers.gates import gate
from service_precheck.stack.model.needs.mentions import valid_targets
from service_precheck.stack.why.answer.steps import Step, Subject, is_job
from service_precheck.stack.why.answer.troubles import Trouble
from service_precheck.stack.why.answer.words import described
from service_precheck.stack.why.logs import gate_log
from service_precheck.stack.why.logs.gate_log import GateLine
from service_precheck.stack.why.pods.started import StartedContainer
from service_precheck.stack.why.reading.cluster import Cluster
from service_precheck.stack.why.reading.containers import LiveContainer
from service_precheck.targets.groups import Node, leaves
from service_precheck.targets.parsing.variables import REFERENCE
from service_precheck.targets.target import Target

from .dependencies import Dependencies


def waiting(cluster: Cluster, container: LiveContainer) -> list[Step]:
    """Return why a running gate has not opened. The list is empty if it runs its command."""
    dependencies, nodes = Dependencies(cluster, container), nodes_of(cluster, container)
    steps = dependencies.follow_all(nodes)
    targets = [target for node in nodes for target in leaves(node)]
    explained = {step.target for step in steps if isinstance(step.to, Subject)}
    # If each target leads to another workload, the log can add only an obstacle on the gate's side.
    is_clear = explained == set(map(described, targets)) and _shows_all(container)
    if steps and container.must_end and is_clear:
        log = cluster.requests.log(container, spare="obstacles")
    else:
        spare = "targets" if steps and container.must_end else ""
        log = cluster.requests.log(container, spare=spare, like=_likeness(container))
    if lines := gate_log.read(log):
        # A dependency that was ready may be down again. The gate notices this only when it is about
        # to open.
        steps = follow(cluster, container, nodes, lines) or (steps if container.must_end else [])
    elif not steps and container.must_end:
        steps = [step for target in targets for step in dependencies.suspected(target)]
    if steps or not container.must_end:
        return steps
    started, ready = (
        StartedContainer(cluster, container),
        [line for line in lines if not line.cause],
    )
    pending = [node for node in nodes if not any(line.is_about(node.name) for line in ready)]
    if ready and not pending:
        # The status of the pod is a few seconds older than the log.
        return [] if "--" in container.spec.words else [started.opened()]
    return [started.unexplained((), [leaf for node in pending for leaf in leaves(node)])]


def ended(cluster: Cluster, container: LiveContainer) -> list[Step]:
    """Return why a gate has given up. The list is empty if something else has ended it."""
    started = StartedContainer(cluster, container)
    # The kubelet keeps the gate's termination log in the pod's status.
    log = container.end.message or cluster.requests.log(container)
    # The command after `--` may exit with the same status.
    if container.exit_code == ExitStatus.MISTAKE and (mistakes := gate_log.read_mistakes(log)):
        return [started.mistakes(mistakes[:3])]
    lines = gate_log.read(log) or _termination_lines(container, log)
    if not (blocking := [line.name for line in lines if line.cause]):
        return []
    steps = follow(cluster, container, nodes_of(cluster, container), lines)
    if any(step.kind != Trouble.STARTING for step in steps):
        return steps
    advice = "" if container.exit_code == ExitStatus.FAILED else "then remove the gate's time limit"
    return [started.back_off(without_values(blocking[0]), advice)]


def _termination_lines(container: LiveContainer, log: str) -> list[GateLine]:
    lines = gate_log.read_termination_log(log)
    if "--" not in container.spec.words:
        return lines
    # The text may come from the command, whose lines may end with any word in brackets.
    return [line for line in lines if not line.has_unknown_cause]


def later(cluster: Cluster, container: LiveContainer) -> list[Step]:
    """Return what is in the way of a gate that has not started yet."""
    dependencies = Dependencies(cluster, container, "will then wait for {}")
    return dependencies.follow_all(nodes_of(cluster, container))


def nodes_of(cluster: Cluster, container: LiveContainer) -> Sequence[Node]:
    """Return the targets and groups whose addresses the spec of a gate shows."""
    found = gate(container.resolved(cluster.stack), cluster.stack)
    return found.targets + found.partial


def follow(
    cluster: Cluster,
    container: LiveContainer,
    nodes: Sequence[Node],
    lines: list[GateLine],
    words: str = "",
) -> list[Step]:
    """Follow the targets in a gate's spec, and those that only its log shows."""
    dependencies = Dependencies(cluster, container, words, lines)
    steps = dependencies.follow_all(nodes)
    known = [name for node in nodes for name in _names(node)]
    others = {line: node_in(line) for line in lines if not any(map(line.is_about, known))}
    members = [name for node in others.values() if node for name in _names(node)[1:]]
    for line, node in others.items():
        if line.cause and not any(map(line.is_about, members)):
            steps += dependencies.follow(node, line) if node else [dependencies.reported(line)]
    if any(isinstance(step.to, Subject) and is_job(step.to.resource) for step in steps):
        # An unfinished job, such as a migration, explains why a table or a database is missing.
        return [step for step in steps if not _lacks_data(step)]
    return steps


def _lacks_data(step: Step) -> bool:
    """Return True if a server works, but lacks something in it."""
    is_missing = step.reported in (Cause.MISSING_OBJECT, Cause.NO_SUCH_DATABASE)
    return is_missing and step.kind in (Trouble.DEPENDENCY, Trouble.OUTSIDE)


def _shows_all(container: LiveContainer) -> bool:
    """Return True if none of a gate's targets can come from a Secret or a file."""
    spec = container.spec
    if spec.variable_sources:
        return False
    variables = (f"{variable.name}={variable.value}" for variable in spec.env)
    written = " ".join((*spec.words, *variables))
    return not (re.search("--from|PRECHECK_FROM", written) or REFERENCE.search(written))


def _likeness(container: LiveContainer) -> str:
    """Return a text that is the same for gates that have the same targets and permissions."""
    pod = container.pod
    facts = pod.namespace, pod.account, pod.pod.volumes, container.spec
    # The volume with the token has another name in each pod. Only init containers are certain to be
    # still waiting.
    return re.sub(r"kube-api-access-\w+", "", repr(facts)) if container.must_end else ""


def _names(node: Node) -> list[str]:
    """Return the display name of a target or a group, followed by those of all its members."""
    members = () if isinstance(node, Target) else node.members
    return [node.name, *(name for member in members for name in _names(member))]


def node_in(line: GateLine) -> Node | None:
    """Return the target or group that a line is about, or None if the line does not show it."""
    return next(valid_targets([line.target]), None)
