"""Tests for the number of DNS queries during a wait, and for the names in them.

The clock is simulated.
"""

import itertools

import pytest

from service_precheck.net.dns import message
from service_precheck.net.dns.message import Answer
from tests.net.dns.simulated import Clock, Wait, Zone, found, make_resolver, negative_answer, wait

SEARCH = ("shop.svc.cluster.local", "svc.cluster.local", "cluster.local", "corp.example")


def missing(_name: str, _rtype: int, _now: float) -> Answer:
    """Return a negative answer with a constant lifetime.

    Authoritative servers send such negative answers, and so does CoreDNS without its cache.
    """
    return negative_answer(30)


def per_poll(result: Wait, zone: Zone) -> float:
    """Return the mean number of queries per poll."""
    return len(zone.queries) / len(result.polls)


@pytest.mark.parametrize("draw", [0.0, 0.5, 0.999])
@pytest.mark.parametrize("ttl", [None, 5, 30])
@pytest.mark.parametrize(
    ("name", "limit"), [("db", 1.35), ("db-0.db.shop", 1.35), ("db.shop", 2.3)]
)
def test_a_missing_name_costs_one_or_two_queries_per_poll(
    monkeypatch: pytest.MonkeyPatch, name: str, limit: float, ttl: int | None, draw: float
) -> None:
    """While a name does not exist, a poll sends one or two queries on average, even with four
    search domains. All queries are for IPv4 addresses: a name that does not exist has no IPv6
    addresses either."""
    clock = Clock(monkeypatch)
    zone = Zone(clock, lambda *_: negative_answer(ttl))
    result = wait(clock, make_resolver(zone, *SEARCH), name, 60, draw=draw)
    assert 100 < len(result.polls) < 140
    assert per_poll(result, zone) <= limit
    assert {query.rtype for query in zone.queries} == {"A"}


@pytest.mark.parametrize("name", ["db", "db.shop", "db-0.db.shop"])
def test_a_long_wait_needs_fewer_queries_than_a_loop(
    monkeypatch: pytest.MonkeyPatch, name: str
) -> None:
    """For five minutes, the gate looks up a missing name at least every 0.7 s.

    It still sends fewer queries than a loop that tries all five candidates once a second.
    """
    clock = Clock(monkeypatch)
    zone = Zone(clock, lambda *_: negative_answer(None))
    result = wait(clock, make_resolver(zone, *SEARCH), name, 300, draw=0.999)
    assert max(b - a for a, b in itertools.pairwise(result.polls)) < 0.7
    assert len(zone.queries) < 5 * 290


@pytest.mark.parametrize("name", ["db", "db.shop", "db-0.db.shop", "db.eu.example.com", "db."])
def test_there_is_a_pause_between_queries(monkeypatch: pytest.MonkeyPatch, name: str) -> None:
    """Two queries for the same target are at least 25 ms apart, even when one poll tries all
    names."""
    clock = Clock(monkeypatch)
    zone = Zone(clock, lambda *_: negative_answer(None, message.NOERROR))
    wait(clock, make_resolver(zone, *SEARCH), name, 40)
    times = [query.at for query in zone.queries]
    assert min(b - a for a, b in itertools.pairwise(times)) >= 0.025 - 1e-9


def test_only_some_polls_try_all_names(monkeypatch: pytest.MonkeyPatch) -> None:
    """The first poll tries every possible name.

    Later polls try the most likely name, and every fourth poll also tries the name as written.
    After 30 s, a poll tries the other names again.
    """
    clock = Clock(monkeypatch)
    zone = Zone(clock, lambda *_: negative_answer(None))
    resolver = make_resolver(zone, *SEARCH)
    wait(clock, resolver, "db-0.db.shop", 0.001)
    likely = "db-0.db.shop.svc.cluster.local"
    rest = [
        "db-0.db.shop.shop.svc.cluster.local",
        "db-0.db.shop.cluster.local",
        "db-0.db.shop.corp.example",
    ]
    assert zone.names() == [likely, "db-0.db.shop", *rest]
    for expected in ([likely], [likely], [likely], [likely, "db-0.db.shop"], [likely]):
        zone.queries.clear()
        wait(clock, resolver, "db-0.db.shop", 0.001)
        assert zone.names() == expected
    clock.now += 30
    zone.queries.clear()
    wait(clock, resolver, "db-0.db.shop", 0.001)
    assert zone.names() == [likely, *rest]


def test_a_name_without_ipv4_addresses_costs_two_queries(monkeypatch: pytest.MonkeyPatch) -> None:
    """If a name has no IPv4 addresses, the resolver sends a second query for IPv6 addresses."""
    clock = Clock(monkeypatch)
    zone = Zone(clock, lambda *_: negative_answer(None, message.NOERROR))
    wait(clock, make_resolver(zone), "db.", 0.001)
    assert [(query.name, query.rtype) for query in zone.queries] == [("db", "A"), ("db", "AAAA")]


