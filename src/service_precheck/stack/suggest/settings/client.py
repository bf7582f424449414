"""The settings with which a container reaches one server."""

from __future__ import annotations

from functools import cached_property

from service_precheck.catalogue.lookup import login_rules
from service_precheck.catalogue.rows import Category
from service_precheck.stack.model.containers.resolved import ResolvedContainer
from service_precheck.stack.model.containers.settings import key_named
from service_precheck.stack.model.needs.edges import Edge
from service_precheck.stack.model.needs.servers import Server, names_scheme

from .names import LoginVariables, logins_by_stem
from .neighbors import neighbors_of
from .variables import Variable, shared_variables, variables_of


class ClientSettings:
    """The application's end of an edge.

    address_name: the name of the variable, option or file with the address.
    address_variable: this variable, or an empty one.
    stem: `shop_db` for `SHOP_DB_HOST`, or "" if the name does not suggest an address.
    """

    def __init__(self, edge: Edge, server: Server, container: ResolvedContainer) -> None:
        self.edge = edge
        self.server = server
        self.container = container
        self.rules = login_rules(server.scheme)
        self.variables = variables_of(container)
        self.shared = shared_variables(container)
        self.neighbors = neighbors_of(edge, server, container)
        self.address_name = edge.evidence.name
        self.address_variable = self.variable(self.address_name)
        self.stem = key_named(self.address_name).stem

    def variable(self, name: str) -> Variable:
        """Return a variable, or an empty one if it is not certain to have a value."""
        return self.variables.get(name, Variable(""))

    @property
    def has_one_url(self) -> bool:
        """True if the address is a single URL. In a list, a login could belong to any of them."""
        return bool(self.edge.scheme) and self.address_variable.value.count("://") == 1

    @cached_property
    def logins(self) -> dict[str, LoginVariables]:
        """The logins that may be for the server, by their stems."""
        found = {}
        for stem, login in logins_by_stem(self.variables).items():
            stem = stem.replace("__", "_")
            if self._may_mean_server(stem):
                found[stem] = login
        return found

    def _may_mean_server(self, stem: str) -> bool:
        if stem == self.stem or names_scheme(stem, self.server.scheme):
            return True
        return self.server.category is Category.DATABASE and stem.endswith(("db", "database"))

    @property
    def has_password(self) -> bool:
        """True if the application may send a password, even one that a gate cannot share."""
        if "@" in self.address_variable.value:
            return True
        return any(login.password for login in self.logins.values())

    @cached_property
    def assignments(self) -> str:
        """A line `NAME=VALUE` for the address and each variable with its stem, for searches."""
        assignments = []
        for name, variable in self.variables.items():
            has_stem = self.stem != "" and name.lower().startswith(self.stem)
            if has_stem or name == self.address_name:
                assignments.append(f"{name}={variable.value}")
        return "\n".join(assignments)
