"""The packets of a scripted server."""

NONCE = b"0123456789abcdefghij"


def packet(number: int, payload: bytes) -> bytes:
    return len(payload).to_bytes(3, "little") + bytes((number,)) + payload


def greeting(
    plugin: bytes = b"mysql_native_password",
    version: bytes = b"8.0.44",
    capabilities: int = 0x8_8200,
    protocol: int = 10,
) -> bytes:
    payload = bytes((protocol,)) + version + b"\0" + bytes(4) + NONCE[:8] + b"\0"
    payload += capabilities.to_bytes(4, "little")[:2] + b"\x2d\2\0"
    payload += capabilities.to_bytes(4, "little")[2:] + b"\x15" + bytes(10) + NONCE[8:] + b"\0"
    return packet(0, payload + plugin + b"\0")


def error(number: int, code: int, message: bytes, state: bytes = b"") -> bytes:
    return packet(number, b"\xff" + code.to_bytes(2, "little") + state + message)
