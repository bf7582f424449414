"""Find out what wait loops, probes and failing applications wait for.

The pod's spec shows the hosts in commands and variables. The log shows the hosts that a program
complains about.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import replace

from service_precheck.core.causes import Cause
from service_precheck.kubernetes.objects import number, part
from service_precheck.net.addresses import is_address
from service_precheck.stack.model.containers import commands_run
from service_precheck.stack.model.mentions import addresses_in, targets_at, valid_targets
from service_precheck.stack.model.names import Place
from service_precheck.stack.model.waits import PROBES, Where
from service_precheck.targets.groups import leaves
from service_precheck.targets.target import Target

from . import gate_log, gates
from .answer import Step
from .cluster import Cluster
from .dependencies import Dependencies, is_diagnosis
from .lookups import NO_NAME
from .pods import Container, Pod, reachable_since, time_of
from .quotes import complaints, errors_in, failure, last_words, setbacks
from .started_pods import StartedPod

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
    r"|\b(?:(?:remote|such|unknown|to|resolve|translate) host|to (?:the )?server|dial "
    r"tcp)(?![\w-]|[.:]\w)"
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
# How the kubelet's event about each probe starts.
_FAILED = {
    Where.READINESS_PROBE: "Readiness probe failed",
    Where.STARTUP_PROBE: "Startup probe failed",
}
_NO_COMMAND = re.compile(r"sh: .*: (?:command )?not found$|: (?:invalid|unrecognized) option")


def waiting(cluster: Cluster, container: Container) -> list[Step]:
    """Return why a gate, an init container or a loop still waits.

    The list is empty if it does not seem to.
    """
    if container.is_gate:
        return gates.waiting(cluster, container)
    if (found := in_command(cluster, container)) or not (
        container.must_end or container.is_looping
    ):
        return found
    dependencies, log = Dependencies(cluster, container), cluster.requests.log(container)
    if lines := gate_log.read(log):
        # This is a gate in an image with another name.
        return dependencies.steps(gates.follow(cluster, container, (), lines))
    if found := in_log(cluster, container, log):
        return found
    if not container.must_end or not (container.is_looping or complaints(log)):
        return []
    started_pod = StartedPod(cluster, container.pod)
    if broken := [line for line in log.splitlines()[-5:] if _NO_COMMAND.search(line[:500])]:
        return [started_pod.broken_loop(container, broken[-1])]
    targets = _targets(cluster, container)
    # If the log names some of the hosts, these are the ones that the loop has reached.
    targets = [target for target in targets if target.host and target.host in log] or targets
    quotes = container.quoted(last_words(log))
    leads = []
    for target in targets:
        is_unresolved = _is_unresolved(cluster, container, target)
        failed = dependencies.failed(target, Cause.NAME_NOT_FOUND) if is_unresolved else []
        leads += failed or dependencies.suspected(target)
    # If the cluster shows the cause, only errors add to it. A line such as "waiting" does not.
    errors = container.quoted(
        line for line in last_words(log) if errors_in([line]) or failure(line, log)
    )
    leads = [replace(lead, quotes=errors if is_diagnosis(lead.to) else quotes) for lead in leads]
    return dependencies.steps(leads) or [started_pod.unexplained(container, quotes, targets)]


def _is_unresolved(cluster: Cluster, container: Container, target: Target) -> bool:
    """Return True if a loop last failed to look up a target whose pods were ready."""

    def shows_it(log: str) -> bool:
        last = next((line for line in complaints(log) if failure(line, log)), "")
        words = re.findall(r"[\w.-]*\w", last[:500])
        return target.host in words and failure(last, log) == Cause.NAME_NOT_FOUND

    log, pods = cluster.requests.log, _ready_pods(cluster, container, target)
    if not pods or not shows_it(log(container)):
        return False
    return shows_it(log(container, since=reachable_since(pods)))


def in_command(cluster: Cluster, container: Container) -> list[Step]:
    """Return the blockers of the targets in a container's command and variables."""
    dependencies = Dependencies(cluster, container)
    leads = dependencies.follow_all(_targets(cluster, container))
    waits = (wait for wait in cluster.waits(container) if wait.where not in PROBES)
    if not leads or container.is_looping or any(wait.is_sure for wait in waits):
        return dependencies.steps(leads)
    # The container only names these hosts. If its log shows that it is busy with other things, it
    # does not wait.
    log = cluster.requests.log(container)
    if log.strip() and not complaints(log):
        return []
    return dependencies.steps(leads, f"probably waits for {{}} (container {container.name})")


