"""With `#on-timeout=start`, the gate waits for a while, and then opens without a target."""

from collections.abc import Iterator

import pytest

from service_precheck.core.causes import Cause
from service_precheck.core.verdict import Verdict
from service_precheck.engine.state import ExitStatus
from service_precheck.report.words import sentence
from tests.engine.simulated import DOWN, UP, Simulation

START = "#timeout=10s#on-timeout=start"
FINAL = Verdict(Cause.FAILED, "has failed", final=True)


@pytest.fixture
def sim() -> Iterator[Simulation]:
    with Simulation() as made:
        made.returns("up", UP)
        made.returns("down", DOWN)
        made.returns("off", DOWN)
        made.returns("job", FINAL)
        made.up("at5", 5.0)
        made.up("at15", 15.0)
        made.up("at20", 20.0)
        made.up("until3", 0.0, 3.0)
        made.reports("replaced", (0.0, FINAL), (2.0, DOWN), (8.0, UP))
        yield made


@pytest.mark.parametrize(
    ("targets", "seconds", "without"),
    [
        (f"x://down{START}", 10, "x://down"),
        (f"x://at5{START}", 5, ""),
        (f"x://down{START} & x://at20", 20, "x://down"),
        (f"x://up#successes=9999{START}", 10, "x://up"),
        (f"x://down#optional{START}", 0, ""),
        # The target changes while the gate waits for another one.
        (f"x://at15{START} & x://at20", 20, ""),
        (f"x://until3{START} & x://at5", 10, "x://until3"),
        (f"x://until3{START} & x://at20", 20, "x://until3"),
        (f"all(x://at5#timeout=1s, x://up){START} & x://at20", 20, ""),
        (f"all(x://until3, x://up){START} & x://at20", 20, "x://until3"),
        # A failure skips only its own target.
        (f"x://job{START}", 0, "x://job"),
        (f"all(x://job, x://at5){START}", 5, "x://job"),
        (f"all(x://down#timeout=1s, x://at5){START}", 5, "x://down"),
        (f"all(any(x://down)#timeout=1s, x://at5){START}", 5, "x://down"),
        (f"w://replaced{START} & x://at5", 8, ""),
        # A skipped member never counts as ready.
        (f"any(x://down, x://off)#name=cache{START}", 10, "cache"),
        (f"any(x://down{START}, x://at20)", 20, ""),
        (f"any(x://job{START}, x://at20)", 20, ""),
        (f"any(x://at15{START}, x://down)", 15, ""),
        (f"any(all(x://down{START}, x://up), x://at20)", 20, ""),
        (f"quorum(x://down{START}, x://up, x://at20)", 20, ""),
        (f"atleast(2, x://down{START}, x://off{START}, x://at20)", 20, "x://down and x://off"),
        (f"any(x://down{START}, x://job{START})#name=cache", 10, "cache"),
        (f"all(x://down{START}, x://up)#timeout=10s & x://at20", 20, "x://down"),
        (f"not(x://up){START}", 10, "not(x://up)"),
        (f"not(x://up{START})", 10, "not(x://up)"),
    ],
)
def test_gate_opens(sim: Simulation, targets: str, seconds: int, without: str) -> None:
    """The gate opens when nothing is left to wait for, and names the missing targets."""
    outcome = sim.run(*targets.split(" & "), timeout=60)
    assert outcome.status == ExitStatus.OPEN
    assert seconds <= outcome.waited < seconds + 1
    assert sentence(outcome).partition("started without ")[2] == without
    assert not any(state.ready for state in outcome.started_without)
    assert not any(change.state.failed for change in sim.record.changes)


@pytest.mark.parametrize(
    ("targets", "seconds", "status"),
    [
        ("x://down#timeout=10s#on-timeout=fail", 10, 124),
        ("x://down#timeout=2m#on-timeout=start", 60, 124),
        (f"x://down{START} & x://job", 0, 1),
        (f"x://down{START} & x://until3", 60, 124),
        (f"any(x://down{START}, x://off)", 60, 124),
        (f"any(x://down{START}, x://off#timeout=1s)", 10, 124),
        (f"any(x://job{START}, x://job)", 0, 1),
        (f"all(x://down{START}, x://up)#timeout=5s", 5, 124),
        (f"any(all(x://down{START})#timeout=5s, x://off{START})", 10, 124),
        (f"not(all(x://up{START}, x://up))", 60, 124),
    ],
)
def test_gate_stays_closed(sim: Simulation, targets: str, seconds: int, status: int) -> None:
    """The option changes neither other targets, nor earlier timeouts, nor the last check."""
    outcome = sim.run(*targets.split(" & "), timeout=60)
    assert (outcome.status, outcome.started_without) == (status, ())
    assert seconds <= outcome.waited < seconds + 1


def test_keep_waiting(sim: Simulation) -> None:
    """With `--keep-waiting`, a failed Job gets its whole time."""
    outcome = sim.run(f"x://job{START}", keep_waiting=True)
    assert (outcome.status, round(outcome.waited)) == (ExitStatus.OPEN, 10)


def test_attempt_that_hangs(sim: Simulation) -> None:
    """The gate does not need a verdict to skip a target and to report that."""
    sim.takes = 1000.0
    outcome = sim.run(f"x://up#attempt-timeout=1h{START}")
    assert (outcome.status, round(outcome.waited)) == (ExitStatus.OPEN, 10)
    assert [change.state.skipped for change in sim.record.changes] == [True]


def test_check_ignores_the_option(sim: Simulation) -> None:
    """A single look skips nothing."""
    assert sim.run(f"x://job{START}", once=True).status == ExitStatus.FAILED
