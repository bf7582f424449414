"""Find the Services that a log complains about."""

import re
from collections.abc import Iterator
from dataclasses import dataclass

from service_precheck.core.causes import Cause
from service_precheck.net.addresses import is_address
from service_precheck.stack.model.containers.known_secrets import without_known_secrets
from service_precheck.stack.model.names.hosts import Place
from service_precheck.stack.model.needs.mentions import valid_targets
from service_precheck.stack.model.objects.networking import Service
from service_precheck.stack.model.objects.pods import Pod
from service_precheck.stack.model.routing.lookups import hidden_by_alias
from service_precheck.stack.model.routing.selectors import selects
from service_precheck.stack.why.clients.causes import has_resolved
from service_precheck.stack.why.fetching.cluster import Cluster
from service_precheck.stack.why.fetching.containers import LiveContainer
from service_precheck.stack.why.fetching.destinations import place_in, ready_pods_in, service_in
from service_precheck.stack.why.logs.quotes import connection_errors, errors_and_retries, failure
from service_precheck.targets.target import Target

from .gates import targets_in

# The rest of a longer line is ignored.
MAX_LINE = 500
_LABEL = r"[a-z0-9][a-z0-9-]{0,62}"
# A name or an address in a log, and its port.
_WORD = re.compile(rf"(?<![\w.-])({_LABEL}(?:\.{_LABEL})*)(?![\w-])\.?(?::(\d{{2,5}})\b)?")
# Other ways to write the port after a host: `"db" (10.0.0.1), port 80`, `host='db', port=80`,
# `('db', 80)`.
_PORT = re.compile(r"""(?:["']?(?: \([\d.]+\))?,? port[ =]|', )(?=\d{2,5}\b)""")
# The parts of a line that do not name a host, even if a Service has such a name. The groups may
# name one.
_NO_HOST = re.compile(
    # A URL, credentials and a path. Java writes an address after a slash.
    r"""(?:jdbc:)?\b[\w+]+://(?:\S*@)?([^\s/?"']*)[^\s,"']*|[^\s"'=(]+@|(?<![a-z])/(?!\d+\.)[^\s,"']*"""
    r"""|\b(?:(user) ["']?|(?:user|username|dbname|database)=["']?)[\w-]+(?![\w-]|[.:]\w)"""
    r"|\b[\w-]+\.(?:cc?|cpp|cs|go|java|js|php|py|rb|rs|ts):\d+"
    r"|\b(?:(?:remote|such|unknown|to|resolve|translate) host|to (?:the )?server|dial tcp)"
    r"(?![\w-]|[.:]\w)"
)
_URL_HOST = re.compile(r"://(?:\S*@)?([\w.-]*\w)")
# The end of a host, as opposed to that of a scheme, a user, or the first group of an IPv6 address.
_END = r"(?![\w-]|\.\w|:[:/]|:\w*:\w|\S*@)"
# How BusyBox, libpq, MySQL, Node, Go, pg_isready and Java report a name that does not exist.
_UNKNOWN_HOST = re.compile(
    r"""(?:(?:bad address|can't resolve|translate host name|server host) ["']|server can't find """
    r"|(?:getaddrinfo|query\w+) ENOTFOUND |lookup (?=\S+(?: on \S+)?: no such host)"
    r"|^(?=\S+:\d+ - no response)|UnknownHostException: (?![\w.-]+ [a-z]))"
    rf"(?!(?:\d+|error|failed|null|undefined)(?![\w.-]))({_LABEL}(?:\.{_LABEL})*){_END}"
)
# What a script prints about its host, before and after the variable gets its value.
_AWAITED_VARIABLE = re.compile(r"[Ww]aiting for \$\{\w*HOST\}")
_AWAITED = re.compile(rf"^[Ww]aiting for ({_LABEL}){_END}")


@dataclass(frozen=True)
class LoggedFailure:
    """The last line about a target. `cause` is None unless a connection has failed."""

    target: Target
    line: str
    cause: Cause | None


