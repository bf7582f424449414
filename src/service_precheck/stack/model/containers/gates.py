"""Read the arguments and variables of a gate, as far as the manifests show them."""

import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from functools import lru_cache

from service_precheck.arguments import (
    ENV_FILE,
    FROM,
    NON_BLOCKING_SUBCOMMANDS,
    before_command,
    implies_auto,
    misplaced_subcommand,
    read_gate_arguments,
    variable,
    with_advice,
)
from service_precheck.connections.text import strictly_decoded
from service_precheck.core.errors import ErrorKind, InvalidInput, UsageError
from service_precheck.core.runtime import Runtime
from service_precheck.migrations.options import check_options
from service_precheck.reading import Reading, builder_for, names_files
from service_precheck.stack.model.api.containers import Container
from service_precheck.stack.model.api.injection import (
    GATES,
    annotated_targets,
    is_injected,
    names_app_image,
)
from service_precheck.stack.model.objects.stack import once_per_instance
from service_precheck.stack.shell.suggestions import suggest
from service_precheck.targets import schemes
from service_precheck.targets.advice.foreign_syntax import (
    foreign_exec,
    misplaced_commands,
    starts_with_tool,
)
from service_precheck.targets.app_image import APP_IMAGE
from service_precheck.targets.auto import REQUIRED, merged
from service_precheck.targets.building.options import read_options
from service_precheck.targets.building.own_errors import errors_in
from service_precheck.targets.building.variables import Variables
from service_precheck.targets.common_options import (
    ATTEMPT_TIMEOUT,
    INTERVAL,
    ON_TIMEOUT,
    OPTIONAL,
    TIMEOUT,
)
from service_precheck.targets.groups import AUTO, Node, is_auto, leaves
from service_precheck.targets.lines import TARGETS_VARIABLE, lines
from service_precheck.targets.option import AnyOption
from service_precheck.targets.options.schema import MIGRATION_DIR
from service_precheck.targets.quoting import for_display
from service_precheck.targets.syntax.reader import read_template
from service_precheck.targets.syntax.template import (
    REFERENCE,
    TargetTemplate,
    Template,
    Variable,
    option_templates,
    walk,
)
from service_precheck.targets.target import Target

from .discovered import at_offered_port, guessed_targets, hides_port, is_inferred, may_hide_login
from .resolved import ResolvedContainer, as_started
from .secrets import SecretValue

