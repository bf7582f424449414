"""Tests for the delays between attempts.

The delays determine how late a gate notices a ready target, how often it probes, and whether many
gates probe at the same moment.
"""

import itertools
import random
from collections.abc import Callable

import pytest

from service_precheck.engine.schedule import (
    MAX_DELAY_SECONDS,
    MIN_SERVER_DELAY_SECONDS,
    MIN_UNREACHED_DELAY_SECONDS,
    ceiling,
    next_wait,
    refused_wait,
    sparing,
)

MIN_DELAYS = [MIN_UNREACHED_DELAY_SECONDS, MIN_SERVER_DELAY_SECONDS, 1.0]
# Each function returns the jitter of an attempt, a number from 0 to 1.
WORST: dict[str, Callable[[int], float]] = {
    "most": lambda attempt: 0.0 if attempt == 1 else 0.999999,
    "least": lambda attempt: 0.999999 if attempt == 1 else 0.0,
    "all low": lambda _: 0.0,
    "all high": lambda _: 0.999999,
}


def probes(
    duration: float, min_delay: float, draw: Callable[[int], float], connections: int = 1
) -> list[float]:
    """Return the times of all attempts in a wait, if each of them ends at once."""
    now, moments = 0.0, []
    while now < duration:
        moments.append(now)
        wait = next_wait(now, len(moments), min_delay, draw(len(moments)))
        now += sparing(wait, connections, 0.0)
    return moments


@pytest.mark.parametrize("connections", [1, 2, 3, 10])
@pytest.mark.parametrize("draw", WORST)
def test_connections_in_the_first_minute(connections: int, draw: str) -> None:
    """Whatever the jitter and the protocol, a server gets at most 1.5 connections a second."""
    attempts = len(probes(60, MIN_SERVER_DELAY_SECONDS, WORST[draw], connections))
    assert 70 <= attempts * connections <= 90


@pytest.mark.parametrize("min_delay", MIN_DELAYS)
@pytest.mark.parametrize("draw", WORST)
def test_delays_are_bounded(min_delay: float, draw: str) -> None:
    """A delay is at most 10% of the time waited so far, and at most a second in the first five
    minutes. Only the minimum delay may exceed these limits. No delay is longer than 30 s."""
    moments = probes(10_000, min_delay, WORST[draw])
    for place, (before, after) in enumerate(itertools.pairwise(moments)):
        pause = after - before - 1e-9
        assert pause <= max(min_delay * (2 if place == 0 else 1), 0.1 * before)
        assert pause <= max(1.0, 2 * min_delay, before / 300)
        assert min_delay - 2e-9 <= pause <= MAX_DELAY_SECONDS


def test_longest_delay() -> None:
    """In the first five minutes, the maximum delay is just below a second.

    Then it grows to 30 s.
    """
    moments = (0, 1, 285, 300, 600, 9000, 10**6)
    assert [ceiling(waited) for waited in moments] == [0.95, 0.95, 0.95, 1, 2, 30, 30]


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
    waits = [probes(310, 0.25, lambda _: source.random()) for _ in range(1000)]
    assert max(shares([wait[1] for wait in waits], 0.25, 0.01)) < 0.08
    for moment in (0.5, 1.0, 5.0, 30.0, 100.0, 300.0):
        after = [next(at for at in wait if at >= moment) - moment for wait in waits]
        span = max(0.25, min(1.0, 0.1 * moment))
        # There are 25 bins, so an even distribution has 4% in each.
        assert max(shares(after, span, span / 25)) < 0.08


def test_delays_after_refused_logins() -> None:
    """After refused logins, the delays double from 1 s to 30 s, because servers lock accounts after
    too many failures."""
    assert [refused_wait(n) for n in range(1, 9)] == [1, 2, 4, 8, 16, 30, 30, 30]
    assert refused_wait(10**9) == 30
