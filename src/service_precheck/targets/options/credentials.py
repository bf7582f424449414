"""The password of a target.

Secrets are read again for each attempt, because they rotate.
"""

from service_precheck.system.files import read_secret, secret_from_environment
from service_precheck.targets.options.security import PASSWORD_ENV, PASSWORD_FILE
from service_precheck.targets.target import Target


def password(target: Target) -> str:
    """Return the password from `password-file`, `password-env` or the URL, or "" if none is given.

    Raises NotReady (`local`) when the file or the variable has no usable value.
    """
    if path := target[PASSWORD_FILE]:
        return read_secret(path)
    if name := target[PASSWORD_ENV]:
        return secret_from_environment(name)
    return target.password.reveal()
