"""Facts about S3 and compatible stores, used by the tests that run for every protocol."""

from harness.facts import Facts, MutatedReply

FACTS = Facts(
    speaks="http",
    mutated_replies={"s3": (MutatedReply(b"<Key>", b"<Kex>", "missing-object"),)},
    uses_path=True,
)
