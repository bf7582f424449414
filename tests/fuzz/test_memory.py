"""Replies that are as long as we accept, and full of values that take up much more memory than they
have bytes.

The gate must stay within its memory limit, even with several such targets.
"""

import itertools
import string
import tracemalloc
from collections.abc import Iterable, Iterator

import pytest

from harness.memory import CLOSE, NEXT_CONNECTION, NEXT_REPLY
from service_precheck.net import fields
from service_precheck.protocols.kafka import messages as kafka
from service_precheck.protocols.mysql.client import MAX_COLUMNS
from tests.fuzz.exchanges import page
from tests.fuzz.harnesses import HARNESSES

pytestmark = pytest.mark.slow

MAX_BYTES = 5 << 20


def names(count: int) -> Iterator[str]:
    """Yield different short names."""
    letters = string.ascii_letters + string.digits
    lengths = itertools.chain.from_iterable(
        itertools.product(letters, repeat=length) for length in range(1, 5)
    )
    return itertools.islice(map("".join, lengths), count)


def redis_info() -> bytes:
    info = "".join(f"{name}:\r\n" for name in names(74_000)).encode()
    return b"$%d\r\n%b\r\n" % (len(info), info)


def kafka_versions() -> bytes:
    apis = (fields.integer(number, 2) + bytes(4) for number in range(20_000))
    return fields.blob(fields.integer(1, 4) + bytes(2) + kafka.array(apis))


def kafka_metadata() -> bytes:
    partition = bytes(2) + fields.integer(300, 4) * 2 + bytes(12)
    topics = (bytes(2) + fields.text("t") + b"\0" + kafka.array([partition] * 10_000)) * 2
    return fields.blob(
        fields.integer(5, 4)
        + bytes(8)
        + fields.text("c")
        + bytes(4)
        + fields.integer(2, 4)
        + topics
    )


def cassandra_columns() -> bytes:
    body = fields.integer(2, 4) + fields.integer(4, 4) + fields.integer(3, 4)
    return b"\x84\0\0\0\x08" + fields.blob(body + fields.integer(21_000, 4) + bytes(12 * 21_000))


def mysql_rows() -> bytes:
    def packets(payloads: Iterable[bytes]) -> bytes:
        return b"".join(
            len(payload).to_bytes(3, "little") + b"\1" + payload for payload in payloads
        )

    columns = (bytes(4) + bytes((len(name),)) + name.encode() for name in names(MAX_COLUMNS))
    rows = [b"\xfb" * MAX_COLUMNS] * 900
    end = b"\xfe\0\0\2\0"
    return packets([b"\xfc" + MAX_COLUMNS.to_bytes(2, "little"), *columns, end, *rows, end])


@pytest.mark.parametrize(
    ("name", "replaced", "reply"),
    [
        ("redis", (0, 3), redis_info()),
        ("kafka", (0, 0), kafka_versions()),
        ("kafka", (0, 4), kafka_metadata()),
        ("cassandra", (0, 4), cassandra_columns()),
        ("mysql-replica", (0, 2), mysql_rows()),
        ("elasticsearch", (1, 0), page("200 OK", b'{"a":[' + b"{}," * 340_000 + b"{}]}")),
        ("http", (0, 0), page("200 OK", b'{"up":[' + b"{}," * 21_000 + b"{}]}")),
        ("http", (0, 0), b"HTTP/1.1 200 OK\r\n" + b"a:\n" * 13_000 + b"\r\n"),
    ],
    ids=[
        "redis",
        "kafka-versions",
        "kafka-metadata",
        "cassandra",
        "mysql",
        "elasticsearch",
        "json",
        "headers",
    ],
)
def test_memory_for_a_long_reply(name: str, replaced: tuple[int, int], reply: bytes) -> None:
    """However a server fills its replies, the probe needs only a few times as much memory."""
    harness = HARNESSES[name]
    _, *connections = harness.seeds[0].split(NEXT_CONNECTION)
    connection, at = replaced
    parts = connections[connection].split(NEXT_REPLY)
    connections[connection] = NEXT_REPLY.join((*parts[:at], reply))
    script = NEXT_CONNECTION.join((CLOSE, *connections))
    harness.run(harness.seeds[0])
    tracemalloc.start()
    try:
        verdict = harness.run(script)
        _, peak = tracemalloc.get_traced_memory()
    finally:
        tracemalloc.stop()
    # The servers in memory keep two copies of the script.
    assert peak - 2 * len(script) < MAX_BYTES, verdict
