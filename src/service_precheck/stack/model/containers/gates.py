"""Read the arguments and variables of a gate, as far as the manifests show them."""

from __future__ import annotations

import os
import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass

from service_precheck.arguments import (
    NON_BLOCKING_SUBCOMMANDS,
    before_command,
    misplaced_subcommand,
    read_gate_arguments,
    with_advice,
)
from service_precheck.core.errors import ErrorKind, InvalidInput, Masked, UsageError
from service_precheck.core.runtime import Runtime
from service_precheck.stack.model.api.containers import Container
from service_precheck.stack.model.api.injection import GATES, annotated_targets, is_injected
from service_precheck.stack.model.objects.stack import once_per_instance
from service_precheck.stack.shell.suggestions import suggest
from service_precheck.targets.groups import Node, is_auto, leaves
from service_precheck.targets.parsing.auto import merged
from service_precheck.targets.parsing.foreign_syntax import (
    foreign_exec,
    misplaced_commands,
    starts_with_tool,
)
from service_precheck.targets.parsing.grammar import TARGETS_VARIABLE, lines, parse_all
from service_precheck.targets.parsing.variables import REFERENCE
from service_precheck.targets.target import Target

from .guesses import guessed_targets
from .resolved import ResolvedContainer, as_started
from .secrets import SecretValue

# A variable in the place of a port, in a target without its options.
_PORT_VARIABLE = re.compile(f":{REFERENCE.pattern}(?!@)")
_OPTIONS = re.compile(r"#[^,]*")
_OPTION_NAME_VARIABLE = re.compile(f"#[^#=]*{REFERENCE.pattern}")
# The value of an option such as `#password-env=`.
_NAMED_VARIABLE = re.compile(r"-env=([^#,)\s]+)")
# A variable in a form that the parser accepts almost anywhere. Only `_unknown_options` sees it.
_STAND_IN = re.compile(r"___([\w.-]+?)___")
_MADE_UP_URL = "postgresql://user@host/database"

# The text of a target, and its place.
_Entry = tuple[str, str]


@dataclass(frozen=True)
class GateCall:
    """A container with a gate: its options, its targets, and the errors in them.

    `unknown` contains the variables in its targets that may be set, but whose values are unknown.
    `partial` contains the targets with such variables whose hosts and ports are known anyway.
    `skipped` contains the problems with variables that `#on-timeout=start` turns into warnings.
    `hidden_urls` contains each target like `env(URL)#column=...` whose variable is unknown, after
    the name of this variable. Only its options are real.
    `auto` has the options of this target, which is not among `targets`, or is None without it.
    """

    options: dict[str, object]
    targets: tuple[Node, ...]
    errors: tuple[InvalidInput, ...]
    unknown: tuple[str, ...]
    partial: tuple[Node, ...]
    skipped: tuple[InvalidInput, ...] = ()
    hidden_urls: tuple[tuple[str, Target], ...] = ()
    auto: Target | None = None

    @property
    def leaves(self) -> list[Target]:
        """The targets, with members in the place of their groups."""
        return [leaf for node in self.targets for leaf in leaves(node)]

    @property
    def has_timeout(self) -> bool:
        """True with `--timeout`, which replaces the default timeouts of `auto`."""
        return bool(self.options.get("timeout"))

    @property
    def paths(self) -> tuple[str, ...]:
        """The files after `--from`."""
        paths = self.options.get("from")
        return paths if isinstance(paths, tuple) else ()


def is_gate(container: Container) -> bool:
    """Return True if a container runs the gate."""
    if not _runs_our_program(container):
        return False
    # Parsing is slow, and only an option can ask for something else.
    if not any(word.startswith("-") for word in container.words):
        return True
    parsed = read_gate_arguments(_arguments(container), {})
    return not (parsed.wants_help or parsed.wants_version)


