"""Tests for several targets with the same name.

The clock, the threads and the DNS server are simulated.
"""

import random
from itertools import pairwise
from typing import cast

import pytest

from service_precheck.core.causes import Cause
from service_precheck.core.errors import blocked
from service_precheck.core.verdict import Verdict, ready
from service_precheck.engine import prober, schedule
from service_precheck.net.attempt import Attempt
from service_precheck.net.dns import message
from service_precheck.net.dns.message import Answer
from service_precheck.system import clock
from service_precheck.targets.target import Target
from tests.engine.simulated import Simulation
from tests.net.dns.simulated import ROUND_TRIP, Clock, Zone, found, make_resolver, negative_answer

# The pause between two queries for the same name.
SPACING = 0.025


@pytest.fixture(autouse=True)
def without_confirmations(monkeypatch: pytest.MonkeyPatch) -> None:
    """These tests count the queries until the first answer. Others cover the queries after it."""
    monkeypatch.setattr("service_precheck.net.dns.replicas.CONFIRMATIONS", 0)


class Names(Simulation):
    """A simulated gate that looks up the names of its targets.

    They appear `appears` seconds after the gate began. `finds` lists the times at which a target
    has found its name.
    """

    def __init__(self, appears: float) -> None:
        super().__init__()
        self.appears = appears
        self.zone = Zone(cast("Clock", self), self._answer)
        self.resolver = make_resolver(self.zone)
        self.finds: list[float] = []

    def sleep(self, duration: float) -> None:
        """Advance the clock."""
        self.now += duration

    def _answer(self, name: str, _rtype: int, now: float) -> Answer:
        return found(name) if now - self.begun >= self.appears else negative_answer(None)

    def _probe(self, target: Target, attempt: Attempt) -> Verdict:
        types = (message.A, message.AAAA)
        self.resolver.find(target.host, types, attempt.deadline, since=attempt.since)
        self.finds.append(self.now - self.begun)
        return ready("resolves")


def wait(monkeypatch: pytest.MonkeyPatch, appears: float, seed: int, *targets: str) -> Names:
    """Run a gate with random delays until it opens."""
    with Names(appears) as sim:
        monkeypatch.setattr(clock, "sleep", sim.sleep)
        monkeypatch.setattr(prober, "_draw", random.Random(seed).random)
        assert sim.run(*targets).ready
    return sim


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(3))
@pytest.mark.parametrize("appears", [0.7, 3.0, 20.0, 120.0])
def test_targets_with_the_same_name_share_negative_answers(
    monkeypatch: pytest.MonkeyPatch, appears: float, seed: int
) -> None:
    """Three targets with the same name need hardly more queries than one.

    Each of them still finds the name within the usual delay.
    """
    alone = wait(monkeypatch, appears, seed, "x://db.")
    three = wait(monkeypatch, appears, seed, *(f"x://db.#name={n}" for n in range(3)))
    assert len(three.zone.queries) <= len(alone.zone.queries) + 6
    delay = max(
        2 * schedule.MIN_UNREACHED_DELAY_SECONDS,
        min(schedule.DELAY_RATIO * appears, schedule.ceiling(appears, name_is_missing=True)),
    )
    assert max(alone.finds) <= appears + delay + ROUND_TRIP
    # At the end, each target sends a query of its own.
    assert max(three.finds) <= appears + delay + 3 * (SPACING + ROUND_TRIP)


def test_only_a_missing_name_gets_shorter_delays() -> None:
    """For five minutes, the gate retries a missing name sooner than other targets.

    It does not if DNS fails, or if the attempt has also connected to a server.
    """

    class Hosts(Simulation):
        def _probe(self, target: Target, attempt: Attempt) -> Verdict:
            if target.host == "listed":
                attempt.accepted.append("192.0.2.1:9092")
            return super()._probe(target, attempt)

    def delays(name: str, cause: Cause, start: float) -> set[float]:
        with Hosts() as sim:
            sim.returns(name, Verdict(cause, "no address"))
            sim.run(f"x://{name}", timeout=start + 10)
        return {round(b - a, 2) for a, b in pairwise(sim.probed[name]) if a > start}

    assert delays("missing", Cause.NAME_NOT_FOUND, 60) == {0.55}
    assert min(delays("missing", Cause.NAME_NOT_FOUND, 300)) >= 1
    assert delays("failing", Cause.RESOLVER_FAILURE, 60) == {0.95}
    assert delays("listed", Cause.NAME_NOT_FOUND, 60) == {0.95}


def test_only_a_new_look_up_proves_that_a_target_is_gone() -> None:
    """Below `not`, an attempt uses no earlier look-up, neither a negative answer nor an address."""
    allowed: dict[str, list[bool]] = {}

    class Fields(Simulation):
        def _probe(self, target: Target, attempt: Attempt) -> Verdict:
            may = [attempt.reuses_addresses, attempt.since <= self.now]
            assert allowed.setdefault(target.host, may) == may
            if self.now - self.begun < 1:
                raise blocked(Cause.OVERLOADED, "busy")
            if target.host == "gone":
                raise blocked(Cause.REFUSED, "refused the connection")
            return ready("accepts connections")

    with Fields() as sim:
        assert sim.run("x://here", "not(x://gone)").ready
    assert allowed == {"here": [True, True], "gone": [False, False]}
