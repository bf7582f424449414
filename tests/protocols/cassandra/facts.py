"""Facts about Cassandra, used by the tests that run for every protocol."""

from __future__ import annotations

from tests.bed.facts import Facts, Lie, load

FACTS = Facts(
    tested=("Cassandra 5.0",),
    loads={
        "cassandra": load(
            "net.fields",
            "targets.credentials",
            "targets.hosts",
            "protocols.cassandra.client",
            "protocols.cassandra.options",
        )
    },
    lies={"cassandra": (Lie(b"partition_key", b"regular-value", "missing-object"),)},
    uses_path=True,
)
