"""Read targets: `scheme://user@host:port/path?query#option=value`, alone or in groups.

Discovery starts only here: for a whole `env(NAME)` in `builder_for`, and for `auto` in `expanded`.

Before `expanded`, nothing uses the network, and only `Reading.read_settings`, `with_files` and
`Reading.group` with `is_local` look at this machine's files.
"""

import os
from collections.abc import Callable, Iterable, Iterator, Mapping
from itertools import islice

from service_precheck.arguments import ENV_FILE, variable
from service_precheck.auto.planning.ports import with_protocols
from service_precheck.core.errors import ErrorKind, InvalidInput, UsageError, invalid
from service_precheck.core.file_settings import DOTENV_FILES, NO_FILES, FileSettings
from service_precheck.core.runtime import Caller
from service_precheck.core.text import ECHO_ADDS_LINE_BREAK
from service_precheck.system.environment import HAS_UNIX_SOCKETS
from service_precheck.targets import app_image
from service_precheck.targets.building.tree import Builder, Validate
from service_precheck.targets.building.variables import Variables
from service_precheck.targets.common_options import NAME
from service_precheck.targets.groups import Group, GroupKind, Node, leaves, map_leaves
from service_precheck.targets.lines import reject_switch, without_programs
from service_precheck.targets.masking import redacted
from service_precheck.targets.option import Given
from service_precheck.targets.options.security import UNIX_SOCKET
from service_precheck.targets.syntax.reader import read_template
from service_precheck.targets.syntax.template import TargetTemplate, Template
from service_precheck.targets.target import MAX_TARGET_LENGTH, Target

MAX_TARGETS = 10_000
MAX_ERRORS = 100


class Reading:
    """Some texts on their way to targets. Each comes with its place, such as "argument 2".

    The constructor parses each text. The caller then takes the steps that it needs, in the order of
    the methods. A step leaves out each text that already has an error, and `group` raises them all.
    """

    def __init__(self, texts: Iterable[tuple[str, str]]) -> None:
        self._texts = list(islice(texts, MAX_TARGETS + 1))
        # These three have the numbers of the texts as their keys.
        self._templates: dict[int, Template] = {}
        self._nodes: dict[int, Node] = {}
        self._errors: dict[int, UsageError] = {}
        self._files = NO_FILES
        for number, (text, _) in enumerate(self._texts):
            try:
                self._templates[number] = read_template(text.strip())
            except UsageError as error:
                self._errors[number] = error
                # The next texts may be the rest of an unclosed group, or even of a password in it.
                if error.errors[-1].kind is ErrorKind.UNCLOSED_GROUP:
                    del self._texts[number + 1 :]
                    break

    def read_settings(self, builder: Builder) -> None:
        """Read the files of `auto#file=`, for the other targets. Raises UsageError at once."""
        environment = builder.variables.environment
        paths: tuple[str, ...] = ()
        if naming := [number for number, (text, _) in enumerate(self._texts) if names_files(text)]:
            from service_precheck.auto.planning.files import read_files  # noqa: PLC0415 it is slow
            from service_precheck.targets.auto import FILE, merged  # noqa: PLC0415

            self._step(naming, lambda number: self._built(number, builder))
            if builder.probed:
                self.apply(with_files)
            paths = merged(self._nodes.values())[FILE]
            self._files = read_files(paths, environment)
        if not environment.get(variable(ENV_FILE)) and (unnamed := _unnamed_dotenv_files(paths)):
            self._files = FileSettings(self._files.values, self._files.variants, unnamed)

    def build(self, builder: Builder) -> None:
        """Fill in the variables, and build the targets. `auto` stays as it is, until `expanded`."""
        builder = builder.with_files(self._files)
        rest = [number for number in self._templates if number not in self._nodes]
        self._step(rest, lambda number: self._built(number, builder))

    def check_as_annotation(self) -> None:
        """Reject what an annotation must not contain. This replaces the error in a switch."""
        for number, (text, _) in enumerate(self._texts):
            try:
                reject_switch(text)
            except UsageError as error:
                self._errors[number] = error
        self.apply(without_programs)

    def apply(self, change: Callable[[Node], Node]) -> None:
        """Replace each target or group. `change` may raise UsageError."""
        self._step(list(self._nodes), lambda number: change(self._nodes[number]))

    def group(self, *, is_local: bool = False) -> Group:
        """Return `all(...)` of the targets. Raises UsageError.

        With `is_local`, an error has better advice if its text is a path on this machine.
        """
        errors = list(islice(self._shown_errors(is_local), MAX_ERRORS)) if self._errors else []
        if len(self._texts) > MAX_TARGETS:
            message = f"there are more than {MAX_TARGETS} targets"
            errors.append(InvalidInput(message, "split them between several gates"))
        if errors:
            raise UsageError(*errors)
        members = _with_distinct_names([self._nodes[number] for number in sorted(self._nodes)])
        return Group(GroupKind.ALL, len(members), members, files=self._files)

    def _step(self, numbers: Iterable[int], result: Callable[[int], Node]) -> None:
        for number in numbers:
            if number not in self._errors and len(self._errors) < MAX_ERRORS:
                try:
                    self._nodes[number] = result(number)
                except UsageError as error:
                    self._errors[number] = error
                    self._nodes.pop(number, None)

    def _built(self, number: int, builder: Builder) -> Node:
        node, (text, _) = builder.build(self._templates[number]), self._texts[number]
        if text.endswith("\n") and "#" not in text and "(" not in text:
            # Kubernetes or a shell may have put a variable here, which the application gets whole.
            advice = f"remove it, or write >- in YAML; {ECHO_ADDS_LINE_BREAK}"
            raise invalid("the target ends with a line break", advice, part="\n")
        return node

    def _shown_errors(self, is_local: bool) -> Iterator[InvalidInput]:
        """Yield the errors in the order of their texts, without secrets."""
        from service_precheck.targets.advice.local_files import with_local_path  # noqa: PLC0415
        from service_precheck.targets.quoting import for_display  # noqa: PLC0415 rarely needed

        for number in sorted(self._errors):
            text, place = self._texts[number]
            shown = text if len(text) <= MAX_TARGET_LENGTH else ""
            for error in self._errors[number].errors:
                yield for_display(with_local_path(error) if is_local else error, shown, place)


