"""Tests of `dns:` targets and bare names, with every option and the text of every verdict."""

from pathlib import Path

import pytest

from harness.errors import reports
from harness.fixtures import Enter
from harness.names import Reply, ScriptedDNS
from service_precheck import reading
from service_precheck.core.errors import NotReady, UsageError
from service_precheck.core.verdict import Verdict
from service_precheck.net.attempt import Attempt, Shared
from service_precheck.net.dns.resolver import Resolver
from service_precheck.system import clock
from service_precheck.targets.target import Target
from tests.net.dns.simulated import Set

SEARCH = ("shop.svc.cluster.local", "svc.cluster.local", "cluster.local", "corp.example")
DB = "db.shop.svc.cluster.local"


def probe(text: str, dns: ScriptedDNS, timeout: float = 5.0, hosts: Path | None = None) -> Verdict:
    """Make one attempt as in a pod whose resolv.conf lists this DNS server."""
    files = Set(*SEARCH, servers=(dns.address,))
    if hosts is not None:
        files.hosts_path = str(hosts)
    leaf = reading.parse(text)
    assert isinstance(leaf, Target)
    try:
        attempt = Attempt(clock.monotonic() + timeout, Shared(Resolver(files)))
        return leaf.scheme.probe(leaf, attempt)
    except NotReady as error:
        return error.verdict


def test_a_bare_name_is_ready_when_it_resolves(names: ScriptedDNS) -> None:
    """A bare name is ready when it resolves, and the verdict contains the address."""
    names.add(DB, "A", "10.22.0.9")
    assert probe("db.shop", names) == Verdict(None, "resolves to 10.22.0.9")
    assert probe("dns://db.shop", names).ready


def test_an_ipv6_address_is_enough(names: ScriptedDNS) -> None:
    """A name that has only an IPv6 address is ready."""
    names.add(DB, "AAAA", "fd00::9")
    assert probe("db.shop", names).seen == "resolves to fd00::9"
    assert probe("dns://db.shop#type=A", names).cause == "no-addresses"


def test_a_headless_service_without_ready_pods_is_not_ready(names: ScriptedDNS) -> None:
    """If a headless service has no ready pods, its name does not exist or has no address.

    In both cases, the target is not ready.
    """
    assert probe("zk-headless.shop", names).cause == "name-not-found"
    names.add("_client._tcp.zk-headless.shop.svc.cluster.local", "SRV", "0 1 2181 zk-0.example.")
    assert probe("zk-headless.shop", names).cause == "no-addresses"


def test_min_counts_different_addresses(names: ScriptedDNS) -> None:
    """If a name has fewer addresses than `min` requires, the verdict lists them."""
    names.add(DB, "A", "10.0.0.1", "10.0.0.2")
    names.script(
        "twice.shop.svc.cluster.local",
        Reply(records=[("A", "10.0.0.1"), ("A", "10.0.0.2")]),
    )
    assert probe("dns://db.shop#min=2", names).seen == "resolves to 10.0.0.1, 10.0.0.2"
    verdict = probe("dns://db.shop#min=3", names)
    assert (verdict.cause, verdict.seen) == (
        "too-few",
        f"{DB} has 2 of 3 addresses: 10.0.0.1, 10.0.0.2",
    )
    names.add(DB, "A", *[f"10.0.0.{i}" for i in range(1, 8)])
    assert probe("dns://db.shop#min=7", names).seen == (
        "resolves to 10.0.0.1, 10.0.0.2, 10.0.0.3 and 4 more"
    )
    assert probe("dns://db.shop#type=A#min=8", names).cause == "too-few"


@pytest.mark.parametrize(
    ("rtype", "value", "seen"),
    [
        ("A", "192.0.2.1", "resolves to 192.0.2.1"),
        ("AAAA", "2001:db8::1", "resolves to 2001:db8::1"),
        ("CNAME", "other.example.", "has CNAME other.example"),
        ("NS", "ns1.example.", "has NS ns1.example"),
        ("SRV", "0 10 5432 db-0.example.", "has SRV 0 10 5432 db-0.example"),
        ("TXT", '"Some Text"', "has TXT Some Text"),
    ],
)
def test_type_selects_the_record(names: ScriptedDNS, rtype: str, value: str, seen: str) -> None:
    """`type` sets the type of DNS record. The gate sends queries only for this type."""
    assert probe(f"dns://db.shop#type={rtype}", names).cause == "name-not-found"
    names.add(DB, rtype, value)
    names.queries.clear()
    assert probe(f"dns://db.shop#type={rtype}", names).seen == seen
    assert {query.rdtype for query in names.queries} == {rtype}


