"""Facts about memcached, for the shared tests."""

from harness.facts import Facts, MutatedReply

FACTS = Facts(
    mutated_replies={
        "memcached": (MutatedReply(b"END", b"SERVER_ERROR backend failure", "not-ready"),)
    },
)
