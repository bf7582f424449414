"""Find out what the containers of a pod wait for.

A gate names its targets. Other people's containers wait in shell loops and programs, so this module
looks for hosts in their commands and variables, and judges whether they really wait for them.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import dataclass
from enum import StrEnum
from operator import attrgetter

from service_precheck.core.errors import Masked, Mistake, MistakeKind, OperatorError, similar
from service_precheck.kubernetes.kinds import built_in
from service_precheck.kubernetes.objects import Json, number, part, parts, text
from service_precheck.protocols.kube.options import Spec
from service_precheck.stack.shell.script import Command
from service_precheck.stack.shell.suggestions import suggest
from service_precheck.stack.shell.waits import (
    Address,
    Wait,
    is_waiting,
    waits_in_variables,
    waits_of,
)
from service_precheck.targets.command_line import (
    VERBS,
    misplaced_commands,
    read_gate_arguments,
    starts_with_tool,
    with_advice,
)
from service_precheck.targets.grammar import TARGETS_VARIABLE, lines, parse_all
from service_precheck.targets.groups import Node, leaves
from service_precheck.targets.target import Target

from .containers import (
    VARIABLE,
    as_started,
    command,
    commands_run,
    environment,
    files,
    is_url_link,
    links,
    may_have,
    mounted,
    secret_addresses,
    variables,
)
from .evidence import Evidence, Origin
from .mentions import Mentions, targets_at
from .names import LOCAL, place_of
from .objects import INJECTION, Service, Stack, Workload, once_per_stack
from .secrets import SecretValue
from .spelling import WORKLOAD, lookalikes

GATES = ("precheck", "service-precheck")
# The verbs of `precheck` that do not hold anything back.
_NO_GATE = VERBS.keys() - {"check"}
# A variable in the place of a port, in a target without its options.
_PORT_VARIABLE = re.compile(r":\$\((\w+)\)(?!@)")
# The value of an option such as `#password-env=`.
_NAMED_VARIABLE = re.compile(r"-env=([^#,)\s]+)")
# An init container may run a database in the background to fill it.
_STARTS_SERVER = re.compile(r"start|--fork|daemon")


class Where(StrEnum):
    """The part of a pod in which a wait runs."""

    INIT = "init container"
    MAIN = "container"
    SIDECAR = "sidecar"
    READINESS_PROBE = "readiness probe"
    STARTUP_PROBE = "startup probe"


PROBES = (Where.READINESS_PROBE, Where.STARTUP_PROBE)


@dataclass(frozen=True)
class ContainerWait:
    """Something that must be ready before a pod can start, or before it is ready itself.

    node: the target or group.
    container: the name of the container that waits.
    is_gate: False if the target was found in the command of another program.
    is_sure: False if that program may not wait for the target, for example because only a variable
        names it.
    connects: True if that program connects to a host, although the target has no port.
    is_injected: True if the gate comes from the annotation.
    check: what a known client or waiter does with the target.
    """

    node: Node
    where: Where
    container: str
    is_gate: bool
    is_sure: bool = True
    connects: bool = False
    is_injected: bool = False
    check: Wait | None = None

    @property
    def evidence(self) -> Evidence:
        """The place that shows this wait."""
        if self.is_injected:
            return Evidence(Origin.ANNOTATION, self.container, INJECTION)
        if self.is_gate:
            return Evidence(Origin.GATE, self.container)
        return Evidence(Origin.PROBE if self.where in PROBES else Origin.LOOP, self.container)


@dataclass(frozen=True)
class Gate:
    """A container with a gate: its options, its targets, and the mistakes in them.

    `unknown` contains the variables in its targets that may be set, but whose values are unknown.
    `partial` contains the targets with such variables whose hosts and ports are known anyway.
    """

    options: dict[str, object]
    targets: tuple[Node, ...]
    mistakes: tuple[Mistake, ...]
    unknown: tuple[str, ...]
    partial: tuple[Node, ...]


@once_per_stack
def waits(workload: Workload, stack: Stack) -> tuple[ContainerWait, ...]:
    """Return everything that a workload's pods wait for."""
    return tuple(_waits(workload, stack))


def _waits(workload: Workload, stack: Stack) -> Iterator[ContainerWait]:
    for container, where in containers(workload):
        name = text(container, "name")
        if is_gate(container):
            is_injected = container is workload.injected_gate
            for node in _gate_targets(container, workload, stack):
                yield ContainerWait(node, where, name, is_gate=True, is_injected=is_injected)
        elif where != Where.SIDECAR:
            yield from _of_program(container, where, stack, workload)
        if where != Where.INIT:
            yield from _of_probe(container, "startupProbe", Where.STARTUP_PROBE, stack, workload)
            yield from _of_probe(
                container, "readinessProbe", Where.READINESS_PROBE, stack, workload
            )


