"""Encrypt a password with a server's public key.

The login methods `caching_sha2_password` and `sha256_password` need this without TLS. They use RSA
with OAEP and SHA-1 (RFC 8017 section 7.1.1).
"""

from cryptography.exceptions import InternalError, UnsupportedAlgorithm
from cryptography.hazmat.primitives.asymmetric.padding import MGF1, OAEP
from cryptography.hazmat.primitives.asymmetric.rsa import RSAPublicKey
from cryptography.hazmat.primitives.hashes import SHA1
from cryptography.hazmat.primitives.serialization import load_pem_public_key

# Servers generate keys of 2048 bits. A much longer key would only cost time.
_MIN_KEY_BITS, _MAX_KEY_BITS = 1024, 16_384
_PADDING = OAEP(MGF1(SHA1()), SHA1(), label=None)  # noqa: S303 MySQL requires SHA-1
_PADDING_BYTES = 2 * SHA1.digest_size + 2


def encrypt(message: bytes, pem: bytes) -> bytes:
    """Encrypt a password and its closing NUL with a public key (PEM, RFC 7468).

    Raises ValueError if the key is unusable. The text of the error is the reason.
    """
    try:
        key = load_pem_public_key(pem)
    except (ValueError, UnsupportedAlgorithm, InternalError) as error:
        raise ValueError("it is not a public key") from error
    if not isinstance(key, RSAPublicKey):
        raise ValueError("it is not an RSA key")
    if not _MIN_KEY_BITS <= key.key_size <= _MAX_KEY_BITS:
        raise ValueError(f"it has {key.key_size} bits")
    max_bytes = key.key_size // 8 - _PADDING_BYTES
    if len(message) > max_bytes:
        raise ValueError(f"it can encrypt at most {max_bytes - 1} bytes")
    try:
        return key.encrypt(message, _PADDING)
    except (ValueError, UnsupportedAlgorithm, InternalError) as error:
        raise ValueError("OpenSSL refuses it") from error
