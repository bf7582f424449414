"""SCRAM: a login in which client and server prove to each other that they know the password.

This module supports SCRAM-SHA-1 (RFC 5802), SCRAM-SHA-256 (RFC 7677), and SCRAM-SHA-512 as in Kafka. It does
not support channel binding. Each protocol transports the four messages in its own way.
"""

from __future__ import annotations

import os
from binascii import Error as NotBase64
from binascii import a2b_base64, b2a_base64

from service_precheck.core.causes import Cause
from service_precheck.core.errors import NotReady, blocked
from service_precheck.core.secrets import printable

from . import digests

_DIGESTS = {
    "SCRAM-SHA-1": ("sha1", digests.sha1),
    "SCRAM-SHA-256": ("sha256", digests.sha256),
    "SCRAM-SHA-512": ("sha512", digests.sha512),
}
MECHANISMS = tuple(_DIGESTS)
# The most rounds to accept. RFC 7677 section 4 requires at least 4,096, and today's servers use 4,096 to
# 15,000 by default. OWASP recommends 600,000 for SHA-256. Neither a deadline nor a signal can interrupt the
# computation. With SHA-512, OpenSSL takes one to four seconds for 1,000,000 rounds.
MOST_ROUNDS = 1_000_000
_NONCE_BYTES = 18
# A cache of salted passwords, which RFC 5802 section 3 allows. Computing one is most of the work of a login,
# and the next attempt usually gets the same salt.
_salted: dict[tuple[str, bytes, bytes, int], bytes] = {}
_MOST_SALTED = 64


class Scram:
    """One login: send `first()`, then `final(server_first)`, and end with `verify(server_final)`.

    `user` may be empty if the protocol has already sent it. If the protocol normalizes passwords, pass a
    normalized `password`. `peer` is the server's name in messages. `least` is the lowest number of rounds to
    accept. If a single round were enough, a fake server could easily guess the password from our proof.
    """

    __slots__ = ("_bare", "_hash", "_least", "_name", "_nonce", "_password", "_signature", "peer")

    def __init__(
        self, mechanism: str, user: str, password: str, peer: str, *, least: int = 4096
    ) -> None:
        self._name, self._hash = _DIGESTS[mechanism]
        self._password = password.encode()
        self._nonce = b2a_base64(os.urandom(_NONCE_BYTES), newline=False)
        escaped = user.replace("=", "=3D").replace(",", "=2C").encode()
        self._bare = b"n=%b,r=%b" % (escaped, self._nonce)
        self._signature = b""
        self._least = least
        self.peer = peer

    def first(self) -> bytes:
        """Return the client's first message."""
        return b"n,," + self._bare

    def final(self, server_first: bytes) -> bytes:
        """Return the client's final message. Raises NotReady (`protocol`, `unsupported`)."""
        fields = _fields(server_first)
        nonce, salt_text, rounds_text = (fields.get(key, b"") for key in (b"r", b"s", b"i"))
        try:
            salt = a2b_base64(salt_text)
        except NotBase64:
            salt = b""
        # `int` refuses very long texts. Twenty digits are enough for every number of 64 bits.
        rounds = int(rounds_text[:20]) if rounds_text.isdigit() else 0
        if not nonce.startswith(self._nonce) or len(nonce) == len(self._nonce) or not salt:
            raise self._invalid("an invalid challenge")
        if rounds < self._least:
            raise self._invalid(f"an iteration count below {self._least}")
        if rounds > MOST_ROUNDS:
            more = "more than " if len(rounds_text) > 20 else ""
            seen = f"{self.peer} requires {more}{rounds} iterations in the SCRAM login"
            hint = "lower the server's iteration count, then set the password of the gate's account again"
            raise blocked(
                Cause.UNSUPPORTED, f"{seen}, but the gate allows at most {MOST_ROUNDS}", hint
            )
        salted = _salt(self._name, self._password, salt, rounds)
        client_key = digests.hmac(self._name, salted, b"Client Key")
        without_proof = b"c=biws,r=" + nonce
        signed = b",".join((self._bare, server_first, without_proof))
        signature = digests.hmac(self._name, self._hash(client_key), signed)
        proof = bytes(a ^ b for a, b in zip(client_key, signature, strict=True))
        server_key = digests.hmac(self._name, salted, b"Server Key")
        self._signature = digests.hmac(self._name, server_key, signed)
        return without_proof + b",p=" + b2a_base64(proof, newline=False)

    def verify(self, server_final: bytes) -> None:
        """Check that the server knows the password too. Raises NotReady (`auth-refused`, `protocol`)."""
        fields = _fields(server_final)
        if b"e" in fields:
            reason = fields[b"e"].decode("utf-8", "replace")
            raise blocked(
                Cause.AUTH_REFUSED, f"{self.peer} refused the login: {printable(reason, 200)}"
            )
        if fields.get(b"v") != b2a_base64(self._signature, newline=False):
            raise self._invalid("no valid proof that it knows the password")

    def _invalid(self, what: str) -> NotReady:
        return blocked(Cause.PROTOCOL, f"{self.peer} sent {what} in the SCRAM login")


def _salt(name: str, password: bytes, salt: bytes, rounds: int) -> bytes:
    key = (name, password, salt, rounds)
    salted = _salted.get(key)
    if salted is None:
        salted = digests.pbkdf2(*key)
        if len(_salted) >= _MOST_SALTED:
            _salted.clear()
        _salted[key] = salted
    return salted


def _fields(message: bytes) -> dict[bytes, bytes]:
    return {part[:1]: part[2:] for part in message.split(b",") if part[1:2] == b"="}
