"""Build the stand-in for a target whose variable is unset, or has a value that the gate cannot use.

With `#on-timeout=start`, such a value must not keep the application down. `own_errors.py` has
already made sure that the user has not typed the error. The stand-in fails at once and permanently,
so the gate skips it, and the rest of its group keeps its meaning.

The value may be a secret, and most errors quote their input. So the stand-in's warning only names
the variables, and shows how to see the error.
"""

import re
from contextlib import suppress

from service_precheck.core.causes import Cause
from service_precheck.core.errors import InvalidInput, Masked, UsageError
from service_precheck.core.verdict import Verdict
from service_precheck.net.attempt import Attempt
from service_precheck.targets.groups import GROUP_OPTION_NAMES
from service_precheck.targets.masking import mask
from service_precheck.targets.option import Given
from service_precheck.targets.syntax.template import TargetTemplate
from service_precheck.targets.target import NOBODY, Form, Scheme, Target

from .options import read_options
from .own_errors import ABOUT_VALUES
from .single import read_single
from .variables import Variables


def _fail(target: Target, _: Attempt) -> Verdict:
    error = target.unusable
    assert error is not None
    return Verdict(Cause.LOCAL, error.problem, error.correction, final=True, inconclusive=True)


# `gone` allows such a target in `not(...)`.
_SCHEME = Scheme("unusable", Form.OBJECT, _fail, proves="", not_proves="", example="", gone=NOBODY)


def kept_options(template: TargetTemplate, variables: Variables) -> Given:
    """Return the options that also apply to an unusable target. Raises UsageError."""
    kept = [option for option in template.options if option.name in GROUP_OPTION_NAMES]
    return read_options(kept, None, variables)


def target_for(
    template: TargetTemplate, rejection: UsageError, options: Given, variables: Variables
) -> Target:
    """Return the target that reports why another one is unusable, without quoting a value."""
    name = _display_name(template, rejection, variables)
    problem, correction = _warning(template, rejection, variables)
    return stand_in(InvalidInput(problem, correction, given=name), options)


def stand_in(error: InvalidInput, options: Given) -> Target:
    """Return a target that fails with an error. `error.given` is its name."""
    return Target(_SCHEME, given=options, unusable=error)


def _warning(
    template: TargetTemplate, rejection: UsageError, variables: Variables
) -> tuple[str, str]:
    """Return the problem and its correction."""
    for error in rejection.errors:
        if error.kind in ABOUT_VALUES:
            return error.problem, error.correction
    names = sorted(variables.values.keys() & {variable.name for variable in template.variables})
    return (
        f"the gate cannot use the value of {' or '.join(names) or 'an environment variable'}",
        "to see why, run `precheck check` with this target and the same variables",
    )


def _display_name(template: TargetTemplate, rejection: UsageError, variables: Variables) -> Masked:
    """Return the target's usual name, or else its address as written, without credentials."""
    # If only the variable of an option like `#password-env=` is missing, the address is valid.
    if all(error.part.endswith("-env=") for error in rejection.errors):
        with suppress(UsageError):
            return Masked(read_single(template, variables, {}).name)
    return mask(re.sub("://[^/?]*@", "://", template.address.written))
