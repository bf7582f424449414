"""What the syntax of a string yields, before anybody has interpreted its parameters."""

from typing import NamedTuple

from service_precheck.connections.kinds import Kind
from service_precheck.core.errors import InvalidInput
from service_precheck.core.secrets import NO_PASSWORD, Password


class Parts(NamedTuple):
    """The decoded pieces of a string.

    hosts: each as it is written, with or without a port.
    database: the path of a URL, without the slash before it.
    segments: the parts of this path between its slashes. An encoded slash does not end one.
    parameters: the names and values in their order. A name may be repeated.
    mode: the word between the scheme and the hosts, as in `jdbc:mysql:replication://`.
    problems: the errors that leave no doubt about the hosts.
    """

    kind: Kind
    hosts: tuple[str, ...] = ()
    user: str = ""
    password: Password = NO_PASSWORD
    database: str = ""
    segments: tuple[str, ...] = ()
    parameters: tuple[tuple[str, str], ...] = ()
    mode: str = ""
    problems: tuple[InvalidInput, ...] = ()
    notes: tuple[str, ...] = ()

    def __repr__(self) -> str:
        return f"Parts({self.kind!r}, ...)"
