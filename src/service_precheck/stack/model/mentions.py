"""Match the hosts and objects in other people's commands and variables with those of a stack."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import replace

from service_precheck.catalogue.lookup import default_port
from service_precheck.core.errors import OperatorError
from service_precheck.kubernetes.kinds import built_in
from service_precheck.protocols import dns, tcp
from service_precheck.stack.shell.expansion import SECRET_NAME
from service_precheck.stack.shell.script import Command
from service_precheck.stack.shell.tools import DEPENDENCY_KINDS, INERT, UNKNOWN_TOOL, Role
from service_precheck.stack.shell.waits import (
    Address,
    Arguments,
    Resource,
    Wait,
    parse_address,
    waits_of,
)
from service_precheck.targets.groups import Node
from service_precheck.targets.parsing.grammar import parse
from service_precheck.targets.target import Target

from .containers import as_started
from .names import lacking_svc, place_of, selected, service_at, stray_place
from .objects import Stack, Workload
from .settings import HOST_NAME, Candidate, Meaning, candidates, in_variables, port_in

_DEFAULT_PORTS = {scheme: str(default_port(scheme)) for scheme in ("http", "https")}
# `db-${i}.db`, a pod of the Service `db`
_SOME_POD = re.compile(r"[\w-]+-\$\{[\w?]+\}\.(([\w-]+).*)")
# `job/migrate`, also in the path of a request to the API server
_OBJECT = re.compile(rf"(?:/namespaces/([\w-]+)/)?(?<![\w.-])([a-z]+)/(?=({HOST_NAME})(?![\w$-]))")
# `db 5432`, `("db", 5432)` or `-h db -p 5432`. After another word, `-p` may give a password.
_HOST_THEN_PORT = re.compile(
    rf"""(-h )?(?<![\w./$-])({HOST_NAME})["', ]++(?(1)-[pP] |(?:port=)?)(\d{{4,5}})(?![\w.])"""
)
_KINDS = ("daemonset", "deployment", "job", "pod", "service", "statefulset")
_LONG_RUNNING = ("DaemonSet", "Deployment", "StatefulSet")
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
            is_api = wait.subject.path.startswith(("/api/v1/namespaces/", "/apis/"))
            return self._named_objects(wait.subject.path) if is_api else self.server(wait.subject)
        return []

    def in_command(self, command: Command) -> list[Target]:
        """Return all that looks like a host or an object in the arguments of any program."""
        is_request = command.program in ("kubectl", "oc")
        objects = [] if is_request else self._named_objects(_text(command))
        addresses = addresses_in(command)
        if command.context.is_retried and not waits_of(command):
            addresses += (
                Address("", host, port)
                for _, host, port in _HOST_THEN_PORT.findall(_text(command))
                if service_at(host, self._workload.namespace, self._stack)
            )
        return objects + self._likely_servers(addresses)

    def in_variables(self, variables: Mapping[str, str]) -> list[Target]:
        """Return the hosts in the values of variables. `DB_HOST` and `DB_PORT` belong together."""
        public = {name: value for name, value in variables.items() if not SECRET_NAME.search(name)}
        values = {
            name: as_started(value, public)
            for name, value in public.items()
            if "\n" not in value and name not in DEPENDENCY_KINDS
        }
        targets = []
        for name, found in in_variables(values):
            if not found.port and (self._workload.namespace, values[name]) in self._stack.services:
                targets += [] if found.key.meaning is Meaning.NAME else _targets([found.host])
            else:
                targets += self._likely_servers([_address(found)])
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
            if service and not service.selects(self._workload):
                address = replace(address, host=pod[1])
        place = place_of(lacking_svc(address.host) or address.host, namespace, self._stack)
        place = place or stray_place(address.host, self._stack)
        # A request to the API server is only the means to wait for something else.
        return targets_at(address) if place and place.service != "kubernetes" else []

    def _likely_servers(self, addresses: Iterable[Address]) -> list[Target]:
        """Return the targets for those addresses that are unlikely to be other words."""
        targets = []
        for address in addresses:
            host, port = address.host, address.port
            service = service_at(host, self._workload.namespace, self._stack)
            is_service = service and ("." in host or port in map(str, service.ports))
            is_usual_port = port in _DEFAULT_PORTS.values() or len(port) > 3
            if address.scheme or ".svc" in host or is_service or is_usual_port:
                targets += self.server(address)
        return targets

    def _named_objects(self, text: str) -> list[Target]:
        resources = (Resource(kind, name, where) for where, kind, name in _OBJECT.findall(text))
        return [target for resource in resources for target in self._objects(resource)]

    def _objects(self, resource: Resource, *, may_be_missing: bool = False) -> list[Target]:
        """Return the targets for the workloads or the Service in a request."""
        kind = built_in("service" if resource.kind in ("endpoints", "ep") else resource.kind)
        if not kind or kind.name not in _KINDS or resource.condition == "delete":
            return []
        own = self._workload.namespace
        namespace = own if "$" in resource.namespace else resource.namespace or own
        paths = []
        if kind.name == "pod" and resource.selector:
            owners = selected("pod", resource.selector, namespace, self._stack)
            paths = [str(owner) for owner in owners if owner.kind in _LONG_RUNNING]
        elif may_be_missing or self._stack.named(kind.name, namespace, resource.name):
            paths = [f"{kind.name}/{resource.name}"]
        start = "kube://" if namespace == own else f"kube://{namespace}/"
        only_exists = kind.name == "pod" and not _READY.fullmatch(resource.condition)
        return _targets(start + path + ("#exists" if only_exists else "") for path in paths)


def addresses_in(command: Command) -> list[Address]:
    """Return all that may be an address in a command, inside or outside the cluster."""
    if not (text := _text(command)):
        return []
    addresses = [wait.subject for wait in waits_of(command) if isinstance(wait.subject, Address)]
    if not addresses:
        arguments = Arguments(UNKNOWN_TOOL, command.arguments)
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
    number = port_in(port)
    (scheme,) = tcp.SCHEMES if number else dns.SCHEMES
    return [Target(scheme, host=host, port=number, bare=True)]


def valid_targets(texts: Iterable[str]) -> Iterator[Node]:
    """Yield the texts that are valid targets or groups, each once."""
    for text in dict.fromkeys(texts):
        try:
            yield parse(text)
        except OperatorError:
            continue


def _targets(texts: Iterable[str]) -> list[Target]:
    known = (text for text in texts if "$" not in text)
    return [node for node in valid_targets(known) if isinstance(node, Target)]


def _text(command: Command) -> str:
    """Return the arguments of a command, or "" if they cannot name a dependency."""
    return "" if command.program in (*INERT, "chown") else " ".join(command.arguments)


def _address(found: Candidate) -> Address:
    return Address(found.scheme, found.host, "$" if found.port == 0 else str(found.port or ""))
