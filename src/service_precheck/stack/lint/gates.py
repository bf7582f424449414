"""Find mistakes in the container and the arguments of a gate."""

from __future__ import annotations

import posixpath
import re
from collections.abc import Iterator

from service_precheck.core.errors import similar
from service_precheck.kubernetes.objects import Json, parts, text
from service_precheck.protocols.kube.options import NODE_NAME_HINT, Spec
from service_precheck.stack.model.containers import (
    Where,
    command,
    containers,
    linked_service,
    may_have,
    may_set,
)
from service_precheck.stack.model.gates import Gate, gate, has_gate_image, is_gate
from service_precheck.stack.model.objects import Stack, Workload
from service_precheck.stack.model.spelling import lookalikes
from service_precheck.stack.model.waits import targets_of
from service_precheck.stack.shell.script import SHELLS
from service_precheck.targets.extras import FULL_IMAGE

from .findings import Finding, Level, Rule, missing

# Another name, or a tag such as `1.0-psql`, may belong to an image with more programs.
_OWN_IMAGE = re.compile(
    r"(?:.*/)?service-precheck(?::(?P<tag>latest|full|v?\d[\d.]*(?:-full)?))?(?P<digest>@.*)?"
)
# The programs of the image, and the folders with its libraries or with files of the container
# runtime.
_PRESENT = (
    *(f"/usr/bin/{name}" for name in ("precheck", "python3", "python3.11", "service-precheck")),
    *("/dev", "/lib", "/lib64", "/proc", "/usr/lib", "/usr/lib64"),
)


def check_gates(workload: Workload, stack: Stack) -> Iterator[Finding]:
    """Yield the mistakes in the gates of a workload, and in its other uses of the gate's image."""
    for container, where in containers(workload):
        if is_gate(container):
            found = gate(container, workload, stack)
            for mistake in found.mistakes:
                given = f" ({mistake.given!r})" if mistake.given else ""
                problem = f"the gate rejects its input: {mistake.wrong}{given}"
                yield Finding(Level.ERROR, Rule.TARGET, workload, problem, mistake.right)
            if has_gate_image(container):
                yield from _variables(found, container, workload, stack)
                yield from _programs(found, container, workload, stack)
            yield from _warnings(found, where, workload)
        elif has_gate_image(container) and container.get("command") and command(container):
            yield from _command(command(container)[0], container, workload, stack)


def _command(program: str, container: Json, workload: Workload, stack: Stack) -> Iterator[Finding]:
    """Yield an error if the gate's image must run another program than the gate, but lacks it."""
    name, remedy = text(container, "name"), "remove command, and write the targets into args"
    if program.rpartition("/")[2] in SHELLS:
        problem = f"the container {name} runs {program}, but the gate's image has no shell"
        yield Finding(Level.ERROR, Rule.SHELL, workload, problem, remedy)
    elif _lacks(program, container, workload, stack):
        # The message omits the command, because a target may contain a password.
        problem = f"the command of the container {name} is not a program in the gate's image"
        yield Finding(Level.ERROR, Rule.PROGRAM, workload, problem, remedy)


def _variables(found: Gate, container: Json, workload: Workload, stack: Stack) -> Iterator[Finding]:
    """Yield the variables that a gate lacks: its node's name, or the links of a missing Service."""
    for target in found.leaves:
        is_local = target.scheme.name == "kube" and Spec.from_target(target).same_node
        if is_local and not may_have("NODE_NAME", container, workload, stack):
            problem = f"it waits for {target}, but the environment variable NODE_NAME is not set"
            yield Finding(Level.ERROR, Rule.TARGET, workload, problem, NODE_NAME_HINT)
    for name in found.unknown:
        service = linked_service(name, container, workload, stack)
        if service and (workload.namespace, service) not in stack.services:
            others = lookalikes("service", workload.namespace, service, stack)
            near = similar(service, (other.name for other in others))
            action = f"waits for env({name})"
            yield missing(workload, action, f"service {service}", near, is_sure=False)


def _programs(found: Gate, container: Json, workload: Workload, stack: Stack) -> Iterator[Finding]:
    """Yield an error for each program or extra that a gate needs, but that its container lacks."""
    programs = [
        target.path
        for node in found.targets
        if not node.option("optional")
        for target in targets_of(node)
        if target.scheme.name == "exec" and not target.flag("optional")
    ]
    name, words = text(container, "name"), command(container)
    # If the arguments are those of another tool, the word after `--` may be a second waiter.
    if "--" in words and not found.mistakes:
        programs += words[words.index("--") + 1 :][:1]
    for program in programs:
        if _lacks(program, container, workload, stack):
            # This may be a whole command in quotes, with a password in it.
            shown = program if re.fullmatch(r"[\w./-]+", program) else "a program"
            problem = f"the container {name} runs {shown}, which the gate's image does not have"
            remedy = "add the gate to your application's image, and use that image"
            yield Finding(Level.ERROR, Rule.PROGRAM, workload, problem, remedy)
    modules = {package.module for leaf in found.leaves for package in leaf.scheme.requires(leaf)}
    if (needed := ", ".join(sorted(modules))) and _lacks_extras(container):
        problem = f"the container {name} needs {needed}, which the default image does not have"
        yield Finding(Level.ERROR, Rule.PROGRAM, workload, problem, f"use the image {FULL_IMAGE}")


def _warnings(found: Gate, where: Where, workload: Workload) -> Iterator[Finding]:
    """Yield the warnings about ClickHouse's native ports, and about time limits."""
    for target in found.leaves:
        if target.scheme.name == "clickhouse" and target.port in (9000, 9440):
            problem = f"it waits for ClickHouse's native port {target.port}, but the gate uses HTTP"
            yield Finding(Level.WARNING, Rule.PORT, workload, problem, "use 8123, or 8443 for TLS")
    limit = "--timeout" if found.options.get("timeout") else ""
    if any(node.option("timeout") and not node.option("optional") for node in found.targets):
        limit = limit or "#timeout="
    if where == Where.INIT and limit:
        problem = (
            f"the gate in an init container has {limit}. If it gives up, Kubernetes starts it "
            "again only after longer and longer pauses"
        )
        remedy = f"remove {limit}, and limit the rollout with progressDeadlineSeconds"
        yield Finding(Level.WARNING, Rule.TIME_LIMIT, workload, problem, remedy)


def _lacks(program: str, container: Json, workload: Workload, stack: Stack) -> bool:
    """Return True if a container with the gate's own image cannot have a program."""
    if not _OWN_IMAGE.fullmatch(text(container, "image")) or not program or "$(" in program:
        return False
    if "/" not in program and may_set("PATH", container, workload, stack):
        return False
    folder = text(container, "workingDir") if "/" in program else "/usr/bin"
    path = posixpath.join(folder, program)
    if ".." in path.split("/"):
        # The path may lead through a link in a volume.
        return False
    mounts = (text(mount, "mountPath") for mount in parts(container, "volumeMounts"))
    return not any(_folder(path).startswith(_folder(present)) for present in (*_PRESENT, *mounts))


def _lacks_extras(container: Json) -> bool:
    """Return True if a container has the default image. A mere digest may be that of `full`."""
    image = _OWN_IMAGE.fullmatch(text(container, "image"))
    if image and image["tag"]:
        return not image["tag"].endswith("full")
    return bool(image and not image["digest"])


def _folder(path: str) -> str:
    """Return a path with one slash before and after each name."""
    return "/" + "".join(f"{name}/" for name in path.split("/") if name not in ("", "."))
