"""How HTTP sends a user and a password."""

import base64

from service_precheck.core.secrets import keep_secret


def basic(user: str, password: str) -> str:
    """Return the value of an Authorization header (RFC 7617)."""
    encoded = base64.b64encode(f"{user}:{password}".encode()).decode("ascii")
    return f"Basic {keep_secret(encoded)}"
