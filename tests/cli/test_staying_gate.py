"""The containers that a gate with `--ready-file` keeps watching."""

import pytest

from service_precheck.cli import ready_file
from service_precheck.engine.state import State


def state(host: str, *members: State, ready: bool = True, optional: bool = False) -> State:
    return State(host, host, ready=ready, optional=optional, host=host, ip="::1", members=members)


def test_only_required_containers_count(monkeypatch: pytest.MonkeyPatch) -> None:
    """The gate does not end for an optional target, an unready member or a host with a domain."""
    monkeypatch.setattr(ready_file._Server, "_look_up", lambda _: set())
    group = state("", state("up:1"), state("down:1", ready=False))
    states = (state("db:1"), state("cache:1", optional=True), state("api.example.org:1"), group)
    assert [server.name for server in ready_file._servers(states)] == ["db", "up"]
