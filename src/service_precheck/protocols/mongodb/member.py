"""Find out the kind of a MongoDB server from its reply to the command `hello`.

See the reference of `hello` in MongoDB's documentation, and "Server Discovery And Monitoring" in
the specifications for MongoDB drivers.
"""

from collections.abc import Mapping, Sequence
from enum import StrEnum, auto

from service_precheck.catalogue.lookup import default_port
from service_precheck.core.secrets import printable
from service_precheck.net.addresses import is_address, is_name, read_port

PORT = default_port("mongodb")
# The most members that a replica set can have.
MAX_MEMBERS = 50
_BUSY = "starting, recovering, rolling back or stepping down"


class Role(StrEnum):
    """The role of a server. `#role=` accepts two of these."""

    STANDALONE = auto()
    ROUTER = auto()
    PRIMARY = auto()
    SECONDARY = auto()
    ARBITER = auto()
    HIDDEN = auto()
    STARTING = auto()
    UNCONFIGURED = auto()


HostPort = tuple[str, int]


class Member:
    """The server `peer`, which the probe reached at `address`, as its reply to `hello` shows it."""

    def __init__(self, peer: str, address: HostPort, reply: Mapping[str, object]) -> None:
        self.peer = peer
        self.address = address
        writable = (reply.get("isWritablePrimary") or reply.get("ismaster")) is True
        self.kind = _kind(reply, writable)
        self.writable = writable and reply.get("readOnly") is not True
        self.set_name = _text(reply.get("setName"), 128)
        self.info = _text(reply.get("info"), 200)
        # The members in the set's configuration, without arbiters and hidden members.
        names = [*_texts(reply.get("hosts")), *_texts(reply.get("passives"))][:MAX_MEMBERS]
        self.listed = tuple(filter(None, map(_parse, names)))
        # Drivers find a member of a set only at an address that the configuration lists.
        self.is_listed = not self.set_name or address in self.listed
        # For a moment after its election, a primary names itself, but takes no writes yet.
        is_ready = writable or reply.get("primary") != reply.get("me")
        self.primary = _parse(_text(reply.get("primary"), 300)) if is_ready else None
        # The login mechanisms that the server offers the user, or None if it does not report them.
        mechanisms = reply.get("saslSupportedMechs")
        self.mechanisms = _texts(mechanisms) if isinstance(mechanisms, list) else None

    def __str__(self) -> str:
        """Return a description of the server, such as "the primary of rs0"."""
        of = f" of {self.set_name}" if self.set_name else ""
        return {
            Role.STANDALONE: "a standalone server",
            Role.ROUTER: "a router (mongos)",
            Role.PRIMARY: f"the primary{of}",
            Role.SECONDARY: f"a secondary{of}",
            Role.ARBITER: f"an arbiter{of}",
            Role.HIDDEN: f"a hidden member{of}",
            Role.STARTING: f"a member{of} that is {_BUSY}",
            Role.UNCONFIGURED: "a server that is not part of a configured replica set",
        }[self.kind]


def _kind(reply: Mapping[str, object], writable: bool) -> Role:
    if reply.get("isreplicaset") is True:
        return Role.UNCONFIGURED
    if not reply.get("setName"):
        return Role.ROUTER if reply.get("msg") == "isdbgrid" else Role.STANDALONE
    if reply.get("hidden") is True:
        return Role.HIDDEN
    if writable:
        return Role.PRIMARY
    if reply.get("secondary") is True:
        return Role.SECONDARY
    return Role.ARBITER if reply.get("arbiterOnly") is True else Role.STARTING


def _text(value: object, limit: int) -> str:
    return printable(value, limit) if isinstance(value, str) else ""


def _texts(value: object) -> tuple[str, ...]:
    return tuple(item for item in value if isinstance(item, str)) if isinstance(value, list) else ()


def _parse(text: str) -> HostPort | None:
    """Parse an address such as `mongo-0:27017`. Return None if it is not valid."""
    head, colon, tail = text.rpartition(":")
    host, port = (head, read_port(tail)) if colon and not tail.endswith("]") else (text, PORT)
    host = host.removeprefix("[").removesuffix("]")
    # Replica sets ignore the case of host names.
    return (host.lower(), port) if port and (is_name(host) or is_address(host)) else None


def serving(members: Sequence[Member], listed_only: bool) -> list[Member]:
    """Return the primary and the secondaries. With `listed_only`, drivers must find them."""
    return [
        member
        for member in members
        if member.kind in (Role.PRIMARY, Role.SECONDARY) and (member.is_listed or not listed_only)
    ]
