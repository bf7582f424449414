"""If the gate cannot or will not log in, it checks the server without credentials.

The application's driver may support more login methods than the gate, or take more risks with the
password. Such a limit of ours must not keep the application down. A probe reports it by raising
`core.errors.cannot_log_in`. It never does so for rejected credentials, or for a server that fails
a security demand of the target.
"""

import os

from service_precheck.core.causes import Cause
from service_precheck.core.errors import NotReady
from service_precheck.core.secrets import NO_PASSWORD
from service_precheck.core.text import ECHO_ADDS_LINE_BREAK
from service_precheck.core.verdict import Verdict
from service_precheck.net.attempt import Attempt
from service_precheck.targets.options import security
from service_precheck.targets.target import Target

# The options that make a probe log in. A client certificate belongs to TLS, so it stays.
_LOGIN_OPTIONS = (security.USER, security.PASSWORD_FILE, security.PASSWORD_ENV, security.MECHANISM)


def probe(target: Target, attempt: Attempt) -> Verdict:
    """Run the probe of a target's scheme, if necessary without credentials. Raises NotReady."""
    try:
        return target.scheme.probe(target, attempt)
    except NotReady as error:
        if error.verdict.cause is Cause.AUTH_REFUSED and (hint := _line_break_hint(target)):
            raise NotReady(error.verdict.replace(hint=hint)) from error
        if not error.verdict.login_unchecked:
            raise
        obstacle = error.verdict
    return without_login(target, attempt, obstacle)


def _line_break_hint(target: Target) -> str:
    """Return a hint if the password ends with a line break, which nobody sees in a variable."""
    password = target.password.reveal()
    if target.has(security.PASSWORD_ENV):
        password = os.environ.get(target[security.PASSWORD_ENV], "")
    if not password.endswith("\n"):
        return ""
    return f"the password ends with a line break; {ECHO_ADDS_LINE_BREAK}"


def without_login(target: Target, attempt: Attempt, obstacle: Verdict) -> Verdict:
    """Probe without credentials, unless an option needs them. Raises NotReady."""
    if target.needs_login:
        raise NotReady(obstacle)
    anonymous = target.without(*_LOGIN_OPTIONS).replace(user="", password=NO_PASSWORD)
    verdict = target.scheme.probe(anonymous, attempt)
    if not verdict.ready:
        return verdict
    advice = f"; to check it, {obstacle.hint}" if obstacle.hint else ""
    return verdict.replace(
        seen=f"passes the check without credentials; the login was not checked: {obstacle.seen}",
        login_unchecked=True,
        login_reason=obstacle.seen,
        login_required=False,
        warning=f"the gate continues without checking the login{advice}",
    )
