"""Explain why a broker closed the connection or a channel.

The reply codes are those of the AMQP 0-9-1 specification, section 1.2. The texts are those of
RabbitMQ.
"""

from service_precheck.core.causes import Cause
from service_precheck.core.errors import NotReady, blocked
from service_precheck.net.failures import unproven

from .client import ServerError

# The causes for reply codes that close the connection. All other codes have the cause `protocol`.
_CONNECTION = {
    320: Cause.NOT_READY,
    402: Cause.MISSING_OBJECT,
    403: Cause.AUTH_REFUSED,
    506: Cause.OVERLOADED,
    530: Cause.FORBIDDEN,
    540: Cause.UNSUPPORTED,
    541: Cause.NOT_READY,
}
_CHANNEL = {
    403: Cause.FORBIDDEN,
    404: Cause.MISSING_OBJECT,
    406: Cause.NOT_READY,
    506: Cause.OVERLOADED,
}
# RabbitMQ also returns 404 for a queue that exists, if its node, its replicas or its process are
# down. The text of the reply then contains one of these phrases.
_DOWN = (
    "is down",
    "inaccessible",
    "is stopped",
    "timed out",
    "no leader",
    "has crashed",
    "failed to perform",
)
# RabbitMQ checks permissions for a passive Declare since 4.2.6. Since 4.2.7 and 4.3.1, any of the
# three is enough.
_PERMISSION = (
    "give the user the permission read, write or configure for this name, with "
    "`rabbitmqctl set_permissions`; RabbitMQ 4.2.6 and 4.3.0 accept only configure"
)


def explain(error: ServerError, user: str = "") -> NotReady:
    """Return the exception for a connection that the broker closed. `user` is the target's."""
    code, text = error.code, error.text
    cause, hint = _CONNECTION.get(code, Cause.PROTOCOL), ""
    if cause == Cause.AUTH_REFUSED and user == "guest":
        hint = "use another user: by default, guest may log in only from the broker's own machine"
        if error.peer.startswith(("127.", "[::1]")):
            # Behind a container's published port, the broker sees another address than loopback.
            hint = "check the password; if this port is forwarded, use a user other than guest"
    elif code == 530 and text.endswith("not found"):
        cause, hint = Cause.MISSING_OBJECT, "create the vhost: `rabbitmqctl add_vhost VHOST`"
    elif code == 530 and ("limit (" in text or "maximum allowed" in text):
        cause = Cause.OVERLOADED
    elif cause == Cause.FORBIDDEN:
        hint = "give the user its permissions on the vhost, with `rabbitmqctl set_permissions`"
    elif code == 541 and "is down" in text:
        hint = "find the reason in the broker's log, then run `rabbitmqctl restart_vhost -p VHOST`"
    # A broker without the vhost is still there.
    return unproven(cause, f"{error.peer} returned {error}", hint)


def explain_channel(error: ServerError) -> NotReady:
    """Return the exception for a channel that the broker closed."""
    cause = _CHANNEL.get(error.code, Cause.PROTOCOL)
    if error.code == 404 and any(words in error.text for words in _DOWN):
        cause = Cause.NOT_READY
    hint = _PERMISSION if cause == Cause.FORBIDDEN else ""
    return blocked(cause, f"{error.peer} returned {error}", hint)
