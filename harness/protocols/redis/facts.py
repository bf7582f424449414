"""Facts about Redis and Valkey, used by the tests that run for every protocol."""

from harness.facts import Facts, MutatedReply

FACTS = Facts(
    mutated_replies={
        "redis": (
            MutatedReply(b"role:master", b"role:slave\r", "not-ready"),
            MutatedReply(b"\r\n:1\r\n", b"\r\n:0\r\n", "missing-object"),
        ),
        "redis-cluster": (
            MutatedReply(b"cluster_state:ok", b"cluster_state:no", "not-ready"),
            MutatedReply(b"\r\n:1\r\n", b"\r\n:0\r\n", "missing-object"),
        ),
    },
    user_alone=True,
    uses_path=True,
)
