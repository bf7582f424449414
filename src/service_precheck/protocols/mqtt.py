"""MQTT: does the broker accept a login?

MQTT 3.1.1, sections 3.1 (CONNECT), 3.2 (CONNACK) and 3.14 (DISCONNECT). A broker disconnects the
client that has the same ID as a new one, so each attempt has a random ID.
"""

import secrets
from collections.abc import Iterator

from service_precheck.catalogue.lookup import default_port
from service_precheck.core.causes import Cause
from service_precheck.core.errors import InvalidInput, blocked
from service_precheck.core.verdict import Verdict, ready
from service_precheck.net import protobuf, unexpected
from service_precheck.net.attempt import Attempt
from service_precheck.net.failures import amending
from service_precheck.net.stream import Stream
from service_precheck.probing import connections
from service_precheck.targets.options import credentials, security
from service_precheck.targets.target import Form, Scheme, Target

_CONNECT = b"\x10"
_CONNACK = b"\x20\x02\x00"  # its type, its length, and "no session present"
_DISCONNECT = b"\xe0\x00"
_VERSION = 4
_CLEAN_SESSION, _HAS_PASSWORD, _HAS_USER = 0x02, 0x40, 0x80
_KEEP_ALIVE_SECONDS = 60
_MAX_STRING_BYTES = 65_535
_TLS_HINT = "if this port requires TLS, use mqtts://"
# The cause, the meaning and the hint for each return code (section 3.2.2.3).
_REFUSALS = {
    1: (Cause.UNSUPPORTED, "does not accept MQTT 3.1.1", "allow this version on the broker"),
    2: (Cause.FORBIDDEN, "rejects the client ID", "allow IDs that start with precheck"),
    3: (Cause.NOT_READY, "reports that it is unavailable", "see the broker's log"),
    4: (Cause.AUTH_REFUSED, "refuses the login: bad user name or password", ""),
    5: (Cause.AUTH_REFUSED, "refuses the login: not authorized", ""),
}


def probe(target: Target, attempt: Attempt) -> Verdict:
    """Return ready if the broker accepts the target's login, or a client without one."""
    connections.try_tls_files(target, attempt)
    user = target.login_user
    request = _connect_packet(user, credentials.password(target))
    has_login = bool(user) or target.has(security.CERT)
    with connections.connect(target, attempt) as connection:
        connection.write(request)
        if code := _read_return_code(connection):
            cause, meaning, hint = _REFUSALS[code]
            if cause == Cause.AUTH_REFUSED and not has_login:
                seen = f"{connection.peer} requires authentication"
                raise blocked(Cause.AUTH_REQUIRED, seen, f"add {security.LOGIN}")
            raise blocked(cause, f"{connection.peer} {meaning}", hint)
        connection.write(_DISCONNECT)
    accepted = "the login" if has_login else f"clients ({security.NO_LOGIN})"
    return ready(f"{connection.peer} accepts {accepted}")


def _connect_packet(user: str, password: str) -> bytes:
    """Return a request for a session that has no will, and ends with the connection."""
    flags = _CLEAN_SESSION | (_HAS_USER if user else 0) | (_HAS_PASSWORD if password else 0)
    # Every broker must accept an ID of up to 23 letters and digits.
    client_id = f"precheck{secrets.token_hex(7)}"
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


def _read_return_code(connection: Stream) -> int:
    with amending(when=not connection.session, hint=_TLS_HINT):
        reply = connection.read_exactly(4, "a reply to the login")
    if not reply.startswith(_CONNACK) or reply[-1] not in (0, *_REFUSALS):
        raise unexpected.explain(connection, reply, "MQTT 3.1.1", _TLS_HINT)
    return reply[-1]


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
    cost="one login",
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
