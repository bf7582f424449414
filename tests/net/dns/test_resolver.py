"""Name look-ups as a pod makes them, with search lists, hosts files, wildcards, IPv4 and IPv6."""

import itertools
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from types import SimpleNamespace

import pytest

from harness.fixtures import Enter
from harness.names import Reply, ScriptedDNS
from harness.netns import NetworkNamespace
from harness.ports import free_port
from service_precheck.core.causes import Cause
from service_precheck.core.errors import NotReady, blocked
from service_precheck.core.verdict import Verdict
from service_precheck.net.dns import message
from service_precheck.net.dns.config import Files
from service_precheck.net.dns.exchange import Server
from service_precheck.net.dns.negative_answers import LEARNING_PAUSES_SECONDS, NEAR_EXPIRY_SECONDS
from service_precheck.net.dns.replicas import CONFIRMATIONS
from service_precheck.net.dns.resolver import Found, Resolver
from service_precheck.system import clock
from tests.net.dns import simulated
from tests.net.dns.simulated import Set

POD = ("shop.svc.cluster.local", "svc.cluster.local", "cluster.local")
BOTH = (message.A, message.AAAA)


def pod(
    *servers: ScriptedDNS | Server, search: tuple[str, ...] = POD, hosts: Path | None = None
) -> Resolver:
    """Return a resolver with a pod's search list and with these DNS servers."""
    addresses = tuple(s.address if isinstance(s, ScriptedDNS) else s for s in servers)
    files = Set(*search, servers=addresses)
    if hosts is not None:
        files.hosts_path = str(hosts)
    return Resolver(files)


def find(
    resolver: Resolver, name: str, within: float = 10.0, rtypes: tuple[int, ...] = BOTH
) -> Found:
    return resolver.find(name, rtypes, clock.monotonic() + within)


def verdict(
    resolver: Resolver, name: str, within: float = 10.0, rtypes: tuple[int, ...] = BOTH
) -> Verdict:
    with pytest.raises(NotReady) as raised:
        find(resolver, name, within, rtypes)
    return raised.value.verdict


@pytest.mark.parametrize(
    ("name", "full"),
    [
        ("db", "db.shop.svc.cluster.local"),
        ("db.shop", "db.shop.svc.cluster.local"),
        ("db-0.db", "db-0.db.shop.svc.cluster.local"),
        ("db-0.db.shop", "db-0.db.shop.svc.cluster.local"),
        ("db.shop.svc", "db.shop.svc.cluster.local"),
        ("db.shop.svc.cluster.local", "db.shop.svc.cluster.local"),
        ("db.shop.svc.cluster.local.", "db.shop.svc.cluster.local"),
        ("DB.Shop", "db.shop.svc.cluster.local"),
        ("db.other.example.com", "db.other.example.com"),
        ("www.example.com", "www.example.com"),
    ],
)
def test_every_form_of_name_is_found_by_the_first_poll(
    names: ScriptedDNS, name: str, full: str
) -> None:
    """The first poll finds any service, pod or external name, whether the target contains its short
    or its full form."""
    names.add(full, "A", "10.0.0.9")
    found = find(pod(names), name)
    assert (found.name, found.values, found.via) == (full, ("10.0.0.9",), full)


def test_a_name_that_does_not_exist(names: ScriptedDNS) -> None:
    """If a name does not exist, the verdict contains the most likely full name, and the DNS server
    that denied it."""
    seen = verdict(pod(names), "db-0.db.shop")
    assert seen.cause == "name-not-found"
    host, port = names.address
    assert seen.seen == f"no such name: db-0.db.shop.svc.cluster.local (DNS server {host}:{port})"


def test_a_name_without_addresses(names: ScriptedDNS) -> None:
    """If a name has only other records, the verdict says that it exists but has no addresses."""
    names.add("db.shop.svc.cluster.local", "SRV", "0 0 80 x.example.")
    seen = verdict(pod(names), "db.shop")
    assert seen.cause == "no-addresses"
    assert seen.seen == "db.shop.svc.cluster.local exists, but has no addresses"
    wanted = verdict(pod(names), "db.shop", rtypes=(message.TXT,))
    assert wanted.seen == "db.shop.svc.cluster.local exists, but has no TXT records"


