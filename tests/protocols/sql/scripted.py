"""Behaviours that imitate Oracle and SQL Server."""

import ssl
import struct
from contextlib import suppress

from harness.sockets import Behaviour, Connection, hang
from harness.tls import Certificate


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


def token(kind: int, body: bytes) -> bytes:
    return struct.pack("<BH", kind, len(body)) + body


def sql_server(connection: Connection) -> None:
    """Let `canary` open any database but `absent`. Answer each SELECT with a version (MS-TDS)."""
    done, collation = b"\xfd" + bytes(12), b"\x09\x04\xd0\x00\x34"
    connection.read()
    connection.write(packet(4, b"\x01\x00\x06\x00\x01\xff\x02"))
    login = connection.read()
    password = bytes((byte << 4 & 255 | byte >> 4) ^ 0xA5 for byte in "canary".encode("utf-16-le"))
    if password not in login or "absent".encode("utf-16-le") in login:
        errors = [(4060, 11), (18456, 14)] if password in login else [(18456, 14)]
        bodies = (struct.pack("<IxBH2s6x", *error, 1, b"E") for error in errors)
        connection.write(packet(4, b"".join(token(0xAA, body) for body in bodies) + done))
        return
    connection.write(packet(4, token(0xAD, b"\x01\x74\0\0\x04\0\x10\0\0\0") + done))
    column = b"\x81\x01" + bytes(7) + b"\xe7\xa0\x0f" + collation + b"\0"
    row = column + token(0xD1, "Microsoft SQL Server - 16.0.1.1".encode("utf-16-le"))
    while request := connection.read():
        if request[0] == 6:
            # Confirm a cancellation.
            connection.write(packet(4, b"\xfd\x20" + bytes(11)))
        else:
            selects = "select".encode("utf-16-le") in request.lower()
            connection.write(packet(4, row + done if selects else done))
