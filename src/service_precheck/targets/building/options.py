"""Read the options of a target or a group into typed values."""

import re
from collections.abc import Iterator, Sequence
from contextlib import contextmanager

from service_precheck.connections.text import strictly_decoded
from service_precheck.core.errors import InvalidInput, UsageError, invalid, origin
from service_precheck.core.secret_names import password_start
from service_precheck.targets import schemes
from service_precheck.targets.advice import misplaced
from service_precheck.targets.common_options import COMMON, ON_LOST, ON_TIMEOUT, OPTIONAL, TIMEOUT
from service_precheck.targets.groups import GROUP_OPTIONS
from service_precheck.targets.option import AnyOption, Given
from service_precheck.targets.syntax.template import OptionTemplate, Phrase
from service_precheck.targets.target import Scheme
from service_precheck.targets.values import FLAG

from . import secrets
from .variables import Variables


def read_options(
    templates: Sequence[OptionTemplate], scheme: Scheme | None, variables: Variables
) -> Given:
    """Return the options with their values. A group has no `scheme`. Raises UsageError.

    An option is left out if its variable is unknown, and `env(NAME)` is not a valid value for it.
    """
    options = scheme.options + scheme.common if scheme else GROUP_OPTIONS
    table = {option.name: option for option in options}
    given: list[tuple[str, object]] = []
    problems: list[InvalidInput] = []
    names: set[str] = set()
    for template in templates:
        name = template.name
        if problem := misplaced.in_option(template.written, table):
            problems.append(problem)
        elif name not in table:
            from service_precheck.targets.advice import did_you_mean  # noqa: PLC0415 only for errors

            problems.append(did_you_mean.unknown_option(template, table, scheme))
        elif not table[name].many and name in names:
            both = "" if table[name] in COMMON else ", or write two targets to check both"
            advice, part = f"keep one of them{both}", f"#{template.written}"
            problems.append(InvalidInput(f"#{name} appears twice", advice, option=name, part=part))
        else:
            try:
                with blaming_plugin(scheme):
                    given += ((name, value) for value in _values(table[name], template, variables))
            except UsageError as error:
                problems += (found._replace(option=name) for found in error.errors)
        names.add(name)
    if problems:
        raise UsageError(*problems)
    _check_combination(dict(given), names)
    return tuple(given)


def _values(
    option: AnyOption, template: OptionTemplate, variables: Variables
) -> tuple[object, ...]:
    expected, part = f"write #{option.name}={option.kind.shape}", f"#{template.written}"
    if template.value is None and option.kind.shape != FLAG.shape:
        raise invalid("the value is missing", expected, part=part)
    for variable in template.variables:
        secrets.check_in_option(variable, option, variables)
    value = variables.fill(template.value or Phrase()).joined(strictly_decoded, option.kind.escape)
    try:
        return option.read(value)
    except UsageError as error:
        if any(variable.name in variables.unknown for variable in template.variables):
            return ()
        # The error may quote the value, as the output of a valid target would. It must not do so
        # if the value may be the rest of a password or a query. `@.` belongs to JSONPath.
        if option.secret or password_start(value) or re.search(r"&|@(?!\.)|[?;]\w+=", value):
            raise invalid(
                f"the value of #{option.name} is not valid", expected, part=part
            ) from None
        found = error.errors[0]
        raise invalid(found.problem, found.correction or expected, part=part) from None


def _check_combination(given: dict[str, object], written: set[str]) -> None:
    """Reject common options that are valid alone, but not together."""
    if ON_TIMEOUT.name in given and TIMEOUT.name not in written:
        advice = f"write #timeout=2m#on-timeout={given[ON_TIMEOUT.name]}"
        raise invalid("#on-timeout needs #timeout", advice, part="#on-timeout")
    if given.get(OPTIONAL.name) and given.get(ON_LOST.name) == "leave":
        raise invalid(
            "#optional and #on-lost=leave contradict each other",
            "remove #on-lost=leave if the application works without this target, or else #optional",
            part="#on-lost",
        )


@contextmanager
def blaming_plugin(scheme: Scheme | None) -> Iterator[None]:
    """Turn an exception in the code of another package's scheme into a UsageError."""
    try:
        yield
    except UsageError:
        raise
    except Exception as error:
        package = schemes.package_of(scheme.name) if scheme else ""
        if not scheme or not package:
            raise
        problem = (
            f"the package {package}, which adds {scheme.name}://, has a defect: {origin(error)}"
        )
        raise invalid(problem, "report it to the authors of the package") from None