def test_a_blocked_name(names: ScriptedDNS) -> None:
    """Some DNS servers block a name with an address that reaches the client itself.

    Such a name has no address.
    """
    names.add("db.example", "A", "0.0.0.0")
    names.add("db.example", "AAAA", "::")
    assert verdict(pod(names), "db.example").cause == "no-addresses"


def test_a_server_that_fails(names: ScriptedDNS) -> None:
    """If a DNS server fails, the verdict contains its address and its error."""
    names.script("*", Reply("SERVFAIL"))
    seen = verdict(pod(names), "db.shop")
    assert seen.cause == "resolver-failure"
    assert "returned SERVFAIL" in seen.seen
    assert str(names.port) in seen.seen


@pytest.mark.slow
def test_a_silent_server(names: ScriptedDNS, monkeypatch: pytest.MonkeyPatch) -> None:
    """If a DNS server is silent, the verdict contains its address.

    The resolver tries no other names.
    """
    monkeypatch.setenv("KUBERNETES_SERVICE_HOST", "127.0.0.1")
    names.script("*", Reply(silent=True))
    begun = time.monotonic()
    seen = verdict(pod(names), "db.shop", within=0.5)
    assert time.monotonic() - begun < 5
    assert seen.cause == "resolver-timeout"
    assert f"127.0.0.1:{names.port} did not answer" in seen.seen
    assert "network policies" in seen.hint
    assert names.count() == 1


@pytest.mark.slow
def test_four_problems_have_four_causes(names: ScriptedDNS) -> None:
    """Four different problems have four different causes, although glibc reports them all as one
    error."""
    names.add("bare.example", "TXT", '"text"')
    names.script("sick.example", Reply("SERVFAIL"))
    names.script("mute.example", Reply(silent=True))
    resolver = pod(names)
    causes = [
        verdict(resolver, f"{name}.example.", within=0.4).cause
        for name in ("none", "bare", "sick", "mute")
    ]
    assert causes == ["name-not-found", "no-addresses", "resolver-failure", "resolver-timeout"]


def test_after_an_error_the_next_candidate_is_tried(names: ScriptedDNS) -> None:
    """If the server fails for one name of the search list, the resolver tries the next one."""
    names.script("db.shop.shop.svc.cluster.local", Reply("SERVFAIL"))
    names.add("db.shop.svc.cluster.local", "A", "10.0.0.9")
    assert find(pod(names), "db.shop").values == ("10.0.0.9",)
    names.remove("db.shop.svc.cluster.local")
    assert verdict(pod(names), "db.shop").cause == "resolver-failure"


@pytest.mark.slow
def test_one_of_two_servers_is_silent(names: ScriptedDNS, enter: Enter) -> None:
    """If one of two DNS servers is silent, the resolver soon finds the name through the other
    one."""
    names.script("*", Reply(silent=True))
    good = enter(ScriptedDNS())
    good.add("db.shop.svc.cluster.local", "A", "10.0.0.9")
    resolver = pod(names, good)
    begun = time.monotonic()
    assert find(resolver, "db.shop").values == ("10.0.0.9",)
    # The silent server causes a delay of 250 ms. The limit is higher because the machine may be
    # slow.
    assert time.monotonic() - begun < 1.5


def test_an_alias(names: ScriptedDNS) -> None:
    """The result contains the addresses, and the name to which the alias leads."""
    names.add("db.shop.svc.cluster.local", "CNAME", "db.prod.example")
    names.add("db.prod.example", "A", "192.0.2.7")
    found = find(pod(names), "db.shop")
    assert (found.name, found.values, found.via) == (
        "db.shop.svc.cluster.local",
        ("192.0.2.7",),
        "db.prod.example",
    )


