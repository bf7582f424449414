"""A single DNS query: which server gets it, which answers count, and how long it may take."""

import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from harness.fixtures import Enter
from harness.names import Query, Reply, ScriptedDNS
from harness.netns import RESET, NetworkNamespace
from harness.ports import free_port
from harness.sockets import Server as Listener
from harness.sockets import close, hang
from service_precheck.core.errors import NotReady
from service_precheck.net.dns import message
from service_precheck.net.dns.exchange import HEDGE_SECONDS, Servers, shown
from service_precheck.system import clock

NAME = "x.example"


def ask(
    *servers: tuple[str, int],
    within: float = 10.0,
    rtype: int = message.A,
    state: Servers | None = None,
    tcp: bool = False,
    rounds: int = 2,
) -> message.Answer:
    deadline = clock.monotonic() + within
    return (state or Servers()).ask(NAME, rtype, servers, deadline, tcp=tcp, rounds=rounds)


def failure(*servers: tuple[str, int], within: float = 10.0, tcp: bool = False) -> NotReady:
    with pytest.raises(NotReady) as raised:
        ask(*servers, within=within, tcp=tcp)
    return raised.value


def addresses(answer: message.Answer) -> tuple[str, ...]:
    return answer.values(NAME, message.A)[0]


@pytest.fixture
def second(enter: Enter) -> ScriptedDNS:
    """Return a second DNS server."""
    return enter(ScriptedDNS())


def test_a_good_answer_takes_one_query(names: ScriptedDNS) -> None:
    """If the DNS server answers, the resolver sends only one query, over UDP and with EDNS."""
    names.add(NAME, "A", "192.0.2.1", "192.0.2.2")
    assert set(addresses(ask(names.address))) == {"192.0.2.1", "192.0.2.2"}
    (query,) = names.queries
    assert (query.name, query.rdtype, query.transport) == ("x.example.", "A", "udp")
    assert query.message.edns == 0


def test_ids_and_source_ports_are_random(names: ScriptedDNS) -> None:
    """An attacker cannot guess the id and the source port of a query (RFC 5452)."""
    names.add(NAME, "A", "192.0.2.1")
    for _ in range(40):
        ask(names.address)
    assert len({query.id for query in names.queries}) > 35
    assert len({query.client[1] for query in names.queries}) > 20


@pytest.mark.parametrize(
    ("rcode", "shown_rcode"),
    [("SERVFAIL", "SERVFAIL"), ("REFUSED", "REFUSED"), ("NOTAUTH", "rcode 9")],
)
def test_the_error_of_a_server_is_reported(
    names: ScriptedDNS, rcode: str, shown_rcode: str
) -> None:
    """If a DNS server returns an error, the verdict names the server and the error. The resolver
    reports this after a single query, without waiting for the deadline."""
    names.script(NAME, Reply(rcode))
    verdict = failure(names.address).verdict
    assert verdict.cause == "resolver-failure"
    assert (
        verdict.seen
        == f"x.example could not be looked up: {shown(names.address)} returned {shown_rcode}"
    )
    assert names.count() == 1


def test_after_an_error_the_next_server_is_used(names: ScriptedDNS, second: ScriptedDNS) -> None:
    """If the first DNS server returns an error, the second one gets the query at once."""
    names.script(NAME, Reply("SERVFAIL"))
    second.add(NAME, "A", "192.0.2.1")
    assert addresses(ask(names.address, second.address)) == ("192.0.2.1",)
    assert (names.count(), second.count()) == (1, 1)


def test_a_negative_answer_is_an_answer(names: ScriptedDNS, second: ScriptedDNS) -> None:
    """If the first DNS server replies that a name does not exist or has no addresses, the resolver
    does not query the second server."""
    assert ask(names.address, second.address).rcode == message.NXDOMAIN
    names.add(NAME, "TXT", '"here"')
    answer = ask(names.address, second.address)
    assert (answer.rcode, answer.answers) == (message.NOERROR, ())
    assert answer.negative_ttl() == 30
    assert second.count() == 0


@pytest.mark.slow
def test_a_silent_server_does_not_delay_the_next(names: ScriptedDNS, second: ScriptedDNS) -> None:
    """If a DNS server is silent, the next one soon gets the query. (glibc would wait for five
    seconds.) For later queries, the resolver tries the silent server last."""
    names.script(NAME, Reply(silent=True))
    second.add(NAME, "A", "192.0.2.1")
    state = Servers()
    begun = time.monotonic()
    assert addresses(ask(names.address, second.address, state=state)) == ("192.0.2.1",)
    assert time.monotonic() - begun < 5.0
    assert names.count() >= 1
    for _ in range(4):
        before, begun = names.count(), time.monotonic()
        assert addresses(ask(names.address, second.address, state=state)) == ("192.0.2.1",)
        # If the machine stalls, the second server seems to be silent as well.
        assert names.count() == before or time.monotonic() - begun > HEDGE_SECONDS
    assert second.count() >= 5