# A variable in the place of a port, in a target without its options.
_PORT_VARIABLE = re.compile(f":{REFERENCE.pattern}(?!@)")
_OPTIONS = re.compile(r"#[^,]*")
# The value of an option such as `#password-env=`.
_NAMED_VARIABLE = re.compile(r"-env=([^#,)\s]+)")
# These options decide whether a gate blocks. They need no credentials.
_ABOUT_WAITING = (OPTIONAL.name, TIMEOUT.name, ON_TIMEOUT.name)
# These options of a gate or a target end its attempts, or may delay the next one.
_TIMING = (TIMEOUT, ATTEMPT_TIMEOUT, INTERVAL)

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
    `folders` contains the paths that must exist when the gate starts, as far as they are known.
    `is_complete` is False if the gate has a target, or a list of targets, that we cannot read.
    `has_default_timing` is True if the gate certainly retries forever, with the default pauses.
    """

    options: dict[str, object]
    targets: tuple[Node, ...]
    errors: tuple[InvalidInput, ...]
    unknown: tuple[str, ...]
    partial: tuple[Node, ...]
    skipped: tuple[InvalidInput, ...] = ()
    hidden_urls: tuple[tuple[str, Target], ...] = ()
    auto: Target | None = None
    folders: tuple[str, ...] = ()
    is_complete: bool = False
    has_default_timing: bool = False

    @property
    def leaves(self) -> list[Target]:
        """The targets, with members in the place of their groups."""
        return [leaf for node in self.targets for leaf in leaves(node)]

    @property
    def timeout(self) -> float | None:
        """The seconds after `--timeout`."""
        seconds = self.options.get("timeout")
        return seconds if isinstance(seconds, float) else None

    @property
    def paths(self) -> tuple[str, ...]:
        """The files after `--from`."""
        return self._repeated("from")

    @property
    def env_files(self) -> tuple[str, ...]:
        """The files after `--env-file`."""
        return self._repeated(ENV_FILE.name)

    def _repeated(self, option: str) -> tuple[str, ...]:
        values = self.options.get(option)
        return values if isinstance(values, tuple) else ()


def is_gate(container: Container) -> bool:
    """Return True if a container runs the gate."""
    return _runs_our_program(container) and not _only_prints(tuple(_arguments(container)))


@lru_cache
def _only_prints(arguments: tuple[str, ...]) -> bool:
    """Return True for `--help` and `--version`. Parsing is slow, and each rule of lint asks."""
    if not any(word.startswith("-") for word in arguments):
        return False
    parsed = read_gate_arguments(arguments, {})
    return parsed.wants_help or parsed.wants_version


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


def may_have_any_variable(container: ResolvedContainer) -> bool:
    """Return True if another image, or `--env-file`, may give a gate any variable."""
    has_option = any(word.startswith(f"--{ENV_FILE.name}") for word in container.spec.words)
    has_variable = variable(ENV_FILE) in container.declarations and not is_injected(container.spec)
    return has_option or has_variable or not has_gate_image(container.spec)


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
    if (auto := found.auto) is None:
        return written
    if _never_skips(container.spec) and not auto[OPTIONAL]:
        auto = auto.with_option(REQUIRED, True)
    return (*written, *guessed_targets(auto, written, container, env_files=found.env_files))


def _never_skips(container: Container) -> bool:
    """Return True for the subcommands that ignore `#on-timeout=start` and the one-minute rule."""
    return bool(container.command) and container.words[1:2] in (["check"], ["monitor"])


def read_arguments(arguments: list[str], container: ResolvedContainer) -> GateCall:
    """Read `arguments` as a gate would, with the variables and files of a container.

    Some values are unknown here, such as those from Secrets. If a target contains one, this reports
    only the errors that no value could correct.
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
        entries = list(self._all_entries())
        self._entries = [entry for entry in entries if self._is_final(entry[0])]
        self._has_all_entries = entries == self._entries and self._shows_lists()
        has_files = any(names_files(text) for text, _ in self._entries)
        self._may_have_any_name = has_files or may_have_any_variable(container)
        if _never_skips(container.spec):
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
        listed = container.variables.get(TARGETS_VARIABLE, "")
        listed = container.started_value(TARGETS_VARIABLE, listed, self._values)
        yield from lines(listed, TARGETS_VARIABLE)
        if self._parsed.operands:
            return
        # A variable such as PRECHECK_FROM counts like its option, even if its value is hidden.
        variables = dict.fromkeys(container.environment, "true") | container.variables
        parsed = read_gate_arguments(self._words, variables)
        if implies_auto(parsed, has_targets_variable=TARGETS_VARIABLE in container.declarations):
            yield AUTO, "the default"

    def _shows_lists(self) -> bool:
        """Return False if the gate reads targets from a file or a variable that we cannot see."""
        container = self._container
        if is_injected(container.spec):
            return True
        is_hidden = TARGETS_VARIABLE in container.environment.keys() - container.variables
        if is_hidden or variable(FROM) in container.declarations:
            return False
        return all(container.files.get(path) for path in self._parsed.options["from"])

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
        variables = Variables(self._values, {*unknown, *self._unknown_variables(_NAMED_VARIABLE)})
        known: list[_Entry] = []
        incomplete: list[Template] = []
        for text, place in self._entries:
            if set(REFERENCE.findall(text)).isdisjoint(unknown) and not self._may_hide_login(text):
                known.append((text, place))
                continue
            try:
                template = read_template(text.strip())
                incomplete.append(template)
                found = errors_in(template, variables) or _in_migrations(template, variables)
            except UsageError as error:
                found = list(error.errors)
            errors += (for_display(error, text, place) for error in found)
        # The errors of several texts may have one cause, such as a group that YAML has split.
        in_annotation = is_injected(self._container.spec)
        targets, rejections = _parse(known, self._values, in_annotation=in_annotation)
        errors += rejections
        errors += (error for entry in self._entries for error in _unset_secrets(entry, variables))
        skipped = tuple(error for error in errors if self._is_skipped(error, variables))
        errors = [error for error in errors if error not in skipped]
        shown = self._with_common_cause(errors)
        if shown != errors:
            return GateCall(options, (), tuple(shown), unknown, ())
        if rejections:
            targets = _valid(known, self._values, in_annotation=in_annotation)
        partial = [
            node for template in incomplete for node in self._with_known_hosts(template, unknown)
        ]
        urls = tuple(url for template in incomplete for url in _hidden_url(template, variables))
        nodes = (*targets, *partial)
        auto = merged(nodes) if any(map(is_auto, nodes)) else None
        if auto:
            # The options of several `auto` may contradict each other.
            errors += auto.scheme.errors(auto)
        targets, partly_known = self._written(targets), self._written(partial)
        folders = tuple(path for text, _ in self._entries for path in _folders(text, variables))
        return GateCall(
            options,
            targets,
            tuple(errors),
            unknown,
            partly_known,
            skipped,
            urls,
            auto,
            folders,
            is_complete=self._has_all_entries and not (incomplete or skipped),
            has_default_timing=self._has_all_entries and not any(map(self._sets, _TIMING)),
        )

    def _sets(self, option: AnyOption) -> bool:
        """Return True if an argument, a variable or any target sets an option."""
        has_variable = variable(option) in self._container.declarations
        in_targets = any(f"#{option.name}=" in text for text, _ in self._entries)
        return has_variable or in_targets or bool(self._parsed.options.get(option.name))

    def _written(self, nodes: Iterable[Node]) -> tuple[Node, ...]:
        """Leave out `auto`, and the assumed ports of `env(DB_HOST)` that its Service lacks."""
        namespace, stack = self._container.workload.namespace, self._container.stack
        return tuple(
            at_offered_port(node, namespace, stack) if is_inferred(node) else node
            for node in nodes
            if not is_auto(node)
        )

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
        if self._may_have_any_name:
            return tuple(names)
        may_have = self._container.may_have
        return tuple(name for name in names if may_have(name, as_port=name in ports))

    def _may_hide_login(self, text: str) -> bool:
        """Return True for `env(DB_HOST)` if variables that we cannot see may belong to it."""
        may_have_others = self._may_have_any_name or self._container.has_hidden_variables
        if not may_have_others or not REFERENCE.search(text):
            return False
        names = (part.whole_variable for part in _parts(text) if isinstance(part, TargetTemplate))
        return any(may_hide_login(self._container, name) for name in names if name)

    def _is_skipped(self, error: InvalidInput, variables: Variables) -> bool:
        """Return True if the gate would accept the target with this error, and only warn."""
        # The reader looks for libpq's files in HOME, but this is not the gate's machine.
        values = {name: value for name, value in self._values.items() if name != "HOME"}
        unknown = {*variables.unknown, *(self._values.keys() - values.keys())}
        builder = builder_for(Variables(values, unknown), probed=True, allows_skipping=True)
        texts = [text for text, place in self._entries if place == error.place]
        with suppress(UsageError):
            nodes = [builder.build(read_template(text.strip())) for text in texts]
            return any(leaf.unusable for node in nodes for leaf in leaves(node))
        return False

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

    def _with_known_hosts(self, template: Template, unknown: tuple[str, ...]) -> list[Node]:
        """Return the target if its hosts are known. Secrets reveal only hosts and ports."""
        options = (option for part in walk(template) for option in part.options)
        deciding = (option for option in options if option.name in _ABOUT_WAITING)
        if any(variable.name in unknown for option in deciding for variable in option.variables):
            return []
        secrets = self._container.secret_addresses
        targets = [part for part in walk(template) if isinstance(part, TargetTemplate)]
        if any(hides_port(self._container, target.whole_variable) for target in targets):
            return []
        revealed = {
            variable.name: secrets[variable.name]
            for target in targets
            for variable in target.address.variables
            if variable.name in secrets and _may_be_host(variable)
        }
        ports = {
            name: port for name, port in secrets.items() if port.isdecimal() and name not in unknown
        }
        variables = Variables(self._values | ports | revealed, set(unknown) - revealed.keys())
        has_hidden_url = any("://" in url for url in revealed.values())
        for reading in _readings(template, has_hidden_url=has_hidden_url):
            with suppress(UsageError):
                node = builder_for(variables, probed=False).build(reading)
                return [node] if all(leaf.host for leaf in leaves(node)) else []
        return []


