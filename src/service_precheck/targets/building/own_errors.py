"""Tell the errors that the user has typed from those that the value of a variable has caused.

The difference matters in two places. `lint` reports the typed errors even if it cannot see a value.
And `#on-timeout=start` opens the gate without a target whose variable is unusable, but a typed
error ends the gate with status 2. Otherwise, a misspelt option would switch its check off for ever.

An error is typed if either of two tests says so:

1. **It appears without any value.** `own_errors` checks all that needs none: the scheme, the ports,
   and the name and value of each option. It finds the error in `env(URL)#rolle=primary`.
2. **No variable is in a place from which it could cause the error.** Some errors appear only once
   the whole target is built. `_places_that_cause` says where each kind can come from. So if
   `mysql://env(HOST)/shop#table=a` lacks a user, the value of HOST is not to blame.
"""

import re
from collections import defaultdict
from collections.abc import Iterator, Sequence
from contextlib import suppress

from service_precheck.connections.formats import url
from service_precheck.connections.hosts import checked_port
from service_precheck.connections.kinds import Format, kind_of
from service_precheck.core.errors import ErrorKind, InvalidInput, UsageError
from service_precheck.core.secret_names import password_start
from service_precheck.targets import auto, schemes
from service_precheck.targets.advice import did_you_mean, misplaced
from service_precheck.targets.groups import AUTO, GROUP_OPTION_NAMES
from service_precheck.targets.option import AnyOption
from service_precheck.targets.syntax.template import (
    OptionTemplate,
    Phrase,
    Place,
    TargetTemplate,
    Template,
    walk,
)
from service_precheck.targets.target import Scheme

from .options import read_options
from .single import read_single, scheme_of
from .variables import Variables

# These errors name a variable, and never quote its value.
ABOUT_VALUES = (ErrorKind.UNSET, ErrorKind.VARIABLE)


def errors_in(template: Template, variables: Variables) -> list[InvalidInput]:
    """Return the errors that a target or a group has, whatever the unknown variables contain."""
    errors: list[InvalidInput] = []
    for part in walk(template):
        if isinstance(part, TargetTemplate):
            found = (*variables.problems(part.variables), *own_errors(part))
            errors += (error._replace(member=part.written) for error in found)
        else:
            errors += _errors(part.options, None, variables)
    return errors


def reject_if_typed(template: TargetTemplate, rejection: UsageError, variables: Variables) -> None:
    """Raise UsageError if the user has typed an error in a target that `rejection` is about."""
    without_values = own_errors(template)
    errors = [error for error in rejection.errors if error.kind not in ABOUT_VALUES]
    places = _places_of_values(template, variables)
    has_no_other_cause = any(places.isdisjoint(_places_that_cause(error)) for error in errors)
    if without_values or has_no_other_cause:
        # With the values, the reader knew the scheme, and gave the better advice.
        raise UsageError(*_merged(errors, without_values)) from None


def _places_of_values(template: TargetTemplate, variables: Variables) -> set[Place]:
    """Return the places that the values fill. A host's value may bring a path or a login along."""
    hosts = (variable for variable in template.variables if variable.is_address)
    if any(re.search("[/?@;]", variables.values.get(host.name, "")) for host in hosts):
        return {*template.places, Place.ADDRESS}
    return template.places


def _places_that_cause(error: InvalidInput) -> set[Place]:
    """Return the places from which a value can cause an error."""
    # A whole address can supply any part of a target. So can a parameter such as `?host=`.
    any_part = {Place.ADDRESS, Place.PARAMETER, Place.SETTING}
    match error.kind:
        case ErrorKind.OWN_TEXT:  # A secret is in a place that the output shows.
            return set()
        case ErrorKind.HOST:  # The port is missing.
            return {*any_part, Place.HOST}
        case ErrorKind.CREDENTIALS:  # The password needs a user.
            return {*any_part, Place.USER, Place.PASSWORD, Place.OPTION}
        case ErrorKind.PARAMETER:  # The TLS mode is unknown.
            return {*any_part, Place.OPTION}
        case _:  # Redis' database is not a number.
            return {*any_part, Place.PATH, Place.OPTION}


def own_errors(template: TargetTemplate) -> list[InvalidInput]:
    """Return the errors that a target has, whatever its variables contain."""
    unknown = Variables({}, {variable.name for variable in template.variables})
    try:
        scheme = _typed_scheme(template.address)
    except UsageError as error:
        return list(error.errors)
    in_options = _in_options(template.options, scheme, unknown)
    try:
        if template.places <= {Place.USER, Place.PASSWORD}:
            # The readers accept any text as credentials, so they can check the whole target.
            read_single(template, unknown, {})
            return []
        for port in _typed_ports(template.address):
            checked_port(port)
    except UsageError as error:
        # After `password=`, the first # may have cut the password, and the options mean nothing.
        may_be_cut = password_start(template.address.outline)
        return _merged(error.errors, [] if may_be_cut else in_options)
    return in_options


def _merged(better: Sequence[InvalidInput], others: Sequence[InvalidInput]) -> list[InvalidInput]:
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
    try:
        hosts = url.cut(rest, kind).hosts.split(",")
    except UsageError:
        return []
    # An IPv6 address has further colons before its closing bracket.
    ports = (host.split(r"\]")[-1].cut(":")[1] for host in hosts)
    # The outline differs from the text if a variable is in it.
    return [port.outline for port in ports if port.outline == port.joined()]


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
    of_all_targets = []
    by_name = defaultdict(list)
    for option in options:
        if option.name in GROUP_OPTION_NAMES:
            of_all_targets.append(option)
        else:
            by_name[option.name].append(option)
    errors = _errors(of_all_targets, scheme, variables)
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
    options: Sequence[OptionTemplate], scheme: Scheme | None, variables: Variables
) -> list[InvalidInput]:
    """Return the errors in the options of a scheme, or without one in those of a group."""
    try:
        read_options(options, scheme, variables)
    except UsageError as error:
        return list(error.errors)
    return []
