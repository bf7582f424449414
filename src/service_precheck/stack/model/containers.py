"""Read the containers of a pod, and what each gets: its command, its variables and its files.

Values from objects that are not in the stack are unknown. Of a Secret, only addresses are known.
"""

from __future__ import annotations

import re
from collections import ChainMap
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, replace
from enum import StrEnum
from itertools import product

from service_precheck.kubernetes.objects import Json, part, parts, text
from service_precheck.stack.shell.expansion import SECRET_NAME
from service_precheck.stack.shell.script import SHELLS, Command, commands_of
from service_precheck.targets.parsing.variables import REFERENCE

from .objects import Object, Stack, Workload, once_per_stack
from .secrets import SecretValue, values_of
from .settings import Meaning, key_named

GATES = ("precheck", "service-precheck")
# Linux starts no program with a longer variable.
MAX_VARIABLE_LENGTH = 128 * 1024
# This variable takes the place of a value that kustomize would copy from a Secret.
MASKED = "MASKED"
VARIABLE = re.compile(r"\$\(([A-Za-z_.-][\w.-]*)\)")
# The images whose entrypoint is a known tool.
_TOOL_IMAGE = re.compile(r"dockerize|wait4x|(?:k8s-)?wait-for|(?:curl|kubectl)(?=[:@][^/]*$|$)")
_NAMESPACE_FILE = "/run/secrets/kubernetes.io/serviceaccount/namespace"
# The container runtime sets these variables.
_AUTOMATIC = ("HOME", "HOSTNAME", "PATH")
# Kubernetes sets these variables, the service links, for each Service. Those that match `url`
# contain `tcp://IP:PORT`.
_LINK = re.compile(
    r"(?P<service>[A-Z\d_]{1,63}?)_(?:SERVICE_(?:HOST|PORT(?:_\w+)?)"
    r"|PORT_\d+_(?:TCP|UDP|SCTP)_(?:ADDR|PORT|PROTO)|(?P<url>PORT(?:_\d+_(?:TCP|UDP|SCTP))?))"
)
_LINK_USE = re.compile(r"\b(?P<service>[A-Z\d_]+)_SERVICE_(?:HOST|PORT)\b")


class Where(StrEnum):
    """The part of a pod in which a wait runs."""

    INIT = "init container"
    MAIN = "container"
    SIDECAR = "sidecar"
    READINESS_PROBE = "readiness probe"
    STARTUP_PROBE = "startup probe"


PROBES = (Where.READINESS_PROBE, Where.STARTUP_PROBE)


@dataclass(frozen=True)
class Source:
    """A reference to a `configMap` or a `secret`. `key` is "" for all of its keys.

    `paths` has the key for each file of a volume. It is empty if each key becomes a file.
    """

    kind: str
    name: str
    key: str
    is_optional: bool
    paths: dict[str, str]

    def resource(self, workload: Workload, stack: Stack) -> Object | None:
        """Return the object that a workload gets, if it is in the stack."""
        return stack.named(self.kind.lower(), workload.namespace, self.name)

    def data(self, workload: Workload, stack: Stack) -> Mapping[str, str | SecretValue]:
        """Return the known values of that object."""
        return _data(found, stack) if (found := self.resource(workload, stack)) else {}


def sources(entry: Json) -> Iterator[Source]:
    """Yield the references in an item of `env`, `envFrom` or `volumes`."""
    holders = parts(entry, "projected", "sources") or [part(entry, "valueFrom") or entry]
    for holder, kind, suffix in product(holders, ("configMap", "secret"), ("", "Ref", "KeyRef")):
        if fields := part(holder, kind + suffix):
            name = text(fields, "name") or text(fields, "secretName")
            paths = {text(item, "path"): text(item, "key") for item in parts(fields, "items")}
            yield Source(kind, name, text(fields, "key"), bool(fields.get("optional")), paths)


def containers(workload: Workload) -> list[tuple[Json, Where]]:
    """Return the containers of a workload's pods in their order, with INIT, SIDECAR or MAIN."""
    found = [
        (container, Where.SIDECAR if text(container, "restartPolicy") == "Always" else Where.INIT)
        for container in parts(workload.pod, "initContainers")
    ]
    found += ((container, Where.MAIN) for container in parts(workload.pod, "containers"))
    if workload.injected_gate:
        first = next((at for at, (_, where) in enumerate(found) if where != Where.SIDECAR), 0)
        found.insert(first, (workload.injected_gate, Where.INIT))
    return found


def command(container: Json) -> list[str]:
    """Return the command of a container, followed by its arguments."""
    lists = (container.get("command"), container.get("args"))
    return [str(word) for words in lists if isinstance(words, list) for word in words]


