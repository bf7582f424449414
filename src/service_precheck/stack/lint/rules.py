"""The rules of `precheck lint`. All of them are about waiting."""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import dataclass
from enum import StrEnum

from service_precheck.core.errors import similar
from service_precheck.kubernetes.kinds import built_in
from service_precheck.kubernetes.objects import Json, part, parts
from service_precheck.kubernetes.objects import text as text_of
from service_precheck.protocols.kube.options import NODE_NAME_HINT, Spec
from service_precheck.stack.model.containers import command, linked_service, may_have
from service_precheck.stack.model.names import LOCAL, Place, lacking_svc, place_of
from service_precheck.stack.model.objects import Object, Service, Stack, Workload, as_selector
from service_precheck.stack.model.roles import rbac_command
from service_precheck.stack.model.startup import Need, Stage, Startup, name_of, object_of
from service_precheck.stack.model.waits import (
    PROBES,
    ContainerWait,
    Gate,
    Where,
    containers,
    gate,
    has_gate_image,
    is_gate,
    late_listener,
    meant_by,
    targets_of,
)
from service_precheck.targets.groups import leaves
from service_precheck.targets.target import OPTIONAL, Target

from .image import lacks
from .rights import lacks_token, missing_right

# This annotation lists the rules that do not apply to an object.
IGNORE = "service-precheck/ignore"
# The kinds that usually come with the manifests. Others, such as secrets and pods, are often
# created later.
_EXPECTED = ("daemonset", "deployment", "job", "service", "statefulset")
_SHELLS = ("ash", "bash", "dash", "sh")


class Level(StrEnum):
    """How serious a finding is. Only an error makes `precheck lint` fail."""

    ERROR = "error"
    WARNING = "warning"


@dataclass(frozen=True)
class Finding:
    """A mistake in a stack: what is wrong with an object, and what to write instead.

    `rule` is the name of the rule, and `level` is ERROR or WARNING. `cause` is the same for
    findings that differ only in the wait that they name.
    """

    level: Level
    rule: str
    subject: Object
    problem: str
    remedy: str
    cause: str = ""


def findings(startup: Startup) -> Iterator[Finding]:
    """Yield each mistake in a stack once, unless an annotation ignores it."""
    seen = set()
    for finding in _all(startup):
        key = finding.level, finding.rule, finding.subject, finding.cause or finding.problem
        ignored = text_of(finding.subject.annotations, IGNORE).replace(",", " ").split()
        if key not in seen and finding.rule not in ignored:
            seen.add(key)
            yield finding


def skipped(startup: Startup) -> Iterator[tuple[str, str]]:
    """Yield each awaited host or object outside the files, and its namespace or ""."""
    for workload, waits in startup.waits.items():
        for target in (leaf for wait in waits if wait.is_sure for leaf in targets_of(wait.node)):
            if target.scheme.name == "kube":
                namespace = Spec.from_target(target).namespace or workload.namespace
            elif target.host and target.host not in LOCAL:
                host = lacking_svc(target.host) or target.host
                place = place_of(host, workload.namespace, startup.stack)
                namespace = place.namespace if place else ""
            else:
                continue
            if namespace not in startup.stack.namespaces:
                yield target.where() or str(target), namespace


def _all(startup: Startup) -> Iterator[Finding]:
    for workload, waits in startup.waits.items():
        yield from _gates(workload, startup)
        for wait in (wait for wait in waits if wait.is_sure):
            for target in targets_of(wait.node):
                if target.scheme.name == "kube":
                    yield from _object(workload, target, wait, startup)
                elif target.host in LOCAL:
                    yield from _local(workload, target, wait)
                elif target.host:
                    yield from _host(workload, target, startup, is_gate=wait.is_gate)
    yield from (_cycle(cycle, startup) for cycle in startup.cycles())


