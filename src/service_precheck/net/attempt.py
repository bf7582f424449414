"""The limits of one probe, and what the probes of a gate share."""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING, Any, Protocol

from service_precheck.core.secrets import forget_secrets, printable
from service_precheck.core.text import seconds
from service_precheck.system import clock, threads

from .addresses import host_port, is_address
from .dns.resolver import Resolver

if TYPE_CHECKING:
    from .tls import Contexts


# A watch checks at this interval, in seconds, whether it was cancelled.
CANCEL_CHECK_SECONDS = 1.0


class Kept(Protocol):
    """Something that one attempt keeps for the next one, such as an open connection."""

    def close(self) -> None:
        """Release this object, because no further attempt follows."""


class Cancelled(Exception):
    """Raised in a watch when the gate no longer needs it."""


class Shared:
    """What the attempts of one gate share: the resolver and the certificates.

    Each is loaded on its first use, because many targets need neither. `refused` contains the hosts and ports that
    refused the last connection. `local` contains the addresses that are known to belong to this machine.
    """

    __slots__ = ("_contexts", "_lock", "_resolver", "local", "refused")

    def __init__(self, resolver: Resolver | None = None) -> None:
        self._lock = threads.Lock()
        self._resolver = resolver
        self._contexts: Contexts | None = None
        self.refused: set[tuple[str, int]] = set()
        self.local: set[str] = set()

    def resolver(self) -> Resolver:
        """Return the resolver. Any thread may call this."""
        with self._lock:
            if self._resolver is None:
                from .dns.resolver import Resolver

                self._resolver = Resolver()
            return self._resolver

    def contexts(self) -> Contexts:
        """Return the TLS contexts that the attempts share. Any thread may call this."""
        with self._lock:
            if self._contexts is None:
                from .tls import Contexts

                self._contexts = Contexts()
            return self._contexts


class Attempt:
    """The limits of one probe, and what it shares with the gate.

    `started` and `deadline` are `monotonic()` times. `shared` contains the resolver and the certificates.

    `cancelled()` returns True when the gate no longer needs a watch (`Scheme.watch`). With `several_hosts`,
    messages also contain the name of each host. Three fields pass something from one attempt to the next:
    `kept` is something like an open connection (`Stream.keep`), `lifetime` is how long the target has
    kept connections open before it closed them (`Stream.check_stays_open`), and `memory` contains whatever
    the scheme stores there. `sends_login()` returns True if
    the target contains a login. `note` writes a sentence to the gate's log at once.
    `accepted` lists the servers that have accepted a connection, and `mysql_servers` those that have sent MySQL's
    greeting. `is_abandoned()` returns True once the gate or the monitor has ended, so that nobody needs the verdict.

    Two fields allow an attempt to use earlier look-ups. `since` is the time of the target's last verdict: if another
    target's look-up of the same name has failed since then, this counts. `reuses_addresses` lets `connect` try the
    addresses of an earlier look-up first.
    """

    __slots__ = (
        *("accepted", "cancelled", "deadline", "kept", "lifetime", "note", "reuses_addresses"),
        *("mysql_servers", "sends_login", "several_hosts", "shared", "since", "started"),
        *("is_abandoned", "memory"),
    )

    def __init__(self, deadline: float, shared: Shared) -> None:
        self.started = clock.monotonic()
        self.deadline = deadline
        self.shared = shared
        self.several_hosts = False
        self.accepted: list[str] = []
        self.mysql_servers: list[str] = []
        self.cancelled: Callable[[], bool] | None = None
        self.is_abandoned: Callable[[], bool] = lambda: False
        self.kept: Kept | None = None
        self.lifetime = 0.0
        self.memory: dict[str, Any] = {}
        self.sends_login: Callable[[], bool] = lambda: False
        self.note: Callable[[str], None] = lambda _: None
        self.since = float("inf")
        self.reuses_addresses = False

    def restart(self) -> None:
        """Start the time limit again, and forget old secrets. A watch calls this before it connects again."""
        forget_secrets()
        now = clock.monotonic()
        self.started, self.deadline = now, now + self.deadline - self.started

    def share(self, left: int) -> Attempt:
        """Divide the remaining time by `left`, and return a new attempt with this time limit.

        It has no `since`, because a verdict on several hosts does not show how old each denial is.
        """
        now = clock.monotonic()
        share = Attempt(now + max(0.0, self.deadline - now) / left, self.shared)
        share.started = now
        share.several_hosts = self.several_hosts
        share.sends_login = self.sends_login
        share.note, share.is_abandoned = self.note, self.is_abandoned
        share.accepted, share.mysql_servers = self.accepted, self.mysql_servers
        share.reuses_addresses = self.reuses_addresses
        return share

    @property
    def resolver(self) -> Resolver:
        """The resolver, loaded on first use."""
        return self.shared.resolver()

    def limit(self) -> str:
        """Return the time limit as text, like `3s`."""
        return seconds(max(0.0, self.deadline - self.started))

    def addresses(self, host: str, hold: float = 0.05, *, listed: bool = False) -> tuple[str, ...]:
        """Look up a host and return its addresses. Raises NotReady.

        `listed` means that a server listed the host, and not the operator.
        """
        if is_address(host):
            return (host,)
        return self.resolver.addresses(
            host, self.deadline, hold, self.sends_login, listed, self.since
        )

    def describe(self, host: str, address: str, port: int) -> str:
        """Return `10.0.0.9:3306`, or `db-0.db (10.0.0.9:3306)` if the target has several hosts."""
        where = host_port(address, port)
        return f"{printable(host)} ({where})" if self.several_hosts and host != address else where
