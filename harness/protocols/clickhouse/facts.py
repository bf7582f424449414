"""Facts about ClickHouse, for the shared tests."""

from harness.facts import Facts, MutatedReply

FACTS = Facts(
    mutated_replies={
        "clickhouse": (
            MutatedReply(b"200 OK", b"503 OK", "not-ready"),
            MutatedReply(b'"data":\n\t[\n\t\t[1]', b"Code: 81. No db.", "no-such-database"),
        )
    },
    user_alone=True,
    uses_path=True,
)
