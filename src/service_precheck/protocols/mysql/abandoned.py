"""Abandon a login only once, so that a limit of the gate does not lock the account.

MySQL and MariaDB count an abandoned login as a failed one, even if the password is right. A few of
these in a row lock an account that has a limit (`FAILED_LOGIN_ATTEMPTS`, `max_password_errors`). So
later attempts repeat the first verdict, and `probing.login_fallback` decides what follows from it.
"""

from collections.abc import Callable

from service_precheck.core.errors import NotReady
from service_precheck.core.verdict import Verdict
from service_precheck.targets.options.security import INSECURE, UNIX_SOCKET
from service_precheck.targets.target import Target

from .login import AbandonedLogin
from .options import NO_KEY_RETRIEVAL, Spec

_RESTART = "then restart the gate, because another try could lock the account"

# The verdict on each abandoned login.
abandoned_logins: dict[object, Verdict] = {}


def at_most_once(target: Target, probe: Callable[[], Verdict]) -> Verdict:
    """Run a probe, unless this process has abandoned its login before. Raises NotReady."""
    login = _login_of(target)
    if login not in abandoned_logins:
        try:
            return probe()
        except AbandonedLogin as error:
            abandoned_logins[login] = error.verdict
    verdict = abandoned_logins[login]
    if target.needs_login:
        verdict = verdict.replace(hint=f"{verdict.hint}; {_RESTART}")
    raise NotReady(verdict)


def _login_of(target: Target) -> object:
    """Return the account, and the settings that decide whether the probe can log in to it."""
    account = (target.where(), target[UNIX_SOCKET], target.login_user)
    return *account, Spec(target).tls, target[INSECURE], target[NO_KEY_RETRIEVAL]
