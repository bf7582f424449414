"""Tests for optional targets: the gate reports them, but does not wait for them."""

from collections.abc import Iterator

import pytest

from service_precheck.core.causes import Cause
from service_precheck.core.verdict import Verdict
from service_precheck.engine.gate import OPTIONAL_GRACE_SECONDS
from service_precheck.engine.state import ExitStatus, blocking, unready_optional
from service_precheck.net.stream import SETTLE_SECONDS
from service_precheck.report.words import sentence
from tests.engine.simulated import DOWN, UP, Simulation

FINAL = Verdict(Cause.FAILED, "can never become ready", final=True)


@pytest.fixture
def sim() -> Iterator[Simulation]:
    with Simulation() as made:
        yield made


@pytest.mark.parametrize(
    "optional", ["x://cache#optional", "any(x://cache, x://spare)#optional", "not(x://up)#optional"]
)
def test_gate_opens_without_an_optional_target(sim: Simulation, optional: str) -> None:
    """The gate opens as soon as all other targets are ready.

    The outcome lists the optional ones, too.
    """
    sim.up("db", 10.0)
    sim.returns("cache", DOWN)
    sim.returns("spare", DOWN)
    sim.returns("up", UP)
    outcome = sim.run("x://db", optional)
    assert outcome.status == ExitStatus.OPEN
    assert 10.0 <= outcome.waited < 11.0
    db, cache = outcome.states
    assert (db.ready, db.optional, cache.ready, cache.optional) == (True, False, False, True)
    assert (blocking(outcome.states), unready_optional(outcome.states)) == ([], [cache])


def test_first_result_of_an_optional_target_is_reported(sim: Simulation) -> None:
    """All targets are up, but the first attempt on an optional one takes a little longer.

    The gate waits for it, to report that it is ready.
    """
    sim.takes = OPTIONAL_GRACE_SECONDS / 2
    sim.returns("cache", UP)
    outcome = sim.run("x://cache#optional")
    assert outcome.waited == pytest.approx(OPTIONAL_GRACE_SECONDS / 2)
    assert outcome.states[0].ready


@pytest.mark.parametrize(("comes", "opens"), [(0.0, OPTIONAL_GRACE_SECONDS), (10.0, 10.0)])
def test_silent_optional_target_costs_almost_nothing(
    sim: Simulation, comes: float, opens: float
) -> None:
    """If an optional target does not reply, the gate opens after 0.2 s, or when the last required
    target is ready."""
    sim.reports("db", (0.0, UP if not comes else DOWN), (comes, UP))
    sim.returns("cache", UP)
    sim.takes = 20.0
    outcome = sim.run("w://db", "x://cache#optional")
    assert outcome.status == ExitStatus.OPEN
    assert outcome.waited == pytest.approx(opens, abs=0.001)
    assert outcome.states[1].verdict is None


def test_optional_target_is_not_checked_again(sim: Simulation) -> None:
    """Before the gate opens, it probes ready targets again, but not optional ones."""
    sim.returns("a", UP)
    sim.returns("cache", UP)
    sim.up("db", 30.0)
    sim.run("x://a", "x://cache#optional", "x://db")
    assert (len(sim.probed["a"]), len(sim.probed["cache"])) == (2, 1)


def test_failed_optional_target_does_not_end_the_gate(sim: Simulation) -> None:
    """The gate keeps waiting for db, although one optional target has failed, and the timeout of
    another one has passed."""
    sim.up("db", 10.0)
    sim.returns("job", FINAL)
    sim.returns("cache", DOWN)
    outcome = sim.run("x://db", "x://job#optional", "x://cache#optional#timeout=5s")
    assert outcome.status == ExitStatus.OPEN
    assert [state.failed for state in outcome.states] == [False, True, True]


@pytest.mark.parametrize(
    ("cause", "status"), [(DOWN, ExitStatus.TIMED_OUT), (FINAL, ExitStatus.FAILED)]
)
def test_optional_target_does_not_open_the_gate(
    sim: Simulation, cause: Verdict, status: int
) -> None:
    """A ready optional target does not replace a required one."""
    sim.returns("db", cause)
    sim.returns("cache", UP)
    assert sim.run("x://db", "x://cache#optional", timeout=5.0).status == status


def test_single_check_has_a_result_for_every_target(sim: Simulation) -> None:
    """`precheck check` waits for the results on optional targets, too.

    They do not change the outcome.
    """
    sim.takes = 2.0
    sim.returns("cache", DOWN)
    outcome = sim.run("x://cache#optional", once=True)
    assert (outcome.status, outcome.waited, outcome.states[0].cause) == (
        ExitStatus.OPEN,
        2.0,
        "refused",
    )


def test_healthy_optional_port_has_time_to_settle(sim: Simulation) -> None:
    """A port that sends nothing is ready only after the connection has stayed open for a moment."""
    sim.takes = SETTLE_SECONDS + 0.05
    sim.returns("cache", UP)
    assert sim.run("x://cache#optional").states[0].ready


@pytest.mark.parametrize("target", ["x://a", "any(x://a, x://b)"])
def test_optional_target_without_a_result_is_not_called_unready(
    sim: Simulation, target: str
) -> None:
    """The target may be healthy, so the last line says only that its first attempt has not
    ended."""
    sim.takes = 2.0
    sim.returns("a", UP)
    sim.returns("b", UP)
    outcome = sim.run(f"{target}#name=cache#optional")
    assert sentence(outcome).endswith(": cache is optional and still being checked")
