"""Find the errors in a target's own text: those that no value of a variable can correct.

The parser reads the text again, with examples in place of the values. If a variable may decide
the form of the address, the example address of each possible scheme takes the place of it all.
"""

import re
from collections.abc import Callable, Iterator, Mapping
from contextlib import suppress

from service_precheck.core.errors import ErrorKind, InvalidInput, UsageError
from service_precheck.targets import schemes
from service_precheck.targets.groups import Node
from service_precheck.targets.target import VARIABLE_NAME

from .variables import REFERENCE, expand

# Reads a text with these environment variables. Raises UsageError.
Read = Callable[[str, Mapping[str, str]], Node]

# Such a number is a valid host, port, user, path or duration, and a valid end of an IP address.
_FIRST_NUMBER = 100
# Further examples for a variable at the start of an address, at its end, or for all after `://`.
_STARTS = ("db.example.org", "/path", "http://host")
_ENDS = ("/path", "pod", "job/name", "host:1")
_WHOLE = ("user@db.example.org", "user@db.example.org/db", "user:password@db.example.org/db")
# No example fits these addresses, in which $ is a variable.
_OPEN_ADDRESS = re.compile(
    r"""(?x)
      ^(jdbc:|r2dbc:)?\$+$  # a whole URL
    | ^\$.*[/?&;=]          # the start of a URL or a connection string
    | ^dotnet:(postgresql|mysql|sqlserver|redis):\$
    | ^[^/$]*\$.*://        # a scheme
    | ^[^?=]*[?=].*\$       # a driver's parameter
    | \[\$                  # an IPv6 address
    | ^kube://(\$|.*\$/)    # perhaps the kind of an object
    """
)
_NAMED_VARIABLE = re.compile(f"-env=({VARIABLE_NAME})")


def own_errors(text: str, environment: Mapping[str, str], read: Read) -> list[InvalidInput]:
    """Return the problems that a single target has, whatever its variables contain.

    Raises UsageError for an error in the syntax of a variable.
    """
    names = (*REFERENCE.findall(text), *_NAMED_VARIABLE.findall(text))
    numbers = {name: str(number) for number, name in enumerate(names, _FIRST_NUMBER)}
    expand(text, numbers)
    address = text.partition("#")[0]
    if _OPEN_ADDRESS.search(REFERENCE.sub("$", address.replace("$", "env"))):
        return _in_options(text, numbers, read, _problems(text, environment, read))
    # Variables such as PGSSLROOTCERT can cause a problem, but also solve one.
    examples = [numbers, {**environment, **numbers}]
    examples += (numbers | {name: value} for name, value in _further_examples(address))
    results = [_problems(text, example, read) for example in examples]
    return results[0] if all(results) else []


def _further_examples(address: str) -> Iterator[tuple[str, str]]:
    """Yield variables, each with a value that may fit where a number does not."""
    rest = address.split("://", 1)[-1]
    for variable in REFERENCE.finditer(rest):
        name = variable[1]
        if variable.start() == 0:
            yield from ((name, value) for value in _STARTS)
        if variable.end() == len(rest):
            yield from ((name, value) for value in _ENDS)
        if variable[0] == rest:
            yield from ((name, value) for value in _WHOLE)


def _problems(text: str, environment: Mapping[str, str], read: Read) -> list[InvalidInput]:
    """Return a text's problems, except those that a variable in an option may have caused."""
    try:
        read(text, environment)
    except UsageError as error:
        return [found for found in error.errors if not _may_come_from_option(found, text)]
    return []


def _may_come_from_option(error: InvalidInput, text: str) -> bool:
    if error.kind is ErrorKind.UNKNOWN_OPTION:
        return False
    for option in filter(REFERENCE.search, text.split("#")[1:]):
        name = option.partition("=")[0]
        if error.kind is ErrorKind.COMBINATION or error.part.startswith(f"#{name}="):
            return True
    return False


def _in_options(
    text: str, example: Mapping[str, str], read: Read, actual: list[InvalidInput]
) -> list[InvalidInput]:
    """Return the problems of a target's options, if no possible scheme accepts them."""
    _, mark, options = text.partition("#")
    results = []
    for address in _example_addresses(text):
        problems = _problems(address + mark + options, example, read)
        problems = [found for found in problems if _is_confirmed(found, actual)]
        if not problems:
            return []
        results.append(problems)
    if any(found.kind is ErrorKind.UNKNOWN_OPTION for found in actual):
        # Only the real scheme can suggest the right name.
        return actual
    return min(results, key=_count_unknown_first)


def _is_confirmed(error: InvalidInput, actual: list[InvalidInput]) -> bool:
    """Return False if perhaps only the example address does not fit the options."""
    if error.kind is not ErrorKind.COMBINATION:
        return True
    return any(found.problem == error.problem for found in actual)


def _example_addresses(text: str) -> Iterator[str]:
    for name in _possible_schemes(text):
        with suppress(schemes.Unusable):
            if scheme := schemes.load(name):
                yield scheme.example.partition("#")[0]


def _possible_schemes(text: str) -> Iterator[str]:
    written = schemes.canonical(text.partition("://")[0])
    # A parameter can turn a scheme into its twin with TLS, whose name is a letter longer.
    if written in schemes.BUILT_IN:
        yield from (name for name in schemes.BUILT_IN if name.startswith(written))
        return
    # Most targets have only common options, so that no further scheme has to load.
    yield "tcp"
    yield from schemes.names()


def _count_unknown_first(problems: list[InvalidInput]) -> tuple[int, int]:
    unknown = [found for found in problems if found.kind is ErrorKind.UNKNOWN_OPTION]
    return len(unknown), len(problems)
