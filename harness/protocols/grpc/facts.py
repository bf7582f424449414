"""Facts about gRPC, used by the tests that run for every protocol."""

from harness.facts import Facts, MutatedReply

FACTS = Facts(
    mutated_replies={
        "grpc": (MutatedReply(b"\x00\x02\x08\x01", b"\x00\x02\x08\x02", "not-ready"),)
    },
)
