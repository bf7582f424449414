"""Find out what a gate waits for.

The pod's spec shows most targets, and costs no request. The gate's log also shows those that come
from a Secret or a file, and it is the only source for causes such as a refused login.
"""

import re
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from itertools import chain

from service_precheck.arguments import WAIT_FOR
from service_precheck.auto.planning import one_minute
from service_precheck.auto.planning.ports import with_protocols
from service_precheck.core.causes import LOOKUP_CAUSES, Cause
from service_precheck.engine.state import ExitStatus
from service_precheck.kubernetes.masking import without_values
from service_precheck.stack.model.containers import gate_log
from service_precheck.stack.model.containers.discovered import (
    at_offered_port,
    guessed_targets,
    is_inferred,
)
from service_precheck.stack.model.containers.gate_log import GateLine
from service_precheck.stack.model.containers.gates import GateCall, gate
from service_precheck.stack.model.needs.mentions import valid_targets
from service_precheck.stack.model.needs.skips import is_skipped
from service_precheck.stack.why.answer.cause_kinds import CauseKind
from service_precheck.stack.why.answer.steps import Step, Subject, is_job
from service_precheck.stack.why.answer.words import described
from service_precheck.stack.why.clients.waiter import LiveWaiter
from service_precheck.stack.why.fetching.cluster import Cluster
from service_precheck.stack.why.fetching.containers import LiveContainer
from service_precheck.stack.why.pods.started import StartedContainer
from service_precheck.targets.auto import REQUIRED
from service_precheck.targets.common_options import TIMEOUT
from service_precheck.targets.groups import Group, Node, leaves
from service_precheck.targets.syntax.template import REFERENCE
from service_precheck.targets.target import Target

from .dependencies import Dependencies
from .migrations import to_migration

_MAX_ERRORS = 3


def waiting(cluster: Cluster, container: LiveContainer) -> list[Step]:
    """Return why a running gate has not opened. The list is empty if it runs its command."""
    nodes = nodes_of(cluster, container)
    if container.must_end:
        return _waiting_in_init(cluster, container, nodes)
    from_spec = Dependencies(cluster, container).follow_all(nodes)
    if lines := gate_log.read(cluster.requests.log(container)):
        return follow(cluster, container, nodes, lines)
    return from_spec


def _waiting_in_init(
    cluster: Cluster, container: LiveContainer, nodes: Sequence[Node]
) -> list[Step]:
    dependencies = Dependencies(cluster, container)
    from_spec = dependencies.follow_all(nodes)
    lines = gate_log.read(_init_log(cluster, container, nodes, from_spec))
    steps = []
    if lines:
        steps = follow(cluster, container, nodes, lines)
    elif not from_spec:
        steps = dependencies.follow_all(_guessed(cluster, container, nodes))
        for target in targets_in(nodes):
            steps += dependencies.suspected(target)
    if steps:
        return steps
    # A dependency that was ready may be down again. The gate notices this only when it is about to
    # open.
    if from_spec:
        return from_spec
    return _without_blockers(cluster, container, nodes, lines)


def _init_log(
    cluster: Cluster, container: LiveContainer, nodes: Sequence[Node], from_spec: list[Step]
) -> str:
    """Request the log of an init container. The more its spec explains, the less it matters."""
    if not from_spec:
        return cluster.requests.log(container, like=_likeness(container))
    explained = {step.target for step in from_spec if isinstance(step.to, Subject)}
    is_complete = _shows_all_targets(container) and not _call(cluster, container).auto
    if is_complete and explained == set(map(described, targets_in(nodes))):
        # The log can add only an obstacle on the gate's side.
        return cluster.requests.log(container, spare="obstacles")
    return cluster.requests.log(container, spare="targets", like=_likeness(container))


def _shows_all_targets(container: LiveContainer) -> bool:
    """Return True if none of a gate's targets can come from a Secret or a file."""
    spec = container.spec
    if spec.variable_sources:
        return False
    variables = (f"{variable.name}={variable.value}" for variable in spec.env)
    written = " ".join((*spec.words, *variables))
    if re.search("--from|PRECHECK_FROM", written):
        return False
    return not REFERENCE.search(written)