def _runs_our_program(container: Container) -> bool:
    if not container.command:
        return has_gate_image(container)
    path, *arguments = container.words
    program = path.rpartition("/")[2]
    if program == "precheck":
        return NON_BLOCKING_SUBCOMMANDS.isdisjoint(arguments[:1])
    return program in GATES


def has_gate_image(container: Container) -> bool:
    """Return True if a container has the image of the gate."""
    return container.image_name in GATES or is_injected(container)


def _arguments(container: Container) -> list[str]:
    """Return the arguments of a gate, without its program and its subcommand."""
    words = container.words
    if not container.command:
        return words
    return words[2:] if _has_subcommand(container) else words[1:]


def _has_subcommand(container: Container) -> bool:
    if not container.command or container.command[0].rpartition("/")[2] != "precheck":
        return False
    return container.words[1:2] in (["check"], ["wait"])


@once_per_instance
def gate(container: ResolvedContainer) -> GateCall:
    """Read the arguments and variables of a gate."""
    return read_arguments(_arguments(container.spec), container)


def gate_targets(container: ResolvedContainer) -> tuple[Node, ...]:
    """Return the targets and groups of a gate whose addresses are known, also from Secrets."""
    found = gate(container)
    if container.links:
        variables = container.links | container.variables
        found = _Reader(_arguments(container.spec), container, variables).read()
    lists = [container.mounted.get(path) for path in found.paths]
    if not is_injected(container.spec):
        lists.append(container.environment.get(TARGETS_VARIABLE))
    in_secrets: list[_Entry] = []
    for value in lists:
        if isinstance(value, SecretValue):
            urls = value.targets(container.workload.namespace, container.stack)
            in_secrets += ((url, "") for url in urls)
    written = (*found.targets, *found.partial, *_valid(in_secrets, {}))
    if found.auto:
        guessed = guessed_targets(found.auto, written, container, has_timeout=found.has_timeout)
        return (*written, *guessed)
    return written


def read_arguments(arguments: list[str], container: ResolvedContainer) -> GateCall:
    """Read `arguments` as a gate would, with the variables and files of a container.

    Some values are unknown here, such as those from Secrets. If a target contains one, this checks
    only the names of its options and its other variables.
    """
    return _Reader(arguments, container, container.variables).read()