def _gates(workload: Workload, startup: Startup) -> Iterator[Finding]:
    """Yield the mistakes in the arguments of the gates in a workload's containers."""
    for container, where in containers(workload):
        program = command(container)[0] if container.get("command") and command(container) else ""
        if has_gate_image(container) and program.rpartition("/")[2] in _SHELLS:
            problem = (
                f"the container {text_of(container, 'name')} runs {program}, but the gate's image "
                "has no shell"
            )
            remedy = "remove command, and write the targets into args"
            yield Finding(Level.ERROR, "shell", workload, problem, remedy)
        elif not is_gate(container) and lacks(program, container, workload, startup.stack):
            # The message omits the command, because a target may contain a password.
            problem = (
                f"the command of the container {text_of(container, 'name')} is not a program in "
                "the gate's image"
            )
            remedy = "remove command, and write the targets into args"
            yield Finding(Level.ERROR, "program", workload, problem, remedy)
        if not is_gate(container):
            continue
        found = gate(container, workload, startup.stack)
        for mistake in found.mistakes:
            given = f" ({mistake.given!r})" if mistake.given else ""
            problem = f"the gate rejects its input: {mistake.wrong}{given}"
            yield Finding(Level.ERROR, "target", workload, problem, mistake.right)
        if has_gate_image(container) and not may_have(
            "NODE_NAME", container, workload, startup.stack
        ):
            for target in (leaf for node in found.targets for leaf in leaves(node)):
                if target.scheme.name == "kube" and Spec.from_target(target).same_node:
                    problem = (
                        f"it waits for {target}, but the environment variable NODE_NAME is not set"
                    )
                    yield Finding(Level.ERROR, "target", workload, problem, NODE_NAME_HINT)
        if has_gate_image(container):
            yield from _links(found.unknown, container, workload, startup.stack)
            yield from _programs(found, container, workload, startup.stack)
        limit = "--timeout" if found.options.get("timeout") else ""
        if any(node.option("timeout") and not node.option("optional") for node in found.targets):
            limit = limit or "#timeout="
        if where == Where.INIT and limit:
            problem = (
                f"the gate in an init container has {limit}. If it gives up, Kubernetes starts it "
                "again only after longer and longer pauses"
            )
            remedy = f"remove {limit}, and limit the rollout with progressDeadlineSeconds"
            yield Finding(Level.WARNING, "time-limit", workload, problem, remedy)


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
            yield Finding(Level.ERROR, "program", workload, problem, remedy)


def _links(
    names: tuple[str, ...], container: Json, workload: Workload, stack: Stack
) -> Iterator[Finding]:
    """Yield a warning for each missing Service whose variables a gate uses."""
    services = [name for namespace, name in stack.services if namespace == workload.namespace]
    used = {linked_service(name, container, workload, stack): name for name in reversed(names)}
    for service, name in used.items():
        if service and service not in services:
            near = [
                f"$({similar_name.upper().replace('-', '_')}{name[len(service) :]})"
                for similar_name in similar(service, services)
            ]
            yield _missing(workload, f"$({name})", f"service {service}", near, is_sure=False)


def _local(workload: Workload, target: Target, wait: ContainerWait) -> Iterator[Finding]:
    """Yield the finding that an init container waits for a later container of its pod."""
    # In the node's network, another pod may have the port.
    is_needed = not target.flag("optional") and not workload.pod.get("hostNetwork")
    if is_needed and (late := late_listener(workload, wait.container, target.port)):
        yield Finding(Level.ERROR, "cycle", workload, *late)


