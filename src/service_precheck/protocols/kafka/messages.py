"""Write requests to Kafka brokers and read their replies ("Messages" in the Kafka protocol guide).

The probe uses one fixed version of each API, which Kafka 1.0 and later support. These versions do
not use the flexible encoding (KIP-482). To newer brokers, the probe also sends version 5 of
ApiVersions, which does use it. The probe reads only the error code of that reply.

Every function that reads a reply raises ValueError if the reply is invalid.
"""

import struct
from collections.abc import Iterable
from dataclasses import dataclass
from enum import IntEnum

from service_precheck.net.fields import Reader, blob, integer, text


class Api(IntEnum):
    """The keys of the APIs that the probe uses."""

    LIST_OFFSETS = 2
    METADATA = 3
    SASL_HANDSHAKE = 17
    API_VERSIONS = 18
    SASL_AUTHENTICATE = 36

    @property
    def label(self) -> str:
        """The name in the protocol guide, such as ListOffsets."""
        return self.name.title().replace("_", "")


VERSIONS = {
    Api.LIST_OFFSETS: 1,
    Api.METADATA: 5,
    Api.SASL_HANDSHAKE: 1,
    Api.API_VERSIONS: 0,
    Api.SASL_AUTHENTICATE: 0,
}
# The version of ApiVersions in which the client names the broker that it expects (KIP-1242).
VERSION_WITH_BROKER = 5
# In a ListOffsets request, this timestamp stands for the offset after the last message.
_LATEST = -1


class ErrorCode(IntEnum):
    """The error codes that a broker may return to the probe."""

    UNKNOWN_SERVER_ERROR = -1
    UNKNOWN_TOPIC_OR_PARTITION = 3
    LEADER_NOT_AVAILABLE = 5
    NOT_LEADER_OR_FOLLOWER = 6
    REQUEST_TIMED_OUT = 7
    BROKER_NOT_AVAILABLE = 8
    REPLICA_NOT_AVAILABLE = 9
    INVALID_TOPIC_EXCEPTION = 17
    TOPIC_AUTHORIZATION_FAILED = 29
    CLUSTER_AUTHORIZATION_FAILED = 31
    UNSUPPORTED_SASL_MECHANISM = 33
    ILLEGAL_SASL_STATE = 34
    UNSUPPORTED_VERSION = 35
    INVALID_REQUEST = 42
    KAFKA_STORAGE_ERROR = 56
    SASL_AUTHENTICATION_FAILED = 58
    LISTENER_NOT_FOUND = 72
    FENCED_LEADER_EPOCH = 74
    OFFSET_NOT_AVAILABLE = 78
    THROTTLING_QUOTA_EXCEEDED = 89
    REBOOTSTRAP_REQUIRED = 129


# These errors end when a leader is elected, or when a broker has started.
NO_LEADER = (
    ErrorCode.LEADER_NOT_AVAILABLE,
    ErrorCode.NOT_LEADER_OR_FOLLOWER,
    ErrorCode.REQUEST_TIMED_OUT,
    ErrorCode.BROKER_NOT_AVAILABLE,
    ErrorCode.KAFKA_STORAGE_ERROR,
    ErrorCode.LISTENER_NOT_FOUND,
    ErrorCode.FENCED_LEADER_EPOCH,
    ErrorCode.OFFSET_NOT_AVAILABLE,
)
FORBIDDEN = (ErrorCode.TOPIC_AUTHORIZATION_FAILED, ErrorCode.CLUSTER_AUTHORIZATION_FAILED)


def error_name(code: int) -> str:
    """Return an error code with its name, such as `error 5 (LEADER_NOT_AVAILABLE)`."""
    try:
        return f"error {code} ({ErrorCode(code).name})"
    except ValueError:
        return f"error {code}"


@dataclass(frozen=True, slots=True)
class Broker:
    """A broker, and the address that it advertises to clients of the listener in use."""

    node: int
    host: str
    port: int


@dataclass(frozen=True, slots=True)
class Partition:
    """A partition, with the IDs of its leader (or -1) and of the brokers that are in sync."""

    error: int
    index: int
    leader: int
    in_sync: tuple[int, ...]


@dataclass(frozen=True, slots=True)
class Topic:
    """A Kafka topic with its partitions."""

    error: int
    name: str
    partitions: tuple[Partition, ...]


