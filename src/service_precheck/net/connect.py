"""Open a `Stream` to a host or a Unix socket, or explain why that failed."""

import errno
import os
import socket
import stat
import sys

from service_precheck.core.causes import Cause
from service_precheck.core.errors import SHORTAGES, NotReady, blocked
from service_precheck.core.runtime import Runtime
from service_precheck.core.verdict import Verdict
from service_precheck.system import clock, polling
from service_precheck.system.environment import detect_runtime

from . import mesh, sockets
from .addresses import is_address
from .attempt import Attempt
from .stream import PROXY_HINT, Stream, mask_host

# Try the next address if the previous one has not answered for this long (RFC 8305 section 5).
NEXT_ADDRESS_SECONDS = 0.25
# A port that is still closed usually refuses a connection within this many seconds.
REFUSAL_SECONDS = 0.05
_LOCALHOST_HINTS = {
    Runtime.POD: "localhost is this pod, so for another pod, write the name of its Service; "
    "an init container can reach a local proxy only if that is a native sidecar "
    "(restartPolicy: Always) that comes before the gate",
    Runtime.CONTAINER: "check that the server runs in this container, or else write the other "
    "container's name and its container port instead of localhost",
}


def connect(host: str, port: int, attempt: Attempt, *, listed: bool = False) -> Stream:
    """Connect to a host through the first of its addresses that accepts.

    IPv6 and IPv4 addresses take turns. The next one starts after 250 ms, or as soon as the previous
    one has failed (RFC 8305, "happy eyeballs"). `listed` is as in `Attempt.addresses`. Raises
    NotReady with one of the causes of a look-up, or with `refused`, `mesh`, `unreachable`,
    `connect-timeout` or `local`.

    If the port has refused the last connection, this first tries the addresses of the last look-up.
    If they all refuse again, no new look-up is needed.
    """
    refused, key = attempt.shared.refused, (host, port)
    connection = None
    try:
        if attempt.reuses_addresses and key in refused:
            recent = attempt.resolver.recent(host)
            connection = _connect_again(host, recent, port, attempt) if recent else None
        if connection is None:
            attempt.resolved.pop(host, None)
            addresses = attempt.addresses(host, listed=listed)
            connection = connect_any(host, addresses, port, attempt)
    except NotReady as error:
        if error.verdict.cause == Cause.REFUSED and not (listed or is_address(host)):
            refused.add(key)
        else:
            refused.discard(key)
        if listed:
            raise mask_host(error, host) from None
        raise
    refused.discard(key)
    return connection


def _connect_again(
    host: str, recent: tuple[str, ...], port: int, attempt: Attempt
) -> Stream | None:
    """Connect to one of the `recent` addresses of a host. Raises NotReady if they all refuse.

    The name may have other addresses by now, and these may belong to another server. So before
    anybody uses the connection, this looks up the name. It returns None if the name no longer has
    this address, or if the addresses do not answer at once.
    """
    # Leave enough time for the look-up.
    trial = attempt.share(2)
    trial.deadline = min(trial.deadline, trial.started + REFUSAL_SECONDS)
    try:
        connection = connect_any(host, recent, port, trial)
    except NotReady as error:
        if error.verdict.cause == Cause.REFUSED and not error.verdict.inconclusive:
            raise
        return None
    connection.attempt, connection.deadline = attempt, attempt.deadline
    with connection.closing_on_error():
        current = [attempt.describe(host, address, port) for address in attempt.addresses(host)]
    if connection.peer in current:
        return connection
    connection.close()
    return None


def connect_any(host: str, addresses: tuple[str, ...], port: int, attempt: Attempt) -> Stream:
    """Connect to the first of these addresses that accepts, as `connect` does after its look-up."""
    if addresses and host not in addresses:
        attempt.resolved[host] = addresses[0]
    local = attempt.shared.local
    # Only connections to other machines can be intercepted.
    remote = [address for address in addresses if address not in local]
    before = attempt.poller.counters
    accepted, refused = (before or mesh.tcp_counters()) if remote else mesh.TcpCounters()
    failures: list[tuple[Cause, str]] = []
    silent: list[str] = []
    connection = _race(host, addresses, port, attempt, failures, silent)
    if connection is not None:
        sock, peer = connection
        attempt.accepted.append(peer)
        return Stream(sock, peer, attempt, accepted)
    failure = _not_connected(silent, failures, attempt)
    if remote and failure.verdict.cause == Cause.REFUSED and refused != mesh.tcp_counters().refused:
        # IPv6 and IPv4 addresses take turns, so this usually covers both.
        local.update(filter(sockets.is_local, remote[:2]))
        remote = [address for address in remote[:2] if address not in local]
        if remote:
            failure = mesh.explain(failure, remote, port)
    verdict = failure.verdict
    if 0 < [cause for cause, _ in failures].count(Cause.REFUSED) < len(addresses):
        # A refusal by one address proves nothing about the others.
        verdict = verdict.replace(inconclusive=True)
    if verdict.cause == Cause.REFUSED and set(addresses) <= {"127.0.0.1", "::1"}:
        verdict = verdict.replace(hint=_LOCALHOST_HINTS.get(detect_runtime(), ""))
    raise NotReady(verdict)