def test_a_loop_of_aliases(names: ScriptedDNS) -> None:
    """A name whose aliases form a loop has no addresses."""
    names.add("a.example", "CNAME", "b.example")
    names.add("b.example", "CNAME", "a.example")
    assert verdict(pod(names), "a.example.").cause == "no-addresses"


def test_an_alias_of_a_missing_name(names: ScriptedDNS) -> None:
    """If an alias leads to a name that does not exist, the verdict contains both names."""
    names.script(
        "a.example", Reply("NXDOMAIN", records=[("a.example", "CNAME", "b.example")], soa=30)
    )
    seen = verdict(pod(names), "a.example.")
    assert seen.cause == "name-not-found"
    assert "a.example (an alias for b.example)" in seen.seen


def test_an_alias_without_the_addresses_of_its_name(names: ScriptedDNS) -> None:
    """If a DNS server returns only an alias, although the other name has addresses, nothing is
    proven."""
    names.script("a.example", Reply(records=[("a.example", "CNAME", "b.example")]))
    names.add("b.example", "A", "192.0.2.1")
    assert verdict(pod(names), "a.example.").cause == "resolver-failure"


def test_an_alias_that_is_not_a_host_name(names: ScriptedDNS) -> None:
    """The resolver does not look up such an alias, whose escaped form may be too long."""
    names.script("a.example", Reply(records=[("a.example", "CNAME", r"\001" * 20 + ".example")]))
    assert verdict(pod(names), "a.example.").cause == "no-addresses"


def test_the_hosts_file_comes_first(names: ScriptedDNS, tmp_path: Path) -> None:
    """If the hosts file contains an address of the right type, the resolver sends no query."""
    hosts = tmp_path / "hosts"
    hosts.write_text("10.9.0.1 db db.shop\n")
    resolver = pod(names, hosts=hosts)
    assert find(resolver, "db.shop").source == str(hosts)
    assert find(resolver, "DB").values == ("10.9.0.1",)
    assert names.count() == 0
    names.add("db.shop.svc.cluster.local", "AAAA", "fd00::9")
    assert find(resolver, "db", rtypes=(message.AAAA,)).values == ("fd00::9",)
    hosts.write_text("10.9.0.2 db\n")
    assert find(resolver, "db").values == ("10.9.0.2",)
    assert resolver.addresses("db", clock.monotonic() + 5) == ("10.9.0.2",)


def test_a_name_with_only_ipv6_addresses(names: ScriptedDNS) -> None:
    """A name that has only IPv6 addresses resolves like any other."""
    names.add("db.shop.svc.cluster.local", "AAAA", "fd00::9")
    resolver = pod(names)
    assert find(resolver, "db.shop").values == ("fd00::9",)
    assert resolver.addresses("db.shop", clock.monotonic() + 5) == ("fd00::9",)


@pytest.mark.system
def test_ipv6_and_ipv4_addresses_take_turns(names: ScriptedDNS, netns: NetworkNamespace) -> None:
    """The resolver sorts a name's addresses for connecting: IPv6 and IPv4 addresses alternate (RFC
    8305 section 4)."""
    names.add("db.example", "A", "192.0.2.1", "192.0.2.2", "192.0.2.3")
    names.add("db.example", "AAAA", "fd00::1")
    with ScriptedDNS(host="10.53.0.2", place=netns) as inside:
        inside.add("db.example", "A", "192.0.2.1", "192.0.2.2", "192.0.2.3")
        inside.add("db.example", "AAAA", "fd00::1")
        both = netns.inside(
            lambda: pod(inside).addresses("db.example.", clock.monotonic() + 5, hold=3)
        )
        assert both[0] == "fd00::1"
        assert sorted(both[1:]) == ["192.0.2.1", "192.0.2.2", "192.0.2.3"]
    assert pod().addresses("fe80::1%eth0", 0.0) == ("fe80::1%eth0",)
    assert pod().addresses("192.0.2.1", 0.0) == ("192.0.2.1",)


