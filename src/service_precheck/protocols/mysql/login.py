"""Log in to MySQL and MariaDB with the login method that the server requires.

See Protocol::HandshakeResponse41, AuthSwitchRequest and AuthMoreData in MySQL's protocol
documentation. The supported methods are `mysql_native_password`, `caching_sha2_password`,
`sha256_password` and `mysql_clear_password`.

Some methods need the password itself, not a proof of it. The probe sends the password in clear text
only over TLS or a Unix socket. On any other connection, the server sends an RSA key with which the
client encrypts the password. An impostor could send a key, too, but it could just as well offer TLS
with any certificate. So the probe uses the key, unless the target forbids that.

The server may require a reply that the probe cannot or must not send. In this case, the probe
abandons the login: it sends an empty proof, which the server refuses. If the probe closed the
connection instead, the server would also count an error for the client's address
(`max_connect_errors`). The next step depends on the reason:

- If only a limit of the gate prevents the login, the probe never tries it again. See `abandoned`.
- If the target forbids the server's key, the application cannot log in either. This counts as a
  refused login, and the gate tries again after 30 s. The server asks for the key if the password is
  wrong, if its cache lacks the account, and at random if the user does not exist. Each of these may
  change.
"""

from hashlib import sha1, sha256

from service_precheck.core.causes import Cause
from service_precheck.core.errors import NotReady, blocked, cannot_log_in
from service_precheck.core.secrets import printable
from service_precheck.system import extras

from .client import EOF, MORE_DATA, OK, Capability, Client, ServerError, login_header, until_nul

NATIVE = "mysql_native_password"
CACHING = "caching_sha2_password"
SHA256 = "sha256_password"
CLEAR = "mysql_clear_password"
LOGINS = (NATIVE, CACHING, SHA256, CLEAR)
# The name of the user for logins that the server should refuse.
UNKNOWN_USER = "service-precheck"
# The program's name in `performance_schema.session_connect_attrs`.
_ATTRIBUTES = b"\x1e\x0cprogram_name\x10service-precheck"
# The server's replies to the proof of caching_sha2_password. _FAST accepts the proof. _FULL
# requests the password itself.
_FAST, _FULL = b"\x03", b"\x04"
_KEY_REQUEST = {CACHING: b"\x02", SHA256: b"\x01"}
# The probe sends these proofs if it cannot log in with a method. The server refuses them like a
# wrong password. Each proof has a length that the method accepts, because the server would count an
# empty packet as a connection that ended early.
_EMPTY_PROOFS = {"client_ed25519": bytes(64), CLEAR: b"\0", CACHING: b"\0", SHA256: b"\0"}
# The errors with which a server refuses an empty proof. Others, such as that for a locked account,
# would stop the application, too.
_ACCESS_DENIED = (1045, 1698)
# A login takes at most five messages.
_MAX_MESSAGES = 8
# The delay after a login that needs a forbidden key, in seconds. The password may be right, so the
# first delays must not be as short as those after other refusals.
FORBIDDEN_KEY_DELAY_SECONDS = 30.0

_HINTS = {
    "client_ed25519": f"let the account log in with {NATIVE} as well: ALTER USER ... IDENTIFIED "
    "VIA ed25519 USING PASSWORD('...') OR mysql_native_password USING PASSWORD('...')",
    "mysql_old_password": "set the account's password again: its hash predates MySQL 4.1",
}


class AbandonedLogin(NotReady):
    """Raised if a limit of the gate has made the probe send an empty proof."""


def capabilities(offered: int) -> int:
    """Return the capability flags to send to a server that offers the flags in `offered`."""
    required = Capability.LONG_PASSWORD | Capability.PROTOCOL_41 | Capability.SECURE_CONNECTION
    return required | offered & (Capability.PLUGIN_AUTH | Capability.CONNECT_ATTRS)


def log_in_as_unknown_user(server: Client, user: str = UNKNOWN_USER) -> ServerError | None:
    """Send a login that the server should refuse, and return the refusal.

    Return None if the server accepts the login, or requires a login method that is not supported.
    """
    try:
        Login(server, user, "").run()
    except ServerError as refusal:
        return refusal
    except NotReady as error:
        if error.verdict.cause != Cause.UNSUPPORTED:
            raise
    return None


