"""Notice quickly that a closed port has opened, without more work for any server.

A knock is a connection attempt to an address that has just refused one. It needs no DNS query, and
only the kernel sees it. The gate knocks during the pause between two attempts. The next attempt
uses the results instead of connecting itself, so the server gets no extra connection.

Each knock uses a new socket. A Kubernetes Service without endpoints refuses with ICMP, and Linux
sends only one such message a second to a pod (icmp(7)). It drops the other packets, and their
sockets would retry only after a second.
"""

from __future__ import annotations

import errno
import math
import os
import socket
from collections.abc import Callable

from service_precheck.system import clock, polling

from . import mesh, sockets

# The time between two knocks.
KNOCK_SECONDS = 0.1
# If an address has not answered during the pause, keep knocking for at most this much longer.
ANSWER_SECONDS = 3.0
# A silent address still counts as closed for this long after its last refusal, because several
# Services may compete for the ICMP messages.
SILENCE_SECONDS = 30.0

Endpoint = tuple[str, int]


class Knocker:
    """Knocks at the closed ports of one target. Only one thread may use it at a time.

    Attempts add the endpoints that refuse them to `closed`. `counters` are the kernel's counters
    before the knocks, or None if no knocks came before the current attempt.
    """

    def __init__(self) -> None:
        self.closed: set[Endpoint] = set()
        self.counters: mesh.TcpCounters | None = None
        self._refused_at: dict[Endpoint, float] = {}
        # The results for the next attempt: a connection, or None for a refusal.
        self._results: dict[Endpoint, socket.socket | None] = {}

    def knock(self, until: float, is_abandoned: Callable[[], bool]) -> None:
        """Knock until a closed port accepts or fails, or until this `monotonic()` time."""
        self.counters = mesh.tcp_counters()
        began = now = clock.monotonic()
        self._refused_at = {port: self._refused_at.get(port, began) for port in self.closed}
        silent = set(self.closed)
        pending: dict[socket.socket, Endpoint] = {}
        try:
            while not is_abandoned():
                next_knock = min(now + KNOCK_SECONDS, until if now < until else math.inf)
                silent -= self._knock_once(pending, next_knock)
                if self._results:
                    return
                if now >= until + (ANSWER_SECONDS if silent else 0.0):
                    recent = now - SILENCE_SECONDS
                    self._results = {
                        port: None for port, at in self._refused_at.items() if at > recent
                    }
                    return
                clock.sleep(max(0.0, next_knock - clock.monotonic()))
                now = max(next_knock, clock.monotonic())
        except OSError:
            # The attempt connects by itself, and explains the error.
            return
        finally:
            for sock in pending:
                sock.close()

    def _knock_once(self, pending: dict[socket.socket, Endpoint], deadline: float) -> set[Endpoint]:
        """Knock at each closed port, and return those that refuse before the deadline.

        Stops at the first connection. Raises OSError for any error other than a refusal.
        """
        refused = set()
        for endpoint in self.closed:
            # Keep the oldest knock, because the answer of a distant server may still arrive.
            for sock in [sock for sock in pending if pending[sock] == endpoint][1:]:
                del pending[sock]
                sock.close()
            try:
                pending[sockets.start_connecting(*endpoint)] = endpoint
            except ConnectionRefusedError:
                refused.add(endpoint)
        while refused != self.closed and (events := polling.wait((), pending, deadline)):
            sock = next(sock for sock in pending if sock.fileno() in events)
            endpoint, code = pending.pop(sock), sockets.outcome(sock)
            if code == 0:
                self._results = {endpoint: sock}
                break
            sock.close()
            if code != errno.ECONNREFUSED:
                raise OSError(code, os.strerror(code))
            refused.add(endpoint)
        self._refused_at |= dict.fromkeys(refused, clock.monotonic())
        return refused

    def start_connecting(self, address: str, port: int) -> socket.socket:
        """Act like `sockets.start_connecting`, but use the result of a knock if there is one."""
        if (address, port) not in self._results:
            return sockets.start_connecting(address, port)
        sock = self._results.pop((address, port))
        if sock is None:
            raise ConnectionRefusedError(errno.ECONNREFUSED, os.strerror(errno.ECONNREFUSED))
        return sock

    def discard_results(self) -> None:
        """Forget the results that the attempt has not used, and close their connection."""
        for sock in filter(None, self._results.values()):
            sock.close()
        self._results, self.counters = {}, None