def as_started(word: str, values: Mapping[str, str]) -> str:
    """Return a text as Kubernetes passes it on: it replaces `$(NAME)`, but not `$$(NAME)`."""
    if "$(" not in word:
        return word
    inserted = 0

    def value_of(use: re.Match[str]) -> str:
        nonlocal inserted
        value = values.get(use[1], use[0])
        inserted += len(value)
        # Variables that repeat each other would fill the memory.
        return value if inserted <= MAX_VARIABLE_LENGTH else use[0]

    return "$(".join(VARIABLE.sub(value_of, piece) for piece in word.split("$$("))


@once_per_stack
def commands_run(container: Json, workload: Workload, stack: Stack) -> list[Command]:
    """Return the commands that a container runs, including those in scripts from ConfigMaps."""
    if not command(container):
        return []
    values = dict(links(container, workload, stack))
    given = variables(container, workload, stack) | secret_addresses(container, workload, stack)
    public = {name: value for name, value in given.items() if not SECRET_NAME.search(name)}
    values |= {name: as_started(value, values | public) for name, value in public.items()}
    words = [as_started(word, values).replace("$${", "${") for word in command(container)]
    if words and not container.get("command"):
        # If an image has no entrypoint, the arguments start with the program.
        tool = _TOOL_IMAGE.search(text(container, "image"))
        if tool and words[0] not in (*SHELLS, tool[0]) and not words[0].startswith(("/", "./")):
            words.insert(0, tool[0])
        elif words[0] == "-c":
            words.insert(0, "sh")
        elif not re.fullmatch(r"[\w./][\w./-]*", words[0]):
            words.insert(0, "entrypoint")
    names = (text(variable, "name") for variable in parts(container, "env"))
    commands = commands_of(
        words,
        {name: f"${{{name}}}" for name in names} | values,
        files(container, workload, stack) | {_NAMESPACE_FILE: workload.namespace},
        lambda name: may_set(name, container, workload, stack),
    )
    return [_with_values(step, values) if step.program in GATES else step for step in commands]


def _with_values(gate: Command, values: Mapping[str, str]) -> Command:
    """Return a call of the gate with each `env(NAME)` replaced, by `${NAME}` if it is unknown."""
    inserted = 0

    def value(use: re.Match[str]) -> str:
        nonlocal inserted
        unknown = f"${{{use[1]}}}"
        found = gate.variables.get(use[1], values.get(use[1], unknown))
        inserted += len(found)
        # Many uses of a long value would fill the memory.
        return found if inserted <= MAX_VARIABLE_LENGTH else unknown

    return replace(gate, arguments=tuple(REFERENCE.sub(value, word) for word in gate.arguments))


@once_per_stack
def environment(container: Json, workload: Workload, stack: Stack) -> dict[str, str | SecretValue]:
    """Return the variables of a container whose values are in the stack."""
    found: dict[str, str | SecretValue] = {}
    for entry in parts(container, "envFrom"):
        for source in sources(entry):
            data = source.data(workload, stack)
            found |= {text(entry, "prefix") + name: value for name, value in data.items()}
    for variable in parts(container, "env"):
        name = text(variable, "name")
        found.pop(name, None)
        if variable.get("value") is not None:
            found[name] = str(variable["value"])
        elif text(variable, "valueFrom", "fieldRef", "fieldPath") == "metadata.namespace":
            found[name] = workload.namespace
        for source in sources(variable):
            if source.key in (data := source.data(workload, stack)):
                found[name] = data[source.key]
    return found


def variables(container: Json, workload: Workload, stack: Stack) -> dict[str, str]:
    """Return the variables of a container whose values are known, except those from Secrets."""
    return _public(environment(container, workload, stack))


def secret_addresses(container: Json, workload: Workload, stack: Stack) -> dict[str, str]:
    """Return the variables from Secrets that contain an address, with nothing but this address."""
    return {
        name: address
        for name, value in environment(container, workload, stack).items()
        if isinstance(value, SecretValue)
        and (address := value.address(name, workload.namespace, stack))
    }


def expanded(container: Json, workload: Workload, stack: Stack) -> dict[str, str]:
    """Return the variables and the addresses from Secrets, with each `$(NAME)` replaced."""
    values = secret_addresses(container, workload, stack)
    known = ChainMap(values, links(container, workload, stack))
    for name, value in variables(container, workload, stack).items():
        if key_named(name).meaning is not Meaning.LOGIN:
            values[name] = as_started(value, known)[:MAX_VARIABLE_LENGTH]
    return values


