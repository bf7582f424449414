"""Facts about etcd, used by the tests that run for every protocol."""

from harness.facts import Facts, MutatedReply

FACTS = Facts(
    speaks="grpc",
    mutated_replies={
        "etcd": (MutatedReply(b"\x18\x02 \x02 \x01", b"\x18\x02 \x02 \x00", "missing-object"),)
    },
)
