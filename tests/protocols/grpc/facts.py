"""Facts about gRPC, used by the tests that run for every protocol."""

from __future__ import annotations

from tests.helpers.facts import Facts, Lie

FACTS = Facts(
    tested=("grpcio 1.85",),
    lies={"grpc": (Lie(b"\x00\x02\x08\x01", b"\x00\x02\x08\x02", "not-ready"),)},
)