def test_a_closed_port_does_not_delay_the_next_server(second: ScriptedDNS) -> None:
    """If the port of a DNS server is closed, the kernel reports that.

    The next server gets the query at once.
    """
    second.add(NAME, "A", "192.0.2.1")
    assert addresses(ask(("127.0.0.1", free_port()), second.address)) == ("192.0.2.1",)


@pytest.mark.slow
def test_silence_ends_at_the_deadline(names: ScriptedDNS) -> None:
    """A silent DNS server gets the query twice. After the deadline, the verdict names the
    server."""
    names.script(NAME, Reply(silent=True))
    begun = time.monotonic()
    verdict = failure(names.address, within=1.5).verdict
    assert 1.4 < time.monotonic() - begun < 10
    assert verdict.cause == "resolver-timeout"
    assert f"{shown(names.address)} did not answer" in verdict.seen
    assert names.count() == 2


@pytest.mark.slow
def test_a_lost_packet_is_sent_again(names: ScriptedDNS) -> None:
    """If the first query or its answer is lost, the second query succeeds."""
    names.script(NAME, Reply(silent=True), Reply(records=[("A", "192.0.2.1")]))
    assert addresses(ask(names.address)) == ("192.0.2.1",)
    assert names.count() == 2


@pytest.mark.slow
def test_a_late_answer_counts(names: ScriptedDNS) -> None:
    """The resolver accepts a late answer to its first query, even if it has already sent the second
    one."""
    names.script(NAME, Reply(delay=1.2, records=[("A", "192.0.2.1")]), Reply(silent=True))
    assert addresses(ask(names.address)) == ("192.0.2.1",)


@pytest.mark.slow
def test_a_server_needs_enough_time_to_count_as_silent(
    names: ScriptedDNS, second: ScriptedDNS
) -> None:
    """A server that had only 50 ms to answer does not count as silent.

    The resolver still sends the next query to this server first.
    """
    names.script(NAME, Reply(silent=True), rdtype="AAAA")
    names.add(NAME, "A", "192.0.2.1")
    state = Servers()
    with pytest.raises(NotReady):
        ask(names.address, second.address, rtype=message.AAAA, within=0.05, state=state, rounds=1)
    assert addresses(ask(names.address, second.address, state=state)) == ("192.0.2.1",)
    assert second.count() == 0


def test_closed_ports_are_not_silence() -> None:
    """If the ports of all DNS servers are closed, the cause is not a timeout. The verdict names all
    servers."""
    port, other = free_port(), free_port()
    verdict = failure(("127.0.0.1", port), ("127.0.0.1", other)).verdict
    assert verdict.cause == "resolver-failure"
    assert f"127.0.0.1:{port} does not listen for DNS queries" in verdict.seen
    assert f"127.0.0.1:{other} does not listen for DNS queries" in verdict.seen


@pytest.mark.parametrize(
    "forgery",
    [
        pytest.param({"id_off": 1}, id="wrong id"),
        pytest.param({"question": "evil.example"}, id="wrong question"),
        pytest.param({"source": "port"}, id="wrong port"),
        pytest.param({"source": "address"}, id="wrong address"),
        pytest.param({"raw": b""}, id="empty"),
        pytest.param({"raw": b"nonsense" * 20}, id="nonsense"),
        pytest.param({"edit": lambda wire, query: query.wire}, id="our own query"),
        pytest.param({"edit": lambda wire, query: wire[:-14]}, id="incomplete"),
    ],
)
def test_forged_answers_are_ignored(names: ScriptedDNS, forgery: dict[str, object]) -> None:
    """The resolver ignores a forged answer, and accepts the real one that follows."""
    false = [("A", "203.0.113.66")]
    real = Reply(records=[("A", "192.0.2.1")])
    forged: Reply = Reply(records=false, then=real, **forgery)  # type: ignore[arg-type]
    names.script(NAME, forged)
    assert addresses(ask(names.address)) == ("192.0.2.1",)
    assert names.count() == 1


