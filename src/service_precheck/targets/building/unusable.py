"""Decide whether a target or the value of its variable is to blame for an error.

`#on-timeout=start` skips only the latter. A target that fails at once then takes the place of the
real one, so the rest of its group keeps its meaning. The target is to blame in three cases:

1. `own_errors` finds an error without any value.
2. An error has the kind `OWN_TEXT`: a secret is in the wrong place, or the typed options contradict
   each other.
3. The variables supply only hosts or credentials, and the error is about something else.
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


def _fail(target: Target, _: Attempt) -> Verdict:
    error = target.unusable
    assert error is not None
    return Verdict(Cause.LOCAL, error.problem, error.correction, final=True, inconclusive=True)


# `gone` allows such a target in `not(...)`.
_SCHEME = Scheme("unusable", Form.OBJECT, _fail, proves="", not_proves="", example="", gone=NOBODY)


def reject_own_errors(template: TargetTemplate, rejection: UsageError) -> None:
    """Raise UsageError if the target is to blame."""
    own = own_errors(template)
    errors = [error for error in rejection.errors if error.kind not in _ABOUT_VALUES]
    if own or any(_is_in_typed_text(error, template) for error in errors):
        # With the values, the reader knew the scheme, and gave the better advice.
        raise UsageError(*merged(errors, own)) from None


def _is_in_typed_text(error: InvalidInput, template: TargetTemplate) -> bool:
    if error.kind is ErrorKind.OWN_TEXT or not template.variables:
        return True
    is_rest_typed = template.has_variables_only_in(Place.HOST, Place.USER, Place.PASSWORD)
    return is_rest_typed and error.kind not in (ErrorKind.HOST, ErrorKind.CREDENTIALS)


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
