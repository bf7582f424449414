"""Log in with an NKey: an Ed25519 key in base32, between a prefix and a CRC-16 (NATS ADR-14)."""

import base64
import binascii
import re

from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey

from service_precheck.core.causes import Cause
from service_precheck.core.errors import blocked
from service_precheck.core.secrets import keep_secret
from service_precheck.system.files import read_text

_USER_PREFIX = b"\xa0"


def sign(path: str, nonce: str) -> dict[str, str]:
    """Return the fields of CONNECT for a .creds file, or for a file with only a seed."""
    text = read_text(path)
    found = re.search(r"\bSU[A-Z2-7]{56}\b", text)
    seed = base64.b32decode(f"{keep_secret(found[0])}======") if found else b""
    if seed != _with_checksum(seed[:-2]):
        hint = "use a .creds file, or a user's seed, which starts with SU"
        raise blocked(Cause.LOCAL, f"{path} does not contain a valid NKey seed", hint)
    key = Ed25519PrivateKey.from_private_bytes(seed[2:-2])
    signature = keep_secret(base64.b64encode(key.sign(nonce.encode())).decode())
    if jwt := re.search(r"\beyJ[\w.-]+", text):
        return {"sig": signature, "jwt": keep_secret(jwt[0])}
    public = _with_checksum(_USER_PREFIX + key.public_key().public_bytes_raw())
    return {"sig": signature, "nkey": base64.b32encode(public).decode()}


def _with_checksum(data: bytes) -> bytes:
    return data + binascii.crc_hqx(data, 0).to_bytes(2, "little")