def test_an_srv_record_without_a_target_does_not_count(names: ScriptedDNS) -> None:
    """The target "." means that the service is not available (RFC 2782).

    A text may end in the same way.
    """
    names.add(DB, "SRV", "0 0 1 .")
    verdict = probe("dns://db.shop#type=SRV", names)
    assert (verdict.cause, verdict.seen) == (
        "no-addresses",
        f"{DB} has only the SRV target '.', which means that the service is not available",
    )
    names.add(DB, "SRV", "0 0 1 .", "0 0 5432 db-0.example.")
    assert probe("dns://db.shop#type=SRV", names).seen == "has SRV 0 0 5432 db-0.example"
    assert probe("dns://db.shop#type=SRV#min=2", names).cause == "too-few"
    names.add(DB, "TXT", '"0 0 1 ."')
    assert probe("dns://db.shop#type=TXT", names).ready


def test_expect_requires_each_value(names: ScriptedDNS) -> None:
    """Each value in `expect` must be in the DNS reply.

    Except in TXT records, the gate ignores upper and lower case and a final dot.
    """
    names.add(DB, "A", "10.0.0.1", "10.0.0.2")
    names.add(DB, "AAAA", "fd00::9")
    assert probe("dns://db.shop#expect=10.0.0.1", names).ready
    assert probe("dns://db.shop#expect=10.0.0.1#expect=10.0.0.2", names).ready
    verdict = probe("dns://db.shop#expect=10.0.0.1#expect=10.0.0.3", names)
    assert (verdict.cause, verdict.seen) == (
        "missing-object",
        f"{DB} has 10.0.0.1, 10.0.0.2, but not 10.0.0.3",
    )
    names.add("alias.shop.svc.cluster.local", "CNAME", "Other.Example.")
    assert probe("dns://alias.shop#type=CNAME#expect=OTHER.example.", names).ready
    names.add("text.example", "TXT", '"v=Spf1"')
    assert probe("dns://text.example#type=TXT#expect=v=Spf1", names).ready
    assert probe("dns://text.example#type=TXT#expect=v=spf1", names).cause == "missing-object"


def test_expect_finds_ipv6_addresses_too(names: ScriptedDNS) -> None:
    """By default, IPv4 addresses are enough.

    If `expect` contains an IPv6 address, the gate also sends a query for IPv6 addresses.
    """
    names.add(DB, "A", "10.0.0.1")
    names.add(DB, "AAAA", "fd00::9")
    assert probe("dns://db.shop#expect=FD00::9", names).ready
    assert probe("dns://db.shop#expect=fd00::9#expect=10.0.0.1", names).ready
    verdict = probe("dns://db.shop#expect=fd00::8", names)
    assert verdict.cause == "missing-object"
    assert "fd00::9, but not fd00::8" in verdict.seen


def test_server_replaces_the_system_servers(names: ScriptedDNS, enter: Enter) -> None:
    """With `server`, the gate uses the DNS server at this IPv4 or IPv6 address.

    It looks up the name exactly as written, without the search list.
    """
    other = enter(ScriptedDNS())
    other.add("db.shop", "A", "10.0.0.1")
    host, port = other.address
    assert probe(f"dns://db.shop#server={host}:{port}", names).ready
    assert names.count() == 0
    six = enter(ScriptedDNS(host="::1"))
    six.add("db.shop", "A", "10.0.0.1")
    assert probe(f"dns://db.shop#server=[::1]:{six.port}", names).ready


@pytest.mark.parametrize(
    ("text", "canonical"),
    [
        ("10.0.0.1", "10.0.0.1:53"),
        ("10.0.0.1:5353", "10.0.0.1:5353"),
        ("fd00::1", "[fd00::1]:53"),
        ("[fd00::1]", "[fd00::1]:53"),
        ("[fd00::1]:54", "[fd00::1]:54"),
    ],
)
def test_ways_to_write_a_server(text: str, canonical: str) -> None:
    """In `server`, the port is optional. An IPv6 address needs brackets only if a port follows."""
    assert reading.parse(f"dns://a#server={text}").spelled() == f"dns://a#server={canonical}"


@pytest.mark.parametrize(
    "text",
    [
        "dns.example",
        "10.0.0.1:0",
        "10.0.0.1:000000053000",
        "10.0.0.1:x",
        "[fd00::1",
        "[fd00::1]x",
        ":53",
    ],
)
def test_an_invalid_server_is_an_error(text: str) -> None:
    """`server` must contain an IP address. If there is a port, it must be a valid number."""
    with pytest.raises(UsageError) as caught:
        reading.parse(f"dns://a#server={text}")
    assert reports(caught.value, "is not a DNS server")


def test_absolute_ignores_the_search_list(names: ScriptedDNS) -> None:
    """With `absolute`, the gate does not use the search list. A final dot has the same effect."""
    names.add(DB, "A", "10.0.0.1")
    assert probe("dns://db.shop#absolute", names).cause == "name-not-found"
    assert probe("db.shop.", names).cause == "name-not-found"
    assert probe(f"dns://{DB}#absolute", names).ready