@pytest.mark.system
def test_without_ipv6_on_this_machine_aaaa_is_not_needed(names: ScriptedDNS) -> None:
    """If this machine has no IPv6 address except `::1` and link-local ones, the resolver sends no
    query for AAAA."""
    with (
        NetworkNamespace("10.53.0.2", "fe80::1") as netns,
        ScriptedDNS(host="10.53.0.2", place=netns) as inside,
    ):
        inside.add("db.example", "A", "192.0.2.1")
        found = netns.inside(lambda: pod(inside).addresses("db.example.", clock.monotonic() + 5))
        assert found == ("192.0.2.1",)
        assert inside.count(rdtype="AAAA") == 0


@pytest.mark.system
def test_queries_for_aaaa_are_dropped(netns: NetworkNamespace) -> None:
    """If a server ignores queries for AAAA, the IPv4 addresses arrive without delay.

    The server does not count as silent.
    """
    with (
        ScriptedDNS(host="10.53.0.2", place=netns) as inside,
        ScriptedDNS(host="10.53.0.2", place=netns) as other,
    ):
        inside.add("db.example", "A", "192.0.2.1")
        inside.script("db.example", Reply(silent=True), rdtype="AAAA")
        resolver = pod(inside, other)
        begun = time.monotonic()
        for _ in range(3):
            found = netns.inside(lambda: resolver.addresses("db.example.", clock.monotonic() + 5))
            assert found == ("192.0.2.1",)
        assert time.monotonic() - begun < 3
        assert inside.count(rdtype="AAAA") == 3
        assert other.count() == 0


class Slow:
    """Simulated DNS servers.

    They answer the first query when another thread waits for the resolver.
    """

    def __init__(self, answer: message.Answer | NotReady) -> None:
        self.answer = answer
        self.queries = 0
        self.asked = threading.Event()
        self.waiting = threading.Event()

    def ask(self, *_: object, **__: object) -> message.Answer:
        self.queries += 1
        self.asked.set()
        assert self.waiting.wait(30)
        if isinstance(self.answer, NotReady):
            raise self.answer
        return self.answer


@pytest.mark.parametrize(
    "answer",
    [
        simulated.found("db"),
        simulated.negative_answer(30),
        blocked(Cause.RESOLVER_FAILURE, "SERVFAIL"),
    ],
)
def test_threads_share_a_look_up(
    monkeypatch: pytest.MonkeyPatch, answer: message.Answer | NotReady
) -> None:
    """If two threads look up the same name at the same time, only one of them sends a query."""
    servers = Slow(answer)
    _note_waiting_threads(monkeypatch, servers)
    resolver = pod()
    resolver._servers = servers  # type: ignore[assignment]
    first, other = _find_twice(resolver)
    assert first == other
    assert servers.queries == 1


@pytest.mark.slow
def test_threads_share_the_end_of_a_cached_negative_answer(monkeypatch: pytest.MonkeyPatch) -> None:
    """If two threads wait until a cached negative answer expires, only one sends a query."""
    servers = Slow(simulated.negative_answer(30))
    _note_waiting_threads(monkeypatch, servers)
    resolver = pod()
    resolver._servers = servers  # type: ignore[assignment]
    servers.waiting.set()
    assert verdict(resolver, "db.").cause == "name-not-found"
    servers.waiting.clear()
    servers.answer = simulated.found("db")
    time.sleep(LEARNING_PAUSES_SECONDS[0] - NEAR_EXPIRY_SECONDS / 2)
    first, other = _find_twice(resolver)
    assert first == other
    assert servers.queries == 2 + CONFIRMATIONS


def _note_waiting_threads(monkeypatch: pytest.MonkeyPatch, servers: Slow) -> None:
    """Tell the servers when a thread waits for the resolver."""

    class Lock:
        """A lock that notices when a second thread waits for it."""

        def __init__(self) -> None:
            self._lock = threading.Lock()
            self.release = self._lock.release

        def acquire(self, timeout: float) -> bool:
            if self._lock.locked():
                servers.waiting.set()
            return self._lock.acquire(timeout=timeout)

    monkeypatch.setattr("service_precheck.net.dns.resolver.threading", SimpleNamespace(Lock=Lock))


