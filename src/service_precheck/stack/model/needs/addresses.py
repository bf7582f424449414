"""Find the addresses of servers in the settings of a workload."""

import re
from collections import defaultdict
from collections.abc import Iterator
from itertools import chain
from pathlib import PurePosixPath

from service_precheck.core.errors import is_typo
from service_precheck.discovery.servers.addresses import DATABASE_FILES
from service_precheck.discovery.settings.names import Key, key_named
from service_precheck.stack.model.api.containers import Container
from service_precheck.stack.model.containers.gates import has_gate_image, is_gate
from service_precheck.stack.model.containers.resolved import (
    ResolvedContainer,
    as_started,
    resolved_containers,
)
from service_precheck.stack.model.containers.secrets import SecretValue
from service_precheck.stack.model.containers.settings import (
    SERVER_SCHEME,
    Candidate,
    candidates,
    in_variables,
)
from service_precheck.stack.model.names.hosts import place_of, service_at, set_with_pod
from service_precheck.stack.model.names.spelling import lookalikes
from service_precheck.stack.model.objects.networking import Service
from service_precheck.stack.model.objects.routers import Router
from service_precheck.stack.model.objects.stack import Stack, once_per_stack
from service_precheck.stack.model.objects.workloads import Workload
from service_precheck.stack.model.routing.selectors import servers
from service_precheck.targets.lines import TARGETS_VARIABLE

from .evidence import Evidence, Origin

# The servers that only one workload uses. Under None are those that all use.
_ByUser = dict[Workload | None, list[Candidate]]
# A server, with the kind and the name of the setting that contains it.
_Setting = tuple[Candidate, Origin, str]

# With fewer, a word in the names of both a workload and a Service may be a coincidence.
MIN_OWNERS = 3
MIN_USUAL_PORT = 80
_SHELL_VARIABLE = re.compile(r"\$(?:(\w++)|\{(\w++)(?::?-[^${}]*+)?\})")
# `APP_HOST` is the application's own name.
_OWN_CONNECTIONS = ("", "app", "base", "http", "server", "web")
_LONG_OPTION = re.compile(r"--|-[\w.-]{4}")
_NO_SERVER = re.compile(
    r"localhost(\..*)?|(127|0)\.[\d.]+|\d+\.\d+(\.\d+)?|kubernetes(\.default.*)?"
    r"|true|false|yes|no|on|off|none|null|nil|auto|default"
)
_DOCUMENTS = (".crt", ".html", ".md", ".pem", ".sql")


def addresses(workload: Workload, stack: Stack) -> Iterator[tuple[Candidate, Evidence]]:
    """Yield the servers that a workload's variables, arguments and files name."""
    for container in resolved_containers(workload, stack):
        if has_gate_image(container.spec):
            continue
        values = container.expanded()
        values.pop(TARGETS_VARIABLE, None)
        settings = chain(
            _in_variables(values, container), _in_arguments(values, container), _in_files(container)
        )
        for server, origin, name in settings:
            yield server, Evidence(origin, container.name, name)


def _in_variables(values: dict[str, str], container: ResolvedContainer) -> Iterator[_Setting]:
    namespace, stack = container.workload.namespace, container.stack
    for name, found in chain(in_variables(values), _despite_their_names(values, container)):
        server = _as_server(found, namespace, stack, is_setting=found.key.name == name)
        if server is None:
            continue
        is_outside = not place_of(found.host, namespace, stack)
        is_public_name = is_outside and _is_named_after(found.key, container.workload)
        if is_public_name and not SERVER_SCHEME.search(found.scheme):
            continue
        origin = Origin.VARIABLE if name in container.variables else Origin.SECRET
        yield server, origin, name
    for name, value in container.environment.items():
        if isinstance(value, SecretValue) and name not in values:
            for server in value.services(name, namespace, stack):
                yield server, Origin.SECRET, name


