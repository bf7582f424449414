"""Find the servers of a ZooKeeper ensemble, and let them share a session."""

from contextlib import suppress
from dataclasses import dataclass
from typing import Self

from service_precheck.core.causes import Cause
from service_precheck.core.errors import NotReady, blocked
from service_precheck.core.verdict import Verdict
from service_precheck.net.addresses import family_of
from service_precheck.net.attempt import Attempt
from service_precheck.net.connect import connect_any
from service_precheck.net.stream import Stream
from service_precheck.probing.connections import start_tls
from service_precheck.system import clock
from service_precheck.targets.options.security import wants_tls
from service_precheck.targets.target import Target

from . import four_letter
from .client import Client, ErrorCode, ServerError, Session

# Wait at most this many seconds for the end of the session and its connections. By then, the
# verdict is known.
CLOSE_TIMEOUT_SECONDS = 0.5
# If the gate cannot end a session, the ensemble drops it after this many seconds. If the timeout
# of the attempt is shorter, that limit applies.
MAX_SESSION_SECONDS = 60.0
# Hints for a server that does not report its mode.
_HINTS: dict[Cause | None, str] = {
    Cause.CLOSED_EARLY: "raise maxClientCnxns if many clients connect from one address; "
    "if this is a proxy, check the server behind it",
    Cause.NO_REPLY: "add #tls if the port requires TLS; otherwise, check whether the server hangs",
}


@dataclass
class EnsembleMember:
    """The server `peer` at one address of a host. `mode` is empty until the server reports it."""

    host: str
    address: str
    port: int
    peer: str
    mode: str = ""

    def __str__(self) -> str:
        """Return a text such as `10.0.0.9:2181 (leader)` or `zk-0 (10.0.0.9:2181, leader)`."""
        if not self.mode:
            return self.peer
        if self.peer.endswith(")"):
            return f"{self.peer[:-1]}, {self.mode})"
        return f"{self.peer} ({self.mode})"

    def connect(self, target: Target, attempt: Attempt) -> Stream:
        """Open a connection to the server, with TLS if the target requires it. Raises NotReady."""
        connection = connect_any(self.host, (self.address,), self.port, attempt)
        if wants_tls(target):
            with connection.closing_on_error():
                start_tls(connection, target, self.host)
        return connection

    def find_mode(self, target: Target, attempt: Attempt) -> None:
        """Request the server's mode, and store it. Raises NotReady if it does not serve."""
        try:
            with self.connect(target, attempt) as connection:
                self.mode = four_letter.mode(connection)
        except NotReady as error:
            if wants_tls(target) or error.verdict.cause not in _HINTS:
                raise
            raise NotReady(error.verdict.replace(hint=_HINTS[error.verdict.cause])) from error


def find_servers(
    target: Target, voters: int, attempt: Attempt, obstacles: list[Verdict]
) -> list[EnsembleMember]:
    """Return a server for each address of each host, because clients try all addresses, too.

    If a host has no address, add the reason to `obstacles`.
    """
    found: dict[tuple[str, int], EnsembleMember] = {}
    attempt.several_hosts = len(target.hosts) > 1
    for done, (host, port) in enumerate(target.hosts):
        try:
            addresses = attempt.share(len(target.hosts) - done + 1).addresses(host)
        except NotReady as error:
            obstacles.append(error.verdict)
            continue
        family = family_of(addresses[0])
        for address in addresses:
            # A server with an IPv4 and an IPv6 address is still one voter.
            if not voters or family_of(address) == family:
                peer = attempt.describe(host, address, port)
                found.setdefault((address, port), EnsembleMember(host, address, port, peer))
    return list(found.values())


class SharedSession:
    """One session that several servers take over from each other.

    The connections stay open until the session has ended and the servers close them. If the gate
    closed them first, each server would log a warning with a stack trace.
    """

    def __init__(self, target: Target, attempt: Attempt) -> None:
        self._target = target
        self._attempt = attempt
        self._clients: list[Client] = []
        self._session = Session()
        self._ids: dict[int, EnsembleMember] = {}
        self.servers: list[EnsembleMember] = []

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        connections = [client.stream for client in self._clients]
        for connection in connections:
            connection.hurry(CLOSE_TIMEOUT_SECONDS)
        with suppress(NotReady):
            if self._session.number:
                # End the session. Otherwise, the ensemble would keep it for some seconds.
                self.end()
            for connection in connections:
                while connection.read_some():
                    pass
        for connection in connections:
            connection.close()

    def add(self, server: EnsembleMember, attempt: Attempt) -> None:
        """Let one more server take over the session. Raises NotReady if this fails.

        Two addresses may lead to one server. Only a new session shows the ID of a server, so each
        further server first opens a session of its own.
        """
        server_id = None
        if self.servers:
            with SharedSession(self._target, attempt) as own:
                server_id = own._join(server, attempt).server_id
            if server_id in self._ids:
                seen = f"{server} has the same server ID as {self._ids[server_id]}"
                hint = "list each server once, and check that all servers are in the same ensemble"
                raise blocked(Cause.TOO_FEW, seen, hint)
        session = self._join(server, attempt)
        self._ids[session.server_id if server_id is None else server_id] = server

    def _join(self, server: EnsembleMember, attempt: Attempt) -> Session:
        client = Client(server.connect(self._target, attempt))
        with client.stream.closing_on_error():
            self._session = self._open(server, client)
        # Later requests may use the time of the whole attempt.
        client.stream.deadline = self._attempt.deadline
        self._clients.append(client)
        self.servers.append(server)
        return self._session

    def _open(self, server: EnsembleMember, client: Client) -> Session:
        known = self._session
        timeout = min(MAX_SESSION_SECONDS, max(0.0, self._attempt.deadline - clock.monotonic()))
        try:
            opened = client.open_session(timeout, known)
        except NotReady as error:
            if error.verdict.cause == Cause.NO_REPLY:
                seen = f"{server} opened no session within {client.stream.attempt.limit()}"
                hint = "check whether the leader hangs, and the disks and network of the ensemble"
                raise blocked(Cause.NO_REPLY, seen, hint) from error
            if error.verdict.cause == Cause.CLOSED_EARLY and not server.mode:
                seen = f"{server} refused a session, so it probably has no quorum"
                raise blocked(Cause.NO_QUORUM, seen) from error
            raise
        if known.number and opened.number != known.number:
            seen = f"{server} does not know the session of {', '.join(map(str, self.servers))}"
            hint = "check that all servers are in the same ensemble; after an election, wait"
            raise blocked(Cause.TOO_FEW, seen, hint)
        if opened.read_only:
            raise four_letter.read_only(client.peer)
        return opened

    @property
    def client(self) -> Client:
        """The client of the server that took over the session last."""
        return self._clients[-1]

    def end(self) -> bool:
        """End the session, which needs a quorum. Return False if that requires a login."""
        code = 0
        try:
            self.client.close_session()
        except ServerError as error:
            code = error.code
        self._session = Session()
        if code not in (0, ErrorCode.SessionClosedRequireSaslAuth):
            seen = f"{self.client.peer} could not end a session: {ServerError(code)}"
            raise blocked(Cause.NOT_READY, seen)
        return not code
