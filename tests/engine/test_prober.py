"""Tests for a prober with a fixed pause between attempts, which the monitor uses."""

from collections.abc import Iterator
from typing import TYPE_CHECKING, cast

import pytest

from service_precheck.core.causes import Cause
from service_precheck.core.verdict import Verdict
from service_precheck.engine.prober import FOREVER, Prober
from service_precheck.engine.tree import Tree
from service_precheck.reading import parse_all
from tests.engine.simulated import DOWN, UP, Simulation

if TYPE_CHECKING:
    from service_precheck.engine.workers import Workers


@pytest.fixture
def sim() -> Iterator[Simulation]:
    with Simulation() as made:
        yield made


def verdicts(sim: Simulation, text: str, pause: float, until: float) -> list[tuple[float, bool]]:
    """Probe a target again after each `pause`.

    Return when each verdict arrived, and whether it was "ready".
    """
    tree = Tree(parse_all([(text, "")]), sim.begun)
    prober = Prober(tree, sim.begun, workers=cast("Workers", sim))
    (leaf,) = tree.leaves
    prober.probe_at(leaf, sim.now)
    found = []
    while sim.now < sim.begun + until:
        for due in prober.due(sim.now):
            prober.start(due, FOREVER)
        news = prober.take(min(prober.next_due, sim.begun + until) - sim.now)
        if news is not None:
            tree.note(*news)
            prober.retry(*news, pause)
            found.append((round(sim.now - sim.begun, 3), news[1].ready))
    return found


def test_pause_replaces_the_schedule(sim: Simulation) -> None:
    """The prober probes a target at this interval, whether it is ready or not."""
    sim.returns("a", UP, DOWN, UP)
    assert verdicts(sim, "x://a", 10.0, 35.0) == [
        (0.0, True),
        (10.0, False),
        (20.0, True),
        (30.0, True),
    ]


def test_server_can_demand_a_longer_pause(sim: Simulation) -> None:
    """The prober waits longer if the server's reply requires it."""
    sim.returns("a", Verdict(Cause.OVERLOADED, "too many requests", retry_after=25.0), UP)
    assert verdicts(sim, "x://a", 10.0, 40.0) == [(0.0, False), (25.0, True), (35.0, True)]


def test_refused_logins_keep_their_own_pauses(sim: Simulation) -> None:
    """After refused logins, the pauses grow whatever `pause` is, because servers lock accounts."""
    sim.returns("a", Verdict(Cause.AUTH_REFUSED, "login refused"))
    times = [at for at, _ in verdicts(sim, "x://a", 0.5, 80.0)]
    assert times == [0.0, 10.0, 30.0, 70.0]


def test_watch_repeats_its_last_verdict(sim: Simulation) -> None:
    """A watch reports each change only once.

    After each pause without a change, its last verdict counts again.
    """
    sim.reports("a", (0.0, UP), (1.5, DOWN))
    assert verdicts(sim, "w://a", 1.0, 4.0) == [
        (0.0, True),
        (1.0, True),
        (1.5, False),
        (2.5, False),
        (3.5, False),
    ]
    assert sim.watched == {"a": [0.0]}