def _gate_targets(container: Json, workload: Workload, stack: Stack) -> tuple[Node, ...]:
    """Return the targets and groups of a gate, as far as their addresses are known."""
    found = gate(container, workload, stack)
    if assumed := links(container, workload, stack):
        found = read_arguments(_arguments(container), container, workload, stack, assumed)
    return (*found.targets, *found.partial, *_secret_targets(found, container, workload, stack))


def _secret_targets(found: Gate, container: Json, workload: Workload, stack: Stack) -> list[Node]:
    """Return the addresses in the lists of targets that a gate gets from Secrets."""
    sources = [environment(container, workload, stack).get(TARGETS_VARIABLE)]
    if isinstance(paths := found.options.get("from"), tuple):
        sources += map(mounted(container, workload, stack).get, paths)
    texts = [
        (address, "")
        for source in sources
        if isinstance(source, SecretValue)
        for address in source.targets(workload.namespace, stack)
    ]
    return _parse_targets(texts, {})[0] if texts else []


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


def late_listener(workload: Workload, waiter: str, port: int | None) -> tuple[str, str] | None:
    """Return a problem and a remedy if an init container waits for a later container's port."""
    places = {text(container, "name"): where for container, where in containers(workload)}
    owners = (
        text(container, "name")
        for container, where in containers(workload)
        if where != Where.INIT
        and any(number(declared, "containerPort") == port for declared in parts(container, "ports"))
    )
    name, order = next(owners, ""), list(places)
    if not name or places[waiter] != Where.INIT or order.index(name) < order.index(waiter):
        return None
    problem = (
        f"the init container {waiter} waits for port {port} of the container {name}, "
        "which starts only after it"
    )
    if places[name] == Where.SIDECAR:
        return problem, f"move {name} before {waiter} in initContainers"
    if list(places.values()).count(Where.MAIN) == 1:
        return problem, "remove this wait"
    move = f"move it to initContainers, before {waiter}, and set restartPolicy: Always"
    return problem, f"make {name} a native sidecar: {move}"


def _of_probe(
    container: Json, field: str, where: Where, stack: Stack, workload: Workload
) -> Iterator[ContainerWait]:
    """Yield what a probe of a container needs besides the container itself."""
    name, probe = text(container, "name"), part(container, field)
    if not probe:
        return
    for action in (part(probe, "httpGet"), part(probe, "tcpSocket")):
        if text(action, "host"):
            address = Address("tcp", text(action, "host"), str(number(action, "port") or ""))
            for target in Mentions(stack, workload).server(address):
                yield ContainerWait(target, where, name, is_gate=False, connects=True)
    # The probe's command runs with the variables and files of its container.
    program = {**container, "args": [], "image": "", "command": part(probe, "exec").get("command")}
    if is_gate(program):
        for node in _gate_targets(program, workload, stack):
            yield ContainerWait(node, where, name, is_gate=True)
    elif program["command"]:
        yield from _of_program(program, where, stack, workload)


def is_gate(container: Json) -> bool:
    """Return True if a container runs the gate."""
    if container.get("command") and (words := command(container)):
        program = words[0].rpartition("/")[2]
        runs = program in GATES and (program != "precheck" or _NO_GATE.isdisjoint(words[1:2]))
    else:
        runs = has_gate_image(container)
    if not runs or not any(word.startswith("-") for word in command(container)):
        return runs
    parsed = read_gate_arguments(_words(container), {})
    return not (parsed.wants_help or parsed.wants_version)


def has_gate_image(container: Json) -> bool:
    """Return True if a container has the image of the gate."""
    return text(container, "image").partition("@")[0].rpartition("/")[2].partition(":")[0] in GATES


@once_per_stack
def gate(container: Json, workload: Workload, stack: Stack) -> Gate:
    """Read the arguments and variables of a gate."""
    return read_arguments(_arguments(container), container, workload, stack)


def _has_flux_variables(workload: Workload, stack: Stack) -> bool:
    """Return True if Flux may replace a `${NAME}` whose value the files do not show."""
    release = stack.release(workload.applied_by)
    return bool(release and parts(release.manifest, "spec", "postBuild", "substituteFrom"))


def _arguments(container: Json) -> list[str]:
    """Return the arguments of a gate, with the command that it runs afterwards."""
    whole = command(container)
    return _words(container) + (whole[whole.index("--") :] if "--" in whole else [])


