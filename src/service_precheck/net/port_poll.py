"""Notice quickly that a closed port has opened, without more work for any server.

A poll is a connection attempt to an address that has just refused one. It needs no DNS query, and
only the kernel sees it. The gate polls during the pause between two attempts. The next attempt
uses the results instead of connecting itself, so the server gets no extra connection.

Each poll uses a new socket. A Kubernetes Service without endpoints refuses with ICMP, and Linux
sends only one such message a second to a pod (icmp(7)). It drops the other packets, and their
sockets would retry only after a second.
"""

import errno
import os
import socket
from collections.abc import Callable
from typing import NamedTuple

from service_precheck.system import clock, polling

from . import mesh, sockets

# A round of polls waits at most this long for the answers.
ROUND_SECONDS = 0.15
# If an address has not answered during the pause, keep polling for at most this much longer.
ANSWER_SECONDS = 3.0
# A silent address still counts as closed for this long after its last refusal, because several
# Services may compete for the ICMP messages.
SILENCE_SECONDS = 30.0

Endpoint = tuple[str, int]


class PortPolls(NamedTuple):
    """The polls of one pause: one every `interval` seconds, until a `monotonic()` time."""

    interval: float
    until: float


class PortPoller:
    """Polls the closed ports of one target. Only one thread may use it at a time.

    Attempts add the endpoints that refuse them to `closed`. `counters` are the kernel's counters
    before the polls, or None if no polls came before the current attempt.
    """

    def __init__(self) -> None:
        self.closed: set[Endpoint] = set()
        self.counters: mesh.TcpCounters | None = None
        self._refused_at: dict[Endpoint, float] = {}
        # The results for the next attempt: a connection, or None for a refusal.
        self._results: dict[Endpoint, socket.socket | None] = {}

    def poll(self, polls: PortPolls, is_abandoned: Callable[[], bool]) -> None:
        """Poll until a closed port accepts or fails, or until the pause ends."""
        interval, until = polls
        self.counters = mesh.tcp_counters()
        # A new endpoint has refused the last attempt.
        ended = clock.monotonic() - interval
        self._refused_at = {port: self._refused_at.get(port, ended) for port in self.closed}
        began = now = clock.monotonic()
        pending: dict[socket.socket, Endpoint] = {}
        try:
            while not is_abandoned():
                # Take turns, because a server with several addresses would accept on all of them.
                for endpoint in self.closed:
                    self._poll_at(endpoint, pending)
                    if self._results:
                        return
                is_silent = min(self._refused_at.values()) < began
                due = now + interval
                if due > until + (ANSWER_SECONDS if is_silent else 0.0):
                    recent = now - SILENCE_SECONDS
                    closed = (port for port, at in self._refused_at.items() if at > recent)
                    self._results = dict.fromkeys(closed)
                    return
                clock.sleep(max(0.0, due - clock.monotonic()))
                now = max(due, clock.monotonic())
        except OSError:
            # The attempt connects on its own, and explains the error.
            return
        finally:
            for sock in pending:
                sock.close()

    def _poll_at(self, endpoint: Endpoint, pending: dict[socket.socket, Endpoint]) -> None:
        """Poll once, and collect answers until this endpoint's arrives or its turn ends.

        Stops at the first connection. Raises OSError for any error other than a refusal.
        """
        began = clock.monotonic()
        # Keep the oldest poll, because the answer of a distant server may still arrive.
        for sock in [sock for sock in pending if pending[sock] == endpoint][1:]:
            del pending[sock]
            sock.close()
        try:
            pending[sockets.start_connecting(*endpoint)] = endpoint
        except ConnectionRefusedError:
            self._refused_at[endpoint] = clock.monotonic()
        deadline = began + ROUND_SECONDS / len(self.closed)
        while self._refused_at[endpoint] < began and (ready := polling.wait((), pending, deadline)):
            sock = next(sock for sock in pending if sock.fileno() in ready)
            answered, code = pending.pop(sock), sockets.outcome(sock)
            if code == 0:
                self._results = {answered: sock}
                return
            sock.close()
            if code != errno.ECONNREFUSED:
                raise OSError(code, os.strerror(code))
            self._refused_at[answered] = clock.monotonic()

    def has_connection(self, address: str, port: int) -> bool:
        """Return True if a poll has connected to this endpoint."""
        return self._results.get((address, port)) is not None

    def start_connecting(self, address: str, port: int) -> socket.socket:
        """Act like `sockets.start_connecting`, but use the result of a poll if there is one."""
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