class _Reader:
    """One command line of a gate, and the texts of all its targets."""

    def __init__(
        self, arguments: list[str], container: ResolvedContainer, variables: dict[str, str]
    ) -> None:
        self._arguments = arguments
        self._container = container
        self._values = {name: value for name, value in variables.items() if "$(" not in value}
        self._words = [as_started(word, self._values) for word in before_command(arguments)]
        self._parsed = read_gate_arguments([*self._words, *arguments[len(self._words) :]], {})
        self._entries = [entry for entry in self._all_entries() if self._is_final(entry[0])]
        if container.spec.command and container.spec.words[1:2] in (["check"], ["monitor"]):
            # These subcommands ignore the option.
            self._entries = [
                (text.replace("#on-timeout=start", "#on-timeout=fail"), place)
                for text, place in self._entries
            ]

    def _all_entries(self) -> Iterator[_Entry]:
        container = self._container
        if is_injected(container.spec):
            yield from annotated_targets(container.workload.template)
            return
        yield from self._parsed.operands
        for path in self._parsed.options["from"]:
            yield from lines(container.files.get(path, ""), path)
        # Kubernetes replaces no variables in a value from a ConfigMap.
        literals = [item.name for item in container.spec.env if item.value is not None]
        inserted = self._values if TARGETS_VARIABLE in literals else {}
        listed = container.variables.get(TARGETS_VARIABLE, "")
        yield from lines(as_started(listed, inserted), TARGETS_VARIABLE)

    def _is_final(self, word: str) -> bool:
        """Return False if Flux may replace a `${NAME}` whose value the files do not show."""
        if "${" not in word:
            return True
        release = self._container.stack.release(self._container.workload.applied_by)
        if release is None or release.spec.post_build is None:
            return True
        return not release.spec.post_build.substitute_from

    def read(self) -> GateCall:
        options = self._parsed.options
        errors = self._errors_in_options()
        unknown = self._unknown_variables(REFERENCE)
        known: list[_Entry] = []
        partial: list[Node] = []
        for entry in self._entries:
            if set(REFERENCE.findall(entry[0])).isdisjoint(unknown):
                known.append(entry)
            else:
                errors += _unknown_options(entry)
                partial += self._with_secrets(entry, unknown)
        # The errors of several texts may have one cause, such as a group that YAML has split.
        in_annotation = is_injected(self._container.spec)
        targets, rejections = _parse(known, self._values, in_annotation=in_annotation)
        errors += rejections
        made_up = self._with_made_up_values(unknown)
        errors += [found for found in self._unset_variables(made_up) if found not in errors]
        skipped = tuple(found for found in errors if self._is_skipped(found, made_up))
        errors = [found for found in errors if found not in skipped]
        shown = self._with_common_cause(errors)
        if shown != errors:
            return GateCall(options, (), tuple(shown), unknown, ())
        if rejections:
            targets = _valid(known, self._values, in_annotation=in_annotation)
        urls = tuple(self._hidden_urls(unknown, made_up))
        nodes = (*targets, *partial)
        auto = merged(nodes) if any(map(is_auto, nodes)) else None
        targets, partly_known = _without_auto(targets), _without_auto(partial)
        return GateCall(options, targets, tuple(errors), unknown, partly_known, skipped, urls, auto)

    def _hidden_urls(
        self, unknown: tuple[str, ...], made_up: dict[str, str]
    ) -> Iterator[tuple[str, Target]]:
        for text, place in self._entries:
            start = REFERENCE.fullmatch(text.partition("#")[0])
            if start and start[1] in unknown:
                nodes, _ = _parse([(text, place)], made_up | {start[1]: _MADE_UP_URL})
                yield from ((start[1], node) for node in nodes if isinstance(node, Target))

    def _errors_in_options(self) -> list[InvalidInput]:
        found = (error for error in self._parsed.errors if error.kind is not ErrorKind.UNSET)
        return [error for error in found if self._is_final(error.given)]

    def _unknown_variables(self, use: re.Pattern[str]) -> tuple[str, ...]:
        """Return the variables in the targets that may be set, but whose values are unknown."""
        names, ports = [], []
        for target, _ in self._entries:
            names += use.findall(target)
            ports += _PORT_VARIABLE.findall(_OPTIONS.sub("", target))
        names = [name for name in names if name not in self._values]
        if not has_gate_image(self._container.spec):
            # Another image may set any variable.
            return tuple(names)
        may_have = self._container.may_have
        return tuple(name for name in names if may_have(name, as_port=name in ports))

    def _with_made_up_values(self, unknown: tuple[str, ...]) -> dict[str, str]:
        """Return all variables that may be set. The unknown ones get made-up values."""
        names = (*unknown, *self._unknown_variables(_NAMED_VARIABLE))
        made_up = self._values | dict.fromkeys(names, "1")
        if "HOME" in made_up:
            # The parser looks for libpq's files there, but this is not the gate's machine.
            made_up["HOME"] = os.devnull
        return made_up

    def _is_skipped(self, error: InvalidInput, made_up: dict[str, str]) -> bool:
        """Return True if the gate would accept the target with this error, and only warn."""
        entries = [(text, place) for text, place in self._entries if place == error.place]
        targets, _ = _parse(entries, made_up, probed=True, allows_skipping=True)
        return any(leaf.unusable for node in targets for leaf in leaves(node))

    def _unset_variables(self, made_up: dict[str, str]) -> list[InvalidInput]:
        """Return the errors about variables that nothing sets."""
        with_variables = (entry for entry in self._entries if re.search("[(#]", entry[0]))
        _, errors = _parse(with_variables, made_up, probed=True)
        return [error for error in errors if error.kind is ErrorKind.UNSET]

    def _with_common_cause(self, errors: list[InvalidInput]) -> Sequence[InvalidInput]:
        """Return other errors if the whole command line is not meant for the gate."""
        if is_injected(self._container.spec):
            return errors
        # The arguments of another tool are not targets, even if they look like hosts.
        may_be_foreign = errors or starts_with_tool(self._parsed.operands)
        if may_be_foreign and (replacement := suggest(self._words)):
            return [replacement]
        subcommand = misplaced_subcommand(self._parsed, Runtime.POD)
        if errors and subcommand and not _has_subcommand(self._container.spec):
            return [subcommand]
        if errors:
            return with_advice(errors, self._arguments)
        return foreign_exec(self._parsed.operands) or misplaced_commands(self._parsed.operands)

    def _with_secrets(self, entry: _Entry, unknown: tuple[str, ...]) -> tuple[Node, ...]:
        """Return a target with only those addresses from Secrets that its hosts and ports need."""
        target, place = entry
        secrets = self._container.secret_addresses
        values = self._values | secrets
        start = REFERENCE.match(target)
        if start and "://" in secrets.get(start[1], ""):
            # This URL has lost its credentials, which options such as `#role=` require.
            target = re.sub(r"#(?!optional|timeout=|on-timeout=)[^#]*", "", target)
        hidden = [name for name in unknown if name not in secrets]
        for name in dict.fromkeys(REFERENCE.findall(target)):
            if name in secrets and _with_known_hosts((target, place), values, [*hidden, name]):
                hidden.append(name)
        return _with_known_hosts((target, place), values, hidden)