def _find_twice(resolver: Resolver) -> list[object]:
    """Look up a name in two threads at the same time, and return both results."""

    def outcome(_: int) -> object:
        try:
            return find(resolver, "db.", within=60)
        except NotReady as error:
            return error.verdict.seen

    with ThreadPoolExecutor(2) as pool:
        return list(pool.map(outcome, range(2)))


def test_a_look_up_that_gets_no_answer_delays_no_other(monkeypatch: pytest.MonkeyPatch) -> None:
    """If a DNS server is silent for one thread, another thread soon sends its own query.

    It does not wait for the first thread's timeout.
    """
    servers = Slow(simulated.found("db"))
    resolver = pod()
    resolver._servers = servers  # type: ignore[assignment]

    def answer(_name: str, _rtype: int, _servers: object, deadline: float, **_: object) -> object:
        assert clock.monotonic() < deadline
        return simulated.found("db")

    with ThreadPoolExecutor(1) as pool:
        stuck = pool.submit(find, resolver, "db.", 60)
        assert servers.asked.wait(30)
        monkeypatch.setattr(servers, "ask", answer)
        try:
            assert find(resolver, "db.", within=5).values
        finally:
            servers.waiting.set()
        assert stuck.result().values


def test_a_short_timeout_counts_for_one_target(monkeypatch: pytest.MonkeyPatch) -> None:
    """If a target's timeout ends its look-up early, this says nothing about the other
    targets."""
    clock = simulated.Clock(monkeypatch)
    full = "db.cluster.local"

    def answer(name: str, _rtype: int, _now: float) -> message.Answer:
        return simulated.found(name) if name == full else simulated.negative_answer(None)

    resolver = simulated.make_resolver(simulated.Zone(clock, answer), *POD)
    began = clock.now
    with pytest.raises(NotReady):
        resolver.find("db", BOTH, began + simulated.ROUND_TRIP / 2)
    assert resolver.find("db", BOTH, clock.now + 5, since=began).name == full


def test_answers_are_never_cached(names: ScriptedDNS) -> None:
    """The resolver sees a new address at once, whatever the TTL is."""
    resolver = pod(names)
    names.add("db.example", "A", "192.0.2.1", ttl=3600)
    assert find(resolver, "db.example.").values == ("192.0.2.1",)
    names.add("db.example", "A", "192.0.2.2", ttl=3600)
    assert find(resolver, "db.example.").values == ("192.0.2.2",)


def test_a_wildcard_in_a_search_domain_does_not_count(names: ScriptedDNS) -> None:
    """If a name exists only because of a wildcard in a search domain, the target is not ready. The
    target is ready if it contains the full name or has the option `wildcard`."""
    names.add("*.corp.example", "A", "203.0.113.1")
    resolver = pod(names, search=(*POD, "corp.example"))
    seen = verdict(resolver, "db.shop")
    assert seen.cause == "wildcard"
    assert "any other name under shop.corp.example" in seen.seen
    assert "corp.example" in seen.hint
    assert resolver.find("db.shop", BOTH, clock.monotonic() + 5, wildcard=True).values == (
        "203.0.113.1",
    )
    assert find(resolver, "x.corp.example.").values == ("203.0.113.1",)
    names.add("db.shop.svc.cluster.local", "A", "10.0.0.9")
    # The first resolver may still wait for a cached negative answer.
    assert find(pod(names, search=(*POD, "corp.example")), "db.shop").values == ("10.0.0.9",)


def test_a_real_name_next_to_a_wildcard_counts(names: ScriptedDNS) -> None:
    """A name with its own records is ready, even if its domain has a wildcard.

    Wildcards do not apply below a name that exists (RFC 4592).
    """
    names.add("*.corp.example", "A", "203.0.113.1")
    names.script("*.shop.corp.example", Reply("NXDOMAIN", soa=30))
    names.script("db.shop.corp.example", Reply(records=[("A", "192.0.2.1")]))
    resolver = pod(names, search=("corp.example",))
    assert find(resolver, "db.shop").values == ("192.0.2.1",)


