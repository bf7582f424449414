"""Send commands to a MongoDB server, and read its replies.

See "MongoDB Wire Protocol" in MongoDB's documentation. Commands and replies are messages of the
type OP_MSG, which all servers since MongoDB 3.6 support.
"""

import struct
from collections.abc import Mapping

from service_precheck.core.secrets import printable
from service_precheck.net import unexpected
from service_precheck.net.stream import Stream

from . import bson

# The most bytes that a reply may have. The replies to the probe's commands have a few KiB at most.
MAX_REPLY_BYTES = 65_536
_OP_MSG = 2013
_CHECKSUM = 1
# The length, the ID, the request's ID, the opcode, the flags, and the kind of the only section.
_HEADER = struct.Struct("<IIIIIB")
# An empty document has five bytes.
_MIN_REPLY_BYTES = _HEADER.size + 5
_REQUEST_ID = 1


class ServerError(Exception):
    """A reply with an error to the command named `command`. `code` is 0 if it has no number."""

    def __init__(self, command: str, reply: Mapping[str, object]) -> None:
        code, name, message = (reply.get(key) for key in ("code", "codeName", "errmsg"))
        self.command = command
        self.code = code if isinstance(code, int) else 0
        text = f"error {self.code}" if self.code else "an error"
        if isinstance(name, str):
            text += f" {printable(name, 60)}"
        if isinstance(message, str):
            text += f": {printable(message, 200)}"
        super().__init__(text)


class Client:
    """Runs commands over a stream. Raises ServerError if a command fails, and NotReady."""

    def __init__(self, stream: Stream) -> None:
        self.stream = stream
        self.peer = stream.peer

    def run(self, command: Mapping[str, object], database: str = "admin") -> dict[str, object]:
        """Run a command, whose name is its first key, and return the reply."""
        document = bson.encode({**command, "$db": database})
        header = _HEADER.pack(_HEADER.size + len(document), _REQUEST_ID, 0, _OP_MSG, 0, 0)
        self.stream.write(header + document)
        reply = self._receive()
        if reply.get("ok") != 1:
            raise ServerError(next(iter(command)), reply)
        return reply

    def _receive(self) -> dict[str, object]:
        start = self.stream.read_exactly(4, "a reply")
        length = int.from_bytes(start, "little")
        if not _MIN_REPLY_BYTES <= length <= MAX_REPLY_BYTES:
            raise unexpected.explain(self.stream, start, "MongoDB", "add #tls")
        message = start + self.stream.read_exactly(length - 4, "the whole reply")
        _, _, request, opcode, flags, section = _HEADER.unpack_from(message)
        if opcode != _OP_MSG or request != _REQUEST_ID or section:
            raise self.stream.invalid("a message that is not a MongoDB reply (OP_MSG)")
        try:
            return bson.decode(message[_HEADER.size : -4 if flags & _CHECKSUM else None])
        except ValueError as error:
            raise self.stream.invalid(f"a reply that is not valid BSON: {error}") from error
