"""Find out what the containers of a pod wait for.

A gate names its targets. Other people's containers wait in shell loops and programs, so this module looks for
hosts in their commands and variables, and judges whether they really wait for them.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from contextlib import suppress

from service_precheck.cli.gate import OPTIONS, explained, information, read_words
from service_precheck.core.errors import Masked, Mistake, OperatorError, similar
from service_precheck.core.frozen import Frozen
from service_precheck.kubernetes.kinds import built_in
from service_precheck.kubernetes.objects import Json, number, part, parts, text
from service_precheck.protocols.kube.options import Spec
from service_precheck.targets import schemes
from service_precheck.targets.grammar import TARGETS_VARIABLE, leaves, lines, parse_all
from service_precheck.targets.groups import Node
from service_precheck.targets.target import COMMON, Target

from .containers import command, files, is_url_link, links, may_have, may_set, variables
from .mentions import (
    changed,
    expanded,
    in_command,
    in_variables,
    of_clients,
    on_localhost,
    services_in,
)
from .names import place_of
from .objects import Service, Stack, Workload

GATES = ("precheck", "service-precheck")
# The verbs of `precheck` that do not hold anything back.
_NO_GATE = frozenset(("causes", "completion", "demo", "explain", "lint", "monitor", "rbac", "why"))
INIT, MAIN, SIDECAR = "init container", "container", "sidecar"
PROBE, STARTUP = "readiness probe", "startup probe"
_VARIABLE = re.compile(r"\$\(([A-Za-z_.-][\w.-]*)\)")
# A variable in the place of a port, in a target without its options.
_PORT_VARIABLE = re.compile(r":\$\((\w+)\)(?!@)")
# The value of an option such as `#password-env=`.
_NAMED_VARIABLE = re.compile(r"-env=([^#,)\s]+)")
# Signs that a program waits, or at least fails without the hosts in its command.
_WAITS = re.compile(r"wait|until|while|retry|precheck", re.IGNORECASE)
_CONNECTS = re.compile(r"\b(?:curl|wget|nc|nslookup|pg_isready|psql|mysql\w*|redis-cli|rollout)\b")
_WAITER_IMAGE = re.compile(r"dockerize|wait4x|wait-for(?:-it)?|curl(?=[:@]|$)")
_KUBECTL_IMAGE = re.compile(r"kubectl(?:[:@][^/]*)?$")
# If an image has no entrypoint, the arguments start with the program.
_PROGRAM = re.compile(r"\.?/|(?:(?:ba|da|a)?sh|kubectl) ")
# The clients of PostgreSQL read PGHOST, unless their arguments may name another host.
_USES_PGHOST = re.compile(r"\b(?:pg_isready|psql)\b(?![^\n;|&]*(?: -h|host|://|\$))")
# With these variables, HTTP clients connect to a proxy, which may know other hosts than the pod does.
_PROXY_VARIABLE = re.compile(r"\b(?:https?|all)_proxy\b", re.IGNORECASE)
_HTTP_REQUEST = re.compile(r"\b(?:curl|wget) |https?://[^\s;|&]*")
# A command that may set any variable.
_LOADS_VARIABLES = re.compile(
    r"(?:^|[\n;&|({]|\s(?:-\w*c|then|else|do)\s)[ \t]*(?:(?:\.|source|eval) |export \"?[$`])"
)
LOOKS_UP = re.compile(r"\b(?:nslookup|getent|dig) |(?:until|!) (?:host|ping) ")
# Signs that a script may skip its wait, or continue after it has failed.
# A loop over fixed numbers that starts with `until` skips nothing.
_BRANCHES = re.compile(
    r"(?<![\w-])(?:if |case |for \w+ in (?![\d ]+[;\n]\s*do\s+until )|for \(\(|exit 0)|\|\||[^&>]&\s"
)
_GOES_ON = re.compile(
    r"\|\| *(?:true|:|echo|exit 0)|\A(?!.*(?:until|while|exit [1-9])).*\bfor \w+ in .*break",
    re.DOTALL,
)


class Wait(Frozen):
    """Something that must be ready before a pod can start, or before it is ready itself.

    node: the target or group.
    where: INIT, MAIN, SIDECAR, PROBE or STARTUP.
    container: the name of the container that waits.
    is_gate: False if the target was found in the command of another program.
    is_sure: False if that program may not wait for the target, for example because only a variable names it.
    connects: True if that program connects to a host, although the target has no port.
    """

    __slots__ = ("connects", "container", "is_gate", "is_sure", "node", "where")
    node: Node
    where: str
    container: str
    is_gate: bool
    is_sure: bool
    connects: bool

    def __init__(
        self,
        node: Node,
        where: str,
        container: str,
        *,
        is_gate: bool,
        is_sure: bool = True,
        connects: bool = False,
    ) -> None:
        self._set(node=node, where=where, container=container, is_gate=is_gate)
        self._set(is_sure=is_sure, connects=connects)


class Gate(Frozen):
    """A container with a gate: its options, its targets, and the mistakes in them.

    `unknown` contains the variables in its targets that may be set, but whose values are unknown. `partial`
    contains the targets with such variables whose hosts and ports are known anyway.
    """

    __slots__ = ("mistakes", "options", "partial", "targets", "unknown")
    options: dict[str, object]
    targets: tuple[Node, ...]
    mistakes: tuple[Mistake, ...]
    unknown: tuple[str, ...]
    partial: tuple[Node, ...]

    def __init__(
        self,
        options: dict[str, object],
        targets: tuple[Node, ...],
        mistakes: tuple[Mistake, ...],
        unknown: tuple[str, ...],
        partial: tuple[Node, ...],
    ) -> None:
        self._set(
            options=options, targets=targets, mistakes=mistakes, unknown=unknown, partial=partial
        )


def waits(workload: Workload, stack: Stack) -> Iterator[Wait]:
    """Yield everything that a workload's pods wait for."""
    for container, where in containers(workload):
        name = text(container, "name")
        if is_gate(container):
            for node in _gate_targets(container, workload, stack):
                yield Wait(node, where, name, is_gate=True)
        elif where == INIT or (where == MAIN and _starts_with_wait(container, stack, workload)):
            yield from _guessed(container, where, stack, workload)
        if where != INIT:
            yield from _of_probe(container, "startupProbe", STARTUP, stack, workload)
            yield from _of_probe(container, "readinessProbe", PROBE, stack, workload)


