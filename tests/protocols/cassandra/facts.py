"""Facts about Cassandra, used by the tests that run for every protocol."""

from __future__ import annotations

from tests.helpers.facts import Facts, Lie

FACTS = Facts(
    tested=("Cassandra 5.0",),
    lies={"cassandra": (Lie(b"partition_key", b"regular-value", "missing-object"),)},
    uses_path=True,
)
