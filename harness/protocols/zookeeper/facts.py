"""Facts about ZooKeeper, used by the tests that run for every protocol."""

from harness.facts import Facts, MutatedReply

FACTS = Facts(
    mutated_replies={
        "zookeeper": (MutatedReply(b"Mode: standalone", b"Mode: follower\n\n", "not-ready"),)
    },
    uses_path=True,
)
