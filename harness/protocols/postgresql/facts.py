"""Facts about PostgreSQL, used by the tests that run for every protocol."""

from harness.facts import Facts, MutatedReply

FACTS = Facts(
    mutated_replies={
        "postgresql": (
            MutatedReply(b"\x01f\x00\x00\x00\x03off", b"\x01t\x00\x00\x00\x03off", "read-only"),
            MutatedReply(b"v=x", b"v=A", "protocol"),
        ),
        "postgresql-migration": (
            MutatedReply(
                b"\x0242\x00\x00\x00\x01t", b"\x0242\x00\x00\x00\x01f", "migration-pending"
            ),
        ),
        "postgresql-standby": (
            MutatedReply(b"\x01t\x00\x00\x00\x02on", b"\x01f\x00\x00\x00\x02on", "not-ready"),
        ),
        "postgresql-stranger": (MutatedReply(b"NR", b"NQ", "protocol"),),
        "postgresql-tls": (
            MutatedReply(b"\x01f\x00\x00\x00\x03off", b"\x01t\x00\x00\x00\x03off", "read-only"),
            MutatedReply(b"v=i", b"v=A", "protocol"),
        ),
    },
    needs_login=(
        *("#role=primary", "#max-lag=3s", "#table=a", "#query=SELECT 1"),
        *(
            "#migration=1#migration-tool=rails",
            "#column=a.b",
            "#privilege=create",
            "#extension=vector",
        ),
    ),
    user_alone=True,
    uses_path=True,
)
