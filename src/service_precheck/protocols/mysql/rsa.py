"""RSA encryption with OAEP and SHA-1 (RFC 8017 section 7.1.1).

Without TLS, the login methods `caching_sha2_password` and `sha256_password` encrypt the password with the
server's public key. A single call of `pow` does the encryption. It uses no secret key, so its timing cannot
reveal one.
"""

from __future__ import annotations

import os
from binascii import Error as NotBase64
from binascii import a2b_base64

from service_precheck.net.digests import sha1

_SEQUENCE, _INTEGER, _BIT_STRING = 0x30, 0x02, 0x03
_HASH = 20
# Servers generate keys of 2048 bits. A much longer key would only cost time.
_MIN_BITS, _MAX_BITS = 1024, 16_384
_MAX_EXPONENT_BITS = 32


def encrypt(message: bytes, pem: bytes) -> bytes:
    """Encrypt a message with a public key (PEM, RFC 7468).

    Raises ValueError if the key is unusable. The text of the error is the reason.
    """
    modulus, exponent = _public_key(pem)
    size = (modulus.bit_length() + 7) // 8
    room = size - 2 * _HASH - 2
    if len(message) > room:
        raise ValueError(f"it can encrypt at most {room - 1} bytes")
    block = sha1(b"") + bytes(room - len(message)) + b"\x01" + message
    seed = os.urandom(_HASH)
    masked_block = _xor(block, _mask(seed, len(block)))
    masked_seed = _xor(seed, _mask(masked_block, _HASH))
    number = int.from_bytes(masked_seed + masked_block, "big")
    return pow(number, exponent, modulus).to_bytes(size, "big")


def _public_key(pem: bytes) -> tuple[int, int]:
    """Return the modulus and exponent of a SubjectPublicKeyInfo (RFC 5280 section 4.1.2.7)."""
    _, _, armoured = pem.partition(b"-----BEGIN PUBLIC KEY-----")
    body, end, _ = armoured.partition(b"-----END PUBLIC KEY-----")
    try:
        info, _ = _element(a2b_base64(body), _SEQUENCE) if end else (b"", b"")
        _, after_algorithm = _element(info, _SEQUENCE)
        bits, _ = _element(after_algorithm, _BIT_STRING)
        key, _ = _element(bits[1:], _SEQUENCE)
        modulus, rest = _element(key, _INTEGER)
        exponent, _ = _element(rest, _INTEGER)
    except (ValueError, NotBase64) as error:
        raise ValueError("it is not a public key") from error
    n, e = int.from_bytes(modulus, "big"), int.from_bytes(exponent, "big")
    if not _MIN_BITS <= n.bit_length() <= _MAX_BITS or e.bit_length() > _MAX_EXPONENT_BITS:
        raise ValueError(f"it has {n.bit_length()} bits")
    return n, e


def _element(der: bytes, tag: int) -> tuple[bytes, bytes]:
    """Return the content of the first DER element (ITU-T X.690) and the bytes after it.

    Raises ValueError if the element has another tag than `tag`.
    """
    if len(der) < 2 or der[0] != tag:
        raise ValueError("an element with another tag")
    size, at = der[1], 2
    if size & 0x80:
        at += size & 0x7F
        size = int.from_bytes(der[2:at], "big")
    if len(der) < at + size:
        raise ValueError("the element ends too early")
    return der[at : at + size], der[at + size :]


def _mask(seed: bytes, size: int) -> bytes:
    """Return the mask for a seed (MGF1, RFC 8017 appendix B.2.1)."""
    blocks = (sha1(seed + number.to_bytes(4, "big")) for number in range(size // _HASH + 1))
    return b"".join(blocks)[:size]


def _xor(left: bytes, right: bytes) -> bytes:
    return bytes(a ^ b for a, b in zip(left, right, strict=True))
