"""Find mistakes in the container and the arguments of a gate."""

from __future__ import annotations

import re
from collections.abc import Iterator

from service_precheck.core.errors import similar
from service_precheck.kubernetes.objects import Json
from service_precheck.kubernetes.objects import text as text_of
from service_precheck.protocols.kube.options import NODE_NAME_HINT, Spec
from service_precheck.stack.model.containers import (
    Where,
    command,
    containers,
    linked_service,
    may_have,
)
from service_precheck.stack.model.gates import Gate, gate, has_gate_image, is_gate
from service_precheck.stack.model.objects import Stack, Workload
from service_precheck.stack.model.spelling import lookalikes
from service_precheck.stack.model.waits import targets_of
from service_precheck.targets.extras import FULL_IMAGE
from service_precheck.targets.groups import leaves

from .findings import Finding, Level, Rule, missing
from .image import lacks, lacks_extras

_SHELLS = ("ash", "bash", "dash", "sh")


def check_gates(workload: Workload, stack: Stack) -> Iterator[Finding]:
    """Yield the mistakes in the arguments of the gates in a workload's containers."""
    for container, where in containers(workload):
        program = command(container)[0] if container.get("command") and command(container) else ""
        if has_gate_image(container) and program.rpartition("/")[2] in _SHELLS:
            problem = (
                f"the container {text_of(container, 'name')} runs {program}, but the gate's image "
                "has no shell"
            )
            remedy = "remove command, and write the targets into args"
            yield Finding(Level.ERROR, Rule.SHELL, workload, problem, remedy)
        elif not is_gate(container) and lacks(program, container, workload, stack):
            # The message omits the command, because a target may contain a password.
            problem = (
                f"the command of the container {text_of(container, 'name')} is not a program in "
                "the gate's image"
            )
            remedy = "remove command, and write the targets into args"
            yield Finding(Level.ERROR, Rule.PROGRAM, workload, problem, remedy)
        if not is_gate(container):
            continue
        found = gate(container, workload, stack)
        for mistake in found.mistakes:
            given = f" ({mistake.given!r})" if mistake.given else ""
            problem = f"the gate rejects its input: {mistake.wrong}{given}"
            yield Finding(Level.ERROR, Rule.TARGET, workload, problem, mistake.right)
        if has_gate_image(container) and not may_have("NODE_NAME", container, workload, stack):
            for target in (leaf for node in found.targets for leaf in leaves(node)):
                if target.scheme.name == "kube" and Spec.from_target(target).same_node:
                    problem = (
                        f"it waits for {target}, but the environment variable NODE_NAME is not set"
                    )
                    yield Finding(Level.ERROR, Rule.TARGET, workload, problem, NODE_NAME_HINT)
        if has_gate_image(container):
            yield from _links(found.unknown, container, workload, stack)
            yield from _programs(found, container, workload, stack)
            yield from _extras(found, container, workload)
        yield from _native_ports(found, workload)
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


def _programs(found: Gate, container: Json, workload: Workload, stack: Stack) -> Iterator[Finding]:
    """Yield an error for each program that a gate must run, but that its container lacks."""
    programs = [
        target.path
        for node in found.targets
        if not node.option("optional")
        for target in targets_of(node)
        if target.scheme.name == "exec" and not target.flag("optional")
    ]
    words = command(container)
    # If the arguments are those of another tool, the word after `--` may be a second waiter.
    if "--" in words and not found.mistakes:
        programs += words[words.index("--") + 1 :][:1]
    for program in programs:
        if lacks(program, container, workload, stack):
            # This may be a whole command in quotes, with a password in it.
            shown = program if re.fullmatch(r"[\w./-]+", program) else "a program"
            problem = (
                f"the container {text_of(container, 'name')} runs {shown}, which the gate's image "
                "does not have"
            )
            remedy = "add the gate to your application's image, and use that image"
            yield Finding(Level.ERROR, Rule.PROGRAM, workload, problem, remedy)


def _extras(found: Gate, container: Json, workload: Workload) -> Iterator[Finding]:
    """Yield an error if a gate with the default image has a target that needs an extra."""
    targets = (leaf for node in found.targets for leaf in leaves(node))
    needed = {package.module for target in targets for package in target.scheme.requires(target)}
    if needed and lacks_extras(container):
        problem = (
            f"the container {text_of(container, 'name')} needs {', '.join(sorted(needed))}, which "
            "the default image does not have"
        )
        yield Finding(Level.ERROR, Rule.PROGRAM, workload, problem, f"use the image {FULL_IMAGE}")


def _native_ports(found: Gate, workload: Workload) -> Iterator[Finding]:
    """Yield a warning for each target with a native port of ClickHouse."""
    for target in (leaf for node in found.targets for leaf in leaves(node)):
        if target.scheme.name == "clickhouse" and target.port in (9000, 9440):
            problem = f"it waits for ClickHouse's native port {target.port}, but the gate uses HTTP"
            yield Finding(Level.WARNING, Rule.PORT, workload, problem, "use 8123, or 8443 for TLS")


def _links(
    names: tuple[str, ...], container: Json, workload: Workload, stack: Stack
) -> Iterator[Finding]:
    """Yield a warning for each missing Service whose variables a gate uses."""
    used = {linked_service(name, container, workload, stack): name for name in reversed(names)}
    for service, name in used.items():
        if service and (workload.namespace, service) not in stack.services:
            others = lookalikes("service", workload.namespace, service, stack)
            near = [
                f"$({similar_name.upper().replace('-', '_')}{name[len(service) :]})"
                for similar_name in similar(service, (other.name for other in others))
            ]
            yield missing(
                workload, f"waits for $({name})", f"service {service}", near, is_sure=False
            )