def _host(
    workload: Workload, target: Target, startup: Startup, *, is_gate: bool
) -> Iterator[Finding]:
    """Yield what is wrong with the Service or the pod that a target names."""
    stack = startup.stack
    short = "" if target.host in workload.aliases else lacking_svc(target.host)
    place = place_of(short or target.host, workload.namespace, stack)
    if place is None or place.namespace not in stack.namespaces:
        return
    text = target.where()
    service = stack.services.get((place.namespace, place.service))
    if short:
        # Without such a Service, somebody may have added the name to the cluster's DNS server.
        problem = f"it waits for {text}, but the name lacks .svc"
        level = Level.ERROR if service else Level.WARNING
        yield Finding(level, "missing", workload, problem, f"write {place.host}", target.host)
        return
    if service is None:
        if not _resolves_anyway(target.host, place, workload):
            near, is_sure = _meant(place, target.port, workload, stack)
            what = f"service {place.service}"
            yield _missing(workload, text, what, near, is_sure=is_sure and stack.is_complete)
        return
    if service.has_cluster_ip and _needs_several_addresses(target):
        problem = (
            f"it waits for several addresses of {text}, but {service} has only one, its cluster IP"
        )
        remedy = "use a headless Service (clusterIP: None), which has an address for each ready pod"
        yield Finding(Level.ERROR, "addresses", workload, problem, remedy)
        return
    behind = stack.behind(service)
    if service.has_cluster_ip and target.port is not None and target.port not in service.ports:
        ports = ", ".join(map(str, service.ports))
        problem = f"it waits for {text}, but {service} does not have this port"
        yield Finding(Level.ERROR, "port", workload, problem, f"use {ports}")
    elif service.is_external:
        yield from _alias(service, workload, target, stack)
    elif finding := _no_pods(service, workload, text, stack) or _target_port(
        service, target, stack
    ):
        yield finding
    elif place.pod and not any(place.pod in (other.pods or (place.pod,)) for other in behind):
        pods = [pod for other in behind for pod in other.pods]
        problem = f"it waits for {text}, but {service} has no pod {place.pod}"
        yield Finding(Level.ERROR, "pod", workload, problem, f"use {', '.join(pods[:5])}")
    elif place.pod and (owner := _governed_by_another(behind, place)):
        name = text_of(owner.manifest, "spec", "serviceName")
        problem = (
            f"it waits for {text}, but the pods of {owner} have their names under the Service "
            f"{name}"
        )
        yield Finding(Level.ERROR, "pod", workload, problem, f"write {place.pod}.{name}")
    elif _needs_several_addresses(target) and (
        0 < (most := _most_pods(behind, stack)) < (least := target.number("min") or 1)
    ):
        problem = (
            f"it waits for {least} addresses of {text}, but {service} has only {most} "
            f"pod{'s' * (most != 1)}"
        )
        yield Finding(
            Level.WARNING, "addresses", workload, problem, f"write #min={most}, or add replicas"
        )
    elif is_gate and not service.is_headless and _only_looks_up(workload, target, place, startup):
        port = service.ports[0] if service.ports else "PORT"
        problem = f"it waits for the name {text}, which resolves even if no pod of {service} runs"
        yield Finding(Level.WARNING, "name-only", workload, problem, f"write {target.host}:{port}")


def _alias(service: Service, workload: Workload, target: Target, stack: Stack) -> Iterator[Finding]:
    """Yield the finding that a Service is another name for a Service that the manifests lack."""
    host = service.external_name.removesuffix(".")
    place = place_of(host, service.namespace, stack)
    if (
        not place
        or not host.endswith(".svc.cluster.local")
        or place.namespace not in stack.namespaces
    ):
        return
    if (place.namespace, place.service) in stack.services or place.service == "kubernetes":
        return
    others = (other for other in stack.services.values() if other.namespace == place.namespace)
    near = similar(
        place.service,
        (other.name for other in others if other != service and _accepts(other, target.port)),
    )
    text = f"{target.where()}, another name for {host}"
    yield _missing(workload, text, f"service {place.service}", near, is_sure=stack.is_complete)


def _needs_several_addresses(target: Target) -> bool:
    """Return True if a target needs more than one address from the cluster's DNS server."""
    return (
        target.scheme.name == "dns"
        and target.text("type") in ("", "A", "AAAA")
        and not target.option("server")
        and (target.number("min") or 1) > 1
    )


