"""Match the hosts and objects in other people's commands and variables with those of a stack."""

import re
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import replace
from functools import lru_cache

from service_precheck.catalogue.lookup import default_port
from service_precheck.core.errors import UsageError
from service_precheck.core.secret_names import is_probably_secret
from service_precheck.kubernetes.kinds import built_in
from service_precheck.protocols import dns, tcp
from service_precheck.reading import parse
from service_precheck.stack.model.containers.resolved import ResolvedContainer
from service_precheck.stack.model.containers.settings import (
    HOST_NAME,
    Candidate,
    candidates,
    in_variables,
    port_in,
)
from service_precheck.stack.model.names.hosts import intended_place, service_at
from service_precheck.stack.model.objects.stack import Stack
from service_precheck.stack.model.objects.workload_kinds import Lifetime, workload_kind_named
from service_precheck.stack.model.objects.workloads import Workload
from service_precheck.stack.model.routing.selectors import selected, selects
from service_precheck.stack.shell.script import Command
from service_precheck.stack.shell.tools import DEPENDENCY_KINDS, INERT, UNKNOWN_TOOL, Role
from service_precheck.stack.shell.waits import (
    Address,
    Resource,
    ToolArguments,
    Wait,
    parse_address,
    waits_of,
)
from service_precheck.targets.groups import Node
from service_precheck.targets.target import Target

_DEFAULT_PORTS = {scheme: str(default_port(scheme)) for scheme in ("http", "https")}
# `db-${i}.db`, a pod of the Service `db`
_SOME_POD = re.compile(r"[\w-]+-\$\{[\w?]+\}\.(([\w-]+).*)")
# `job/migrate`, also in the path of a request to the API server
_OBJECT = re.compile(rf"(?:/namespaces/([\w-]+)/)?(?<![\w.-])([a-z]+)/(?=({HOST_NAME})(?![\w$-]))")
# `db 5432`, `("db", 5432)` or `-h db -p 5432`. After another word, `-p` may give a password.
_HOST_THEN_PORT = re.compile(
    rf"""(-h )?(?<![\w./$-])({HOST_NAME})["', ]++(?(1)-[pP] |(?:port=)?)(\d{{4,5}})(?![\w.])"""
)
# A pod may meet any other condition of `kubectl wait` long before it is ready.
_READY = re.compile(r"(?:condition=(?:containers)?ready(?:=true)?)?", re.IGNORECASE)


class Mentions:
    """Finds targets inside the cluster, from the point of view of a workload."""

    def __init__(self, stack: Stack, workload: Workload) -> None:
        self._stack = stack
        self._workload = workload

    def of_wait(self, wait: Wait) -> list[Target]:
        """Return the targets of a known client or waiter."""
        if isinstance(wait.subject, Resource):
            is_explicit = wait.arguments.values[Role.OBJECT][:1] != ["get"]
            return self._objects(wait.subject, may_be_missing=is_explicit)
        if isinstance(wait.subject, Address):
            if wait.subject.path.startswith(("/api/v1/namespaces/", "/apis/")):
                return self._named_objects(wait.subject.path)
            return self.server(wait.subject)
        return []

    def in_command(self, command: Command) -> list[Target]:
        """Return all that looks like a host or an object in the arguments of any program."""
        is_request = command.program in ("kubectl", "oc")
        objects = [] if is_request else self._named_objects(_text(command))
        addresses = addresses_in(command)
        if command.context.is_retried and not waits_of(command):
            for _, host, port in _HOST_THEN_PORT.findall(_text(command)):
                if service_at(host, self._workload.namespace, self._stack):
                    addresses.append(Address("", host, port))
        return objects + self._likely_servers(addresses)

    def in_variables(
        self, variables: Mapping[str, str], container: ResolvedContainer
    ) -> list[Target]:
        """Return the hosts in a container's variables. `DB_HOST` and `DB_PORT` belong together."""
        public = {name: value for name, value in variables.items() if not is_probably_secret(name)}
        values = {
            name: container.started_value(name, value, public)
            for name, value in public.items()
            if "\n" not in value and name not in DEPENDENCY_KINDS
        }
        targets = []
        for name, found in in_variables(values):
            is_service_name = (self._workload.namespace, values[name]) in self._stack.services
            if found.port or not is_service_name:
                targets += self._likely_servers([_address(found)])
            elif not found.key.is_name:
                targets += _targets([found.host])
        return targets

    def services_in(self, commands: Iterable[Command]) -> list[Target]:
        """Return the Services whose names appear in any argument, and are not ordinary words."""
        names = re.findall(r"(?<![\w./-])\w+(?:-\w+)+(?![\w./-])", " ".join(map(_text, commands)))
        namespace = self._workload.namespace
        return _targets(name for name in names if (namespace, name) in self._stack.services)

    def server(self, address: Address) -> list[Target]:
        """Return the target for an address, if it is in the cluster."""
        namespace = self._workload.namespace
        if pod := _SOME_POD.fullmatch(address.host):
            # Any pod of a Service needs this Service. Among peers, the number of the pod matters.
            service = self._stack.services.get((namespace, pod[2]))
            if service and not selects(service, self._workload):
                address = replace(address, host=pod[1])
        place = intended_place(address.host, namespace, self._stack)
        # A request to the API server is only the means to wait for something else.
        if place is None or place.service == "kubernetes" or "_" in address.host:
            return []
        return targets_at(address)

    def _likely_servers(self, addresses: Iterable[Address]) -> list[Target]:
        targets = []
        for address in filter(self._is_likely_server, addresses):
            targets += self.server(address)
        return targets

    def _is_likely_server(self, address: Address) -> bool:
        """Return True if an address is unlikely to be some other word."""
        if address.scheme or ".svc" in address.host:
            return True
        if address.port in _DEFAULT_PORTS.values() or len(address.port) > 3:
            return True
        service = service_at(address.host, self._workload.namespace, self._stack)
        if service is None:
            return False
        return "." in address.host or address.port in map(str, service.ports)

    def _named_objects(self, text: str) -> list[Target]:
        targets = []
        for namespace, kind, name in _OBJECT.findall(text):
            targets += self._objects(Resource(kind, name, namespace))
        return targets

    def _objects(self, resource: Resource, *, may_be_missing: bool = False) -> list[Target]:
        """Return the targets for the workloads or the Service in a request."""
        kind = _awaitable_kind(resource.kind)
        if not kind or resource.condition == "delete":
            return []
        namespace, start = self._workload.namespace, "kube://"
        if resource.namespace not in ("", namespace) and "$" not in resource.namespace:
            namespace, start = resource.namespace, f"kube://{resource.namespace}/"
        paths = []
        if kind == "pod" and resource.selector:
            for owner in selected("pod", resource.selector, namespace, self._stack):
                if owner.lifetime is Lifetime.ENDLESS:
                    paths.append(f"{owner.traits.singular}/{owner.name}")
        elif kind == "job" and resource.selector:
            for owner in selected("job", resource.selector, namespace, self._stack):
                if owner.lifetime is Lifetime.TASK:
                    paths.append(f"job/{owner.name}")
        elif may_be_missing or self._stack.named(kind.partition(".")[0], namespace, resource.name):
            paths.append(f"{kind}/{resource.name}")
        option = ""
        if kind == "pod" and not _READY.fullmatch(resource.condition):
            option = "#exists"
        return _targets(start + path + option for path in paths)


