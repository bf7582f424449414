"""Find the errors in a template's own text: those that no value of a variable can correct.

`lint` reports these if it cannot see a value, and `#on-timeout=start` never skips them.
"""

import re
from collections import defaultdict
from collections.abc import Iterator
from contextlib import suppress

from service_precheck.connections.formats import url
from service_precheck.connections.hosts import NO_HOST, checked_port
from service_precheck.connections.kinds import Format, kind_of
from service_precheck.connections.text import Text
from service_precheck.core.errors import InvalidInput, UsageError
from service_precheck.targets import schemes
from service_precheck.targets.advice import guesses, misplaced
from service_precheck.targets.groups import GROUP_OPTIONS
from service_precheck.targets.target import AnyOption, Form, Scheme
from service_precheck.targets.templates.template import (
    OptionTemplate,
    Phrase,
    Place,
    TargetTemplate,
    Template,
    walk,
)

from .options import read_options
from .single import read_address, read_single, scheme_of
from .variables import Variables

_OF_GROUPS = frozenset(option.name for option in GROUP_OPTIONS)


def errors_in(template: Template, variables: Variables) -> list[InvalidInput]:
    """Return the errors that a target or a group has, whatever the unknown variables contain."""
    errors: list[InvalidInput] = []
    for part in walk(template):
        if isinstance(part, TargetTemplate):
            found = (*variables.problems(part.variables), *own_errors(part))
            errors += (error._replace(member=part.written) for error in found)
        else:
            errors += _errors(list(part.options), None, variables)
    return errors


def own_errors(template: TargetTemplate) -> list[InvalidInput]:
    """Return the errors that a target has, whatever its variables contain."""
    unknown = Variables({}, {variable.name for variable in template.variables})
    errors: list[InvalidInput] = []
    scheme = None
    try:
        scheme = _typed_scheme(template.address)
        _check_address(template, scheme, unknown)
    except UsageError as error:
        errors += (found for found in error.errors if found.problem != NO_HOST.problem)
    if errors and not scheme and kind_of(template.address.outline).format is not Format.BARE:
        # The scheme is unknown, or a # has cut a connection string.
        return errors
    known = {error.part for error in errors}
    found = _in_options(template.options, scheme, unknown)
    return errors + [error for error in found if error.part not in known]


def _typed_scheme(address: Phrase) -> Scheme | None:
    """Return the scheme if no variable takes part in it. Raises UsageError if it is unknown."""
    kind, start = kind_of(address.outline), address.parts[:1]
    is_typed = any(
        isinstance(text, Text) and text.outline.startswith(kind.prefix) for text in start
    )
    return scheme_of(kind, address.written) if is_typed else None


def _check_address(template: TargetTemplate, scheme: Scheme | None, unknown: Variables) -> None:
    """Read as much of an address as no value can change. Raises UsageError."""
    places = {variable.place for variable in template.address.variables}
    # The readers accept any text as credentials, and in the path of a URL.
    places -= {Place.USER, Place.PASSWORD}
    if scheme and scheme.form not in (Form.PATH, Form.OBJECT):
        places.discard(Place.PATH)
    if not places:
        read_single(template, unknown, {})
        return
    address = template.address.as_typed()
    kind = kind_of(address.outline)
    if kind.format not in (Format.BARE, Format.URL, Format.JDBC, Format.R2DBC, Format.SQL_SERVER):
        return
    start, end = url.hosts_span(address.outline, kind)
    for port in re.findall(r":(\d+)(?=,|$)", address.outline[start:end]):
        checked_port(port)
    if scheme and places == {Place.ADDRESS} and "://" in address[:start]:
        # Only the hosts are open. The caller ignores the error that they are missing.
        read_address(Text.join([address[:start], address[end:]]), template.options, unknown, {})


def _in_options(
    options: tuple[OptionTemplate, ...], scheme: Scheme | None, variables: Variables
) -> list[InvalidInput]:
    """Return the errors in options. Without a `scheme`, any scheme may accept each of them."""
    errors = _errors([option for option in options if option.name in _OF_GROUPS], None, variables)
    by_name = defaultdict(list)
    for option in options:
        if option.name not in _OF_GROUPS:
            by_name[option.name].append(option)
    for uses in by_name.values():
        errors += _errors_in_all_schemes(uses, scheme, variables)
    return errors


def _errors_in_all_schemes(
    uses: list[OptionTemplate], typed: Scheme | None, variables: Variables
) -> list[InvalidInput]:
    """Return the errors in the uses of an option, unless a possible scheme accepts them."""
    option = uses[0]
    errors: list[InvalidInput] = []
    table: dict[str, AnyOption] = {}
    for scheme in _possible_schemes(typed):
        table |= {row.name: row for row in (*scheme.options, *scheme.common)}
        if scheme.option(option.name):
            errors = _errors(uses, scheme, variables)
            if not errors:
                return []
    if error := misplaced.in_option(option.written, table):
        return [error]
    return errors or [guesses.unknown_option(option, table, typed, is_for_any=typed is None)]


def _possible_schemes(typed: Scheme | None) -> Iterator[Scheme]:
    """Load the schemes one by one, because most options fit one of the first."""
    if typed and typed.name != "redis":
        yield typed
        return
    # `?scheme=tls` turns redis:// into rediss://, which has more options.
    for name in ("redis", "rediss") if typed else schemes.names():
        with suppress(schemes.Unusable):
            if scheme := schemes.load(name):
                yield scheme


def _errors(
    options: list[OptionTemplate], scheme: Scheme | None, variables: Variables
) -> list[InvalidInput]:
    try:
        read_options(options, scheme, variables)
    except UsageError as error:
        return list(error.errors)
    return []