def _readings(template: Template, *, has_hidden_url: bool) -> Iterator[Template]:
    """Yield a template, and then simpler ones. Options such as `#role=` need hidden credentials."""
    is_target = isinstance(template, TargetTemplate)
    if not (is_target and has_hidden_url):
        yield template
    if is_target and not has_hidden_url:
        yield template._replace(options=template.options + option_templates({"user": "unknown"}))
    yield _only_waiting(template)


def _only_waiting(template: Template) -> Template:
    """Return a template whose targets have only the options that decide whether a gate blocks."""
    if not isinstance(template, TargetTemplate):
        return template._replace(members=tuple(map(_only_waiting, template.members)))
    kept = tuple(option for option in template.options if option.name in _ABOUT_WAITING)
    return template._replace(options=kept)


def _parts(text: str) -> list[Template]:
    """Return the groups and targets in a text, or none if its syntax is invalid."""
    try:
        return list(walk(read_template(text.strip())))
    except UsageError:
        return []


def _may_be_host(variable: Variable) -> bool:
    is_in_setting = variable.parameter.lower() in ("host", "port", "server")
    return variable.is_address or is_in_setting


def _hidden_url(template: Template, variables: Variables) -> list[tuple[str, Target]]:
    """Return the variable and the options of `env(URL)#column=a.b`, if the URL is unknown."""
    name = template.whole_variable if isinstance(template, TargetTemplate) else ""
    # MySQL has the same options for migrations.
    if name in variables.unknown and (scheme := schemes.built_in("postgresql")):
        with suppress(UsageError):
            given = read_options(template.options, scheme, variables)
            return [(name, Target(scheme, host=f"env({name})", bare=True, given=given))]
    return []


