"""Facts about Kafka, used by the tests that run for every protocol."""

from harness.facts import Facts, MutatedReply

FACTS = Facts(
    mutated_replies={"kafka": (MutatedReply(b"v=", b"v=A", "protocol"),)},
)
