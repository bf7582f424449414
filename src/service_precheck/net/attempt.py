"""The limits of one probe, and what the probes of a gate share."""

# Otherwise, `inspect.signature` would fail at the names that only the type checker imports.
from __future__ import annotations

import math
import threading
from collections.abc import Callable
from typing import TYPE_CHECKING, Any, Protocol

from service_precheck.core.secrets import forget_secrets, printable
from service_precheck.core.text import seconds
from service_precheck.system import clock

from .addresses import host_port, is_address
from .dns.resolver import Resolver
from .port_poll import PortPoller

if TYPE_CHECKING:
    from .tls import Contexts
    from .tls_settings import Session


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

    `refused` contains the hosts and ports that refused the last connection. `local` contains the
    addresses that are known to belong to this machine. With `precedes_login`, the application will
    soon log in from this address, which makes MySQL forget an aborted handshake.
    """

    def __init__(self, resolver: Resolver | None = None, *, precedes_login: bool = False) -> None:
        self.precedes_login = precedes_login
        self._lock = threading.Lock()
        self.resolver = resolver or Resolver()
        self._contexts: Contexts | None = None
        self.refused: set[tuple[str, int]] = set()
        self.local: set[str] = set()

    def contexts(self) -> Contexts:
        """Return the TLS contexts that the attempts share. Any thread may call this."""
        with self._lock:
            if self._contexts is None:
                from .tls import Contexts  # noqa: PLC0415 only targets with TLS load ssl

                self._contexts = Contexts()
            return self._contexts


class Attempt:
    """The limits of one probe, and what it shares with the gate. Times are `monotonic()` times."""

    def __init__(self, deadline: float, shared: Shared) -> None:
        self.deadline = deadline
        self.shared = shared
        self.started = clock.monotonic()
        # If True, messages also contain the name of each host.
        self.several_hosts = False
        # The servers that have accepted a connection, and the first bytes from each of them.
        self.accepted: list[str] = []
        self.greetings: list[bytes] = []
        # The last TLS session with each host.
        self.sessions: dict[str, Session] = {}
        # The first IP address of each name to which the probe has tried to connect.
        self.resolved: dict[str, str] = {}

        # Only for a watch: returns True when the gate no longer needs it.
        self.cancelled: Callable[[], bool] | None = None
        # Returns True once the gate or the monitor has ended, so that nobody needs the verdict.
        self.is_abandoned: Callable[[], bool] = lambda: False
        # Returns True if the target contains credentials.
        self.sends_credentials: Callable[[], bool] = lambda: False
        # Writes a sentence to the gate's log at once.
        self.note: Callable[[str], None] = lambda _: None

        # The next attempt inherits these: an open connection (`Stream.keep`), how long the target
        # has kept connections open (`Stream.check_stays_open`), the objects of `state`, and the
        # ports that were closed.
        self.kept: Kept | None = None
        self.lifetime = 0.0
        self.states: dict[type, Any] = {}
        self.poller = PortPoller()

        # If another target's look-up of the same name has failed after this time, that counts.
        self.since = math.inf
        # If True, `connect` first tries the addresses of an earlier look-up.
        self.reuses_addresses = False

    def state[T](self, kind: type[T]) -> T:
        """Return the target's one instance of a class, which passes from one attempt to the next.

        The first call creates it, without arguments. An attempt from `share` has its own instances.
        """
        if kind not in self.states:
            self.states[kind] = kind()
        instance: T = self.states[kind]
        return instance

    def restart(self) -> None:
        """Restart the timeout and forget old secrets, before a watch connects again."""
        forget_secrets()
        now = clock.monotonic()
        self.started, self.deadline = now, now + self.deadline - self.started

    def share(self, left: int) -> Attempt:
        """Divide the remaining time by `left`, and return a new attempt with this timeout.

        It has no `since`, because a verdict on several hosts does not show how old each negative
        answer is.
        """
        now = clock.monotonic()
        part = Attempt(now + max(0.0, self.deadline - now) / left, self.shared)
        part.several_hosts = self.several_hosts
        part.accepted = self.accepted
        part.greetings = self.greetings
        part.sessions = self.sessions
        part.resolved = self.resolved
        part.is_abandoned = self.is_abandoned
        part.sends_credentials = self.sends_credentials
        part.note = self.note
        part.poller = self.poller
        part.reuses_addresses = self.reuses_addresses
        return part

    @property
    def resolver(self) -> Resolver:
        """The resolver that all attempts share."""
        return self.shared.resolver

    def limit(self) -> str:
        """Return the timeout as text, like `3s`."""
        return seconds(max(0.0, self.deadline - self.started))

    def addresses(self, host: str, hold: float = 0.05, *, listed: bool = False) -> tuple[str, ...]:
        """Look up a host and return its addresses. Raises NotReady.

        `listed` means that a server listed the host, and not the user.
        """
        if is_address(host):
            return (host,)
        return self.resolver.addresses(
            host, self.deadline, hold, self.sends_credentials, listed, self.since, self.note
        )

    def describe(self, host: str, address: str, port: int) -> str:
        """Return `10.0.0.9:3306`, or `db-0.db (10.0.0.9:3306)` if the target has several hosts."""
        where = host_port(address, port)
        return f"{printable(host)} ({where})" if self.several_hosts and host != address else where
