"""Unix sockets: does a server accept connections on the socket at a path?

See unix(7). The probe opens a stream connection, and closes it without sending any data. This costs
the server one connection.
"""

from collections.abc import Iterable

from service_precheck.core.causes import Cause
from service_precheck.core.errors import InvalidInput, suggestion
from service_precheck.core.verdict import Verdict, ready
from service_precheck.net.attempt import Attempt
from service_precheck.net.connect import connect_unix
from service_precheck.targets.options.readiness import SETTLE
from service_precheck.targets.target import Form, Scheme, Target

_OPTIONS = (SETTLE,)


def check(target: Target) -> Iterable[InvalidInput]:
    """Reject a path like `/run/docker.sock:/info`, with which other tools send a request."""
    socket, colon, path = target.path.partition(":/")
    if not colon:
        return ()
    right = f"http://localhost/{path}#unix-socket={socket}"
    return (InvalidInput("unix:// takes no HTTP path after the socket", suggestion(right)),)


def probe(target: Target, attempt: Attempt) -> Verdict:
    """Return ready if the server accepts a connection and keeps it open."""
    with connect_unix(target.path, attempt) as connection:
        connection.check_stays_open(target[SETTLE])
    return ready(f"{target.path} accepts connections")


SCHEMES = (
    Scheme(
        "unix",
        Form.PATH,
        probe,
        proves="a server listens on the socket, accepts a connection and keeps it open",
        not_proves="that the service works: the gate sends it no request",
        example="unix:///run/postgresql/.s.PGSQL.5432",
        gone=(Cause.MISSING_OBJECT, Cause.REFUSED),
        options=_OPTIONS,
        check=check,
    ),
)
