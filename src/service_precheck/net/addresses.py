"""Host names, IP addresses and ports."""

import re
import socket
from socket import AF_INET, AF_INET6

_LABEL = re.compile(r"[A-Za-z0-9_-]{1,63}")


class Proxy:
    """An HTTP proxy. `authorization` is the value of the header Proxy-Authorization, or empty."""

    def __init__(self, host: str, port: int, authorization: str) -> None:
        self.host = host
        self.port = port
        self.authorization = authorization


def family_of(address: str) -> int | None:
    """Return the family of an IP address, which may have a zone (`%eth0`), or else None."""
    bare, _, zone = address.partition("%")
    # The zone may come from a server. The name of a network interface has at most 15 bytes.
    if len(zone) > 15 or not (zone.isascii() and zone.isprintable()):
        return None
    for family, text in ((AF_INET, address), (AF_INET6, bare)):
        try:
            socket.inet_pton(family, text)
        except OSError, ValueError:
            continue
        return family
    return None


def host_port(host: str, port: int) -> str:
    """Return `host:port`, with brackets around an IPv6 address."""
    return f"[{host}]:{port}" if ":" in host else f"{host}:{port}"


def plain_host(host: str) -> str:
    """Return a host as other machines know it: without a final dot or a zone.

    A zone has a meaning on this machine only (RFC 6874 section 4). Certificates contain no final
    dots, and many servers do not know their own name with such a dot.
    """
    return host.partition("%")[0].removesuffix(".")


def one_spelling(host: str) -> str:
    """Return the same text for all spellings of a host, such as `::1` and `0::1`."""
    if family_of(host) != AF_INET6:
        return host.lower()
    address, percent, zone = host.partition("%")
    return socket.inet_ntop(AF_INET6, socket.inet_pton(AF_INET6, address)) + percent + zone


def read_port(text: str) -> int | None:
    """Return the port number that a text consists of, or None if it is not a port number."""
    number = int(text) if text.isascii() and text.isdecimal() and len(text) < 9 else 0
    return number if 0 < number < 65_536 else None


def is_name(text: str) -> bool:
    """Return True for a name that DNS can look up (RFC 1035 section 3.1)."""
    bare = text.removesuffix(".")
    return len(bare) < 254 and all(_LABEL.fullmatch(label) for label in bare.split("."))


def is_address(text: str) -> bool:
    """Return True for an IP address."""
    return family_of(text) is not None


def endpoint(address: str, port: int) -> tuple[str, int] | tuple[str, int, int, int]:
    """Return an address and a port in the form that the kernel expects.

    Raises OSError (ENODEV) if the zone of an IPv6 address is not a network interface.
    """
    if family_of(address) == AF_INET:
        return address, port
    bare, _, zone = address.partition("%")
    if not zone:
        return bare, port, 0, 0
    if zone.isdecimal() and int(zone) < 1 << 32:
        return bare, port, 0, int(zone)
    return bare, port, 0, socket.if_nametoindex(zone)
