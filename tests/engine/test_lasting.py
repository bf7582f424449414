"""Tests for the moment at which the gate gives advice. The clock is simulated."""

import pytest

from service_precheck.core.causes import Cause
from service_precheck.core.verdict import Verdict
from tests.engine.simulated import DOWN, UP, Simulation


def lasting(simulation: Simulation) -> list[tuple[int, str, Cause | None]]:
    """Return the second, the name and the cause of each call of the report's method `lasted`."""
    return [
        (round(call.at), call.state.name, call.state.cause) for call in simulation.record.lasting
    ]


def test_each_cause_that_lasts_gets_advice_once() -> None:
    """A cause counts after five seconds, even if no attempt is due then. A short one does not."""
    starting = Verdict(Cause.STARTING, "is starting", retry_after=20.0)
    missing = Verdict(Cause.NAME_NOT_FOUND, "no such name")
    with Simulation() as simulation:
        simulation.script("a", lambda t: missing if t < 3 else DOWN if t < 20 else starting)
        simulation.script("b", lambda t: DOWN if t < 4 else UP)
        simulation.run("x://a", "x://b", timeout=100.0)
    assert lasting(simulation) == [(8, "x://a", Cause.REFUSED), (25, "x://a", Cause.STARTING)]


def test_a_cause_that_returns_gets_advice() -> None:
    """Its first appearance was too short for advice, and the second one is not reported as news."""
    starting = Verdict(Cause.STARTING, "is starting")
    with Simulation() as simulation:
        simulation.script("a", lambda t: starting if 2 < t < 12 else DOWN)
        simulation.run("x://a", timeout=100.0)
    assert [cause for _, _, cause in lasting(simulation)] == [Cause.STARTING, Cause.REFUSED]


def test_causes_that_alternate_get_advice_once() -> None:
    """Otherwise, the log would get a hint every few seconds."""
    starting = Verdict(Cause.STARTING, "is starting")
    with Simulation() as simulation:
        simulation.script("a", lambda t: starting if t // 8 % 2 else DOWN)
        simulation.run("x://a", timeout=100.0)
    assert len(lasting(simulation)) == 2


@pytest.mark.parametrize(
    "target", ["x://down#optional", "any(x://down, x://up)", "x://down#timeout=1s#on-timeout=start"]
)
def test_only_a_blocking_target_gets_advice(target: str) -> None:
    """A target that is not ready needs no advice if the gate does not wait for it."""
    with Simulation() as simulation:
        simulation.returns("up", UP)
        simulation.returns("down", DOWN)
        simulation.returns("late", DOWN)
        simulation.run(target, "x://late", timeout=20.0)
    assert lasting(simulation) == [(5, "x://late", Cause.REFUSED)]