def _is_named_after(key: Key, workload: Workload) -> bool:
    """Return True for `SHOP_HOST` in the workload `shop`."""
    return key.is_address and key.connection == workload.name.rpartition("-")[2]


def _despite_their_names(
    values: dict[str, str], container: ResolvedContainer
) -> Iterator[tuple[str, Candidate]]:
    """Yield the servers in variables such as `REDIS_PUBLIC_URL`. The value outranks the name."""
    workload, stack = container.workload, container.stack
    for name, value in values.items():
        if not key_named(name).is_no_destination:
            continue
        for found in candidates(value):
            service = service_at(found.host, workload.namespace, stack)
            if service and workload in servers(service, stack):
                continue
            if SERVER_SCHEME.search(found.scheme):
                yield name, found
            elif service and key_named(name).ending == "host":
                yield name, found._replace(key=key_named("host"), is_sure=False)


def _in_arguments(values: dict[str, str], container: ResolvedContainer) -> Iterator[_Setting]:
    namespace, stack = container.workload.namespace, container.stack
    for found in candidates(_command_line(container.spec, values)):
        # A short option, as in `nc -z db`, often has no value of its own.
        option = found.key.name if _LONG_OPTION.match(found.key.name) else ""
        if server := _as_server(found, namespace, stack, is_setting=bool(option)):
            yield server, Origin.ARGUMENT, option


def _command_line(container: Container, values: dict[str, str]) -> str:
    """Return the application's command as one text, with the values of its variables."""
    words = container.words
    if is_gate(container):
        if "--" not in words:
            return ""
        words = words[words.index("--") + 1 :]
    # A script starts and ends on a line of its own.
    words = [f"\n{word}\n" if "\n" in word else word for word in words]
    script = as_started(" ".join(words), values)
    return _SHELL_VARIABLE.sub(lambda use: values.get(use[1] or use[2], use[0]), script)


def _in_files(container: ResolvedContainer) -> Iterator[_Setting]:
    workload, stack = container.workload, container.stack
    for path, content in container.mounted.items():
        if isinstance(content, SecretValue):
            for server in content.services(PurePosixPath(path).name, workload.namespace, stack):
                yield server, Origin.SECRET, path
        elif isinstance(content, str) and not path.endswith(_DOCUMENTS):
            users = _in_file(workload.namespace, content, stack)
            for server in (*users.get(None, ()), *users.get(workload, ())):
                yield server, Origin.FILE, path


@once_per_stack
def _readers(stack: Stack) -> dict[tuple[str, str], set[Workload]]:
    """Return the workloads that mount each file, by its namespace and its content."""
    readers = defaultdict[tuple[str, str], set[Workload]](set)
    for workload in stack.workloads:
        for container in resolved_containers(workload, stack):
            for content in container.files.values():
                readers[workload.namespace, content].add(workload)
    return readers


@once_per_stack
def _in_file(namespace: str, content: str, stack: Stack) -> _ByUser:
    """Return the servers in a file.

    A shared file may list a database for each of its readers: `cart-db`, `user-db` and so on. Each
    then belongs only to the workload with the matching name.
    """
    readers = _readers(stack).get((namespace, content), set())
    by_word = _by_unique_word(readers)
    users: _ByUser = defaultdict(list)
    for found in candidates(content):
        complete = _with_default_port(found, namespace, stack)
        server = _as_server(complete, namespace, stack, is_setting=False)
        if server is None:
            continue
        service = service_at(server.host, namespace, stack)
        if service is None:
            # Files often have sections for parts that are not installed.
            users[None].append(server._replace(is_sure=False))
        elif readers.isdisjoint(servers(service, stack)):
            owners = (by_word[word] for word in service.name.split("-") if word in by_word)
            users[next(owners, None)].append(server)
        else:
            users[None].append(server)
    if len(users.keys() - {None}) >= MIN_OWNERS:
        return users
    return {None: list(chain(*users.values()))}


