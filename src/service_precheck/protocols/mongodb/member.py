"""Find out the kind of a MongoDB server from its reply to the command `hello`.

See the reference of `hello` in MongoDB's documentation, and "Server Discovery And Monitoring" in
the specifications for MongoDB drivers.
"""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from enum import StrEnum, auto
from typing import Self

from service_precheck.core.secrets import printable
from service_precheck.net.addresses import is_address, read_port

PORT = 27017
# The most members that a replica set can have.
MAX_MEMBERS = 50

_HOST_LABEL = re.compile(r"[A-Za-z0-9_-]{1,63}")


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


@dataclass(frozen=True)
class Member:
    """A MongoDB server, as it describes itself in its reply to `hello`.

    `peer` is the server's address, as messages show it. `address` is the host and port that the
    probe used. If the server is in a replica set, `set_name` is the name of the set. `listed`
    contains the members that the set's configuration lists, without arbiters and hidden members.
    `primary` is the set's primary, or None if the server knows none that takes writes. `writable`
    is true if the server takes writes. `info` is a message from the server about its state.
    `mechanisms` contains the login mechanisms that the server offers the user, or is None if the
    server does not report them.
    """

    kind: Role
    peer: str
    address: HostPort
    set_name: str
    listed: tuple[HostPort, ...]
    primary: HostPort | None
    writable: bool
    info: str
    mechanisms: tuple[str, ...] | None

    @classmethod
    def from_hello(cls, peer: str, address: HostPort, reply: Mapping[str, object]) -> Self:
        """Return the server that a reply to `hello` describes."""
        names = [*_texts(reply.get("hosts")), *_texts(reply.get("passives"))][:MAX_MEMBERS]
        listed = (_parse(name) for name in names)
        mechanisms = reply.get("saslSupportedMechs")
        writable = (reply.get("isWritablePrimary") or reply.get("ismaster")) is True
        # For a moment after its election, a primary reports itself as the primary, but takes no
        # writes yet.
        is_ready = writable or reply.get("primary") != reply.get("me")
        return cls(
            kind=_kind(reply, writable),
            peer=peer,
            address=address,
            set_name=_text(reply.get("setName"), 128),
            listed=tuple(filter(None, listed)),
            primary=_parse(_text(reply.get("primary"), 300)) if is_ready else None,
            writable=writable and reply.get("readOnly") is not True,
            info=_text(reply.get("info"), 200),
            mechanisms=_texts(mechanisms) if isinstance(mechanisms, list) else None,
        )

    @property
    def is_listed(self) -> bool:
        """True if drivers can find the server at the address that the probe used.

        For a member of a replica set, the set's configuration must list this address.
        """
        return not self.set_name or self.address in self.listed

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
            Role.STARTING: (
                f"a member{of} that is starting, recovering, rolling back or stepping down"
            ),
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


def comparable(host: str, port: int) -> HostPort:
    """Return an address in lower case, because replica sets ignore the case of host names."""
    return host.lower(), port


def _parse(text: str) -> HostPort | None:
    """Parse an address such as `mongo-0:27017`. Return None if it is not valid."""
    head, colon, tail = text.rpartition(":")
    host, port = (head, read_port(tail)) if colon and not tail.endswith("]") else (text, PORT)
    host = host.removeprefix("[").removesuffix("]")
    if port is None or not host.isascii() or not host.isprintable() or len(host) > 253:
        return None
    labels = host.removesuffix(".").split(".")
    is_name = all(_HOST_LABEL.fullmatch(label) for label in labels)
    if not is_name and not is_address(host):
        return None
    return comparable(host, port)


def serving(members: Sequence[Member], listed_only: bool) -> list[Member]:
    """Return the members that are a primary or a secondary.

    With `listed_only`, leave out the members that drivers cannot find.
    """
    return [
        member
        for member in members
        if member.kind in (Role.PRIMARY, Role.SECONDARY) and (member.is_listed or not listed_only)
    ]
