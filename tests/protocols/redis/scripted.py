"""A server that sends scripted replies."""

from harness.sockets import Behaviour, Connection


def scripted(**replies: bytes) -> Behaviour:
    """Return the behaviour of a server that chooses its reply by the name of the command."""

    def behave(connection: Connection) -> None:
        while request := connection.read():
            word = request.split(b"\r\n")[2].decode()
            unknown = b"-ERR unknown command '%b'\r\n" % request[8:12]
            if not connection.write(replies.get(word, unknown)):
                return

    return behave