def _without_auto(nodes: Iterable[Node]) -> tuple[Node, ...]:
    return tuple(node for node in nodes if not is_auto(node))


def _parse(
    entries: Iterable[_Entry],
    values: Mapping[str, str] | None,
    *,
    probed: bool = False,
    allows_skipping: bool = False,
    in_annotation: bool = False,
) -> tuple[tuple[Node, ...], tuple[InvalidInput, ...]]:
    """Return either the targets, or the errors in them."""
    try:
        root = parse_all(
            entries,
            values,
            probed=probed,
            elsewhere=True,
            allows_skipping=allows_skipping,
            in_annotation=in_annotation,
        )
    except UsageError as error:
        return (), error.errors
    return root.members, ()


def _valid(
    entries: list[_Entry], values: dict[str, str], *, in_annotation: bool = False
) -> tuple[Node, ...]:
    """Return the targets that are valid on their own."""
    found: list[Node] = []
    for entry in entries:
        nodes, _ = _parse([entry], values, in_annotation=in_annotation)
        found += nodes
    return tuple(found)


def _with_known_hosts(
    entry: _Entry, values: dict[str, str], unknown: list[str]
) -> tuple[Node, ...]:
    """Return the target if its unknown variables are only in free text, such as a path."""
    # The parser rejects `$(NAME)` as a host, a port, a number or a flag.
    kept = {name: f"$({name})" for name in unknown}
    nodes, _ = _parse([entry], values | kept)
    for node in nodes:
        if not all(leaf.host for leaf in leaves(node)):
            return ()
    return nodes


def _unknown_options(entry: _Entry) -> list[InvalidInput]:
    """Return the errors about unknown options, whatever a target's variables contain."""
    target, place = entry
    scheme, separator, _ = target.partition("://")
    if not separator or not scheme.isalnum() or _OPTION_NAME_VARIABLE.search(target):
        return []
    _, errors = _parse([(REFERENCE.sub(r"___\1___", target), place)], None)
    return [
        found._replace(given=Masked(_STAND_IN.sub(r"env(\1)", found.given)), position=None)
        for found in errors
        if found.kind is ErrorKind.UNKNOWN_OPTION
    ]
