"""Find the addresses of servers in the settings of a workload."""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import dataclass
from enum import Enum, auto
from pathlib import PurePosixPath

from service_precheck.kubernetes.objects import Json, text, values_at
from service_precheck.targets.grammar import TARGETS_VARIABLE

from .containers import as_started, command, environment, expanded, mounted
from .evidence import Evidence, Origin
from .names import place_of, service_at, set_of
from .objects import Stack, Workload, once_per_stack
from .secrets import SecretValue
from .settings import SERVER_SCHEME, Candidate, Meaning, candidates, in_variables
from .waits import containers, has_gate_image, is_gate

MIN_USUAL_PORT = 80
_SHELL_VARIABLE = re.compile(r"\$(?:(\w++)|\{(\w++)(?::?-[^${}]*+)?\})")
_NO_SERVER = re.compile(
    r"localhost(\..*)?|(127|0)\.[\d.]+|\d+\.\d+(\.\d+)?|kubernetes(\.default.*)?"
    r"|true|false|yes|no|on|off|none|null|nil|auto|default"
)
# `APP_HOST` is the application's own name.
_OWN_STEMS = ("", "app", "base", "http", "server", "web")
_DOCUMENTS = (".crt", ".html", ".md", ".pem", ".sql")


class Form(Enum):
    """The whole value of a variable: one server in one of three forms, or any OTHER text."""

    HOST = auto()
    HOST_PORT = auto()
    URL = auto()
    OTHER = auto()


@dataclass(frozen=True)
class Endpoint:
    """A server that a setting names.

    port: None if the settings do not give one, or if it is unknown.
    scheme: that of the URL, as written but without `jdbc:`, or "".
    is_sure: False if the host may be another word, or if the workload may not use the setting.
    form: that of the variable `evidence.name`. It is OTHER for arguments and files.
    """

    host: str
    port: int | None
    evidence: Evidence
    scheme: str = ""
    is_sure: bool = True
    form: Form = Form.OTHER


def endpoints(workload: Workload, stack: Stack) -> Iterator[Endpoint]:
    """Yield the servers that a workload's variables, arguments and files name, each once."""
    for container, _ in containers(workload):
        if not has_gate_image(container):
            reader = _Reader(container, workload, stack)
            yield from dict.fromkeys((*reader.variables(), *reader.arguments(), *reader.files()))


class _Reader:
    """Reads the settings of one container."""

    def __init__(self, container: Json, workload: Workload, stack: Stack) -> None:
        self._container, self._workload, self._stack = container, workload, stack
        self._given = environment(container, workload, stack)
        self._values = expanded(container, workload, stack)
        self._values.pop(TARGETS_VARIABLE, None)

    def variables(self) -> Iterator[Endpoint]:
        for name, found in in_variables(self._values):
            origin = Origin.VARIABLE if isinstance(self._given[name], str) else Origin.SECRET
            yield from self._judged(found, origin, name, _form(self._values[name], found))
        for name, value in self._given.items():
            if isinstance(value, SecretValue) and name not in self._values:
                for found in value.services(name, self._workload.namespace, self._stack):
                    yield from self._judged(found, Origin.SECRET, name)

    def arguments(self) -> Iterator[Endpoint]:
        words, values = command(self._container), self._values
        if words and is_gate(self._container):
            words = words[words.index("--") + 1 :] if "--" in words else []
        script = as_started(
            " ".join(f"\n{word}\n" if "\n" in word else word for word in words), values
        )
        script = _SHELL_VARIABLE.sub(lambda use: values.get(use[1] or use[2], use[0]), script)
        for found in candidates(script):
            option = found.key.name if found.key.name.startswith("-") else ""
            yield from self._judged(found, Origin.ARGUMENT, option)

    def files(self) -> Iterator[Endpoint]:
        for path, content in mounted(self._container, self._workload, self._stack).items():
            if isinstance(content, SecretValue):
                name = PurePosixPath(path).name
                for found in content.services(name, self._workload.namespace, self._stack):
                    yield from self._judged(found, Origin.SECRET, path)
            elif not path.endswith(_DOCUMENTS):
                for found in candidates(content):
                    yield from self._judged(found, Origin.FILE, path)

    def _judged(
        self, found: Candidate, origin: Origin, name: str, form: Form = Form.OTHER
    ) -> Iterator[Endpoint]:
        """Yield the endpoint for a candidate, unless it is probably another word."""
        if _NO_SERVER.fullmatch(found.host):
            return
        is_setting = bool(name) and found.key.name == name
        if service := service_at(found.host, self._workload.namespace, self._stack):
            # `redis:7` is an image.
            has_port = found.port in service.ports or (found.port or 0) >= MIN_USUAL_PORT
            is_sure = (
                bool(found.scheme or has_port or ".svc" in found.host)
                or found.key.meaning is Meaning.HOST
            )
            is_distinct = not found.host.isalnum() or name.lower().endswith((found.host, "service"))
            is_likely = is_setting and is_distinct and found.key.meaning is not Meaning.NAME
        else:
            is_likely = self._is_other_server(found, is_setting=is_setting)
            # Files often have sections for parts that are not installed.
            is_sure = is_likely and origin is not Origin.FILE
        if is_sure or is_likely:
            evidence = Evidence(origin, text(self._container, "name"), name)
            is_sure = is_sure and not found.is_default
            yield Endpoint(found.host, found.port or None, evidence, found.scheme, is_sure, form)

    def _is_other_server(self, found: Candidate, *, is_setting: bool) -> bool:
        """Return True if a host is clearly a server, although the stack has no Service for it."""
        key = found.key
        is_pod = self._stack.named("statefulset", self._workload.namespace, set_of(found.host))
        if is_pod or found.host in _public_hosts(self._stack):
            return False
        if SERVER_SCHEME.search(found.scheme):
            return True
        if key.meaning is not Meaning.HOST and not found.scheme:
            return bool(found.port) and ".svc" in found.host
        is_inside = place_of(found.host, self._workload.namespace, self._stack) is not None
        if is_inside and (found.port or "." in found.host or (is_setting and found.scheme)):
            return True
        if not is_setting:
            return bool(found.port) and not found.scheme
        is_own = key.stem in _OWN_STEMS or key.stem in self._workload.name.split("-")[-1:]
        return not is_own and bool(
            found.port or key.name.lower().endswith(("host", "hosts", "endpoint"))
        )


@once_per_stack
def _public_hosts(stack: Stack) -> set[str]:
    """Return the names under which browsers reach the stack."""
    paths = {"HTTPRoute": "spec.hostnames.*", "Ingress": "spec.rules.*.host"}
    routes = (resource for resource in stack.objects if resource.kind in paths)
    return {str(host) for route in routes for host in values_at(route.manifest, paths[route.kind])}


def _form(value: str, found: Candidate) -> Form:
    if found.scheme and value.removeprefix("jdbc:").startswith(f"{found.scheme}://"):
        return Form.URL if value.count("://") == 1 and " " not in value else Form.OTHER
    forms = {found.host: Form.HOST, f"{found.host}:{found.port}": Form.HOST_PORT}
    return forms.get(value, Form.OTHER)
