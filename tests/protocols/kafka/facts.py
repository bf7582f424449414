"""Facts about Kafka, used by the tests that run for every protocol."""

from __future__ import annotations

from tests.bed.facts import Facts, Lie, load

FACTS = Facts(
    tested=("Kafka 4.4",),
    loads={
        "kafka": load(
            "net.digests",
            "net.fields",
            "net.scram",
            "targets.credentials",
            "targets.hosts",
            *(
                f"protocols.kafka.{part}"
                for part in ("client", "cluster", "errors", "login", "messages", "options")
            ),
            builtin=("_sha2",),
        )
    },
    lies={"kafka": (Lie(b"v=", b"v=A", "protocol"),)},
)