def read_arguments(
    arguments: list[str],
    container: Json,
    workload: Workload,
    stack: Stack,
    assumed: dict[str, str] | None = None,
) -> Gate:
    """Read `arguments` as a gate would, with the variables and files of a container.

    Some values are unknown here, such as those from Secrets. If a target contains one, this checks
    only the names of its options and its other variables.
    """
    given = (assumed or {}) | variables(container, workload, stack)
    values = {name: value for name, value in given.items() if "$(" not in value}

    end = arguments.index("--") if "--" in arguments else len(arguments)
    words = [as_started(word, values) for word in arguments[:end]]
    parsed = read_gate_arguments([*words, *arguments[end:]], {})
    options, texts = parsed.options, list(parsed.operands)
    mistakes = [mistake for mistake in parsed.mistakes if not mistake.is_unset]
    paths = options.get("from")
    for path in paths if isinstance(paths, tuple) else ():
        texts += lines(files(container, workload, stack).get(path, ""), path)
    # Kubernetes replaces no variables in a value from a ConfigMap.
    is_literal = any(
        text(variable, "name") == TARGETS_VARIABLE and "value" in variable
        for variable in parts(container, "env")
    )
    listed = as_started(given.get(TARGETS_VARIABLE, ""), values if is_literal else {})
    texts += lines(listed, TARGETS_VARIABLE)
    if _has_flux_variables(workload, stack):
        texts = [entry for entry in texts if "${" not in entry[0]]
        mistakes = [mistake for mistake in mistakes if "${" not in mistake.given]

    addresses = " ".join(re.sub(r"#[^,]*", "", word) for word, _ in texts)
    ports = _PORT_VARIABLE.findall(addresses)

    def unknown_in(pattern: re.Pattern[str]) -> tuple[str, ...]:
        return tuple(
            name
            for word, _ in texts
            for name in pattern.findall(word)
            if name not in values
            # Another image may set any variable.
            and (
                not has_gate_image(container)
                or may_have(name, container, workload, stack, as_port=name in ports)
            )
        )

    unknown = unknown_in(VARIABLE)
    known = [entry for entry in texts if set(VARIABLE.findall(entry[0])).isdisjoint(unknown)]
    partial: list[Node] = []
    for entry in (entry for entry in texts if entry not in known):
        mistakes += _unknown_options(*entry)
        secrets = secret_addresses(container, workload, stack)
        partial += _with_secrets(*entry, values, unknown, secrets)
    targets, rejections = _parse_targets(known, values)
    mistakes += rejections
    made_up = values | dict.fromkeys((*unknown, *unknown_in(_NAMED_VARIABLE)), "1")
    mistakes += [mistake for mistake in _unset_variables(texts, made_up) if mistake not in mistakes]
    for name in ports:
        if is_url_link(name, workload, stack):
            others = _unset_variables(texts, made_up | {name: "1"})
            own = [mistake for mistake in _unset_variables(texts, made_up) if mistake not in others]
            mistakes = [
                _about_link(mistake, name) if mistake in own else mistake for mistake in mistakes
            ]
    if (mistakes or starts_with_tool(parsed)) and (replacement := suggest(words)):
        # The arguments of another tool are not targets, even if they look like hosts.
        return Gate(options, (), (replacement,), unknown, ())
    if not mistakes and (commands := misplaced_commands(parsed)):
        return Gate(options, (), tuple(commands), unknown, ())
    shown = with_advice(mistakes, arguments)
    if shown != mistakes:
        targets, partial = [], []
    return Gate(options, tuple(targets), tuple(shown), unknown, tuple(partial))


def _parse_targets(
    texts: list[tuple[str, str]], values: dict[str, str]
) -> tuple[list[Node], tuple[Mistake, ...]]:
    """Return the valid targets, and the mistakes in the others."""
    try:
        # The mistakes of several texts may have one cause, such as a group that YAML has split.
        return list(parse_all(texts, values, probed=False).members), ()
    except OperatorError as error:
        targets: list[Node] = []
        for entry in texts:
            with suppress(OperatorError):
                targets += parse_all([entry], values, probed=False).members
        return targets, error.mistakes


def _about_link(mistake: Mistake, name: str) -> Mistake:
    """Return the mistake for a variable that seems unset, but is a URL from Kubernetes."""
    problem = f"Kubernetes sets the variable {name} to tcp://IP:PORT, not to a number"
    remedy = "write the number of the port, or set the variable in the container's env"
    return Mistake(Masked(mistake.given), problem, remedy, mistake.place)


