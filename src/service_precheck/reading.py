"""Read targets: `scheme://user@host:port/path?query#option=value`, alone or in groups.

Discovery starts only here: for a whole `env(NAME)` in `parse_all`, and for `auto` in `expanded`.

Parsing does not use the network. It reads no files, except those that options name, and the pod's
own namespace for `kube://pod#all`. Some advice depends on whether a file exists.
"""

import os
import re
from collections.abc import Iterable, Iterator, Mapping
from contextlib import suppress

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
from service_precheck.targets.masking import redacted
from service_precheck.targets.option import Given
from service_precheck.targets.options.security import UNIX_SOCKET
from service_precheck.targets.syntax.reader import read_template
from service_precheck.targets.syntax.template import TargetTemplate
from service_precheck.targets.target import MAX_TARGET_LENGTH, Target

MAX_TARGETS = 10_000
MAX_ERRORS = 100
# The environment variable with targets, one on each line.
TARGETS_VARIABLE = "PRECHECK_TARGETS"
# Alone in the annotation, one of these words switches the gate off. The policy has the same list.
OFF_WORDS = ("false", "disabled", "none", "off")
# People mistake the annotation for a switch, and templates write some of these for a missing value.
_SWITCH_WORDS = ("true", "yes", "on", "enable", "enabled", "1", "no", "disable", "0", "null", "nil")


def parse(text: str) -> Node:
    """Return the tree of one target or group. Raises UsageError."""
    return parse_all([(text, "")], probed=False, reads_files=False).members[0]


def parse_all(
    texts: Iterable[tuple[str, str]],
    environment: Mapping[str, str] | None = None,
    *,
    probed: bool = True,
    allows_skipping: bool = False,
    in_annotation: bool = False,
    reads_files: bool = True,
) -> Group:
    """Return `all(...)` of the targets in `texts`. Raises UsageError for all invalid texts.

    Each text comes with its place, such as "argument 2". The values of variables, as in
    `env(DB_HOST):5432`, come from `environment`, or with `reads_files`, from the files of
    `auto#file=`. If the targets will be `probed`, the variables with their passwords must be set,
    too, and libpq's variables apply. The files that options name must then be valid.

    With `allows_skipping`, a missing or unusable value is not an error under `#on-timeout=start`.
    See `Target.unusable`. With `in_annotation`, no target may run a program. The target `auto`
    stays as it is, until the caller passes the result to `expanded`.
    """
    texts, environment = list(texts), environment or {}
    plain = builder_for(Variables(environment), probed=probed, allows_skipping=allows_skipping)
    files = _read_files([text for text, _ in texts], plain) if reads_files else NO_FILES
    variables = Variables(environment, files=files)
    builder = builder_for(variables, probed=probed, allows_skipping=allows_skipping)
    members: list[Node] = []
    errors: list[InvalidInput] = []
    for text, place in texts:
        try:
            if in_annotation:
                _reject_switch(text)
            members.append(_read(text, plain if names_files(text) else builder))
            if in_annotation:
                _reject_programs(members[-1])
            if probed:
                members[-1] = with_files(members[-1])
        except UsageError as error:
            errors += _for_display(error, text, place, reads_files=reads_files)
            # The next texts may be the rest of an unclosed group, or even of a password in it.
            if len(errors) >= MAX_ERRORS or errors[-1].kind is ErrorKind.UNCLOSED_GROUP:
                break
        if len(members) > MAX_TARGETS:
            message = f"there are more than {MAX_TARGETS} targets"
            errors.append(InvalidInput(message, "split them between several gates"))
            break
    if errors:
        raise UsageError(*errors)
    return Group(GroupKind.ALL, len(members), _with_distinct_names(members), files=files)


def _for_display(
    error: UsageError, text: str, place: str, *, reads_files: bool
) -> Iterator[InvalidInput]:
    """Yield the errors in one text, without secrets. Only errors need these modules."""
    from service_precheck.targets.advice.local_files import with_local_path  # noqa: PLC0415
    from service_precheck.targets.quoting import for_display  # noqa: PLC0415

    shown = text if len(text) <= MAX_TARGET_LENGTH else ""
    for found in error.errors[:MAX_ERRORS]:
        yield for_display(with_local_path(found) if reads_files else found, shown, place)


def names_files(text: str) -> bool:
    """Return True for the text of `auto` with `#file=`."""
    return text.lstrip().startswith("auto#") and "#file=" in text


