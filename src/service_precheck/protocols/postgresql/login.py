"""Log in to PostgreSQL with the login method that the server chooses.

See "Start-up" and "SASL Authentication" under "Frontend/Backend Protocol" in PostgreSQL's
documentation. The supported methods are `scram-sha-256` (also with channel binding), `md5` and
`password`. Servers also use the messages of `password` for `ldap`, `pam` and `radius`. For `trust`,
`cert`, `peer` and `ident`, the probe sends nothing.
"""

import hashlib
from enum import IntEnum

from service_precheck.core.causes import Cause
from service_precheck.core.errors import NotReady, blocked, cannot_log_in
from service_precheck.core.secrets import printable
from service_precheck.core.verdict import Verdict
from service_precheck.net import saslprep, scram
from service_precheck.targets.options import credentials
from service_precheck.targets.options.security import USER_ALONE
from service_precheck.targets.requirements import Must
from service_precheck.targets.target import Target

from .client import Client, ServerError
from .options import CHANNEL_BINDING, REQUIRE_AUTH


class Authentication(IntEnum):
    """The authentication messages. See "Message Formats" in PostgreSQL's documentation."""

    OK = 0
    PASSWORD = 3
    MD5 = 5
    SASL = 10
    SASL_CONTINUE = 11
    SASL_FINAL = 12


METHODS = {
    Authentication.OK: "no password",
    2: "Kerberos V5",
    Authentication.PASSWORD: "password",
    Authentication.MD5: "md5",
    6: "SCM credentials",
    7: "GSSAPI",
    9: "SSPI",
    Authentication.SASL: "SASL",
}
# The names of the methods in `#require-auth=`.
_OPTION_VALUES: dict[int, str] = {
    Authentication.OK: "none",
    Authentication.PASSWORD: "password",
    Authentication.MD5: "md5",
    Authentication.SASL: "scram-sha-256",
}
_SCRAM = "SCRAM-SHA-256"
_SCRAM_PLUS = "SCRAM-SHA-256-PLUS"


class Unverified(Exception):
    """Raised if a server asks for clear text over TLS, but has not proved that it may get it."""


def receive_request(server: Client) -> tuple[int, bytes]:
    """Return the number and the data of the next authentication message."""
    kind, body = server.receive()
    while kind == b"v":
        # NegotiateProtocolVersion: the server does not know the newest minor version.
        kind, body = server.receive()
    if kind != b"R" or len(body) < 4:
        raise server.invalid(f"a message of type {kind!r} during the login")
    return int.from_bytes(body[:4], "big"), body[4:]


def log_in(server: Client, target: Target, *, private: bool) -> None:
    """Log in, and wait until the server is ready for a query.

    If `private` is true, the probe may send the password in clear text. Raises ServerError if the
    server refuses the login, Unverified, and NotReady for other problems.
    """
    method, data = receive_request(server)
    _check_method(server, target, method, data)
    try:
        if method != Authentication.OK:
            _send_password(server, target, method, data, private)
        for _ in server.rows():
            raise server.invalid("a row before any query")
    except ServerError as error:
        error.after_clear_text = method == Authentication.PASSWORD
        raise


def _check_method(server: Client, target: Target, method: int, data: bytes) -> None:
    """Raise NotReady unless both the gate and the target allow the server's login method."""
    name = _method_name(method, data)
    allowed = target[REQUIRE_AUTH]
    offers_binding = method == Authentication.SASL and _SCRAM_PLUS.encode() in data.split(b"\0")
    if target[CHANNEL_BINDING] and not offers_binding:
        raise _unmet_demand(server, name, "channel binding")
    if allowed and name not in allowed:
        raise _unmet_demand(server, name, " or ".join(allowed))
    if method == Authentication.PASSWORD and Must.ACCEPT_HASH in target.must:
        seen = f"{server.peer} may pass the password to a directory that locks accounts"
        raise cannot_log_in(seen, "write auto#login")
    if name not in _OPTION_VALUES.values():
        raise cannot_log_in(
            f"{server.peer} requires the login method {name}, which is not supported",
            "change this user's rule in pg_hba.conf to scram-sha-256 or cert",
        )


