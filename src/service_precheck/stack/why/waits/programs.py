"""Find out what wait loops, probes and failing applications wait for.

The pod's spec shows the hosts in commands and variables. The log shows the hosts that a program
complains about.
"""

import re
from collections.abc import Iterator
from dataclasses import replace

from service_precheck.net.addresses import is_address
from service_precheck.stack.model.api.containers import Probe
from service_precheck.stack.model.containers.commands import commands_run
from service_precheck.stack.model.names.hosts import Place
from service_precheck.stack.model.needs.mentions import addresses_in, targets_at, valid_targets
from service_precheck.stack.model.objects.workloads import PROBES
from service_precheck.stack.model.routing.route import Route
from service_precheck.stack.model.routing.selectors import selects
from service_precheck.stack.why.answer.steps import Step
from service_precheck.stack.why.logs import gate_log
from service_precheck.stack.why.logs.quotes import complaints, failure, last_words, setbacks
from service_precheck.stack.why.pods.started import StartedContainer
from service_precheck.stack.why.reading.cluster import Cluster
from service_precheck.stack.why.reading.containers import (
    LiveContainer,
    containers_of,
    reachable_since,
)
from service_precheck.stack.why.reading.destinations import place_in, ready_pods_in, service_in
from service_precheck.stack.why.traffic.client_errors import NO_NAME
from service_precheck.targets.groups import Node, leaves
from service_precheck.targets.target import Target

from . import gates
from .dependencies import Dependencies

_LABEL = r"[a-z0-9][a-z0-9-]{0,62}"
# A name or an address in a log, and its port.
_WORD = re.compile(rf"(?<![\w.-])({_LABEL}(?:\.{_LABEL})*)(?![\w-])\.?(?::(\d{{2,5}})\b)?")
# Other ways to write the port after a host: `"db" (10.0.0.1), port 80`, `host='db', port=80`,
# `('db', 80)`.
_PORT = re.compile(r"""(?:["']?(?: \([\d.]+\))?,? port[ =]|', )(?=\d{2,5}\b)""")
# The parts of a line that do not name a host, even if a Service has such a name. The groups may
# name one.
_NO_HOST = re.compile(
    # A URL, a login and a path. Java writes an address after a slash.
    r"""(?:jdbc:)?\b[\w+]+://(?:\S*@)?([^\s/?"']*)[^\s,"']*|[^\s"'=(]+@|(?<![a-z])/(?!\d+\.)[^\s,"']*"""
    r"""|\b(?:(user) ["']?|(?:user|username|dbname|database)=["']?)[\w-]+(?![\w-]|[.:]\w)"""
    r"|\b[\w-]+\.(?:cc?|cpp|cs|go|java|js|php|py|rb|rs|ts):\d+"
    r"|\b(?:(?:remote|such|unknown|to|resolve|translate) host|to (?:the )?server|dial tcp)"
    r"(?![\w-]|[.:]\w)"
)
_URL_HOST = re.compile(r"://(?:\S*@)?([\w.-]*\w)")
# The end of a host, as opposed to that of a scheme, a user, or the first group of an IPv6 address.
_END = r"(?![\w-]|\.\w|:[:/]|:\w*:\w|\S*@)"
# How BusyBox, libpq, MySQL, Node, Go and Java report a name that does not exist.
_UNKNOWN_HOST = re.compile(
    r"""(?:(?:bad address|can't resolve|translate host name|server host) ["']|server can't find """
    r"|(?:getaddrinfo|query\w+) ENOTFOUND |lookup (?=\S+(?: on \S+)?: no such host)"
    r"|UnknownHostException: (?![\w.-]+ [a-z]))"
    rf"(?!(?:\d+|error|failed|null|undefined)(?![\w.-]))({_LABEL}(?:\.{_LABEL})*){_END}"
)
# What a script prints about its host, before and after the variable gets its value.
_AWAITED_VARIABLE = re.compile(r"[Ww]aiting for \$\{\w*HOST\}")
_AWAITED = re.compile(rf"^[Ww]aiting for ({_LABEL}){_END}")
_NO_COMMAND = re.compile(r"sh: .*: (?:command )?not found$|: (?:invalid|unrecognized) option")


def waiting(cluster: Cluster, container: LiveContainer) -> list[Step]:
    """Return why a gate, an init container or a loop still waits, if it seems to."""
    if container.is_gate:
        return gates.waiting(cluster, container)
    found = in_command(cluster, container)
    if found or not (container.must_end or container.is_looping):
        return found
    log = cluster.requests.log(container)
    if lines := gate_log.read(log):
        # This is a gate in an image with another name.
        return gates.follow(cluster, container, (), lines)
    found = in_log(cluster, container, log)
    if found or not container.must_end or not (container.is_looping or complaints(log)):
        return found
    started, dependencies = StartedContainer(cluster, container), Dependencies(cluster, container)
    if broken := [line for line in log.splitlines()[-5:] if _NO_COMMAND.search(line[:500])]:
        return [started.broken_loop(broken[-1])]
    targets = _targets(cluster, container)
    # If the log names some of the hosts, these are the ones that the loop has reached.
    targets = [target for target in targets if target.host and target.host in log] or targets
    quotes = container.quoted(last_words(log))
    for target in targets:
        cause = _last_failure(cluster, container, target)
        found += dependencies.failed(target, cause) or dependencies.suspected(target)
    found = [replace(step, quotes=quotes) for step in found]
    return found or [started.unexplained(quotes, targets)]


