"""Behaviours that stand in for Oracle and SQL Server."""

import ssl
import struct
from contextlib import suppress

from tests.bed.sockets import Behaviour, Connection, hang
from tests.bed.tls import Certificate


def refuse_service(connection: Connection) -> None:
    """Answer like a listener of Oracle that does not know the service."""
    text = b"(DESCRIPTION=(ERR=12514))"
    connection.read()
    connection.write(struct.pack(">H2xB5xH", len(text) + 12, 4, len(text)) + text)
    hang(connection)


def refuse_login(certificate: Certificate) -> Behaviour:
    """Return a SQL Server that requires TLS, and refuses each login."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.maximum_version = ssl.TLSVersion.TLSv1_2
    context.load_cert_chain(certificate.chain, certificate.key)
    return lambda connection: _refuse_login(connection, context)


def packet(kind: int, body: bytes) -> bytes:
    return struct.pack(">BBH4x", kind, 1, len(body) + 8) + body


def _refuse_login(connection: Connection, context: ssl.SSLContext) -> None:
    """Start TLS inside PRELOGIN packets, and answer the login with error 18456 (MS-TDS)."""
    incoming, outgoing = ssl.MemoryBIO(), ssl.MemoryBIO()
    tls = context.wrap_bio(incoming, outgoing, server_side=True)
    connection.read()
    connection.write(packet(4, b"\x01\x00\x06\x00\x01\xff\x01"))
    with suppress(ssl.SSLError):
        while not tls.version() and (data := connection.read()):
            incoming.write(data[8:])
            with suppress(ssl.SSLWantReadError):
                tls.do_handshake()
            connection.write(packet(18, outgoing.read()))
        connection.read()
        error = struct.pack("<IBBH", 18456, 1, 14, 6) + "canary".encode("utf-16-le") + bytes(6)
        tls.write(packet(4, struct.pack("<BH", 0xAA, len(error)) + error + b"\xfd\x02" + bytes(11)))
        connection.write(outgoing.read())
