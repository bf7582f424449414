"""Find the addresses of servers in the settings of a workload."""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterator
from dataclasses import replace
from itertools import chain
from pathlib import PurePosixPath

from service_precheck.kubernetes.objects import Json, text, values_at
from service_precheck.targets.parsing.grammar import TARGETS_VARIABLE

from .containers import as_started, command, containers, environment, expanded, files, mounted
from .evidence import Evidence, Origin
from .gates import has_gate_image, is_gate
from .names import place_of, service_at, set_of
from .objects import Service, Stack, Workload, once_per_stack
from .secrets import SecretValue
from .settings import SERVER_SCHEME, Candidate, Meaning, candidates, in_variables
from .spelling import is_typo, lookalikes

# The servers that only one workload uses. Under None are those that all use.
_ByUser = dict[Workload | None, list[Candidate]]
# A server, with the kind and the name of the setting that contains it.
_Setting = tuple[Candidate, Origin, str]

# With fewer, a word in the names of both a workload and a Service may be a coincidence.
MIN_OWNERS = 3
MIN_USUAL_PORT = 80
_SHELL_VARIABLE = re.compile(r"\$(?:(\w++)|\{(\w++)(?::?-[^${}]*+)?\})")
_NO_SERVER = re.compile(
    r"localhost(\..*)?|(127|0)\.[\d.]+|\d+\.\d+(\.\d+)?|kubernetes(\.default.*)?"
    r"|true|false|yes|no|on|off|none|null|nil|auto|default"
)
# `APP_HOST` is the application's own name.
_OWN_STEMS = ("", "app", "base", "http", "server", "web")
_DOCUMENTS = (".crt", ".html", ".md", ".pem", ".sql")


def addresses(workload: Workload, stack: Stack) -> Iterator[tuple[Candidate, Evidence]]:
    """Yield the servers that a workload's variables, arguments and files name."""
    for container, _ in containers(workload):
        if not has_gate_image(container):
            values = expanded(container, workload, stack)
            values.pop(TARGETS_VARIABLE, None)
            for server, origin, name in chain(
                _in_variables(values, container, workload, stack),
                _in_arguments(values, container, workload, stack),
                _in_files(container, workload, stack),
            ):
                yield server, Evidence(origin, text(container, "name"), name)


def _in_variables(
    values: dict[str, str], container: Json, workload: Workload, stack: Stack
) -> Iterator[_Setting]:
    given, namespace = environment(container, workload, stack), workload.namespace
    for name, found in in_variables(values):
        if server := _as_server(found, namespace, stack, is_setting=found.key.name == name):
            # In the workload `shop`, `SHOP_HOST` is its public name.
            is_own = found.key.stem == workload.name.rpartition("-")[2]
            if not is_own or place_of(found.host, namespace, stack):
                origin = Origin.VARIABLE if isinstance(given[name], str) else Origin.SECRET
                yield server, origin, name
    for name, value in given.items():
        if isinstance(value, SecretValue) and name not in values:
            for server in value.services(name, namespace, stack):
                yield server, Origin.SECRET, name


def _in_arguments(
    values: dict[str, str], container: Json, workload: Workload, stack: Stack
) -> Iterator[_Setting]:
    words = command(container)
    if words and is_gate(container):
        words = words[words.index("--") + 1 :] if "--" in words else []
    script = as_started(" ".join(f"\n{word}\n" if "\n" in word else word for word in words), values)
    script = _SHELL_VARIABLE.sub(lambda use: values.get(use[1] or use[2], use[0]), script)
    for found in candidates(script):
        # A short option, as in `nc -z db`, often has no value of its own.
        option = found.key.name if re.match(r"--|-[\w.-]{4}", found.key.name) else ""
        if server := _as_server(found, workload.namespace, stack, is_setting=bool(option)):
            yield server, Origin.ARGUMENT, option


def _in_files(container: Json, workload: Workload, stack: Stack) -> Iterator[_Setting]:
    for path, content in mounted(container, workload, stack).items():
        if isinstance(content, SecretValue):
            for server in content.services(PurePosixPath(path).name, workload.namespace, stack):
                yield server, Origin.SECRET, path
        elif not path.endswith(_DOCUMENTS):
            users = _servers_in_files(stack)[workload.namespace, content]
            for server in (*users.get(None, ()), *users.get(workload, ())):
                yield server, Origin.FILE, path


