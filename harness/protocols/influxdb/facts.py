"""Facts about InfluxDB, used by the tests that run for every protocol."""

from harness.facts import Facts, MutatedReply

FACTS = Facts(
    mutated_replies={
        "influxdb": (
            MutatedReply(b"204 No Content", b"503 No Content", "not-ready"),
            MutatedReply(b"404 Not Found", b"503 Not Found", "not-ready"),
        )
    },
    user_alone=True,
    uses_path=True,
)
