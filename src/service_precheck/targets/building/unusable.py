"""Decide whether a target or the value of its variable is to blame for an error.

`#on-timeout=start` skips only the latter. A target that fails at once then takes the place of the
real one, so the rest of its group keeps its meaning.
"""

import re
from contextlib import suppress

from service_precheck.core.causes import Cause
from service_precheck.core.errors import ErrorKind, InvalidInput, Masked, UsageError
from service_precheck.core.verdict import Verdict
from service_precheck.net.attempt import Attempt
from service_precheck.targets.groups import GROUP_OPTIONS
from service_precheck.targets.masking import mask
from service_precheck.targets.target import NOBODY, Form, Given, Scheme, Target
from service_precheck.targets.templates.template import TargetTemplate

from .options import read_options
from .own_errors import own_errors
from .single import read_single
from .variables import Variables

# These errors name a variable, and never quote its value.
_ABOUT_VALUES = (ErrorKind.UNSET, ErrorKind.VARIABLE)


def _fail(target: Target, _: Attempt) -> Verdict:
    error = target.unusable
    assert error is not None
    return Verdict(Cause.LOCAL, error.problem, error.correction, final=True, inconclusive=True)


# `gone` allows such a target in `not(...)`.
_SCHEME = Scheme("unusable", Form.OBJECT, _fail, proves="", not_proves="", example="", gone=NOBODY)


def reject_own_errors(template: TargetTemplate, rejection: UsageError) -> None:
    """Raise UsageError for the errors in a target's own text, if it has any."""
    own = own_errors(template)
    if own or any(error.kind is ErrorKind.OWN_TEXT for error in rejection.errors):
        # With the values, the reader knew the scheme, and gave the better advice.
        errors = [error for error in rejection.errors if error.kind not in _ABOUT_VALUES]
        known = {error.part for error in errors}
        raise UsageError(*errors, *(error for error in own if error.part not in known))


def kept_options(template: TargetTemplate, variables: Variables) -> Given:
    """Return the options that also apply to an unusable target. Raises UsageError."""
    names = [option.name for option in GROUP_OPTIONS]
    return read_options([one for one in template.options if one.name in names], None, variables)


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