def may_have(
    name: str, container: Json, workload: Workload, stack: Stack, *, as_port: bool = False
) -> bool:
    """Return True if its manifest, Kubernetes or the runtime may give a container a variable.

    With `as_port`, a service link that contains a URL does not count.
    """
    if name in (*_AUTOMATIC, MASKED) or may_set(name, container, workload, stack):
        return True
    link = _LINK.fullmatch(name)
    if not link or (as_port and link["url"]):
        return False
    return _may_link(_service_of(link), workload, stack)


def linked_service(name: str, container: Json, workload: Workload, stack: Stack) -> str:
    """Return the name of the Service without which a container lacks a variable, or ""."""
    link = _LINK.fullmatch(name)
    if not link or link["service"] == "KUBERNETES" or may_set(name, container, workload, stack):
        return ""
    return _service_of(link)


def _service_of(link: re.Match[str]) -> str:
    return link["service"].lower().replace("_", "-")


def _may_link(name: str, workload: Workload, stack: Stack) -> bool:
    """Return True if a workload may get the variables of a Service, even an unknown one."""
    service = stack.services.get((workload.namespace, name))
    has_no_address = service and not service.has_cluster_ip
    are_on = workload.pod.get("enableServiceLinks") is not False
    return name == "kubernetes" or (are_on and not has_no_address)


def may_set(name: str, container: Json, workload: Workload, stack: Stack) -> bool:
    """Return True if the manifest of a container may set a variable."""
    for entry in parts(container, "envFrom"):
        is_known = any(s.kind != "secret" and s.data(workload, stack) for s in sources(entry))
        if name.startswith(text(entry, "prefix")) and not is_known:
            return True
    is_listed = any(text(variable, "name") == name for variable in parts(container, "env"))
    return is_listed or name in variables(container, workload, stack)


@once_per_stack
def links(container: Json, workload: Workload, stack: Stack) -> dict[str, str]:
    """Return the service links that a container mentions. The name replaces the address."""
    texts = (
        *command(container),
        *variables(container, workload, stack).values(),
        *files(container, workload, stack).values(),
    )
    found = {}
    for content in (content for content in texts if "_SERVICE_" in content):
        for link in _LINK_USE.finditer(content):
            if port := _linked_port(name := _service_of(link), workload, stack):
                found[link[0]] = name if link[0].endswith("HOST") else str(port)
    return found


def _linked_port(name: str, workload: Workload, stack: Stack) -> int | None:
    """Return the first port of a Service in the stack, if a workload gets its links."""
    service = stack.services.get((workload.namespace, name))
    return next(iter(service.ports), None) if service and _may_link(name, workload, stack) else None


def files(container: Json, workload: Workload, stack: Stack) -> dict[str, str]:
    """Return the paths and texts of the files that a container gets from ConfigMaps."""
    return _public(mounted(container, workload, stack))


@once_per_stack
def mounted(container: Json, workload: Workload, stack: Stack) -> dict[str, str | SecretValue]:
    """Return the paths and contents of a container's files from ConfigMaps and Secrets."""
    volumes = {text(volume, "name"): volume for volume in parts(workload.pod, "volumes")}
    found: dict[str, str | SecretValue] = {}
    for mount in parts(container, "volumeMounts"):
        data: dict[str, str | SecretValue] = {}
        for source in sources(volumes.get(text(mount, "name"), {})):
            values = source.data(workload, stack)
            data |= {path: values.get(key, "") for path, key in source.paths.items()} or values
        path = text(mount, "mountPath").rstrip("/")
        if single := text(mount, "subPath"):
            found[path] = data.get(single, "")
        else:
            found |= {f"{path}/{name}": content for name, content in data.items()}
    return found


def uses_config_maps(workload: Workload) -> bool:
    """Return True if a workload refers to a ConfigMap, besides the one that every pod gets."""
    entries = parts(workload.pod, "volumes")
    for container, _ in containers(workload):
        entries += (*parts(container, "env"), *parts(container, "envFrom"))
    found = (source for entry in entries for source in sources(entry) if source.kind != "secret")
    return any(source.name not in ("", "kube-root-ca.crt") for source in found)


@once_per_stack
def _data(resource: Object, _: Stack) -> Mapping[str, str | SecretValue]:
    if resource.kind.lower() == "secret":
        return values_of(resource)
    return {str(key): str(value) for key, value in part(resource.manifest, "data").items()}


def _public(values: Mapping[str, str | SecretValue]) -> dict[str, str]:
    return {name: value for name, value in values.items() if isinstance(value, str)}