@dataclass(frozen=True)
class _Word:
    """A word in a line that may be a host.

    is_addressed: True if it has a port, or is the host of a URL.
    is_unresolved: True if the line reports it as a name that the program cannot find.
    """

    host: str
    port: int | None
    is_addressed: bool
    is_unresolved: bool

    @property
    def is_worth_a_look(self) -> bool:
        """False for most names with a dot, because each other namespace costs a request."""
        if self.port or self.is_unresolved:
            return True
        return "." not in self.host or ".svc" in self.host or self.host[-1].isdecimal()


@dataclass(frozen=True)
class _Server:
    """The place in the cluster that a word means. `service` is None if it does not exist."""

    place: Place
    service: Service | None
    is_down: bool


def failures_in(cluster: Cluster, container: LiveContainer, log: str) -> Iterator[LoggedFailure]:
    """Yield the last failure in a container's log for each other Service or peer."""
    seen = set()
    clear_lines = connection_errors(log)
    for line in dict.fromkeys((*clear_lines, *errors_and_retries(log))):
        for word in _words(container, line):
            server = _server(cluster, container.pod, word)
            if server is None or server.place in seen:
                continue
            # A line in other words counts only if it has the address of a Service that is down.
            if line not in clear_lines and not (word.is_addressed and server.is_down):
                continue
            if not _is_dependency(container, word, server):
                continue
            seen.add(server.place)
            cause = failure(line, log)
            for target in targets_in(valid_targets([_address(container.pod, word, server, cause)])):
                yield LoggedFailure(target, line, cause)


def _words(container: LiveContainer, line: str) -> Iterator[_Word]:
    line = line[:MAX_LINE]
    # A driver takes the rest of a password for the host, if an `@` in it is not encoded.
    public_line = without_known_secrets(line, container.pod)
    unresolved = _UNKNOWN_HOST.findall(public_line) + _awaited(container, public_line)
    in_urls = _URL_HOST.findall(line)
    with_plain_ports = _PORT.sub(":", line)
    without_other_names = _NO_HOST.sub(r" \1\2 ", with_plain_ports)
    for host, digits in _WORD.findall(without_other_names):
        port = int(digits) if digits else None
        is_addressed = port is not None or host in in_urls
        yield _Word(host, port, is_addressed, is_unresolved=host in unresolved)


def _awaited(container: LiveContainer, line: str) -> list[str]:
    """Return the host in a line that an init container prints as "Waiting for $DB_HOST"."""
    if not container.must_end or not _AWAITED_VARIABLE.search(container.messages):
        return []
    # A word that the script itself contains may be prose.
    return [word for word in _AWAITED.findall(line) if word not in container.messages]


def _server(cluster: Cluster, client: Pod, word: _Word) -> _Server | None:
    if not word.is_worth_a_look:
        return None
    destination = cluster.route(client, word.host)
    if hidden := hidden_by_alias(client, word.host, cluster.stack):
        return _Server(Place(hidden.name, hidden.namespace), hidden, is_down=True)
    place = place_in(destination)
    if place is None:
        return None
    service = service_in(destination)
    if service is None:
        return _Server(place, None, is_down=False)
    has_ready_pod = any(map(cluster.is_ready, ready_pods_in(destination)))
    return _Server(place, service, is_down=not has_ready_pod)


def _is_dependency(container: LiveContainer, word: _Word, server: _Server) -> bool:
    """Return False for an ordinary word, and for the name of the container's own Service."""
    if server.service is None:
        return word.is_unresolved
    if not selects(server.service, container.pod):
        return True
    is_missing_peer = bool(server.place.pod) and word.is_unresolved
    return is_missing_peer and container.must_end and container.is_looping


def _address(client: Pod, word: _Word, server: _Server, cause: Cause | None) -> str:
    """Return the text of the target for a word."""
    host, place, service = word.host, server.place, server.service
    if word.port is not None:
        return f"{host}:{word.port}"
    if is_address(host):
        # An address without a port is not a target, but the name of its Service is.
        host = place.service if place.namespace == client.namespace else place.host
    if service is None or service.is_headless:
        return host
    # Some clients do not log the port.
    if len(service.ports) == 1 and has_resolved(cause):
        return f"{host}:{service.ports[0]}"
    return host
