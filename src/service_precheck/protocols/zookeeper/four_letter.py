"""Find out the mode of a ZooKeeper server with the four-letter command `srvr`.

See "The Four Letter Words" in the ZooKeeper Administrator's Guide. The server replies in text and
closes the connection. Since version 3.5.3, it executes only the commands in
`4lw.commands.whitelist`, which by default contains `srvr`. The command `ruok` would prove nothing,
because the server replies `imok` as long as its process runs.
"""

from contextlib import suppress

from service_precheck.core.causes import Cause
from service_precheck.core.errors import NotReady, blocked
from service_precheck.core.secrets import printable
from service_precheck.net import unexpected
from service_precheck.net.stream import Stream

SERVING = ("leader", "follower", "observer", "standalone")
# The most bytes that a reply may have. Usually, it has about 500.
MAX_REPLY_BYTES = 8_192
# After the reply, wait at most this many seconds for the server to close the connection.
CLOSE_TIMEOUT_SECONDS = 0.1

_NOT_SERVING = b"not currently serving requests"
_NOT_ALLOWED = b"not executed because it is not in the whitelist"


def mode(connection: Stream) -> str:
    """Return the server's mode, one of `SERVING`, or an empty text if the server may not report it.

    Raises NotReady (`no-quorum`, `read-only`, `closed-early`, `protocol`).
    """
    reply = _send_srvr(connection)
    text = reply.decode("utf-8", "replace")
    for line in text.splitlines():
        name, _, value = line.partition(": ")
        if name == "Mode" and value in SERVING:
            return value
        if name == "Mode" and value == "read-only":
            raise read_only(connection.peer)
    if _NOT_ALLOWED in reply:
        return ""
    if _NOT_SERVING in reply:
        first = printable(text.strip().partition("\n")[0], 80)
        seen = f'{connection.peer} is up but does not serve: "{first}"'
        hint = "check that more than half of the ensemble is up, and that they reach each other"
        raise blocked(Cause.NO_QUORUM, seen, hint)
    raise unexpected.explain(connection, reply, "ZooKeeper", "add #tls")


def read_only(peer: str) -> NotReady:
    """Return the exception for a server in read-only mode (`readonlymode.enabled`)."""
    return blocked(Cause.READ_ONLY, f"{peer} has no quorum and serves only reads")


def _send_srvr(connection: Stream) -> bytes:
    """Send the command, and return the part of the reply that matters."""
    connection.write(b"srvr")
    reply = b""
    while not _is_enough(reply) and (more := connection.read_some()):
        reply += more
        if len(reply) > MAX_REPLY_BYTES:
            raise connection.invalid(f"more than {MAX_REPLY_BYTES} bytes in reply to srvr")
    if not reply:
        seen = f"{connection.peer} accepted the connection, then closed it without a reply"
        raise blocked(Cause.CLOSED_EARLY, seen)
    # Wait until the server closes the connection. During its start, a server of version 3.8 may
    # leave the connection open.
    connection.hurry(CLOSE_TIMEOUT_SECONDS)
    with suppress(NotReady):
        while connection.read_some():
            pass
    return reply


def _is_enough(reply: bytes) -> bool:
    """Return True if the rest of the reply cannot change the result."""
    return b"\n" in reply.partition(b"Mode: ")[2] or _NOT_SERVING in reply or _NOT_ALLOWED in reply
