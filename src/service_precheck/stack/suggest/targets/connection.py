"""Find the other variables of a connection. Only their names link them to its address.

A wrong link only makes a target weaker, because we never translate these variables.
"""

from __future__ import annotations

from dataclasses import dataclass
from functools import cached_property

from service_precheck.discovery.keys import Key, Meaning, key_named
from service_precheck.stack.model.containers.resolved import ResolvedContainer
from service_precheck.stack.model.needs.servers import Server
from service_precheck.targets.drivers.demands import OFF

from .sharing import LIBPQ_VARIABLES

# With these values, the application accepts the same servers as the gate does by default.
_WITHOUT_DEMAND = ("", "allow", "prefer", "preferred", *OFF)


@dataclass(frozen=True)
class Connection:
    """A container's connection to a server. `name` is that of the setting with the address."""

    name: str
    server: Server
    container: ResolvedContainer

    @cached_property
    def _keys(self) -> list[Key]:
        """The other variables that may belong to this connection."""
        address, server = key_named(self.name), self.server
        return [
            key
            for key in map(key_named, self.container.declarations)
            if key.name not in (self.name, *LIBPQ_VARIABLES)
            and key.may_configure(address, server.scheme, server.category)
        ]

    @property
    def has_separate_credentials(self) -> bool:
        """True if another variable may contain a user, a password or a token."""
        names = (key.name for key in self._keys if key.meaning is Meaning.CREDENTIAL)
        return any(self.container.reveal(name) != "" for name in names)

    @property
    def has_separate_tls(self) -> bool:
        """True if another variable may require TLS."""
        for key in self._keys:
            value = self.container.reveal(key.name)
            if key.is_tls and (value is None or value.lower() not in _WITHOUT_DEMAND):
                return True
        return False