def _likeness(container: LiveContainer) -> str:
    """Return a text that is the same for gates that have the same targets and permissions."""
    pod = container.pod
    targets = pod.annotations.get(WAIT_FOR)
    facts = pod.namespace, pod.account, pod.pod.volumes, container.spec, targets
    # The volume with the token has another name in each pod.
    return re.sub(r"kube-api-access-\w+", "", repr(facts))


def _without_blockers(
    cluster: Cluster, container: LiveContainer, nodes: Sequence[Node], lines: list[GateLine]
) -> list[Step]:
    """Return the step for a gate that still runs, although nothing seems to be in its way."""
    started = StartedContainer(cluster, container)
    passed = [line for line in lines if line.cause is None]
    pending = _named_as_in(lines, nodes) if lines else list(nodes)
    for line in passed:
        pending = [node for node in pending if not line.is_about(node.name)]
    if pending or not passed:
        return [started.unexplained((), targets_in(pending))]
    if _has_command(container):
        return []
    # The status of the pod is a few seconds older than the log.
    skipped = [line for line in lines if line.is_skipped]
    return [started.opened([without_values(line.name) for line in skipped])]


def _has_command(container: LiveContainer) -> bool:
    return "--" in container.spec.words


def ended(cluster: Cluster, container: LiveContainer) -> list[Step]:
    """Return why a gate has given up. The list is empty if something else has ended it."""
    started = StartedContainer(cluster, container)
    # The kubelet keeps the gate's termination log in the pod's status.
    log = container.end.message
    if not log:
        log = cluster.requests.log(container)
    errors = gate_log.read_errors(log)
    # The command after `--` may exit with the same status.
    if container.exit_code == ExitStatus.INVALID_INPUT and errors:
        call = _call(cluster, container)
        may_be_in_settings = call.auto is not None and not call.errors
        return [started.errors(errors[:_MAX_ERRORS], may_be_in_settings=may_be_in_settings)]
    lines = _last_lines(container, log)
    blocking = [line.name for line in lines if line.cause]
    if not blocking:
        return []
    steps = follow(cluster, container, nodes_of(cluster, container), lines)
    if any(step.kind is not CauseKind.STARTING for step in steps):
        return steps
    has_timed_out = container.exit_code not in (ExitStatus.FAILED, ExitStatus.RESTART)
    advice = "to avoid this, raise or remove the gate's timeout" if has_timed_out else ""
    return [started.back_off(without_values(blocking[0]), advice)]


def _last_lines(container: LiveContainer, log: str) -> list[GateLine]:
    """Return the lines of a gate's log, or of its termination log."""
    if lines := gate_log.read(log):
        return lines
    lines = gate_log.read_termination_log(log)
    if not _has_command(container):
        return lines
    # The text may come from the command, whose lines may end with any word in brackets.
    return [line for line in lines if not line.has_unknown_cause]


def later(cluster: Cluster, container: LiveContainer) -> list[Step]:
    """Return what is in the way of a gate that has not started yet."""
    dependencies = Dependencies(cluster, container, "will then wait for {}")
    nodes = nodes_of(cluster, container)
    return dependencies.follow_all((*nodes, *_guessed(cluster, container, nodes)))


def follow(
    cluster: Cluster,
    container: LiveContainer,
    nodes: Sequence[Node],
    lines: list[GateLine],
    words: str | None = None,
) -> list[Step]:
    """Follow the targets in a gate's spec, and those that only its log shows."""
    dependencies = Dependencies(cluster, container, words, lines)
    named = _named_as_in(lines, nodes)
    steps = dependencies.follow_all(named)
    call = _call(cluster, container)
    has_other_names = len(named) < len(nodes)
    guessed = _guessed(cluster, container, written=())
    has_other_server = any(not (line.cause or line.is_skipped) for line in lines)
    for line in _only_in_log(lines, named):
        node = node_in(line)
        if node and (call.auto or has_other_names or line.host):
            node = at_offered_port(node, container.pod.namespace, cluster.stack)
        found = dependencies.follow(node, line) if node else dependencies.reported(line)
        is_limited = _starts_without_guesses(call) or (
            is_dispensable(line, call, guessed, has_other_server=has_other_server)
        )
        if is_limited and not has_other_names:
            found = [replace(step, is_limited=True) for step in found]
        steps += found
    waiter = LiveWaiter(cluster, container)
    steps = [to_migration(waiter, step) for step in steps]
    if any(map(_leads_to_job, steps)):
        # An unfinished job, such as a migration, explains why a table or a database is missing.
        return [step for step in steps if not _lacks_data(step)]
    return steps