class Login:
    """A login to a MySQL or MariaDB server.

    `private` means that nobody else can read the connection, because it uses TLS or a Unix socket.
    `trusted` means that the server has also proven its identity, by a trusted certificate or a Unix
    socket. With `forbids_key`, the client must not encrypt the password with the server's RSA key.
    """

    def __init__(
        self,
        server: Client,
        user: str,
        password: str,
        *,
        private: bool = False,
        trusted: bool = False,
        forbids_key: bool = False,
    ) -> None:
        self._server = server
        self._user = user
        self._password = password.encode("utf-8", "replace")
        self._private = private
        self._trusted = trusted
        self._forbids_key = forbids_key
        self._nonce = server.greeting.nonce
        has_plugins = server.greeting.capabilities & Capability.PLUGIN_AUTH
        self._plugin = CACHING if has_plugins and server.greeting.plugin != NATIVE else NATIVE
        # The reason why the client sent an empty proof, if it did. The server may still offer
        # another method.
        self._obstacle: NotReady | None = None

    def run(self) -> None:
        """Log in. Raises ServerError if the server refuses the login, and NotReady."""
        offered = self._server.greeting.capabilities
        proof = self._proof()
        response = login_header(capabilities(offered))
        response += self._user.encode("utf-8", "replace") + b"\0" + bytes((len(proof),)) + proof
        if offered & Capability.PLUGIN_AUTH:
            response += self._plugin.encode() + b"\0"
        if offered & Capability.CONNECT_ATTRS:
            response += _ATTRIBUTES
        self._server.send(response)
        for _ in range(_MAX_MESSAGES):
            try:
                message = self._server.receive(65_536)
            except ServerError as refusal:
                if self._obstacle is not None and refusal.code in _ACCESS_DENIED:
                    raise self._obstacle from refusal
                raise
            except NotReady as error:
                # The server counts an abandoned login even if its refusal does not arrive.
                raise self._obstacle or error from None
            if message[0] == OK:
                self._server.logged_in()
                if self._obstacle is not None:
                    # The server accepts an empty proof, so nothing is known about the real login.
                    raise self._obstacle
                return
            more = message[0] == MORE_DATA
            reply = self._continue(message[1:]) if more else self._switch_method(message)
            if reply is not None:
                self._server.send(reply)
        seen = f"{self._server.peer} did not finish the login within {_MAX_MESSAGES} messages"
        raise blocked(Cause.PROTOCOL, seen)

    def _switch_method(self, message: bytes) -> bytes:
        """Return the reply to a request for another login method."""
        if self._obstacle is not None and message[0] != EOF:
            # This is another prompt of the unsupported method, as in PAM's dialog.
            return b""
        plugin, nonce = until_nul(message[1:])
        # If the request does not name a method, it means the oldest one.
        self._plugin, self._nonce = plugin or "mysql_old_password", nonce[:20]
        self._obstacle = None
        if self._plugin in (NATIVE, CACHING):
            return self._proof()
        if not self._password and self._plugin in (SHA256, CLEAR):
            return b"\0"
        if self._plugin == SHA256:
            return self._password_or_key_request()
        if self._plugin != CLEAR:
            hint = _HINTS.get(self._plugin, f"use an account with one of {', '.join(LOGINS)}")
            what = f"requires the login method {self._name}, which is not supported"
            if self._server.greeting.mariadb:
                # It borrows the method of another account, and then refuses in the same words.
                what += " (MariaDB may also request it for a user that does not exist)"
            return self._give_up(what, hint)
        if not self._trusted:
            hint = (
                "use #tls=require: then only a server with a trusted certificate gets the password"
            )
            return self._give_up(f"requires the password in clear text ({self._name})", hint)
        return self._password + b"\0"

    def _continue(self, data: bytes) -> bytes | None:
        """Return the reply to further data for the current method, or None if it needs no reply."""
        if self._plugin == CACHING and data == _FAST:
            return None
        if self._plugin == CACHING and data == _FULL:
            return self._password_or_key_request()
        uses_key = self._password and not self._private and not self._forbids_key
        if self._plugin in _KEY_REQUEST and uses_key:
            if missing := extras.missing("that", (extras.CRYPTO,)):
                what = f"requires the password to be encrypted with RSA, and {missing.problem}"
                return self._give_up(what, missing.remedy)
            from . import rsa  # noqa: PLC0415 it loads cryptography

            masked = _xor(self._password + b"\0", self._nonce * (len(self._password) // 20 + 1))
            try:
                return rsa.encrypt(masked, data)
            except ValueError as error:
                what = f"sent an unusable key to encrypt the password with: {error}"
                return self._give_up(what, "use TLS, with which the login needs no key")
        seen = f"{self._server.peer} sent unexpected data for the login method {self._name}"
        raise self._obstacle or blocked(Cause.PROTOCOL, seen)

    def _password_or_key_request(self) -> bytes:
        """Return the password itself, or a request for the key with which to encrypt it."""
        if self._private:
            return self._password + b"\0"
        if self._password and self._forbids_key:
            what = f"requires the password to be encrypted with its key ({self._name})"
            seen = f"{self._server.peer} {what}, which the target forbids"
            hint = "check the user and the password; use TLS, or allow the retrieval of the key"
            self._obstacle = blocked(Cause.AUTH_REFUSED, seen, hint, FORBIDDEN_KEY_DELAY_SECONDS)
            return _EMPTY_PROOFS[self._plugin]
        return _KEY_REQUEST[self._plugin]

    def _proof(self) -> bytes:
        """Return a proof that the client knows the password, which does not reveal it."""
        if not self._password:
            return b""
        if self._plugin == CACHING:
            hashed = sha256(self._password).digest()
            return _xor(hashed, sha256(sha256(hashed).digest() + self._nonce).digest())
        hashed = sha1(self._password).digest()  # noqa: S324 the method requires SHA-1
        return _xor(hashed, sha1(self._nonce + sha1(hashed).digest()).digest())  # noqa: S324

    @property
    def _name(self) -> str:
        """The login method, as messages show it."""
        return printable(self._plugin, 80)

    def _give_up(self, what: str, hint: str) -> bytes:
        """Store the limit of the gate that prevents this login, and return an empty proof."""
        error = cannot_log_in(f"{self._server.peer} {what}", hint)
        self._obstacle = AbandonedLogin(error.verdict)
        return _EMPTY_PROOFS.get(self._plugin, b"")


def _xor(left: bytes, right: bytes) -> bytes:
    return bytes(a ^ b for a, b in zip(left, right, strict=False))
