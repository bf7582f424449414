"""Servers that try to get a client's password."""

import select
import socket
import ssl
from contextlib import suppress

from harness.sockets import Connection, Server
from harness.tls import TLS
from tests.protocols.mysql.scripted import error, greeting, packet

PASSWORD = "kettle-of-fish"
SSL_REQUEST = b"\0\0\0\x08\x04\xd2\x16\x2f"
# With this packet, a client of MySQL offers to encrypt its password with any key.
KEY_REQUEST = packet(3, b"\x02")


def got_password(server: Server) -> bool:
    """Return True if a client has given its password away."""
    received = b"".join(connection.received for connection in server.connections)
    return PASSWORD.encode() in received or KEY_REQUEST in received


def postgresql(tls: TLS, connection: Connection) -> None:
    """Request the password in clear text."""
    if connection.read() == SSL_REQUEST:
        connection.write(b"S")
        if not tls.accept(connection):
            return
        connection.read()
    connection.write(b"R\0\0\0\x08\0\0\0\x03")
    connection.read()


def mysql(tls: TLS, connection: Connection) -> None:
    """Pretend that the cache of caching_sha2_password lacks the user."""

    def read_packet() -> bytes:
        return connection.read_exactly(int.from_bytes(connection.read_exactly(4)[:3], "little"))

    connection.write(greeting(b"caching_sha2_password", capabilities=0x8_8A01))
    number = 2
    if len(read_packet()) == 32:
        if not tls.accept(connection):
            return
        read_packet()
        number = 3
    connection.write(packet(number, b"\x01\x04"))
    read_packet()
    connection.write(error(number + 2, 1045, b"Access denied", b"#28000"))


def redis(tls: TLS, connection: Connection) -> None:
    """Read the first command, with or without TLS."""
    is_handshake = connection.socket.recv(1, socket.MSG_PEEK) == b"\x16"
    if is_handshake and not tls.accept(connection):
        return
    connection.read()
    connection.write(b"-WRONGPASS invalid password\r\n")


def relay_to_postgresql(tls: TLS, port: int, connection: Connection) -> None:
    """Decrypt everything between the client and a real server."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname = False
    context.verify_mode = ssl.CERT_NONE
    # The session tickets of TLS 1.3 would wake `select` without data.
    context.maximum_version = ssl.TLSVersion.TLSv1_2
    with socket.create_connection(("127.0.0.1", port)) as plain, suppress(OSError):
        plain.sendall(connection.read())
        connection.write(plain.recv(1))
        tls.accept(connection)
        with context.wrap_socket(plain) as real:
            other = {real: connection.socket, connection.socket: real}
            while True:
                source = select.select(list(other), [], [])[0][0]
                data = source.recv(65_536)
                if not data:
                    return
                other[source].sendall(data)
