"""Read the URL of an HTTP proxy, from an option, a variable or a kubeconfig file."""

from contextlib import suppress
from urllib.parse import urlsplit

from service_precheck.core.secrets import MAX_UNMASKED_LENGTH, keep_secret

from .addresses import Proxy, is_address, is_name
from .basic_auth import basic


def read_proxy(url: str) -> Proxy | None:
    """Return the HTTP proxy in a decoded URL, or None if it has none. Mask its credentials."""
    # Remove the userinfo first. A `/` or `?` in the password would turn the user into the host.
    userinfo, _, address = url.partition("://")[2].rpartition("@")
    user, _, password = userinfo.partition(":")
    # A user without a password may be a token. A short one would mask ordinary words.
    if password:
        keep_secret(password)
    elif len(user) > MAX_UNMASKED_LENGTH:
        keep_secret(user)
    with suppress(ValueError):
        parts = urlsplit(f"//{address}")
        host, port = parts.hostname or "", parts.port
        is_host = is_name(host) or is_address(host)
        if url.lower().startswith("http://") and is_host and port != 0:
            return Proxy(host, port or 80, basic(user, password) if userinfo else "")
    return None