def _last_failure(cluster: Cluster, container: LiveContainer, target: Target) -> str:
    """Return the cause of a loop's last failure to reach a target whose pods were ready, or ""."""
    route = cluster.route(container.pod, target.host)
    pods = ready_pods_in(route)
    if not isinstance(route, Route) or not pods:
        return ""
    hosts = {target.host, route.service.spec.cluster_ip}
    hosts |= {pod.state.pod_ip for pod in pods}
    # Some clients do not log the port.
    ports = {other.port for other in _targets(cluster, container) if other.host == target.host}

    def cause_in(since: float) -> str:
        log = cluster.requests.log(container, since=since)
        last = next((line for line in complaints(log) if failure(line, log)), "")
        words = set(re.findall(r"[\w.-]*\w", last[:500]))
        is_meant = hosts & words and (len(ports) == 1 or str(target.port) in words)
        return failure(last, log) if is_meant else ""

    return cause_in(0) and cause_in(reachable_since(pods))


def in_command(cluster: Cluster, container: LiveContainer) -> list[Step]:
    """Return the blockers of the targets in a container's command and variables."""
    waits = (wait for wait in cluster.waits(container) if wait.where not in PROBES)
    is_sure = container.is_looping or any(wait.is_sure for wait in waits)
    words = "" if is_sure else f"probably waits for {{}} (container {container.name})"
    steps = Dependencies(cluster, container, words).follow_all(_targets(cluster, container))
    if not steps or is_sure:
        return steps
    # The container only names these hosts. If its log shows that it is busy with other things, it
    # does not wait.
    log = cluster.requests.log(container)
    return [] if log.strip() and not complaints(log) else steps


def _probed(cluster: Cluster, container: LiveContainer) -> list[Node]:
    """Return the targets of the probe that a container must pass next."""
    where = f"{container.probe} probe"
    return [wait.node for wait in cluster.waits(container) if wait.where == where]


def in_probe(cluster: Cluster, container: LiveContainer) -> list[Step]:
    """Return the blockers of the hosts that a startup probe or readiness probe needs."""
    words = f"is not ready, because its {container.probe} probe needs {{}}"
    return Dependencies(cluster, container, words).follow_all(_probed(cluster, container))


def in_probe_output(cluster: Cluster, container: LiveContainer) -> list[Step]:
    """Return why a probe cannot connect to a ready Service, if the cluster shows it.

    The spec alone proves nothing, because a container may listen on ports that it does not declare.
    """
    ports = {target.port for node in _probed(cluster, container) for target in leaves(node)}
    events = cluster.events(container.pod) if ports else []
    own = (event for event in events if event.container == container.name)
    start = f"{container.probe.title()} probe failed"
    event = next((event for event in own if event.message.startswith(start)), None)
    if event is None or event.time < container.running_since:
        return []
    words = f"is not ready, because its {container.probe} probe cannot reach {{}}"
    dependencies = Dependencies(cluster, container, words)
    return [
        replace(step, quotes=container.quoted([line]))
        for target, line in _complaints(cluster, container, event.message)
        if target.port in ports and event.time > _reachable_since(cluster, container, target)
        for step in dependencies.failed(target, failure(line, event.message))
    ]


def in_log(cluster: Cluster, container: LiveContainer, log: str, state: str = "") -> list[Step]:
    """Return what is in the way of the Services that a log complains about.

    `state` describes the container.
    """
    words = state and f"{state}, because it cannot reach {{}}"
    dependencies, steps = Dependencies(cluster, container, words), []
    for target, line in _complaints(cluster, container, log):
        # The last error may be another one, so the reader must see it, too.
        lines = dict.fromkeys((line, *last_words(log)[-1:]))
        quotes = (*container.quoted(lines), *_weak_gate(cluster, container, target))
        found = dependencies.follow(target)
        # A loop has no `state`. Its command shows more about its targets than its log does.
        if not found and state:
            found = dependencies.failed(target, failure(line, log))
            found = found if found and _is_current(cluster, container, target) else []
        steps += [replace(step, quotes=quotes) for step in found]
    return steps