def _read_files(texts: list[str], builder: Builder) -> FileSettings:
    """Return the settings of `auto#file=`, which the other targets may use. Raises UsageError."""
    environment = builder.variables.environment
    files = NO_FILES
    if paths := _named_files(texts, builder):
        from service_precheck.auto.planning.files import read_files  # noqa: PLC0415 it loads libraries

        files = read_files(paths, environment)
    unnamed = () if environment.get(variable(ENV_FILE)) else _unnamed_dotenv_files(paths)
    return FileSettings(files.values, files.variants, unnamed) if unnamed else files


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


def _named_files(texts: list[str], builder: Builder) -> tuple[str, ...]:
    naming = list(filter(names_files, texts))
    if not naming:
        return ()
    from service_precheck.targets.auto import FILE, merged  # noqa: PLC0415 only auto needs it

    nodes = []
    for text in naming:
        # The caller reports such an error, with its place.
        with suppress(UsageError):
            node = _read(text, builder)
            nodes.append(with_files(node) if builder.probed else node)
    return merged(nodes)[FILE]


def expanded(root: Group, environment: Mapping[str, str], caller: Caller = Caller.GATE) -> Group:
    """Return the targets as the engine probes them.

    The discovered ones replace `auto`, and `HOST:PORT` gets the protocol of its port. Raises
    UsageError if `auto` finds no server, or a broken address. This may try a port at `localhost`.
    """
    root = root.replace(members=tuple(map(with_protocols, root.members)))
    if not root.has_auto:
        return root
    from service_precheck.auto.planning.expand import expand  # noqa: PLC0415 only auto needs it

    return expand(root, environment, caller)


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


def _read(argument: str, builder: Builder) -> Node:
    node = builder.build(read_template(argument.strip()))
    if argument.endswith("\n") and "#" not in argument and "(" not in argument:
        # Kubernetes or a shell may have put a variable here, which the application gets untrimmed.
        advice = f"remove it, or write >- in YAML; {ECHO_ADDS_LINE_BREAK}"
        raise invalid("the target ends with a line break", advice, part="\n")
    return node


def _reject_switch(text: str) -> None:
    """Raise UsageError, because the word would otherwise be a host that never exists."""
    if text.lower() in OFF_WORDS:
        problem = "this word switches the gate off only if it is the whole annotation"
        advice = f"remove it or all other lines; for a host with this name, write dns://{text}"
        raise invalid(problem, advice)
    if text.lower() in _SWITCH_WORDS:
        advice = "write auto to wait for the application's servers, or off to wait for none"
        if text.isalpha():
            advice += f"; for a host with this name, write dns://{text}"
        raise invalid("the annotation takes targets, and this word is not one", advice)


def _reject_programs(node: Node) -> None:
    """Raise UsageError if an annotation must not contain a target."""
    advice = "put this target into an init container of your own"
    for target in leaves(node):
        if target.scheme.name == "exec":
            raise invalid("an annotation cannot run a program", advice, part="exec")
        for option in target.given_options:
            if not option.allowed_in_annotation:
                problem = f"an annotation cannot use #{option.name}, which can run a program"
                raise invalid(problem, f"remove it, or {advice}", part=f"#{option.name}")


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


def lines(text: str, source: str) -> Iterator[tuple[str, str]]:
    """Yield the target on each line of a file or variable, with its place, such as `targets:3`."""
    for number, line in enumerate(re.split(r"\r\n?|\n", text), 1):
        if target := _without_comment(line.strip()):
            yield target, f"{source}:{number}"


def annotation_lines(text: str, source: str) -> list[tuple[str, str]]:
    """Like `lines`, but an annotation that consists of one of the OFF_WORDS has no targets."""
    found = list(lines(text, source))
    is_off = len(found) == 1 and found[0][0].lower() in OFF_WORDS
    return [] if is_off else found


def _without_comment(line: str) -> str:
    """Cut a line at a `#` that comes first or follows white space.

    An option or the rest of a password is not a comment. It stays, and the parser rejects it.
    """
    for mark in re.finditer(r"^#|(?<=\s)#(?!-*[^\W\d_](?:[^\W\d_]|-)*=)", line):
        before = line[: mark.start()]
        if not ("@" in line[mark.end() :] and _ends_in_password(before)):
            return before.rstrip()
    return line


def _ends_in_password(text: str) -> bool:
    """Return True if a text ends with `://NAME:TEXT`, and TEXT cannot be a port."""
    _, slashes, rest = text.rpartition("://")
    found = re.fullmatch(r"[^:/?#\[@,);$]*:(?!\$\(|env\(|[0-9]+\s*(?:[/?#,);]|$))[^@]*", rest)
    return bool(slashes and found)