def _method_name(method: int, data: bytes) -> str:
    """Return a login method's name. For a supported one, it is the value of `#require-auth=`."""
    ours = {_SCRAM.encode(), _SCRAM_PLUS.encode()}
    if method == Authentication.SASL and ours.isdisjoint(data.split(b"\0")):
        offered = data.rstrip(b"\0").replace(b"\0", b", ").decode("utf-8", "replace")
        return f"SASL ({printable(offered, 200)})"
    return _OPTION_VALUES.get(method) or METHODS.get(method, f"method {method}")


def _unmet_demand(server: Client, name: str, demand: str) -> NotReady:
    seen = f"{server.peer} chose the login method '{name}', but the target requires {demand}"
    hint = "the gate sent no password; check that this is the right server, and its pg_hba.conf"
    return blocked(Cause.UNSUPPORTED, seen, hint)


def _send_password(server: Client, target: Target, method: int, data: bytes, private: bool) -> None:
    user, name = target.login_user, METHODS[method]
    mechanism = _SCRAM_PLUS if target[CHANNEL_BINDING] else _SCRAM
    if method == Authentication.SASL and mechanism.encode() not in data.split(b"\0"):
        seen = f"{server.peer} requires the login method {_SCRAM_PLUS}"
        raise cannot_log_in(seen, "add #channel-binding")
    password = credentials.password(target)
    if not password:
        name = _SCRAM if method == Authentication.SASL else name
        seen = f"{server.peer} requires a password for {printable(user)} ({name})"
        hint = f"{USER_ALONE.correction}; without the user, the gate checks only the server"
        refusal = Verdict(Cause.AUTH_REFUSED, seen, hint, locks_no_account=True)
        raise NotReady(refusal.replace(login_required=True))
    if method == Authentication.PASSWORD and not private:
        if server.tls:
            raise Unverified
        hint = "enable TLS on the server, or allow clear text with #tls=off"
        seen = f"{server.peer} requires the password in clear text, without TLS"
        raise cannot_log_in(seen, hint)
    if method == Authentication.SASL:
        _run_scram(server, mechanism, password)
        return
    if method == Authentication.MD5:
        password = _md5(server, password, user, data[:4])
    server.send(b"p", password.encode() + b"\0")
    _expect(server, Authentication.OK)


def _run_scram(server: Client, mechanism: str, password: str) -> None:
    """Log in with SCRAM (RFC 7677). The server takes the user from the StartupMessage."""
    password = saslprep.prepared(password)
    binding = b""
    if mechanism == _SCRAM_PLUS:
        binding = scram.server_end_point(server.certificate, server.peer)
    # Accept a single iteration, because a server may set `scram_iterations` to 1.
    login = scram.Scram(_SCRAM, "", password, server.peer, min_iterations=1, binding=binding)
    first = login.first()
    server.send(b"p", mechanism.encode() + b"\0" + len(first).to_bytes(4, "big") + first)
    server.send(b"p", login.final(_expect(server, Authentication.SASL_CONTINUE)))
    login.verify(_expect(server, Authentication.SASL_FINAL))
    _expect(server, Authentication.OK)


def _md5(server: Client, password: str, user: str, salt: bytes) -> str:
    """Return the proof for the method `md5`. Raises NotReady if FIPS mode forbids MD5."""
    try:
        stored = hashlib.md5(f"{password}{user}".encode()).hexdigest()  # noqa: S324
        return "md5" + hashlib.md5(stored.encode() + salt).hexdigest()  # noqa: S324
    except ValueError as error:
        seen = f"{server.peer} requires the login method md5, but this Python does not allow MD5"
        hint = "set password_encryption to scram-sha-256, then set this user's password again"
        raise cannot_log_in(seen, hint) from error


def _expect(server: Client, number: int) -> bytes:
    """Return the data of the next authentication message, which must have this number."""
    received, data = receive_request(server)
    if received != number:
        raise server.invalid(f"authentication message {received} instead of {number}")
    return data
