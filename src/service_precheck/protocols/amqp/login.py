"""Log in to an AMQP broker with PLAIN (RFC 4616) or EXTERNAL (RFC 4422 appendix A).

The AMQP 0-9-1 specification describes the handshake in section 2.2.4. This module covers the part
from Connection.Start-Ok to Connection.Tune-Ok.
"""

from __future__ import annotations

import struct
from dataclasses import dataclass, field

from service_precheck.core.causes import Cause
from service_precheck.core.errors import NotReady, blocked
from service_precheck.core.secrets import printable
from service_precheck.system import clock
from service_precheck.targets import credentials
from service_precheck.targets.target import Target

from . import messages
from .client import MAX_FRAME_BYTES, Client
from .messages import Broker
from .options import Spec


@dataclass(frozen=True)
class Login:
    """A SASL mechanism, and the only message that the client sends for it.

    `user` is empty for EXTERNAL.
    """

    mechanism: str
    response: bytes = field(default=b"", repr=False)
    user: str = ""

    def __str__(self) -> str:
        """Return the name of the user, as messages show it."""
        return self.user or "the certificate's user"


def read_login(target: Target, spec: Spec) -> Login | None:
    """Return the login of a target, or None if it has none. Raises NotReady (`local`)."""
    if spec.external:
        return Login("EXTERNAL")
    if not spec.user:
        return None
    response = messages.raw(f"\0{spec.user}\0{credentials.password(target)}")
    return Login("PLAIN", response, spec.user)


def log_in(client: Client, broker: Broker, login: Login) -> None:
    """Log in to the broker, and agree with it on the limits of the connection.

    Raises ServerError, NotReady.
    """
    if login.mechanism not in broker.mechanisms:
        accepted = printable(", ".join(broker.mechanisms), 100)
        seen = f"{client.peer} accepts logins by {accepted}, not by {login.mechanism}"
        raise blocked(Cause.UNSUPPORTED, seen)
    extensions = (messages.REPORTS_REFUSAL, messages.REPORTS_ALARMS)
    capabilities = dict.fromkeys(extensions, messages.flag(True))
    properties = {
        "product": messages.words("service-precheck"),
        "capabilities": messages.nested(capabilities),
    }
    client.send(
        messages.method(
            0,
            messages.START_OK,
            messages.table(properties),
            messages.short(login.mechanism),
            messages.long(login.response),
            messages.short("en_US"),
        )
    )
    try:
        _, tune = client.expect(messages.TUNE)
    except NotReady as error:
        verdict = error.verdict
        if verdict.cause != Cause.CLOSED_EARLY or messages.REPORTS_REFUSAL in broker.capabilities:
            raise
        # The specification lets a broker refuse a login by closing the connection.
        seen = f"{verdict.seen}, which means that it refused the login"
        raise NotReady(verdict.replace(cause=Cause.AUTH_REFUSED, seen=seen)) from error
    channels, frame = tune.number(2), tune.number(4)
    frame = min(frame or MAX_FRAME_BYTES, MAX_FRAME_BYTES)
    limits = struct.pack(">HIH", channels, frame, _heartbeat(client))
    client.send(messages.method(0, messages.TUNE_OK, limits))


def _heartbeat(client: Client) -> int:
    """Return the interval of heartbeats to request, in seconds.

    With a short interval, the broker soon notices that the client has closed a blocked connection.
    But the client never sends a heartbeat, and the broker closes a connection that is silent for
    two intervals. So two intervals must last longer than the attempt.
    """
    left = client.stream.deadline - clock.monotonic()
    return min(int(max(0.0, left) / 2) + 1, 60)
