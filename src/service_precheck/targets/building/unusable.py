"""Decide whether a target or the value of its variable is to blame for an error.

`#on-timeout=start` skips only the latter. A target that fails at once then takes the place of the
real one, so the rest of its group keeps its meaning.

An error's kind says which part of a target it is about. If no variable supplies that part, the user
has typed the error. `own_errors` finds further ones, for which it needs no value.
"""

import re
from contextlib import suppress

from service_precheck.core.causes import Cause
from service_precheck.core.errors import ErrorKind, InvalidInput, Masked, UsageError
from service_precheck.core.verdict import Verdict
from service_precheck.net.attempt import Attempt
from service_precheck.targets.groups import GROUP_OPTION_NAMES
from service_precheck.targets.masking import mask
from service_precheck.targets.target import NOBODY, Form, Given, Scheme, Target
from service_precheck.targets.templates.template import Place, TargetTemplate

from .options import read_options
from .own_errors import merged, own_errors
from .single import read_single
from .variables import Variables

# These errors name a variable, and never quote its value.
_ABOUT_VALUES = (ErrorKind.UNSET, ErrorKind.VARIABLE)
# The places from which a value can cause each kind of error. A parameter can supply any part.
_IN_PARAMETERS = {Place.ADDRESS, Place.PARAMETER, Place.SETTING}
_SOURCES: dict[ErrorKind, set[Place]] = {
    ErrorKind.HOST: {*_IN_PARAMETERS, Place.HOST},
    ErrorKind.CREDENTIALS: {*_IN_PARAMETERS, Place.USER, Place.PASSWORD, Place.OPTION},
    ErrorKind.PARAMETER: {*_IN_PARAMETERS, Place.OPTION},
    ErrorKind.OWN_TEXT: set(),
}
_ANY_OTHER = {*_IN_PARAMETERS, Place.PATH, Place.OPTION}


def _fail(target: Target, _: Attempt) -> Verdict:
    error = target.unusable
    assert error is not None
    return Verdict(Cause.LOCAL, error.problem, error.correction, final=True, inconclusive=True)


# `gone` allows such a target in `not(...)`.
_SCHEME = Scheme("unusable", Form.OBJECT, _fail, proves="", not_proves="", example="", gone=NOBODY)


def reject_own_errors(
    template: TargetTemplate, rejection: UsageError, variables: Variables
) -> None:
    """Raise UsageError if the target is to blame."""
    own, places = own_errors(template), template.places
    for variable in template.variables:
        if variable.is_address and re.search("[/?@;]", variables.values.get(variable.name, "")):
            # This value is more than a host.
            places.add(Place.ADDRESS)
    errors = [error for error in rejection.errors if error.kind not in _ABOUT_VALUES]
    if own or any(places.isdisjoint(_SOURCES.get(error.kind, _ANY_OTHER)) for error in errors):
        # With the values, the reader knew the scheme, and gave the better advice.
        raise UsageError(*merged(errors, own)) from None


def kept_options(template: TargetTemplate, variables: Variables) -> Given:
    """Return the options that also apply to an unusable target. Raises UsageError."""
    kept = [option for option in template.options if option.name in GROUP_OPTION_NAMES]
    return read_options(kept, None, variables)


def target_for(
    template: TargetTemplate, rejection: UsageError, options: Given, variables: Variables
) -> Target:
    """Return the target that reports why another one is unusable, without quoting a value."""
    names = sorted(variables.values.keys() & {variable.name for variable in template.variables})
    warning = InvalidInput(
        f"the gate cannot use the value of {' or '.join(names) or 'an environment variable'}",
        "to see why, run `precheck check` with this target and the same variables",
    )
    for error in reversed(rejection.errors):
        if error.kind in _ABOUT_VALUES:
            warning = InvalidInput(error.problem, error.correction)
    name = _display_name(template, rejection, variables)
    return Target(_SCHEME, given=options, unusable=warning._replace(given=name))


def _display_name(template: TargetTemplate, rejection: UsageError, variables: Variables) -> Masked:
    """Return the target's usual name, or else its address as written, without credentials."""
    if all(error.part.endswith("-env=") for error in rejection.errors):
        with suppress(UsageError):
            return Masked(read_single(template, variables, {}).name)
    return mask(re.sub("://[^/?]*@", "://", template.address.written))
