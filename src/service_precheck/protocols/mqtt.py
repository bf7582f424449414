"""MQTT: does the broker accept a login?

MQTT 3.1.1, sections 3.1 (CONNECT), 3.2 (CONNACK) and 3.14 (DISCONNECT). A broker disconnects the
client that has the same ID as a new one, so each attempt has a random ID.

But a broker may replace that ID with the user's name, as Mosquitto's `use_username_as_clientid`
does. A request for a clean session would then delete the application's queued messages. So a login
asks to resume its session, and acknowledges no message. The reply decides what follows:

- If no session was present, the probe has just created one. A second login deletes it.
- If one was, it belongs to another client, which each login would disconnect. Later attempts
  therefore only connect.
"""

import secrets
from collections.abc import Iterator
from contextlib import suppress

from service_precheck.catalogue.lookup import default_port
from service_precheck.core.causes import Cause
from service_precheck.core.errors import InvalidInput, NotReady, blocked
from service_precheck.core.verdict import Verdict, ready
from service_precheck.net import protobuf, unexpected
from service_precheck.net.attempt import Attempt
from service_precheck.net.failures import amending
from service_precheck.net.stream import Stream
from service_precheck.probing import connections
from service_precheck.targets.options import credentials, security
from service_precheck.targets.target import Form, Scheme, Target

_CONNECT = b"\x10"
# Its type, its length, and whether a session is present
_NEW_SESSION, _OLD_SESSION = b"\x20\x02\x00", b"\x20\x02\x01"
_DISCONNECT = b"\xe0\x00"
_VERSION = 4
_CLEAN_SESSION, _HAS_PASSWORD, _HAS_USER = 0x02, 0x40, 0x80
_KEEP_ALIVE_SECONDS = 60
_MAX_STRING_BYTES = 65_535
_TLS_HINT = "if this port requires TLS, use mqtts://"
_SHARED_SESSION = (
    "the gate logs in only once, because the broker gives it the session of another client; "
    "give the gate its own user"
)
# The cause, the meaning and the hint for each return code (section 3.2.2.3).
_REFUSALS = {
    1: (Cause.UNSUPPORTED, "does not accept MQTT 3.1.1", "allow this version on the broker"),
    2: (Cause.FORBIDDEN, "rejects the client ID", "allow IDs that start with precheck"),
    3: (Cause.NOT_READY, "reports that it is unavailable", "see the broker's log"),
    4: (Cause.AUTH_REFUSED, "refuses the login: bad user name or password", ""),
    5: (Cause.AUTH_REFUSED, "refuses the login: not authorized", ""),
}


class _Broker:
    """What earlier attempts have found out about a broker."""

    shares_session = False


def probe(target: Target, attempt: Attempt) -> Verdict:
    """Return ready if the broker accepts the target's login, or a client without one."""
    connections.try_tls_files(target, attempt)
    broker = attempt.state(_Broker)
    if broker.shares_session:
        with connections.connect(target, attempt) as connection:
            connection.check_stays_open()
        return ready(f"{connection.peer} accepts connections").replace(warning=_SHARED_SESSION)
    # Every broker must accept an ID of up to 23 letters and digits.
    client_id = f"precheck{secrets.token_hex(7)}"
    if not _has_login(target):
        peer, _ = _log_in(target, attempt, client_id, is_clean=True)
        return ready(f"{peer} accepts clients ({security.NO_LOGIN})")
    peer, broker.shares_session = _log_in(target, attempt, client_id, is_clean=False)
    if broker.shares_session:
        return ready(f"{peer} accepts the login").replace(warning=_SHARED_SESSION)
    # The broker has accepted the login, even if it limits the rate of further ones.
    with suppress(NotReady):
        _log_in(target, attempt, client_id, is_clean=True)
    return ready(f"{peer} accepts the login")


def _has_login(target: Target) -> bool:
    return bool(target.login_user) or target.has(security.CERT)


def _log_in(
    target: Target, attempt: Attempt, client_id: str, *, is_clean: bool
) -> tuple[str, bool]:
    """Log in and out. Return the peer, and whether a session was present. Raises NotReady."""
    password = credentials.password(target)
    request = _connect_packet(client_id, target.login_user, password, is_clean=is_clean)
    with connections.connect(target, attempt) as connection:
        connection.write(request)
        reply = _read_reply(connection)
        if code := reply[-1]:
            cause, meaning, hint = _REFUSALS[code]
            if cause == Cause.AUTH_REFUSED and not _has_login(target):
                seen = f"{connection.peer} requires authentication"
                raise blocked(Cause.AUTH_REQUIRED, seen, f"add {security.LOGIN}")
            raise blocked(cause, f"{connection.peer} {meaning}", hint)
        connection.write(_DISCONNECT)
    return connection.peer, reply.startswith(_OLD_SESSION)


def _connect_packet(client_id: str, user: str, password: str, *, is_clean: bool) -> bytes:
    """Return a request for a session without a will. A clean one replaces any earlier session."""
    flags = (_HAS_USER if user else 0) | (_HAS_PASSWORD if password else 0)
    flags |= _CLEAN_SESSION if is_clean else 0
    body = _string("MQTT") + bytes((_VERSION, flags)) + _KEEP_ALIVE_SECONDS.to_bytes(2)
    body += b"".join(_string(text) for text in (client_id, user, password) if text)
    return _CONNECT + protobuf.varint(len(body)) + body


def _string(text: str) -> bytes:
    encoded = text.encode()
    if len(encoded) > _MAX_STRING_BYTES:
        raise blocked(
            Cause.LOCAL, f"the credentials are longer than MQTT's {_MAX_STRING_BYTES} bytes"
        )
    return len(encoded).to_bytes(2) + encoded


def _read_reply(connection: Stream) -> bytes:
    """Return a valid CONNACK, whose last byte is the return code. Raises NotReady."""
    with amending(when=not connection.session, hint=_TLS_HINT):
        reply = connection.read_exactly(4, "a reply to the login")
    if not reply.startswith((_NEW_SESSION, _OLD_SESSION)) or reply[-1] not in (0, *_REFUSALS):
        raise unexpected.explain(connection, reply, "MQTT 3.1.1", _TLS_HINT)
    return reply


def _check(target: Target) -> Iterator[InvalidInput]:
    yield from security.check_credentials(target, user_alone=True)
    if target.path != "/" or target.query:
        yield InvalidInput(
            "an MQTT target takes no topic or parameters", "remove the path and the query"
        )


_PLAIN = Scheme(
    "mqtt",
    Form.URL,
    probe,
    proves="the broker accepts the login",
    not_proves="that the user may publish or subscribe",
    example="mqtt://mqtt.shop.svc#user=gate#password-file=/secrets/password",
    cost="one or two logins",
    logins=("password", "client certificate"),
    causes=(Cause.AUTH_REQUIRED, *dict.fromkeys(cause for cause, _, _ in _REFUSALS.values())),
    options=(*security.CREDENTIAL_OPTIONS, security.ON_AUTH_REFUSED),
    port=default_port("mqtt"),
    check=_check,
)
_TLS_EXAMPLE = "mqtts://mqtt.shop.svc#ca=/tls/ca.crt"
SCHEMES = (
    _PLAIN,
    _PLAIN.over_tls("mqtts", _TLS_EXAMPLE, security.TLS_OPTIONS, port=default_port("mqtts")),
)