def in_probe(cluster: Cluster, container: Container) -> list[Step]:
    """Return the blockers of the hosts that a startup probe or readiness probe needs."""
    probe = Where.READINESS_PROBE if container.status.get("started") else Where.STARTUP_PROBE
    dependencies = Dependencies(cluster, container)
    leads = dependencies.follow_all(
        [wait.node for wait in cluster.waits(container) if wait.where == probe]
    )
    return dependencies.steps(leads, f"is not ready, because its {probe} needs {{}}")


def in_probe_output(cluster: Cluster, container: Container) -> list[Step]:
    """Return why a probe cannot connect to a ready Service, if the cluster shows it.

    The spec alone proves nothing, because a container may listen on ports that it does not declare.
    """
    probe = Where.READINESS_PROBE if container.status.get("started") else Where.STARTUP_PROBE
    waits = (wait for wait in cluster.waits(container) if wait.where == probe)
    targets = [target for wait in waits for target in leaves(wait.node)]
    events = cluster.events(container.pod) if targets else []
    own = (event for event in events if event.container == container.name)
    event = next((event for event in own if event.message.startswith(_FAILED[probe])), None)
    if event is None or event.time < container.running_since:
        return []
    dependencies, namespace, leads = Dependencies(cluster, container), container.pod.namespace, []
    for named, line in _complaints(cluster, container, event.message):
        place, cause = cluster.place(named.host, namespace), failure(line, event.message)
        meant = {
            target.port: target
            for target in targets
            if cluster.place(target.host, namespace) == place
            and (not named.port or named.port == target.port)
        }
        # Some clients do not print the port. Then the probe must use only one port of this Service.
        if not cause or len(meant) != 1:
            continue
        (target,) = meant.values()
        if event.time > reachable_since(_ready_pods(cluster, container, target)):
            found = dependencies.failed(target, cause)
            leads += [replace(lead, quotes=container.quoted([line])) for lead in found]
    return dependencies.steps(leads, f"is not ready, because its {probe} cannot reach {{}}")


def in_log(cluster: Cluster, container: Container, log: str, state: str = "") -> list[Step]:
    """Return what is in the way of the Services that a log complains about.

    `state` describes the container.
    """
    dependencies = Dependencies(cluster, container)
    leads = []
    for target, line in _complaints(cluster, container, log):
        # The last error may be another one, so the reader must see it, too.
        lines = dict.fromkeys((line, *last_words(log)[-1:]))
        quotes = (*container.quoted(lines), *_weak_gate(cluster, container, target))
        found = dependencies.follow(target)
        # A loop has no `state`. Its command shows more about its targets than its log does.
        if not found and state and (cause := failure(line, log)):
            found = dependencies.failed(target, cause)
            found = found if found and _is_current(cluster, container, target) else []
        leads += [replace(lead, quotes=quotes) for lead in found]
    return dependencies.steps(leads, state and f"{state}, because it cannot reach {{}}")


def _is_current(cluster: Cluster, container: Container, target: Target) -> bool:
    """Return True unless all complaints about a target came before its pods were ready."""
    since = reachable_since(_ready_pods(cluster, container, target))
    has_ended = container.is_crashing(cluster.now)
    if since < (time_of(container.end, "startedAt") if has_ended else container.running_since):
        return True
    if has_ended and time_of(container.end, "finishedAt") < since:
        return False
    previous = has_ended and bool(container.running_since)
    log = cluster.requests.log(container, previous=previous, since=since)
    return any(named.host == target.host for named, _ in _complaints(cluster, container, log))


def _ready_pods(cluster: Cluster, container: Container, target: Target) -> list[Pod]:
    """Return the ready pods behind a container's target."""
    place = cluster.place(target.host, container.pod.namespace)
    service = cluster.service(place)
    pods = cluster.selected(service, place.pod) if place and service else []
    return [pod for pod in pods if pod.ready_since]


def recovered(cluster: Cluster, container: Container, log: str) -> str:
    """Return a host from the log of a crash that has recovered since, or ""."""
    for target, line in _complaints(cluster, container, log):
        pods = _ready_pods(cluster, container, target)
        ready = min((pod.ready_since for pod in pods), default=0)
        since = reachable_since(pods) if failure(line, log) else ready
        if pods and since > time_of(container.end, "finishedAt") - 2:
            return target.host
    return ""