def _gate_targets(container: Json, workload: Workload, stack: Stack) -> tuple[Node, ...]:
    """Return the targets and groups of a gate, as far as their addresses are known."""
    found = gate(container, workload, stack, links(workload, stack))
    return found.targets + found.partial


def containers(workload: Workload) -> Iterator[tuple[Json, str]]:
    """Yield each container of a workload's pods, with INIT, SIDECAR or MAIN."""
    for container in parts(workload.pod, "initContainers"):
        yield container, SIDECAR if text(container, "restartPolicy") == "Always" else INIT
    for container in parts(workload.pod, "containers"):
        yield container, MAIN


def late_listener(workload: Workload, waiter: str, port: int | None) -> tuple[str, str] | None:
    """Return the mistake and its remedy if an init container waits for the port of a later container, or None."""
    places = {text(one, "name"): where for one, where in containers(workload)}
    owners = (
        text(one, "name")
        for one, where in containers(workload)
        if where != INIT
        and any(number(each, "containerPort") == port for each in parts(one, "ports"))
    )
    name, order = next(owners, ""), list(places)
    if not name or places[waiter] != INIT or order.index(name) < order.index(waiter):
        return None
    wrong = f"the init container {waiter} waits for port {port} of the container {name}, which starts only after it"
    if places[name] == SIDECAR:
        return wrong, f"move {name} before {waiter} in initContainers"
    if list(places.values()).count(MAIN) == 1:
        return wrong, "remove this wait"
    move = f"move it to initContainers, before {waiter}, and set restartPolicy: Always"
    return wrong, f"make {name} a native sidecar: {move}"


def _starts_with_wait(container: Json, stack: Stack, workload: Workload) -> bool:
    """Return True if the command of a main container, or its script, waits before it does its work."""
    script = re.sub(r"(?m)^[ \t]*#.*", "", _script(container, stack, workload))
    # Workloads often share a script, and each takes its own branch.
    words = " ".join(command(container)) if _BRANCHES.search(script) else script
    if workload.kind == "Job":
        return bool(_WAITS.search(words))
    return bool(re.search(r"\buntil |\bwhile ! |wait-for|dockerize|precheck (?!monitor)", words))


