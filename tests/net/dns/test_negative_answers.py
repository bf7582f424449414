"""Tests for negative answers that a DNS server has cached.

The resolver waits until they expire, but only if it is sure that there is a cache.
"""

import itertools

import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from service_precheck.net.dns import message
from service_precheck.net.dns.message import Answer
from service_precheck.net.dns.negative_answers import NegativeAnswers
from tests.net.dns.simulated import (
    Cache,
    Clock,
    Wait,
    Zone,
    found,
    make_resolver,
    negative_answer,
    wait,
)

# The final dot disables the search list, so all queries are for this name.
NAME = "db.example."
STYLES = st.sampled_from(Cache.STYLES)
PHASES = st.floats(0, 0.999)
per_example = settings(
    suppress_health_check=[HealthCheck.function_scoped_fixture], max_examples=300, deadline=None
)


@pytest.fixture(autouse=True)
def without_confirmations(monkeypatch: pytest.MonkeyPatch) -> None:
    """These tests count the queries until the first answer. Others cover the queries after it."""
    monkeypatch.setattr("service_precheck.net.dns.replicas.CONFIRMATIONS", 0)


def poll(clock: Clock, zone: Zone, duration: float, draw: float = 0.0) -> Wait:
    return wait(clock, make_resolver(zone), NAME, duration, rtypes=(message.A,), draw=draw)


@pytest.mark.slow
@per_example
@given(STYLES, st.integers(5, 59), PHASES, st.floats(0, 1), st.floats(3, 200), st.floats(0, 0.999))
def test_no_query_is_sent_while_a_negative_answer_is_cached(
    monkeypatch: pytest.MonkeyPatch,
    style: str,
    ttl: int,
    phase: float,
    age: float,
    appears: float,
    draw: float,
) -> None:
    """After three queries, the resolver knows that the negative answer comes from a cache. It sends
    the next queries in the last two seconds of the negative answer, and finds the name within 150
    ms after the negative answer ends. The negative answer's age and the cache's way of rounding do
    not matter."""
    clock = Clock(monkeypatch)
    cache = Cache(style, ttl, phase, lambda now: now >= 1000 + appears)
    if age:
        # The negative answer lasts for at least four more seconds.
        cache.fill(clock.now - age * (ttl - 4))
    ends: list[float] = []

    def answer(name: str, rtype: int, now: float) -> Answer:
        reply = cache.answer(name, rtype, now)
        if not ends or ends[-1] != cache.expires():
            ends.append(cache.expires())
        return reply

    zone = Zone(clock, answer)
    result = poll(clock, zone, appears + 2 * ttl + 5, draw)
    assert result.found is not None
    # The cache hides a new name until its current negative answer ends.
    visible = min((end for end in ends if end >= 1000 + appears), default=1000 + appears)
    assert clock.now - visible <= 0.150
    times = [query.at for query in zone.queries]
    begins = 1000.0
    for index, end in enumerate(ends):
        these = [at for at in times if begins <= at < end]
        early = [at for at in these if at < end - 2.0]
        assert len(early) <= (3 if index == 0 else 1)
        begins = end
    assert min(b - a for a, b in itertools.pairwise(times)) >= 0.1 - 1e-9


@pytest.mark.slow
@per_example
@given(STYLES, st.integers(90, 3600), PHASES, st.floats(0, 300))
def test_no_negative_answer_is_trusted_for_more_than_a_minute(
    monkeypatch: pytest.MonkeyPatch, style: str, ttl: int, phase: float, flushed: float
) -> None:
    """Somebody may flush the cache before a long negative answer ends.

    The resolver then sees the name within a minute.
    """
    clock = Clock(monkeypatch)
    cache = Cache(style, ttl, phase, lambda now: now >= 1000 + flushed)

    def answer(name: str, rtype: int, now: float) -> Answer:
        if now >= 1000 + flushed:
            return found(name)
        return cache.answer(name, rtype, now)

    zone = Zone(clock, answer)
    result = poll(clock, zone, flushed + 100)
    assert result.found is not None
    assert clock.now - 1000 - flushed <= 60.2
    # The resolver sends three queries to recognise the cache, then one per minute. It sends more
    # near the end of the negative answer.
    assert len([query for query in zone.queries if query.at < 1000 + ttl - 2]) <= 4 + flushed / 60


@pytest.mark.slow
@per_example
@given(
    STYLES,
    st.integers(10, 60),
    PHASES,
    st.lists(st.floats(0, 1), min_size=2, max_size=5),
    st.floats(2, 100),
)
def test_several_caches_behind_one_address_are_recognised(
    monkeypatch: pytest.MonkeyPatch,
    style: str,
    ttl: int,
    phase: float,
    ages: list[float],
    appears: float,
) -> None:
    """If several caches answer queries in turn, the negative answer's lifetime jumps up and down.

    The resolver then follows its normal schedule. It finds the name as soon as a query reaches a
    cache that has it.
    """
    clock = Clock(monkeypatch)
    caches = [Cache(style, ttl, phase, lambda now: now >= 1000 + appears) for _ in ages]
    for cache, age in zip(caches, ages, strict=True):
        cache.fill(clock.now - age * (ttl - 4))
    ends = [cache.expires() for cache in caches]
    first = [ends[turn % len(caches)] for turn in (1, 2, 3)]
    turns = 0

    def answer(name: str, rtype: int, now: float) -> Answer:
        nonlocal turns
        turns += 1
        return caches[turns % len(caches)].answer(name, rtype, now)

    zone = Zone(clock, answer)
    result = poll(clock, zone, appears + 2 * ttl + 5)
    assert result.found is not None
    if max(first) - min(first) > 2.5:
        # After three queries, the resolver knew that there were several caches. So no pause is
        # longer than in its normal schedule.
        times = [query.at for query in zone.queries]
        assert all(b - a <= 1.1 for a, b in itertools.pairwise(times))


