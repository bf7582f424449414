"""Facts about Temporal, used by the tests that run for every protocol."""

from __future__ import annotations

from tests.bed.facts import Facts, Lie, load

FACTS = Facts(
    tested=("Temporal 1.31",),
    loads={
        "temporal": load(
            *("net.grpc", "net.hpack", "net.http2", "net.protobuf"),
            *("protocols.grpc.options", "protocols.grpc.probe"),
        )
    },
    lies={
        "temporal": (
            Lie(b"\x00\x02\x08\x01", b"\x00\x02\x08\x02", "not-ready"),
            Lie(b"\n\x07default", b"\n\x07another", "protocol"),
            Lie(b"default\x10\x01", b"default\x10\x02", "not-ready"),
        )
    },
    uses_path=True,
)