def _in_migrations(template: Template, variables: Variables) -> list[InvalidInput]:
    """Return the errors in the options for migrations, which do not depend on the unknown URL."""
    errors: list[InvalidInput] = []
    for part in walk(template):
        if not any(option.variables for option in part.options):
            for _, target in _hidden_url(part, variables):
                errors += (error._replace(member=part.written) for error in check_options(target))
    return errors


def _folders(text: str, variables: Variables) -> Iterator[str]:
    """Yield APP_IMAGE if a target has a path in it, and the paths in `#migration-dir=`."""
    if names_app_image(text):
        yield APP_IMAGE
    if MIGRATION_DIR.name not in text:
        return
    with suppress(UsageError):
        for option in (option for part in _parts(text) for option in part.options):
            is_known = all(variable.name not in variables.unknown for variable in option.variables)
            if option.name == MIGRATION_DIR.name and option.value and is_known:
                yield variables.fill(option.value).joined(strictly_decoded)


def _unset_secrets(entry: _Entry, variables: Variables) -> Iterator[InvalidInput]:
    """Yield an error for each option like `#password-env=NAME` whose variable nothing sets."""
    text, place = entry
    if "-env=" not in text:
        return
    with suppress(UsageError):
        for part in _parts(text):
            for error in variables.missing_secrets(part.options):
                if error.kind is ErrorKind.UNSET:
                    yield for_display(error._replace(member=part.written), text, place)


def _parse(
    entries: Iterable[_Entry], values: Mapping[str, str], *, in_annotation: bool
) -> tuple[tuple[Node, ...], tuple[InvalidInput, ...]]:
    """Return either the targets, or the errors in them."""
    reading = Reading(entries)
    reading.build(builder_for(Variables(values), probed=False))
    if in_annotation:
        reading.check_as_annotation()
    try:
        return reading.group().members, ()
    except UsageError as error:
        return (), error.errors


def _valid(
    entries: list[_Entry], values: dict[str, str], *, in_annotation: bool = False
) -> tuple[Node, ...]:
    """Return the targets that are valid on their own."""
    results = (_parse([entry], values, in_annotation=in_annotation) for entry in entries)
    return tuple(node for nodes, _ in results for node in nodes)