def just_ready(cluster: Cluster, container: Container, log: str) -> list[Step]:
    """Return a step if a host became ready so recently that the probe may not have passed yet."""
    is_started = container.status.get("started")
    spec = part(container.spec, "readinessProbe" if is_started else "startupProbe")
    period = number(spec, "periodSeconds", default=10) + number(spec, "timeoutSeconds", default=1)
    last_probe = cluster.now - period * number(spec, "successThreshold", default=1)
    probe = Where.READINESS_PROBE if is_started else Where.STARTUP_PROBE
    targets = [
        leaf
        for wait in cluster.waits(container)
        if wait.where == probe
        for leaf in leaves(wait.node)
    ]
    targets += [target for target, _ in _complaints(cluster, container, log)]
    for target in targets:
        if reachable_since(_ready_pods(cluster, container, target)) > last_probe:
            dependencies = Dependencies(cluster, container)
            words = "has not passed its probe since {} became ready"
            return dependencies.steps([dependencies.recovered(target)], words)
    return []


def _targets(cluster: Cluster, container: Container) -> list[Target]:
    """Return the likely targets of a command, also outside its namespace and the cluster."""
    waits = (wait for wait in cluster.waits(container) if wait.where not in PROBES)
    targets = [target for wait in waits for target in leaves(wait.node)]
    if not container.is_looping:
        return targets
    commands = commands_run(container.spec, container.pod, cluster.stack)
    addresses = (address for step in commands for address in addresses_in(step))
    for address in addresses:
        if "." in address.host or address.host == "localhost":
            for target in targets_at(address):
                is_new = all(known.host != target.host for known in targets)
                if is_new and (target.port or ".svc" in target.host):
                    targets.append(target)
    return targets


def _complaints(cluster: Cluster, container: Container, log: str) -> Iterator[tuple[Target, str]]:
    """Yield each other Service or peer that a log complains about, with the last line."""
    pod, seen = container.pod, set()
    messages = container.messages if container.must_end else []
    prints_host = any(map(_AWAITED_VARIABLE.search, messages))
    clear = complaints(log)
    for line in dict.fromkeys((*clear, *setbacks(log))):
        unknown = _UNKNOWN_HOST.findall(line[:500])
        if prints_host:
            # A word that the script itself contains may be prose.
            unknown += (
                word for word in _AWAITED.findall(line[:500]) if word not in " ".join(messages)
            )
        for host, port in _WORD.findall(_NO_HOST.sub(r" \1\2 ", _PORT.sub(":", line[:500]))):
            # Each other namespace costs a request, so a name with a dot must look like a host.
            is_host = port or ".svc" in host or "." not in host or host[-1].isdecimal()
            place = cluster.place(host, pod.namespace) if is_host or host in unknown else None
            service = cluster.service(place)
            if not place or place in seen:
                continue
            # A line in other words counts only if it has the address of a Service that is down.
            is_addressed = port or host in _URL_HOST.findall(line[:500])
            if line not in clear and not (is_addressed and _is_down(cluster, place)):
                continue
            is_peer = place.pod and host in unknown and container.must_end and container.is_looping
            if is_peer or (not service.selects(pod) if service else host in unknown):
                seen.add(place)
                name, known = host, port
                ports = service.ports if service and not service.is_headless else ()
                if not port and len(ports) == 1 and failure(line, log) not in ("", *NO_NAME):
                    # Some clients do not log the port.
                    known = str(*ports)
                if is_address(host) and not port:
                    # An address without a port is not a target, but the name of its Service is.
                    is_near = place.namespace == pod.namespace
                    name = place.service if is_near else f"{place.service}.{place.namespace}.svc"
                yield from ((target, line) for target in _target(name, known))


def _is_down(cluster: Cluster, place: Place) -> bool:
    """Return True if a Service exists, but no ready pod is behind this place."""
    service = cluster.service(place)
    return service is not None and not any(
        pod.is_ready(cluster.now) for pod in cluster.selected(service, place.pod)
    )


def _weak_gate(cluster: Cluster, container: Container, target: Target) -> list[str]:
    """Return a remark if the pod's gate has waited only for the name of a target."""
    nodes = (
        node
        for other in container.pod.containers
        if other.is_gate
        for node in gates.nodes_of(cluster, other)
    )
    if not any(isinstance(node, Target) and node.where() == target.host for node in nodes):
        return []
    return [
        f"(its gate checks only the name {target.host}, which resolves even if no pod is ready)"
    ]


def _target(host: str, port: str | None) -> list[Target]:
    return [
        leaf
        for node in valid_targets([f"{host}:{port}" if port else host])
        for leaf in leaves(node)
    ]
