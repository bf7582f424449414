"""Log in with the header `Authorization`: Basic, ApiKey or Bearer."""

from __future__ import annotations

from service_precheck.core.causes import Cause
from service_precheck.core.errors import blocked
from service_precheck.net import http1
from service_precheck.system.files import read_secret
from service_precheck.targets import credentials
from service_precheck.targets.target import Target


def read_login(target: Target) -> tuple[tuple[str, str], ...]:
    """Return the HTTP header that logs in to the server.

    If the target has no login, return no header.

    Raises NotReady (`local`) if a file with a secret cannot be used.
    """
    if target.login_user:
        value = credentials.basic(target.login_user, credentials.password(target))
    elif path := target.text("api-key-file"):
        value = f"ApiKey {read_secret(path)}"
    elif path := target.text("token-file"):
        value = f"Bearer {read_secret(path)}"
    else:
        return ()
    if error := http1.check_header("Authorization", value):
        raise blocked(Cause.LOCAL, error)
    return (("Authorization", value),)
