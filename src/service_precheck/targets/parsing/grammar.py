"""Read targets: `scheme://user@host:port/path?query#option=value`, alone or in groups.

The parser replaces variables, splits groups, translates drivers' URLs, and then reads each target.
It does not use the network. It reads no files, except the pod's own namespace for `kube://pod#all`.
"""

import re
from collections.abc import Iterable, Iterator, Mapping
from contextlib import suppress
from functools import partial

from service_precheck.core.errors import ErrorKind, InvalidInput, UsageError, invalid, suggestion
from service_precheck.system.environment import HAS_UNIX_SOCKETS
from service_precheck.targets.drivers import driver_urls, userinfo
from service_precheck.targets.groups import (
    AUTO,
    GROUP_START,
    Group,
    GroupKind,
    Node,
    leaves,
    map_leaves,
)
from service_precheck.targets.masking import for_display, redacted, secrets_in
from service_precheck.targets.options.security import LOGIN, UNIX_SOCKET
from service_precheck.targets.target import MAX_TARGET_LENGTH, NAME, Given, Target

from . import variables
from .group_reader import GroupReader
from .patterns import reject_bare_percent
from .target_reader import read_target

MAX_TARGETS = 10_000
MAX_ERRORS = 100
# The environment variable with targets, one on each line.
TARGETS_VARIABLE = "PRECHECK_TARGETS"


def parse(text: str) -> Node:
    """Return the tree of one target or group. Raises UsageError."""
    return parse_all([(text, "")], probed=False).members[0]


def parse_all(
    texts: Iterable[tuple[str, str]],
    environment: Mapping[str, str] | None = None,
    *,
    probed: bool = True,
    elsewhere: bool = False,
    allows_skipping: bool = False,
    in_annotation: bool = False,
) -> Group:
    """Return `all(...)` of the targets in `texts`. Raises UsageError for all invalid texts.

    Each text comes with its place, such as "argument 2". The values of variables, as in
    `env(DB_HOST):5432`, come from `environment`. If the targets will be `probed`, the variables
    with their passwords must be set there, too, and libpq's variables apply. The files that
    options name must then be valid, unless the probes run `elsewhere`.

    With `allows_skipping`, a missing or unusable value is not an error under `#on-timeout=start`.
    See `Target.unusable`. With `in_annotation`, no target may run a program. The target `auto`
    stays as it is, until the caller passes the result to `probe_steps.auto.expand`.
    """
    read = _read_with_skips if allows_skipping else _read_argument
    members: list[Node] = []
    errors: list[InvalidInput] = []
    for text, place in texts:
        try:
            members.append(read(text, environment or {}, probed=probed))
            if in_annotation:
                _reject_programs(members[-1])
            if probed and not elsewhere:
                _check_files(members[-1])
        except UsageError as error:
            shown = text if len(text) <= MAX_TARGET_LENGTH else ""
            errors += (for_display(found, shown, place) for found in error.errors[:MAX_ERRORS])
            # The next texts may be the rest of an unclosed group, or even of a password in it.
            if len(errors) >= MAX_ERRORS or errors[-1].kind is ErrorKind.UNCLOSED_GROUP:
                break
        if len(members) > MAX_TARGETS:
            message = f"there are more than {MAX_TARGETS} targets"
            errors.append(InvalidInput(message, "split them between several gates"))
            break
    if errors:
        raise UsageError(*errors)
    return Group(GroupKind.ALL, len(members), _with_distinct_names(members))


def _read_with_skips(argument: str, environment: Mapping[str, str], *, probed: bool) -> Node:
    """Like `_read_argument`, but skip a target with `#on-timeout=start` and a bad variable."""
    read = partial(_read_argument, probed=probed)
    try:
        return read(argument, environment)
    except UsageError:
        if "#on-timeout=" not in argument or len(argument) > MAX_TARGET_LENGTH:
            raise
        if len(variables.REFERENCE.findall(argument)) > variables.MAX_REFERENCES:
            raise
        if not argument.strip().isprintable():
            raise
    from .unusable import SkippingReader  # noqa: PLC0415 valid targets do not need it

    reader = SkippingReader(environment, read, partial(_read_argument, probed=False))
    return reader.read(argument.strip())


def _read_argument(argument: str, environment: Mapping[str, str], *, probed: bool) -> Node:
    """Return the tree of a text that may contain variables. Raises UsageError."""
    text = argument.strip()
    _check_length(text)
    reject_bare_percent(text)
    expanded = variables.expand(text, environment)
    if text.partition("#")[0] == AUTO:
        from . import auto  # noqa: PLC0415 other targets do not need it

        # The output shows all its options, so this rejects a secret variable.
        variables.secret_values(text, environment, shown=str)
        return auto.read(expanded)
    secrets = variables.secret_values(text, environment, _shown)
    try:
        node = _read_or_correct(expanded, environment if probed else None)
    except UsageError as error:
        raise UsageError(*redacted(error.errors, _with_parts(secrets))) from None
    if argument.endswith("\n") and "#" not in argument and "(" not in argument:
        # Kubernetes or a shell may have put a variable here, which the application gets untrimmed.
        advice = f"remove it, or write >- in YAML; {variables.ECHO_ADDS_LINE_BREAK}"
        raise invalid("the target ends with a line break", advice, part="\n")
    return map_leaves(node, lambda leaf: leaf.replace(secrets=(*leaf.secrets, *secrets)))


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


