"""Find out what wait loops, probes and failing applications wait for.

The pod's spec shows the hosts in commands and variables. The log shows the hosts that a program
complains about.
"""

from dataclasses import replace

from service_precheck.core.causes import Cause
from service_precheck.stack.model.api.containers import Probe
from service_precheck.stack.model.containers import gate_log
from service_precheck.stack.model.objects.events import Event
from service_precheck.stack.model.objects.pods import Pod
from service_precheck.stack.model.objects.workloads import Where
from service_precheck.stack.why.answer.steps import Step
from service_precheck.stack.why.clients.waiter import EXIT_SECONDS
from service_precheck.stack.why.fetching.cluster import Cluster
from service_precheck.stack.why.fetching.containers import (
    LiveContainer,
    ProbeKind,
    containers_of,
    reachable_since,
)
from service_precheck.stack.why.logs.quotes import connection_errors, last_message, readable
from service_precheck.targets.groups import Node
from service_precheck.targets.target import Target

from . import gates
from .dependencies import Dependencies
from .logged_hosts import LoggedFailure, failures_in
from .loops import command_targets, command_waits, stuck_loop

# A ready client may have connected since an older failure, without a line in its log.
RECENT_SECONDS = 60


def waiting(cluster: Cluster, container: LiveContainer) -> list[Step]:
    """Return why a gate, an init container or a loop still waits, if it seems to."""
    if container.is_gate:
        return gates.waiting(cluster, container)
    if steps := in_command(cluster, container):
        return steps
    if not container.must_end and not container.is_looping:
        return []
    log = cluster.requests.log(container)
    if lines := gate_log.read(log):
        # This is a gate in an image with another name.
        return gates.follow(cluster, container, (), lines)
    if steps := in_log(cluster, container, log):
        return steps
    if not container.must_end:
        return []
    if container.is_looping or connection_errors(log):
        return stuck_loop(cluster, container, log)
    return []


def in_command(cluster: Cluster, container: LiveContainer) -> list[Step]:
    """Return the blockers of the targets in a container's command and variables."""
    targets = command_targets(cluster, container)
    if container.is_looping or any(wait.is_sure for wait in command_waits(cluster, container)):
        return Dependencies(cluster, container).follow_all(targets)
    words = f"probably waits for {{}} (container {container.name})"
    steps = Dependencies(cluster, container, words).follow_all(targets)
    log = cluster.requests.log(container) if steps else ""
    if log.strip() and not connection_errors(log):
        # The program does other things than wait.
        return []
    return list(map(Step.as_guess, steps))


def in_probe(cluster: Cluster, container: LiveContainer) -> list[Step]:
    """Return the blockers of the hosts that a startup probe or readiness probe needs."""
    words = f"is not ready, because its {container.probe} probe needs {{}}"
    return Dependencies(cluster, container, words).follow_all(_probed(cluster, container))


def _probed(cluster: Cluster, container: LiveContainer) -> list[Node]:
    """Return the targets of the probe that a container must pass next."""
    where = Where.READINESS_PROBE
    if container.probe is ProbeKind.STARTUP:
        where = Where.STARTUP_PROBE
    return [wait.node for wait in cluster.waits(container) if wait.where is where]


def in_probe_output(cluster: Cluster, container: LiveContainer) -> list[Step]:
    """Return why a probe cannot connect to a ready Service, if the cluster shows it.

    The spec alone proves nothing, because a container may listen on ports that it does not declare.
    """
    ports = {target.port for target in gates.targets_in(_probed(cluster, container))}
    if not ports:
        return []
    event = _last_probe_failure(cluster, container)
    if event is None or event.time < container.running_since:
        return []
    words = f"is not ready, because its {container.probe} probe cannot reach {{}}"
    dependencies = Dependencies(cluster, container, words)
    steps = []
    for failure in failures_in(cluster, container, event.message):
        target = failure.target
        if target.port in ports and event.time > _reachable_since(cluster, container, target):
            found = dependencies.failed(target, failure.cause)
            steps += _with_quotes(found, container.quoted([failure.line]))
    return steps


def _last_probe_failure(cluster: Cluster, container: LiveContainer) -> Event | None:
    start = f"{container.probe.title()} probe failed"
    for event in cluster.events(container.pod):
        if event.container == container.name and event.message.startswith(start):
            return event
    return None