def _of_probe(
    container: Json, field: str, where: str, stack: Stack, workload: Workload
) -> Iterator[Wait]:
    """Yield what a probe of a container needs besides the container itself."""
    name, probe = text(container, "name"), part(container, field)
    for action in (part(probe, "httpGet"), part(probe, "tcpSocket")):
        if text(action, "host"):
            address = f"tcp://{action['host']}:{number(action, 'port') or ''}"
            for target in in_command(address, stack, workload):
                yield Wait(target, where, name, is_gate=False, connects=True)
    # The probe's command runs with the variables and files of its container.
    program = {**container, "args": [], "image": "", "command": part(probe, "exec").get("command")}
    if is_gate(program):
        for node in _gate_targets(program, workload, stack):
            yield Wait(node, where, name, is_gate=True)
    elif program["command"]:
        yield from _guessed(program, where, stack, workload)


def is_gate(container: Json) -> bool:
    """Return True if a container runs the gate."""
    if container.get("command") and (words := command(container)):
        program = words[0].rpartition("/")[2]
        runs = program in GATES and (program != "precheck" or _NO_GATE.isdisjoint(words[1:2]))
    else:
        runs = has_gate_image(container)
    return runs and not information(_words(container))


def has_gate_image(container: Json) -> bool:
    """Return True if a container has the image of the gate."""
    return text(container, "image").partition("@")[0].rpartition("/")[2].partition(":")[0] in GATES


def gate(
    container: Json, workload: Workload, stack: Stack, assumed: dict[str, str] | None = None
) -> Gate:
    """Read the arguments and variables of a gate. `assumed` contains variables that its manifest does not set."""
    whole = command(container)
    after = whole[whole.index("--") :] if "--" in whole else []
    return read_arguments([*_words(container), *after], container, workload, stack, assumed)


def read_arguments(
    arguments: list[str],
    container: Json,
    workload: Workload,
    stack: Stack,
    assumed: dict[str, str] | None = None,
) -> Gate:
    """Read `arguments` as a gate would, with the variables and files of a container.

    Some values are unknown here, such as those from Secrets. If a target contains one, this checks only the names of
    its options and its other variables.
    """
    given = (assumed or {}) | variables(container, workload, stack)
    values = {name: value for name, value in given.items() if "$(" not in value}

    mistakes: list[Mistake] = []
    rows = {option.name: option for option in OPTIONS}
    end = arguments.index("--") if "--" in arguments else len(arguments)
    words = [_as_started(word, values) for word in arguments[:end]]
    options, texts = read_words(words, rows, "service-precheck", mistakes)
    mistakes = [one for one in mistakes if "$(" not in one.given]
    paths = options.get("from")
    for path in paths if isinstance(paths, tuple) else ():
        texts += lines(files(container, workload, stack).get(path, ""), path)
    # Kubernetes replaces no variables in a value from a ConfigMap.
    is_literal = any(
        text(one, "name") == TARGETS_VARIABLE and "value" in one for one in parts(container, "env")
    )
    listed = _as_started(given.get(TARGETS_VARIABLE, ""), values if is_literal else {})
    texts += lines(listed, TARGETS_VARIABLE)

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

    unknown = unknown_in(_VARIABLE)
    known = [one for one in texts if set(_VARIABLE.findall(one[0])).isdisjoint(unknown)]
    targets: list[Node] = []
    partial: list[Node] = []
    for one in texts:
        with suppress(OperatorError):
            targets += parse_all([one], values, probed=False).members
        if one not in known:
            mistakes += _unknown_options(*one)
            partial += _with_known_hosts(*one, values, unknown)
    try:
        # The mistakes of several texts may have one cause, such as a group that YAML has split.
        parse_all(known, values, probed=False)
    except OperatorError as error:
        mistakes += error.mistakes
    made_up = values | dict.fromkeys((*unknown, *unknown_in(_NAMED_VARIABLE)), "1")
    mistakes += [one for one in _unset_variables(texts, made_up) if one not in mistakes]
    urls = [name for name in ports if is_url_link(name, workload, stack)]
    mistakes = [_about_link(one, urls) for one in mistakes]
    shown = explained(mistakes, [*words, *arguments[end:]], texts, rows)
    if shown != mistakes:
        # The arguments of another tool are not targets, even if they look like hosts.
        targets, partial = [], []
    return Gate(options, tuple(targets), tuple(shown), unknown, tuple(partial))


