"""A simulated clock and simulated DNS servers, so that tests of long waits take no real time.

`Clock` replaces `net.monotonic` and `net.sleep`. `Zone` replaces the DNS servers: it records each
query, and a function of the test returns the answer. `wait` polls a name as the gate does. `Cache`
remembers a negative answer like a caching DNS server. Real servers round the remaining lifetime in
different ways, and `Cache` can imitate each of them.
"""

import math
from collections.abc import Callable
from dataclasses import dataclass, field

import pytest

from service_precheck.core.causes import Cause
from service_precheck.core.errors import NotReady
from service_precheck.core.verdict import Verdict
from service_precheck.engine import schedule
from service_precheck.net.dns import message
from service_precheck.net.dns.config import Config, Files
from service_precheck.net.dns.exchange import Server
from service_precheck.net.dns.message import Answer, Record
from service_precheck.net.dns.resolver import Found, Resolver
from service_precheck.system import clock

ROUND_TRIP = 0.002
TYPES = {number: text for text, number in message.TYPES.items()}


class Clock:
    """A clock that advances only when the code sleeps."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch, start: float = 1000.0) -> None:
        self.now = start
        monkeypatch.setattr(clock, "monotonic", lambda: self.now)
        monkeypatch.setattr(clock, "sleep", self.sleep)

    def sleep(self, duration: float) -> None:
        assert duration >= 0
        self.now += duration


class Set(Files):
    """DNS settings that a test chooses. They replace resolv.conf and the hosts file."""

    def __init__(
        self, *search: str, servers: tuple[Server, ...] = (("192.0.2.53", 53),), ndots: int = 5
    ) -> None:
        super().__init__("/nonexistent", "/nonexistent")
        self.set = Config(servers, search, ndots)

    def config(self) -> Config:
        return self.set


def negative_answer(ttl: int | None, rcode: int = message.NXDOMAIN) -> Answer:
    soa = () if ttl is None else (Record("example", message.SOA, ttl, "", 1 << 30),)
    return Answer(rcode, False, (), soa)


def found(name: str, rtype: int = message.A, value: str = "192.0.2.1") -> Answer:
    return Answer(message.NOERROR, False, (Record(name, rtype, 60, value),), ())


@dataclass
class Query:
    """One query that the resolver sent."""

    at: float
    name: str
    rtype: str


class Zone:
    """Simulated DNS servers. They record each query. The test's function returns the answer, which
    arrives after one round trip."""

    def __init__(self, clock: Clock, answer: Callable[[str, int, float], Answer]) -> None:
        self.clock = clock
        self.answer = answer
        self.queries: list[Query] = []

    def ask(self, name: str, rtype: int, *_: object, **__: object) -> Answer:
        self.queries.append(Query(self.clock.now, name, TYPES[rtype]))
        self.clock.now += ROUND_TRIP / 2
        answer = self.answer(name, rtype, self.clock.now)
        self.clock.now += ROUND_TRIP / 2
        return answer

    def names(self) -> list[str]:
        return [query.name for query in self.queries]


@dataclass
class Wait:
    """The result of a wait: the times of all polls, their verdicts, and the answer, if any."""

    polls: list[float] = field(default_factory=list)
    verdicts: list[Verdict] = field(default_factory=list)
    found: Found | None = None


def make_resolver(zone: Zone, *search: str, ndots: int = 5) -> Resolver:
    resolver = Resolver(Set(*search, ndots=ndots))
    resolver._servers = zone  # type: ignore[assignment]
    return resolver


def wait(
    clock: Clock,
    resolver: Resolver,
    name: str,
    duration: float,
    *,
    rtypes: tuple[int, ...] = (message.A, message.AAAA),
    draw: float = 0.0,
    min_interval: float = schedule.MIN_UNREACHED_DELAY_SECONDS,
    limit: float = 2.0,
) -> Wait:
    """Look up a name repeatedly, as the gate does, until it resolves or `duration` has passed."""
    begun = clock.now
    result = Wait()
    while clock.now - begun < duration:
        result.polls.append(clock.now)
        try:
            result.found = resolver.find(name, rtypes, clock.now + limit)
        except NotReady as error:
            result.verdicts.append(error.verdict)
        else:
            return result
        is_missing = result.verdicts[-1].cause == Cause.NAME_NOT_FOUND
        pause = schedule.next_wait(
            clock.now - begun, len(result.polls), min_interval, draw, name_is_missing=is_missing
        )
        clock.now += max(pause, result.verdicts[-1].retry_after or 0.0)
    return result


class Cache:
    """A DNS cache that can store one negative answer. `style` selects how it rounds the negative
    answer's remaining lifetime. `phase` shifts the moments at which its clock ticks."""

    def __init__(
        self, style: str, ttl: int, phase: float, authority: Callable[[float], bool]
    ) -> None:
        self.style = style
        self.ttl = ttl
        self.phase = phase
        self.authority = authority
        self.stored: float | None = None

    def fill(self, at: float) -> None:
        self.stored = at

    def _second(self, at: float) -> int:
        return math.floor(at + self.phase)

    def expires(self) -> float:
        """Return the time at which the cache drops its negative answer."""
        assert self.stored is not None
        if self.style == "seconds":
            return self._second(self.stored) + self.ttl - self.phase
        if self.style == "seconds and one":
            return self._second(self.stored) + self.ttl + 1 - self.phase
        return self.stored + self.ttl

    def left(self, now: float) -> int:
        """Return the negative answer's remaining lifetime, as the cache reports it."""
        assert self.stored is not None
        if self.style in ("seconds", "seconds and one"):
            return self._second(self.stored) + self.ttl - self._second(now)
        age = now - self.stored
        if self.style == "up":
            return self.ttl - math.floor(age)
        return self.ttl - (math.ceil(age) if self.style == "down" else round(age))

    def answer(self, name: str, _rtype: int, now: float) -> Answer:
        if self.stored is None or now >= self.expires():
            if self.authority(now):
                return found(name)
            self.stored = now
        return negative_answer(self.left(now))

    STYLES = ("down", "up", "nearest", "seconds", "seconds and one")
