"""Log in to Redis with the command AUTH.

The login is either a password (`requirepass`), or a user and a password (ACL).
"""

from __future__ import annotations

from service_precheck.core.secrets import printable
from service_precheck.targets import credentials
from service_precheck.targets.target import Target

from .client import Client, ServerError


def log_in(target: Target, user: str, client: Client) -> str:
    """Log in, and return a description for the verdict.

    Raises ServerError if the server refuses the login, and NotReady for other problems.
    """
    password = credentials.password(target)
    command = ("AUTH", user, password) if user else ("AUTH", password)
    try:
        reply = client.call(*command)
    except ServerError as error:
        # The server requires no password, so it accepts all commands. Continue, as drivers do.
        # Redis before version 6 uses another text for this error than later versions.
        if "any password" in error.message or "no password" in error.message:
            return "requires no password (the target has one)"
        raise
    if reply != "OK":
        raise client.unexpected("AUTH", repr(reply))
    return f"accepts the login of {printable(user, 60)}" if user else "accepts the password"