def _most_pods(workloads: list[Workload], stack: Stack) -> int:
    """Return how many pods some workloads have together, or 0 if the manifests leave this open."""
    scaled = {
        text_of(resource.manifest, "spec", "scaleTargetRef", "name") for resource in stack.objects
    }
    is_fixed = all(
        "replicas" in part(workload.manifest, "spec") and workload.name not in scaled
        for workload in workloads
    )
    return sum(workload.replicas for workload in workloads) if is_fixed else 0


def _only_looks_up(workload: Workload, target: Target, place: Place, startup: Startup) -> bool:
    """Return True if a target is a name to which no gate of the workload must connect."""
    return target.scheme.name == "dns" and not any(
        other.scheme.name != "dns"
        and (OPTIONAL.name, True) not in other.given
        and place_of(other.host, workload.namespace, startup.stack) == place
        for wait in startup.waits[workload]
        if wait.is_gate
        for other in targets_of(wait.node)
    )


def _governed_by_another(behind: list[Workload], place: Place) -> Workload | None:
    """Return the StatefulSet that gives a pod its name under another Service."""
    return next(
        (
            backend
            for backend in behind
            if backend.kind == "StatefulSet"
            and place.pod in backend.pods
            and text_of(backend.manifest, "spec", "serviceName") not in ("", place.service)
        ),
        None,
    )


def _resolves_anyway(host: str, place: Place, workload: Workload) -> bool:
    """Return True for the API server, and for the names in a pod's own /etc/hosts."""
    return host in workload.aliases or workload.pods == (host,) or place.service == "kubernetes"


def _meant(
    place: Place, port: int | None, workload: Workload, stack: Stack
) -> tuple[list[str], bool]:
    """Return the hosts that a workload probably means, and whether it clearly means one of them."""
    for other in stack.workloads:
        governing = text_of(other.manifest, "spec", "serviceName")
        if governing and other.namespace == place.namespace and place.service in other.pods:
            return [f"{place.service}.{governing}"], True
    if twins := [other for other in stack.services.values() if other.name == place.service]:
        # An object that names no namespace may end up in any, so the two may still meet.
        are_apart = all(
            text_of(twin.manifest, "metadata", "namespace") for twin in (workload, *twins)
        )
        twin = next((twin for twin in twins if _accepts(twin, port)), twins[0])
        return [f"{twin.name}.{twin.namespace}"], are_apart and _accepts(twin, port)
    others = [
        other
        for other in stack.services.values()
        if other.namespace == place.namespace
        # The exporter `db-metrics` waits for a `db` that another chart installs.
        and (other.is_external or not other.selects(workload) or place.pod)
    ]
    if near := similar(place.service, (other.name for other in others if _accepts(other, port))):
        return near, True
    # The namePrefix of kustomize changes the names of all objects, but not the hosts in their
    # arguments.
    prefixes = {
        other.name: other.name.removesuffix(place.service)
        for other in others
        if other.name.endswith(f"-{place.service}") and port in other.ports
    }
    if near := [name for name in prefixes if workload.name.startswith(prefixes[name])]:
        return near, True
    if len(prefixes) == 1:
        return list(prefixes), False
    return similar(place.service, (other.name for other in others)), False


def _accepts(service: Service, port: int | None) -> bool:
    """Return True unless it is known that a Service does not have a port."""
    return port is None or service.is_headless or not service.ports or port in service.ports


def _missing(
    workload: Workload, text: str, what: str, near: list[str], *, is_sure: bool
) -> Finding:
    """Return the finding that there is no such object. `near` contains the similar names, if any.

    `is_sure` is False if the object may appear anyway, for example because an operator creates it.
    """
    problem = f"it waits for {text}, but there is no {what}"
    if not near:
        remedy = f"create it or remove the wait, unless the {what} is already in the cluster"
        return Finding(Level.WARNING, "missing", workload, problem, remedy, what)
    question = f"did you mean {' or '.join(near)}?"
    if not is_sure:
        remedy = f"{question} If not, the {what} may already be in the cluster"
        return Finding(Level.WARNING, "missing", workload, problem, remedy, what)
    return Finding(Level.ERROR, "missing", workload, problem, question, what)