def _race(
    host: str,
    addresses: tuple[str, ...],
    port: int,
    attempt: Attempt,
    failures: list[tuple[Cause, str]],
    silent: list[str],
) -> tuple[socket.socket, str] | None:
    """Return the first connection that one of the addresses accepts, with the name of the peer.

    Add the cause of each failure to `failures`, and the peers that do not answer before the
    deadline to `silent`.
    """

    def fail(address: str, code: int) -> None:
        failures.append(_failure(attempt.describe(host, address, port), code))
        if code == errno.ECONNREFUSED:
            attempt.poller.closed.add((address, port))

    pending: dict[socket.socket, str] = {}
    untried = sorted(
        addresses, key=lambda address: not attempt.poller.has_connection(address, port)
    )
    next_start = clock.monotonic()
    try:
        while (now := clock.monotonic()) < attempt.deadline:
            if untried and (now >= next_start or not pending):
                address = untried.pop(0)
                next_start = now + NEXT_ADDRESS_SECONDS
                try:
                    pending[attempt.poller.start_connecting(address, port)] = address
                except OSError as error:
                    fail(address, error.errno or 0)
                    next_start = now
                    continue
            if not pending:
                break
            until = min(attempt.deadline, next_start) if untried else attempt.deadline
            events = polling.wait((), pending, until)
            for sock in [sock for sock in pending if sock.fileno() in events]:
                address = pending.pop(sock)
                code = sockets.outcome(sock)
                if code == 0:
                    return sock, attempt.describe(host, address, port)
                sock.close()
                fail(address, code)
                next_start = now
        silent += (attempt.describe(host, address, port) for address in pending.values())
        return None
    finally:
        for sock in pending:
            sock.close()


def connect_unix(path: str, attempt: Attempt) -> Stream:
    """Connect to a Unix socket.

    Raises NotReady: `missing-object`, `refused`, `overloaded`, `protocol` or `local`.
    """
    if path.startswith("@") and sys.platform == "darwin":
        hint = "use the path of a socket file"
        raise blocked(Cause.LOCAL, f"macOS has no abstract sockets such as {path}", hint)
    try:
        sock = sockets.start_connecting_unix(path)
    except OSError as error:
        shortage = error.errno in SHORTAGES
        raise NotReady(Verdict(*_unix_failure(path, error), shortage=shortage)) from error
    attempt.accepted.append(path)
    return Stream(sock, path, attempt)


def _unix_failure(path: str, error: OSError) -> tuple[Cause, str, str]:
    code = error.errno or 0
    if code in (errno.ENOENT, errno.ENOTDIR):
        return Cause.MISSING_OBJECT, f"{path} does not exist", ""
    if code in (errno.EACCES, errno.EPERM):
        hint = "give this user write permission on the socket and access to its folders"
        return Cause.LOCAL, f"this user is not allowed to connect to {path}", hint
    if code == errno.ECONNREFUSED and _is_other_file(path):
        # Linux returns the same error for any other file as for a socket without a server.
        code = errno.ENOTSOCK
    if code == errno.ECONNREFUSED:
        return Cause.REFUSED, f"nothing listens on {path}", ""
    if code == errno.EAGAIN:
        return Cause.OVERLOADED, f"the connection queue of {path} is full", ""
    if code in (errno.ENOTSOCK, errno.EPROTOTYPE):
        hint = f"file://{path} waits only until it exists, not until a server listens"
        return Cause.PROTOCOL, f"{path} is not a stream socket", hint
    return Cause.LOCAL, f"cannot connect to {path}: {os.strerror(code) if code else error}", ""


def _is_other_file(path: str) -> bool:
    """Return True if the path exists, but is not a socket. An abstract socket has no file."""
    try:
        return not path.startswith("@") and not stat.S_ISSOCK(os.stat(path).st_mode)
    except OSError:
        return False


def _failure(peer: str, code: int) -> tuple[Cause, str]:
    cause, phrase = sockets.explain_errno(code)
    if code in (errno.ECONNRESET, errno.EPIPE):
        # The server accepted the connection, and reset it before we looked. (If it had refused the
        # connection, the error would be ECONNREFUSED.) The error is EPIPE if the server first
        # closed the connection properly.
        phrase = "accepted the connection, then reset it"
    return cause, f"{peer} {phrase}"


def _not_connected(
    silent: list[str], failures: list[tuple[Cause, str]], attempt: Attempt
) -> NotReady:
    messages = [text for _, text in failures]
    causes = [cause for cause, _ in failures]
    if silent:
        messages.append(f"{', '.join(silent)} did not answer within {attempt.limit()}")
        causes.append(Cause.CONNECT_TIMEOUT)
    if not causes:
        return blocked(
            Cause.CONNECT_TIMEOUT, f"the timeout of {attempt.limit()} left no time to connect"
        )
    # If several addresses failed, report the one that came closest to a connection.
    rank = (
        Cause.CLOSED_EARLY,
        Cause.REFUSED,
        Cause.CONNECT_TIMEOUT,
        Cause.UNREACHABLE,
        Cause.LOCAL,
    )
    cause = min(causes, key=rank.index)
    hint = PROXY_HINT if cause == Cause.CLOSED_EARLY else ""
    return NotReady(Verdict(cause, "; ".join(messages), hint, shortage=cause == Cause.LOCAL))
