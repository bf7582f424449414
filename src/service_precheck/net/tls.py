"""TLS for streams: bytes in, bytes out, without a socket.

OpenSSL verifies the chain and the host name (RFC 5280, RFC 6125). TLS 1.2 is the oldest version.
"""

import os
import re
import ssl
import stat
import sysconfig
import threading
import time
from contextlib import suppress
from typing import cast

from service_precheck.core.causes import Cause
from service_precheck.core.errors import NotReady, blocked
from service_precheck.core.secrets import printable
from service_precheck.system.files import NONBLOCKING, file_version

from .addresses import plain_host
from .roots import default_roots, is_system_store, system_roots
from .ssl_internals import ObservedObject, observe
from .tls_settings import Session, TlsSettings

# A gate keeps at most this many contexts for later connections.
MAX_CACHED_CONTEXTS = 4

# A message shows at most this many names of a certificate.
MAX_SHOWN_NAMES = 5

_DAY_SECONDS = 86_400
# X509_V_ERR_* from openssl/x509_vfy.h.
_NOT_YET_VALID = 9
_EXPIRED = 10
_INVALID_PURPOSE = 26
_HOST_MISMATCH = 62
_ADDRESS_MISMATCH = 64
# Types of records (RFC 8446 section 5.1).
_ALERT, _HANDSHAKE = 21, 22
# Python's own list lacks ciphers that curl and most drivers accept. Distributions build Python
# without this list, so that the system's policy applies.
_HAS_PYTHON_CIPHERS = sysconfig.get_config_var("PY_SSL_DEFAULT_CIPHERS") == 1

# Alerts about a missing or bad client certificate (RFC 8446 section 6.2).
_CLIENT_CERTIFICATE_ALERT = re.compile(
    "alert (access denied|handshake failure|unknown ca|(bad|unsupported) certificate"
    "|certificate (expired|required|revoked|unknown))$"
)

_PLAINTEXT_HINT = "connect without TLS, or use the server's TLS port"
# These servers send a greeting before they start TLS.
_GREETINGS = {
    (b"220", b"421", b"554"): "if this is a mail server, write tls://HOST:PORT#starttls=smtp",
    (b"INFO {",): "this is a NATS server; write nats://HOST:PORT#tls",
}


