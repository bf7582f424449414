"""Explain a reply that is not in the expected protocol."""

from contextlib import suppress

from service_precheck.core.causes import Cause
from service_precheck.core.errors import NotReady, blocked
from service_precheck.core.secrets import printable

from .stream import Stream

# A message shows this much of the reply, if it arrives within this time.
MAX_SHOWN_BYTES = 60
READ_TIMEOUT_SECONDS = 0.2
# An alert or a handshake message, and the major version (RFC 8446 section 5.1).
TLS_RECORDS = (b"\x15\x03", b"\x16\x03")


def explain(stream: Stream, start: bytes, name: str, tls: str = "") -> NotReady:
    """Return the exception for a reply that is not in the protocol `name`.

    `start` is the part of the reply that was already read. `tls` is the hint to show if the server
    replied in TLS.
    """
    stream.hurry(READ_TIMEOUT_SECONDS)
    with suppress(NotReady):
        while (
            len(start) < MAX_SHOWN_BYTES
            and b"\n" not in start
            and (more := stream.read_some(MAX_SHOWN_BYTES))
        ):
            start += more
    if start.startswith(TLS_RECORDS):
        return blocked(Cause.PROTOCOL, f"{stream.peer} replied in TLS to a plain-text request", tls)
    # HTTP/2: a server begins with a SETTINGS frame (RFC 9113 section 4.1).
    if start[:1] == b"\0" and start[3:9] == b"\x04\0\0\0\0\0":
        hint = "if it is a gRPC server, use grpc://"
        return blocked(Cause.PROTOCOL, f"{stream.peer} speaks HTTP/2, not {name}", hint)
    line = start.lstrip(b"\r\n").partition(b"\n")[0].rstrip() or start
    shown = printable(line.decode("utf-8", "replace"), MAX_SHOWN_BYTES)
    return blocked(Cause.PROTOCOL, f"{stream.peer} does not speak {name}; it sent '{shown}'")
