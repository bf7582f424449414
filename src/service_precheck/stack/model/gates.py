"""Read the arguments and variables of a gate, as far as the manifests show them."""

from __future__ import annotations

import os
import re
from collections.abc import Iterable, Mapping
from dataclasses import dataclass

from service_precheck.command_line import (
    VERBS,
    before_command,
    misplaced_commands,
    read_gate_arguments,
    starts_with_tool,
    with_advice,
)
from service_precheck.core.errors import Masked, Mistake, MistakeKind, OperatorError
from service_precheck.kubernetes.objects import Json, parts, text
from service_precheck.stack.shell.suggestions import suggest
from service_precheck.targets.groups import Node, leaves
from service_precheck.targets.parsing.grammar import TARGETS_VARIABLE, lines, parse_all
from service_precheck.targets.parsing.variables import REFERENCE
from service_precheck.targets.target import Target

from .containers import (
    GATES,
    as_started,
    command,
    environment,
    files,
    links,
    may_have,
    mounted,
    secret_addresses,
    variables,
)
from .objects import Stack, Workload, once_per_stack
from .secrets import SecretValue

# The verbs of `precheck` that do not hold anything back.
_NO_GATE = VERBS.keys() - {"check"}
# A variable in the place of a port, in a target without its options.
_PORT_VARIABLE = re.compile(f":{REFERENCE.pattern}(?!@)")
# The value of an option such as `#password-env=`.
_NAMED_VARIABLE = re.compile(r"-env=([^#,)\s]+)")
# A variable in a form that the parser accepts almost anywhere.
_STAND_IN = re.compile(r"___([\w.-]+?)___")

# The text of a target, and its place.
_Entry = tuple[str, str]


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

    @property
    def leaves(self) -> list[Target]:
        """The targets, with members in the place of their groups."""
        return [leaf for node in self.targets for leaf in leaves(node)]

    @property
    def paths(self) -> tuple[str, ...]:
        """The files after `--from`."""
        paths = self.options.get("from")
        return paths if isinstance(paths, tuple) else ()


def is_gate(container: Json) -> bool:
    """Return True if a container runs the gate."""
    if container.get("command") and (words := command(container)):
        program = words[0].rpartition("/")[2]
        runs = program in GATES and (program != "precheck" or _NO_GATE.isdisjoint(words[1:2]))
    else:
        runs = has_gate_image(container)
    if not runs or not any(word.startswith("-") for word in command(container)):
        return runs
    parsed = read_gate_arguments(_arguments(container), {})
    return not (parsed.wants_help or parsed.wants_version)


def has_gate_image(container: Json) -> bool:
    """Return True if a container has the image of the gate."""
    return text(container, "image").partition("@")[0].rpartition("/")[2].partition(":")[0] in GATES


@once_per_stack
def gate(container: Json, workload: Workload, stack: Stack) -> Gate:
    """Read the arguments and variables of a gate."""
    return read_arguments(_arguments(container), container, workload, stack)


