"""Abandon a login only once, so that the gate does not lock the account.

MySQL and MariaDB count an abandoned login as a failed one, even if the password is right. A few of
these in a row lock an account that has a limit (`FAILED_LOGIN_ATTEMPTS`, `max_password_errors`). So
later attempts repeat the first verdict, and `engine.login_fallback` decides what follows from it.

If the target forbids the server's key, the application cannot log in either, so the target is not
ready. But any other client's login can fill the server's cache, after which nobody needs the key.
The gate cannot notice that without another login. So this verdict expires, and the login then
counts as unchecked.
"""

from collections.abc import Callable

from service_precheck.core.errors import NotReady
from service_precheck.core.text import seconds
from service_precheck.core.verdict import Verdict
from service_precheck.system import clock
from service_precheck.targets.options.security import INSECURE, UNIX_SOCKET
from service_precheck.targets.target import Target

from .login import AbandonedLogin
from .options import NO_KEY_RETRIEVAL, Spec

# The kubelet's longest back-off. Without a gate, the application could stay down as long.
EXPIRY_SECONDS = 300.0
_ONLY_ONCE = "another try could lock the account"

# The verdict on each abandoned login, and its `monotonic()` time.
abandoned_logins: dict[object, tuple[Verdict, float]] = {}


def at_most_once(target: Target, probe: Callable[[], Verdict]) -> Verdict:
    """Run a probe, unless this process has abandoned its login before. Raises NotReady."""
    login = _login_of(target)
    if login not in abandoned_logins:
        try:
            return probe()
        except AbandonedLogin as error:
            abandoned_logins[login] = error.verdict, clock.monotonic()
    verdict, abandoned_at = abandoned_logins[login]
    if target.needs_login:
        verdict = verdict.replace(
            hint=f"{verdict.hint}; then restart the gate, because {_ONLY_ONCE}"
        )
    elif clock.monotonic() >= abandoned_at + EXPIRY_SECONDS:
        verdict = verdict.replace(login_unchecked=True)
    elif not verdict.login_unchecked:
        later = f"the gate continues without a login after {seconds(EXPIRY_SECONDS)}"
        verdict = verdict.replace(hint=f"{verdict.hint}; {_ONLY_ONCE}, so {later}")
    raise NotReady(verdict)


def _login_of(target: Target) -> object:
    """Return the account, and the settings that decide whether the probe can log in to it."""
    account = (target.where(), target[UNIX_SOCKET], target.login_user)
    return *account, Spec(target).tls, target[INSECURE], target[NO_KEY_RETRIEVAL]
