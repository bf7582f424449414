"""Name look-ups with real DNS servers: BIND, Knot, CoreDNS, dnsmasq and Unbound."""

import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor

import pytest

from harness.fixtures import Enter
from harness.names import ScriptedDNS
from harness.nameservers import (
    Authoritative,
    Bind,
    CoreDNS,
    Dnsmasq,
    Knot,
    NameServer,
    Unbound,
)
from harness.process import Gate
from service_precheck.core.errors import NotReady
from service_precheck.core.verdict import Verdict
from service_precheck.engine import schedule
from service_precheck.net.dns import message
from service_precheck.net.dns.replicas import CONFIRMATIONS
from service_precheck.net.dns.resolver import Found, Resolver
from service_precheck.system import clock
from tests.net.dns.simulated import Set

pytestmark = pytest.mark.system

SERVERS = [Bind, Knot, CoreDNS]
# BIND accepts at most a hundred records for a name.
MANY = [f"192.0.2.{i}" for i in range(1, 100)]
NAME = "db.example."


def resolver_for(server: NameServer | ScriptedDNS, *search: str) -> Resolver:
    return Resolver(Set(*search, servers=(server.address,)))


def find(resolver: Resolver, name: str, *rtypes: str, within: float = 20.0) -> Found:
    types = tuple(message.TYPES[rtype] for rtype in rtypes or ("A", "AAAA"))
    return resolver.find(name, types, clock.monotonic() + within)


def verdict(resolver: Resolver, name: str, *rtypes: str, within: float = 20.0) -> Verdict:
    with pytest.raises(NotReady) as raised:
        find(resolver, name, *rtypes, within=within)
    return raised.value.verdict


@pytest.mark.smoke
@pytest.mark.parametrize("kind", SERVERS)
def test_all_types_of_records(enter: Enter, kind: type[Authoritative]) -> None:
    """The resolver reads records of all types correctly from each DNS server."""
    server = enter(kind())
    records = {
        "A": ["192.0.2.1", "192.0.2.2"],
        "AAAA": ["2001:db8::1", "::ffff:0.0.0.1"],
        "TXT": ['"one two"', '"three"'],
        "SRV": ["0 10 5432 db-0.example.", "1 0 5432 db-1.example."],
        "NS": ["ns1.example.", "ns2.example."],
    }
    for rtype, values in records.items():
        server.add(f"{rtype.lower()}.example", rtype, *values)
    server.add("alias.example", "CNAME", "a.example.")
    resolver = resolver_for(server)
    for rtype, values in records.items():
        if rtype == "NS":
            continue
        plain = sorted(value.strip('"').removesuffix(".") for value in values)
        assert sorted(find(resolver, f"{rtype.lower()}.example.", rtype).values) == plain
        assert len(server.values(f"{rtype.lower()}.example", rtype)) == len(plain)
    assert find(resolver, "example.", "NS").values == ("ns.invalid",)
    assert find(resolver, "alias.example.", "CNAME").values == ("a.example",)
    found = find(resolver, "alias.example.")
    assert (sorted(found.values), found.via) == (records["A"], "a.example")


@pytest.mark.parametrize("kind", SERVERS)
def test_missing_names_and_names_without_addresses(enter: Enter, kind: type[Authoritative]) -> None:
    """A missing name and a name without addresses have different causes.

    Each negative answer has an SOA record with its lifetime.
    """
    server = enter(kind(negative_ttl=17))
    server.add("bare.example", "TXT", '"text"')
    resolver = resolver_for(server)
    assert verdict(resolver, "none.example.").cause == "name-not-found"
    assert verdict(resolver, "bare.example.").cause == "no-addresses"
    answer = resolver._servers.ask(
        "none.example", message.A, (server.address,), clock.monotonic() + 20
    )
    assert answer.negative_ttl() == 17


@pytest.mark.parametrize("kind", SERVERS)
def test_an_answer_that_is_too_long_for_udp(enter: Enter, kind: type[Authoritative]) -> None:
    """An answer with 99 addresses is too long for UDP. All of them arrive over TCP."""
    server = enter(kind())
    server.add("many.example", "A", *MANY)
    found = find(resolver_for(server), "many.example.")
    assert sorted(found.values) == sorted(MANY)


@pytest.mark.parametrize("kind", SERVERS)
def test_a_wildcard_in_a_search_domain(enter: Enter, kind: type[Authoritative]) -> None:
    """If a name exists only because of a wildcard, it is not ready. A name with its own records is
    ready."""
    server = enter(kind())
    server.add("*.corp.example", "A", "203.0.113.1")
    server.add("real.shop.corp.example", "A", "192.0.2.1")
    resolver = resolver_for(server, "corp.example")
    assert verdict(resolver, "db").cause == "wildcard"
    assert find(resolver, "real.shop").values == ("192.0.2.1",)


def test_a_server_that_refuses_the_query(enter: Enter) -> None:
    """A DNS server refuses queries for a domain that it neither serves nor forwards.

    The verdict says so.
    """
    server = enter(Bind())
    seen = verdict(resolver_for(server), "www.other.test.")
    assert seen.cause == "resolver-failure"
    assert "returned REFUSED" in seen.seen


