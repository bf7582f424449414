"""A hint is short, and fits its target."""

import pytest

from service_precheck.core.causes import Cause
from service_precheck.core.verdict import Verdict
from service_precheck.engine.state import State
from service_precheck.report import words
from tests.engine.simulated import UP, Simulation


@pytest.mark.parametrize("cause", Cause)
def test_a_verdict_without_a_hint_points_to_its_cause(cause: Cause) -> None:
    """The reference entry covers all schemes, so most of it would be wrong for this target."""
    text = words.remedy(State("db", "db", ready=False, verdict=Verdict(cause, "failed")))
    assert text.endswith(f"run `precheck help {cause}`")
    assert len(text) < 120


@pytest.mark.parametrize(("cause", "hint"), [(Cause.REFUSED, ""), (Cause.ALARM, "advice")])
def test_a_target_that_has_worked(cause: Cause, hint: str) -> None:
    """Its address is right, so only advice about the server's state remains."""
    down = Verdict(cause, "failed", "advice")
    with Simulation() as simulation:
        simulation.returns("new", down)
        simulation.returns("old", UP, down)
        outcome = simulation.run("x://new", "x://old#successes=2", timeout=10.0)
    assert [state.verdict and state.verdict.hint for state in outcome.states] == ["advice", hint]
