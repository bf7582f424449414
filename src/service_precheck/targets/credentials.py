"""The password of a target, and how HTTP sends it.

Secrets are read again for each attempt, because they rotate.
"""

from __future__ import annotations

from service_precheck.core.secrets import keep_secret

from .target import Target


def password(target: Target) -> str:
    """Return the password from `password-file`, `password-env` or the URL, or "" if none is given.

    Raises NotReady (`local`) when the file or the variable has no usable value.
    """
    if path := target.text("password-file"):
        from service_precheck.system.files import read_secret

        return read_secret(path)
    if name := target.text("password-env"):
        from service_precheck.system.files import secret_from_environment

        return secret_from_environment(name)
    return target.password


def basic(user: str, password: str) -> str:
    """Return the value of an Authorization header (RFC 7617)."""
    from binascii import b2a_base64

    encoded = b2a_base64(f"{user}:{password}".encode(), newline=False).decode("ascii")
    return f"Basic {keep_secret(encoded)}"
