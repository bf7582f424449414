"""Read the reply to the command INFO, in which a Redis server describes itself.

See "INFO" in the Redis documentation. Redis reports the roles `master` and `slave`. This project
calls them primary and replica, and also accepts these two words from a server.
"""

from __future__ import annotations

import re
from collections.abc import Iterator

from service_precheck.core.secrets import printable
from service_precheck.core.text import seconds
from service_precheck.net.addresses import host_port

_ROLES = {"master": "primary", "slave": "replica"}
_PRODUCTS = ("Valkey", "Dragonfly")


class Info:
    """The fields of a reply to the command INFO or CLUSTER INFO.

    The fields stay in one text, because a dictionary of a long reply would take up thirty times as
    much memory.
    """

    def __init__(self, reply: str) -> None:
        self._reply = "\r\n" + reply

    def _values(self, start: str) -> Iterator[str]:
        """Yield the rest of each line that begins with `start`."""
        for line in re.finditer(rf"\r\n{re.escape(start)}(.*?)(?=\r\n|\Z)", self._reply, re.DOTALL):
            yield line[1]

    def _value(self, name: str) -> str:
        return next(self._values(f"{name}:"), "")

    def text(self, name: str) -> str:
        """Return the text of a field, or an empty text if the field is missing."""
        return printable(self._value(name), 100)

    def number(self, name: str) -> int:
        """Return the whole number in a field, or -1 if there is none."""
        digits = self._value(name)
        return int(digits) if re.fullmatch(r"[0-9]{1,18}", digits) else -1

    @property
    def role(self) -> str:
        """The role that the server reports, such as `primary`, `replica` or `sentinel`."""
        role = self.text("role") or self.text("redis_mode") or "server without a role"
        return _ROLES.get(role, role)

    @property
    def version(self) -> str:
        """The product and its version, such as `Redis 7.0.15` or `Valkey 9.1.2`."""
        make = next((make for make in _PRODUCTS if self.text(f"{make.lower()}_version")), "Redis")
        return f"{make} {self.text(f'{make.lower()}_version')}".rstrip()

    @property
    def upstream(self) -> str:
        """The address of a replica's primary, in the form `host:port`."""
        return host_port(self.text("master_host"), max(0, self.number("master_port")))

    def progress(self) -> str:
        """Return how much of its data the server has loaded, and how long the rest will take.

        Return an empty text if the server does not report its progress.
        """
        percent, left = self.text("loading_loaded_perc"), self.number("loading_eta_seconds")
        if not percent:
            return ""
        return f"{percent}% loaded, {seconds(left)} left" if left >= 0 else f"{percent}% loaded"

    def can_evict(self) -> bool:
        """Return True if the server can delete keys to make room when its memory is full."""
        policy = self.text("maxmemory_policy")
        if not policy.startswith("volatile"):
            return policy != "noeviction"
        # A policy that starts with `volatile` deletes only keys with an expiry time.
        databases = self._values("db")
        return any(",expires=" in keys and ",expires=0" not in keys for keys in databases)
