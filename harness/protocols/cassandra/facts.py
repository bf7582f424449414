"""Facts about Cassandra, used by the tests that run for every protocol."""

from harness.facts import Facts, MutatedReply

FACTS = Facts(
    tested=("Cassandra 5.0",),
    mutated_replies={
        "cassandra": (MutatedReply(b"partition_key", b"regular-value", "missing-object"),)
    },
    uses_path=True,
)
