"""Try a Cassandra cluster with the driver cassandra-driver, to compare with the probe.

    with Driver() as driver:
        driver.works(node.place, "SELECT * FROM shop.orders", level="QUORUM")

The driver runs in its own process, because it leaves threads behind.
"""

import multiprocessing
import ssl
from concurrent.futures import ProcessPoolExecutor
from typing import TYPE_CHECKING, Self

from cassandra import ConsistencyLevel, DriverException
from cassandra.auth import PlainTextAuthProvider
from cassandra.cluster import Cluster, NoHostAvailable
from cassandra.query import SimpleStatement

if TYPE_CHECKING:
    from collections.abc import Sequence
    from types import TracebackType


class Driver:
    """The driver in a process of its own. Each method makes one attempt."""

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
        *statements: str,
        level: str = "LOCAL_ONE",
        **options: str,
    ) -> bool:
        """Return True if the driver can connect and run these statements at a consistency level.

        `options` may contain `user`, `password`, `keyspace`, and `ca`, a file with the authority's
        certificate.
        """
        return self._process.submit(_works, place, statements, level, options).result(60)


def _works(place: str, statements: Sequence[str], level: str, options: dict[str, str]) -> bool:
    host, _, port = place.rpartition(":")
    login = None
    if "user" in options:
        login = PlainTextAuthProvider(options["user"], options["password"])
    context = ssl.create_default_context(cafile=options["ca"]) if "ca" in options else None
    with Cluster(
        [host], int(port), auth_provider=login, ssl_context=context, connect_timeout=3
    ) as cluster:
        try:
            session = cluster.connect(options.get("keyspace"))
            number = ConsistencyLevel.name_to_value[level]
            for statement in statements:
                session.execute(SimpleStatement(statement, consistency_level=number), timeout=10)
        except NoHostAvailable, DriverException:
            return False
    return True