def _named_as_in(lines: list[GateLine], nodes: Sequence[Node]) -> list[Node]:
    """Leave out each `env(NAME)` that has another name in the log, such as one with a user."""
    return [
        node
        for node in nodes
        if not is_inferred(node) or any(line.is_about(node.name) for line in lines)
    ]


def _only_in_log(lines: list[GateLine], nodes: Sequence[Node]) -> list[GateLine]:
    """Return the lines about other targets and groups, without those about their members."""
    others = _not_about(nodes, lines)
    members: list[Node] = []
    for node in map(node_in, others):
        if isinstance(node, Group):
            members += node.members
    return _not_about(members, others)


def _not_about(nodes: Iterable[Node], lines: list[GateLine]) -> list[GateLine]:
    names = list(_names(nodes))
    return [line for line in lines if not any(map(line.is_about, names))]


def _names(nodes: Iterable[Node]) -> Iterator[str]:
    """Yield the display names of targets and groups, and those of all their members."""
    for node in nodes:
        yield node.name
        if isinstance(node, Group):
            yield from _names(node.members)


def _leads_to_job(step: Step) -> bool:
    return isinstance(step.to, Subject) and is_job(step.to.resource)


def _lacks_data(step: Step) -> bool:
    """Return True if a server works, but lacks something in it."""
    is_missing = step.reported in (Cause.MISSING_OBJECT, Cause.NO_SUCH_DATABASE)
    return is_missing and step.kind in (CauseKind.DEPENDENCY, CauseKind.OUTSIDE)


def nodes_of(cluster: Cluster, container: LiveContainer) -> Sequence[Node]:
    """Return the targets and groups whose addresses the spec of a gate shows."""
    found = _call(cluster, container)
    return found.targets + found.partial


def _guessed(cluster: Cluster, container: LiveContainer, written: Sequence[Node]) -> list[Node]:
    """Return the targets of `auto` that the spec shows. The log is better, if there is one."""
    call = _call(cluster, container)
    if call.auto is None:
        return []
    resolved = container.resolved(cluster.stack)
    return guessed_targets(call.auto, written, resolved, env_files=call.env_files)


def _starts_without_guesses(call: GateCall) -> bool:
    """Return True if only `auto` can add targets to the log, and stops waiting for them."""
    if call.auto is None or call.auto[REQUIRED] or call.unknown:
        return False
    return call.auto.is_set(TIMEOUT)


def is_dispensable(
    line: GateLine, call: GateCall, guessed: Sequence[Node], *, has_other_server: bool
) -> bool:
    """Return True if a line is about a server that the one-minute rule of `auto` skips."""
    node = node_in(line)
    if call.auto is None or call.auto[REQUIRED] or node is None or line.cause is None:
        return False
    logged = next(leaves(with_protocols(node)))
    # If a Secret hides the setting, only the line shows the kind of the server.
    unseen = logged.replace(waivers=one_minute.of_guess(logged))
    target = next((guess for guess in targets_in(guessed) if guess.host == logged.host), unseen)
    has_host = line.cause not in LOOKUP_CAUSES
    return is_skipped(target, has_host=has_host, has_other_server=has_other_server)


def _call(cluster: Cluster, container: LiveContainer) -> GateCall:
    return gate(container.resolved(cluster.stack))


def node_in(line: GateLine) -> Node | None:
    """Return the target or group that a line is about, or None if the line does not show it."""
    return next(valid_targets([line.target]), None)


def targets_in(nodes: Iterable[Node]) -> list[Target]:
    """Return the targets among some nodes, and those in their groups."""
    return list(chain.from_iterable(map(leaves, nodes)))
