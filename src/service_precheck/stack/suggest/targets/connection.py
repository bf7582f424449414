"""Find the other variables of a connection. Only their names link them to its address.

A wrong link only makes a target weaker, because we never translate these variables.
"""

from __future__ import annotations

import re
from dataclasses import dataclass
from functools import cached_property

from service_precheck.catalogue.rows import Category
from service_precheck.stack.model.containers.resolved import ResolvedContainer
from service_precheck.stack.model.containers.settings import Meaning, key_named, letters
from service_precheck.stack.model.needs.servers import Server, names_scheme
from service_precheck.targets.drivers.demands import OFF

from .sharing import LIBPQ_VARIABLES

_TLS_WORD = re.compile("(?:ssl|tls).*|.*(?:ssl|tls)|ca|certs?|secure")
# With these values, the application accepts the same servers as the gate does by default.
_WITHOUT_DEMAND = ("", "allow", "prefer", "preferred", *OFF)


@dataclass(frozen=True)
class Connection:
    """A container's connection to a server. `name` is that of the setting with the address."""

    name: str
    server: Server
    container: ResolvedContainer

    @cached_property
    def _variables(self) -> list[str]:
        """The variables with the same prefix, or with a word for this kind of server."""
        prefix = letters(key_named(self.name).stem)
        is_database = self.server.category is Category.DATABASE
        return [
            name
            for name in self.container.declarations
            if name not in (self.name, *LIBPQ_VARIABLES)
            and (
                (prefix and letters(name).startswith(prefix))
                or names_scheme(name, self.server.scheme)
                or (is_database and not {"db", "database"}.isdisjoint(words_in(name)))
            )
        ]

    @property
    def has_separate_credentials(self) -> bool:
        """True if another variable may contain a user, a password or a token."""
        return any(
            key_named(name.removesuffix("_FILE")).meaning is Meaning.LOGIN
            and self.container.reveal(name) != ""
            for name in self._variables
        )

    @property
    def tls_variable(self) -> str:
        """The name of another variable that may require TLS, or ""."""
        for name in self._variables:
            value = self.container.reveal(name)
            is_on = value is None or value.lower() not in _WITHOUT_DEMAND
            if is_on and any(map(_TLS_WORD.fullmatch, words_in(name))):
                return name
        return ""


def port_variable(name: str, container: ResolvedContainer) -> str:
    """Return `DB_PORT` for `DB_HOST` if a container has it, or else ""."""
    for other in container.declarations:
        key = key_named(other)
        if key.meaning is Meaning.PORT and key.stem and key.stem == key_named(name).stem:
            return other
    return ""


def words_in(name: str) -> list[str]:
    """Return the words of a name in any style, in lower case."""
    return [word.lower() for word in re.findall(r"[A-Z]?[a-z\d]+|[A-Z\d]+(?![a-z])", name)]