@pytest.mark.parametrize("kind", SERVERS)
def test_a_loop_of_aliases(enter: Enter, kind: type[Authoritative]) -> None:
    """For aliases that form a loop, some DNS servers report an error, and others return the loop.

    In both cases, the name is not ready.
    """
    server = enter(kind())
    server.add("a.example", "CNAME", "b.example.")
    server.add("b.example", "CNAME", "a.example.")
    cache = enter(Unbound(upstream=server.address))
    for used in (server, cache):
        cause = verdict(resolver_for(used), "a.example.").cause
        assert cause in ("no-addresses", "resolver-failure")


def test_a_hosts_file_of_dnsmasq(enter: Enter) -> None:
    """dnsmasq sends its negative answers without an SOA record, so their lifetime is unknown."""
    server = enter(Dnsmasq("example"))
    resolver = resolver_for(server)
    seen = verdict(resolver, NAME)
    assert (seen.cause, seen.retry_after) == ("name-not-found", None)
    server.add("db.example", "A", "192.0.2.1")
    assert find(resolver, NAME).values == ("192.0.2.1",)


TTL = 6


def unbound(enter: Enter) -> tuple[Authoritative, NameServer]:
    authority = enter(Bind(negative_ttl=TTL))
    return authority, enter(Unbound(upstream=authority.address))


def coredns(enter: Enter) -> tuple[Authoritative, NameServer]:
    server = enter(CoreDNS(negative_ttl=TTL, cache=30))
    return server, server


def dnsmasq(enter: Enter) -> tuple[Authoritative, NameServer]:
    authority = enter(Bind(negative_ttl=TTL))
    return authority, enter(Dnsmasq("other", upstream=authority.address))


class Waited:
    """Wait for a name as the gate does, on the real clock, and count the queries."""

    def __init__(
        self, resolver: Resolver, count: Callable[[], int], appear: Callable[[], None]
    ) -> None:
        begun = time.monotonic()
        self.learnt = 0
        self.slept = 0.0
        self.asleep = 0
        attempts = 0
        while True:
            attempts += 1
            try:
                find(resolver, NAME, "A", within=2.0)
            except NotReady as error:
                again = error.verdict.retry_after or 0.0
            else:
                break
            pause = schedule.next_wait(time.monotonic() - begun, attempts, 0.05, 0.5)
            if again > 2 and not self.slept:
                until = time.monotonic() + again
                appear()
                # The server may write its log a little later.
                time.sleep(0.5)
                self.learnt = count()
                self.slept = again
                time.sleep(max(0.0, until - time.monotonic()))
                self.asleep = count() - self.learnt
            else:
                time.sleep(max(pause, again))
            assert time.monotonic() - begun < 40
        self.waited = time.monotonic() - begun
        self.asked = count()


@pytest.mark.parametrize("cached", [unbound, coredns, dnsmasq])
def test_no_query_is_sent_while_a_real_cache_has_a_negative_answer(
    enter: Enter, cached: Callable[[Enter], tuple[Authoritative, NameServer]]
) -> None:
    """After three queries, the resolver knows that the negative answer comes from a cache.

    It sends the next queries in the last two seconds of the negative answer, and finds the name
    when the negative answer ends.
    """
    authority, cache = cached(enter)
    wait = Waited(
        resolver_for(cache),
        lambda: cache.count(NAME, "A"),
        lambda: authority.add("db.example", "A", "192.0.2.1"),
    )
    assert wait.learnt == 3
    assert wait.slept > TTL - 1.1 - 2.2
    assert wait.asleep == 0
    # The resolver knows only to within two seconds when the negative answer ends. During these
    # seconds, it sends ten queries per second.
    assert wait.asked <= 3 + 25 + CONFIRMATIONS
    # The negative answer ends at most TTL seconds after the wait began. The limit is higher because
    # the machine may be slow.
    assert wait.waited < TTL + 1.2 + 2


@pytest.mark.parametrize("kind", [CoreDNS, Knot])
def test_an_authoritative_server_is_not_a_cache(enter: Enter, kind: type[Authoritative]) -> None:
    """An authoritative server always sends the same lifetime.

    So the resolver keeps sending queries, and finds a new name at once.
    """
    server = enter(kind(negative_ttl=30))
    resolver = resolver_for(server)
    pauses = []
    for _ in range(3):
        pauses.append(verdict(resolver, NAME, "A").retry_after)
        time.sleep(pauses[-1] or 0.0)
    assert pauses[-1] is None
    server.add("db.example", "A", "192.0.2.1")
    assert find(resolver, NAME, "A").values == ("192.0.2.1",)


def test_two_replicas_of_coredns(enter: Enter) -> None:
    """Two CoreDNS processes share an address, and their negative answers end at different times.
    When a gate opens, its application can resolve the name through either of them."""
    names = [f"db-{number}.example" for number in range(12)]
    stale = enter(CoreDNS(negative_ttl=2 * TTL, cache=30))
    option = "#server={}:{}#type=A".format(*stale.address)
    gates = [enter(Gate(name + option)) for name in names]
    for gate in gates:
        gate.wait_output("[name-not-found]")
    # The kernel gives each query to one of the processes, depending on its source port.
    fresh = enter(CoreDNS(negative_ttl=TTL, cache=30, port=stale.port))
    for server in (stale, fresh):
        for name in names:
            server.add(name, "A", "192.0.2.1")

    def can_resolve(gate: Gate, name: str) -> bool:
        return gate.wait().status == 0 and all(stale.values(name) for _ in range(10))

    with ThreadPoolExecutor(len(names)) as applications:
        assert all(applications.map(can_resolve, gates, names))