def _no_pods(service: Service, workload: Workload, text: str, stack: Stack) -> Finding | None:
    """Return the finding that no pod will ever be behind a Service, or None."""
    behind = stack.behind(service)
    if not behind:
        return _selector(service, workload, text, stack)
    return _off(behind[0], workload, text) if all(other.is_off for other in behind) else None


def _off(other: Workload, workload: Workload, text: str) -> Finding:
    problem = f"it waits for {text}, but {other} {other.is_off}"
    return Finding(
        Level.WARNING, "off", workload, problem, f"start {other}, or remove the wait", str(other)
    )


def _target_port(service: Service, target: Target, stack: Stack) -> Finding | None:
    """Return a finding if a Service forwards to a port name that no container has."""
    names = {
        text_of(port, "name")
        for other in stack.behind(service)
        for container, _ in containers(other)
        for port in parts(container, "ports")
    } - {""}
    for port in parts(service.manifest, "spec", "ports"):
        name = text_of(port, "targetPort")
        if (
            port.get("port") == target.port
            and name
            and name not in names
            and not service.is_headless
        ):
            problem = (
                f"its port {target.port} has the targetPort {name}, but no container has a port "
                "with this name"
            )
            remedy = f"use {' or '.join([*sorted(names), 'the number of the port'])}"
            return Finding(Level.ERROR, "port", service, problem, remedy)
    return None


def _selector(service: Service, workload: Workload, text: str, stack: Stack) -> Finding:
    """Return the finding that no pod is behind a Service."""
    problem = (
        f"its selector {as_selector(service.selector)} matches no pod, and {workload} waits for "
        f"{text}"
    )
    near = meant_by(service, stack)
    if near is None:
        remedy = "correct the selector, unless its pods are already in the cluster"
        return Finding(Level.WARNING, "selector", service, problem, remedy, str(workload))
    remedy = f"the pods of {near} have {near.labels_for(service)}"
    return Finding(
        Level.ERROR if stack.is_complete else Level.WARNING,
        "selector",
        service,
        problem,
        remedy,
        str(workload),
    )


def _object(
    workload: Workload, target: Target, wait: ContainerWait, startup: Startup
) -> Iterator[Finding]:
    """Yield the findings about a `kube:` target's object and permissions."""
    if wait.is_gate and _includes_own_pod(target, workload):
        problem = f"it waits for {target}, but its own pod is one of these"
        yield Finding(
            Level.ERROR, "target", workload, problem, "choose the other pods with #selector="
        )
        return
    if wait.is_gate and lacks_token(workload, wait.container):
        problem = f"it waits for {target}, but its pod gets no token of a service account"
        yield Finding(
            Level.WARNING, "role", workload, problem, "set automountServiceAccountToken: true"
        )
    if wait.is_gate and (needed := missing_right(workload, target, startup.stack)):
        what = needed.resource or f"this kind of the API group {needed.group}"
        problem = f"it waits for {target}, but no role lets it list and watch {what}"
        remedy = f"create one with {rbac_command(workload, target, startup.stack)}"
        yield Finding(Level.WARNING, "role", workload, problem, remedy)
    named = name_of(target, workload)
    if named is None:
        return
    kind, namespace, name = named
    stack, text = startup.stack, target.address()
    found = object_of(target, workload, stack)
    if isinstance(found, Workload) and found.is_off:
        yield _off(found, workload, text)
    elif isinstance(found, Workload) and kind == "pod" and name not in (found.pods or (name,)):
        is_sure = stack.is_complete and _most_pods([found], stack) > 0
        problem = f"it waits for {text}, but {found} has no pod {name}"
        remedy = f"use {', '.join(found.pods[:5])}, or add replicas"
        yield Finding(Level.ERROR if is_sure else Level.WARNING, "pod", workload, problem, remedy)
    elif isinstance(found, Service) and not found.is_external:
        yield from filter(None, [_no_pods(found, workload, text, stack)])
    elif found is None and kind in _EXPECTED and namespace in stack.namespaces:
        others = (
            resource
            for resource in stack.objects
            if (resource.kind.lower(), resource.namespace) == (kind, namespace)
        )
        near = similar(name, (other.name for other in others if other != workload))
        # Other programs often list the objects of other charts, and optional ones.
        if near or wait.is_gate:
            yield _missing(workload, text, f"{kind} {name}", near, is_sure=stack.is_complete)


