"""Tests for the real DNS servers: they start, change their records, and deny names in their own
ways."""

import time

import dns.exception
import dns.rcode
import pytest

from harness.fixtures import Enter
from harness.names import Reply, ScriptedDNS
from harness.nameservers import (
    Authoritative,
    Bind,
    CoreDNS,
    Dnsmasq,
    Knot,
    NameServer,
    Unbound,
)
from harness.netns import Etc, NetworkNamespace, resolv_conf
from harness.process import need, run

pytestmark = pytest.mark.system

Zoned = Authoritative | Dnsmasq


@pytest.mark.parametrize("kind", [Bind, Knot, CoreDNS])
def test_an_authoritative_server(enter: Enter, kind: type[Authoritative]) -> None:
    """The server denies a missing name with the right TTL. It knows the name after `add`, and
    denies it again after `remove`."""
    server = enter(kind("ns.svc.cluster.local", negative_ttl=17))
    name = "db.ns.svc.cluster.local"
    missing = server.ask(name)
    assert missing.rcode() == dns.rcode.NXDOMAIN
    assert missing.authority[0].ttl == missing.authority[0][0].minimum == 17
    server.add(name, "A", "192.0.2.1", "192.0.2.2", ttl=5)
    assert server.values(name) == ["192.0.2.1", "192.0.2.2"]
    empty = server.ask(name, "AAAA")
    assert (empty.rcode(), empty.answer) == (dns.rcode.NOERROR, [])
    server.add(name, "A", "192.0.2.3")
    assert server.values(name) == ["192.0.2.3"]
    server.remove(name)
    assert server.ask(name).rcode() == dns.rcode.NXDOMAIN


def test_dnsmasq(enter: Enter) -> None:
    """dnsmasq sends negative answers without an SOA record, and reads new names from a file."""
    server = enter(Dnsmasq("example"))
    missing = server.ask("db.example")
    assert (missing.rcode(), missing.authority) == (dns.rcode.NXDOMAIN, [])
    server.add("db.example", "A", "192.0.2.1")
    server.add("db.example", "AAAA", "2001:db8::1")
    assert server.values("db.example") == ["192.0.2.1"]
    assert server.values("db.example", "AAAA") == ["2001:db8::1"]
    server.remove("db.example", "A")
    assert server.values("db.example") == []


@pytest.mark.parametrize("kind", [Bind, CoreDNS, Dnsmasq])
def test_counting_queries(enter: Enter, kind: type[Bind | CoreDNS | Dnsmasq]) -> None:
    """`count` returns the number of queries in the server's log."""
    server: NameServer = enter(kind("example"))
    for rdtype in ("A", "A", "AAAA"):
        server.ask("a.example", rdtype)
    server.daemon.wait_until(lambda: server.count("a.example") == 3)
    assert server.count("a.example", "A") == 2
    assert server.count("b.example") == 0


def test_knot_counts_types(enter: Enter) -> None:
    """Knot counts the queries for each type, but not for each name."""
    server = enter(Knot("example"))
    for rdtype in ("A", "A", "AAAA"):
        server.ask("a.example", rdtype)
    assert (server.count_type("A"), server.count_type("AAAA")) == (2, 1)


def test_unbound_caches_negative_answers(enter: Enter, names: ScriptedDNS) -> None:
    """Unbound repeats a cached negative answer and counts its TTL down.

    When the TTL has passed, it sends the next query to its upstream server.
    """
    server = enter(Unbound(names.address))
    names.script("late.example", Reply("NXDOMAIN", soa=3), Reply(records=[("A", "192.0.2.1")]))
    begun = time.monotonic()
    ttls = []
    while (answer := server.ask("late.example")).rcode() == dns.rcode.NXDOMAIN:
        ttls.append(answer.authority[0].ttl)
        assert time.monotonic() - begun < 30
        time.sleep(0.05)
    assert time.monotonic() - begun >= 2
    assert len(set(ttls)) >= 2
    assert ttls == sorted(ttls, reverse=True)
    assert names.count("late.example") == 2
    assert server.count("late.example") == len(ttls) + 1


def test_dnsmasq_forwards_and_caches(enter: Enter, names: ScriptedDNS) -> None:
    """dnsmasq forwards the first query for another zone, and answers the next one from its
    cache."""
    names.add("a.elsewhere", "A", "192.0.2.1", ttl=300)
    server = enter(Dnsmasq("example", upstream=names.address))
    for _ in range(3):
        assert server.values("a.elsewhere") == ["192.0.2.1"]
    assert names.count("a.elsewhere") == 1
    assert names.count("x.example") == 0


def test_coredns_caches_negative_answers(enter: Enter) -> None:
    """CoreDNS keeps denying a new name until the cached negative answer expires."""
    server = enter(CoreDNS("example", cache=30, negative_ttl=30))
    assert server.ask("a.example").rcode() == dns.rcode.NXDOMAIN
    server.add("a.example", "A", "192.0.2.1")
    assert server.ask("a.example").rcode() == dns.rcode.NXDOMAIN


def test_pausing_a_server(enter: Enter) -> None:
    """A paused server does not answer until the test resumes it."""
    server = enter(Bind("example"))
    server.daemon.pause()
    with pytest.raises(dns.exception.Timeout):
        server.ask("a.example", timeout=0.2)
    server.daemon.resume()
    assert server.ask("a.example").rcode() == dns.rcode.NXDOMAIN


@pytest.mark.parametrize("kind", [Bind, Knot, CoreDNS, Dnsmasq])
def test_a_server_in_a_netns(
    enter: Enter, netns: NetworkNamespace, kind: type[Bind | Knot | CoreDNS | Dnsmasq]
) -> None:
    """In a namespace, a DNS server can listen on port 53. Programs there can use it."""
    server: Zoned = kind("example", host="10.53.0.2", port=53, place=netns)
    enter(server)
    server.add("db.example", "A", "192.0.2.8")
    etc = enter(Etc(resolv_conf("10.53.0.2", search=["example"])))
    command = [need("getent", "libc-bin")]
    assert "192.0.2.8" in run("ahostsv4", "db", command=command, inside=[netns, etc]).stdout


def test_unbound_in_a_netns(enter: Enter, netns: NetworkNamespace) -> None:
    """In a namespace, Unbound reaches its upstream server over IPv4 and IPv6."""
    upstream = enter(ScriptedDNS(host="fd00:53::2", port=5353, place=netns))
    upstream.add("db.example", "A", "192.0.2.8")
    server = enter(Unbound(upstream.address, host="fd00:53::2", port=53, place=netns))
    assert server.values("db.example") == ["192.0.2.8"]