def _about_link(mistake: Mistake, urls: list[str]) -> Mistake:
    """Return a mistake, corrected if it calls a variable unset that Kubernetes sets to a URL."""
    name = next((name for name in urls if name in mistake.wrong.split()), "")
    if not name or not mistake.is_unset:
        return mistake
    wrong = f"Kubernetes sets the variable {name} to tcp://IP:PORT, not to a number"
    right = "write the number of the port, or set the variable in the container's env"
    return Mistake(Masked(mistake.given), wrong, right, mistake.place)


def _with_known_hosts(
    target: str, place: str, values: dict[str, str], unknown: tuple[str, ...]
) -> tuple[Node, ...]:
    """Return the target if its unknown variables are only in free text, such as a login or a path."""
    # The parser rejects `$(NAME)` as a host, a port, a number or a flag.
    kept = {name: f"$({name})" for name in unknown}
    try:
        found = parse_all([(target, place)], values | kept, probed=False)
    except OperatorError:
        return ()
    return found.members if all(one.host for one in leaves(found)) else ()


def _as_started(word: str, values: dict[str, str]) -> str:
    """Return a text as Kubernetes passes it on. It inserts values unchanged, and turns `$$(NAME)` into `$(NAME)`."""
    pieces = word.split("$$(")
    return "$(".join(_VARIABLE.sub(lambda one: values.get(one[1], one[0]), each) for each in pieces)


def _unset_variables(texts: list[tuple[str, str]], values: dict[str, str]) -> list[Mistake]:
    """Return the mistakes about variables that are not set. Others do not count, because some values are made up."""
    try:
        parse_all(texts, values)
    except OperatorError as error:
        return [one for one in error.mistakes if one.is_unset]
    return []


def _unknown_options(target: str, place: str) -> list[Mistake]:
    """Return the mistakes about options that a target's scheme does not have, whatever its variables contain."""

    def restored(words: str) -> str:
        return re.sub(r"___([\w.-]+?)___", r"$(\1)", words)

    name, separator, _ = target.partition("://")
    if not separator or not name.isalnum() or re.search(r"#[^#=]*\$\(", target):
        return []
    try:
        scheme = schemes.load(name.lower())
    except schemes.Unusable:
        return []
    if scheme is None:
        return []
    known = {f"#{option.name}" for option in (*scheme.options, *COMMON)}
    try:
        parse_all([(_VARIABLE.sub(r"___\1___", target), place)], probed=False)
    except OperatorError as error:
        # The text in question of a mistake in an option is this option.
        return [
            Mistake(Masked(restored(one.given)), one.wrong, restored(one.right), place)
            for one in error.mistakes
            if one.given.startswith("#") and one.given.partition("=")[0] not in known
        ]
    return []


def _words(container: Json) -> list[str]:
    """Return the arguments of a gate, without its verb and the command that it runs afterwards."""
    words = command(container)[bool(container.get("command")) :]
    if container.get("command") and words[:1] in (["check"], ["wait"]):
        words = words[1:]
    return words[: words.index("--")] if "--" in words else words


