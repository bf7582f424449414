"""Try a Kafka cluster with the driver kafka-python, to compare with the probe.

    with Driver() as driver:
        driver.works(kafka.place, "orders")

The driver runs in its own process, because it leaves threads and sockets behind when it cannot
connect.
"""

import contextlib
import multiprocessing
import warnings
from concurrent.futures import ProcessPoolExecutor
from typing import TYPE_CHECKING, Self

with warnings.catch_warnings():
    # The driver uses a deprecated function of the standard library.
    warnings.simplefilter("ignore", DeprecationWarning)
    import kafka
    import kafka.admin
    import kafka.errors
    from kafka.net.sasl.oauth import AbstractTokenProvider

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping
    from types import TracebackType

__all__ = ["Driver", "Token", "kafka"]

_FAILURES = (kafka.errors.KafkaError, OSError)


class Token(AbstractTokenProvider):  # type: ignore[misc]
    """Gives the driver one fixed token."""

    def __init__(self, value: str) -> None:
        self._value = value

    def token(self) -> str:
        return self._value


class Driver:
    """The driver in a process of its own.

    Each method makes one attempt. The driver receives the settings in `options`.
    """

    def __enter__(self) -> Self:
        self._process = ProcessPoolExecutor(1, multiprocessing.get_context("spawn"))
        return self

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        traceback: TracebackType | None,
    ) -> None:
        self._process.shutdown()

    def works(
        self,
        place: str,
        topic: str = "orders",
        seconds: float = 3,
        options: Mapping[str, object] | None = None,
    ) -> bool:
        """Return True if the driver can send a message to each partition of a topic."""
        return self._run(_works, place, topic, int(seconds * 1000), dict(options or {}))

    def answers(self, place: str) -> bool:
        """Return True if the driver finds a broker."""
        return self._run(_answers, place)

    def _run(self, function: Callable[..., bool], *arguments: object) -> bool:
        return self._process.submit(function, *arguments).result(60)


def _works(place: str, topic: str, limit: int, options: dict[str, object]) -> bool:
    with contextlib.suppress(*_FAILURES):
        producer = kafka.KafkaProducer(
            bootstrap_servers=place,
            bootstrap_timeout_ms=limit,
            max_block_ms=limit,
            request_timeout_ms=limit,
            delivery_timeout_ms=limit + 100,
            enable_idempotence=False,
            retries=0,
            **({"acks": 1} | options),
        )
        try:
            partitions = producer.partitions_for(topic)
            for partition in partitions:
                producer.send(topic, b"here", partition=partition).get(limit / 1000)
            return bool(partitions)
        finally:
            producer.close(0)
    return False


def _answers(place: str) -> bool:
    with contextlib.suppress(*_FAILURES):
        client = kafka.KafkaAdminClient(bootstrap_servers=place, bootstrap_timeout_ms=300)
        try:
            return bool(client.describe_cluster()["brokers"])
        finally:
            client.close()
    return False