def _check_files(node: Node) -> None:
    """Raise UsageError for an error in the files and sockets that a target names."""
    for target in leaves(node):
        if not HAS_UNIX_SOCKETS and (target.scheme.name == "unix" or target.is_set(UNIX_SOCKET)):
            raise invalid("the gate cannot use Unix sockets on Windows", "connect to a TCP port")
        for option in target.given_options:
            if option.read_files is None:
                continue
            try:
                option.read_files(target)
            except UsageError as error:
                found = error.errors[0]._replace(part=f"#{option.name}=")
                raise UsageError(*redacted([found], target.secrets)) from None


def _with_parts(secrets: Iterable[str]) -> tuple[str, ...]:
    """Return secret values, and the passwords inside those that are URLs."""
    parts = []
    for value in secrets:
        parts += [value, *secrets_in(value)]
    return tuple(part for part in parts if part)


def _shown(text: str) -> str:
    """Return all that the output would show about a text: its target, or else its errors."""
    try:
        return str(_read_or_correct(text, None))
    except UsageError as error:
        return str([for_display(problem, text, "") for problem in error.errors])


def _check_length(text: str) -> None:
    if not text:
        raise invalid("the target is empty", "write a name, HOST:PORT or a URL")
    if len(text) > MAX_TARGET_LENGTH:
        raise invalid(
            f"the target has {len(text)} characters, but at most {MAX_TARGET_LENGTH} are allowed",
            "write several targets as several arguments or lines",
        )


def _read_or_correct(text: str, environment: Mapping[str, str] | None) -> Node:
    """Like `_read`, but the error for a misplaced option shows the corrected target."""
    try:
        return _read(text, environment)
    except UsageError as error:
        for found in error.errors:
            if found.kind is ErrorKind.MISPLACED_OPTION:
                # It often causes the other errors.
                raise UsageError(_with_correction(found, text)) from None
        raise


def _with_correction(error: InvalidInput, text: str) -> InvalidInput:
    # In a list of URLs, the next URL and its password would become a part of the option's value.
    if not error.corrected or ";" in text.replace(error.part, error.corrected):
        return error._replace(corrected="")
    # Only a valid target can mask its secrets. Many options are valid only with a user.
    for corrected in (error.corrected, error.corrected + LOGIN):
        with suppress(UsageError):
            node = _read(text.replace(error.part, corrected), None)
            return error._replace(correction=suggestion(str(node)), corrected="")
    return error._replace(corrected="")


def _read(text: str, environment: Mapping[str, str] | None, *, translate: bool = True) -> Node:
    """Return the tree of a text without variables. `environment` is as in `read_target`."""
    _check_length(text)
    if "\n" in text:
        raise invalid("the target has several lines", "write one target in each argument")
    if not text.isprintable():
        part = next(character for character in text if not character.isprintable())
        raise invalid("a character is not printable", "remove it, or percent-encode it", part=part)

    def read_member(member: str) -> Node:
        try:
            variables.reject_shell_variable(member)
            if translate:
                return _read_url(member, environment)
            return read_target(member, environment)
        except UsageError as error:
            raise UsageError(*(found._replace(member=member) for found in error.errors)) from None

    if GROUP_START.match(text):
        return GroupReader(text, read_member).read()
    return read_member(text)


def _read_url(text: str, environment: Mapping[str, str] | None) -> Node:
    """Read a target or a driver's URL. A URL with several hosts may become a group."""
    translation, notes = _translate(text, environment or {})
    if translation:
        node = _read(translation, environment, translate=False)
    else:
        node = read_target(text, environment)
    first = next(leaves(node))
    noted = first.replace(notes=(*notes, *first.notes))
    return map_leaves(node, lambda leaf: noted if leaf is first else leaf)


def _translate(text: str, environment: Mapping[str, str]) -> tuple[str, list[str]]:
    """Return the target for a driver's URL or connection string, or else "", and notes."""
    if driver_urls.is_dotnet(text):
        from service_precheck.targets.drivers.dotnet import translation  # noqa: PLC0415 rarely used

        return translation.translate(text, environment)
    # SQL Server's URLs have unencoded credentials after the host.
    notes = () if text.startswith(driver_urls.SQL_SERVER) else userinfo.check_unambiguous(text)
    target, driver_notes = driver_urls.translate(text, environment)
    return target, [*notes, *driver_notes]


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
