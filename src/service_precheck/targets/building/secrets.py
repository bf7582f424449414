"""Keep the values of secret variables out of the output.

A variable is secret if its name says so, as `DB_PASSWORD` does, or if it contains a URL with a
password. The gate rejects a target that has such a variable in a place that the output shows:

| place | the secret may be there if |
|---|---|
| a password | it has not become a part of the path, as in `env(API);token=env(TOKEN)` |
| an address or a host | it is a URL or a connection string, whose reader finds the password |
| a user | the user may be a token, as in `https://TOKEN@api` |
| a path | it only names a Secret, as in `kube://secret/env(TLS_SECRET)` |
| a parameter or a setting | the output masks it, or the reader has dropped it |
| an option | the option is secret, or an argument of `exec:`, which masks its own |

The functions raise UsageError.
"""

import re

from service_precheck.core import secret_names
from service_precheck.core.errors import ErrorKind, InvalidInput, UsageError
from service_precheck.core.text import percent_decoded
from service_precheck.targets.option import AnyOption
from service_precheck.targets.syntax.template import Place, Variable
from service_precheck.targets.target import Target

from .variables import Variables


def secret_in(variable: Variable, variables: Variables) -> str:
    """Return the value of a variable if it is a secret, or else ""."""
    value = variables.values.get(variable.name, "")
    is_name = variable.names_secret and not _is_address(value)
    return value if secret_names.is_secret_value(variable.name, value) and not is_name else ""


def _is_address(value: str) -> bool:
    return "://" in value or secret_names.password_start(value) > 0


def check_in_address(variable: Variable, variables: Variables) -> None:
    """Check what needs no target, before an error in the address can quote the secret."""
    secret = secret_in(variable, variables)
    if secret and (
        variable.place is Place.PATH or (variable.is_address and not _is_address(secret))
    ):
        raise _shown(variable)


def check_in_option(variable: Variable, option: AnyOption | None, variables: Variables) -> None:
    """Check a variable in an option. The number of `atleast` has no `option`."""
    is_masked = variable.is_in_script or (option and option.secret)
    if secret_in(variable, variables) and not is_masked:
        raise _shown(variable, is_for_file=bool(option and option.name.endswith("-file")))


def check_in_target(variable: Variable, target: Target, variables: Variables) -> None:
    """Check a variable in the credentials or a parameter, now that the reader has placed it."""
    secret = secret_in(variable, variables)
    match variable.place:
        case Place.USER:
            _reject_whole_login(variable, target, variables)
            is_shown = bool(secret) and not target.user_may_be_token()
        case Place.PASSWORD if secret:
            is_in_path = secret in percent_decoded(target.path)
            is_shown = is_in_path and secret not in target.password.reveal()
        case Place.PARAMETER | Place.SETTING if secret:
            is_shown = _shows_parameter(target, variable.parameter, secret)
        case _:
            is_shown = False
    if is_shown:
        raise _shown(variable)


def _reject_whole_login(variable: Variable, target: Target, variables: Variables) -> None:
    """Reject `USER:PASSWORD` in one variable, all of which the output would show as the user."""
    has_colon = ":" in variables.values.get(variable.name, "")
    if has_colon and not (target.has_password() or target.user_may_be_token()):
        problem = f"the environment variable {variable.name} seems to contain a password, too"
        advice = "write env(USER):env(PASSWORD) with two variables"
        raise UsageError(
            InvalidInput(problem, advice, part=variable.written, kind=ErrorKind.VARIABLE)
        )


def _shows_parameter(target: Target, name: str, value: str) -> bool:
    if name in dict(target.parameters):
        return name in target.scheme.query
    # The reader has either dropped the value, or turned its words into hosts or options.
    output = percent_decoded(f"{target} {target.notes}").lower()
    return any(word in output for word in re.findall(r"\w{4,}", value.lower()) or [value])


def _shown(variable: Variable, *, is_for_file: bool = False) -> UsageError:
    advice = "use it only where the gate masks it, as in #header=NAME: VALUE or a password"
    if is_for_file:
        advice = f"write the path of a file here, or for a password #password-env={variable.name}"
    return UsageError(
        InvalidInput(
            f"the variable {variable.name} looks like a secret, and the output would show it here",
            f"{advice}; if it is not a secret, use another variable",
            part=variable.written,
            kind=ErrorKind.OWN_TEXT,
        )
    )