def _is_current(cluster: Cluster, container: LiveContainer, target: Target) -> bool:
    """Return True unless all complaints about a target came before its pods were ready."""
    since = _reachable_since(cluster, container, target)
    has_ended = container.is_crashing(cluster.now)
    if since < (container.end.started_at if has_ended else container.running_since):
        return True
    if has_ended and container.ended < since:
        return False
    previous = has_ended and bool(container.running_since)
    log = cluster.requests.log(container, previous=previous, since=since)
    return any(named.host == target.host for named, _ in _complaints(cluster, container, log))


def _reachable_since(cluster: Cluster, container: LiveContainer, target: Target) -> float:
    return reachable_since(cluster.ready_at(container.pod, target.host))


def recovered(cluster: Cluster, container: LiveContainer, log: str) -> str:
    """Return a host from the log of a crash that has recovered since, or ""."""
    for target, line in _complaints(cluster, container, log):
        pods = cluster.ready_at(container.pod, target.host)
        ready = min((pod.ready_since for pod in pods), default=0)
        since = reachable_since(pods) if failure(line, log) else ready
        if pods and since > container.ended - 2:
            return target.host
    return ""


def just_ready(cluster: Cluster, container: LiveContainer, log: str) -> list[Step]:
    """Return a step if a host became ready so recently that the probe may not have passed yet."""
    spec = container.probe_spec(container.probe) or Probe()
    period = spec.period_seconds + spec.timeout_seconds
    last_probe = cluster.now - period * spec.success_threshold
    targets = [target for node in _probed(cluster, container) for target in leaves(node)]
    targets += [target for target, _ in _complaints(cluster, container, log)]
    for target in targets:
        if _reachable_since(cluster, container, target) > last_probe:
            words = "has not passed its probe since {} became ready"
            return [Dependencies(cluster, container, words).recovered(target)]
    return []


def _targets(cluster: Cluster, container: LiveContainer) -> list[Target]:
    """Return the likely targets of a command, also outside its namespace and the cluster."""
    waits = (wait for wait in cluster.waits(container) if wait.where not in PROBES)
    targets = [target for wait in waits for target in leaves(wait.node)]
    if not container.is_looping:
        return targets
    commands = commands_run(container.resolved(cluster.stack))
    for address in (address for step in commands for address in addresses_in(step)):
        if "." in address.host or address.host == "localhost":
            for target in targets_at(address):
                is_new = all(known.host != target.host for known in targets)
                if is_new and (target.port or ".svc" in target.host):
                    targets.append(target)
    return targets


def _complaints(
    cluster: Cluster, container: LiveContainer, log: str
) -> Iterator[tuple[Target, str]]:
    """Yield each other Service or peer that a log complains about, with the last line."""
    pod, seen, clear = container.pod, set(), complaints(log)
    for line in dict.fromkeys((*clear, *setbacks(log))):
        unknown = _UNKNOWN_HOST.findall(line[:500])
        if container.must_end and _AWAITED_VARIABLE.search(container.messages):
            # A word that the script itself contains may be prose.
            unknown += (word for word in _AWAITED.findall(line) if word not in container.messages)
        for host, port in _WORD.findall(_NO_HOST.sub(r" \1\2 ", _PORT.sub(":", line[:500]))):
            # Each other namespace costs a request, so a name with a dot must look like a host.
            is_host = port or ".svc" in host or "." not in host or host[-1].isdecimal()
            if not is_host and host not in unknown:
                continue
            destination = cluster.route(pod, host)
            service = service_in(destination) or cluster.hidden_by_alias(pod, host)
            place = place_in(destination) or (service and Place(service.name, service.namespace))
            if not place or place in seen:
                continue
            pods = ready_pods_in(destination)
            is_down = service and not any(cluster.is_ready(server) for server in pods)
            # A line in other words counts only if it has the address of a Service that is down.
            is_addressed = port or host in _URL_HOST.findall(line[:500])
            if line not in clear and not (is_addressed and is_down):
                continue
            is_peer = place.pod and host in unknown and container.must_end and container.is_looping
            if not is_peer and (selects(service, pod) if service else host not in unknown):
                continue
            seen.add(place)
            if is_address(host) and not port:
                # An address without a port is not a target, but the name of its Service is.
                host = place.service if place.namespace == pod.namespace else place.host
            ports = service.ports if service and not service.is_headless else ()
            if not port and len(ports) == 1 and failure(line, log) not in ("", *NO_NAME):
                # Some clients do not log the port.
                port = ports[0]
            for node in valid_targets([f"{host}:{port}" if port else host]):
                yield from ((target, line) for target in leaves(node))


def _weak_gate(cluster: Cluster, container: LiveContainer, target: Target) -> list[str]:
    """Return a remark if the pod's gate has waited only for the name of a target."""
    own_gates = (other for other in containers_of(container.pod) if other.is_gate)
    nodes = (node for gate in own_gates for node in gates.nodes_of(cluster, gate))
    is_weak = any(isinstance(node, Target) and node.where() == target.host for node in nodes)
    remark = f"its gate checks only the name {target.host}, which resolves even if no pod is ready"
    return [f"({remark})"] if is_weak else []