def test_a_name_that_resolves_costs_one_query(monkeypatch: pytest.MonkeyPatch) -> None:
    """The resolver first tries the full name that worked last time, even if it is an unlikely one.
    Otherwise the target would be ready in some polls only."""
    for real in ("db.eu.example", "db.eu.example.corp.example", "db.eu.example.svc.cluster.local"):
        clock = Clock(monkeypatch)

        def answer(name: str, rtype: int, now: float, real: str = real) -> Answer:
            return found(name) if name == real and rtype == message.A else negative_answer(30)

        zone = Zone(clock, answer)
        resolver = make_resolver(zone, *SEARCH)
        assert wait(clock, resolver, "db.eu.example", 1).found is not None
        for _ in range(6):
            zone.queries.clear()
            again = wait(clock, resolver, "db.eu.example", 0.001)
            assert again.found is not None
            assert [name for name in zone.names() if not name.startswith("precheck-")] == [real]
            clock.now += 0.5


def test_the_loss_of_a_name_starts_a_sweep(monkeypatch: pytest.MonkeyPatch) -> None:
    """If the full name that worked last time no longer exists, the resolver tries all other names
    in the same poll."""
    clock = Clock(monkeypatch)
    real = "db.svc.cluster.local"
    zone = Zone(clock, lambda name, *_: found(name) if name == real else negative_answer(None))
    resolver = make_resolver(zone, *SEARCH)
    assert wait(clock, resolver, "db", 1).found is not None
    real = "db.cluster.local"
    zone.queries.clear()
    clock.now += 1
    assert wait(clock, resolver, "db", 0.001).found is not None
    assert zone.names()[0] == "db.svc.cluster.local"
    assert zone.names()[-1] == "db.cluster.local"


def test_an_external_name_is_found_while_other_negative_answers_are_cached(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """A name with three labels probably belongs to the cluster.

    But while the negative answers of the cluster's names are cached, every poll tries the name as
    written, not only every fourth one.
    """
    clock = Clock(monkeypatch)
    ends = {"at": 1000.0}

    def answer(name: str, rtype: int, now: float) -> Answer:
        if name == "db.example.com":
            return found(name) if now >= 1047.3 else negative_answer(None)
        if now >= ends["at"]:
            ends["at"] = now + 30
        return negative_answer(int(ends["at"] - now))

    zone = Zone(clock, answer)
    result = wait(clock, make_resolver(zone, *SEARCH), "db.example.com", 100)
    assert result.found is not None
    assert clock.now - 1047.3 < 1.1
    assert len(zone.queries) <= 160


def test_no_query_is_sent_while_all_negative_answers_are_cached(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """While DNS caches contain negative answers for all names, new queries are useless. The verdict
    says how long the gate should wait."""
    clock = Clock(monkeypatch)
    ends: dict[str, float] = {}

    def answer(name: str, rtype: int, now: float) -> Answer:
        if now >= ends.get(name, 0):
            ends[name] = now + 30
        return negative_answer(int(ends[name] - now))

    zone = Zone(clock, answer)
    result = wait(clock, make_resolver(zone, *SEARCH), "db-0.db.shop", 28)
    assert result.verdicts[-1].retry_after is not None
    assert result.verdicts[-1].retry_after > 20
    # The first poll sends five queries. Later, the likely name and the name as written need two
    # more queries each.
    assert len(zone.queries) <= 9


@pytest.mark.parametrize("name", ["db", "db.shop", "db-0.db.shop"])
def test_several_candidates_with_cached_negative_answers(
    monkeypatch: pytest.MonkeyPatch, name: str
) -> None:
    """If the negative answers of several names are cached, the resolver retries each name when its
    negative answer is about to expire."""
    for suffix in ("shop.svc.cluster.local", "svc.cluster.local"):
        if (name, suffix) in (
            ("db", "svc.cluster.local"),
            ("db-0.db.shop", "shop.svc.cluster.local"),
        ):
            continue
        clock = Clock(monkeypatch)
        ends: dict[str, float] = {}
        seen: list[float] = []

        def answer(
            candidate: str,
            rtype: int,
            now: float,
            suffix: str = suffix,
            ends: dict[str, float] = ends,
            seen: list[float] = seen,
        ) -> Answer:
            if now >= ends.get(candidate, 0):
                if now > 1010 and candidate == f"{name}.{suffix}":
                    seen.append(max(1010.0, ends[candidate]))
                    return found(candidate)
                ends[candidate] = now + 20
            return negative_answer(int(ends[candidate] - now))

        zone = Zone(clock, answer)
        result = wait(clock, make_resolver(zone, *SEARCH), name, 100)
        assert result.found is not None
        assert clock.now - seen[0] <= 0.150


def test_no_query_is_sent_after_the_deadline(monkeypatch: pytest.MonkeyPatch) -> None:
    """When the deadline passes during a poll, the resolver stops.

    It tries the remaining names in the next poll.
    """
    clock = Clock(monkeypatch)
    zone = Zone(clock, lambda *_: negative_answer(None))
    wait(clock, make_resolver(zone, *SEARCH), "db.shop", 0.001, limit=0.001)
    assert zone.names() == ["db.shop.shop.svc.cluster.local"]