def parse(text: str, environment: Mapping[str, str] | None = None) -> Node:
    """Return one target or group, which will not be probed here. Raises UsageError."""
    reading = Reading([(text, "")])
    reading.build(builder_for(Variables(environment or {}), probed=False))
    return reading.group().members[0]


def parse_all(
    texts: Iterable[tuple[str, str]],
    environment: Mapping[str, str] | None = None,
    *,
    allows_skipping: bool = False,
) -> Group:
    """Return the targets that this process will probe. Raises UsageError for all invalid texts.

    `allows_skipping` is for the `Builder`.
    """
    variables = Variables(environment or {})
    builder = builder_for(variables, probed=True, allows_skipping=allows_skipping)
    reading = Reading(texts)
    reading.read_settings(builder)
    reading.build(builder)
    reading.apply(with_files)
    return reading.group(is_local=True)


def names_files(text: str) -> bool:
    """Return True for the text of `auto` with `#file=`."""
    return text.lstrip().startswith("auto#") and "#file=" in text


def _unnamed_dotenv_files(paths: Iterable[str]) -> tuple[str, ...]:
    """Return the dotenv files in the working directory that the user could add after `paths`."""
    named = set(map(os.path.basename, paths))
    unnamed: list[str] = []
    for name in DOTENV_FILES:
        if name in named:
            # An earlier file would win if the user added it last.
            unnamed.clear()
        elif os.path.isfile(name):
            unnamed.append(name)
    return tuple(unnamed)


def expanded(
    root: Group,
    environment: Mapping[str, str],
    caller: Caller = Caller.GATE,
    *,
    may_be_empty: bool = False,
) -> Group:
    """Return the targets as the engine probes them.

    The discovered ones replace `auto`, and `HOST:PORT` gets the protocol of its port. Raises
    UsageError if `auto` finds a broken address, or no server without `may_be_empty`. This may try a
    port at `localhost`.
    """
    root = root.replace(members=tuple(map(with_protocols, root.members)))
    if not root.has_auto:
        return root
    from service_precheck.auto.planning.expand import expand  # noqa: PLC0415 only auto needs it

    return expand(root, environment, caller, may_be_empty=may_be_empty)


def builder_for(variables: Variables, *, probed: bool, allows_skipping: bool = False) -> Builder:
    """Return a builder that asks discovery about each target that is only `env(NAME)`."""
    return Builder(
        variables, probed=probed, allows_skipping=allows_skipping, for_variable=_for_variable
    )


def _for_variable(
    template: TargetTemplate,
    variables: Variables,
    environment: Mapping[str, str],
    validate: Validate,
) -> Node | None:
    from service_precheck.auto.planning import for_variable  # noqa: PLC0415 it loads discovery

    return for_variable.for_variable(template, variables, environment, validate)


def with_files(node: Node) -> Node:
    """Return a tree after reading the files that it names. Raises UsageError, also for sockets."""
    return map_leaves(node, _with_own_files)


def _with_own_files(target: Target) -> Target:
    if not HAS_UNIX_SOCKETS and (target.scheme.name == "unix" or target.has(UNIX_SOCKET)):
        raise invalid("the gate cannot use Unix sockets on Windows", "connect to a TCP port")
    if target.scheme.name == "file":
        app_image.require_reachable(target.path)
    for option in target.given_options:
        try:
            if option.read_files:
                target = option.read_files(target)
            else:
                app_image.check_option(option, target)
        except UsageError as error:
            found = error.errors[0]._replace(option=option.name, part=f"#{option.name}=")
            raise UsageError(*redacted([found], target.secrets)) from None
    return target


def _with_distinct_names(members: list[Node]) -> tuple[Node, ...]:
    """Make the names of targets with the same address show the options in which they differ."""
    # The options that all targets with an address have.
    common: dict[str, Given] = {}
    for member in members:
        for leaf in leaves(member):
            if not leaf[NAME]:
                address = leaf.address()
                so_far = common.get(address, leaf.given)
                common[address] = tuple(pair for pair in so_far if pair in leaf.given)

    def set_apart(leaf: Target) -> Target:
        shared = common.get(leaf.address(), leaf.given)
        apart = tuple(pair for pair in leaf.given if pair not in shared)
        return leaf.replace(apart=apart) if apart else leaf

    return tuple(map_leaves(member, set_apart) for member in members)
