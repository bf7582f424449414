"""Facts about NATS, for the shared tests."""

from harness.facts import Facts, MutatedReply

FACTS = Facts(
    mutated_replies={
        "nats": (
            MutatedReply(b'"num_replicas":1', b'"num_replicas":3', "no-leader"),
            MutatedReply(b"PONG\r\n", b"-ERR\r\n", "protocol"),
        )
    },
    user_alone=True,
)