def _guessed(container: Json, where: str, stack: Stack, workload: Workload) -> Iterator[Wait]:
    """Yield the waits of another program. Other variables count only if its command names no host.

    A wait is sure only if a known client or waiter takes the host or the object as its target.
    """
    name, values = text(container, "name"), variables(container, workload, stack)
    # The image belongs to the command, because it may contain the program.
    title = f"{name} {text(container, 'image')}" if where == INIT else ""
    script = _script(container, stack, workload)
    program = ""
    if not container.get("command") and (waiter := _WAITER_IMAGE.search(title.partition(" ")[2])):
        program = f"{waiter[0]} "
    elif "k8s-wait-for" in title:
        program = "wait-for "
    # A value from a Secret is unknown, but it replaces the default in `${NAME:-default}`.
    defaults = re.findall(r"\$\{(\w+):?[-=]", script)
    hidden = {key: f"${{{key}}}" for key in defaults if may_set(key, container, workload, stack)}
    given = links(workload, stack) | hidden | values
    words = program + expanded(script, given)
    if _LOADS_VARIABLES.search(script):
        certain, replaced = program + _as_started(script, given), set(values)
    else:
        certain, replaced = words, changed(script, values)
    names = (*values, *(text(one, "name") for one in parts(container, "env")))
    if _PROXY_VARIABLE.search(" ".join((script, *names))):
        certain = _HTTP_REQUEST.sub("proxied ", certain)
    found, targets = in_command(words, stack, workload), of_clients(certain, stack, workload)
    kept = {key: value for key, value in values.items() if key not in replaced}
    does_wait = bool(_WAITS.search(f"{title} {script}") or _CONNECTS.search(script))
    listed = {key: value for key, value in kept.items() if re.match("WAIT|DEPENDENC", key)}
    if where == INIT and (more := in_variables(listed, stack, workload)):
        found, targets, does_wait = found + more, targets + more, True
    if not found and where == INIT:
        found = in_variables(values, stack, workload) or services_in(words, stack, workload)
        found = [one for one in found if not _is_own(one, stack, workload)]
        if _USES_PGHOST.search(script):
            own = {key: value for key, value in kept.items() if key in ("PGHOST", "PGPORT")}
            targets = in_variables(own, stack, workload)
    if where == INIT:
        local = [
            one
            for one in on_localhost(certain, stack, workload)
            if late_listener(workload, name, one.port)
        ]
        found, targets = found + local, targets + local
    does_wait = does_wait and not _GOES_ON.search(script)
    connects = not LOOKS_UP.search(script)
    for target in dict.fromkeys(found):
        others = targets if target in targets else found
        if target.port is None and any(one.port and one.host == target.host for one in others):
            continue
        # The first pod of a cluster often skips the wait for its peers.
        may_skip = bool(_BRANCHES.search(script)) and _is_own(target, stack, workload)
        is_likely = does_wait and not may_skip
        if is_likely or where == INIT:
            is_sure = is_likely and target in targets
            yield Wait(target, where, name, is_gate=False, is_sure=is_sure, connects=connects)


def _script(container: Json, stack: Stack, workload: Workload) -> str:
    """Return the command of a container, and the scripts from ConfigMaps that it names."""
    words = " ".join(command(container))
    runs_kubectl = not container.get("command") and _KUBECTL_IMAGE.search(text(container, "image"))
    if runs_kubectl and not _PROGRAM.match(words):
        words = f"kubectl {words}"
    scripts = [
        content
        for path, content in files(container, workload, stack).items()
        if path in words and (path.endswith(".sh") or re.match(r"#!.*sh\b", content))
    ]
    return "\n".join((words, *scripts, ""))


def _is_own(target: Target, stack: Stack, workload: Workload) -> bool:
    """Return True if the workload's own pods are behind a host, or if a `kube:` target names one of them."""
    if target.scheme.name == "kube":
        spec = Spec.from_target(target)
        return spec.name in workload.pods and spec.namespace in ("", workload.namespace)
    place = place_of(target.host, workload.namespace, stack)
    service = place and stack.services.get((place.namespace, place.service))
    if not place or not service or service.is_external or not service.selects(workload):
        return False
    return not place.pod or place.pod in (workload.pods or (place.pod,))


def targets_of(node: Node) -> Iterator[Target]:
    """Yield the targets of a group that must all be ready, and no others."""
    if isinstance(node, Target):
        yield node
    elif node.kind != "not" and node.need == len(node.members):
        for member in node.members:
            yield from targets_of(member)


def meant_by(service: Service, stack: Stack) -> Workload | None:
    """Return the workload that a Service without pods is probably for, or None. Its clients do not count."""
    others = {one.name: one for one in stack.workloads if one.namespace == service.namespace}
    for name in (service.name, *map(str, service.selector.values())):
        while near := similar(name, others):
            if not _is_client(found := others.pop(near[0]), service, stack):
                return found
    return None


def _is_client(workload: Workload, service: Service, stack: Stack) -> bool:
    """Return True if a workload would wait for itself if a Service selected its pods."""
    if service.publishes_early or text(workload.thing, "spec", "serviceName") == service.name:
        # Peers may wait for each other.
        return False
    for wait in (one for one in waits(workload, stack) if one.is_sure):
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