@once_per_stack
def _servers_in_files(stack: Stack) -> dict[tuple[str, str], _ByUser]:
    """Return the servers in each mounted file, by its namespace and its content."""
    readers = defaultdict[tuple[str, str], set[Workload]](set)
    for workload in stack.workloads:
        for container, _ in containers(workload):
            for path, content in files(container, workload, stack).items():
                if not path.endswith(_DOCUMENTS):
                    readers[workload.namespace, content].add(workload)
    return {file: _in_file(*file, workloads, stack) for file, workloads in readers.items()}


def _in_file(namespace: str, content: str, readers: set[Workload], stack: Stack) -> _ByUser:
    """Return the servers in a file.

    A shared file may list a store for each of its readers: `cart-db`, `user-db` and so on. Each
    then belongs only to the workload with the matching name.
    """
    named: dict[str, Workload | None] = {}
    for reader in readers:
        named |= {word: None if word in named else reader for word in reader.name.split("-")}
    users: _ByUser = defaultdict(list)
    for found in candidates(content):
        if not (server := _as_server(found, namespace, stack, is_setting=False)):
            continue
        if service := service_at(server.host, namespace, stack):
            owner = next(filter(None, map(named.get, service.name.split("-"))), None)
            users[owner if readers.isdisjoint(stack.behind(service)) else None].append(server)
        else:
            # Files often have sections for parts that are not installed.
            users[None].append(replace(server, is_sure=False))
    return users if len(users.keys() - {None}) >= MIN_OWNERS else {None: [*chain(*users.values())]}


def _as_server(
    found: Candidate, namespace: str, stack: Stack, *, is_setting: bool
) -> Candidate | None:
    """Return a candidate, or None if it is probably another word.

    `is_setting` is True if its key is a variable or an option, not just a word in a longer text.
    """
    host, key = found.host, found.key
    is_clear = found.scheme or ".svc" in host or key.meaning is Meaning.HOST
    is_word = not is_clear and "." not in host and (namespace, host) not in stack.services
    if is_word and found.port and _is_misspelt(found, namespace, stack):
        return replace(found, is_sure=False)
    if is_word or _NO_SERVER.fullmatch(host):
        return None
    if not (service := service_at(host, namespace, stack)):
        return found if _is_other_server(found, namespace, stack, is_setting=is_setting) else None
    # `redis:7` is an image.
    if is_clear or (found.port or 0) >= MIN_USUAL_PORT or found.port in service.ports:
        return found
    is_distinct = not host.isalnum() or key.name.lower().endswith((host, "service"))
    is_likely = is_setting and is_distinct and key.meaning is not Meaning.NAME
    return replace(found, is_sure=False) if is_likely else None


def _is_misspelt(found: Candidate, namespace: str, stack: Stack) -> bool:
    """Return True if a Service has the port, and almost the name."""
    return any(
        isinstance(other, Service) and found.port in other.ports and is_typo(found.host, other.name)
        for other in lookalikes("service", namespace, found.host, stack)
    )


def _is_other_server(found: Candidate, namespace: str, stack: Stack, *, is_setting: bool) -> bool:
    """Return True if a host is clearly a server, although the stack has no Service for it."""
    host, key, has_port = found.host, found.key, bool(found.port)
    if host in _public_hosts(stack) or stack.named("statefulset", namespace, set_of(host)):
        return False
    if SERVER_SCHEME.search(found.scheme):
        return True
    if key.meaning is not Meaning.HOST and not found.scheme:
        return has_port and ".svc" in host
    # In a file, `http://pool` may be a name that the file defines.
    is_complete = has_port or "." in host or (is_setting and found.scheme)
    if is_complete and place_of(host, namespace, stack):
        return True
    if not is_setting:
        return has_port and not found.scheme
    is_named = key.name.lower().endswith(("host", "hosts", "endpoint"))
    return key.stem not in _OWN_STEMS and (has_port or is_named)


@once_per_stack
def _public_hosts(stack: Stack) -> set[str]:
    """Return the names under which browsers reach the stack."""
    paths = {"HTTPRoute": "spec.hostnames.*", "Ingress": "spec.rules.*.host"}
    routes = (resource for resource in stack.objects if resource.kind in paths)
    return {str(host) for route in routes for host in values_at(route.manifest, paths[route.kind])}
