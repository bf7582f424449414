"""Tests with several DNS caches behind one address. The clock and the caches are simulated."""

import random

import pytest

from service_precheck import reading
from service_precheck.core.causes import Cause
from service_precheck.core.errors import NotReady, blocked
from service_precheck.net.attempt import Attempt, Shared
from service_precheck.net.dns import message
from service_precheck.net.dns.message import Answer
from service_precheck.targets.target import Target
from tests.net.dns.simulated import Cache, Clock, Zone, found, make_resolver, negative_answer, wait

NAME = "db.example"
APPEARS = 1010.0


@pytest.mark.parametrize("replicas", [2, 3])
@pytest.mark.parametrize("seed", range(12))
def test_a_name_counts_only_when_no_replica_denies_it(
    monkeypatch: pytest.MonkeyPatch, replicas: int, seed: int
) -> None:
    """Somebody has asked one replica before the gate started, so its negative answer ends first.
    The name is found within a second after the last negative answer has ended, and not before."""
    clock = Clock(monkeypatch)
    caches = [Cache("down", 30, 0.0, lambda now: now >= APPEARS) for _ in range(replicas)]
    caches[0].fill(clock.now - 12)
    choose = random.Random(seed).choice
    zone = Zone(clock, lambda *query: choose(caches).answer(*query))
    assert wait(clock, make_resolver(zone), f"{NAME}.", 60).found is not None
    assert 0 <= clock.now - max(cache.expires() for cache in caches if cache.stored) < 1


def test_a_name_that_was_never_denied_costs_one_query(monkeypatch: pytest.MonkeyPatch) -> None:
    """Only the first answer after a negative answer needs more queries."""
    clock = Clock(monkeypatch)
    exists = True
    zone = Zone(clock, lambda name, *_: found(name) if exists else negative_answer(None))
    resolver = make_resolver(zone)
    counts = []
    for exists in (True, False, True, True):  # noqa: B007 the zone reads it
        zone.queries.clear()
        wait(clock, resolver, f"{NAME}.", 0.001)
        counts.append(len(zone.queries))
    assert counts == [1, 1, 21, 1]


@pytest.mark.parametrize("is_silent", [False, True])
def test_a_slow_server_does_not_keep_the_gate_closed(
    monkeypatch: pytest.MonkeyPatch, is_silent: bool
) -> None:
    """If the queries that confirm a name are slow or get lost, they end after about 0.6 s."""
    clock = Clock(monkeypatch)
    answers = iter([negative_answer(None), found(NAME)])

    def answer(name: str, _rtype: int, _now: float) -> Answer:
        if (scripted := next(answers, None)) is not None:
            return scripted
        clock.sleep(0.3)
        if is_silent:
            raise blocked(Cause.RESOLVER_TIMEOUT, "no answer")
        return found(name)

    result = wait(clock, make_resolver(Zone(clock, answer)), f"{NAME}.", 10)
    assert (len(result.polls), result.found is not None) == (2, True)
    assert clock.now - 1000 < 1


def test_an_expected_value_counts_only_when_all_replicas_have_it(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """After a pod has been replaced, one replica may still return the old pod's address."""
    clock = Clock(monkeypatch)
    replicas = ["10.0.0.1", "10.0.0.1"]
    choose = random.Random(0).choice
    zone = Zone(clock, lambda name, *_: found(name, message.A, choose(replicas)))
    target = reading.parse(f"dns://{NAME}.#expect=10.0.0.2")
    assert isinstance(target, Target)
    shared, states = Shared(make_resolver(zone)), dict[type, object]()

    def is_ready() -> bool:
        try:
            attempt = Attempt(clock.now + 2, shared)
            attempt.states = states
            return target.scheme.probe(target, attempt).ready
        except NotReady:
            return False

    assert not is_ready()
    replicas[0] = "10.0.0.2"
    assert not any(is_ready() for _ in range(50))
    replicas[1] = "10.0.0.2"
    began = clock.now
    assert is_ready()
    assert clock.now - began < 1