def _with_secrets(
    target: str,
    place: str,
    values: dict[str, str],
    unknown: tuple[str, ...],
    secrets: dict[str, str],
) -> tuple[Node, ...]:
    """Return the target with only those addresses from Secrets that its hosts and ports need."""
    if (start := VARIABLE.match(target)) and "://" in secrets.get(start[1], ""):
        # This URL has lost its login, which options such as `#role=` require.
        target = re.sub(r"#(?!optional)[^#]*", "", target)
    hidden = tuple(name for name in unknown if name not in secrets)
    for name in VARIABLE.findall(target):
        if name in secrets and _with_known_hosts(target, place, values | secrets, (*hidden, name)):
            hidden += (name,)
    return _with_known_hosts(target, place, values | secrets, hidden)


def _with_known_hosts(
    target: str, place: str, values: dict[str, str], unknown: tuple[str, ...]
) -> tuple[Node, ...]:
    """Return the target if its unknown variables are only in free text, such as a path."""
    # The parser rejects `$(NAME)` as a host, a port, a number or a flag.
    kept = {name: f"$({name})" for name in unknown}
    try:
        found = parse_all([(target, place)], values | kept, probed=False)
    except OperatorError:
        return ()
    return found.members if all(leaf.host for leaf in leaves(found)) else ()


def _unset_variables(texts: list[tuple[str, str]], values: dict[str, str]) -> list[Mistake]:
    """Return the mistakes about variables that are not set.

    Others do not count, because some values are made up.
    """
    try:
        parse_all((entry for entry in texts if "$" in entry[0] or "#" in entry[0]), values)
    except OperatorError as error:
        return [mistake for mistake in error.mistakes if mistake.is_unset]
    return []


def _unknown_options(target: str, place: str) -> list[Mistake]:
    """Return the mistakes about unknown options, whatever a target's variables contain."""

    def restored(words: str) -> str:
        return re.sub(r"___([\w.-]+?)___", r"$(\1)", words)

    name, separator, _ = target.partition("://")
    if not separator or not name.isalnum() or re.search(r"#[^#=]*\$\(", target):
        return []
    try:
        parse_all([(VARIABLE.sub(r"___\1___", target), place)], probed=False)
    except OperatorError as error:
        return [
            Mistake(Masked(restored(mistake.given)), mistake.wrong, mistake.right, place)
            for mistake in error.mistakes
            if mistake.kind is MistakeKind.UNKNOWN_OPTION
        ]
    return []


def _words(container: Json) -> list[str]:
    """Return the arguments of a gate, without its verb and the command that it runs afterwards."""
    words = command(container)[bool(container.get("command")) :]
    if container.get("command") and words[:1] in (["check"], ["wait"]):
        words = words[1:]
    return words[: words.index("--")] if "--" in words else words


def _of_program(
    container: Json, where: Where, stack: Stack, workload: Workload
) -> Iterator[ContainerWait]:
    """Yield the waits of another program than the gate, each once."""
    name, commands = text(container, "name"), commands_run(container, workload, stack)
    checks = (check for step in commands for check in waits_of(step))
    if where == Where.MAIN:
        if any(path in " ".join(command(container)) for path in files(container, workload, stack)):
            # Workloads often share a script, and each takes its own branch.
            commands = [step for step in commands if not step.context.is_conditional]
        is_waiting_job = workload.kind == "Job" and any(check.is_retried for check in checks)
        if not is_waiting_job and not any(map(is_waiting, commands)):
            return
    elif where != Where.INIT and not any(checks):
        return
    found = list(_in_commands(commands, name, where, stack, workload))
    if where == Where.INIT:
        mentions, values = Mentions(stack, workload), variables(container, workload, stack)
        listed = [
            target for check in waits_in_variables(values) for target in mentions.of_wait(check)
        ]
        listed += mentions.in_variables(
            {key: value for key, value in values.items() if key.startswith(("WAIT", "DEPENDENC"))}
        )
        guesses = []
        if not found and not listed:
            guesses = mentions.in_variables(values) or mentions.services_in(commands)
            guesses = [target for target in guesses if not _is_own(target, stack, workload)]
        listed += _later_ports(commands, name, workload)
        found += (
            ContainerWait(
                target, where, name, is_gate=False, is_sure=target in listed, connects=True
            )
            for target in guesses + listed
        )
    yield from _strongest(found)