def in_log(
    cluster: Cluster, container: LiveContainer, log: str, state: str | None = None
) -> list[Step]:
    """Return what is in the way of the Services that a log complains about.

    `state` describes an application's container, such as "is not ready". A loop has none.
    """
    words = None
    if state:
        words = f"{state}, because it cannot reach {{}}"
    dependencies = Dependencies(cluster, container, words)
    steps = []
    for failure in failures_in(cluster, container, log):
        target = failure.target
        found = dependencies.follow(target)
        # The command of a loop shows more about its targets than its log does.
        if state and not found:
            found = dependencies.failed(target, failure.cause)
            if found and not _is_current(cluster, container, failure):
                continue
        if found and state and _is_history(cluster, container, failure, log):
            continue
        steps += _with_quotes(found, _quotes(cluster, container, failure, log))
    if container.is_crashing(cluster.now) or (container.is_looping and not state):
        return steps
    # A program that is only slow may complain about a host that it can do without.
    return list(map(Step.as_guess, steps))


def _with_quotes(steps: list[Step], quotes: tuple[str, ...]) -> list[Step]:
    return [replace(step, quotes=quotes) for step in steps]


def _quotes(
    cluster: Cluster, container: LiveContainer, failure: LoggedFailure, log: str
) -> tuple[str, ...]:
    # The last error may be another one, so the reader must see it, too.
    lines = dict.fromkeys((readable(failure.line), last_message(log)))
    quotes = container.quoted(lines)
    host = failure.target.host
    if not _gate_checks_only_name(cluster, container.pod, host):
        return quotes
    remark = f"(its gate checks only the name {host}, which resolves even if no pod is ready)"
    return (*quotes, remark)


def _gate_checks_only_name(cluster: Cluster, pod: Pod, host: str) -> bool:
    for container in containers_of(pod):
        if not container.is_gate:
            continue
        for node in gates.nodes_of(cluster, container):
            if isinstance(node, Target) and node.where() == host:
                return True
    return False


def _is_current(cluster: Cluster, container: LiveContainer, failure: LoggedFailure) -> bool:
    """Return True unless all failures to reach a target came before its pods were ready."""
    since = _reachable_since(cluster, container, failure.target)
    if container.is_crashing(cluster.now):
        if since < container.end.started_at:
            return True
        if since > container.ended:
            return False
        log = cluster.requests.log(container, previous=bool(container.running_since), since=since)
    else:
        if since < container.running_since:
            return True
        log = cluster.requests.log(container, since=since)
    return _repeats(cluster, container, failure, log)


def _is_history(
    cluster: Cluster, container: LiveContainer, failure: LoggedFailure, log: str
) -> bool:
    """Return True if a ready container has got past a failure."""
    if not container.is_ready or container.is_crashing(cluster.now):
        return False
    # Except for a refusal, the cluster shows whether the cause of a last line is still there.
    if readable(failure.line) == last_message(log) and failure.cause is not Cause.REFUSED:
        return False
    recent = cluster.requests.log(container, since=cluster.now - RECENT_SECONDS)
    return not _repeats(cluster, container, failure, recent)


def _repeats(cluster: Cluster, container: LiveContainer, failure: LoggedFailure, log: str) -> bool:
    others = failures_in(cluster, container, log)
    return any(other.target.host == failure.target.host for other in others)


def _reachable_since(cluster: Cluster, container: LiveContainer, target: Target) -> float:
    return reachable_since(cluster.ready_at(container.pod, target.host))


def recovered(cluster: Cluster, container: LiveContainer, log: str) -> str | None:
    """Return a host from the log of a crash that has recovered since, or None."""
    for failure in failures_in(cluster, container, log):
        pods = cluster.ready_at(container.pod, failure.target.host)
        if not pods:
            continue
        since = min(pod.ready_since for pod in pods)
        if failure.cause:
            since = reachable_since(pods)
        if since > container.ended - EXIT_SECONDS:
            return failure.target.host
    return None


def just_ready(cluster: Cluster, container: LiveContainer, log: str) -> list[Step]:
    """Return a step if a host became ready so recently that the probe may not have passed yet."""
    probe = container.probe_spec(container.probe) or Probe()
    period = probe.period_seconds + probe.timeout_seconds
    last_probe = cluster.now - period * probe.success_threshold
    targets = gates.targets_in(_probed(cluster, container))
    targets += [failure.target for failure in failures_in(cluster, container, log)]
    for target in targets:
        if _reachable_since(cluster, container, target) > last_probe:
            words = "has not passed its probe since {} became ready"
            return [Dependencies(cluster, container, words).recovered(target)]
    return []
