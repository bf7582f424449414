"""Send one query to the DNS servers and return the first valid answer.

Queries use UDP, and TCP if the answer is truncated (RFC 1035 section 4.2, RFC 7766). EDNS is left
out for servers that do not support it (RFC 6891 section 7). Each query has a random id and a random
source port; packets that do not match are ignored (RFC 5452). glibc waits five seconds for a silent
server before it tries the next one. We wait 250 ms, and for the next 30 s we prefer the other
servers.
"""

from __future__ import annotations

import errno
import os
import socket
from contextlib import closing
from dataclasses import dataclass

from service_precheck.core.causes import Cause
from service_precheck.core.errors import NotReady, blocked
from service_precheck.net import sockets
from service_precheck.net.addresses import host_port
from service_precheck.system import clock, polling

from . import message

Server = tuple[str, int]
# For each server that has failed: the cause, and a phrase to put after its address.
Failures = dict[Server, tuple[Cause, str]]

# If a server has not answered after this many seconds, also try the next one.
HEDGE_SECONDS = 0.25
# Send the query to the same server again after this many seconds, because packets get lost.
RESEND_SECONDS = 1.0
# Prefer all other servers to a silent one for this many seconds.
DISTRUST_SECONDS = 30.0


@dataclass
class _Pending:
    """A query that one server has not answered yet."""

    sock: socket.socket
    server: Server
    ident: int
    sent: float