def test_a_wildcard_alias_with_rotating_addresses(names: ScriptedDNS) -> None:
    """Two names match the same wildcard if they are aliases of the same name, even if their
    addresses differ."""
    turns = [Reply(records=[("lb.example", "A", f"203.0.113.{i}")]) for i in (1, 2)]
    for name, reply in zip(("db.corp.example", "*.corp.example"), turns, strict=True):
        alias = (name, "CNAME", "lb.example") if name[0] != "*" else ("CNAME", "lb.example")
        names.script(name, Reply(records=[alias, *reply.records]))
    assert verdict(pod(names, search=("corp.example",)), "db").cause == "wildcard"


def test_a_name_that_is_too_long_for_the_wildcard_check(names: ScriptedDNS) -> None:
    """To find out whether a domain has a wildcard, the resolver looks up a random name in it.

    If that name would be too long, the resolver accepts the real name without this check.
    """
    domain = ".".join(["x" * 59] * 4)
    names.add(f"db.{domain}", "A", "192.0.2.1")
    assert find(pod(names, search=(domain,)), "db").values == ("192.0.2.1",)


def test_a_wildcard_stays_the_cause_between_sweeps(names: ScriptedDNS) -> None:
    """While a name exists only because of a wildcard, each poll reports the cause `wildcard`,
    although only some polls try all names."""
    names.add("*.corp.example", "A", "203.0.113.1")
    resolver = pod(names, search=(*POD, "corp.example"))
    assert [verdict(resolver, "db.shop").cause for _ in range(3)] == ["wildcard"] * 3


@pytest.mark.slow
@pytest.mark.parametrize("reply", [Reply("SERVFAIL"), Reply(silent=True)])
def test_a_failed_wildcard_check_proves_nothing(names: ScriptedDNS, reply: Reply) -> None:
    """To find out whether a domain has a wildcard, the resolver looks up a random name in it.

    If that query fails, the name counts only with a final dot.
    """
    names.script("*.corp.example", reply)
    names.script("db.corp.example", Reply(records=[("A", "192.0.2.1")]))
    for search in (("corp.example",), (*POD, "corp.example")):
        resolver = pod(names, search=search)
        seen = verdict(resolver, "db", within=0.6)
        assert seen.cause == "resolver-failure"
        assert "write db.corp.example. with a final dot" in seen.hint
        assert find(resolver, "db.corp.example.").values == ("192.0.2.1",)


def test_the_clusters_own_domain_needs_no_wildcard_check(names: ScriptedDNS) -> None:
    """In the cluster's own domain, the resolver finds a service with a single query.

    It does not check for a wildcard there.
    """
    names.add("db.shop.svc.cluster.local", "A", "10.0.0.9")
    find(pod(names), "db")
    assert names.count() == 1


def test_another_server(names: ScriptedDNS, enter: Enter) -> None:
    """If the target names a DNS server, only this server gets a query.

    The resolver tries only the name as written, and ignores the hosts file and the search list.
    """
    other = enter(ScriptedDNS())
    other.add("db.shop", "A", "192.0.2.1")
    found = pod(names).find("db.shop", BOTH, clock.monotonic() + 5, server=other.address)
    assert found.values == ("192.0.2.1",)
    assert names.count() == 0
    assert other.count() == 1


def test_absolute_ignores_the_search_list(names: ScriptedDNS) -> None:
    """With the option `absolute`, the resolver sends only one query, for the name as written."""
    names.add("db.shop.svc.cluster.local", "A", "10.0.0.9")
    with pytest.raises(NotReady):
        pod(names).find("db.shop", BOTH, clock.monotonic() + 5, absolute=True)
    assert [query.name for query in names.queries] == ["db.shop."]