@pytest.mark.parametrize("ttl", [3, 5, 30, 900])
def test_a_constant_lifetime_is_not_a_cache(monkeypatch: pytest.MonkeyPatch, ttl: int) -> None:
    """An authoritative server always sends the same lifetime, and so does CoreDNS without its
    cache. After three queries, the resolver follows its normal schedule."""
    clock = Clock(monkeypatch)
    zone = Zone(clock, lambda name, _, now: found(name) if now >= 1020 else negative_answer(ttl))
    result = poll(clock, zone, 60)
    times = [query.at - 1000 for query in zone.queries]
    assert times[1] == pytest.approx(0.3, abs=0.03)
    assert times[2] == pytest.approx(1.05, abs=0.03)
    # The pause is 10% of the time waited, but at most 0.55 s, plus the round trips.
    assert all(b - a <= min(0.1 * a, 0.55) + 0.01 for a, b in itertools.pairwise(times[2:]))
    assert result.found is not None
    assert clock.now - 1020 < 0.6


@pytest.mark.parametrize("ttl", [None, 0, 1, 2])
def test_negative_answers_with_a_short_or_unknown_lifetime_are_ignored(
    monkeypatch: pytest.MonkeyPatch, ttl: int | None
) -> None:
    """If a negative answer lasts at most two seconds, or has no SOA record, the resolver follows
    its normal schedule. Negative answers from dnsmasq never have an SOA record."""
    clock = Clock(monkeypatch)
    zone = Zone(clock, lambda name, _, now: found(name) if now >= 1001 else negative_answer(ttl))
    result = poll(clock, zone, 10)
    assert result.found is not None
    assert len(zone.queries) > 15
    assert min(query.at for query in zone.queries if query.at >= 1001) - 1001 < 0.11


@pytest.mark.slow
@per_example
@given(STYLES, st.integers(3, 60), PHASES, st.floats(0, 4), st.floats(0, 0.999))
def test_a_negative_answer_that_ends_during_the_first_queries(
    monkeypatch: pytest.MonkeyPatch, style: str, ttl: int, phase: float, left: float, draw: float
) -> None:
    """The cached negative answer may expire while the resolver is still finding out whether there
    is a cache. The resolver then finds the name within 350 ms after the next negative answer
    ends."""
    clock = Clock(monkeypatch)
    cache = Cache(style, ttl, phase, lambda now: now >= 1006)
    cache.fill(clock.now - ttl + min(left, ttl))
    zone = Zone(clock, cache.answer)
    result = poll(clock, zone, 2 * ttl + 20, draw)
    assert result.found is not None
    assert cache.stored is not None
    assert clock.now - max(1006, cache.expires()) <= 0.35


def test_an_answer_ends_the_negative_answer(monkeypatch: pytest.MonkeyPatch) -> None:
    """When a name resolves, the resolver forgets everything about its negative answer.

    If the name disappears again, the resolver examines the new negative answer from the start.
    """
    clock = Clock(monkeypatch)
    cache = Cache("up", 30, 0.0, lambda _: False)
    exists = False
    zone = Zone(clock, lambda *query: found(query[0]) if exists else cache.answer(*query))
    resolver = make_resolver(zone)
    first = wait(clock, resolver, NAME, 10, rtypes=(message.A,))
    assert first.verdicts[-1].retry_after is not None
    assert first.verdicts[-1].retry_after > 20
    exists = True
    clock.now += 30
    assert wait(clock, resolver, NAME, 1, rtypes=(message.A,)).found is not None
    exists = False
    clock.now += 1
    before = len(zone.queries)
    lost = wait(clock, resolver, NAME, 20, rtypes=(message.A,))
    assert lost.found is None
    assert 2 <= len(zone.queries) - before <= 3


@pytest.mark.parametrize("style", Cache.STYLES)
def test_two_targets_with_the_same_name_share_what_they_learn(style: str) -> None:
    """If two targets have the same name, the resolver receives each negative answer twice, a moment
    apart.

    It still recognises the cache.
    """
    cache = Cache(style, 30, 0.4, lambda _: False)
    cache.fill(1000.0)
    negative_answers = NegativeAnswers()
    now = 1000.0
    for _ in range(3):
        for at in (now, now + 0.001):
            negative_answers.note(at, cache.left(at))
        assert negative_answers.useful > now + 0.2
        now = negative_answers.useful
    assert now > 1025
