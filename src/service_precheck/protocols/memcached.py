"""memcached: does the server answer a read?

The text protocol, from memcached's doc/protocol.txt: "Retrieval command" and "Error strings". The
probe sends `get`, because a proxy may answer `version` without any backend.

The gate never logs in. memcached has no data to load, so a demand for a login shows that it works.
A server with SASL speaks only the binary protocol, and gets the same read in that form.
"""

import struct
from contextlib import suppress

from service_precheck.catalogue.lookup import default_port
from service_precheck.core.causes import Cause
from service_precheck.core.errors import NotReady, blocked
from service_precheck.core.secrets import printable
from service_precheck.core.verdict import Verdict, ready
from service_precheck.net import unexpected
from service_precheck.net.attempt import Attempt
from service_precheck.net.failures import amending
from service_precheck.net.stream import Stream
from service_precheck.probing import connections
from service_precheck.targets.options import security
from service_precheck.targets.target import Form, Scheme, Target

# Nobody stores this key. The request fills the 24 bytes of a binary header, so a server that speaks
# only the binary protocol closes the connection instead of waiting for more.
_KEY = b"service-precheck-absent-key"
_GET = b"get %b\r\n" % _KEY
_MISS = b"END"
_LOGIN_REQUIRED = b"CLIENT_ERROR unauthenticated"
_FULL = b"ERROR Too many open connections"
_FIRST_WORDS = (_MISS, b"ERROR", b"CLIENT_ERROR", b"SERVER_ERROR")
_MAX_LINE_BYTES = 1024
_TLS_HINT = "if this port requires TLS, add #tls"
# The magic number, the command Get and the key's length, then the body's length, then the key.
_BINARY_GET = struct.pack(">BBH4xI12x", 0x80, 0, len(_KEY), len(_KEY)) + _KEY
# The first bytes of the replies "Key not found" and "Authentication error".
_BINARY_REPLIES = {b"\x81\0\0\0\0\0\0\x01": _MISS, b"\x81\0\0\0\0\0\0\x20": _LOGIN_REQUIRED}


def probe(target: Target, attempt: Attempt) -> Verdict:
    """Return ready if the server answers a read, or requires a login for it."""
    connections.try_tls_files(target, attempt)
    with connections.connect(target, attempt) as connection:
        try:
            reply = _read_absent_key(connection)
        except NotReady as error:
            is_closed = error.verdict.cause == Cause.CLOSED_EARLY and not connection.received
            reply = _read_in_binary(target, attempt) if is_closed else b""
            if not reply:
                raise
    if reply == _LOGIN_REQUIRED:
        seen = f"{connection.peer} requires authentication, and the login was not checked"
        reason = "the gate cannot log in to Memcached"
        return Verdict(None, seen, login_unchecked=True, login_reason=reason, login_required=True)
    if reply != _MISS:
        raise _refusal(connection.peer, reply)
    return ready(f"{connection.peer} answers reads")


def _read_in_binary(target: Target, attempt: Attempt) -> bytes:
    """Return the text protocol's equivalent of a working server's reply, or else b""."""
    with suppress(NotReady), connections.connect(target, attempt) as connection:
        connection.write(_BINARY_GET)
        return _BINARY_REPLIES.get(connection.read_exactly(8, "a reply"), b"")
    return b""


def _read_absent_key(connection: Stream) -> bytes:
    """Return the first line of the server's reply, without its line break."""
    with amending(Cause.CLOSED_EARLY, when=not connection.session, hint=_TLS_HINT):
        connection.write(_GET)
        start = connection.read_exactly(len(_MISS), "a reply")
    if not any(word.startswith(start) for word in _FIRST_WORDS):
        raise unexpected.explain(connection, start, "memcached", _TLS_HINT)
    rest = connection.read_until(b"\r\n", _MAX_LINE_BYTES, "the end of its reply")
    return start + rest.removesuffix(b"\r\n")


def _refusal(peer: str, reply: bytes) -> NotReady:
    if reply == _FULL:
        seen = f"{peer} has too many open connections"
        return blocked(Cause.OVERLOADED, seen, "raise its limit with --conn-limit")
    shown = printable(reply.decode("utf-8", "replace"))
    if reply.startswith(b"SERVER_ERROR"):
        return blocked(Cause.NOT_READY, f"{peer} cannot answer: {shown}")
    return blocked(Cause.PROTOCOL, f"{peer} sent an unexpected reply: '{shown}'")


SCHEMES = (
    Scheme(
        "memcached",
        Form.HOST_PORT,
        probe,
        proves="the server answers a read, or requires a login for it",
        not_proves="that a login works, that the cache is warm, or that it has free memory",
        example="memcached://cache.shop.svc",
        cost="one connection and one cache miss",
        logins=("client certificate",),
        causes=(Cause.OVERLOADED, Cause.NOT_READY),
        options=(security.TLS, *security.TLS_OPTIONS),
        port=default_port("memcached"),
    ),
)
