"""As much of SMTP (RFC 5321) as a client needs to start TLS (RFC 3207)."""

from contextlib import suppress

from service_precheck.core.causes import Cause
from service_precheck.core.errors import NotReady, blocked
from service_precheck.core.secrets import printable

from . import unexpected
from .stream import Stream

MAX_LINES = 100
MAX_LINE_BYTES = 2048
QUIT_WAIT_SECONDS = 0.25


def request_tls(stream: Stream) -> None:
    """Return when the server expects the TLS handshake. Raises NotReady."""
    _read_reply(stream, "the connection", b"220")
    stream.write(b"EHLO service-precheck.invalid\r\n")
    if "STARTTLS" not in map(str.upper, _read_reply(stream, "EHLO", b"250")[1:]):
        leave(stream)
        hint = "give the server a certificate, or use its submission port, usually 587"
        raise blocked(Cause.TLS_PLAINTEXT, f"{stream.peer} does not offer STARTTLS", hint)
    stream.write(b"STARTTLS\r\n")
    _read_reply(stream, "STARTTLS", b"220")


def leave(stream: Stream) -> None:
    """Send QUIT and wait a moment for the reply, or the server logs a lost connection."""
    with suppress(NotReady):
        stream.write(b"QUIT\r\n")
        stream.hurry(QUIT_WAIT_SECONDS)
        stream.read_some()


def _read_reply(stream: Stream, request: str, expected: bytes) -> list[str]:
    """Return the lines of a reply without their code. Raises NotReady for another code."""
    lines = []
    for _ in range(MAX_LINES):
        code = stream.read_exactly(3, "an SMTP reply")
        if not code.isdigit():
            raise unexpected.explain(stream, code, "SMTP")
        rest = stream.read_until(b"\n", MAX_LINE_BYTES, "an SMTP reply").decode("utf-8", "replace")
        lines.append(rest[1:].strip())
        if code != expected:
            leave(stream)
            cause = {b"4": Cause.NOT_READY, b"5": Cause.FORBIDDEN}.get(code[:1], Cause.PROTOCOL)
            seen = f"{stream.peer} refused {request}: {int(code)} {printable(lines[-1], 200)}"
            raise blocked(cause, seen, "look for the reason in the mail server's log")
        if not rest.startswith("-"):
            return lines
    raise stream.invalid(f"a reply of more than {MAX_LINES} lines")
