"""Check a port at which MySQL may listen. It blocks an address that leaves without a login."""

from service_precheck.net.stream import Stream
from service_precheck.targets import schemes
from service_precheck.targets.handshakes import aborted_handshake_hint
from service_precheck.targets.target import Target

# MySQL looks up the client's name before it sends its greeting.
GREETING_SECONDS = 1.0


def finish_handshake(target: Target, connection: Stream) -> bool:
    """If MySQL's greeting is waiting on a connection, send a login to refuse, and return True."""
    greetings = connection.attempt.greetings
    if not (connection.received and aborted_handshake_hint(target, greetings[-1:])):
        return False
    mysql = schemes.built_in("mysql")
    assert mysql
    assert mysql.finish_handshake
    mysql.finish_handshake(connection)
    # Otherwise, the engine would slow down for an aborted handshake.
    greetings.clear()
    return True