def test_a_wildcard_in_a_search_domain_is_not_ready(names: ScriptedDNS) -> None:
    """If a wildcard record in a search domain provides the address, the target is not ready.

    The hint contains the full name, which makes the target ready. The option `wildcard=ok` does
    this, too.
    """
    names.add("*.corp.example", "A", "203.0.113.1")
    verdict = probe("db.shop", names)
    assert verdict.cause == "wildcard"
    assert "write db.shop.corp.example. with a final dot" in verdict.hint
    assert probe("db.shop.corp.example.", names).ready
    assert probe("dns://db.shop#wildcard=ok", names).seen == "resolves to 203.0.113.1"
    assert probe("x.corp.example.", names).ready


@pytest.mark.parametrize("option", ["", "#expect=10.9.0.7"])
def test_a_pod_asks_dns_for_its_own_name(names: ScriptedDNS, tmp_path: Path, option: str) -> None:
    """Other pods cannot see the kubelet's line in /etc/hosts, so it does not count."""
    own = "db-0.db.shop.svc.cluster.local"
    hosts = tmp_path / "hosts"
    hosts.write_text(f"# Kubernetes-managed hosts file.\n10.9.0.7\t{own}\tdb-0\n")
    for name in (own, "db-0.db"):
        verdict = probe(f"{name}{option}", names, hosts=hosts)
        assert verdict.cause == "name-not-found"
        assert "publishNotReadyAddresses" in verdict.hint
    assert probe("db-1.db", names, hosts=hosts).hint == ""
    names.add(own, "A", "10.9.0.7")
    assert probe(f"{own}{option}", names, hosts=hosts).seen == "resolves to 10.9.0.7"


def test_an_address_in_etc_hosts_is_ready(names: ScriptedDNS, tmp_path: Path) -> None:
    """If an address comes from /etc/hosts, the verdict names that file."""
    hosts = tmp_path / "hosts"
    hosts.write_text("10.9.0.1 db.shop\n")
    assert probe("db.shop", names, hosts=hosts).seen == f"resolves to 10.9.0.1 in {hosts}"


def test_the_verdict_contains_the_real_name_of_an_alias(names: ScriptedDNS) -> None:
    """If a name is an alias, the verdict contains the name at the end of the CNAME chain."""
    names.add(DB, "CNAME", "db.prod.example")
    names.add("db.prod.example", "A", "192.0.2.7")
    assert probe("db.shop", names).seen == "resolves to 192.0.2.7 via db.prod.example"


@pytest.mark.slow
def test_a_silent_dns_server_is_reported(names: ScriptedDNS) -> None:
    """If a DNS server does not reply, the attempt ends at its timeout, and the verdict names the
    server."""
    names.script("*", Reply(silent=True))
    verdict = probe("db.shop", names, timeout=0.4)
    assert verdict.cause == "resolver-timeout"
    assert str(names.port) in verdict.seen


def test_control_characters_in_records_are_escaped(names: ScriptedDNS) -> None:
    """A TXT record may contain control characters.

    The verdict escapes them, so that they cannot change your terminal.
    """
    names.add("text.example", "TXT", '"\\027[31m\\000\\226\\128\\174"')
    seen = probe("dns://text.example#type=TXT", names).seen
    assert seen.isprintable()
    assert "\\x1b[31m\\x00\\u202e" in seen


def test_expect_compares_addresses_not_their_spelling(names: ScriptedDNS, tmp_path: Path) -> None:
    """Every spelling of an IPv6 address matches, in the target and in the hosts file."""
    names.add(DB, "AAAA", "fd00::1", "::ffff:10.0.0.1")
    for text in ("fd00:0::1", "FD00:0:0:0:0:0:0:0001", "::ffff:10.0.0.1", "::ffff:a00:1"):
        assert probe(f"dns://db.shop#expect={text}", names).ready
    hosts = tmp_path / "hosts"
    hosts.write_text("FD00:0::2 six.example\n")
    assert probe("dns://six.example#expect=fd00::2", names, hosts=hosts).ready


@pytest.mark.parametrize(
    ("options", "words"),
    [
        ("#expect=10.0.0.1|10.0.0.2", "is not one value"),
        ("#type=CNAME#expect=a.test|b.test", "is not one value"),
        ("#expect=a.test", "is not an IP address"),
        ("#type=A#expect=10.0.0", "is not an IP address"),
        ("#type=A#expect=fd00::1", "write #type=AAAA"),
        ("#type=AAAA#expect=10.0.0.1", "write #type=A"),
        ("#type=SRV#expect=db.test", "is not an SRV record"),
    ],
)
def test_expect_refuses_an_impossible_value(options: str, words: str) -> None:
    """A value that no record can have would make `not(...)` ready at once."""
    with pytest.raises(UsageError) as raised:
        reading.parse(f"dns://db.shop{options}")
    assert reports(raised.value, words)
