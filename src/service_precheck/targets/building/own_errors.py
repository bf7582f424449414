"""Find the errors in a template's own text: those that no value of a variable can correct.

`lint` reports these if it cannot see a value, and `#on-timeout=start` never skips them. Without the
values, we can still check the scheme, the ports, and the name and value of each option.
"""

import re
from collections import defaultdict
from collections.abc import Iterator, Sequence
from contextlib import suppress

from service_precheck.connections.formats import url
from service_precheck.connections.hosts import checked_port
from service_precheck.connections.kinds import Format, kind_of
from service_precheck.core.errors import InvalidInput, UsageError
from service_precheck.core.secret_names import password_start
from service_precheck.targets import auto, schemes
from service_precheck.targets.advice import did_you_mean, misplaced
from service_precheck.targets.groups import AUTO, GROUP_OPTION_NAMES
from service_precheck.targets.target import AnyOption, Scheme
from service_precheck.targets.templates.template import (
    OptionTemplate,
    Phrase,
    Place,
    TargetTemplate,
    Template,
    walk,
)

from .options import read_options
from .single import read_single, scheme_of
from .variables import Variables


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
    address = template.address
    try:
        scheme = _typed_scheme(address)
    except UsageError as error:
        return list(error.errors)
    errors = _in_options(template.options, scheme, unknown)
    try:
        if template.places <= {Place.USER, Place.PASSWORD}:
            # The readers accept any text as credentials, so they can check all the rest.
            read_single(template, unknown, {})
            return []
        for port in _typed_ports(address):
            checked_port(port)
    except UsageError as error:
        # After `password=`, the first # may have cut the password, and the options mean nothing.
        may_be_cut = password_start(address.outline)
        return merged(error.errors, [] if may_be_cut else errors)
    return errors


def merged(better: Sequence[InvalidInput], others: Sequence[InvalidInput]) -> list[InvalidInput]:
    """Return the errors from two checks, with only the better one for each part of the text."""
    known = {error.part for error in better}
    return [*better, *(error for error in others if error.part not in known)]


def _typed_ports(address: Phrase) -> list[str]:
    """Return the ports without a variable, as in `env(HOST):99999`."""
    kind = kind_of(address.outline)
    rest = address.as_typed()[len(kind.prefix) :]
    has_other_syntax = re.search("://|[=;]", rest.cut("?")[0].outline)
    if kind.format not in (Format.BARE, Format.URL) or has_other_syntax:
        return []
    with suppress(UsageError):
        ports = (host.split(r"\]")[-1].cut(":")[1] for host in url.cut(rest, kind).hosts.split(","))
        return [port.outline for port in ports if port.outline == port.joined()]
    return []


def _typed_scheme(address: Phrase) -> Scheme | None:
    """Return the scheme if no variable takes part in it. Raises UsageError if it is unknown."""
    if address.written == AUTO:
        return auto.SCHEME
    kind = kind_of(address.outline)
    is_typed = address.written.startswith(kind.prefix)
    return scheme_of(kind, address.written) if is_typed else None


def _in_options(
    options: tuple[OptionTemplate, ...], scheme: Scheme | None, variables: Variables
) -> list[InvalidInput]:
    """Return the errors in options. Without a `scheme`, any scheme may accept each of them."""
    errors = _errors(
        [option for option in options if option.name in GROUP_OPTION_NAMES], None, variables
    )
    by_name = defaultdict(list)
    for option in options:
        if option.name not in GROUP_OPTION_NAMES:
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
    return errors or [did_you_mean.unknown_option(option, table, typed, is_for_any=typed is None)]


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
