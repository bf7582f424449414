"""Tests for the scripted DNS server, `ScriptedDNS`. The client is dnspython."""

import socket
import time
from dataclasses import replace

import dns.exception
import dns.flags
import dns.message
import dns.query
import dns.rcode
import pytest

from harness.names import RECORDS, Reply, ScriptedDNS

pytestmark = pytest.mark.slow


def ask(
    server: ScriptedDNS,
    name: str,
    rdtype: str = "A",
    *,
    timeout: float = 30.0,
    tcp: bool = False,
    edns: int = 1232,
    patient: bool = False,
) -> dns.message.Message:
    """Send one query and return the response."""
    query = dns.message.make_query(name, rdtype, use_edns=0 if edns else -1, payload=edns)
    host, port = server.address
    if tcp:
        return dns.query.tcp(query, host, timeout, port)
    return dns.query.udp(
        query, host, timeout, port, ignore_unexpected=patient, ignore_errors=patient
    )


def values(response: dns.message.Message) -> list[str]:
    """Return the data of all answers."""
    return [rdata.to_text() for rrset in response.answer for rdata in rrset]


def test_records_work_over_udp_and_tcp(names: ScriptedDNS) -> None:
    """The server answers from its records over UDP and TCP. It remembers which of the two each
    query used."""
    names.add("db.example", "A", "192.0.2.1", "192.0.2.2", ttl=7)
    response = ask(names, "DB.example")
    assert values(response) == ["192.0.2.1", "192.0.2.2"]
    assert response.answer[0].ttl == 7
    assert values(ask(names, "db.example", tcp=True)) == ["192.0.2.1", "192.0.2.2"]
    assert [query.transport for query in names.queries] == ["udp", "tcp"]
    assert names.count("db.example", "A") == 2
    assert names.count("db.example", "AAAA") == 0
    names.remove("db.example")
    assert ask(names, "db.example").rcode() == dns.rcode.NXDOMAIN


def test_missing_names_and_missing_types_differ(names: ScriptedDNS) -> None:
    """If a name does not exist, the answer is NXDOMAIN. If a name has no records of the requested
    type, the answer is empty."""
    names.add("a.b.example", "A", "192.0.2.1")
    missing = ask(names, "c.example")
    assert missing.rcode() == dns.rcode.NXDOMAIN
    assert missing.authority[0].ttl == 30
    for name, rdtype in (("a.b.example", "AAAA"), ("b.example", "A")):
        empty = ask(names, name, rdtype)
        assert empty.rcode() == dns.rcode.NOERROR
        assert not empty.answer
        assert empty.authority[0][0].minimum == 30


def test_aliases(names: ScriptedDNS) -> None:
    """The server's answer contains the whole chain of aliases.

    If the chain leads to a name that does not exist, the answer is NXDOMAIN. A loop of aliases does
    not hang the server.
    """
    names.add("www.example", "CNAME", "web.example")
    assert ask(names, "www.example").rcode() == dns.rcode.NXDOMAIN
    names.add("web.example", "A", "192.0.2.9")
    assert values(ask(names, "www.example")) == ["web.example.", "192.0.2.9"]
    assert values(ask(names, "www.example", "CNAME")) == ["web.example."]
    names.add("one.example", "CNAME", "two.example")
    names.add("two.example", "CNAME", "one.example")
    assert values(ask(names, "one.example")) == ["two.example.", "one.example."]


def test_wildcards(names: ScriptedDNS) -> None:
    """A wildcard matches all names below its domain, except for names with their own records."""
    names.add("*.corp.example", "A", "192.0.2.1")
    names.add("db.corp.example", "A", "192.0.2.2")
    assert values(ask(names, "x.y.corp.example")) == ["192.0.2.1"]
    assert values(ask(names, "db.corp.example")) == ["192.0.2.2"]
    assert ask(names, "x.corp.example", "AAAA").rcode() == dns.rcode.NOERROR


def test_scripts_take_turns_and_have_ranks(names: ScriptedDNS) -> None:
    """The script for an exact name overrides one for a suffix.

    A script for one type overrides one for all types.
    """
    names.add("a.example", "A", "192.0.2.1")
    names.script("*.example", Reply("REFUSED"))
    names.script("a.example", Reply("SERVFAIL"), RECORDS)
    names.script("a.example", Reply("NOTIMP"), rdtype="TXT")
    assert ask(names, "b.c.example").rcode() == dns.rcode.REFUSED
    assert ask(names, "a.example").rcode() == dns.rcode.SERVFAIL
    assert values(ask(names, "a.example")) == ["192.0.2.1"]
    assert values(ask(names, "a.example")) == ["192.0.2.1"]
    assert ask(names, "a.example", "TXT").rcode() == dns.rcode.NOTIMP
    names.unscript("a.example", "TXT")
    assert ask(names, "a.example", "TXT").rcode() == dns.rcode.NOERROR


