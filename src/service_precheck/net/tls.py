"""TLS for streams: bytes in, bytes out, without a socket.

This module uses the interpreter's own `_ssl`, because importing `ssl` takes 16 ms and 6 MiB more. OpenSSL
verifies the chain and the host name (RFC 5280, RFC 6125) and finds the system's root certificates,
including those in SSL_CERT_FILE and SSL_CERT_DIR. TLS 1.2 is the oldest version (RFC 5246, RFC 8446).
"""

from __future__ import annotations

import _ssl
import os
import sys
import time
from stat import S_IFDIR, S_IFIFO, S_IFMT, S_IFREG

from service_precheck.core.causes import Cause
from service_precheck.core.errors import NotReady, blocked
from service_precheck.core.frozen import Frozen
from service_precheck.core.secrets import printable
from service_precheck.core.text import epoch
from service_precheck.system.files import file_version
from service_precheck.system.threads import Lock

from .addresses import plain_host

_CERT_NONE, _CERT_REQUIRED = 0, 2
_TLS_1_2, _TLS_1_3 = 0x0303, 0x0304
_DAY = 86_400
# X509_V_FLAG_PARTIAL_CHAIN: trust an intermediate authority in `ca` as much as a root.
_PARTIAL_CHAIN = 0x80000
# X509_V_ERR_* from openssl/x509_vfy.h.
_NOT_YET, _EXPIRED, _PURPOSE, _HOST, _IP = 9, 10, 26, 62, 64
# The root certificates of macOS. Python from python.org has none until the user runs "Install Certificates.command".
_MAC_ROOTS = "/etc/ssl/cert.pem"
# A gate keeps at most this many contexts for later connections.
_MOST_SHARED = 4
# Types of records and of handshake messages (RFC 8446 section 4).
_ALERT, _HANDSHAKE = 0x15, 0x16
_NEW_SESSION_TICKET, _CERTIFICATE, _CERTIFICATE_REQUEST = 4, 11, 13
# The identifier of the extension subjectAltName in a certificate (RFC 5280 section 4.2.1.6).
_ALTERNATIVE_NAMES = b"\x06\x03\x55\x1d\x11"

# Alerts of a server that requires a client certificate and got none, or a bad one (RFC 8446 section 6.2).
_ABOUT_CERTIFICATES = (
    "access denied",
    "bad certificate",
    "certificate expired",
    "certificate required",
    "certificate revoked",
    "certificate unknown",
    "handshake failure",
    "unknown ca",
    "unsupported certificate",
)

# A text that several hints contain.
_PLAIN_TEXT = "connect without TLS, or use the server's TLS port"


class Settings(Frozen):
    """The TLS options of a target, which `security.TLS_OPTIONS` defines.

    The server must select one of the protocols in `alpn`, unless `alpn_optional` is set. With `common_name`, a
    certificate without a subject alternative name (SAN) may contain the server's name as its common name (CN).
    `key_option` is the name of the scheme's option for `key`, which hints show.
    """

    __slots__ = (
        "alpn",
        "alpn_optional",
        "ca",
        "cert",
        "common_name",
        "insecure",
        "key",
        "key_option",
        "min_days",
        "server_name",
    )
    ca: str
    server_name: str
    min_days: int | None
    alpn: tuple[str, ...]
    cert: str
    key: str
    insecure: bool
    alpn_optional: bool
    common_name: bool
    key_option: str

    def __init__(
        self,
        ca: str = "",
        server_name: str = "",
        min_days: int | None = None,
        alpn: tuple[str, ...] = (),
        cert: str = "",
        key: str = "",
        insecure: bool = False,
        alpn_optional: bool = False,
        common_name: bool = False,
        key_option: str = "key",
    ) -> None:
        self._set(
            ca=ca,
            server_name=server_name,
            min_days=min_days,
            alpn=alpn,
            cert=cert,
            key=key,
            insecure=insecure,
            alpn_optional=alpn_optional,
            common_name=common_name,
            key_option=key_option,
        )


