"""Send one query to the DNS servers and return the first valid answer.

Queries use UDP, and TCP if the answer is truncated (RFC 1035 section 4.2, RFC 7766). EDNS is left
out for servers that do not support it (RFC 6891 section 7). Each query has a random id and a random
source port; packets that do not match are ignored (RFC 5452). glibc waits five seconds for a silent
server before it tries the next one. We wait 250 ms, and for the next 30 s we prefer the other
servers.
"""

import errno
import os
import socket
from contextlib import ExitStack, closing

from service_precheck.core.causes import Cause
from service_precheck.core.errors import NotReady, blocked
from service_precheck.core.runtime import Runtime
from service_precheck.core.verdict import Verdict
from service_precheck.net import sockets
from service_precheck.net.addresses import host_port
from service_precheck.system import clock, polling
from service_precheck.system.environment import detect_runtime

from . import message
from .config import DNS_PORT

Server = tuple[str, int]

# If a server has not answered after this many seconds, also try the next one.
HEDGE_SECONDS = 0.25
# Send the query to the same server again after this many seconds, because packets get lost.
RESEND_SECONDS = 1.0
# Prefer all other servers to a silent one for this many seconds.
DISTRUST_SECONDS = 30.0
_SILENCE_HINTS = {
    Runtime.POD: "check that the cluster's DNS server is running, and that network policies "
    "allow port 53",
    Runtime.CONTAINER: "if the name belongs to another container, check that the container is "
    "running and is on the same network",
    Runtime.MACHINE: "check the servers in /etc/resolv.conf, and that firewalls allow port 53",
}


class _Pending:
    """A query that one server has not answered yet."""

    def __init__(self, sock: socket.socket, server: Server, ident: int) -> None:
        self.sock = sock
        self.server = server
        self.ident = ident
        self.sent = clock.monotonic()


class Servers:
    """The state of the DNS servers. All queries of a gate share it."""

    def __init__(self) -> None:
        self.silent_until: dict[Server, float] = {}
        self.without_edns: set[Server] = set()

    def ask(
        self,
        name: str,
        rtype: int,
        servers: tuple[Server, ...],
        deadline: float,
        *,
        rounds: int = 2,
        tcp: bool = False,
    ) -> message.Answer:
        """Return the answer to one query. NXDOMAIN and an answer without records are answers too.

        `rounds` is the number of queries to each silent server; `tcp` disables UDP. Raises
        NotReady: `resolver-failure` if a server reported an error and no other one answered,
        `resolver-timeout` if none answered by the deadline, and `local` if no query could be sent.
        """
        now = clock.monotonic()
        order = sorted(servers, key=lambda server: self.silent_until.get(server, 0.0) > now)
        query = _Query(self, name, rtype, order, deadline)
        return query.over_tcp() if tcp else query.over_udp(rounds)


