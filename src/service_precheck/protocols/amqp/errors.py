"""Explain why a broker closed the connection or a channel.

The reply codes are those of the AMQP 0-9-1 specification, section 1.2. The texts are those of RabbitMQ. The
gate loads this module only when the first error occurs.
"""

from __future__ import annotations

from ...errors import NotReady, blocked
from ...model import Verdict

TYPE_CHECKING = False
if TYPE_CHECKING:
    from .client import ServerError

# The causes for reply codes that close the connection. All other codes have the cause `protocol`.
_CONNECTION = {
    320: "not-ready",
    402: "missing-object",
    403: "auth-refused",
    506: "overloaded",
    530: "forbidden",
    540: "unsupported",
    541: "not-ready",
}
_CHANNEL = {403: "forbidden", 404: "missing-object", 406: "not-ready", 506: "overloaded"}
# RabbitMQ also returns 404 for a queue that exists, if its node, its replicas or its process are down. The
# text of the reply then contains one of these phrases.
_DOWN = ("is down", "inaccessible", "is stopped", "timed out", "no leader")


def explain(error: ServerError, user: str = "") -> NotReady:
    """Return the exception for a connection that the broker closed.

    `user` is the name of the target's user.
    """
    code, text = error.code, error.text
    cause, hint = _CONNECTION.get(code, "protocol"), ""
    if cause == "auth-refused" and user == "guest":
        hint = "use another user: by default, guest may log in only from the broker's own machine"
        if error.peer.startswith(("127.", "[::1]")):
            # Behind a container's published port, the broker sees another address than loopback.
            hint = "check the password; if this port is forwarded to the broker, use another user than guest"
    elif code == 530 and text.endswith("not found"):
        cause, hint = "missing-object", "create the vhost: `rabbitmqctl add_vhost VHOST`"
    elif code == 530 and ("limit (" in text or "maximum allowed" in text):
        cause = "overloaded"
    elif cause == "forbidden":
        grant = "`rabbitmqctl set_permissions -p VHOST USER '^$' '^$' '^$'`"
        hint = f"give the user access to the vhost: {grant}"
    elif code == 541 and "is down" in text:
        hint = "find the reason in the broker's log, then run `rabbitmqctl restart_vhost -p VHOST`"
    # A broker without the vhost is still there.
    return NotReady(Verdict(cause, f"{error.peer} returned {error}", hint, inconclusive=True))


def explain_channel(error: ServerError) -> NotReady:
    """Return the exception for a queue or exchange whose check made the broker close the channel."""
    cause = _CHANNEL.get(error.code, "protocol")
    if error.code == 404 and any(words in error.text for words in _DOWN):
        cause = "not-ready"
    return blocked(cause, f"{error.peer} returned {error}")
