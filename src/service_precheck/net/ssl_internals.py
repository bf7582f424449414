"""The two facts about a handshake that verdicts need, but that `ssl` keeps private.

These are the certificate chain, and the server's request for a client certificate with its outcome.
No other module may use private attributes of `ssl` objects.
"""

import ssl
from typing import Any, Protocol

# Types of records and of handshake messages (RFC 8446 section 4).
_HANDSHAKE = 22
_NEW_SESSION_TICKET = 4
_CERTIFICATE_REQUEST = 13


class Certificate(Protocol):
    """A certificate in a chain."""

    def public_bytes(self) -> str:
        """Return the certificate in PEM."""

    def get_info(self) -> dict[str, Any]:
        """Return the certificate's fields, in the format of `SSLSocket.getpeercert`."""


class ObservedObject(ssl.SSLObject):
    """The TLS connection that a context creates after `observe`.

    `certificate_requested` is True once the server has asked for a client certificate.
    `ticket_received` is True once it has sent a session ticket, and so has accepted the client.
    """

    _sslobj: Any
    certificate_requested = False
    ticket_received = False

    def sent_chain(self) -> list[Certificate]:
        """Return the certificates that the server sent, starting with its own."""
        return self._sslobj.get_unverified_chain() or []

    def verified_chain(self) -> list[Certificate]:
        """Return the certificates from the server's own to the trusted one."""
        return self._sslobj.get_verified_chain() or []


def observe(context: ssl.SSLContext) -> None:
    """Make `context.wrap_bio` return an `ObservedObject`."""
    context.sslobject_class = ObservedObject
    context._msg_callback = _note_message  # type: ignore[attr-defined]  # noqa: SLF001


def _note_message(
    connection: ObservedObject,
    direction: str,
    _version: int,
    record_type: int,
    message_type: int,
    _data: bytes,
) -> None:
    if direction == "read" and record_type == _HANDSHAKE:
        if message_type == _CERTIFICATE_REQUEST:
            connection.certificate_requested = True
        if message_type == _NEW_SESSION_TICKET:
            connection.ticket_received = True
