"""Facts about Kafka, used by the tests that run for every protocol."""

from __future__ import annotations

from tests.helpers.facts import Facts, Lie

FACTS = Facts(
    tested=("Kafka 4.4",),
    lies={"kafka": (Lie(b"v=", b"v=A", "protocol"),)},
)