class Servers:
    """The state of the DNS servers. All queries of a gate share it."""

    def __init__(self) -> None:
        self._silent_until: dict[Server, float] = {}
        self._plain: set[Server] = set()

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
        order = sorted(servers, key=lambda server: self._silent_until.get(server, 0.0) > now)
        failed: Failures = {}
        if tcp:
            for server in order:
                # If a server does not support EDNS, it gets the query a second time, without EDNS.
                while server not in failed:
                    answer = self._over_tcp(name, rtype, server, servers, deadline, failed)
                    if answer is not None and self._is_final(answer, server, failed):
                        return answer
            raise _no_answer(name, order, failed)
        span = max(RESEND_SECONDS, HEDGE_SECONDS * len(order))
        due = [
            (now + turn * span + index * HEDGE_SECONDS, server)
            for turn in range(rounds)
            for index, server in enumerate(order)
        ]
        waiting: list[_Pending] = []
        try:
            while (now := clock.monotonic()) < deadline:
                # If no query is pending, do not wait for the next server's turn.
                while due and (due[0][0] <= now or not waiting):
                    server = due.pop(0)[1]
                    if server not in failed:
                        waiting += self._send(name, rtype, server, failed)
                if not waiting:
                    break
                until = min(deadline, due[0][0]) if due else deadline
                events = polling.wait([pending.sock for pending in waiting], (), until)
                for pending in [p for p in waiting if p.sock.fileno() in events]:
                    server = pending.server
                    answer = self._receive(pending, name, rtype, servers, deadline, failed)
                    if answer is None and server not in failed:
                        continue
                    pending.sock.close()
                    waiting.remove(pending)
                    if answer is None:
                        continue
                    if self._is_final(answer, server, failed):
                        self._distrust([other for other in waiting if other.server != server])
                        self._silent_until.pop(server, None)
                        return answer
                    if server not in failed:
                        due.insert(0, (now, server))
            self._distrust(waiting)
        finally:
            for pending in waiting:
                pending.sock.close()
        raise _no_answer(name, order, failed)

    def _distrust(self, waiting: list[_Pending]) -> None:
        """Move servers to the end of the order if they had enough time to answer."""
        now = clock.monotonic()
        for pending in waiting:
            if pending.sent <= now - HEDGE_SECONDS:
                self._silent_until[pending.server] = now + DISTRUST_SECONDS

    def _is_final(self, answer: message.Answer, server: Server, failed: Failures) -> bool:
        """Return False if the server failed, or needs the query again without EDNS."""
        if answer.is_referral():
            failed[server] = (
                Cause.RESOLVER_FAILURE,
                "returned only a referral to other DNS servers",
            )
            return False
        if answer.rcode in (message.NOERROR, message.NXDOMAIN):
            return True
        if answer.rcode in (message.FORMERR, message.NOTIMP) and server not in self._plain:
            self._plain.add(server)
        else:
            rcodes = message.RCODES
            rcode = rcodes[answer.rcode] if answer.rcode < len(rcodes) else f"rcode {answer.rcode}"
            failed[server] = (Cause.RESOLVER_FAILURE, f"returned {rcode}")
        return False

    def _send(self, name: str, rtype: int, server: Server, failed: Failures) -> list[_Pending]:
        ident = int.from_bytes(os.urandom(2), "big")
        query = message.encode_query(ident, name, rtype, server not in self._plain)
        try:
            sock = sockets.udp(*server)
            try:
                sock.send(query)
            except OSError:
                sock.close()
                raise
        except OSError as error:
            failed[server] = _explain(error)
            return []
        return [_Pending(sock, server, ident, clock.monotonic())]

    def _receive(
        self,
        pending: _Pending,
        name: str,
        rtype: int,
        servers: tuple[Server, ...],
        deadline: float,
        failed: Failures,
    ) -> message.Answer | None:
        """Receive a packet and return the answer in it, or None if the packet is invalid.

        If the server fails, add it to `failed`.
        """
        try:
            answer = message.decode(pending.sock.recv(65535), pending.ident, name, rtype)
        except message.BadMessage:
            return None
        except OSError as error:
            if error.errno != errno.EAGAIN:
                failed[pending.server] = _explain(error)
            return None
        if answer.truncated:
            return self._over_tcp(name, rtype, pending.server, servers, deadline, failed)
        return answer

    def _over_tcp(
        self,
        name: str,
        rtype: int,
        server: Server,
        servers: tuple[Server, ...],
        deadline: float,
        failed: Failures,
    ) -> message.Answer | None:
        """Send a query over TCP and return the answer, or None after adding the reason to `failed`.

        If there are other servers, this waits at most 1 s.
        """
        if len(servers) > 1:
            deadline = min(deadline, clock.monotonic() + RESEND_SECONDS)
        ident = int.from_bytes(os.urandom(2), "big")
        query = message.encode_query(ident, name, rtype, server not in self._plain)
        try:
            with closing(sockets.start_connecting(*server)) as sock:
                if not polling.wait((), (sock,), deadline):
                    raise TimeoutError(errno.ETIMEDOUT, "")
                code = sockets.connect_error(sock)
                if code:
                    raise OSError(code, os.strerror(code))
                # An empty send buffer always has room for one small message.
                sockets.send(sock, len(query).to_bytes(2, "big") + query)
                length = int.from_bytes(_read(sock, 2, deadline), "big")
                answer = message.decode(_read(sock, length, deadline), ident, name, rtype)
                if answer.truncated:
                    raise message.BadMessage("truncated")
                return answer
        except message.BadMessage as error:
            failed[server] = (Cause.RESOLVER_FAILURE, f"sent an invalid answer over TCP ({error})")
        except OSError as error:
            cause, phrase = _explain(error)
            failed[server] = (cause, f"{phrase} over TCP")
        return None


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
    if port == 53:
        return address
    return host_port(address, port)


def _no_answer(name: str, servers: list[Server], failed: Failures) -> NotReady:
    silent = [shown(server) for server in servers if server not in failed]
    problems = [f"{shown(server)} {phrase}" for server, (_, phrase) in failed.items()]
    causes = {cause for cause, _ in failed.values()}
    if silent:
        problems.append(f"{' and '.join(silent)} did not answer")
    if Cause.RESOLVER_FAILURE in causes:
        return blocked(
            Cause.RESOLVER_FAILURE, f"{name} could not be looked up: {', '.join(problems)}"
        )
    if silent or Cause.RESOLVER_TIMEOUT in causes:
        return blocked(
            Cause.RESOLVER_TIMEOUT,
            f"{name} could not be looked up: {', '.join(problems)}",
            "check the DNS service, and network policies for port 53",
        )
    error = blocked(Cause.LOCAL, f"{name} was not looked up: {', '.join(problems)}")
    return NotReady(error.verdict.replace(shortage=True))