@pytest.mark.slow
def test_forged_answers_alone_are_silence(names: ScriptedDNS) -> None:
    """If only forged answers arrive, the resolver reports the same cause as for a silent server."""
    names.script(NAME, Reply(records=[("A", "203.0.113.66")], id_off=1))
    assert failure(names.address, within=0.6).verdict.cause == "resolver-timeout"


def test_a_truncated_answer_is_fetched_over_tcp(names: ScriptedDNS) -> None:
    """After a truncated answer, the same server gets the query again, over TCP."""
    many = [f"192.0.2.{i}" for i in range(1, 200)]
    names.add(NAME, "A", *many)
    assert sorted(addresses(ask(names.address))) == sorted(many)
    assert [query.transport for query in names.queries] == ["udp", "tcp"]


def test_tcp_fails_after_a_truncated_answer(names: ScriptedDNS) -> None:
    """If a DNS server truncates its answer over UDP and then fails over TCP, the verdict mentions
    TCP."""
    names.script(NAME, Reply(truncated=True, hang_up=True))
    verdict = failure(names.address).verdict
    assert verdict.cause == "resolver-failure"
    assert "reset the connection over TCP" in verdict.seen
    names.script(NAME, Reply(truncated=True, edit=_still_truncated))
    verdict = failure(names.address).verdict
    assert "a truncated answer over TCP" in verdict.seen


def _still_truncated(wire: bytes, query: Query) -> bytes:
    return wire[:2] + bytes((wire[2] | 2,)) + wire[3:]


@pytest.mark.slow
def test_silence_over_tcp_ends_at_the_deadline(names: ScriptedDNS) -> None:
    """If the server truncates its answer and then stays silent over TCP, the verdict comes at the
    deadline."""
    names.script(NAME, Reply(truncated=True, delay=0.0), Reply(silent=True))
    verdict = failure(names.address, within=0.5).verdict
    assert verdict.cause == "resolver-timeout"
    assert "did not answer over TCP" in verdict.seen


@pytest.mark.system
@pytest.mark.parametrize(
    ("fault", "cause", "problem"),
    [
        ("reset", "resolver-failure", "does not listen for DNS queries over TCP"),
        ("drop", "resolver-timeout", "did not answer over TCP"),
    ],
)
def test_a_firewall_blocks_only_tcp(
    netns: NetworkNamespace, fault: str, cause: str, problem: str
) -> None:
    """After a truncated answer, the resolver repeats its query over TCP. If a firewall blocks TCP,
    the verdict says so."""
    with ScriptedDNS(host="10.53.0.2", place=netns) as server:
        server.script(NAME, Reply(truncated=True))
        if fault == "drop":
            netns.drop("10.53.0.2", server.port)
        else:
            netns.reject("10.53.0.2", server.port, RESET)
        verdict = netns.inside(lambda: failure(server.address, within=0.8)).verdict
    assert verdict.cause == cause
    assert problem in verdict.seen


@pytest.mark.system
def test_this_machines_firewall_blocks_the_query(netns: NetworkNamespace) -> None:
    """If this machine's own firewall blocks the query, the verdict says so at once."""
    netns._change_filter("add chain inet bed out { type filter hook output priority 0; }")
    netns._change_filter("add rule inet bed out udp dport 53 drop")
    verdict = netns.inside(lambda: failure(("10.53.0.2", 53), within=30)).verdict
    assert verdict.cause == "resolver-failure"
    assert "blocked by this machine's firewall" in verdict.seen


def test_a_server_without_edns(names: ScriptedDNS) -> None:
    """After FORMERR, the resolver repeats the query without EDNS. Its later queries to this server
    omit EDNS too (RFC 6891 section 7)."""
    names.script(
        NAME, Reply("FORMERR", edns=False), Reply(records=[("A", "192.0.2.1")], edns=False)
    )
    state = Servers()
    assert addresses(ask(names.address, state=state)) == ("192.0.2.1",)
    assert addresses(ask(names.address, state=state)) == ("192.0.2.1",)
    assert [query.message.edns for query in names.queries] == [0, -1, -1]


def test_formerr_without_edns_is_a_failure(names: ScriptedDNS) -> None:
    """If the server returns FORMERR even for a query without EDNS, it gets no third query."""
    names.script(NAME, Reply("FORMERR"))
    verdict = failure(names.address).verdict
    assert verdict.cause == "resolver-failure"
    assert "returned FORMERR" in verdict.seen
    assert names.count() == 2


