"""The frames with checksums in version 5 of Cassandra's native protocol.

See section 2 of `native_protocol_v5.spec`. The client and the server use frames after the reply to
STARTUP. A message may fill several frames, and a frame may contain several messages.
"""

from binascii import crc32

from service_precheck.core.causes import Cause
from service_precheck.core.errors import blocked
from service_precheck.net.stream import Stream

# The longest payload of a frame. The bit after the 17 bits of the length marks a frame with whole
# messages.
_MAX_PAYLOAD_BYTES = (1 << 17) - 1
_SELF_CONTAINED = 1 << 17
_CRC24_START, _CRC24_POLYNOMIAL = 0x875060, 0x1974F0B
_CRC32_START = crc32(b"\xfa\x2d\x55\xca")


class Frames:
    """Reads and writes messages in frames."""

    def __init__(self, stream: Stream) -> None:
        self._stream = stream
        self._buffer = b""

    def write(self, data: bytes) -> None:
        """Send whole messages."""
        frames = []
        for start in range(0, len(data), _MAX_PAYLOAD_BYTES):
            payload = data[start : start + _MAX_PAYLOAD_BYTES]
            whole = _SELF_CONTAINED if len(data) <= _MAX_PAYLOAD_BYTES else 0
            head = (len(payload) | whole).to_bytes(3, "little")
            frames += [head, _crc24(head), payload, _crc32(payload)]
        self._stream.write(b"".join(frames))

    def read_exactly(self, count: int, what: str) -> bytes:
        """Return the next `count` bytes of the messages. Raises NotReady."""
        parts = [self._buffer]
        missing = count - len(self._buffer)
        while missing > 0:
            parts.append(self._read(what))
            missing -= len(parts[-1])
        data = b"".join(parts)
        self._buffer = data[count:]
        return data[:count]

    def _read(self, what: str) -> bytes:
        """Return the payload of the next frame."""
        head = self._stream.read_exactly(6, what)
        length = int.from_bytes(head[:3], "little") & _MAX_PAYLOAD_BYTES
        rest = self._stream.read_exactly(length + 4, what)
        payload = rest[:length]
        if head[3:] != _crc24(head[:3]) or rest[length:] != _crc32(payload) or not payload:
            raise blocked(Cause.PROTOCOL, f"{self._stream.peer} sent a damaged frame")
        return payload


def _crc24(head: bytes) -> bytes:
    crc = _CRC24_START
    for byte in head:
        crc ^= byte << 16
        for _ in range(8):
            crc <<= 1
            if crc & 0x1000000:
                crc ^= _CRC24_POLYNOMIAL
    return crc.to_bytes(3, "little")


def _crc32(payload: bytes) -> bytes:
    return crc32(payload, _CRC32_START).to_bytes(4, "little")