@dataclass(frozen=True, slots=True)
class ClusterMetadata:
    """A cluster, as one broker describes it. `controller` is the ID of a broker, or -1."""

    brokers: tuple[Broker, ...]
    cluster_id: str
    controller: int
    topics: tuple[Topic, ...]


def array(elements: Iterable[bytes]) -> bytes:
    """Encode an array whose elements are already encoded."""
    listed = tuple(elements)
    return integer(len(listed), 4) + b"".join(listed)


def request(api: Api, version: int, number: int, client: str, body: bytes) -> bytes:
    """Encode a request with its length and header (version 1). The reply repeats `number`."""
    header = struct.pack(">hhi", api, version, number) + text(client)
    return blob(header + body)


def expected_broker(cluster_id: str, node: int, client: str) -> bytes:
    """Encode the body of an ApiVersions 5 request, which names the broker that the client expects.

    The first byte ends the header (version 2), and means that the header has no tagged fields.
    """
    names = (client, "1", cluster_id)
    strings = b"".join(bytes((len(raw) + 1,)) + raw for raw in (n.encode()[:126] for n in names))
    return b"\0" + strings + integer(node, 4) + b"\0"


def metadata_request(topics: Iterable[str]) -> bytes:
    """Encode a request for all brokers and these topics. It forbids creating missing topics."""
    return array(text(topic) for topic in topics) + b"\0"


def offsets_request(topics: Iterable[tuple[str, Iterable[int]]]) -> bytes:
    """Encode a request for the end offset of each partition, which only its leader returns."""
    return integer(-1, 4) + array(
        text(topic) + array(struct.pack(">iq", index, _LATEST) for index in partitions)
        for topic, partitions in topics
    )


def read_versions(reader: Reader) -> tuple[int, dict[int, tuple[int, int]]]:
    """Read an error code, and the oldest and newest supported version of each API."""
    error = reader.integer(2)
    versions = {reader.integer(2): (reader.integer(2), reader.integer(2)) for _ in reader.array()}
    return error, versions


def read_mechanisms(reader: Reader) -> tuple[int, tuple[str, ...]]:
    """Read an error code and the enabled login mechanisms, sorted by name."""
    return reader.integer(2), tuple(sorted(reader.text() for _ in reader.array()))


def read_token(reader: Reader) -> tuple[int, str, bytes]:
    """Read an error code, its message, and the broker's next message of the login."""
    return reader.integer(2), reader.text(), reader.blob()


def read_metadata(reader: Reader) -> ClusterMetadata:
    """Read the reply to a Metadata request, in which a broker describes its cluster."""
    reader.integer(4)  # throttle time in milliseconds
    brokers = tuple(_broker(reader) for _ in reader.array())
    cluster_id, controller = reader.text(), reader.integer(4)
    return ClusterMetadata(
        brokers, cluster_id, controller, tuple(_topic(reader) for _ in reader.array())
    )


def read_offsets(reader: Reader) -> tuple[tuple[str, int, int], ...]:
    """Read the topic, the index and an error code of each partition."""
    found = []
    for _ in reader.array():
        topic = reader.text()
        for _ in reader.array():
            found.append((topic, reader.integer(4), reader.integer(2)))
            reader.integer(8)  # timestamp
            reader.integer(8)  # offset
    return tuple(found)


def _broker(reader: Reader) -> Broker:
    broker = Broker(reader.integer(4), reader.text(), reader.integer(4))
    reader.text()  # rack
    return broker


def _topic(reader: Reader) -> Topic:
    error, name = reader.integer(2), reader.text()
    reader.integer(1)  # whether the topic is internal
    return Topic(error, name, tuple(_partition(reader) for _ in reader.array()))


def _partition(reader: Reader) -> Partition:
    error, index, leader = reader.integer(2), reader.integer(4), reader.integer(4)
    _nodes(reader)  # replicas
    in_sync = _nodes(reader)
    _nodes(reader)  # offline replicas
    return Partition(error, index, leader, in_sync)


def _nodes(reader: Reader) -> tuple[int, ...]:
    """Read an array of broker IDs, without duplicates. A set would need much more memory."""
    return tuple({reader.integer(4) for _ in reader.array()})