class _Query:
    """One query, from its first packet to its answer. `servers` has the best server first."""

    def __init__(
        self, state: Servers, name: str, rtype: int, servers: list[Server], deadline: float
    ) -> None:
        self.state = state
        self.name = name
        self.rtype = rtype
        self.servers = servers
        self.deadline = deadline
        # For each server that has failed: the cause, and a phrase to put after its address.
        self.failed: dict[Server, tuple[Cause, str]] = {}

    def over_tcp(self) -> message.Answer:
        """Try one server after the other. Raises NotReady."""
        for server in self.servers:
            while server not in self.failed:
                if (answer := self._ask_over_tcp(server)) and self._is_final(answer, server):
                    return answer
        raise self._no_answer()

    def over_udp(self, rounds: int) -> message.Answer:
        """Try more and more servers at the same time, until one answers. Raises NotReady."""
        now, span = clock.monotonic(), max(RESEND_SECONDS, HEDGE_SECONDS * len(self.servers))
        due = [
            (now + turn * span + index * HEDGE_SECONDS, server)
            for turn in range(rounds)
            for index, server in enumerate(self.servers)
        ]
        waiting: list[_Pending] = []
        with ExitStack() as opened:
            while (now := clock.monotonic()) < self.deadline:
                # If no query is pending, do not wait for the next server's turn.
                while due and (due[0][0] <= now or not waiting):
                    if (server := due.pop(0)[1]) not in self.failed:
                        waiting += self._send(server, opened)
                if not waiting:
                    break
                until = min(self.deadline, due[0][0]) if due else self.deadline
                events = polling.wait([pending.sock for pending in waiting], (), until)
                for pending in [other for other in waiting if other.sock.fileno() in events]:
                    answer, server = self._receive(pending), pending.server
                    if answer and self._is_final(answer, server):
                        self._distrust(waiting)
                        self.state.silent_until.pop(server, None)
                        return answer
                    if answer or server in self.failed:
                        pending.sock.close()
                        waiting.remove(pending)
                        # Unless the server has failed, it needs the query without EDNS.
                        due.insert(0, (now, server))
            self._distrust(waiting)
        raise self._no_answer()

    def _distrust(self, waiting: list[_Pending]) -> None:
        """Move servers to the end of the order if they had enough time to answer."""
        now = clock.monotonic()
        for pending in waiting:
            if pending.sent <= now - HEDGE_SECONDS:
                self.state.silent_until[pending.server] = now + DISTRUST_SECONDS

    def _is_final(self, answer: message.Answer, server: Server) -> bool:
        """Return False if the server failed, or needs the query again without EDNS."""
        rcode, without_edns = answer.rcode, self.state.without_edns
        if answer.is_referral():
            reply = "only a referral to other DNS servers"
        elif rcode in (message.NOERROR, message.NXDOMAIN):
            return True
        elif rcode in (message.FORMERR, message.NOTIMP) and server not in without_edns:
            without_edns.add(server)
            return False
        else:
            reply = message.RCODES[rcode] if rcode < len(message.RCODES) else f"rcode {rcode}"
        self.failed[server] = Cause.RESOLVER_FAILURE, f"returned {reply}"
        return False

    def _encode(self, server: Server) -> tuple[int, bytes]:
        """Return a random id, and the query with this id."""
        ident, edns = int.from_bytes(os.urandom(2)), server not in self.state.without_edns
        return ident, message.encode_query(ident, self.name, self.rtype, edns)

    def _send(self, server: Server, opened: ExitStack) -> list[_Pending]:
        ident, query = self._encode(server)
        try:
            sock = sockets.udp(*server)
            # In Python 3.15, `enter_context` would import `inspect`, and slow down the start.
            opened.callback(sock.close)
            sock.send(query)
        except OSError as error:
            self.failed[server] = _explain(error)
            return []
        return [_Pending(sock, server, ident)]

    def _receive(self, pending: _Pending) -> message.Answer | None:
        """Return the answer in the next packet, or None if it is invalid or the server failed."""
        try:
            answer = message.decode(pending.sock.recv(65535), pending.ident, self.name, self.rtype)
        except message.BadMessage, BlockingIOError:
            return None
        except OSError as error:
            self.failed[pending.server] = _explain(error)
            return None
        return self._ask_over_tcp(pending.server) if answer.truncated else answer

    def _ask_over_tcp(self, server: Server) -> message.Answer | None:
        """Return the answer, or None if the server failed. One of several servers gets only 1 s."""
        deadline = self.deadline
        if len(self.servers) > 1:
            deadline = min(deadline, clock.monotonic() + RESEND_SECONDS)
        ident, query = self._encode(server)
        try:
            with closing(sockets.start_connecting(*server)) as sock:
                is_done = polling.wait((), (sock,), deadline)
                if code := sockets.connect_error(sock) if is_done else errno.ETIMEDOUT:
                    raise OSError(code, os.strerror(code))
                # An empty send buffer always has room for one small message.
                sockets.send(sock, len(query).to_bytes(2) + query)
                length = int.from_bytes(_read(sock, 2, deadline))
                answer = message.decode(_read(sock, length, deadline), ident, self.name, self.rtype)
            if not answer.truncated:
                return answer
            cause, phrase = Cause.RESOLVER_FAILURE, "sent a truncated answer"
        except message.BadMessage as error:
            cause, phrase = Cause.RESOLVER_FAILURE, f"sent an invalid answer ({error})"
        except OSError as error:
            cause, phrase = _explain(error)
        self.failed[server] = cause, f"{phrase} over TCP"
        return None

    def _no_answer(self) -> NotReady:
        silent = [shown(server) for server in self.servers if server not in self.failed]
        problems = [f"{shown(server)} {phrase}" for server, (_, phrase) in self.failed.items()]
        if silent:
            problems.append(f"{' and '.join(silent)} did not answer")
        seen = f"{self.name} could not be looked up: {', '.join(problems)}"
        causes = {cause for cause, _ in self.failed.values()}
        if Cause.RESOLVER_FAILURE in causes:
            return blocked(Cause.RESOLVER_FAILURE, seen)
        if silent or Cause.RESOLVER_TIMEOUT in causes:
            hint = _SILENCE_HINTS[detect_runtime()]
            return blocked(Cause.RESOLVER_TIMEOUT, seen, hint)
        return NotReady(Verdict(Cause.LOCAL, seen, shortage=True))


def _read(sock: socket.socket, count: int, deadline: float) -> bytes:
    data = b""
    while len(data) < count:
        if not sockets.readable(sock, deadline):
            raise TimeoutError(errno.ETIMEDOUT, "")
        piece = sock.recv(count - len(data))
        if not piece:
            raise ConnectionResetError(errno.ECONNRESET, "")
        data += piece
    return data


def _explain(error: OSError) -> tuple[Cause, str]:
    cause, phrase = sockets.explain_errno(error.errno or 0)
    if error.errno == errno.ECONNREFUSED:
        phrase = "does not listen for DNS queries"
    causes = {Cause.LOCAL: Cause.LOCAL, Cause.CONNECT_TIMEOUT: Cause.RESOLVER_TIMEOUT}
    return causes.get(cause, Cause.RESOLVER_FAILURE), phrase


def shown(server: Server) -> str:
    """Return a server's address. Add the port unless it is 53."""
    address, port = server
    return address if port == DNS_PORT else host_port(address, port)