def test_silence_and_delay(names: ScriptedDNS) -> None:
    """A late answer does not delay the answers to other queries."""
    names.script("silent.example", Reply(silent=True))
    names.script("late.example", Reply("SERVFAIL", delay=0.2))
    with pytest.raises(dns.exception.Timeout):
        ask(names, "silent.example", timeout=0.1)
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as client:
        client.settimeout(30)
        begun = time.monotonic()
        for name in ("late.example", "other.example"):
            client.sendto(dns.message.make_query(name, "A").to_wire(), names.address)
        first, second = (dns.message.from_wire(client.recv(4096)) for _ in range(2))
        assert time.monotonic() - begun >= 0.2
    assert (first.rcode(), second.rcode()) == (dns.rcode.NXDOMAIN, dns.rcode.SERVFAIL)


def test_truncated_answers(names: ScriptedDNS) -> None:
    """The server truncates an answer if the script says so, or if the answer is too long for UDP.
    The complete answer is available over TCP."""
    names.script("cut.example", Reply(records=[("A", "192.0.2.1")], truncated=True))
    names.add("long.example", "A", *(f"192.0.2.{number}" for number in range(60)))
    for name, count in (("cut.example", 1), ("long.example", 60)):
        cut = ask(names, name, edns=0)
        assert cut.flags & dns.flags.TC
        assert not cut.answer
        assert len(values(ask(names, name, tcp=True))) == count
    assert len(values(ask(names, "long.example"))) == 60


@pytest.mark.parametrize(
    "forgery",
    [
        Reply(id_off=1),
        Reply(question="evil.example"),
        Reply(source="port"),
        Reply(source="address"),
        Reply(raw=b"garbage"),
        Reply(edit=lambda wire, query: wire[:5]),
    ],
)
def test_a_forged_answer_and_then_the_real_one(names: ScriptedDNS, forgery: Reply) -> None:
    """The server sends a forged answer before the real answer. A strict client fails at the forged
    answer. A patient client waits for the real answer."""
    forged = replace(forgery, records=[("A", "6.6.6.6")])
    names.script("x.example", replace(forged, then=Reply(records=[("A", "192.0.2.1")])))
    assert values(ask(names, "x.example", patient=True)) == ["192.0.2.1"]
    with pytest.raises(dns.exception.DNSException):
        ask(names, "x.example")


def test_edns(names: ScriptedDNS) -> None:
    """If a query has an OPT record, the answer has one too.

    A script can remove it from the answer.
    """
    assert ask(names, "a.example").edns == 0
    assert ask(names, "a.example", edns=0).edns == -1
    names.script("a.example", Reply("FORMERR", edns=False))
    response = ask(names, "a.example")
    assert (response.rcode(), response.edns) == (dns.rcode.FORMERR, -1)


def test_closing_a_tcp_connection(names: ScriptedDNS) -> None:
    """With `hang_up=True`, the server closes the connection instead of answering."""
    names.script("a.example", Reply(hang_up=True))
    with pytest.raises(EOFError):
        ask(names, "a.example", tcp=True)


def test_one_cache(names: ScriptedDNS) -> None:
    """As one cache, the server hides a new record until the cached negative answer expires.

    Until then, the negative answer's TTL counts down.
    """
    names.caches = 1
    names.negative_ttl = 1
    begun = time.monotonic()
    assert ask(names, "a.example").authority[0].ttl == 1
    names.add("a.example", "A", "192.0.2.1")
    hidden = ask(names, "a.example")
    assert hidden.rcode() == dns.rcode.NXDOMAIN
    assert hidden.authority[0].ttl == 0
    while ask(names, "a.example").rcode() == dns.rcode.NXDOMAIN:
        assert time.monotonic() - begun < 30
    assert time.monotonic() - begun >= 1


def test_several_caches(names: ScriptedDNS) -> None:
    """When the server acts as two caches, they answer queries in turn.

    Each cache has its own TTL for a negative answer.
    """
    names.caches = 2
    names.negative_ttl = 100
    ttls = [ask(names, "a.example").authority[0].ttl for _ in range(4)]
    assert ttls[:2] == [100, 100]
    assert all(ttl < 100 for ttl in ttls[2:])


def test_invalid_packets(names: ScriptedDNS) -> None:
    """The server survives an invalid packet, and does not count it as a query."""
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as client:
        client.sendto(b"nonsense", names.address)
    ask(names, "a.example")
    assert names.malformed == [b"nonsense"]
    assert names.count() == 1


def test_ipv6() -> None:
    """The scripted DNS server can listen on the IPv6 address ::1."""
    with ScriptedDNS(host="::1") as server:
        assert ask(server, "a.example").rcode() == dns.rcode.NXDOMAIN