def test_a_header_with_an_error_is_enough(names: ScriptedDNS) -> None:
    """The resolver accepts an error even if the reply omits the question, as some servers do."""

    def header(wire: bytes, query: Query) -> bytes:
        return wire[:4] + bytes(8)

    names.script(NAME, Reply("REFUSED", edit=header))
    assert "returned REFUSED" in failure(names.address).verdict.seen


def test_tcp_only(names: ScriptedDNS) -> None:
    """With `use-vc` in resolv.conf, the resolver uses only TCP. After FORMERR, it omits EDNS, as
    over UDP."""
    names.script(
        NAME, Reply("FORMERR", edns=False), Reply(records=[("A", "192.0.2.1")], edns=False)
    )
    assert addresses(ask(names.address, tcp=True)) == ("192.0.2.1",)
    assert [(query.transport, query.message.edns) for query in names.queries] == [
        ("tcp", 0),
        ("tcp", -1),
    ]


@pytest.mark.slow
def test_tcp_only_with_a_silent_server(names: ScriptedDNS, enter: Enter) -> None:
    """With `use-vc` in resolv.conf, the resolver leaves a silent server early enough to try the
    next one."""
    silent = enter(Listener(hang))
    names.add(NAME, "A", "192.0.2.1")
    assert addresses(ask((silent.host, silent.port), names.address, tcp=True)) == ("192.0.2.1",)
    shut = enter(Listener(close))
    verdict = failure((shut.host, shut.port), tcp=True).verdict
    assert verdict.cause == "resolver-failure"


def test_a_server_with_an_ipv6_address(enter: Enter) -> None:
    """Messages show a DNS server's IPv6 address in brackets if a port follows it."""
    server = enter(ScriptedDNS(host="::1"))
    server.add(NAME, "A", "192.0.2.1")
    assert addresses(ask(server.address)) == ("192.0.2.1",)
    assert shown(server.address) == f"[::1]:{server.port}"
    assert shown(("::1", 53)) == "::1"
    assert shown(("192.0.2.1", 53)) == "192.0.2.1"


@pytest.mark.system
def test_an_unreachable_server_is_reported(netns: NetworkNamespace) -> None:
    """If there is no route to the DNS server, or if an ICMP message reports an error, the verdict
    says so before the deadline."""
    with ScriptedDNS(host="10.53.0.2", place=netns) as server:
        netns.reject("10.53.0.2", server.port, "host", protocol="udp")
        verdicts = [
            netns.inside(lambda: failure(("10.53.0.2", server.port), within=30)).verdict,
            netns.inside(lambda: failure(("192.0.2.1", 53), within=30)).verdict,
        ]
    assert [verdict.cause for verdict in verdicts] == ["resolver-failure"] * 2
    assert "cannot be reached" in verdicts[0].seen
    assert "no route to its network" in verdicts[1].seen


@pytest.mark.system
def test_lost_packets(netns: NetworkNamespace) -> None:
    """With 30% loss in each direction, most queries still succeed."""
    with ScriptedDNS(host="10.53.0.2", place=netns) as server:
        server.add(NAME, "A", "192.0.2.1")
        netns.loss("10.53.0.2", 30)
        with ThreadPoolExecutor(16) as pool:
            results = [
                pool.submit(netns.inside, lambda: _outcome(server.address)) for _ in range(16)
            ]
            good = sum(not isinstance(result.result(), NotReady) for result in results)
    # Half of all exchanges fail, and the resolver tries each query twice. So about 12 of 16 queries
    # succeed, and almost never fewer than 5.
    assert good >= 5


def _outcome(server: tuple[str, int]) -> object:
    try:
        return ask(server, within=2.0)
    except NotReady as error:
        return error


def test_a_missing_network_interface_is_local() -> None:
    """If a DNS server's address contains a network interface that does not exist, this machine's
    settings are wrong. So the cause is `local`."""
    verdict = failure(("fe80::1%nosuch0", 53)).verdict
    assert verdict.cause == "local"
    assert "(on this machine)" in verdict.seen


def test_a_referral_is_not_a_negative_answer(names: ScriptedDNS) -> None:
    """A server without recursion may only list other servers.

    This proves nothing about the name.
    """

    def refer(wire: bytes, _: object) -> bytes:
        # Move the record from the answer section to the authority section.
        return wire[:6] + b"\0\0\0\1" + wire[10:]

    names.script(NAME, Reply(records=[("example", "NS", "ns.example.")], edit=refer))
    verdict = failure(names.address).verdict
    assert verdict.cause == "resolver-failure"
    assert "only a referral" in verdict.seen
