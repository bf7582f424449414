"""Digests for logins, built on the interpreter's own C modules.

Importing `hashlib` takes 5 ms. OpenSSL's `_hashlib` takes 2.4 ms and 3.6 MiB. So logins use the
interpreter's built-in modules instead. However, one round of PBKDF2 takes 0.7 microseconds in these modules,
and only 0.24 in OpenSSL. So OpenSSL computes keys with more than `MOST_ROUNDS_HERE` rounds, and all keys if TLS
has already loaded it.
"""

from __future__ import annotations

import sys
from collections.abc import Callable
from typing import Protocol, Self


class Digest(Protocol):
    """An unfinished digest, as in `hashlib`."""

    def update(self, data: bytes, /) -> None:
        """Add `data`."""

    def digest(self) -> bytes:
        """Return the digest of all data so far."""

    def copy(self) -> Self:
        """Return an independent copy."""


MOST_ROUNDS_HERE = 5000


def md5(data: bytes) -> bytes:
    """Return the MD5 digest (RFC 1321), 16 bytes."""
    import _md5

    return _md5.md5(data).digest()


def sha1(data: bytes) -> bytes:
    """Return the SHA-1 digest (FIPS 180-4), 20 bytes."""
    import _sha1

    return _sha1.sha1(data).digest()


def sha256(data: bytes) -> bytes:
    """Return the SHA-256 digest (FIPS 180-4), 32 bytes."""
    return _sha2("sha256")(data).digest()


def sha512(data: bytes) -> bytes:
    """Return the SHA-512 digest (FIPS 180-4), 64 bytes."""
    return _sha2("sha512")(data).digest()


def _sha2(name: str) -> Callable[[bytes], Digest]:
    """Return the constructor of a SHA-2 digest. Since CPython 3.12, all of them are in one module."""
    module = __import__("_sha2" if sys.hexversion >= 0x030C_0000 else f"_{name}")
    constructor: Callable[[bytes], Digest] = getattr(module, name)
    return constructor


def _keyed(name: str, key: bytes) -> tuple[Digest, Digest]:
    """Return the inner and the outer digest of HMAC, which have already processed the key (RFC 2104 section 2)."""
    if name == "sha1":
        import _sha1

        new: Callable[[bytes], Digest] = _sha1.sha1
    else:
        new = _sha2(name)
    block = 128 if name == "sha512" else 64
    key = (new(key).digest() if len(key) > block else key).ljust(block, b"\0")
    return new(bytes(byte ^ 0x36 for byte in key)), new(bytes(byte ^ 0x5C for byte in key))


def hmac(name: str, key: bytes, data: bytes) -> bytes:
    """Return the HMAC (RFC 2104) of `data`. `name` is sha1, sha256 or sha512."""
    inner, outer = _keyed(name, key)
    inner.update(data)
    outer.update(inner.digest())
    return outer.digest()


def pbkdf2(name: str, password: bytes, salt: bytes, rounds: int) -> bytes:
    """Return the PBKDF2 key (RFC 8018 section 5.2). It is as long as a digest of the kind `name`."""
    if rounds > MOST_ROUNDS_HERE or "_ssl" in sys.modules:
        import _hashlib

        return _hashlib.pbkdf2_hmac(name, password, salt, rounds)
    keyed_inner, keyed_outer = _keyed(name, password)
    inner_copy, outer_copy, number = keyed_inner.copy, keyed_outer.copy, int.from_bytes
    block = salt + b"\0\0\0\1"
    total = 0
    for _ in range(rounds):
        inner = inner_copy()
        inner.update(block)
        outer = outer_copy()
        outer.update(inner.digest())
        block = outer.digest()
        total ^= number(block, "big")
    return total.to_bytes(len(block), "big")