def _includes_own_pod(target: Target, workload: Workload) -> bool:
    """Return True if a `kube:` target is about all pods in the gate's own namespace."""
    spec = Spec.from_target(target)
    kind = built_in(spec.kind)
    if spec.name or spec.selector or target.text("kubeconfig") or target.text("context"):
        return False
    return kind is not None and kind.name == "pod" and spec.namespace in ("", workload.namespace)


def _cycle(cycle: list[tuple[Stage, Need]], startup: Startup) -> Finding:
    """Return the finding that workloads wait for each other."""
    # Start with a container's wait. Every cycle has one.
    start = next(
        (at for at, (_, need) in enumerate(cycle) if isinstance(need.reason, ContainerWait)), 0
    )
    cycle = cycle[start:] + cycle[:start]
    workloads = list(dict.fromkeys(stage.workload for stage, _ in cycle))
    *others, last = (workload.name for workload in workloads)
    reasons = "; ".join(_reason(stage, need.reason) for stage, need in cycle if need.reason)
    remedy = next((need.remedy for _, need in cycle if need.remedy), "")
    if others:
        problem = f"{', '.join(others)} and {last} wait for each other: {reasons}"
        return Finding(
            Level.ERROR, "cycle", workloads[0], problem, remedy or "remove one of these waits"
        )
    remedy = _for_peers(workloads[0], startup)
    problem = f"it waits for {'its own pods' if remedy else 'itself'}: {reasons}"
    return Finding(Level.ERROR, "cycle", workloads[0], problem, remedy or "remove this wait")


def _reason(stage: Stage, reason: ContainerWait | str) -> str:
    """Return one step of a cycle."""
    if isinstance(reason, str):
        return reason
    name, node = stage.workload.name, reason.node
    what = (isinstance(node, Target) and node.where()) or node
    if reason.where in PROBES:
        return f"the {reason.where} of {name} needs {what}"
    return f"{name} waits for {what}" + (
        "" if reason.is_gate else f" (container {reason.container})"
    )


def _for_peers(workload: Workload, startup: Startup) -> str:
    """Return the changes that let the pods of a StatefulSet wait for each other, or ""."""
    name = text_of(workload.manifest, "spec", "serviceName")
    service = startup.stack.services.get((workload.namespace, name))
    if service is None or not service.is_headless or len(workload.pods) < 2:
        return ""
    pods, connects = set(), False
    for wait in startup.waits[workload]:
        for target in leaves(wait.node):
            place = place_of(target.host, workload.namespace, startup.stack)
            if wait.is_sure and place and place.service == name:
                pods.add(place.pod)
                connects |= wait.where != Where.READINESS_PROBE and (
                    wait.connects or target.scheme.name != "dns"
                )
    needs_later_pod = not pods.isdisjoint(workload.pods[1:])
    changes = {
        "wait only for their names, without a port": connects,
        "set podManagementPolicy: Parallel": workload.is_ordered and needs_later_pod,
        f"set publishNotReadyAddresses: true in {service}": not service.publishes_early,
    }
    return ", and ".join(change for change, is_needed in changes.items() if is_needed and pods)
