"""A scripted broker, and the parts of its replies."""

import struct
from collections.abc import Mapping, Sequence

from harness.sockets import Connection, Server
from harness.tls import TLS
from service_precheck.protocols.kafka.messages import Api

VERSIONS = {2: (0, 5), 3: (0, 9), 17: (0, 1), 18: (0, 3), 36: (0, 1)}


def string(text: str) -> bytes:
    raw = text.encode()
    return struct.pack(">h", len(raw)) + raw


def array(*items: bytes) -> bytes:
    return struct.pack(">i", len(items)) + b"".join(items)


def versions(apis: dict[int, tuple[int, int]], error: int = 0) -> bytes:
    return struct.pack(">h", error) + array(
        *(struct.pack(">hhh", api, *span) for api, span in apis.items())
    )


def partition(index: int, leader: int = 1, error: int = 0, isr: Sequence[int] = (1,)) -> bytes:
    ids = array(*(struct.pack(">i", node) for node in isr))
    return struct.pack(">hii", error, index, leader) + ids + ids + array()


def topic(name: str, *partitions: bytes, error: int = 0) -> bytes:
    return struct.pack(">h", error) + string(name) + b"\0" + array(*partitions)


def metadata(brokers: Sequence[tuple[int, str, int]], *topics: bytes, controller: int = 1) -> bytes:
    listed = [
        struct.pack(">i", node) + string(host) + struct.pack(">ih", port, -1)
        for node, host, port in brokers
    ]
    return (
        struct.pack(">i", 0)
        + array(*listed)
        + string("the-cluster")
        + struct.pack(">i", controller)
        + array(*topics)
    )


def offsets(name: str, *errors: int) -> bytes:
    return array(
        string(name)
        + array(*(struct.pack(">ihqq", at, error, -1, 0) for at, error in enumerate(errors)))
    )


class Broker(Server):
    """A scripted broker.

    `replies` maps an API to the reply that replaces the default one. `requests` lists the APIs that
    the client has requested. By default, the broker is the only one in its cluster. It accepts no
    logins, and leads the only partition of the topic `orders`.
    """

    def __init__(
        self,
        replies: Mapping[str, bytes] | None = None,
        host: str = "127.0.0.1",
        tls: TLS | None = None,
    ) -> None:
        super().__init__(self._behave, host=host, tls=tls)
        self.replies = dict(replies or {})
        self.requests: list[str] = []

    def _behave(self, connection: Connection) -> None:
        defaults = {
            "ApiVersions": versions(VERSIONS),
            "SaslHandshake": struct.pack(">h", 34) + array(),
            "Metadata": metadata([(1, self.host, self.port)], topic("orders", partition(0))),
            "ListOffsets": offsets("orders", 0),
        }
        while head := connection.read_exactly(4):
            request = connection.read_exactly(int.from_bytes(head, "big"))
            api, _, number = struct.unpack(">hhi", request[:8])
            name = Api(api).label
            self.requests.append(name)
            reply = struct.pack(">i", number) + (defaults | self.replies)[name]
            connection.write(struct.pack(">i", len(reply)) + reply)
