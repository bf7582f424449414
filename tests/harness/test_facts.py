"""Tests of the facts that the shared tests derive for each scheme."""

import pytest

from harness.facts import protocol_of
from service_precheck.targets import schemes


@pytest.mark.parametrize(
    ("scheme", "protocol"),
    [("tcp", "tcp"), ("rediss", "redis"), ("https", "http"), ("s3s", "http"), ("etcd", "grpc")],
)
def test_the_protocol_of_a_scheme(scheme: str, protocol: str) -> None:
    """A TLS variant speaks the protocol of its plain scheme. A service may speak HTTP or gRPC."""
    assert protocol_of(scheme) == protocol


@pytest.mark.parametrize("protocol", ["http", "grpc"])
def test_a_new_service_needs_only_its_line(protocol: str, monkeypatch: pytest.MonkeyPatch) -> None:
    """The line in `BUILT_IN` is enough to find the protocol of a service in that protocol's
    folder."""
    monkeypatch.setitem(schemes.BUILT_IN, "new", f"{protocol}.new")
    assert protocol_of("new") == protocol