def _awaitable_kind(word: str) -> str:
    """Return the kind in a target if kubectl's word means Services or workloads, or else ""."""
    if workload := workload_kind_named(word):
        return "" if workload.lifetime is Lifetime.SCHEDULE else workload.singular
    other = built_in(word)
    if other and other.name in ("endpoints", "service"):
        return "service"
    return ""


def addresses_in(command: Command) -> list[Address]:
    """Return all that may be an address in a command, inside or outside the cluster."""
    text = _text(command)
    if not text:
        return []
    addresses = [wait.subject for wait in waits_of(command) if isinstance(wait.subject, Address)]
    if not addresses:
        arguments = ToolArguments(UNKNOWN_TOOL, command.arguments)
        if address := parse_address(arguments.last(Role.ADDRESS)):
            port = address.port or arguments.last(Role.PORT)
            addresses.append(replace(address, scheme=address.scheme or "tcp", port=port))
    return addresses + [_address(found) for found in candidates(text)]


def targets_at(address: Address) -> list[Target]:
    """Return the target for a host and its port, or nothing if the host is unknown or invalid."""
    host, port = address.host.removesuffix("."), address.port
    port = port or _DEFAULT_PORTS.get(address.scheme, "")
    if not re.fullmatch(HOST_NAME, host) or host.isdecimal():
        return []
    return [_bare_target(host, port_in(port))]


@lru_cache
def _bare_target(host: str, port: int | None) -> Target:
    (scheme,) = tcp.SCHEMES if port else dns.SCHEMES
    return Target(scheme, host=host, port=port, bare=True)


def valid_targets(texts: Iterable[str]) -> Iterator[Node]:
    """Yield the texts that are valid targets or groups, each once."""
    for text in dict.fromkeys(texts):
        try:
            yield parse(text)
        except UsageError:
            continue


def _targets(texts: Iterable[str]) -> list[Target]:
    known = (text for text in texts if "$" not in text)
    return [node for node in valid_targets(known) if isinstance(node, Target)]


def _text(command: Command) -> str:
    """Return the arguments of a command, or "" if they cannot name a dependency."""
    return "" if command.program in (*INERT, "chown") else " ".join(command.arguments)


def _address(found: Candidate) -> Address:
    if found.port is None:
        return Address(found.scheme, found.host, "")
    is_variable = found.port == 0
    return Address(found.scheme, found.host, "$" if is_variable else str(found.port))