class Session(Frozen):
    """The result of a handshake.

    `version` is a text like "TLSv1.3". `alpn` is the selected protocol, or empty if there is none. `name` is
    the name that the certificate was checked for. `days` is the number of days until the first certificate of
    the chain expires, or None if it is unknown. With `insecure`, `days` depends only on the server's own
    certificate. `chain` contains the certificates that the server sent, in DER, starting with its own.
    `certificate_requested` is True if the server asked for a client certificate.
    """

    __slots__ = ("alpn", "certificate_requested", "chain", "days", "name", "version")
    version: str
    alpn: str
    name: str
    days: int | None
    chain: tuple[bytes, ...]
    certificate_requested: bool

    def __init__(
        self,
        version: str,
        alpn: str,
        name: str,
        days: int | None,
        chain: tuple[bytes, ...] = (),
        certificate_requested: bool = False,
    ) -> None:
        self._set(version=version, alpn=alpn, name=name, days=days, chain=chain)
        self._set(certificate_requested=certificate_requested)


class TlsClient:
    """The client side of TLS. Pass received bytes to `feed`, and send what `take` returns.

    Raises NotReady: `tls-expired`, `tls-name`, `tls-untrusted`, `tls-client-cert`, `tls-plaintext`,
    `closed-early`, `unsupported`, `protocol` or `local`.

    `confirmed` is True once the server has accepted the handshake. In TLS 1.3, a server can still refuse the client
    certificate after the client has finished the handshake. If it sends a session ticket or data, it has accepted it.
    """

    __slots__ = (
        "__weakref__",
        "_begun",
        "_has_alternative_names",
        "_incoming",
        "_name",
        "_outgoing",
        "_peer",
        "_seen",
        "_settings",
        "_ssl_object",
        "confirmed",
    )

    def __init__(self, settings: Settings, host: str, peer: str, context: _ssl._SSLContext) -> None:
        self._settings = settings
        self._peer = peer
        self._begun = self.confirmed = False
        self._name = settings.server_name or plain_host(host)
        self._incoming = _ssl.MemoryBIO()
        self._outgoing = _ssl.MemoryBIO()
        # The types of the handshake messages that the server has sent.
        self._seen: set[int] = set()
        self._has_alternative_names = True
        # OpenSSL's object has only a weak reference to its owner, which `_note_message` receives.
        self._ssl_object = context._wrap_bio(  # type: ignore[attr-defined]  # noqa: SLF001
            self._incoming, self._outgoing, False, self._name, owner=self
        )

    @property
    def verified(self) -> bool:
        """True if the server's chain was verified. With `insecure`, the value has no meaning."""
        return bool(self._ssl_object.get_verified_chain())

    def feed(self, data: bytes) -> None:
        """Process bytes that the socket received, or b"" if the peer has closed the connection."""
        if not data:
            self._incoming.write_eof()
            return
        first, self._begun = not self._begun, True
        if first and data[0] not in (_ALERT, _HANDSHAKE):
            reply = f"it sent '{printable(data.decode('utf-8', 'replace').strip(), 60)}'"
            # An HTTP/2 server begins with a SETTINGS frame (RFC 9113 section 4.1).
            if data[0] == 0 and data[3:9] == b"\x04\0\0\0\0\0":
                reply = "it speaks HTTP/2 without TLS"
            seen = f"{self._peer} does not speak TLS: {reply}"
            raise blocked(Cause.TLS_PLAINTEXT, seen, _PLAIN_TEXT)
        self._incoming.write(data)

    def take(self) -> bytes:
        """Return the bytes to send to the socket now."""
        return self._outgoing.read()

    def shake_hands(self) -> bool:
        """Continue the handshake with the bytes received so far. Return True when it is complete."""
        try:
            self._ssl_object.do_handshake()
        except _ssl.SSLWantReadError:
            return False
        except OSError as error:
            raise blocked(*self._explain(error)) from error
        self.confirmed |= self._ssl_object.version() != "TLSv1.3"
        return True

    def session(self) -> Session:
        """Describe the session after the handshake. Raises NotReady if it does not meet the settings."""
        chosen = self._ssl_object.selected_alpn_protocol() or ""
        offered = self._settings.alpn
        if offered and chosen not in offered and not self._settings.alpn_optional:
            raise blocked(
                Cause.PROTOCOL,
                f"{self._peer} supports none of the offered protocols ({', '.join(offered)})",
            )
        left = self._time_left()
        days = None if left is None else int(left // _DAY)
        required = self._settings.min_days
        if required is not None and (left is None or left < required * _DAY):
            state = (
                "has an unknown expiry date"
                if left is None
                else "has expired"
                if left < 0
                else f"is valid for {days} more day{'' if days == 1 else 's'}"
            )
            raise blocked(
                Cause.TLS_EXPIRED,
                f"the certificate of {self._peer} {state}, but #min-days= requires {required}",
                "" if self._settings.insecure else "the certificates of its issuers count, too",
            )
        sent = self._ssl_object.get_unverified_chain() or ()
        chain = tuple(each.public_bytes(_ssl.ENCODING_DER) for each in sent)
        requested = _CERTIFICATE_REQUEST in self._seen
        return Session(self._ssl_object.version() or "", chosen, self._name, days, chain, requested)

    def read(self, most: int) -> bytes | None:
        """Return received data, None if there is none yet, or b"" at the end of the connection."""
        try:
            got: bytes = self._ssl_object.read(most)
        except _ssl.SSLWantReadError:
            return None
        except (_ssl.SSLZeroReturnError, _ssl.SSLEOFError):
            got = b""
        except OSError as error:
            raise blocked(*self._explain(error)) from error
        if not got and (refusal := self.silent_refusal()):
            raise refusal
        self.confirmed |= bool(got)
        return got

    def silent_refusal(self) -> NotReady | None:
        """Explain the end of the connection if the client certificate is the likely reason.

        Some servers, such as those of gRPC, send no alert when they refuse a client. But a server that
        only offers a login with a certificate may close for another reason. So the cause is `closed-early`.
        """
        if self.confirmed or _CERTIFICATE_REQUEST not in self._seen:
            return None
        if self._settings.cert:
            seen = f"{self._peer} closed the connection after it received the client certificate"
            hint = (
                "check that the certificate has not expired, and that the server trusts its issuer"
            )
        else:
            seen = f"{self._peer} asked for a client certificate, then closed the connection"
            hint = f"if it requires one, add #cert=PATH and #{self._settings.key_option}=PATH"
        return blocked(Cause.CLOSED_EARLY, seen, hint)

    def write(self, data: bytes) -> None:
        """Encrypt data for the peer. `take` returns the result."""
        try:
            self._ssl_object.write(data)
        except OSError as error:
            raise blocked(*self._explain(error)) from error

    def goodbye(self) -> bytes:
        """Return the bytes that close the session properly."""
        try:
            self._ssl_object.shutdown()
        except OSError:
            pass
        return self.take()

    def _note_message(self, *event: object) -> None:
        """Remember the handshake messages of the server.

        OpenSSL calls this for every message, and passes the direction, the version, the type of the record, the
        type of the message, and its bytes.
        """
        direction, version, record, message, data = event
        if direction != "read" or record != _HANDSHAKE or not isinstance(message, int):
            return
        self._seen.add(message)
        self.confirmed |= message == _NEW_SESSION_TICKET
        if message == _CERTIFICATE and isinstance(data, bytes):
            # The server's own certificate comes first, after its length. In TLS 1.3, the message contains one
            # more byte before that (RFC 8446 section 4.4.2).
            start = 11 if version == _TLS_1_3 else 10
            end = start + int.from_bytes(data[start - 3 : start], "big")
            self._has_alternative_names = _ALTERNATIVE_NAMES in data[start:end]

    def _time_left(self) -> float | None:
        """Return the seconds until the first certificate expires, or None if the date cannot be read."""
        try:
            if self._settings.insecure:
                chain = self._ssl_object.get_unverified_chain()[:1]
            else:
                chain = self._ssl_object.get_verified_chain()
            return min(_not_after(each.get_info()["notAfter"]) for each in chain) - time.time()
        except (OSError, LookupError, ValueError, TypeError):
            return None

    def _explain(self, error: OSError) -> tuple[str, str, str]:
        """Return the cause of an error from OpenSSL, a sentence about it, and a hint."""
        peer = self._peer
        code = getattr(error, "verify_code", None)
        if code is not None:
            return self._explain_certificate(code, getattr(error, "verify_message", ""))
        if isinstance(error, _ssl.SSLEOFError | _ssl.SSLZeroReturnError | _ssl.SSLSyscallError):
            return Cause.CLOSED_EARLY, f"{peer} closed the connection during the TLS handshake", ""
        reason = _reason(error)
        if _CERTIFICATE_REQUEST in self._seen and reason.endswith(_ABOUT_CERTIFICATES):
            alert = reason.partition("alert ")[2]
            if self._settings.cert:
                return Cause.TLS_CLIENT_CERT, f"{peer} refused the client certificate: {alert}", ""
            hint = f"add #cert=PATH and #{self._settings.key_option}=PATH"
            return Cause.TLS_CLIENT_CERT, f"{peer} requires a client certificate ({alert})", hint
        if reason.endswith(("protocol version", "unsupported protocol")):
            return "unsupported", f"{peer} does not support TLS 1.2 or later", ""
        if reason.endswith("unrecognized name"):
            hint = "set the name that the server expects with #server-name=NAME"
            return Cause.TLS_NAME, f"{peer} does not know the name {printable(self._name)}", hint
        if reason.endswith("no application protocol"):
            offered = ", ".join(self._settings.alpn)
            return "protocol", f"{peer} supports none of the offered protocols ({offered})", ""
        if reason in ("wrong version number", "packet length too long", "record layer failure"):
            return Cause.TLS_PLAINTEXT, f"{peer} does not speak TLS", _PLAIN_TEXT
        return "protocol", f"TLS with {peer} failed: {reason}", ""

    def _explain_certificate(self, code: int, message: str) -> tuple[str, str, str]:
        peer = self._peer
        if code == _EXPIRED:
            return Cause.TLS_EXPIRED, f"the certificate of {peer} has expired", ""
        if code == _NOT_YET:
            hint = "check the clocks of both machines"
            return Cause.TLS_EXPIRED, f"the certificate of {peer} is not valid yet", hint
        if code == _PURPOSE:
            hint = "issue a certificate with the extended key usage serverAuth"
            return Cause.TLS_UNTRUSTED, f"the certificate of {peer} is not meant for a server", hint
        if code in (_HOST, _IP):
            # OpenSSL never compares an address with the common name.
            if not self._has_alternative_names and (code == _IP or not self._settings.common_name):
                seen = f"the certificate of {peer} has no subject alternative names (SAN)"
                hint = f"issue a certificate with the SAN {printable(self._name)}; the common name does not count"
                return Cause.TLS_NAME, seen, hint
            hint = "use a name from the certificate as the host, or add #server-name=NAME"
            return (
                Cause.TLS_NAME,
                f"the certificate of {peer} is not for {printable(self._name)}",
                hint,
            )
        hint = "if you trust its issuer, add the issuer's certificate with #ca=PATH"
        return Cause.TLS_UNTRUSTED, f"the certificate of {peer} is not trusted: {message}", hint


class Contexts:
    """The certificates that one gate has read, as OpenSSL's contexts.

    A file with all public root certificates costs 1 MiB of memory and 40 ms of CPU time. So all connections
    with equal settings share a context, until one of its files changes.

    If the root certificates are in a folder, each connection gets a new context. OpenSSL reads only the
    certificates that it needs from a folder, but would never notice that they have changed.
    """

    __slots__ = ("_lock", "_shared")

    def __init__(self) -> None:
        self._lock = Lock()
        self._shared: dict[object, _Shared] = {}

    def get(self, settings: Settings) -> _ssl._SSLContext:
        """Return the context for `settings`. Raises NotReady (`local`) if a file is unusable."""
        roots = (settings.ca,) if settings.ca or settings.insecure else _system_roots()
        if not _has_type(roots[0], S_IFREG):
            return _read(settings)
        files = (*roots, settings.cert, settings.key)
        key = (*files, settings.alpn, settings.insecure, settings.common_name)
        with self._lock:
            shared = self._shared.pop(key, None) or _Shared()
            self._shared[key] = shared
            if len(self._shared) > _MOST_SHARED:
                del self._shared[next(iter(self._shared))]
        # Only one thread reads the files. The others wait for its result.
        with shared.lock:
            versions = tuple(map(file_version, files))
            if shared.context is None or shared.versions != versions:
                # Free the old context first.
                shared.context = None
                shared.context = _read(settings)
                shared.versions = versions
            return shared.context


class _Shared:
    """A context that several connections share, and the versions of the files that it contains."""

    __slots__ = ("context", "lock", "versions")

    def __init__(self) -> None:
        self.lock = Lock()
        self.context: _ssl._SSLContext | None = None
        self.versions: tuple[object, ...] = ()


def refuse_pipes(settings: Settings) -> None:
    """Raise NotReady (`local`) if a file is a pipe. OpenSSL would find it empty, or wait for a writer forever."""
    for path in (settings.ca, settings.cert, settings.key):
        if _has_type(path, S_IFIFO):
            hint = "the file is needed more than once, so use a regular file"
            raise blocked(Cause.LOCAL, f"{path} is a pipe, which can be read only once", hint)


def _system_roots() -> tuple[str, str]:
    """Return the paths of the file and of the folder with the system's root certificates.

    Either may be missing.
    """
    file_variable, file, folder_variable, folder = _ssl.get_default_verify_paths()
    variables = os.environ
    roots = variables.get(file_variable, file), variables.get(folder_variable, folder)
    if sys.platform == "darwin" and not any(map(file_version, roots)):
        return _MAC_ROOTS, ""
    return roots


def _read(settings: Settings) -> _ssl._SSLContext:
    context = _ssl._SSLContext(_ssl.PROTOCOL_TLS_CLIENT)  # noqa: SLF001
    context._msg_callback = TlsClient._note_message  # type: ignore[attr-defined]  # noqa: SLF001
    context.minimum_version = _TLS_1_2
    if _ssl._DEFAULT_CIPHERS.startswith("@SECLEVEL"):  # noqa: SLF001
        # This Python has its own list, which lacks ciphers that curl and most drivers accept. Use that of OpenSSL.
        context.set_ciphers("DEFAULT")
    # As in `ssl`: no compression, and no error if a peer closes the connection without a TLS goodbye.
    context.options |= _ssl.OP_NO_COMPRESSION | _ssl.OP_IGNORE_UNEXPECTED_EOF
    context.check_hostname = not settings.insecure
    if not settings.common_name:
        context._host_flags |= _ssl.HOSTFLAG_NEVER_CHECK_SUBJECT  # type: ignore[attr-defined]  # noqa: SLF001
    context.verify_mode = _CERT_NONE if settings.insecure else _CERT_REQUIRED
    given = settings.ca
    try:
        if given:
            context.verify_flags |= _PARTIAL_CHAIN
            folder = _has_type(given, S_IFDIR)
            context.load_verify_locations(None if folder else given, given if folder else None)
        elif not settings.insecure:
            context.set_default_verify_paths()
            if sys.platform == "darwin" and _system_roots()[0] == _MAC_ROOTS:
                given = _MAC_ROOTS
                context.load_verify_locations(given)
        if settings.cert:
            given = settings.cert
            # Without a callback, OpenSSL would ask for a passphrase at the terminal and wait.
            context.load_cert_chain(given, settings.key or None, str)
    except (OSError, ValueError) as error:
        paths = (given, settings.key) if given == settings.cert else (given,)
        raise _unusable(error, settings.key_option, *paths) from error
    if settings.alpn:
        encoded = (name.encode() for name in settings.alpn)
        wire = b"".join(bytes((len(name),)) + name for name in encoded)
        context._set_alpn_protocols(wire)  # type: ignore[attr-defined]  # noqa: SLF001
    return context


def _has_type(path: str, kind: int) -> bool:
    try:
        return S_IFMT(os.stat(path).st_mode) == kind
    except OSError:
        return False


def _unusable(error: Exception, key_option: str, *paths: str) -> NotReady:
    for path in filter(None, paths):
        try:
            os.close(os.open(path, os.O_RDONLY | os.O_CLOEXEC | os.O_NONBLOCK))
        except OSError as why:
            return blocked(Cause.LOCAL, f"{path} cannot be read: {os.strerror(why.errno or 0)}")
    reason = _reason(error)
    hint = ""
    if reason == "pem lib":
        hint = f"add the key's file with #{key_option}=PATH; the key must not have a passphrase"
    return blocked(
        Cause.LOCAL, f"{' with '.join(filter(None, paths))} cannot be used: {reason}", hint
    )


def _reason(error: Exception) -> str:
    """Convert a reason like "SSLV3_ALERT_BAD_CERTIFICATE" or "[SSL] PEM lib (_ssl.c:1)" to plain words."""
    reason = getattr(error, "reason", None) or str(error).rpartition("] ")[2].partition(" (")[0]
    return reason.replace("_", " ").lower()


def _not_after(text: str) -> float:
    """Convert OpenSSL's "Nov 23 04:15:00 2026 GMT" to seconds since the epoch."""
    month, day, clock, year, _ = text.split()
    return epoch(year, month, day, clock)