@pytest.mark.system
def test_a_missing_resolv_conf_is_mentioned(tmp_path: Path, netns: NetworkNamespace) -> None:
    """Without resolv.conf, the resolver uses the default server 127.0.0.1. If this server does not
    answer, the verdict says why the resolver used it."""
    path = tmp_path / "resolv.conf"
    resolver = Resolver(Files(str(path), str(tmp_path / "hosts")))
    seen = netns.inside(lambda: verdict(resolver, "db.shop"))
    assert seen.cause == "resolver-failure"
    assert f"{path} cannot be read, so the default 127.0.0.1 was used" in seen.seen


def test_a_closed_port(names: ScriptedDNS) -> None:
    """If the DNS server's port is closed, the verdict contains its address."""
    port = free_port()
    seen = verdict(pod(("127.0.0.1", port)), "db.shop")
    assert seen.cause == "resolver-failure"
    assert f"127.0.0.1:{port} does not listen for DNS queries" in seen.seen


@pytest.mark.slow
def test_the_pace_of_queries_on_a_real_clock(names: ScriptedDNS) -> None:
    """If a name does not exist, the resolver waits longer before its second and third queries, to
    see whether the negative answer's lifetime counts down. Any two queries are at least 25 ms
    apart."""
    resolver = pod(names, search=())
    until = time.monotonic() + 1.6
    while time.monotonic() < until:
        again = verdict(resolver, "db.example.", within=2.0).retry_after
        time.sleep(max(0.025, again or 0.0))
    times = [query.at for query in names.queries]
    assert times[1] - times[0] >= 0.29
    assert times[2] - times[1] >= 0.74
    assert all(b - a >= 0.024 for a, b in itertools.pairwise(times))
    assert len(times) >= 4


@pytest.mark.parametrize("name", ["db.shop.svc", "10-0-0-9.shop.pod.cluster.local"])
def test_a_name_of_the_cluster_never_counts_outside(names: ScriptedDNS, name: str) -> None:
    """A name that ends in `.svc` or in the cluster's domain gets no suffix from outside the
    cluster."""
    names.add(f"{name}.corp.example", "A", "203.0.113.1")
    seen = verdict(pod(names, search=(*POD, "corp.example")), name)
    assert (seen.cause, seen.inconclusive, names.count()) == ("name-not-found", False, 1)


def test_a_wildcard_with_changing_addresses(names: ScriptedDNS) -> None:
    """If random names get different addresses, a name's own address does not prove that it
    exists."""
    turns = [Reply(records=[("A", f"203.0.113.{i}")]) for i in range(1, 9)]
    names.script("*.corp.example", *turns)
    assert verdict(pod(names, search=("corp.example",)), "db").cause == "wildcard"


def test_a_failure_in_the_cluster_does_not_lead_outside(names: ScriptedDNS) -> None:
    """While DNS fails for a Service, a server with the same name in the node's domain does not
    replace it."""
    names.script("*.local", Reply("SERVFAIL"))
    names.add("db.corp.example", "A", "203.0.113.1")
    assert verdict(pod(names, search=(*POD, "corp.example")), "db").cause == "resolver-failure"


@pytest.mark.slow
@pytest.mark.parametrize("reply", [Reply("SERVFAIL"), Reply(silent=True), Reply("NXDOMAIN")])
def test_a_short_name_may_exist_in_the_nodes_domain(names: ScriptedDNS, reply: Reply) -> None:
    """`db.corp.example` would make `db` ready.

    So while DNS fails for it, no poll proves that `db` is gone.
    """
    names.script("db.corp.example", reply)
    resolver = pod(names, search=(*POD, "corp.example"))
    seen = [verdict(resolver, "db") for _ in range(5)]
    assert {verdict.cause for verdict in seen} == {"name-not-found"}
    assert seen[0].inconclusive == seen[4].inconclusive == (reply.rcode != "NXDOMAIN")
    assert not verdict(resolver, "db.shop.svc").inconclusive
