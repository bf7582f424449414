"""If the gate cannot or will not log in, it checks the server without credentials.

The application's driver may support more login methods than the gate, or take more risks with the
password. Such a limit of ours must not keep the application down. A probe reports it by raising
`core.errors.cannot_log_in`. It never does so for rejected credentials, or for a server that fails
a security demand of the target.
"""

import math
from typing import NamedTuple

from service_precheck.core.errors import NotReady
from service_precheck.core.verdict import Verdict
from service_precheck.net.attempt import Attempt
from service_precheck.system import clock
from service_precheck.targets.target import Target

# The options that make a probe log in. A client certificate belongs to TLS, so it stays.
_LOGIN_OPTIONS = ("user", "password-file", "password-env", "mechanism")
# MySQL counts a login that the gate gives up as a failed one, and may lock the application's
# account after several. So the gate repeats it only once, after this many seconds. By then, the
# application's own login has filled the server's cache.
LOGIN_PAUSE_SECONDS = 300.0


class _Pause(NamedTuple):
    """The reason why the gate does not log in before the `monotonic()` time `until`."""

    obstacle: Verdict
    until: float


def probe(target: Target, attempt: Attempt) -> Verdict:
    """Run the probe of a target's scheme, if necessary without credentials. Raises NotReady."""
    pause: _Pause | None = attempt.memory.get("login-pause")
    if pause and clock.monotonic() < pause.until:
        return _probe_without_login(target, attempt, pause.obstacle)
    attempt.memory.pop("login-pause", None)
    try:
        return target.scheme.probe(target, attempt)
    except NotReady as error:
        if not error.verdict.login_unchecked or _needs_login(target):
            raise
        obstacle = error.verdict
    if obstacle.retry_after is not None:
        until = math.inf if pause else clock.monotonic() + LOGIN_PAUSE_SECONDS
        attempt.memory["login-pause"] = _Pause(obstacle, until)
    advice = f"; to check it, {obstacle.hint}" if obstacle.hint else ""
    attempt.note(f"the gate continues without checking the login{advice}")
    return _probe_without_login(target, attempt, obstacle)


def _needs_login(target: Target) -> bool:
    """Return True if the user has asked for more than a check without credentials can prove."""
    if target.fails_at_refusal or target.looks_inside:
        return True
    return any(target.is_set(name) for name in target.scheme.needs_login)


def _probe_without_login(target: Target, attempt: Attempt, obstacle: Verdict) -> Verdict:
    options = tuple((name, value) for name, value in target.given if name not in _LOGIN_OPTIONS)
    anonymous = target.replace(user="", password="", given=options)
    verdict = target.scheme.probe(anonymous, attempt)
    seen = f"passes the check without credentials; the login was not checked: {obstacle.seen}"
    return verdict.replace(seen=seen, login_unchecked=True) if verdict.ready else verdict
