"""memcached: does the server answer a read?

The text protocol, from memcached's doc/protocol.txt: "Retrieval command" and "Error strings". The
probe sends `get`, because a proxy may answer `version` without any backend.
"""

from service_precheck.catalogue.lookup import default_port
from service_precheck.core.causes import Cause
from service_precheck.core.errors import NotReady, blocked, port_only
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
_GET = b"get service-precheck-absent-key\r\n"
_MISS = b"END"
_LOGIN_REQUIRED = b"CLIENT_ERROR unauthenticated"
_FULL = b"ERROR Too many open connections"
_FIRST_WORDS = (_MISS, b"ERROR", b"CLIENT_ERROR", b"SERVER_ERROR")
_MAX_LINE_BYTES = 1024
_TLS_HINT = "if this port requires TLS, add #tls"
_SASL_HINT = f"if the server requires SASL or the binary protocol, {port_only('that it works')}"


def probe(target: Target, attempt: Attempt) -> Verdict:
    """Return ready if the server answers a read."""
    connections.try_tls_files(target, attempt)
    with connections.connect(target, attempt) as connection:
        reply = _read_absent_key(connection)
    if reply != _MISS:
        raise _refusal(connection.peer, reply)
    return ready(f"{connection.peer} answers reads")


def _read_absent_key(connection: Stream) -> bytes:
    """Return the first line of the server's reply, without its line break."""
    hint = _SASL_HINT if connection.session else f"{_TLS_HINT}; {_SASL_HINT}"
    with amending(Cause.CLOSED_EARLY, hint=hint):
        connection.write(_GET)
        start = connection.read_exactly(len(_MISS), "a reply")
    if not any(word.startswith(start) for word in _FIRST_WORDS):
        raise unexpected.explain(connection, start, "memcached", _TLS_HINT)
    rest = connection.read_until(b"\r\n", _MAX_LINE_BYTES, "the end of its reply")
    return start + rest.removesuffix(b"\r\n")


def _refusal(peer: str, reply: bytes) -> NotReady:
    if reply == _LOGIN_REQUIRED:
        hint = f"the gate cannot log in to memcached; {port_only('that the login works')}"
        return blocked(Cause.UNSUPPORTED, f"{peer} requires authentication", hint)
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
        proves="the server answers a read",
        not_proves="that the cache is warm, or that it has free memory",
        example="memcached://cache.shop.svc",
        cost="one connection and one cache miss",
        logins=("client certificate",),
        causes=(Cause.UNSUPPORTED, Cause.OVERLOADED, Cause.NOT_READY),
        options=(security.TLS, *security.TLS_OPTIONS),
        port=default_port("memcached"),
        min_interval=0.05,
    ),
)