def _in_commands(
    commands: list[Command], name: str, where: Where, stack: Stack, workload: Workload
) -> Iterator[ContainerWait]:
    """Yield the waits in commands. Only the target of a known client or waiter is sure."""
    mentions = Mentions(stack, workload)
    for step in dict.fromkeys(commands):
        checks = {target: check for check in waits_of(step) for target in mentions.of_wait(check)}
        for target in (*checks, *mentions.in_command(step)):
            # The first pod of a cluster often skips the wait for its peers.
            may_skip = step.context.is_conditional and _is_own(target, stack, workload)
            if may_skip and where != Where.INIT:
                continue
            check = None if may_skip else checks.get(target)
            is_sure = check is not None and check.is_certain and not check.is_inverted
            connects = target not in checks or checks[target].scheme != "dns"
            yield ContainerWait(
                target, where, name, is_gate=False, is_sure=is_sure, connects=connects, check=check
            )


def _later_ports(commands: list[Command], name: str, workload: Workload) -> Iterator[Target]:
    """Yield the ports of later containers that an init container waits for."""
    for step in commands:
        words = "" if step.program == "echo" else " ".join((step.program, *step.arguments))
        if step.context.is_background or _STARTS_SERVER.search(words):
            return
        for check in waits_of(step):
            if isinstance(check.subject, Address) and check.is_certain and not check.is_inverted:
                for target in targets_at(check.subject):
                    if target.host in LOCAL and late_listener(workload, name, target.port):
                        yield target


def _strongest(found: list[ContainerWait]) -> Iterator[ContainerWait]:
    """Yield the surest wait for each target. A wait for a port replaces that for its host."""
    best: dict[Node, ContainerWait] = {}
    for wait in found:
        rival = best.get(wait.node, wait)
        best[wait.node] = max(rival, wait, key=attrgetter("is_sure", "connects"))
    targets = {node: wait for node, wait in best.items() if isinstance(node, Target)}
    with_port = {(target.host, wait.is_sure) for target, wait in targets.items() if target.port}
    for target, wait in targets.items():
        if target.port or with_port.isdisjoint({(target.host, True), (target.host, wait.is_sure)}):
            yield wait


def _is_own(target: Target, stack: Stack, workload: Workload) -> bool:
    """Return True if a target leads to the workload's own pods."""
    if target.scheme.name == "kube":
        spec = Spec.from_target(target)
        return spec.name in workload.pods and spec.namespace in ("", workload.namespace)
    place = place_of(target.host, workload.namespace, stack)
    service = place and stack.services.get((place.namespace, place.service))
    if not place or not service or service.is_external or not service.selects(workload):
        return False
    return not place.pod or place.pod in (workload.pods or (place.pod,))


def wanted_targets(node: Node, *, is_required: bool = True) -> Iterator[tuple[Target, bool]]:
    """Yield each target that should be ready, with False if it is optional."""
    is_required = is_required and not node.option("optional")
    if isinstance(node, Target):
        yield node, is_required
    elif node.kind != "not":
        for member in node.members:
            yield from wanted_targets(member, is_required=is_required)


def targets_of(node: Node) -> Iterator[Target]:
    """Yield the targets of a group that have no alternative, also the optional ones."""
    if isinstance(node, Target):
        yield node
    elif node.kind != "not" and node.need == len(node.members):
        for member in node.members:
            yield from targets_of(member)


@once_per_stack
def meant_by(service: Service, stack: Stack) -> Workload | None:
    """Return the workload that a Service without pods is probably for, or None.

    Its clients do not count.
    """
    for name in (service.name, *map(str, service.selector.values())):
        others = {
            other.name: other
            for other in lookalikes(WORKLOAD, service.namespace, name, stack)
            if isinstance(other, Workload)
        }
        while near := similar(name, others):
            if not _is_client(found := others.pop(near[0]), service, stack):
                return found
    return None


def _is_client(workload: Workload, service: Service, stack: Stack) -> bool:
    """Return True if a workload would wait for itself if a Service selected its pods."""
    if service.publishes_early or text(workload.manifest, "spec", "serviceName") == service.name:
        # Peers may wait for each other.
        return False
    for wait in (wait for wait in waits(workload, stack) if wait.is_sure):
        for target in targets_of(wait.node):
            if target.scheme.name == "kube":
                spec = Spec.from_target(target)
                is_service = built_in(spec.kind) == built_in("service")
                named = is_service and (spec.namespace or workload.namespace, spec.name)
            else:
                place = place_of(target.host, workload.namespace, stack)
                named = place is not None and (place.namespace, place.service)
            if named == (service.namespace, service.name):
                return True
    return False
