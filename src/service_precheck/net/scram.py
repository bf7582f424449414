"""SCRAM: a login in which client and server prove to each other that they know the password.

This module supports SCRAM-SHA-1 (RFC 5802), SCRAM-SHA-256 (RFC 7677), and SCRAM-SHA-512 as in
Kafka. Each protocol transports the four messages in its own way. Decision 20 explains why we do not
use scramp.
"""

import binascii
import hashlib
import hmac
from base64 import b64decode, b64encode
from contextlib import suppress
from functools import lru_cache
from os import urandom

from service_precheck.core.causes import Cause
from service_precheck.core.errors import NotReady, blocked, cannot_log_in
from service_precheck.core.secrets import printable

_DIGESTS = {"SCRAM-SHA-1": "sha1", "SCRAM-SHA-256": "sha256", "SCRAM-SHA-512": "sha512"}
# The most iterations to accept. RFC 7677 section 4 requires at least 4,096, and today's servers use
# 4,096 to 15,000 by default. OWASP recommends 600,000 for SHA-256. Neither a deadline nor a signal
# can interrupt the computation. With SHA-512, OpenSSL takes one to four seconds for 1,000,000
# iterations.
MAX_ITERATIONS = 1_000_000
_NONCE_BYTES = 18


class Scram:
    """One login: send `first()`, then `final(server_first)`, and end with `verify(server_final)`.

    `user` may be empty if the protocol has already sent it. If the protocol normalizes passwords,
    pass a normalized `password`. `peer` is the server's name in messages. `min_iterations` is the
    lowest number of iterations to accept. If a single iteration were enough, a fake server could
    easily guess the password from our proof. With `binding`, the result of `server_end_point`, the
    login works only on this TLS connection. The protocol then adds `-PLUS` to the mechanism's name.
    """

    def __init__(
        self,
        mechanism: str,
        user: str,
        password: str,
        peer: str,
        *,
        min_iterations: int = 4096,
        binding: bytes = b"",
    ) -> None:
        self._digest = _DIGESTS[mechanism]
        self._password = password.encode()
        self._nonce = b64encode(urandom(_NONCE_BYTES))
        escaped = user.replace("=", "=3D").replace(",", "=2C").encode()
        self._bare = b"n=%b,r=%b" % (escaped, self._nonce)
        self._header = b"p=tls-server-end-point,," if binding else b"n,,"
        self._binding = binding
        self._signature = b""
        self._min_iterations = min_iterations
        self.peer = peer

    def first(self) -> bytes:
        """Return the client's first message."""
        return self._header + self._bare

    def final(self, server_first: bytes) -> bytes:
        """Return the client's final message. Raises NotReady (`protocol`, `unsupported`)."""
        fields = _fields(server_first)
        nonce, salt_text, digits = (fields.get(key, b"") for key in (b"r", b"s", b"i"))
        try:
            salt = b64decode(salt_text)
        except binascii.Error:
            salt = b""
        # `int` refuses very long texts. Twenty digits are enough for every number of 64 bits.
        iterations = int(digits[:20]) if digits.isdigit() else 0
        if not nonce.startswith(self._nonce) or len(nonce) == len(self._nonce) or not salt:
            raise self._invalid("an invalid challenge")
        if iterations < self._min_iterations:
            raise self._invalid(f"an iteration count below {self._min_iterations}")
        if iterations > MAX_ITERATIONS:
            more = "more than " if len(digits) > 20 else ""
            seen = f"{self.peer} requires {more}{iterations} iterations in the SCRAM login"
            seen += f", but the gate allows at most {MAX_ITERATIONS}"
            hint = "lower the server's iteration count, then set the account's password again"
            raise cannot_log_in(seen, hint)
        try:
            salted = _salted_password(self._digest, self._password, salt, iterations)
        except ValueError as error:
            # In FIPS mode, OpenSSL refuses short salts and low iteration counts.
            seen = f"this Python's OpenSSL refuses the SCRAM parameters of {self.peer}"
            raise cannot_log_in(seen, "use parameters that FIPS mode allows") from error
        client_key = hmac.digest(salted, b"Client Key", self._digest)
        without_proof = b"c=%b,r=%b" % (b64encode(self._header + self._binding), nonce)
        signed = b",".join((self._bare, server_first, without_proof))
        stored_key = hashlib.new(self._digest, client_key).digest()
        signature = hmac.digest(stored_key, signed, self._digest)
        proof = bytes(a ^ b for a, b in zip(client_key, signature, strict=True))
        server_key = hmac.digest(salted, b"Server Key", self._digest)
        self._signature = hmac.digest(server_key, signed, self._digest)
        return without_proof + b",p=" + b64encode(proof)

    def verify(self, server_final: bytes) -> None:
        """Check that the server knows the password. Raises NotReady."""
        fields = _fields(server_final)
        if b"e" in fields:
            reason = printable(fields[b"e"].decode("utf-8", "replace"), 200)
            raise blocked(Cause.AUTH_REFUSED, f"{self.peer} refused the login: {reason}")
        signature = fields.get(b"v")
        if not signature or not hmac.compare_digest(signature, b64encode(self._signature)):
            raise self._invalid("no valid proof that it knows the password")

    def _invalid(self, what: str) -> NotReady:
        return blocked(Cause.PROTOCOL, f"{self.peer} sent {what} in the SCRAM login")


def server_end_point(certificate: bytes, peer: str) -> bytes:
    """Return the data for channel binding: the hash of the server's certificate, given in DER.

    See RFC 5929 section 4.1. Raises NotReady (`unsupported`) if it defines no hash, as for Ed25519.
    """
    from cryptography import exceptions, x509  # noqa: PLC0415 it is large

    with suppress(ValueError, exceptions.UnsupportedAlgorithm, x509.InvalidVersion):
        parsed = x509.load_der_x509_certificate(certificate)
        if algorithm := parsed.signature_hash_algorithm:
            if algorithm.name in ("md5", "sha1"):
                return hashlib.sha256(certificate).digest()
            return parsed.fingerprint(algorithm)
    seen = f"the certificate of {peer} does not allow channel binding"
    raise blocked(Cause.UNSUPPORTED, seen, "issue a certificate with an RSA or ECDSA signature")


@lru_cache(maxsize=64)
def _salted_password(digest: str, password: bytes, salt: bytes, iterations: int) -> bytes:
    """Derive the key, which is most of the work. RFC 5802 section 3 allows a client to cache it."""
    return hashlib.pbkdf2_hmac(digest, password, salt, iterations)


def _fields(message: bytes) -> dict[bytes, bytes]:
    return {part[:1]: part[2:] for part in message.split(b",") if part[1:2] == b"="}