class TlsClient:
    """The client side of TLS. Pass received bytes to `feed`, and send what `take` returns.

    Raises NotReady: `tls-expired`, `tls-name`, `tls-untrusted`, `tls-client-cert`, `tls-plaintext`,
    `closed-early`, `unsupported`, `protocol` or `local`.
    """

    def __init__(
        self, settings: TlsSettings, host: str, peer: str, context: ssl.SSLContext
    ) -> None:
        self._settings = settings
        self._peer = peer
        self._name = settings.server_name or plain_host(host)
        self._begun = False
        self._confirmed = False
        self._incoming = ssl.MemoryBIO()
        self._outgoing = ssl.MemoryBIO()
        try:
            # As bytes, the name goes to the server unchanged, without IDNA.
            wrapped = context.wrap_bio(
                self._incoming, self._outgoing, server_hostname=self._name.encode()
            )
        except (ValueError, ssl.SSLError) as error:
            seen = f"{printable(self._name)} is not a valid server name for TLS"
            raise blocked(Cause.LOCAL, seen) from error
        self._ssl_object = cast("ObservedObject", wrapped)

    @property
    def confirmed(self) -> bool:
        """True once the server has accepted the handshake.

        In TLS 1.3, a server can still refuse the client certificate after the client has finished
        the handshake. If it sends a session ticket or data, it has accepted the certificate.
        """
        return self._confirmed or self._ssl_object.ticket_received

    @property
    def verified(self) -> bool:
        """True if the server's chain was verified. With `insecure`, the value has no meaning."""
        return bool(self._ssl_object.verified_chain())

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
            hints = (hint for starts, hint in _GREETINGS.items() if data.startswith(starts))
            raise blocked(Cause.TLS_PLAINTEXT, seen, next(hints, _PLAINTEXT_HINT))
        self._incoming.write(data)

    def take(self) -> bytes:
        """Return the bytes to send to the socket now."""
        return self._outgoing.read()

    def shake_hands(self) -> bool:
        """Continue the handshake with the bytes received so far. Return True if it is complete."""
        try:
            self._ssl_object.do_handshake()
        except ssl.SSLWantReadError:
            return False
        except OSError as error:
            raise self._explain(error) from error
        if self._ssl_object.version() != "TLSv1.3":
            self._confirmed = True
        return True

    def session(self) -> Session:
        """Describe the session after the handshake. Raises NotReady if it fails the settings."""
        chosen = self._ssl_object.selected_alpn_protocol() or ""
        offered = self._settings.alpn
        if offered and chosen not in offered and not self._settings.alpn_optional:
            raise self._no_common_protocol()
        days = self._days_left()
        self._check_min_days(days)
        sent = (certificate.public_bytes() for certificate in self._ssl_object.sent_chain())
        alternative, common = self._certificate_names()
        return Session(
            version=self._ssl_object.version() or "",
            alpn=chosen,
            name=self._name if self._ssl_object.context.check_hostname else "",
            days=days,
            chain=tuple(map(ssl.PEM_cert_to_DER_cert, sent)),
            certificate_requested=self._ssl_object.certificate_requested,
            alternative_names=tuple(alternative),
            common_names=tuple(common),
        )

    def read(self, max_bytes: int) -> bytes | None:
        """Return received data, None if there is none yet, or b"" at the end of the connection."""
        try:
            data = self._ssl_object.read(max_bytes)
        except ssl.SSLWantReadError:
            return None
        except ssl.SSLZeroReturnError, ssl.SSLEOFError:
            data = b""
        except OSError as error:
            raise self._explain(error) from error
        if not data and (refusal := self.silent_refusal()):
            raise refusal
        if data:
            self._confirmed = True
        return data

    def silent_refusal(self) -> NotReady | None:
        """Explain the end of the connection if the client certificate is the likely reason.

        Some servers, such as those of gRPC, send no alert when they refuse a client. But a server
        that only offers a login with a certificate may close for another reason. So the cause is
        `closed-early`.
        """
        if self.confirmed or not self._ssl_object.certificate_requested:
            return None
        if self._settings.cert:
            seen = f"{self._peer} closed the connection after it received the client certificate"
            hint = "check the certificate's expiry date, and that the server trusts its issuer"
        else:
            seen = f"{self._peer} asked for a client certificate, then closed the connection"
            hint = f"if it requires one, add #cert=PATH and #{self._settings.key_option}=PATH"
        return blocked(Cause.CLOSED_EARLY, seen, hint)

    def write(self, data: bytes) -> None:
        """Encrypt data for the peer. `take` returns the result."""
        try:
            self._ssl_object.write(data)
        except OSError as error:
            raise self._explain(error) from error

    def goodbye(self) -> bytes:
        """Return the bytes that close the session properly."""
        with suppress(OSError):
            self._ssl_object.unwrap()
        return self.take()

    def _days_left(self) -> int | None:
        """Return the whole days until the first certificate expires, or None if that is unknown."""
        tls = self._ssl_object
        chain = tls.sent_chain()[:1] if self._settings.insecure else tls.verified_chain()
        try:
            dates = [certificate.get_info()["notAfter"] for certificate in chain]
            expiry = min(map(ssl.cert_time_to_seconds, dates))
        except OSError, KeyError, ValueError:
            return None
        return int((expiry - time.time()) // _DAY_SECONDS)

    def _check_min_days(self, days: int | None) -> None:
        required = self._settings.min_days
        if required is None or (days is not None and days >= required):
            return
        if days is None:
            state = "has an unknown expiry date"
        elif days < 0:
            state = "has expired"
        else:
            state = f"is valid for {days} more day{'' if days == 1 else 's'}"
        raise blocked(
            Cause.TLS_EXPIRED,
            f"the certificate of {self._peer} {state}, but #min-days= requires {required}",
            ""
            if self._settings.insecure
            else "#min-days= also applies to the certificates of its issuers",
        )

    def _name_problem(self, *, is_address: bool) -> tuple[str, str]:
        """Return a phrase about a certificate for other names, and a hint."""
        name = printable(self._name)
        alternative, common = self._certificate_names()
        names = alternative or common
        shown = ", ".join(printable(other, 80) for other in names[:MAX_SHOWN_NAMES])
        if len(names) > MAX_SHOWN_NAMES:
            shown += f" and {len(names) - MAX_SHOWN_NAMES} more"
        problem = f"is not for {name}, but for {shown}" if names else f"is not for {name}"
        hint = "use a name from the certificate as the host, or add #server-name=NAME"
        # OpenSSL never compares an address with the common name.
        if common and not alternative and (is_address or not self._settings.common_name):
            problem = f"has no subject alternative names (SAN), only the common name {shown}"
            hint = f"issue a certificate with the SAN {name}"
        if self._settings.ca and not self._settings.verify_ca:
            hint += "; if the application does not check the name, add #verify-ca"
        return problem, hint

    def _certificate_names(self) -> tuple[list[str], list[str]]:
        """Return the subject alternative names and the common names of the server's certificate."""
        try:
            fields = self._ssl_object.sent_chain()[0].get_info()
        except OSError, IndexError, ValueError:
            return [], []
        alternative = [str(value) for _, value in fields.get("subjectAltName", ())]
        subject = [attribute for group in fields.get("subject", ()) for attribute in group]
        return alternative, [value for key, value in subject if key == "commonName"]

    def _no_common_protocol(self) -> NotReady:
        offered = ", ".join(self._settings.alpn)
        seen = f"{self._peer} supports none of the offered protocols ({offered})"
        return blocked(Cause.PROTOCOL, seen)

    def _explain(self, error: OSError) -> NotReady:
        """Return the exception for an error from OpenSSL."""
        peer, reason = self._peer, _reason(error)
        if isinstance(error, ssl.SSLCertVerificationError):
            cause, problem, hint = self._certificate_problem(error)
            return blocked(cause, f"the certificate of {peer} {problem}", hint)
        if isinstance(error, ssl.SSLEOFError | ssl.SSLZeroReturnError | ssl.SSLSyscallError):
            seen = f"{peer} closed the connection during the TLS handshake"
            return blocked(Cause.CLOSED_EARLY, seen)
        alert = _CLIENT_CERTIFICATE_ALERT.search(reason)
        if alert and self._ssl_object.certificate_requested:
            if self._settings.cert:
                seen = f"{peer} refused the client certificate: {alert[1]}"
                return blocked(Cause.TLS_CLIENT_CERT, seen)
            hint = f"add #cert=PATH and #{self._settings.key_option}=PATH"
            seen = f"{peer} requires a client certificate ({alert[1]})"
            return blocked(Cause.TLS_CLIENT_CERT, seen, hint)
        if reason.endswith(("protocol version", "unsupported protocol")):
            return blocked(Cause.UNSUPPORTED, f"{peer} does not support TLS 1.2 or later")
        if reason.endswith("unrecognized name"):
            seen = f"{peer} does not know the name {printable(self._name)}"
            hint = "set the name that the server expects with #server-name=NAME"
            return blocked(Cause.TLS_NAME, seen, hint)
        if reason.endswith("no application protocol"):
            return self._no_common_protocol()
        if reason in ("wrong version number", "packet length too long", "record layer failure"):
            return blocked(Cause.TLS_PLAINTEXT, f"{peer} does not speak TLS", _PLAINTEXT_HINT)
        return blocked(Cause.PROTOCOL, f"TLS with {peer} failed: {reason}")

    def _certificate_problem(self, error: ssl.SSLCertVerificationError) -> tuple[Cause, str, str]:
        """Return the cause, a phrase about the server's certificate, and a hint."""
        code, name = error.verify_code, printable(self._name)
        if code == _EXPIRED:
            return Cause.TLS_EXPIRED, "has expired", ""
        if code == _NOT_YET_VALID:
            return Cause.TLS_EXPIRED, "is not valid yet", "check the clocks of both machines"
        if code in (_HOST_MISMATCH, _ADDRESS_MISMATCH):
            return Cause.TLS_NAME, *self._name_problem(is_address=code == _ADDRESS_MISMATCH)
        hint = "if you trust its issuer, add the issuer's certificate with #ca=PATH"
        if code == _INVALID_PURPOSE:
            hint = "issue a certificate with the extended key usage serverAuth"
        elif ".rds." in name:
            hint = "add #ca=PATH with RDS's CA bundle, global-bundle.pem"
        return Cause.TLS_UNTRUSTED, f"is not trusted: {error.verify_message}", hint


class Contexts:
    """The certificates that one gate has read, as OpenSSL's contexts.

    A file with all public root certificates costs 1 MiB of memory and 40 ms of CPU time. So all
    connections with equal settings share a context, until one of its files changes.

    If the root certificates are in a folder, each connection gets a new context. OpenSSL reads only
    the certificates that it needs from a folder, but would never notice that they have changed.
    """

    def __init__(self) -> None:
        self._lock = threading.Lock()
        # The last entry was used most recently.
        self._cache: dict[object, _CachedContext] = {}

    def get(self, settings: TlsSettings) -> ssl.SSLContext:
        """Return the context for `settings`. Raises NotReady (`local`) if a file is unusable."""
        roots = (settings.ca,) if settings.ca or settings.insecure else system_roots()
        if not os.path.isfile(roots[0]):
            return _create_context(settings)
        files = (*roots, settings.cert, settings.key)
        key = (*files, settings.alpn, settings.insecure, settings.verify_ca, settings.common_name)
        with self._lock:
            cached = self._cache[key] = self._cache.pop(key, _CachedContext())
            if len(self._cache) > MAX_CACHED_CONTEXTS:
                del self._cache[next(iter(self._cache))]
        # Only one thread reads the files. The others wait for its result.
        with cached.lock:
            versions = tuple(map(file_version, files))
            if cached.context is None or cached.versions != versions:
                # Free the old context first.
                cached.context = None
                cached.context = _create_context(settings)
                cached.versions = versions
            return cached.context


class _CachedContext:
    """A context that several connections share, and the versions of the files that it contains."""

    def __init__(self) -> None:
        self.lock = threading.Lock()
        self.context: ssl.SSLContext | None = None
        self.versions: tuple[object, ...] = ()


def refuse_pipes(settings: TlsSettings) -> None:
    """Raise NotReady (`local`) if a file is a pipe, for which OpenSSL might wait forever."""
    for path in (settings.ca, settings.cert, settings.key):
        with suppress(OSError, ValueError):
            if stat.S_ISFIFO(os.stat(path).st_mode):
                hint = "the file is needed more than once, so use a regular file"
                raise blocked(Cause.LOCAL, f"{path} is a pipe, which can be read only once", hint)


def _create_context(settings: TlsSettings) -> ssl.SSLContext:
    try:
        # `create_default_context` would make the verdicts depend on the version of Python.
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    except ssl.SSLError as error:
        hint = "check openssl.cnf and OPENSSL_CONF; the gate does not include a FIPS module"
        raise blocked(Cause.LOCAL, f"OpenSSL does not start: {error.reason}", hint) from None
    observe(context)
    context.minimum_version = ssl.TLSVersion.TLSv1_2
    context.options |= ssl.OP_IGNORE_UNEXPECTED_EOF
    context.hostname_checks_common_name = settings.common_name
    if _HAS_PYTHON_CIPHERS:
        context.set_ciphers("DEFAULT")
    if settings.alpn:
        context.set_alpn_protocols(settings.alpn)
    if settings.insecure:
        context.check_hostname = False
        context.verify_mode = ssl.CERT_NONE
    elif settings.ca:
        # Trust an intermediate authority in `ca` as much as a root.
        context.verify_flags |= ssl.VERIFY_X509_PARTIAL_CHAIN
        _load_authorities(context, settings.ca)
        # Anybody can get a certificate from a public authority, so there, only the name counts.
        context.check_hostname = not settings.verify_ca or is_system_store(settings.ca)
    elif (roots := system_roots()) != default_roots():
        _load_authorities(context, roots.file or roots.folder)
    else:
        context.load_default_certs()
    if settings.cert:
        _load_client_certificate(context, settings)
    return context


def _load_authorities(context: ssl.SSLContext, path: str) -> None:
    try:
        if os.path.isdir(path):
            context.load_verify_locations(capath=path)
        else:
            context.load_verify_locations(cafile=path)
    except (OSError, ValueError) as error:
        raise _unusable(error, [path]) from error


def _load_client_certificate(context: ssl.SSLContext, settings: TlsSettings) -> None:
    try:
        # Without a password, OpenSSL would ask for one at the terminal and wait.
        context.load_cert_chain(settings.cert, settings.key or None, password="")
    except (OSError, ValueError) as error:
        hint = ""
        if _reason(error) == "pem lib":
            option = f"#{settings.key_option}=PATH"
            hint = f"add the key's file with {option}; the key must not have a passphrase"
        paths = [path for path in (settings.cert, settings.key) if path]
        raise _unusable(error, paths, hint) from error


def _unusable(error: Exception, paths: list[str], hint: str = "") -> NotReady:
    """Return the exception for files that OpenSSL refused. Its own error names no file."""
    for path in paths:
        try:
            os.close(os.open(path, os.O_RDONLY | NONBLOCKING))
        except OSError as open_error:
            return blocked(Cause.LOCAL, f"{path} cannot be read: {open_error.strerror}")
    return blocked(Cause.LOCAL, f"{' with '.join(paths)} cannot be used: {_reason(error)}", hint)


def _reason(error: Exception) -> str:
    """Return OpenSSL's reason for an error in plain words, such as "pem lib"."""
    reason = getattr(error, "reason", None) or str(error).rpartition("] ")[2].partition(" (")[0]
    return reason.replace("_", " ").lower()
