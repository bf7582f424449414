"""Facts about MongoDB, used by the tests that run for every protocol."""

from harness.facts import Facts, MutatedReply

FACTS = Facts(
    # A login hashes the password 10,000 to 15,000 times. The gate loads OpenSSL (`_hashlib`) for
    # this.
    mutated_replies={
        "mongodb": (
            MutatedReply(b"ismaster\x00\x01", b"ismaster\x00\x00", "starting"),
            MutatedReply(b"rs0", b"rs1", "missing-object"),
            MutatedReply(b"v=j", b"v=k", "protocol"),
        )
    },
    user_alone=True,
    uses_path=True,
)
