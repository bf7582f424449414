"""Read the options of a target or a group: `#name=value`."""

import re
from contextlib import suppress
from itertools import pairwise
from urllib.parse import unquote

from service_precheck.core.errors import InvalidInput, UsageError, invalid
from service_precheck.targets.groups import GROUP_OPTIONS
from service_precheck.targets.options import misplaced
from service_precheck.targets.target import (
    COMMON,
    AnyOption,
    Given,
    Scheme,
    password_start,
    swallows_target,
)
from service_precheck.targets.values import FLAG

from .guesses import unknown_option


def read_options(texts: list[str], scheme: Scheme | None) -> Given:
    """Return the options with their values. A group has no `scheme`. Raises UsageError."""
    options = scheme.options + scheme.common if scheme else GROUP_OPTIONS
    table = {option.name: option for option in options}
    given: list[tuple[str, object]] = []
    problems: list[InvalidInput] = []
    for previous, text in pairwise(["", *texts]):
        name = text.partition("=")[0]
        if problem := misplaced.in_option(text, table):
            problems.append(problem)
        elif name not in table:
            problems.append(unknown_option(text, table, scheme))
        elif swallows_target(text, previous):
            raise invalid(
                f"the value of #{name} contains a space, and perhaps another target after it",
                "write one target per line (in YAML, use | instead of >) or per argument. "
                "If the space belongs to the value, write it as %20",
                part=f"#{text}",
            )
        elif not table[name].many and name in dict(given):
            both = "" if table[name] in COMMON else ", or write two targets to check both"
            advice = f"keep one of them{both}"
            problems.append(InvalidInput(f"#{name} appears twice", advice, part=f"#{text}"))
        else:
            try:
                given += ((name, value) for value in _read_values(table[name], text))
            except UsageError as error:
                problems += error.errors
    if problems:
        raise UsageError(*problems)
    _check_combination(dict(given))
    return tuple(given)


def _check_combination(given: dict[str, object]) -> None:
    """Reject common options that are valid alone, but not together."""
    if "on-timeout" in given and "timeout" not in given:
        advice = f"write #timeout=2m#on-timeout={given['on-timeout']}"
        raise invalid("#on-timeout needs #timeout", advice, part="#on-timeout")
    if given.get("optional") and given.get("on-lost") == "leave":
        raise invalid(
            "#optional and #on-lost=leave contradict each other",
            "remove #on-lost=leave if the application works without this target, or else #optional",
            part="#on-lost",
        )


def _read_values(option: AnyOption, text: str) -> tuple[object, ...]:
    name, equals, encoded = text.partition("=")
    expected = f"write #{name}={option.kind.shape}"
    if not equals and option.kind.shape != FLAG.shape:
        raise invalid("the value is missing", expected, part=f"#{text}")
    value = decode(encoded)
    try:
        return option.read(value)
    except UsageError as error:
        # The error may quote the value, as the output of a valid target would. It must not do so
        # if the value may be the rest of a password or a query. `@.` belongs to JSONPath.
        if option.secret or password_start(value) or re.search(r"&|@(?!\.)|[?;]\w+=", value):
            raise invalid(f"the value of #{name} is not valid", expected, part=f"#{text}") from None
        found = error.errors[0]
        raise invalid(found.problem, found.correction or expected, part=f"#{text}") from None


def decode(text: str) -> str:
    """Return a text without its percent-encoding. Raises UsageError if that is not valid."""
    if re.search("%(?![0-9A-Fa-f]{2})", text):
        message = "a % is not followed by two hexadecimal digits"
        raise invalid(message, "encode a percent sign as %25", part=text)
    if "%00" in text:
        raise invalid("the text contains a NUL character", "remove %00", part=text)
    with suppress(UnicodeDecodeError):
        return unquote(text, errors="strict")
    raise invalid("the percent-encoded text is not UTF-8", "encode it as UTF-8", part=text)
