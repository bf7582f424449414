"""Find out why a wait loop goes on, although the routes to its targets have no fault."""

import re
from collections.abc import Iterator
from dataclasses import replace

from service_precheck.core.causes import Cause
from service_precheck.stack.model.containers.commands import commands_run
from service_precheck.stack.model.needs.mentions import addresses_in, targets_at
from service_precheck.stack.model.needs.waits import ContainerWait
from service_precheck.stack.model.objects.workloads import PROBES
from service_precheck.stack.model.routing.route import Route
from service_precheck.stack.why.answer.steps import Step
from service_precheck.stack.why.fetching.cluster import Cluster
from service_precheck.stack.why.fetching.containers import LiveContainer, reachable_since
from service_precheck.stack.why.fetching.destinations import ready_pods_in
from service_precheck.stack.why.logs.quotes import connection_errors, failure, log_excerpt
from service_precheck.stack.why.pods.started import StartedContainer
from service_precheck.targets.target import Target

from .dependencies import Dependencies
from .gates import targets_in
from .logged_hosts import MAX_LINE

_NO_COMMAND = re.compile(r"sh: .*: (?:command )?not found$|: (?:invalid|unrecognized) option")
# One round of a loop rarely prints more lines.
_ROUND = 5


def stuck_loop(cluster: Cluster, container: LiveContainer, log: str) -> list[Step]:
    """Return the likely reasons, or else one step that admits that there is none."""
    started = StartedContainer(cluster, container)
    for line in reversed(log.splitlines()[-_ROUND:]):
        if _NO_COMMAND.search(line[:MAX_LINE]):
            return [started.broken_loop(line)]
    targets = _reached(command_targets(cluster, container), log)
    steps = []
    for target in targets:
        steps += _likely_reasons(cluster, container, target)
    quotes = container.quoted(log_excerpt(log))
    if not steps:
        return [started.unexplained(quotes, targets)]
    return [replace(step, quotes=quotes) for step in steps]


def command_waits(cluster: Cluster, container: LiveContainer) -> list[ContainerWait]:
    """Return the waits of a container, without those of its probes."""
    return [wait for wait in cluster.waits(container) if wait.where not in PROBES]


def command_targets(cluster: Cluster, container: LiveContainer) -> list[Target]:
    """Return the likely targets of a command, also outside its namespace and the cluster."""
    targets = targets_in(wait.node for wait in command_waits(cluster, container))
    if not container.is_looping:
        return targets
    hosts = {target.host for target in targets}
    for target in _qualified_targets(cluster, container):
        if target.host in hosts:
            continue
        if target.port or ".svc" in target.host:
            hosts.add(target.host)
            targets.append(target)
    return targets


def _qualified_targets(cluster: Cluster, container: LiveContainer) -> Iterator[Target]:
    """Yield the targets for the addresses in a command that are more than a bare word."""
    for command in commands_run(container.resolved(cluster.stack)):
        for address in addresses_in(command):
            if "." in address.host or address.host == "localhost":
                yield from targets_at(address)


def _reached(targets: list[Target], log: str) -> list[Target]:
    """Return the targets that a loop has reached: those that its log names, or else all."""
    named = [target for target in targets if target.host and target.host in log]
    if named:
        return named
    return targets


def _likely_reasons(cluster: Cluster, container: LiveContainer, target: Target) -> list[Step]:
    dependencies = Dependencies(cluster, container)
    if steps := dependencies.failed(target, _current_failure(cluster, container, target)):
        return steps
    return dependencies.suspected(target)


def _current_failure(cluster: Cluster, container: LiveContainer, target: Target) -> Cause | None:
    """Return the cause of a loop's last failure to reach a target whose pods were ready."""
    route = cluster.route(container.pod, target.host)
    pods = ready_pods_in(route)
    if not isinstance(route, Route) or not pods:
        return None
    hosts = {target.host, route.service.spec.cluster_ip}
    hosts |= {pod.state.pod_ip for pod in pods}
    targets = command_targets(cluster, container)
    ports = {other.port for other in targets if other.host == target.host}
    # Some clients do not log the port. It matters only if the loop has several at this host.
    port = target.port if len(ports) > 1 else None
    # The recent lines cost another request.
    if _last_failure(cluster.requests.log(container), hosts, port) is None:
        return None
    recent = cluster.requests.log(container, since=reachable_since(pods))
    return _last_failure(recent, hosts, port)


def _last_failure(log: str, hosts: set[str], port: int | None) -> Cause | None:
    """Return the cause of the last failed connection, if it was to one of these hosts."""
    for line in connection_errors(log):
        cause = failure(line, log)
        if cause is None:
            continue
        words = set(re.findall(r"[\w.-]*\w", line[:MAX_LINE]))
        if hosts.isdisjoint(words):
            return None
        if port is not None and str(port) not in words:
            return None
        return cause
    return None
