"""Facts about PostgreSQL, used by the tests that run for every protocol."""

from __future__ import annotations

from tests.helpers.facts import Facts, Lie

FACTS = Facts(
    tested=("PostgreSQL 15", "PgBouncer 1.18"),
    lies={
        "postgresql": (
            Lie(b"\x01f\x00\x00\x00\x03off", b"\x01t\x00\x00\x00\x03off", "read-only"),
            Lie(b"v=w", b"v=A", "protocol"),
        ),
        "postgresql-migration": (
            Lie(b"\x0242\x00\x00\x00\x01t", b"\x0242\x00\x00\x00\x01f", "migration-pending"),
        ),
        "postgresql-standby": (
            Lie(b"\x01t\x00\x00\x00\x02on", b"\x01f\x00\x00\x00\x02on", "not-ready"),
        ),
        "postgresql-stranger": (Lie(b"NR", b"NQ", "protocol"),),
        "postgresql-tls": (
            Lie(b"\x01f\x00\x00\x00\x03off", b"\x01t\x00\x00\x00\x03off", "read-only"),
            Lie(b"v=I", b"v=A", "protocol"),
        ),
    },
    needs_login=(
        *("#role=primary", "#max-lag=3s", "#table=a", "#query=SELECT 1", "/shop"),
        *("#migration=1", "#column=a.b", "#privilege=create", "#extension=vector"),
    ),
    path="a database",
    user_alone=True,
    uses_path=True,
)
