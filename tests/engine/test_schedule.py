"""Tests for the delays between attempts.

The delays determine how late a gate notices a ready target, how often it probes, and whether many
gates probe at the same moment.
"""

from __future__ import annotations

import itertools
import random
from collections.abc import Callable

import pytest
from hypothesis import given
from hypothesis import strategies as st

from service_precheck.engine.schedule import MAX_DELAY_SECONDS, ceiling, next_wait, refused_wait

MIN_INTERVALS = [0.001, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1.0, 2.0]
# Each function returns the jitter of an attempt, a number from 0 to 1.
WORST: dict[str, Callable[[int], float]] = {
    "most": lambda attempt: 0.0 if attempt == 1 else 0.999999,
    "least": lambda attempt: 0.999999 if attempt == 1 else 0.0,
    "all low": lambda _: 0.0,
    "all high": lambda _: 0.999999,
}


def probes(
    duration: float,
    min_interval: float,
    draw: Callable[[int], float],
    interval: float | None = None,
    takes: float = 0.0,
) -> list[float]:
    """Return the times of all attempts in a wait, if each attempt takes `takes` seconds."""
    now, moments = 0.0, []
    while now < duration:
        moments.append(now)
        now += takes
        now += next_wait(now, len(moments), min_interval, draw(len(moments)), interval)
    return moments


@pytest.mark.slow
@pytest.mark.parametrize("min_interval", MIN_INTERVALS)
@pytest.mark.parametrize("draw", WORST)
def test_number_of_probes_is_bounded(min_interval: float, draw: str) -> None:
    """Whatever the jitter, there are at most 520 probes in five minutes and 1,300 in an hour."""
    assert len(probes(300, min_interval, WORST[draw])) <= 520
    assert len(probes(3600, min_interval, WORST[draw])) <= 1300


@pytest.mark.slow
@given(st.floats(0.0001, 5), st.integers(), st.floats(0, 0.05))
def test_number_of_probes_is_bounded_with_random_jitter(
    min_interval: float, seed: int, takes: float
) -> None:
    """For any minimum delay and any length of the attempts, there are at most 520 probes in five
    minutes and 1,300 in an hour."""
    source = random.Random(seed)
    moments = probes(3600, min_interval, lambda _: source.random(), takes=takes)
    assert sum(moment < 300 for moment in moments) <= 520
    assert len(moments) <= 1300


@pytest.mark.parametrize("min_interval", MIN_INTERVALS)
@pytest.mark.parametrize("draw", WORST)
def test_delays_are_bounded(min_interval: float, draw: str) -> None:
    """A delay is at most 2% of the time waited so far, and at most a second in the first five
    minutes. Only the minimum delay may exceed these limits. No delay is longer than 30 s."""
    moments = probes(7200, min_interval, WORST[draw])
    minimum = max(min_interval, 0.025)
    for place, (before, after) in enumerate(itertools.pairwise(moments)):
        pause = after - before
        assert pause <= max(minimum * (2 if place == 0 else 1), 0.02 * before) + 1e-9
        if before < 300:
            assert pause <= max(1.0, 2 * minimum) + 1e-9
        else:
            assert pause <= max(minimum, before / 300) + 1e-9
        assert pause <= MAX_DELAY_SECONDS + 1e-9


@given(
    st.floats(0, 1e7),
    st.integers(1, 10**6),
    st.floats(0, 60),
    st.floats(0, 1, exclude_max=True),
    st.none() | st.floats(0.001, 3600),
)
def test_delay_is_between_the_shortest_and_the_longest(
    waited: float, attempts: int, min_interval: float, draw: float, interval: float | None
) -> None:
    """Each delay is at least the minimum.

    It is at most the maximum, or twice the minimum if that is longer.
    """
    pause = next_wait(waited, attempts, min_interval, draw, interval)
    minimum = max(min_interval, 0.025)
    maximum = ceiling(waited) if interval is None else interval
    assert pause >= minimum
    assert pause <= max(2 * minimum, maximum)


def test_longest_delay() -> None:
    """In the first five minutes, the maximum delay is just below a second.

    Then it grows to 30 s.
    """
    moments = (0, 1, 285, 300, 600, 9000, 10**6)
    assert [ceiling(waited) for waited in moments] == [0.95, 0.95, 0.95, 1, 2, 30, 30]


def test_interval_replaces_the_longest_delay() -> None:
    """The option `interval` replaces the maximum delay with a shorter or longer one.

    The limit of 2% and the minimum delay still apply.
    """
    quick = probes(60, 0.025, WORST["least"], interval=0.1)
    assert max(b - a for a, b in itertools.pairwise(quick)) <= 0.1 + 1e-9
    slow = probes(7200, 0.025, WORST["least"], interval=60)
    pauses = [b - a for a, b in itertools.pairwise(slow)]
    assert max(pauses) == pytest.approx(60)
    assert all(pause <= 0.05 + 0.02 * at for at, pause in zip(slow, pauses, strict=False))
    assert next_wait(100, 5, 2.0, 0.0, interval=0.1) == 2.0


def shares(moments: list[float], grid: float, width: float) -> list[float]:
    """Divide time into repeating periods of `grid` seconds, and each period into bins. Return each
    bin's share of the moments."""
    bins = [0] * round(grid / width)
    for moment in moments:
        bins[int(moment % grid / width) % len(bins)] += 1
    return [count / len(moments) for count in bins]


@pytest.mark.slow
def test_gates_that_start_together_probe_at_different_times() -> None:
    """If a thousand gates start at the same moment, their later attempts are spread evenly over
    time."""
    source = random.Random(7)
    waits = [probes(310, 0.025, lambda _: source.random()) for _ in range(1000)]
    assert max(shares([wait[1] for wait in waits], 0.025, 0.001)) < 0.08
    for moment in (0.5, 1.0, 5.0, 30.0, 100.0, 300.0):
        after = [next(at for at in wait if at >= moment) - moment for wait in waits]
        span = max(0.025, min(1.0, 0.02 * moment))
        # There are 25 bins, so an even distribution has 4% in each.
        assert max(shares(after, span, span / 25)) < 0.08


def test_delays_after_refused_logins() -> None:
    """After refused logins, the delays double from 1 s to 30 s, because servers lock accounts after
    too many failures."""
    assert [refused_wait(n) for n in range(1, 9)] == [1, 2, 4, 8, 16, 30, 30, 30]
    assert refused_wait(10**9) == 30
