"""The variants of a story: with its gates, or with something else in their place.

- ours: the gate
- `NOTHING`: nothing
- nslookup loop: one container that waits for one name after another
- wait4x: one container for each command line that it needs, one after another

The loop can wait only for names. wait4x has no groups, quorums or MySQL roles. So it waits for:

- all members of a group; for `any`, only the first member that is not a file
- a login instead of a role
- an open port instead of a quorum

Without our gate, a Job may need retries to succeed. So we remove its `backoffLimit`, and the Job
gets the default number of retries.
"""

import copy
from collections.abc import Iterator
from typing import Any

from bench.competitors import GATE, NSLOOKUP, WAIT4X
from bench.launch import Failed
from harness.command_line import understand
from service_precheck.protocols.http.options import JSON
from service_precheck.targets.groups import Group, Node, leaves
from service_precheck.targets.target import Target
from tools.cluster.images import REGISTRY

from . import images

NOTHING = "no gates"
VARIANTS = (GATE, NOTHING, NSLOOKUP, WAIT4X)
# The name of the gates in the examples. Containers that replace them have names that start with it.
CONTAINER = "precheck"

Object = dict[str, Any]


def rewritten(objects: list[Object], variant: str) -> list[Object]:
    """Return the objects of a story with their gates replaced."""
    made = copy.deepcopy(objects)
    for resource in made:
        spec = pod_spec(resource)
        if spec is None or variant == GATE:
            continue
        containers: list[Object] = []
        for container in spec.get("initContainers", ()):
            containers += instead(container, spec, variant) if is_gate(container) else [container]
        spec["initContainers"] = containers
        resource["spec"].pop("backoffLimit", None)
    return made


def ungated(objects: list[Object]) -> list[Object]:
    """Return the objects without their gates, but otherwise unchanged."""
    made = copy.deepcopy(objects)
    for resource in made:
        spec = pod_spec(resource)
        if spec is not None:
            kept = [
                container for container in spec.get("initContainers", ()) if not is_gate(container)
            ]
            spec["initContainers"] = kept
    return made


def pod_spec(resource: Object) -> Object | None:
    """Return the pod spec of a workload, or None if the object is not a workload."""
    spec: Object | None = resource.get("spec", {}).get("template", {}).get("spec")
    return spec


def is_gate(container: Object) -> bool:
    """Return whether this init container is a gate, or replaces one."""
    return str(container["name"]).partition("-")[0] == CONTAINER


def instead(gate: Object, spec: Object, variant: str) -> list[Object]:
    """Return the containers that replace a gate."""
    # A variable from a Secret has no value here. The replacements do not need it.
    variables = {each["name"]: each.get("value", "unknown") for each in gate.get("env", ())}
    targets = understand(gate["args"], variables).root
    if variant == NSLOOKUP:
        image = f"{REGISTRY}/{images.LOOP}"
        return [{"name": CONTAINER, "image": image, "args": names(targets)}]
    if variant == WAIT4X:
        image = f"{REGISTRY}/{images.WAIT4X}"
        # The arguments refer to the password as `$(DB_PASSWORD)`. The kubelet replaces this with
        # the value of the variable, so the container needs the app's environment.
        env = spec["containers"][0].get("env", [])
        return [
            {
                "name": f"{CONTAINER}-{index}",
                "image": image,
                "args": [*words, "--timeout", "0"],
                "env": env,
            }
            for index, words in enumerate(commands(targets))
        ]
    return []


def names(targets: Node) -> list[str]:
    """Return all host names in the targets, without duplicates."""
    found: dict[str, None] = {}
    for leaf in leaves(targets):
        hosts = [host for host, _ in leaf.hosts] or [leaf.host]
        found |= dict.fromkeys(host for host in hosts if host)
    return list(found)


def commands(targets: Node) -> list[list[str]]:
    """Return the closest equivalent command lines of wait4x, as few as possible.

    One command line can have several addresses of one protocol, except for DNS. Each URL has its
    own condition.
    """
    lines: dict[tuple[str, ...], list[str]] = {}
    for words in dict.fromkeys(map(tuple, _asked(targets))):
        if words[0] in ("tcp", "mysql"):
            lines.setdefault(words[:1], [words[0]]).append(words[1])
        else:
            lines[words] = list(words)
    return list(lines.values())


def _asked(node: Node) -> Iterator[list[str]]:
    if isinstance(node, Group):
        members = node.members
        if node.kind == "any":
            members = tuple(
                member
                for member in node.members
                if isinstance(member, Group) or member.scheme.name != "file"
            )[:1]
        for member in members:
            yield from _asked(member)
        return
    match node.scheme.name:
        case "dns":
            yield ["dns", "A", node.host]
        case "tcp":
            yield ["tcp", f"{node.host}:{node.port}"]
        case "zookeeper":
            for host, port in node.hosts:
                yield ["tcp", f"{host}:{port}"]
        case "mysql":
            yield ["mysql", f"{node.user}:$(DB_PASSWORD)@tcp({node.host}:{node.port}){node.path}"]
        case "http":
            url = f"http://{node.where()}{node.path}?{node.query}"
            yield ["http", url, "--expect-body-json", _found_by(node)]
        case other:
            raise Failed(f"no command line of wait4x is defined for {other}")


def _found_by(target: Target) -> str:
    """Return wait4x's query for an array element that has all the values that the target
    requires."""
    query = ""
    for text in target[JSON]:
        where, _, value = text.partition(":")
        array, _, field = where.partition("[0].")
        wanted = value if value.isdigit() else f'"{value}"'
        query = f"{query}#|#({field}=={wanted})" if query else f"{array}.#({field}=={wanted})"
    return query
