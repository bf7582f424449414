"""Facts about Temporal, used by the tests that run for every protocol."""

from harness.facts import Facts, MutatedReply

FACTS = Facts(
    mutated_replies={
        "temporal": (
            MutatedReply(b"\x00\x02\x08\x01", b"\x00\x02\x08\x02", "not-ready"),
            MutatedReply(b"\n\x07default", b"\n\x07another", "protocol"),
            MutatedReply(b"default\x10\x01", b"default\x10\x02", "not-ready"),
        )
    },
    uses_path=True,
)
