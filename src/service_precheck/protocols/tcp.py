"""TCP: does a port accept connections and, if required, send the expected text?

See RFC 9293, and RFC 8305 for the order of addresses. The probe opens a connection, sends only the
text in `send`, and closes the connection. This costs the server one connection. Only MySQL may
also get a login that it refuses, because it would otherwise block the address.
"""

import re

from service_precheck.catalogue.lookup import default_port
from service_precheck.core.causes import Cause
from service_precheck.core.errors import NotReady, blocked, invalid
from service_precheck.core.secrets import keep_secret, printable
from service_precheck.core.text import seconds
from service_precheck.core.verdict import Verdict, ready
from service_precheck.net.attempt import Attempt
from service_precheck.net.connect import connect, connect_any
from service_precheck.net.stream import MESH_SETTLE_SECONDS, Stream
from service_precheck.probing import hosts, mysql_port
from service_precheck.targets.option import Option
from service_precheck.targets.options.readiness import SETTLE
from service_precheck.targets.query import enclosed
from service_precheck.targets.target import Form, Scheme, Target
from service_precheck.targets.values import FLAG, ValueKind

# The probe searches at most this many bytes of the server's reply for the text in `expect`.
MAX_REPLY_BYTES = 4096
# With `each`, wait this many seconds for IPv6 addresses after the IPv4 addresses have arrived.
IPV6_WAIT_SECONDS = 0.5

_ESCAPES = {b"r": b"\r", b"n": b"\n", b"t": b"\t", b"0": b"\0", b"\\": b"\\"}
_ESCAPE = rb"\\(?:x(?P<hex>[0-9a-fA-F]{2})|(?P<letter>.?))"


def _unescaped(text: str) -> bytes:
    r"""Replace `\r`, `\n`, `\t`, `\0`, `\\` and `\xHH` as in C. Raises UsageError."""
    return re.sub(_ESCAPE, _escaped_byte, text.encode())


def _escaped(text: str) -> str:
    return text.replace("\\", "\\\\")


def _escaped_byte(match: re.Match[bytes]) -> bytes:
    if match["hex"]:
        return bytes([int(match["hex"], 16)])
    if match["letter"] not in _ESCAPES:
        escape = match[0].decode(errors="replace")
        raise invalid(rf"{escape!r} is not a valid escape", r"use \r, \n, \t, \0, \\ or \xHH")
    return _ESCAPES[match["letter"]]


def _read_send(text: str) -> str:
    # Servers may repeat the text that they receive, so mask its words in their replies, too.
    plain = _unescaped(text).decode("utf-8", "replace")
    for word in (*plain.split(), *enclosed(plain)):
        if len(word) > 5:
            keep_secret(word)
    return text


def _read_expect(text: str) -> str:
    if not _unescaped(text):
        raise invalid("the value is empty")
    return text


EACH = Option("each", FLAG, "every address must accept a connection, not just one", False)
EXPECT = Option(
    "expect",
    ValueKind("TEXT", _read_expect, escape=_escaped),
    "text that the first 4 KiB of the server's reply must contain; write \\xHH for any byte",
    "",
)
SEND = Option(
    "send",
    ValueKind("TEXT", _read_send, escape=_escaped),
    "text to send first; write \\r\\n for a line end, and \\xHH for any byte",
    "",
    secret=True,
)
_OPTIONS = (EACH, EXPECT, SEND, SETTLE)


def probe(target: Target, attempt: Attempt) -> Verdict:
    """Return ready if the server keeps a connection open, or sends the text in `expect`."""
    port = target.port
    assert port is not None
    if not target[EACH]:
        with connect(target.host, port, attempt) as connection:
            return _check(target, connection, attempt)
    connections: list[Stream] = []
    obstacles: list[Verdict] = []
    try:
        # Open all connections first, so that their checks run at the same time.
        for address in attempt.addresses(target.host, IPV6_WAIT_SECONDS):
            try:
                connections.append(connect_any(target.host, (address,), port, attempt))
            except NotReady as error:
                obstacles.append(error.verdict)
        if obstacles:
            raise hosts.combine(obstacles, ())
        verdicts = [_check(target, connection, attempt) for connection in connections]
    finally:
        for connection in connections:
            connection.close()
    if len(verdicts) == 1:
        return verdicts[0]
    count = "both" if len(verdicts) == 2 else f"all {len(verdicts)}"
    return ready(f"{count} addresses accept connections")


def _check(target: Target, connection: Stream, attempt: Attempt) -> Verdict:
    if send := target[SEND]:
        connection.write(_unescaped(send))
    if expected := target[EXPECT]:
        return _expect(connection, expected, attempt)
    settle = target[SETTLE]
    # fail2ban counts the refused login, so a single check before the application goes without it.
    ends_handshake = not (send or attempt.shared.precedes_login)
    awaits_greeting = ends_handshake and settle is None and target.port == default_port("mysql")
    connection.check_stays_open(mysql_port.GREETING_SECONDS if awaits_greeting else settle)
    if settle is None and not connection.received and connection.is_intercepted():
        connection.check_stays_open(MESH_SETTLE_SECONDS)
        if not connection.received:
            kept = f"a proxy in this pod kept it open for {seconds(MESH_SETTLE_SECONDS)}"
            return ready(f"{connection.peer} did not refuse a connection: {kept}")
    if ends_handshake:
        mysql_port.finish_handshake(target, connection)
    return ready(f"{connection.peer} accepts connections")


def _expect(connection: Stream, expected: str, attempt: Attempt) -> Verdict:
    peer, reply = connection.peer, b""
    when = f"in the first {MAX_REPLY_BYTES} bytes"
    try:
        while len(reply) < MAX_REPLY_BYTES:
            if not (data := connection.read_some(MAX_REPLY_BYTES - len(reply))):
                when = "before it closed the connection"
                break
            reply += data
            if _unescaped(expected) in reply:
                return ready(f'{peer} sent "{printable(expected)}"')
    except NotReady as error:
        if not reply or error.verdict.cause != Cause.NO_REPLY:
            raise
        when = f"within {attempt.limit()}"
    if not reply:
        raise blocked(Cause.CLOSED_EARLY, f"{peer} accepted the connection, then closed it")
    start = printable(reply[:80].decode("utf-8", "replace"))
    seen = f'{peer} sent "{start}", but not "{printable(expected)}" {when}'
    raise blocked(Cause.UNEXPECTED_BODY, seen)


SCHEMES = (
    Scheme(
        "tcp",
        Form.HOST_PORT,
        probe,
        proves="the server accepts a connection and keeps it open",
        not_proves=(
            "that the service works: many servers accept connections long before they can serve "
            "requests"
        ),
        example="tcp://api.shop.svc:8080",
        options=_OPTIONS,
        attempt_timeout=3.0,
    ),
)
