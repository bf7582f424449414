"""Resolve the target of a redirect: RFC 3986 section 5, as far as HTTP needs it.

The result has no fragment, because only browsers need one. It has no user either, because the gate never
accepts credentials from a server.
"""

from __future__ import annotations

from service_precheck.core.text import percent_encoded

from .addresses import is_address, is_name, read_port
from .http1 import PORTS, Location

# The characters of a scheme (RFC 3986 section 3.1).
_SCHEME = frozenset("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+-.")
_PLAIN = frozenset(
    b"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-._~!$&'()*+,;=:@/?%[]|"
)


def follow(base: Location, reference: str) -> Location | None:
    """Return the location that `reference` leads to from `base`, or None if it is not a valid HTTP URL."""
    text = reference.partition("#")[0].strip()
    scheme, colon, rest = text.partition(":")
    if not (colon and scheme[:1].isalpha() and _SCHEME.issuperset(scheme)):
        scheme, rest = base.scheme, text
    scheme = scheme.lower()
    if scheme not in PORTS:
        return None
    if rest.startswith("//"):
        found = _absolute(scheme, rest[2:])
        if found is not None and f"{found.host}.".lower() == base.host.lower():
            # The same host, which the operator wrote with a final dot.
            return Location(found.scheme, base.host, found.port, found.path)
        return found
    if rest is not text:
        return None
    own_path = base.path.partition("?")[0]
    if not text:
        path = base.path
    elif text.startswith("?"):
        path = own_path + text
    else:
        folder = own_path[: own_path.rindex("/") + 1]
        path = _without_dots(text if text[0] == "/" else folder + text)
    return Location(base.scheme, base.host, base.port, _encoded(path))


def _absolute(scheme: str, rest: str) -> Location | None:
    cut = min((at for at in (rest.find("/"), rest.find("?")) if at >= 0), default=len(rest))
    authority, tail = rest[:cut].rpartition("@")[2], rest[cut:]
    host, _, port = authority.partition(":")
    if authority.startswith("["):
        host, bracket, port = authority[1:].partition("]")
        if not (bracket and is_address(host) and port[:1] in ("", ":")):
            return None
        port = port[1:]
    elif not is_name(host):
        return None
    number = read_port(port) if port else PORTS[scheme]
    if number is None:
        return None
    if not tail.startswith("/"):
        tail = f"/{tail}"
    return Location(scheme, host, number, _encoded(_without_dots(tail)))


def _without_dots(path: str) -> str:
    """Return a path without its dot segments (RFC 3986 section 5.2.4)."""
    path, mark, query = path.partition("?")
    kept: list[str] = []
    segments = path.split("/")[1:]
    for segment in segments:
        if segment == "..":
            del kept[-1:]
        elif segment != ".":
            kept.append(segment)
    if segments[-1] in (".", ".."):
        kept.append("")
    return f"/{'/'.join(kept)}{mark}{query}"


def _encoded(path: str) -> str:
    """Return a path in which all characters that would break the request line are percent-encoded."""
    return percent_encoded(path, _PLAIN)