def _with_default_port(found: Candidate, namespace: str, stack: Stack) -> Candidate:
    """Give a bare host outside the stack the port of the product that its key or section names."""
    is_bare = found.key.is_address and not found.scheme and found.port is None
    if not is_bare or "." not in found.host or service_at(found.host, namespace, stack):
        return found
    product = key_named(f"{found.section} {found.key.name}").backing_service
    return (
        found._replace(port=product.default_port) if product and not product.serves_http else found
    )


def _by_unique_word(workloads: set[Workload]) -> dict[str, Workload]:
    """Return the workloads by the words that no other one has in its name."""
    by_word = defaultdict(list)
    for workload in workloads:
        for word in set(workload.name.split("-")):
            by_word[word].append(workload)
    return {word: named[0] for word, named in by_word.items() if len(named) == 1}


def _as_server(
    found: Candidate, namespace: str, stack: Stack, *, is_setting: bool
) -> Candidate | None:
    """Return a candidate, or None if it is probably another word.

    `is_setting` is True if its key is a variable or an option, not just a word in a longer text.
    """
    if _is_mere_word(found, namespace, stack):
        if found.port and _is_misspelt(found, namespace, stack):
            return found._replace(is_sure=False)
        return None
    if _NO_SERVER.fullmatch(found.host):
        return None
    service = service_at(found.host, namespace, stack)
    if service is None:
        return found if _is_other_server(found, namespace, stack, is_setting=is_setting) else None
    if _is_clearly_host(found) or _has_likely_port(found, service):
        return found
    if is_setting and _may_name_service(found):
        return found._replace(is_sure=False)
    return None


def _is_clearly_host(found: Candidate) -> bool:
    return bool(found.scheme) or ".svc" in found.host or found.key.is_address


def _is_mere_word(found: Candidate, namespace: str, stack: Stack) -> bool:
    if _is_clearly_host(found) or "." in found.host:
        return False
    return service_at(found.host, namespace, stack) is None


def _has_likely_port(found: Candidate, service: Service) -> bool:
    if not found.port:
        return False
    # `redis:7` is an image.
    return found.port >= MIN_USUAL_PORT or found.port in service.ports


def _may_name_service(found: Candidate) -> bool:
    """Return True if a setting hardly has the name of a Service by accident."""
    if found.key.is_name:
        return False
    # The host `cart` may be in `CART` or in `CART_SERVICE`.
    return not found.host.isalnum() or "".join(found.key.words).endswith((found.host, "service"))


def _is_misspelt(found: Candidate, namespace: str, stack: Stack) -> bool:
    """Return True if a Service has the port, and almost the name."""
    return any(
        isinstance(other, Service) and found.port in other.ports and is_typo(found.host, other.name)
        for other in lookalikes("service", namespace, found.host, stack)
    )


def _is_other_server(found: Candidate, namespace: str, stack: Stack, *, is_setting: bool) -> bool:
    """Return True if a host is clearly a server, although the stack has no Service for it."""
    host, key, has_port = found.host, found.key, bool(found.port)
    if "_" in host or host in _public_hosts(stack) or set_with_pod(host, namespace, stack):
        return False
    if SERVER_SCHEME.search(found.scheme):
        return True
    if not key.is_address and not found.scheme:
        return has_port and ".svc" in host
    # In a file, `http://pool` may be a name that the file defines.
    is_complete = has_port or "." in host or (is_setting and found.scheme)
    if is_complete and place_of(host, namespace, stack):
        return True
    if not is_setting:
        return has_port and not found.scheme
    if key.names_backing_service and not found.scheme and not host.endswith(DATABASE_FILES):
        return True
    is_named = key.ending in ("host", "hosts", "endpoint")
    return key.connection not in _OWN_CONNECTIONS and (has_port or is_named)


@once_per_stack
def _public_hosts(stack: Stack) -> set[str]:
    """Return the names under which browsers reach the stack."""
    return {host for router in stack.all(Router) for host in router.hosts}
