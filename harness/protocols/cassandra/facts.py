"""Facts about Cassandra, used by the tests that run for every protocol."""

from harness.facts import Facts, MutatedReply

FACTS = Facts(
    mutated_replies={
        "cassandra": (MutatedReply(b"partition_key", b"regular-value", "missing-object"),)
    },
    uses_path=True,
)
