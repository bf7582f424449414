"""The fields of binary messages.

The integers, strings and arrays are big-endian, as Kafka and Cassandra write them. Protocols with
other encodings build on `Reader.take`.
"""

# The most elements of an array, such as the partitions of a Kafka topic. An element can take up a
# hundred times as much memory as it has bytes.
MAX_ELEMENTS = 40_000


class Reader:
    """Reads the values of a message, one after the other. Raises ValueError if it is invalid."""

    def __init__(self, data: bytes) -> None:
        self._data = data
        self._offset = 0

    @property
    def left(self) -> int:
        """The number of bytes that have not been read."""
        return len(self._data) - self._offset

    def integer(self, size: int) -> int:
        """Read a signed integer of `size` bytes."""
        return int.from_bytes(self.take(size), "big", signed=True)

    def text(self) -> str:
        """Read a string. Return an empty text if the string is null."""
        return self.take(max(0, self.integer(2))).decode("utf-8", "replace")

    def blob(self) -> bytes:
        """Read a field of raw bytes. Return b"" if the field is null."""
        return self.take(max(0, self.integer(4)))

    def array(self) -> range:
        """Read the length of an array, and return its indexes. The caller reads the elements."""
        count = self.integer(4)
        # Each element has at least one byte, so there cannot be more elements than bytes.
        if count > self.left:
            raise ValueError("an array is longer than the message")
        if count > MAX_ELEMENTS:
            raise ValueError(f"the message has an array of {count} elements")
        return range(count)

    def take(self, count: int) -> bytes:
        """Read the next `count` bytes."""
        taken = self._data[self._offset : self._offset + count]
        if len(taken) < count:
            raise ValueError("the message ends too early")
        self._offset += count
        return taken


def integer(value: int, size: int) -> bytes:
    """Encode a signed integer in `size` bytes."""
    return value.to_bytes(size, "big", signed=True)


def text(value: str) -> bytes:
    """Encode a string, with its length in front."""
    raw = value.encode()
    return integer(len(raw), 2) + raw


def blob(value: bytes) -> bytes:
    """Encode a field of raw bytes, with its length in front."""
    return integer(len(value), 4) + value
