"""Read a host with its port. The functions raise UsageError."""

import re
from typing import NamedTuple

from service_precheck.core.errors import InvalidInput, UsageError, invalid
from service_precheck.net.addresses import is_address, is_name, read_port


class Host(NamedTuple):
    """A name, or an IP address without brackets. The port is None if the string has none."""

    name: str
    port: int | None = None

    def or_port(self, port: int | None) -> Host:
        """Return the host with this port, unless it has one."""
        return Host(self.name, self.port or port)


LOCALHOST = Host("localhost")
NO_HOST = InvalidInput("the host is missing")


def read_host(text: str, port: str = "") -> Host:
    """Read `HOST`, `HOST:PORT` or `[ADDRESS%ZONE]:PORT`. `port` applies if the text has none."""
    if text.startswith("["):
        name, after = _split_ipv6(text)
    elif ":" in text and is_address(text):
        name, after = text, ""
    else:
        name = text.partition(":")[0]
        after = text.removeprefix(name)
        _check_name(name, text)
    if after == ":":
        raise invalid("the port is missing")
    return Host(name, checked_port(after.removeprefix(":") or port))


def checked_port(text: str) -> int | None:
    """Return the number of a port, or None for an empty text."""
    port = read_port(text)
    if text and not port:
        raise invalid("the port is not valid", "use a number from 1 to 65535", part=f":{text}")
    return port


def _split_ipv6(text: str) -> tuple[str, str]:
    """Return the address in `[ADDRESS%ZONE]:PORT`, and the text after the brackets."""
    found = re.fullmatch(r"\[([^]%]*(?:%[\w.-]+)?)\](:.*|)", text.replace("%25", "%"))
    if not (found and ":" in found[1] and is_address(found[1])):
        advice = "use a value like [2001:db8::1]:80"
        raise invalid("the text in brackets is not an IPv6 address", advice, part=text)
    return found[1], found[2]


def _check_name(name: str, text: str) -> None:
    if not name:
        raise UsageError(NO_HOST._replace(part=text))
    if not name.isascii():
        raise invalid("the host name is not ASCII", "write it in its xn-- form", part=text)
    if not is_name(name) or name.startswith("-"):
        advice = "use letters, digits and hyphens: at most 63 between two dots, and 253 in all"
        raise invalid("the host name is not valid", advice, part=text)
    if re.fullmatch(r"\d+\.[\d.]+", name) and not is_address(name):
        raise invalid("the IP address is not valid", "use four numbers from 0 to 255", part=text)
