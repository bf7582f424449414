"""Resolve the target of a redirect (RFC 3986 section 5).

The result has no fragment, because only browsers need one. It has no user either, because the gate
never accepts credentials from a server.
"""

from urllib.parse import quote, urljoin, urlsplit

from .addresses import host_port, is_address, is_name
from .http1 import PORTS, Location

# These characters keep their meaning. All others could break the request line.
_SAFE = "!#$%&'()*+,/:;=?@[]|"


def follow(base: Location, reference: str) -> Location | None:
    """Return the location that `reference` leads to, or None if it is not a valid HTTP URL."""
    reference = quote(reference.strip(), safe=_SAFE, errors="surrogateescape")
    try:
        url = urlsplit(reference)
        if not (url.scheme or reference.startswith("//")):
            origin = f"{base.scheme}://{host_port(base.host, base.port)}"
            url = urlsplit(urljoin(origin + base.path, reference))
        port = url.port
    except ValueError:
        return None
    scheme, host = url.scheme or base.scheme, url.hostname or ""
    is_valid = is_address(host) if "[" in url.netloc.rpartition("@")[2] else is_name(host)
    if scheme not in PORTS or not is_valid or port == 0:
        return None
    if base.host.lower() in (host, f"{host}."):
        # Keep the user's spelling, because a final dot changes the look-up.
        host = base.host
    query = f"?{url.query}" if url.query else ""
    return Location(scheme, host, port or PORTS[scheme], (url.path or "/") + query)