def gate_targets(container: Json, workload: Workload, stack: Stack) -> tuple[Node, ...]:
    """Return the targets and groups of a gate whose addresses are known, also from Secrets."""
    found = gate(container, workload, stack)
    if assumed := links(container, workload, stack):
        found = read_arguments(_arguments(container), container, workload, stack, assumed)
    lists = [environment(container, workload, stack).get(TARGETS_VARIABLE)]
    lists += (mounted(container, workload, stack).get(path) for path in found.paths)
    secrets = (value for value in lists if isinstance(value, SecretValue))
    texts = [(url, "") for secret in secrets for url in secret.targets(workload.namespace, stack)]
    return (*found.targets, *found.partial, *_valid(texts, {}))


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
    words = [as_started(word, values) for word in before_command(arguments)]
    parsed = read_gate_arguments([*words, *arguments[len(words) :]], {})
    texts = list(parsed.operands)
    for path in parsed.options["from"]:
        texts += lines(files(container, workload, stack).get(path, ""), path)
    # Kubernetes replaces no variables in a value from a ConfigMap.
    literals = (text(item, "name") for item in parts(container, "env") if "value" in item)
    inserted = values if TARGETS_VARIABLE in literals else {}
    texts += lines(as_started(given.get(TARGETS_VARIABLE, ""), inserted), TARGETS_VARIABLE)
    mistakes = [mistake for mistake in parsed.mistakes if not mistake.is_unset]
    release = stack.release(workload.applied_by)
    if release and parts(release.manifest, "spec", "postBuild", "substituteFrom"):
        # Flux may replace a `${NAME}` whose value the files do not show.
        texts = [entry for entry in texts if "${" not in entry[0]]
        mistakes = [mistake for mistake in mistakes if "${" not in mistake.given]
    ports = _PORT_VARIABLE.findall(" ".join(re.sub(r"#[^,]*", "", word) for word, _ in texts))

    def unknown_in(pattern: re.Pattern[str]) -> tuple[str, ...]:
        names = [name for word, _ in texts for name in pattern.findall(word) if name not in values]
        if not has_gate_image(container):
            # Another image may set any variable.
            return tuple(names)
        return tuple(
            n for n in names if may_have(n, container, workload, stack, as_port=n in ports)
        )

    unknown = unknown_in(REFERENCE)
    known = [entry for entry in texts if set(REFERENCE.findall(entry[0])).isdisjoint(unknown)]
    partial: list[Node] = []
    for entry in (entry for entry in texts if entry not in known):
        mistakes += _unknown_options(*entry)
        secrets = secret_addresses(container, workload, stack)
        partial += _with_secrets(*entry, values, unknown, secrets)
    # The mistakes of several texts may have one cause, such as a group that YAML has split.
    targets, rejections = _parse(known, values)
    mistakes += rejections
    # With made-up values, only the mistakes about variables that are not set count.
    made_up = values | dict.fromkeys((*unknown, *unknown_in(_NAMED_VARIABLE)), "1")
    if "HOME" in made_up:
        # The parser looks for libpq's files there, but this is not the gate's machine.
        made_up["HOME"] = os.devnull
    _, unset = _parse((e for e in texts if "(" in e[0] or "#" in e[0]), made_up, probed=True)
    mistakes += [mistake for mistake in unset if mistake.is_unset and mistake not in mistakes]
    # The arguments of another tool are not targets, even if they look like hosts.
    if (mistakes or starts_with_tool(parsed)) and (replacement := suggest(words)):
        return Gate(parsed.options, (), (replacement,), unknown, ())
    shown = with_advice(mistakes, arguments) if mistakes else misplaced_commands(parsed)
    if shown != mistakes:
        return Gate(parsed.options, (), tuple(shown), unknown, ())
    targets = _valid(known, values) if rejections else targets
    return Gate(parsed.options, targets, tuple(shown), unknown, tuple(partial))


def _arguments(container: Json) -> list[str]:
    """Return the arguments of a gate, without its program and its verb."""
    words = command(container)
    if not container.get("command"):
        return words
    return words[2:] if words[1:2] in (["check"], ["wait"]) else words[1:]


def _parse(
    texts: Iterable[_Entry], values: Mapping[str, str] | None, *, probed: bool = False
) -> tuple[tuple[Node, ...], tuple[Mistake, ...]]:
    """Return either the targets, or the mistakes in them."""
    try:
        return parse_all(texts, values, probed=probed).members, ()
    except OperatorError as error:
        return (), error.mistakes


def _valid(texts: list[_Entry], values: dict[str, str]) -> tuple[Node, ...]:
    """Return the targets that are valid on their own."""
    return tuple(node for entry in texts for node in _parse([entry], values)[0])


def _with_secrets(
    target: str,
    place: str,
    values: dict[str, str],
    unknown: tuple[str, ...],
    secrets: dict[str, str],
) -> tuple[Node, ...]:
    """Return the target with only those addresses from Secrets that its hosts and ports need."""
    if (start := REFERENCE.match(target)) and "://" in secrets.get(start[1], ""):
        # This URL has lost its login, which options such as `#role=` require.
        target = re.sub(r"#(?!optional)[^#]*", "", target)
    hidden = tuple(name for name in unknown if name not in secrets)
    for name in dict.fromkeys(REFERENCE.findall(target)):
        if name in secrets and _with_known_hosts(target, place, values | secrets, (*hidden, name)):
            hidden += (name,)
    return _with_known_hosts(target, place, values | secrets, hidden)


def _with_known_hosts(
    target: str, place: str, values: dict[str, str], unknown: tuple[str, ...]
) -> tuple[Node, ...]:
    """Return the target if its unknown variables are only in free text, such as a path."""
    # The parser rejects `$(NAME)` as a host, a port, a number or a flag.
    kept = {name: f"$({name})" for name in unknown}
    nodes, _ = _parse([(target, place)], values | kept)
    return nodes if all(leaf.host for node in nodes for leaf in leaves(node)) else ()


def _unknown_options(target: str, place: str) -> list[Mistake]:
    """Return the mistakes about unknown options, whatever a target's variables contain."""
    name, separator, _ = target.partition("://")
    if not separator or not name.isalnum() or re.search(f"#[^#=]*{REFERENCE.pattern}", target):
        return []
    _, mistakes = _parse([(REFERENCE.sub(r"___\1___", target), place)], None)
    return [
        Mistake(Masked(_STAND_IN.sub(r"env(\1)", found.given)), found.wrong, found.right, place)
        for found in mistakes
        if found.kind is MistakeKind.UNKNOWN_OPTION
    ]
